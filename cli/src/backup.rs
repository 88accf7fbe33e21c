//! `highwater backup` and `highwater restore`.

mod create;
mod location;
mod metrics;
pub(crate) mod restore;

use std::time::Duration;

use clap::{Args, Subcommand};
use highwater_client::backup::{self, Archive, Console, Manifest};
use highwater_client::mirror::Cluster;
use highwater_client::mirror_retry;
use serde_json::{Value, json};

use crate::mirror::progress;
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;
use crate::{time, units};
use location::Location;

const CONSOLE: Console = Console {
    progress,
    warn,
    bytes: |bytes| units::bytes(bytes.into()),
};

const RETRY_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    reach: Reach,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Add a cut to a backup: the records since the last one, with configs, group offsets, ACLs and quotas.
    Create(create::Create),
    /// List a backup's cuts.
    List {
        #[command(flatten)]
        location: Location,
        /// Only the cuts that have this topic, with its id and size in each.
        #[arg(long, value_name = "NAME")]
        topic: Option<String>,
    },
    /// Show the offsets of a cut's partitions and groups.
    Describe {
        #[command(flatten)]
        location: Location,
        /// The cut's number [default: the latest].
        #[arg(long, value_name = "N")]
        cut: Option<u64>,
    },
    /// Read and check every object that a restore needs. Exits with 1 if one is missing or corrupt.
    Verify {
        #[command(flatten)]
        location: Location,
        /// The cut's number [default: all].
        #[arg(long, value_name = "N")]
        cut: Option<u64>,
    },
    /// Delete old cuts, and the objects that no remaining cut needs. The latest cut always stays.
    Expire {
        #[command(flatten)]
        location: Location,
        /// Delete the cuts that are older than this, such as 30d.
        #[arg(long, value_name = "DURATION", value_parser = time::duration)]
        older_than: Duration,
    },
}

fn summary(manifest: &Manifest, number: u64) -> Value {
    json!({
        "cut": number,
        "time": time::moment(manifest.time_ms),
        "topics": manifest.topics.len(),
        "groups": manifest.groups().len(),
        "bytes": manifest.logs().map(|(_, log)| log.bytes).sum::<u64>(),
        "warnings": manifest.warnings,
    })
}

/// Connects to the cluster. Once it has responded, the retries outlast a broker's restart, unless `--timeout` limits them.
async fn connect(reach: &Reach, prefix: &str) -> Result<Cluster, Failure> {
    let mut config = reach.config()?;
    config.retry_timeout = reach.timeout_or(RETRY_TIMEOUT);
    let mut cluster = Cluster::new(&config, "the cluster", prefix)?;
    mirror_retry!(reach.timeout(), cluster.refresh().await)?;
    Ok(cluster)
}

pub(crate) async fn backup(Arguments { command, reach }: Arguments) -> Result<(), Failure> {
    let out = &mut reach.out();
    let result = match command {
        Command::Create(command) => create::create(&reach, &command, out).await,
        Command::List { location, topic } => {
            list(&location.open_existing()?, topic.as_deref(), out).await
        }
        Command::Describe { location, cut } => describe(&location.open_existing()?, cut, out).await,
        Command::Verify { location, cut } => verify(&location.open_existing()?, cut, out).await,
        Command::Expire {
            location,
            older_than,
        } => expire(&location.open_existing()?, older_than, out).await,
    };
    let flushed = out.flush();
    result.and(flushed)
}

async fn list(archive: &Archive, topic: Option<&str>, out: &mut Out) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for cut in archive.select(None).await? {
        let mut manifest = match archive.manifest(&cut).await {
            Ok(manifest) => manifest,
            Err(error) => {
                rows.push(json!({"cut": cut.number, "problem": error.to_string()}));
                continue;
            }
        };
        manifest
            .topics
            .retain(|name, _| topic.is_none_or(|topic| topic == name));
        let mut row = summary(&manifest, cut.number);
        match topic.map(|name| manifest.topics.get(name)) {
            Some(None) => continue,
            Some(Some(topic)) => row["topic_id"] = topic.id.as_str().into(),
            None => {}
        }
        rows.push(row);
    }
    let subject = match topic {
        Some(name) if rows.is_empty() => {
            return Err(Failure::Said(format!("no cut has the topic {name}")));
        }
        Some(_) => "topic_id",
        None => "topics",
    };
    out.rows(
        &["cut", "time", subject, "groups", "bytes", "problem"],
        &rows,
    )
}

async fn describe(archive: &Archive, cut: Option<u64>, out: &mut Out) -> Result<(), Failure> {
    let (cut, manifest) = archive.choose(cut, None).await?;
    manifest.warnings.iter().for_each(|text| warn(text));
    print_contents(&manifest, cut.number, "", out)
}

/// Prints the partitions and the groups of a cut. `prefix` precedes their names.
fn print_contents(
    manifest: &Manifest,
    number: u64,
    prefix: &str,
    out: &mut Out,
) -> Result<(), Failure> {
    let (mut partitions, mut offsets) = (Vec::new(), Vec::new());
    for (place, log) in manifest.logs() {
        let topic = format!("{prefix}{}", place.0);
        partitions.push(json!({
            "topic": topic, "partition": place.1, "start": log.start, "stable": log.stable(), "end": log.end, "excluded": log.excluded.len(),
        }));
        offsets.extend(log.groups.iter().map(|(group, (offset, _))| {
            let kind = if manifest.share_groups.contains_key(group) { "share" } else { "consumer" };
            let (group, lag) = (format!("{prefix}{group}"), log.end - log.start.max(*offset));
            json!({"group": group, "type": kind, "topic": topic, "partition": place.1, "offset": offset, "lag": lag})
        }));
    }
    if out.is_json() {
        let mut document = summary(manifest, number);
        (document["partitions"], document["offsets"]) = (partitions.into(), offsets.into());
        return out.json(&document);
    }
    out.rows(
        &["topic", "partition", "start", "stable", "end"],
        &partitions,
    )?;
    out.line("")?;
    out.rows(
        &["group", "type", "topic", "partition", "offset", "lag"],
        &offsets,
    )
}

async fn verify(archive: &Archive, cut: Option<u64>, out: &mut Out) -> Result<(), Failure> {
    let results = backup::verify(archive, cut).await?;
    let rows = Vec::from_iter(results.iter().map(|(cut, checked)| match checked {
        Ok(()) => json!({"cut": cut.number, "intact": true}),
        Err(error) => json!({"cut": cut.number, "intact": false, "problem": error.to_string()}),
    }));
    out.rows(&["cut", "intact", "problem"], &rows)?;
    rows.iter()
        .all(|row| row["intact"] == true)
        .then_some(())
        .ok_or(Failure::Told)
}

async fn expire(archive: &Archive, age: Duration, out: &mut Out) -> Result<(), Failure> {
    let (expired, bytes) = backup::expire(archive, age).await?;
    let numbers = Vec::from_iter(expired.iter().map(|cut| cut.number));
    out.say(
        &format!(
            "deleted {} cuts and {}",
            expired.len(),
            units::bytes(bytes.into())
        ),
        &json!({"cuts": numbers, "bytes": bytes}),
    )
}
