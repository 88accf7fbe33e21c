//! `highwater backup` and `highwater restore`.

mod archive;
mod copy;
mod create;
mod cut;
mod document;
mod draft;
mod index;
mod manifest;
mod meter;
mod metrics;
mod replay;
pub(crate) mod restore;

use std::collections::BTreeSet;
use std::time::Duration;

use clap::{Args, Subcommand};
use futures_util::{StreamExt, stream};
use highwater_client::mirror::Cluster;
use highwater_client::mirror_retry;
use serde_json::json;

use crate::out::{Failure, Out, warn};
use crate::reach::Reach;
use crate::{time, units};
use archive::{Archive, CutName, Location, PARALLEL};
use manifest::{Extent, Manifest, total_len};
use meter::{Meter, bytes_of};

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

/// Adds the next step to a failure's message.
fn advise(failure: Failure, advice: &str) -> Failure {
    match failure {
        Failure::Said(why) => Failure::Said(format!("{why}; {advice}")),
        other => other,
    }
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
            Err(Failure::Said(why)) => {
                rows.push(json!({"cut": cut.number, "problem": why}));
                continue;
            }
            manifest => manifest?,
        };
        manifest
            .topics
            .retain(|name, _| topic.is_none_or(|topic| topic == name));
        let mut row = manifest.summary(cut.number);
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
    let (mut partitions, mut offsets) = (Vec::new(), Vec::new());
    for (place, log) in manifest.logs() {
        let topic = place.0.as_str();
        let stable = log
            .open
            .values()
            .min()
            .map_or(log.end, |first| log.start.max(*first));
        partitions.push(json!({"topic": topic, "partition": place.1, "start": log.start, "stable": stable, "end": log.end}));
        offsets.extend(log.groups.iter().map(|(group, (offset, _))| json!({"group": group, "topic": topic, "partition": place.1, "offset": offset})));
    }
    manifest.warnings.iter().for_each(|text| warn(text));
    if out.is_json() {
        let mut document = manifest.summary(cut.number);
        (document["partitions"], document["offsets"]) = (partitions.into(), offsets.into());
        return out.json(&document);
    }
    out.rows(
        &["topic", "partition", "start", "stable", "end"],
        &partitions,
    )?;
    out.line("")?;
    out.rows(&["group", "topic", "partition", "offset"], &offsets)
}

/// Reads and checks a cut's extents, except those that are known to be `intact`.
async fn read_cut(
    archive: &Archive,
    (cut, manifest): (&CutName, &Manifest),
    intact: &mut BTreeSet<Extent>,
    meter: &mut Meter,
) -> Result<(), Failure> {
    let new = Vec::from_iter(
        manifest
            .extents()
            .filter(|extent| !intact.contains(*extent)),
    );
    let (mut done, total) = (0, total_len(new.iter().copied()));
    let mut reads = stream::iter(new)
        .map(|extent| async move { (extent, archive.read(extent).await) })
        .buffered(PARALLEL);
    while let Some((extent, bytes)) = reads.next().await {
        done += bytes?.len() as u64;
        meter.report(|| format!("cut {}: verified {}", cut.number, bytes_of(done, total)));
        intact.insert(extent.clone());
    }
    Ok(())
}

async fn verify(archive: &Archive, cut: Option<u64>, out: &mut Out) -> Result<(), Failure> {
    let (mut intact, mut meter, mut rows) = (BTreeSet::new(), Meter::new(), Vec::new());
    let mut last_intact = None;
    for cut in archive.select(cut).await? {
        let checked = async {
            let mut manifest = archive.manifest(&cut).await?;
            index::load(archive, &mut manifest, last_intact.as_ref()).await?;
            read_cut(archive, (&cut, &manifest), &mut intact, &mut meter).await?;
            last_intact = Some(manifest);
            Ok(())
        };
        rows.push(match checked.await {
            Err(Failure::Said(why)) => json!({"cut": cut.number, "intact": false, "problem": why}),
            checked => json!({"cut": cut.number, "intact": checked.is_ok()}),
        });
    }
    out.rows(&["cut", "intact", "problem"], &rows)?;
    rows.iter()
        .all(|row| row["intact"] == true)
        .then_some(())
        .ok_or(Failure::Told)
}

async fn expire(archive: &Archive, age: Duration, out: &mut Out) -> Result<(), Failure> {
    let cuts = archive.select(None).await?;
    let latest = cuts.last().map_or(0, |cut| cut.number);
    let limit = time::now().saturating_sub(i64::try_from(age.as_millis()).unwrap_or(i64::MAX));
    let (mut expired, mut needed, mut last_kept) = (Vec::new(), BTreeSet::new(), None);
    // An unreadable manifest or index ends the command, because any object may belong to it.
    for cut in cuts {
        let mut manifest = archive.manifest(&cut).await?;
        if cut.number < latest && manifest.time_ms < limit {
            expired.push(cut);
            continue;
        }
        let earlier = last_kept.as_ref().filter(|_| cut.number < latest);
        let advice = format!(
            "cut {} needs it, so nothing expires: see docs/backup.md#expire",
            cut.number
        );
        let indexes = index::load(archive, &mut manifest, earlier).await;
        needed.extend(indexes.map_err(|failure| advise(failure, &advice))?);
        needed.extend(manifest.extents().map(|extent| extent.object.to_string()));
        // Otherwise an expired cut may be the last one that can be restored.
        if cut.number == latest {
            archive.check_present(&manifest).await?;
            if !expired.is_empty() {
                read_cut(
                    archive,
                    (&cut, &manifest),
                    &mut BTreeSet::new(),
                    &mut Meter::new(),
                )
                .await?;
            }
        }
        last_kept = Some(manifest);
    }
    let bytes = archive.expire(&expired, &needed, latest).await?;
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
