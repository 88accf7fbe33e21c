//! `highwater backup create`: copies the records up to a cut, and then writes its manifest.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use clap::Args;
use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_client::mirror::{
    Chunk, Cluster, Cut, Edge, Error, Kind, Offsets, Place, Position, headers,
};
use highwater_client::mirror_retry;
use highwater_core::records::{check_stored, crc};
use highwater_core::wire::Str;

use super::Meter;
use super::archive::{Archive, CutName, Location, PARALLEL};
use super::manifest::{Extent, Log, Manifest, Topic};
use crate::mirror::selection::{Selection, hidden_topics};
use crate::mirror::{access, progress};
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;
use crate::{time, units};

const BUFFER_BYTES: usize = 16 << 20;
const PARTITIONS_PER_ROUND: usize = 200;

/// How many cuts a run takes while the cluster keeps removing the records that it copies.
const MAX_CUTS: usize = 10;

#[derive(Args, Debug)]
pub(super) struct Create {
    #[command(flatten)]
    location: Location,
    #[command(flatten)]
    selection: Selection,
    /// Copy all records again, and use no object of an earlier cut.
    #[arg(long)]
    full: bool,
    /// Leave out ACLs and quotas, which need Describe and DescribeConfigs on the cluster.
    #[arg(long)]
    no_access: bool,
    /// How long to wait for the transactions that are open when the cut begins.
    #[arg(long, value_name = "DURATION", value_parser = time::duration, default_value = "2m")]
    transaction_wait: Duration,
}

struct Run {
    cluster: Cluster,
    archive: Archive,
    name: CutName,
    /// It begins as the previous cut's.
    manifest: Manifest,
    checked_in: BTreeMap<Place, i32>,
    /// For each partition that this run copies in full: when it began, and in which leader epoch.
    full: BTreeMap<Place, (i64, Option<i32>)>,
    /// The key and the bytes of each topic's next object. Topics share none, because their records expire at different times.
    buffers: BTreeMap<Str, (String, Vec<u8>)>,
    objects: u64,
    meter: Meter,
}

pub(super) async fn create(reach: &Reach, command: &Create, out: &mut Out) -> Result<(), Failure> {
    let mut cluster = Cluster::new(&reach.config()?, "the cluster", "")?;
    mirror_retry!(cluster.retry_timeout(), cluster.refresh().await)?;
    let archive = command.location.open()?;
    let previous = archive.cuts().await?.pop();
    let mut manifest = Manifest {
        cluster_id: cluster.id.clone(),
        ..Manifest::default()
    };
    if let Some(previous) = previous.as_ref().filter(|_| !command.full) {
        let previous = archive.manifest(previous).await?;
        if previous.cluster_id != cluster.id {
            return Err(Failure::Said(format!(
                "this backup is of cluster {}, not of {}: use another location, or --full",
                previous.cluster_id, cluster.id
            )));
        }
        archive.check_present(&previous).await?;
        (manifest.topics, manifest.time_ms) = (previous.topics, previous.time_ms);
    }
    if !command.no_access {
        manifest.acls = Some(access::read_acls(&mut cluster.client).await?);
        manifest.quotas = Some(access::read_quotas(&mut cluster.client).await?);
    }
    manifest
        .warnings
        .extend(hidden_topics(&mut cluster.client).await);
    let groups = mirror_retry!(cluster.retry_timeout(), {
        cluster.refresh().await?;
        cluster
            .list_groups(command.selection.groups().as_ref())
            .await
    })?;
    let shares = groups
        .iter()
        .filter(|(_, group)| group.protocol_type == "share");
    manifest.warnings.extend(shares.map(|(name, _)| {
        format!("the state and configs of share group {name} are not in the backup")
    }));
    let name = CutName::after(previous.as_ref());
    let mut run = Run {
        cluster,
        archive,
        name,
        manifest,
        checked_in: BTreeMap::new(),
        full: BTreeMap::new(),
        buffers: BTreeMap::new(),
        objects: 0,
        meter: Meter::new("copied"),
    };
    run.reach_cut(command).await?;
    // `backup expire` spares only the objects of a run that follows the latest cut.
    if run.archive.cuts().await?.pop() != previous {
        return Err(Failure::Said(
            "another `highwater backup create` has added a cut meanwhile, so this one is dropped"
                .to_owned(),
        ));
    }
    run.archive
        .write(&run.name.manifest_key(), &run.manifest.encode())
        .await?;
    run.manifest.warnings.iter().for_each(|text| warn(text));
    let mut summary = run.manifest.summary(run.name.number);
    summary["added_bytes"] = run.meter.bytes.into();
    out.say(
        &format!(
            "created cut {} with {} of new records",
            run.name.number,
            units::bytes(run.meter.bytes.into())
        ),
        &summary,
    )
}

