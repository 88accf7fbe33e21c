//! `highwater backup` and `highwater restore`.

mod archive;
mod create;
mod manifest;
pub(crate) mod restore;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use futures_util::{StreamExt, stream};
use serde_json::json;

use crate::mirror::progress;
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;
use crate::{time, units};
use archive::{Archive, CutName, Location, PARALLEL};
use manifest::Extent;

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
    List(Location),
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

/// Counts bytes, and prints the count every few seconds.
struct Meter {
    verb: &'static str,
    bytes: u64,
    printed: Instant,
}

impl Meter {
    fn new(verb: &'static str) -> Self {
        Self {
            verb,
            bytes: 0,
            printed: Instant::now(),
        }
    }

    fn add(&mut self, bytes: usize) {
        self.bytes += bytes as u64;
        if self.printed.elapsed() >= Duration::from_secs(5) {
            self.printed = Instant::now();
            progress(&format!(
                "{} {}",
                self.verb,
                units::bytes(self.bytes.into())
            ));
        }
    }
}

pub(crate) async fn backup(Arguments { command, reach }: Arguments) -> Result<(), Failure> {
    let out = &mut reach.out();
    let result = match command {
        Command::Create(command) => create::create(&reach, &command, out).await,
        Command::List(location) => list(&location.open_existing()?, out).await,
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

async fn list(archive: &Archive, out: &mut Out) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for cut in archive.select(None).await? {
        rows.push(match archive.manifest(&cut).await {
            Err(Failure::Said(why)) => json!({"cut": cut.number, "problem": why}),
            manifest => manifest?.summary(cut.number),
        });
    }
    out.rows(
        &["cut", "time", "topics", "groups", "bytes", "problem"],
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
    cut: &CutName,
    intact: &mut BTreeSet<Extent>,
    meter: &mut Meter,
) -> Result<(), Failure> {
    let manifest = archive.manifest(cut).await?;
    let new = Vec::from_iter(
        manifest
            .extents()
            .filter(|extent| !intact.contains(*extent)),
    );
    let mut reads = stream::iter(new)
        .map(|extent| async move { (extent, archive.read(extent).await) })
        .buffered(PARALLEL);
    while let Some((extent, bytes)) = reads.next().await {
        meter.add(bytes?.len());
        intact.insert(extent.clone());
    }
    Ok(())
}

async fn verify(archive: &Archive, cut: Option<u64>, out: &mut Out) -> Result<(), Failure> {
    let (mut intact, mut meter, mut rows) = (BTreeSet::new(), Meter::new("verified"), Vec::new());
    for cut in archive.select(cut).await? {
        let checked = read_cut(archive, &cut, &mut intact, &mut meter);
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
    let (mut expired, mut needed) = (Vec::new(), BTreeSet::new());
    // An unreadable manifest ends the command, because any object may belong to it.
    for cut in cuts {
        let manifest = archive.manifest(&cut).await?;
        // Otherwise an expired cut may be the last one that can be restored.
        if cut.number == latest {
            archive.check_present(&manifest).await?;
            if !expired.is_empty() {
                read_cut(
                    archive,
                    &cut,
                    &mut BTreeSet::new(),
                    &mut Meter::new("verified"),
                )
                .await?;
            }
        }
        match cut.number < latest && manifest.time_ms < limit {
            true => expired.push(cut),
            false => needed.extend(manifest.extents().map(|extent| extent.object.clone())),
        }
    }
    let bytes = archive.delete(&expired, &needed, latest).await?;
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
