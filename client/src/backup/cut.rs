//! Brings a run to a cut, while the cluster purges, compacts and deletes. `docs/internals/backup.md` explains the steps.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_core::{Offset, mutant};

use super::copy::{Pass, Run, retry};
use super::manifest::Log;
use crate::io::clock;
use crate::mirror::{Edge, Error, Filter, Groups, Kind, Offsets, PendingCut, Place, Result};

const TRANSACTION_WAIT: Duration = Duration::from_secs(120);
/// A longer wait for a transaction is announced, and preceded by a checkpoint.
const SHORT_WAIT: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const MARKER_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How often a run moves the cut's ends while the cluster keeps removing the records that it copies.
const MAX_PASSES: usize = 20;

/// The groups' offsets, and the log starts from before they were read.
struct Committed {
    groups: Groups,
    starts: Offsets,
    /// By topic. A topic that is created again must not get the offsets of its predecessor.
    ids: BTreeMap<String, String>,
}

impl Committed {
    /// Returns the partitions in which the log start has passed a group's offset since it was read.
    fn overtaken(&self, starts: &Offsets) -> BTreeSet<Place> {
        let offsets = self.groups.values().flatten();
        let overtaken = offsets.filter(|(place, (offset, _))| {
            starts
                .get(place)
                .is_some_and(|start| self.is_overtaken(place, *offset, *start))
        });
        overtaken.map(|(place, _)| place.clone()).collect()
    }

    fn is_overtaken(&self, place: &Place, offset: Offset, start: Offset) -> bool {
        (self.starts.get(place).copied().unwrap_or(0)..start).contains(&offset)
    }
}

impl Run {
    /// Fails if a transaction outlasts `transaction_wait`, unless that is `None`.
    pub(super) async fn reach_cut(
        &mut self,
        groups: Option<&Filter>,
        transaction_wait: Option<Duration>,
    ) -> Result<()> {
        self.catch_up().await?;
        let (starts, stable) = retry!(self, {
            let starts = self.survey(true).await?;
            let places = Vec::from_iter(starts.keys().cloned());
            Ok((starts, self.cluster.offsets(&places, Edge::Stable).await?))
        })?;
        for (place, start) in &starts {
            // Records that were deleted during this run stay if no earlier cut has them.
            let start = self.draft.previous_end(place).min(*start);
            self.draft.log(place).advance_start(start);
        }
        let topics = self.draft.manifest.topics.iter();
        let ids = topics
            .map(|(name, topic)| (name.clone(), topic.id.clone()))
            .collect();
        let PendingCut {
            groups, written, ..
        } = self.settled_groups(groups, transaction_wait).await?;
        let committed = Committed {
            groups,
            starts,
            ids,
        };
        for number in 1..=MAX_PASSES {
            match self.copy_to_new_ends(&committed).await? {
                None => break,
                Some(flaw) if number == MAX_PASSES => self.draft.warn(flaw),
                Some(_) => {}
            }
        }
        self.add_groups(&committed);
        self.warn_of_open_transactions(&stable, &written);
        Ok(())
    }

    /// Copies the bulk of the records before the cut begins, so that its group offsets are recent.
    async fn catch_up(&mut self) -> Result<()> {
        let pass = retry!(self, {
            let starts = self.survey(true).await?;
            self.read_ends(starts).await
        })?;
        if pass.ends.is_empty() {
            return Err(Error::fatal("no topic matches".to_owned()));
        }
        let is_first_run = self.draft.previous_topics.is_none() && !self.draft.is_resumed;
        for (place, &start) in &pass.starts {
            let is_compacted = self.draft.manifest.topics[place.0.as_str()].has_policy("compact");
            let (previous_end, log) = (self.draft.previous_end(place), self.draft.log(place));
            // An interrupted run has copied records that were deleted since, perhaps on purpose.
            if log.start.max(previous_end) < start.min(log.end) {
                log.advance_start(start);
                self.draft.warn_of_deleted_records(place);
            }
            let log = self.draft.log(place);
            if start < log.start {
                self.restart(place, "deleted records are back");
            } else if is_compacted && log.bytes > log.full_bytes.saturating_mul(2) {
                // Only a new full copy lets the superseded records expire.
                log.restart();
            } else if is_first_run {
                *log = Log::new(start);
            }
        }
        self.copy(&pass, |_| false).await.map(drop)
    }