impl Run {
    fn log(&mut self, place: &Place) -> &mut Log {
        &mut self
            .manifest
            .topics
            .get_mut(place.0.as_str())
            .expect("the cut's topics were added")
            .partitions[place.1 as usize]
    }

    /// Copies up to a cut. If compaction has removed a record, its successor may be beyond that cut, so another one follows.
    /// The same holds if records after a group's offset were deleted, as Kafka Streams does once it has written their output.
    async fn reach_cut(&mut self, command: &Create) -> Result<(), Failure> {
        let (topics, groups) = (command.selection.topics(), command.selection.groups());
        for _ in 0..MAX_CUTS {
            let (starts, stable) = mirror_retry!(self.cluster.retry_timeout(), {
                self.cluster.refresh().await?;
                let places = self.cluster.places(&self.cluster.selected(&topics));
                let starts = self.cluster.offsets(&places, Edge::Start).await?;
                Ok((starts, self.cluster.offsets(&places, Edge::Stable).await?))
            })?;
            let cut = self
                .cluster
                .cut(&topics, groups.as_ref(), command.transaction_wait)
                .await?;
            let time_ms = time::now();
            if cut.ends.is_empty() {
                return Err(Failure::Said("no topic matches".to_owned()));
            }
            self.add_topics(&cut).await?;
            for (place, start) in starts
                .iter()
                .filter(|(place, _)| cut.ends.contains_key(place))
            {
                if *start < self.log(place).start {
                    self.restart(place, "deleted records are back");
                }
            }
            let is_compacted = self.copy(&cut.ends).await?;
            self.manifest.time_ms = time_ms;
            for place in std::mem::take(&mut self.full).keys() {
                let log = self.log(place);
                log.full_bytes = log.full_bytes.min(log.bytes());
            }
            let is_purged = (cut.groups.values().flatten()).any(|(place, (offset, _))| {
                (starts.get(place).copied().unwrap_or(0)..self.log(place).start).contains(offset)
            });
            if !is_compacted && !is_purged {
                for (group, offsets) in &cut.groups {
                    for (place, (offset, metadata)) in offsets {
                        self.log(place)
                            .groups
                            .insert(group.to_string(), (*offset, metadata.to_string()));
                    }
                }
                self.warn_of_lost_markers(&cut, &stable);
                return self.flush().await;
            }
        }
        Err(Failure::Said("records keep being compacted or deleted before they are copied: raise min.compaction.lag.ms or repartition.purge.interval.ms".to_owned()))
    }

    /// A transaction below the `stable` offsets from before the cut has its marker in the cut, unless the cluster has lost it.
    fn warn_of_lost_markers(&mut self, cut: &Cut, stable: &Offsets) {
        for (place, end) in stable
            .iter()
            .filter(|(place, _)| cut.ends.contains_key(place))
        {
            let log = self.log(place);
            let first = log
                .open
                .values()
                .copied()
                .filter(|first| (log.start..*end).contains(first))
                .min();
            self.manifest.warnings.extend(first.map(|first| format!("the transaction at offset {first} of {place} has no marker, so a restore aborts it even if it was committed")));
        }
    }

