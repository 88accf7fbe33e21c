//! `highwater cluster log-dirs`.

use clap::Args;
use highwater_client::{Client, about};
use serde_json::json;

use crate::ops::log_dirs::{read, replicas};
use crate::out::{Failure, Out};

#[derive(Args, Debug)]
pub(super) struct LogDirs {
    /// Only these broker IDs, such as 1,2.
    #[arg(long, value_name = "ID", value_delimiter = ',')]
    broker: Vec<i32>,
    /// Show one row per replica instead of one per directory.
    #[arg(long)]
    partitions: bool,
}

pub(super) async fn show(
    client: &mut Client,
    out: &mut Out,
    command: &LogDirs,
) -> Result<(), Failure> {
    let brokers = if command.broker.is_empty() {
        client.brokers().await?
    } else {
        command.broker.clone()
    };
    let (mut rows, mut failure) = (Vec::new(), None);
    for broker in brokers {
        // One broker that is down must not hide the others.
        let directories = read(client, broker).await.unwrap_or_else(|error| {
            failure = Some(error);
            Vec::new()
        });
        for directory in &directories {
            let path = directory.log_dir.as_str();
            let mut replicas: Vec<_> = replicas(directory).collect();
            replicas.sort_unstable();
            if command.partitions {
                rows.extend(replicas.iter().map(|(topic, partition, size)| {
                    json!({"broker": broker, "directory": path, "topic": topic, "partition": partition, "bytes": size})
                }));
                continue;
            }
            rows.push(json!({
                "broker": broker,
                "directory": path,
                "partitions": replicas.len(),
                "bytes": replicas.iter().map(|replica| replica.2).sum::<i64>(),
                "usable_bytes": (directory.usable_bytes >= 0).then_some(directory.usable_bytes),
                "total_bytes": (directory.total_bytes >= 0).then_some(directory.total_bytes),
                "error": (directory.error_code != 0).then(|| about(directory.error_code).name),
            }));
        }
    }
    let columns: &[&str] = match command.partitions {
        true => &["broker", "directory", "topic", "partition", "bytes"],
        false => &[
            "broker",
            "directory",
            "partitions",
            "bytes",
            "usable_bytes",
            "total_bytes",
            "error",
        ],
    };
    out.rows(columns, &rows)?;
    out.flush()?;
    failure.map_or(Ok(()), |error| Err(error.into()))
}
