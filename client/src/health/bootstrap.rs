//! Checks that the bootstrap addresses belong to one cluster. Otherwise each client uses whichever cluster it reaches first.

use std::time::Duration;

use highwater_core::wire::generated::MetadataRequest;

use crate::admin::Warn;
use crate::admin::brokers::Brokers;
use crate::{Client, Error, Whom};

/// A hung broker must not hold the check up for long. If it is in this cluster, it is reported as unreachable.
const MAX_WAIT: Duration = Duration::from_secs(5);

/// The limit while a broker is known to be down, because an address that hangs is then probably that broker's.
const MAX_WAIT_DURING_OUTAGE: Duration = Duration::from_secs(1);

/// Returns the bootstrap addresses whose cluster id is not that of `brokers`, each with its own id.
pub(super) async fn foreign_addresses(
    client: &Client,
    brokers: &Brokers,
    warn: Warn<'_>,
) -> Vec<String> {
    let (cluster_id, mut foreign) = (brokers.cluster_id.as_str(), Vec::new());
    let wait = match brokers.dead.is_empty() {
        true => MAX_WAIT,
        false => MAX_WAIT_DURING_OUTAGE,
    };
    for address in client
        .bootstrap
        .iter()
        .filter(|_| client.bootstrap.len() > 1)
    {
        match cluster_id_at(client, address, wait).await {
            Ok(id) if id == cluster_id => {}
            Ok(id) => foreign.push(format!("{address} (cluster {id}, not {cluster_id})")),
            // The diagnosis reports it.
            Err(_)
                if brokers
                    .dead
                    .iter()
                    .any(|one| one.address.as_ref() == Some(address)) => {}
            Err(why) => warn(&format!(
                "the cluster id of the bootstrap address {address} is unknown: {why}"
            )),
        }
    }
    foreign
}

async fn cluster_id_at(client: &Client, address: &str, wait: Duration) -> Result<String, Error> {
    // The caller's client would send later requests over any connection that it has.
    let mut other = Client::new(address, &client.name, client.patience.min(wait))?;
    other.set_security(client.security.clone());
    let request = MetadataRequest {
        topics: Some(Vec::new()),
        ..MetadataRequest::default()
    };
    let id = other.once(Whom::Anyone, &request).await?.cluster_id;
    let id = id.filter(|id| !id.is_empty()).map(|id| id.to_string());
    id.ok_or_else(|| Error::Missing("the broker reports none".to_owned()))
}
