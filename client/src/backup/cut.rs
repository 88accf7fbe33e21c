//! Brings a run to a cut, while the cluster purges, compacts and deletes. `docs/internals/backup.md` explains the steps.

use std::time::Duration;

use highwater_core::mutant;
use highwater_core::wire::Str;

use super::commits::Commits;
use super::copy::{Pass, Run, retry};
use super::create::TransactionWait;
use super::groups::Committed;
use super::manifest::Log;
use crate::io::clock;
use crate::mirror::{Edge, Error, Filter, Kind, Offsets, PendingCut, Place, Result};

/// A longer wait for a transaction is announced, and preceded by a checkpoint.
const SHORT_WAIT: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const MARKER_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How often a run moves the cut's ends while the cluster keeps removing the records that it copies.
const MAX_PASSES: usize = 20;

/// How long a run looks for a boundary that suits a producer whose markers it cannot match.
const BOUNDARY_TIMEOUT: Duration = Duration::from_secs(20);
/// Until then it looks for one that suits all producers, because a producer's transactions may depend on another's.
const COMMON_BOUNDARY_TIMEOUT: Duration = Duration::from_secs(5);

impl Run {
    pub(super) async fn reach_cut(
        &mut self,
        groups: Option<&Filter>,
        wait: TransactionWait,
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
        let pending = self.settled_groups(groups, wait).await?;
        let committed = Committed {
            is_confirmed: pending.obstacle().is_none(),
            groups: pending.groups,
            shares: pending.shares,
            starts,
            ids,
        };
        self.copy_to_cut(&committed, wait).await?;
        let commits = self.commits.take().unwrap_or_default();
        commits.add_to(&mut self.draft.manifest);
        committed.add_to(&mut self.draft);
        self.warn_of_open_transactions(&stable, &pending.written);
        Ok(())
    }

    fn commits(&mut self) -> &mut Commits {
        self.commits.get_or_insert_default()
    }

    /// Repeats the pass until it has no flaw, and each producer has a boundary.
    async fn copy_to_cut(&mut self, committed: &Committed, wait: TransactionWait) -> Result<()> {
        let (mut flawed_passes, mut began) = (0, None);
        loop {
            let has_boundary = self.commits().has_any();
            if let Some(flaw) = self.copy_to_new_ends(committed, wait).await? {
                flawed_passes += 1;
                if flawed_passes < MAX_PASSES {
                    continue;
                }
                self.draft.warn(flaw);
            }
            let Some(producer) = self.commits().decide() else {
                return Ok(());
            };
            if !has_boundary {
                continue;
            }
            let now = clock::mono();
            let waited = now - *began.get_or_insert(now);
            if waited < COMMON_BOUNDARY_TIMEOUT {
                self.commits().reconsider();
            } else if waited >= BOUNDARY_TIMEOUT {
                self.draft.warn(format!(
                    "the cut may have a part of a transaction of producer {producer}, which commits too often for this cluster's markers: \
                     back up from a machine nearer to the brokers, or use a client with Kafka's transaction version 2"
                ));
                return Ok(());
            }
            self.meter.report(|| {
                format!("waiting for a pause between the commits of producer {producer}")
            });
        }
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

    /// Reads the groups' offsets, and waits until their output is committed. The result has an obstacle if a transaction outlasts the wait.
    async fn settled_groups(
        &mut self,
        groups: Option<&Filter>,
        wait: TransactionWait,
    ) -> Result<PendingCut> {
        let mut pending = self.cluster.begin_cut(&self.topics, groups).await?;
        mutant!(BackupSkipsTransactionWait => return Ok(pending));
        let (TransactionWait::LeaveOpenAfter(timeout) | TransactionWait::FailAfter(timeout)) = wait;
        let (began, mut announced) = (clock::mono(), String::new());
        while retry!(self, pending.poll(&mut self.cluster).await)?.is_none() {
            let obstacle = pending.obstacle().unwrap_or_default().to_owned();
            if clock::mono() - began >= timeout {
                if matches!(wait, TransactionWait::FailAfter(_)) {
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

    /// Like [`Self::await_markers`]. A user who may not list the transactions waits for the open ones too.
    async fn await_commits(&mut self, wait: TransactionWait) -> Result<()> {
        match self.await_markers().await {
            Err(error) if error.kind == Kind::Fatal => {
                self.settled_groups(None, wait).await.map(drop)
            }
            result => result,
        }
    }

    /// Reads the boundary of a pass. Each transaction with a marker below it has all of its markers when this returns.
    async fn read_boundary(&mut self, starts: &Offsets, wait: TransactionWait) -> Result<Offsets> {
        let places = Vec::from_iter(starts.keys().cloned());
        let boundary = self.cluster.offsets(&places, Edge::HighWatermark).await?;
        self.await_commits(wait).await?;
        // Such a transaction may have written to a new partition.
        self.refresh().await?;
        let topics = self.cluster.selected(&self.topics);
        let is_known = |name: &Str| self.draft.manifest.topics.contains_key(name.as_str());
        match topics.iter().all(is_known) && self.cluster.places(&topics) == places {
            true => Ok(boundary),
            false => Err(Error::retriable("the topics keep changing".to_owned())),
        }
    }

    /// Returns why the copy is no cut yet, or `None` if it is one.
    async fn copy_to_new_ends(
        &mut self,
        committed: &Committed,
        wait: TransactionWait,
    ) -> Result<Option<String>> {
        let (boundary, pass) = retry!(self, {
            let starts = self.survey(false).await?;
            // Kafka Streams purges a record once its output is committed. That output must be in the cut, with its markers.
            if !committed.overtaken(&starts).is_empty() {
                self.await_commits(wait).await?;
            }
            let boundary = match self.commits().has_any() {
                true => Some(self.read_boundary(&starts, wait).await?),
                false => None,
            };
            Ok((boundary, self.read_ends(starts).await?))
        })?;
        self.commits().set_boundary(boundary);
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
