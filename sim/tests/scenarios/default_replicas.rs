//! A topic that names no replication factor gets replicas as brokers become usable.

use highwater_client_sim::Whom;
use highwater_core::wire::generated::IncrementalAlterConfigsRequest;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_sim::{Cluster, Simulation, sleep};

use crate::moves::move_to;
use crate::roles::{SECOND, client, partitions, until};

async fn cordon(cluster: &Cluster, broker: i32, is_cordoned: bool) {
    let configs = vec![AlterableConfig {
        name: "cordoned.log.dirs".into(),
        config_operation: i8::from(!is_cordoned),
        value: is_cordoned.then(|| "*".into()),
    }];
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type: 4,
            resource_name: broker.to_string().into(),
            configs,
        }],
        validate_only: false,
    };
    client(cluster)
        .ask(Whom::Broker(1), "cordon", &request, |response| {
            (response.responses[0].error_code, None)
        })
        .await
        .unwrap();
}

/// Runs `body` with the topic `t`, which was created while only broker 1 was usable.
fn with_one_replica(body: impl AsyncFn(&Cluster) + Send + Sync + 'static) {
    let simulation = Simulation::new().seeds(3).configure(|settings| {
        let config = &mut settings.config;
        (config.sets_replication_factor, config.replication_factor) = (false, 3);
        (config.inherits_min_isr, config.min_insync_replicas) = (true, 1);
    });
    simulation.run(async move |cluster| {
        cordon(&cluster, 2, true).await;
        cordon(&cluster, 3, true).await;
        cluster.create_topic("t", 1, &[]).await;
        cluster.produce("t", "key", "first").await;
        assert_eq!(replicas(&cluster).await, [1]);
        body(&cluster).await;
    });
}

async fn replicas(cluster: &Cluster) -> Vec<i32> {
    partitions(cluster, "t").await.remove(0).replica_nodes
}

async fn await_isr(cluster: &Cluster, len: usize) {
    until(async || partitions(cluster, "t").await[0].isr_nodes.len() == len).await;
}

#[test]
fn a_topic_gets_a_replica_on_each_broker_that_is_up_and_not_cordoned() {
    with_one_replica(async |cluster| {
        cordon(cluster, 3, false).await;
        await_isr(cluster, 2).await;
        assert_eq!(replicas(cluster).await, [1, 3]);
        cluster.crash(2);
        sleep(10 * SECOND).await;
        cordon(cluster, 2, false).await;
        sleep(10 * SECOND).await;
        assert_eq!(replicas(cluster).await, [1, 3]);
        cluster.restart(2);
        await_isr(cluster, 3).await;
        cluster.crash(1);
        cluster.produce("t", "key", "second").await;
        assert_eq!(cluster.records("t").await.len(), 2);
    });
}

#[test]
fn a_full_disk_gets_its_replica_once_it_has_space() {
    with_one_replica(async |cluster| {
        cordon(cluster, 2, false).await;
        cluster.fill_disk(3);
        await_isr(cluster, 2).await;
        cordon(cluster, 3, false).await;
        sleep(10 * SECOND).await;
        assert_eq!(replicas(cluster).await, [1, 2]);
        cluster.free_disk(3);
        await_isr(cluster, 3).await;
    });
}

#[test]
fn a_reassignment_to_another_count_ends_the_additions() {
    with_one_replica(async |cluster| {
        cordon(cluster, 2, false).await;
        await_isr(cluster, 2).await;
        move_to(cluster, &[2]).await;
        cordon(cluster, 3, false).await;
        sleep(10 * SECOND).await;
        assert_eq!(replicas(cluster).await, [2]);
    });
}
