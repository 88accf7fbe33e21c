//! The tools with which health checks ask about the brokers.

use std::time::{Duration, Instant};

use clap::Parser;
use highwater_client::Whom;
use highwater_core::wire::generated::apis::APIS;

use super::{Connection, TIMEOUT_SECONDS};
use crate::ops::brokers::{self, api_versions_request};
use crate::out::{Failure, Out, escape};

/// Unlike its other tools, Kafka's `kafka-broker-api-versions` does not wait long for a broker.
const API_VERSIONS_TIMEOUT_SECONDS: u32 = 5;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// List the API versions of each broker.
#[derive(Parser, Debug)]
pub(super) struct ApiVersions {
    #[command(flatten)]
    connection: Connection,
}

pub(super) async fn api_versions(options: ApiVersions, out: &mut Out) -> Result<(), Failure> {
    let client = &mut options.connection.client(API_VERSIONS_TIMEOUT_SECONDS)?;
    for broker in brokers::list(client, &[]).await?.live {
        let (address, rack) = (
            broker.address.unwrap_or_default(),
            broker.rack.as_deref().unwrap_or("null"),
        );
        let head = format!(
            "{address} (id: {} rack: {rack} isFenced: false) ->",
            broker.id
        );
        match client
            .once(Whom::Broker(broker.id), &api_versions_request())
            .await
        {
            // Kafka's tool succeeds too. Health checks rely on that where the advertised port exists only outside the container.
            Err(error) => out.text(&format!("{head} ERROR: {error}"))?,
            Ok(response) => {
                let rows = response.api_keys.iter().map(|api| {
                    let (key, min, max) = (api.api_key, api.min_version, api.max_version);
                    let range = if min == max {
                        min.to_string()
                    } else {
                        format!("{min} to {max}")
                    };
                    match APIS.iter().find(|known| known.key == key) {
                        Some(known) => format!(
                            "\t{}({key}): {range} [usable: {}]",
                            known.name,
                            max.min(known.max)
                        ),
                        None => format!("\tUNKNOWN({key}): {range}"),
                    }
                });
                out.line(format!(
                    "{} (\n{}\n)",
                    escape(&head),
                    Vec::from_iter(rows).join(",\n")
                ))?;
            }
        }
    }
    Ok(())
}

/// Print the cluster id.
#[derive(Parser, Debug)]
#[command(mut_arg("command_config", |option| option.alias("config")))]
pub(super) struct ClusterId {
    #[arg(value_name = "COMMAND", value_parser = ["cluster-id"])]
    _command: String,
    #[command(flatten)]
    connection: Connection,
}

pub(super) async fn cluster_id(options: ClusterId, out: &mut Out) -> Result<(), Failure> {
    let cluster = brokers::list(&mut options.connection.client(TIMEOUT_SECONDS)?, &[]).await?;
    out.text(&format!("Cluster ID: {}", cluster.cluster_id))
}

/// Wait until a number of brokers is up.
#[derive(Parser, Debug)]
#[command(mut_arg("command_config", |option| option.alias("config")))]
pub(super) struct KafkaReady {
    #[arg(value_name = "COMMAND", value_parser = ["kafka-ready"])]
    _command: String,
    /// The number of brokers to wait for.
    brokers: usize,
    /// The timeout.
    seconds: u32,
    #[command(flatten)]
    connection: Connection,
}

pub(super) async fn kafka_ready(options: KafkaReady, _: &mut Out) -> Result<(), Failure> {
    let (client, began) = (
        &mut options.connection.client(options.seconds)?,
        Instant::now(),
    );
    loop {
        let found = brokers::list(client, &[]).await?.live.len();
        if found >= options.brokers {
            return Ok(());
        }
        if began.elapsed().as_secs() >= options.seconds.into() {
            return Err(Failure::Said(format!(
                "expected {} brokers, but found only {found}",
                options.brokers
            )));
        }
        highwater_client::sleep(POLL_INTERVAL).await;
    }
}