    /// Gives the manifest the cut's topics. It keeps the extents of those that it has.
    async fn add_topics(&mut self, cut: &Cut) -> Result<(), Failure> {
        let (mut before, is_first) = (
            std::mem::take(&mut self.manifest.topics),
            self.checked_in.is_empty(),
        );
        for (name, configs) in mirror_retry!(
            self.cluster.retry_timeout(),
            self.cluster.configs(&cut.topics()).await
        )? {
            let id = self.cluster.topics[&name].id.to_string();
            // If the cluster was restored, it can have records again that compaction had removed.
            let was_compacted = |topic: &Topic| {
                !configs.has_policy("compact")
                    && topic
                        .configs
                        .get("cleanup.policy")
                        .is_some_and(|it| it.contains("compact"))
            };
            let mut partitions = before
                .remove(name.as_str())
                .filter(|topic| topic.id == id && !was_compacted(topic))
                .unwrap_or_default()
                .partitions;
            partitions.resize_with(
                cut.ends
                    .range(Place(name.clone(), 0)..Place(name.clone(), i32::MAX))
                    .count(),
                Log::default,
            );
            for log in &mut partitions {
                log.groups.clear();
                // Only a new full copy lets the superseded records expire.
                if is_first
                    && configs.has_policy("compact")
                    && log.bytes() > log.full_bytes.saturating_mul(2)
                {
                    *log = Log::default();
                }
            }
            self.manifest.topics.insert(
                name.to_string(),
                Topic {
                    id,
                    configs: configs.copied(),
                    other_configs: configs.left_out(),
                    partitions,
                },
            );
        }
        let left_out = before
            .keys()
            .filter(|name| self.cluster.topics.contains_key(name.as_str()));
        self.manifest.warnings.extend(left_out.map(|name| {
            format!("{name} is no longer selected, so its records expire with the earlier cuts")
        }));
        Ok(())
    }

    /// Returns true if compaction had removed some of the offsets.
    async fn copy(&mut self, ends: &Offsets) -> Result<bool, Failure> {
        let (mut waiting, mut is_compacted, mut deadline) =
            (VecDeque::from_iter(ends.keys().cloned()), false, None);
        while !waiting.is_empty() {
            let mut rows = Vec::new();
            for place in waiting.drain(..waiting.len().min(PARTITIONS_PER_ROUND)) {
                if self.cluster.topics.get(&place.0).is_some_and(|now| {
                    now.id.to_string() != self.manifest.topics[place.0.as_str()].id
                }) {
                    return Err(Failure::Said(format!(
                        "{} was created again during the backup: run the command again",
                        place.0
                    )));
                }
                let (checked_in, log) = (self.checked_in.get(&place).copied(), self.log(&place));
                rows.push((
                    place,
                    Position {
                        start: None,
                        end: log.end,
                        last: log.last,
                        fingerprint: log.fingerprint,
                        open: log.open.clone(),
                        checked_in,
                    },
                ));
            }
            let (mut failure, mut has_advanced) = (None, false);
            for (place, chunk) in self.cluster.read(rows, ends).await.into_iter().rev() {
                match chunk {
                    Ok(chunk) => {
                        has_advanced |= !chunk.batches.is_empty() || chunk.next.end >= ends[&place];
                        is_compacted |= chunk.is_compacted;
                        self.add(&place, chunk)?;
                        if self.log(&place).end >= ends[&place] {
                            continue;
                        }
                    }
                    Err(error) if error.kind == Kind::Diverged => {
                        self.restart(&place, &error.to_string())
                    }
                    Err(error) if error.kind == Kind::Retriable => failure = Some(error),
                    Err(error) => return Err(error.into()),
                }
                waiting.push_front(place);
            }
            if self
                .buffers
                .values()
                .map(|(_, bytes)| bytes.len())
                .sum::<usize>()
                >= BUFFER_BYTES
            {
                self.flush().await?;
            }
            deadline.take_if(|_| has_advanced);
            if failure.is_some() || !has_advanced {
                let error = failure.unwrap_or_else(|| {
                    Error::retriable(format!("{} has no records up to its cut", waiting[0]))
                });
                error
                    .back_off(&mut deadline, self.cluster.retry_timeout())
                    .await?;
                mirror_retry!(self.cluster.retry_timeout(), self.cluster.refresh().await)?;
            }
        }
        Ok(is_compacted)
    }

