//! ACLs and SCRAM credentials change while nodes fail. The nodes authenticate to each other with SASL, in short sessions.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_client_sim::{Client, ClientSecurity, Error, Whom};
use highwater_core::wire::generated::alter_user_scram_credentials_request::ScramCredentialDeletion;
use highwater_core::wire::generated::create_acls_request::AclCreation;
use highwater_core::wire::generated::delete_acls_request::DeleteAclsFilter;
use highwater_core::wire::generated::{
    AlterUserScramCredentialsRequest, CreateAclsRequest, DeleteAclsRequest,
    ListPartitionReassignmentsRequest,
};
use highwater_sim::{Cluster, Fault, Simulation, now, random, sleep};

const SECOND: Duration = Duration::from_secs(1);
const MODULES: &str = "org.apache.kafka.common.security";

fn client(address: &str, user: &str) -> Client {
    let (mechanism, module) = if user == "bob" {
        ("SCRAM-SHA-256", "scram.ScramLoginModule")
    } else {
        ("PLAIN", "plain.PlainLoginModule")
    };
    let jaas = format!("{MODULES}.{module} required username={user} password=p;");
    let pairs = [
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", mechanism),
        ("sasl.jaas.config", &jaas),
    ];
    let mut client = Client::new(address, user, 2 * SECOND).unwrap();
    client.set_security(
        ClientSecurity::from_properties(&BTreeMap::from(
            pairs.map(|(key, value)| (key.to_owned(), value.to_owned())),
        ))
        .unwrap(),
    );
    client
}

/// Returns whether the node lets the user in, or `None` if it does not say.
async fn is_allowed(client: &mut Client) -> Option<bool> {
    match client
        .once(Whom::Anyone, &ListPartitionReassignmentsRequest::default())
        .await
    {
        Ok(response) => Some(response.error_code == 0),
        Err(Error::Refused { .. }) => Some(false),
        Err(_) => None,
    }
}

/// Repeats a change until it succeeds.
macro_rules! change {
    ($cluster:expr, $request:expr, $rows:ident) => {
        while !client(&$cluster.bootstrap_servers(), "admin")
            .once(Whom::Anyone, &$request)
            .await
            .is_ok_and(|response| matches!(response.$rows[0].error_code, 0 | 91))
        {
            sleep(SECOND).await;
        }
    };
}

/// Grants a user access, waits until every node serves that user, and revokes the ACL of alice or the credential of bob.
async fn grant_and_revoke(cluster: &Cluster, user: &str) {
    let principal = format!("User:{user}");
    let acl = AclCreation {
        resource_type: 4,
        resource_name: "kafka-cluster".into(),
        resource_pattern_type: 3,
        principal: principal.as_str().into(),
        host: "*".into(),
        operation: 8,
        permission_type: 3,
    };
    change!(
        cluster,
        CreateAclsRequest {
            creations: vec![acl.clone()]
        },
        results
    );
    let mut clients = Vec::from_iter(
        cluster
            .bootstrap_servers()
            .split(',')
            .map(|address| client(address, user)),
    );
    for client in &mut clients {
        while is_allowed(client).await != Some(true) {
            sleep(SECOND / 2).await;
        }
    }
    // This node misses the revocation, and has the old metadata on its disk.
    let stale = random(0..3) as usize;
    cluster.power_loss(stale as i32 + 1);
    let restart = async {
        sleep(20 * SECOND).await;
        cluster.restart(stale as i32 + 1);
    };
    let mut is_revoked = [false; 3];
    let revoke = async {
        if user == "bob" {
            let deletions = vec![ScramCredentialDeletion {
                name: user.into(),
                mechanism: 1,
            }];
            change!(
                cluster,
                AlterUserScramCredentialsRequest {
                    deletions: deletions.clone(),
                    upsertions: Vec::new()
                },
                results
            );
        } else {
            let filter = DeleteAclsFilter {
                resource_type_filter: 1,
                resource_name_filter: None,
                pattern_type_filter: 1,
                principal_filter: Some(principal.as_str().into()),
                host_filter: None,
                operation: 1,
                permission_type: 1,
            };
            change!(
                cluster,
                DeleteAclsRequest {
                    filters: vec![filter.clone()]
                },
                filter_results
            );
        }
        now()
    };
    let restart_at = now() + 20 * SECOND;
    let (_, revoked_at) = tokio::join!(restart, revoke);
    // A node that starts after the revocation must never serve the user.
    is_revoked[stale] = revoked_at < restart_at;
    let until = now() + 15 * SECOND;
    while now() < until || is_revoked.contains(&false) {
        for (node, client) in clients.iter_mut().enumerate() {
            let outcome = is_allowed(client).await;
            assert!(
                !(is_revoked[node] && outcome == Some(true)),
                "node {} served {user} after the revocation",
                node + 1
            );
            is_revoked[node] |= outcome == Some(false);
        }
        sleep(SECOND / 2).await;
    }
}

#[test]
fn a_revocation_holds_through_faults_and_restarts() {
    let users = format!(
        "{MODULES}.plain.PlainLoginModule required username=admin password=p user_admin=p user_alice=p;"
    );
    Simulation::new()
        .seeds(4)
        .shrink_runs(0)
        .set(
            "listener.security.protocol.map",
            "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        )
        .set("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256")
        .set("sasl.mechanism.controller.protocol", "PLAIN")
        .set("sasl.jaas.config", &users)
        .set(
            "sasl.scram.initial.users",
            "SCRAM-SHA-256=[name=bob,password=p]",
        )
        .set("connections.max.reauth.ms", "8000")
        .set(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .set("super.users", "User:admin")
        .configure(|settings| settings.metadata_snapshot_entries = 5)
        .random_faults(&[Fault::Partition, Fault::Pause], 60 * SECOND)
        .time_limit(900 * SECOND)
        .run(async |cluster| {
            for user in ["alice", "bob"] {
                grant_and_revoke(&cluster, user).await;
            }
        });
}
