//! `highwater restore`: replays a cut into mirror topics, and promotes them once all are complete.

use std::collections::BTreeMap;

use bytes::Bytes;
use clap::Args;
use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_client::mirror::{Append, Cluster, Error, Groups, Offsets, Place, headers};
use highwater_client::mirror_retry;
use highwater_core::mirror::{BACKUP_SOURCE, SOURCE};
use highwater_core::records::build::hole;
use highwater_core::wire::Str;
use highwater_core::{ErrorCode, Offset};

use super::Meter;
use super::archive::{Archive, Location, PARALLEL};
use super::manifest::{Extent, Log, Manifest};
use crate::configs::pair;
use crate::mirror::access;
use crate::mirror::selection::Selection;
use crate::ops::configs::Pair;
use crate::out::{Failure, warn};
use crate::reach::Reach;
use crate::time;

const ROUND_BYTES: u64 = 8 << 20;

/// The configs about replicas that any cluster can have.
const RESTORED_TOO: [&str; 2] = ["min.insync.replicas", "unclean.leader.election.enable"];

#[derive(Args, Debug)]
pub(crate) struct Restore {
    #[command(flatten)]
    location: Location,
    /// The cut's number [default: the latest].
    #[arg(long, value_name = "N")]
    cut: Option<u64>,
    /// Restore the last cut at or before this time.
    #[arg(long, value_name = "TIME", value_parser = time::instant, conflicts_with = "cut", allow_hyphen_values = true)]
    at: Option<i64>,
    #[command(flatten)]
    selection: Selection,
    /// Put this before the name of each topic and group, to restore beside the originals.
    #[arg(long, value_name = "TEXT")]
    prefix: Option<String>,
    /// Replication factor [default: the broker's default.replication.factor].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replicas: Option<i16>,
    /// A topic config that replaces the backup's, such as retention.ms=-1. Can be repeated.
    #[arg(long, short, value_name = "NAME=VALUE", value_parser = pair)]
    config: Vec<Pair>,
    /// Also add the backup's ACLs.
    #[arg(long, conflicts_with = "prefix")]
    acls: bool,
    /// Also set the backup's quotas.
    #[arg(long)]
    quotas: bool,
    #[command(flatten)]
    reach: Reach,
}

pub(crate) async fn restore(command: Restore) -> Result<(), Failure> {
    let archive = command.location.open_existing()?;
    let (cut, mut manifest) = archive.choose(command.cut, command.at).await?;
    select(&command, &mut manifest)?;
    let cluster = &mut Cluster::new(
        &command.reach.config()?,
        "the cluster",
        command.prefix.as_deref().unwrap_or_default(),
    )?;
    let (timeout, source) = (
        cluster.retry_timeout(),
        format!("{BACKUP_SOURCE}{}", cut.text),
    );
    mirror_retry!(
        timeout,
        create_mirrors(cluster, &manifest, &source, command.replicas.unwrap_or(-1)).await
    )?;
    // An interrupted restore may have created the topics without these.
    let configs = Vec::from_iter(
        command
            .config
            .iter()
            .cloned()
            .map(|(name, value)| (name, Some(value))),
    );
    let topics = manifest.topics.keys().filter(|_| !configs.is_empty());
    let changes = Vec::from_iter(topics.map(|topic| (Str::from(topic.as_str()), configs.clone())));
    mirror_retry!(timeout, cluster.alter(&changes).await)?;
    // Before the records, so that no topic is readable without its ACLs.
    if let Some(acls) = manifest.acls.as_ref().filter(|_| command.acls) {
        access::write_acls(&mut cluster.client, acls).await?;
    }
    let logs = BTreeMap::from_iter(manifest.logs());
    replay(cluster, &archive, &logs)
        .await
        .map_err(|failure| match failure {
            Failure::Said(why) => Failure::Said(format!(
                "{why}; the topics stay read-only, and the same command continues the restore"
            )),
            other => other,
        })?;
    mirror_retry!(timeout, {
        cluster.refresh().await?;
        cluster
            .trim(
                &logs
                    .iter()
                    .map(|(place, log)| (place.clone(), (log.start, log.end)))
                    .collect(),
            )
            .await?;
        commit_groups(cluster, &logs).await
    })?;
    if let Some(quotas) = manifest.quotas.as_ref().filter(|_| command.quotas) {
        access::write_quotas(&mut cluster.client, quotas).await?;
    }
    cluster
        .promote(
            &manifest
                .topics
                .keys()
                .map(|topic| (topic.as_str().into(), None))
                .collect(),
        )
        .await?;
    let mut out = command.reach.out();
    out.say(
        &format!(
            "restored cut {} of {}",
            cut.number,
            time::moment(manifest.time_ms)
        ),
        &manifest.summary(cut.number),
    )?;
    out.flush()
}