    fn restart(&mut self, place: &Place, why: &str) {
        progress(&format!("copying {place} in full, because {why}"));
        *self.log(place) = Log::default();
    }

    fn add(&mut self, place: &Place, chunk: Chunk) -> Result<(), Failure> {
        if self.log(place).end == 0 {
            self.log(place).full_bytes = u64::MAX;
            self.full
                .insert(place.clone(), (time::now(), chunk.next.checked_in));
        }
        if (1..chunk.start).contains(&self.log(place).end) {
            self.manifest.warnings.insert(format!(
                "some records of {} were deleted before they were copied",
                place.0
            ));
        }
        if chunk.may_lack_tombstones && !self.accepts_gap(place, chunk.next.checked_in) {
            self.restart(
                place,
                "compaction may have removed tombstones that were not copied",
            );
            return Ok(());
        }
        if let Some((header, _)) = headers(&chunk.batches)
            .find(|(_, bytes)| check_stored(&chunk.batches.slice_ref(bytes)).is_none())
        {
            return Err(Failure::Said(format!(
                "the batch at offset {} of {place} is corrupt in the cluster",
                header.base_offset
            )));
        }
        let Position {
            end,
            last,
            fingerprint,
            open,
            checked_in,
            ..
        } = chunk.next;
        self.checked_in
            .extend(checked_in.map(|epoch| (place.clone(), epoch)));
        if !chunk.batches.is_empty() {
            let (key, bytes) = self.buffers.entry(place.0.clone()).or_insert_with(|| {
                self.objects += 1;
                (self.name.object_key(self.objects), Vec::new())
            });
            let extent = Extent {
                object: key.clone(),
                position: bytes.len() as u64,
                len: chunk.batches.len() as u32,
                crc: crc(&chunk.batches),
                end,
            };
            bytes.extend_from_slice(&chunk.batches);
            self.meter.add(chunk.batches.len());
            self.log(place).extents.push(extent);
        }
        let log = self.log(place);
        (log.start, log.end, log.last, log.open) =
            (log.start.max(chunk.start).min(end), end, last, open);
        log.fingerprint = fingerprint;
        let deleted = log
            .extents
            .partition_point(|extent| extent.end <= log.start);
        log.extents.drain(..deleted);
        Ok(())
    }

    /// A tombstone stays for `delete.retention.ms` after it is written, and for as long after one replica has removed its key's values.
    fn accepts_gap(&mut self, place: &Place, leader_epoch: Option<i32>) -> bool {
        let retention = self.manifest.topics[place.0.as_str()]
            .configs
            .get("delete.retention.ms");
        let safe_since =
            time::now().saturating_sub(retention.and_then(|ms| ms.parse().ok()).unwrap_or(0));
        match self.full.get(place) {
            None => self.manifest.time_ms > safe_since,
            Some(&(_, first_epoch)) if first_epoch != leader_epoch => false,
            Some(&(began, _)) => {
                if began <= safe_since {
                    // Another attempt would take as long. The next run copies it in full.
                    self.log(place).full_bytes = 0;
                    (self.manifest.warnings).insert(format!("copying {} took longer than its delete.retention.ms, so a restore may bring deleted keys back", place.0));
                }
                true
            }
        }
    }

    async fn flush(&mut self) -> Result<(), Failure> {
        let buffers = std::mem::take(&mut self.buffers);
        stream::iter(buffers.values())
            .map(|(key, bytes)| self.archive.write(key, bytes))
            .buffered(PARALLEL)
            .try_collect()
            .await
    }
}