    /// Reads the groups' offsets, and waits until their output is committed.
    async fn settled_groups(
        &mut self,
        groups: Option<&Filter>,
        wait: Option<Duration>,
    ) -> Result<PendingCut> {
        let mut pending = self.cluster.begin_cut(&self.topics, groups).await?;
        mutant!(BackupSkipsTransactionWait => return Ok(pending));
        let (began, mut announced) = (clock::mono(), String::new());
        while retry!(self, pending.poll(&mut self.cluster).await)?.is_none() {
            let obstacle = pending.obstacle().unwrap_or_default().to_owned();
            if clock::mono() - began >= wait.unwrap_or(TRANSACTION_WAIT) {
                if wait.is_some() {
                    return Err(Error::fatal(format!(
                        "{obstacle}: raise --transaction-wait"
                    )));
                }
                retry!(self, {
                    self.refresh().await?;
                    self.await_markers().await
                })
                .map_err(|error| {
                    Error::fatal(format!(
                        "{obstacle}, and the cut cannot leave it open: {error}"
                    ))
                })?;
                break;
            }
            if clock::mono() - began >= SHORT_WAIT && obstacle != announced {
                self.draft.checkpoint().await?;
                (self.draft.console().progress)(&format!("waiting for the cut: {obstacle}"));
                announced = obstacle;
            }
            clock::sleep(POLL_INTERVAL).await;
        }
        Ok(pending)
    }

    /// Waits until each transaction that is already committed has its markers. Open transactions do not delay it.
    async fn await_markers(&mut self) -> Result<()> {
        let (mut pending, began) = (self.cluster.committing_transactions().await?, clock::mono());
        while let Some(id) = pending.first() {
            if clock::mono() - began >= self.cluster.retry_timeout() {
                return Err(Error::fatal(format!(
                    "transaction {id} stays in the state PrepareCommit"
                )));
            }
            self.meter
                .report(|| format!("waiting for the markers of transaction {id}"));
            clock::sleep(MARKER_POLL_INTERVAL).await;
            pending = &pending & &self.cluster.committing_transactions().await?;
        }
        Ok(())
    }

    /// Returns why the copy is no cut yet, or `None` if it is one.
    async fn copy_to_new_ends(&mut self, committed: &Committed) -> Result<Option<String>> {
        let pass = retry!(self, {
            let starts = self.survey(false).await?;
            // Kafka Streams purges a record once its output is committed. That output must be below the ends, with its markers.
            if let Some(place) = committed.overtaken(&starts).first() {
                match self.await_markers().await {
                    Err(error) if error.kind == Kind::Fatal => self.draft.warn(format!(
                        "the cut may lack the output for records that were purged from {}: {error}",
                        place.0
                    )),
                    result => result?,
                }
            }
            self.read_ends(starts).await
        })?;
        let is_purged = |place: &Place| {
            committed.starts.get(place) != pass.starts.get(place)
                || place.0.ends_with("-repartition")
        };
        // The successor of a compacted record may be beyond the ends.
        if let Some(place) = self.copy(&pass, is_purged).await? {
            return Ok(Some(format!(
                "{} keeps being compacted before it is copied, so the cut may lack some of its keys: raise its min.compaction.lag.ms",
                place.0
            )));
        }
        // So may the output of a record that was purged during this pass.
        let starts = self
            .draft
            .manifest
            .logs()
            .map(|(place, log)| (place, log.start));
        let moved = starts.filter(|(place, start)| Some(start) > pass.starts.get(place));
        Ok(committed.overtaken(&moved.collect()).first().map(|place| {
            format!("{} keeps being purged before it is copied, so the cut may lack the output for some of its records: raise repartition.purge.interval.ms", place.0)
        }))
    }