/// Reduces the manifest to what is to be restored, and warns of what is left out.
fn select(command: &Restore, manifest: &mut Manifest) -> Result<(), Failure> {
    let (topics, groups) = (command.selection.topics(), command.selection.groups());
    manifest.topics.retain(|name, _| topics(name));
    if manifest.topics.is_empty() {
        return Err(Failure::Said("no topic of this cut matches".to_owned()));
    }
    for (what, is_wanted, count) in [
        (
            "acls",
            command.acls,
            manifest.acls.as_ref().map(|all| all.len()),
        ),
        (
            "quotas",
            command.quotas,
            manifest.quotas.as_ref().map(Vec::len),
        ),
    ] {
        match count {
            None if is_wanted => {
                return Err(Failure::Said(format!(
                    "--{what}: this cut was created with --no-access"
                )));
            }
            Some(1..) if what == "acls" && command.prefix.is_some() => warn(
                "the original topics' ACLs do not cover the prefixed names, which need their own",
            ),
            Some(1..) if !is_wanted => warn(&format!(
                "the backup has {what}, which are restored only with --{what}"
            )),
            _ => {}
        }
    }
    for (name, topic) in &mut manifest.topics {
        topic.configs.extend(
            topic
                .other_configs
                .extract_if(.., |key, _| RESTORED_TOO.contains(&key.as_str())),
        );
        topic.configs.extend(command.config.iter().cloned());
        for (key, value) in topic
            .other_configs
            .iter()
            .filter(|(key, _)| !topic.configs.contains_key(*key))
        {
            warn(&format!(
                "{name} had {key}={value}, which is restored only with --config"
            ));
        }
        let retention = topic
            .configs
            .get("retention.ms")
            .and_then(|ms| ms.parse::<i64>().ok());
        let deletes = topic
            .configs
            .get("cleanup.policy")
            .is_some_and(|policy| policy.contains("delete"));
        if deletes
            && retention
                .is_some_and(|ms| (0..time::now().saturating_sub(manifest.time_ms)).contains(&ms))
        {
            warn(&format!(
                "the cut is older than the retention.ms of {name}, so its records will soon be deleted; --config retention.ms=-1 keeps them"
            ));
        }
        for log in &mut topic.partitions {
            log.groups
                .retain(|group, _| groups.as_ref().is_some_and(|filter| filter(group)));
        }
    }
    manifest.warnings.iter().for_each(|text| warn(text));
    Ok(())
}

/// Succeeds once every topic exists as a mirror of this cut.
async fn create_mirrors(
    cluster: &mut Cluster,
    manifest: &Manifest,
    source: &str,
    replicas: i16,
) -> Result<(), Error> {
    cluster.refresh().await?;
    let names = manifest.topics.keys().map(|name| Str::from(name.as_str()));
    let (present, missing): (Vec<_>, Vec<_>) =
        names.partition(|name| cluster.topics.contains_key(name));
    if let Some((name, _)) = cluster
        .configs(&present)
        .await?
        .iter()
        .find(|(_, configs)| configs.get(SOURCE) != Some(source))
    {
        return Err(Error::fatal(format!(
            "the topic for {name} exists already: exclude it if it is restored, or else delete it or use another --prefix"
        )));
    }
    let new = Vec::from_iter(missing.iter().map(|name| {
        let topic = &manifest.topics[name.as_str()];
        let mut configs = topic.configs.clone();
        configs.insert(SOURCE.to_owned(), source.to_owned());
        (name.clone(), topic.partitions.len(), configs)
    }));
    cluster.create(&new, replicas).await?;
    missing.first().map_or(Ok(()), |name| {
        Err(Error::retriable(format!(
            "the cluster does not list {name} yet"
        )))
    })
}

fn next_extent(log: &Log, end: Offset) -> Option<&Extent> {
    log.extents
        .get(log.extents.partition_point(|extent| extent.end <= end))
}

/// Returns the next batches for a mirror that ends at `end`.
async fn next_batches(archive: &Archive, log: &Log, end: Offset) -> Result<Bytes, Failure> {
    let malformed = || Failure::Said(format!("the manifest lists no records after offset {end}"));
    let Some(extent) = next_extent(log, end) else {
        // All records were deleted, and only the offsets remain.
        return (log.start == log.end)
            .then(|| hole(log.end - 1, log.end - 1, -1).bytes().clone())
            .ok_or_else(malformed);
    };
    let bytes = archive.read(extent).await?;
    let restored = headers(&bytes)
        .take_while(|(header, _)| header.base_offset < end)
        .map(|(_, bytes)| bytes.len());
    Some(bytes.slice(restored.sum::<usize>()..))
        .filter(|rest| !rest.is_empty())
        .ok_or_else(malformed)
}

async fn replay(
    cluster: &mut Cluster,
    archive: &Archive,
    logs: &BTreeMap<Place, &Log>,
) -> Result<(), Failure> {
    let (mut unknown, mut ends) = (Vec::from_iter(logs.keys().cloned()), Offsets::new());
    let (mut meter, mut deadline) = (Meter::new("restored"), None);
    while !(unknown.is_empty() && ends.is_empty()) {
        let (mut round, mut bytes) = (Vec::new(), 0);
        while bytes < ROUND_BYTES
            && let Some((place, end)) = ends.pop_first()
        {
            bytes += next_extent(logs[&place], end).map_or(0, |extent| u64::from(extent.len));
            round.push((place, end));
        }
        let reads = stream::iter(round).map(|(place, expected_end)| async move {
            let batches = next_batches(archive, logs[&place], expected_end).await?;
            Ok::<_, Failure>((
                place,
                Append {
                    expected_end,
                    start: 0,
                    batches,
                },
            ))
        });
        let mut results = cluster
            .append(reads.buffered(PARALLEL).try_collect().await?)
            .await;
        meter.add(bytes as usize);
        deadline.take_if(|_| results.values().any(Result::is_ok));
        results.extend(cluster.probe(&std::mem::take(&mut unknown)).await);
        let mut failure = None;
        for (place, result) in results {
            match result {
                Ok(log) if log.end_offset >= logs[&place].end => {}
                Ok(log) => _ = ends.insert(place, log.end_offset),
                Err(error) => {
                    // An earlier attempt has been appended after all.
                    failure = Some(error)
                        .filter(|error| !error.is(ErrorCode::OffsetOutOfRange))
                        .or(failure);
                    unknown.push(place);
                }
            }
        }
        if let Some(error) = failure {
            error
                .back_off(&mut deadline, cluster.retry_timeout())
                .await?;
            mirror_retry!(cluster.retry_timeout(), cluster.refresh().await)?;
        }
    }
    Ok(())
}

async fn commit_groups(cluster: &mut Cluster, logs: &BTreeMap<Place, &Log>) -> Result<(), Error> {
    let mut groups = Groups::new();
    for (place, log) in logs {
        for (group, (offset, metadata)) in &log.groups {
            groups
                .entry(group.as_str().into())
                .or_default()
                .insert(place.clone(), (*offset, metadata.as_str().into()));
        }
    }
    for (group, offsets) in &groups {
        if !cluster
            .commit_copied(group, offsets, &|_| 0)
            .await?
            .is_empty()
        {
            return Err(Error::fatal(format!(
                "group {group} is in use: stop and delete it, or exclude it, and run the command again"
            )));
        }
    }
    Ok(())
}