    /// Gives the manifest the selected topics and their partitions, and returns the log starts.
    async fn survey(&mut self, rereads_configs: bool) -> Result<Offsets> {
        self.refresh().await?;
        let (names, topics) = (
            self.cluster.selected(&self.topics),
            &mut self.draft.manifest.topics,
        );
        topics.retain(|name, _| (self.topics)(name));
        let unread = names
            .iter()
            .filter(|name| rereads_configs || !topics.contains_key(name.as_str()));
        for (name, configs) in self
            .cluster
            .configs(&Vec::from_iter(unread.cloned()))
            .await?
        {
            let topic = topics.entry(name.to_string()).or_default();
            // If the cluster was restored, it can have records again that compaction had removed.
            if topic.has_policy("compact") && !configs.has_policy("compact") {
                topic.partitions.iter_mut().for_each(Log::restart);
            }
            topic.id = self.cluster.topics[&name].id.to_string();
            (topic.configs, topic.other_configs) = (configs.copied(), configs.left_out());
            let durability = self.cluster.durability(&name, &configs);
            (topic.replicas, topic.min_insync_replicas) =
                (Some(durability.replicas), Some(durability.min_isr));
        }
        for (name, topic) in topics {
            topic
                .partitions
                .truncate(self.cluster.partition_count(name));
        }
        let places = self.cluster.places(&names);
        for place in &places {
            let log = Log::new(self.draft.previous_end(place));
            if let Some(topic) = self.draft.manifest.topics.get_mut(place.0.as_str())
                && topic.partitions.len() == place.1 as usize
            {
                topic.partitions.push(log);
            }
        }
        self.cluster.offsets(&places, Edge::Start).await
    }

    async fn read_ends(&mut self, starts: Offsets) -> Result<Pass> {
        let (places, time_ms) = (Vec::from_iter(starts.keys().cloned()), clock::wall_ms());
        let ends = self.cluster.offsets(&places, Edge::HighWatermark).await?;
        Ok(Pass {
            time_ms,
            starts,
            ends,
        })
    }

    fn add_groups(&mut self, committed: &Committed) {
        self.draft
            .manifest
            .logs_mut()
            .for_each(|log| log.groups.clear());
        for (group, offsets) in &committed.groups {
            for (place, (offset, metadata)) in offsets {
                let name = place.0.as_str();
                let log = (self.draft.manifest.topics.get_mut(name))
                    .filter(|topic| committed.ids.get(name).is_none_or(|id| *id == topic.id))
                    .and_then(|topic| topic.partitions.get_mut(place.1 as usize));
                if let Some(log) = log {
                    let offset = match committed.is_overtaken(place, *offset, log.start) {
                        true => log.start,
                        false => log.end.min(*offset),
                    };
                    log.groups
                        .insert(group.to_string(), (offset, metadata.to_string()));
                }
            }
        }
    }

    /// A transaction below the `stable` offsets from before the cut has its marker in the cut, unless the cluster has lost it.
    /// So does one below the `written` offsets, unless it has outlasted the wait.
    fn warn_of_open_transactions(&mut self, stable: &Offsets, written: &Offsets) {
        let warnings = Vec::from_iter(self.draft.manifest.logs().filter_map(|(place, log)| {
            let awaited = log.start..*written.get(&place)?;
            let first = log.open.values().filter(|first| awaited.contains(first)).min()?;
            Some(match Some(first) < stable.get(&place) {
                true => format!("the transaction at offset {first} of {place} has no marker, so a restore aborts it even if it was committed"),
                false => format!("a transaction stays open in {}, so a restore of this cut aborts it", place.0),
            })
        }));
        self.draft.manifest.warnings.extend(warnings);
    }
}
