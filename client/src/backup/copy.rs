//! One pass of a run: copies each partition up to a given end.

use std::collections::{BTreeMap, VecDeque};

use highwater_core::ErrorCode;
use highwater_core::records::check_stored;
use highwater_core::wire::Uuid;

use super::commits::Commits;
use super::draft::Draft;
use super::manifest::{FullCopy, Log};
use super::meter::{Meter, waiting_for};
use crate::io::clock;
use crate::mirror::{
    Chunk, Cluster, Error, Filter, Kind, Offsets, Place, Position, Result, headers,
};

const PARTITIONS_PER_ROUND: usize = 200;

pub(super) struct Run {
    pub(super) cluster: Cluster,
    pub(super) draft: Draft,
    pub(super) topics: Filter,
    pub(super) meter: Meter,
    /// `None` before the cut begins. Its first wait completes each transaction that has a marker in the copy by then.
    pub(super) commits: Option<Commits>,
    checked_in: BTreeMap<Place, i32>,
    began_ms: i64,
}

/// The offsets of all selected partitions at one moment.
pub(super) struct Pass {
    pub(super) time_ms: i64,
    pub(super) starts: Offsets,
    pub(super) ends: Offsets,
}

impl Run {
    pub(super) fn new(cluster: Cluster, draft: Draft, topics: Filter) -> Self {
        Self {
            meter: Meter::new(draft.console()),
            cluster,
            draft,
            topics,
            commits: None,
            checked_in: BTreeMap::new(),
            began_ms: clock::wall_ms(),
        }
    }

    /// Reads the metadata, and drops the topics that were deleted or created again.
    pub(super) async fn refresh(&mut self) -> Result<()> {
        let topics = &mut self.draft.manifest.topics;
        self.cluster.refresh().await?;
        for (name, topic) in &*topics {
            if !has_topic(&self.cluster, name, &topic.id)
                && let Some(id) = Uuid::parse(&topic.id)
            {
                match self.cluster.confirm_deleted(name, id).await {
                    // A new ACL on one topic must not end the backups of all others. The run warns of it.
                    Err(error) if error.is(ErrorCode::TopicAuthorizationFailed) => {}
                    result => result?,
                }
            }
        }
        let before = self.draft.previous_topics.as_ref();
        let deleted =
            topics.extract_if(.., |name, topic| !has_topic(&self.cluster, name, &topic.id));
        // A topic of the previous cut gets its warning at the end of the run.
        let uncopied = deleted.filter(|(name, topic)| {
            before
                .and_then(|all| all.get(name))
                .is_none_or(|(id, _)| *id != topic.id)
        });
        self.draft
            .manifest
            .warnings
            .extend(uncopied.map(|(name, _)| {
                format!("{name} was deleted during the backup, so its records are left out")
            }));
        self.checked_in
            .retain(|place, _| topics.contains_key(place.0.as_str()));
        Ok(())
    }

    /// Copies the urgent partitions first. Returns a partition in which compaction had removed some of the offsets, if there is one.
    pub(super) async fn copy(
        &mut self,
        pass: &Pass,
        is_urgent: impl Fn(&Place) -> bool,
    ) -> Result<Option<Place>> {
        let mut waiting = VecDeque::from_iter(pass.ends.keys().cloned());
        waiting.retain(|place| {
            let epoch = self.cluster.leader(place).map(|leader| leader.epoch);
            self.draft.log(place).end != pass.ends[place]
                || self.checked_in.get(place).copied() != epoch
        });
        waiting
            .make_contiguous()
            .sort_by_key(|place| !is_urgent(place));
        let (total, mut compacted, mut deadline) = (offsets_left(&self.draft, pass), None, None);
        while !waiting.is_empty() {
            let round = Vec::from_iter(waiting.drain(..waiting.len().min(PARTITIONS_PER_ROUND)));
            let rows = round
                .iter()
                .map(|place| (place.clone(), self.position(place)))
                .collect();
            let mut chunks = self.cluster.read(rows, &pass.ends).await;
            let (mut failure, mut has_advanced) = (None, false);
            for place in round.into_iter().rev() {
                match chunks.remove(&place).expect("each row has a result") {
                    Ok(chunk) => {
                        has_advanced |=
                            !chunk.batches.is_empty() || chunk.next.end >= pass.ends[&place];
                        compacted = chunk.is_compacted.then(|| place.clone()).or(compacted);
                        self.add(&place, chunk)?;
                        if self.draft.log(&place).end >= pass.ends[&place] {
                            continue;
                        }
                    }
                    Err(error) if error.kind == Kind::Diverged => {
                        self.restart(&place, &error.to_string())
                    }
                    Err(error) if error.kind == Kind::Retriable => failure = Some(error),
                    Err(error) => return Err(error),
                }
                waiting.push_front(place);
            }
            self.draft.write_due().await?;
            deadline.take_if(|_| has_advanced);
            let failure = failure.or_else(|| {
                (!has_advanced).then(|| {
                    Error::retriable(format!("the cluster returns no records of {}", waiting[0]))
                })
            });
            self.report(pass, total, waiting.len(), failure.as_ref());
            if let Some(error) = failure {
                error
                    .back_off(&mut deadline, self.cluster.retry_timeout())
                    .await?;
                retry!(self, self.refresh().await)?;
                waiting.retain(|place| self.draft.manifest.topics.contains_key(place.0.as_str()));
            }
        }
        self.draft.manifest.time_ms = pass.time_ms;
        for log in self.draft.manifest.logs_mut() {
            if log.full_copy.take().is_some() {
                log.full_bytes = log.full_bytes.min(log.bytes);
            }
        }
        Ok(compacted)
    }

    fn report(&mut self, pass: &Pass, total: u64, partitions: usize, failure: Option<&Error>) {
        self.meter.report(|| {
            format!(
                "copied {} of {total} offsets ({} in this run), partitions left: {partitions}{}",
                total.saturating_sub(offsets_left(&self.draft, pass)),
                (self.draft.console().bytes)(self.draft.added_bytes),
                waiting_for(failure)
            )
        });
    }

    fn position(&mut self, place: &Place) -> Position {
        let log = self.draft.log(place);
        Position {
            start: None,
            end: log.end,
            last: log.last,
            fingerprint: log.fingerprint,
            open: log.open.clone(),
            checked_in: self.checked_in.get(place).copied(),
        }
    }

    pub(super) fn restart(&mut self, place: &Place, why: &str) {
        (self.draft.console().progress)(&format!("copying {place} in full, because {why}"));
        self.draft.log(place).restart();
    }

    fn add(&mut self, place: &Place, chunk: Chunk) -> Result<()> {
        let Position {
            end,
            last,
            fingerprint,
            open,
            checked_in,
            ..
        } = chunk.next;
        let log = self.draft.log(place);
        let expected_from = log.expected_from();
        if log.end == 0 {
            self.commits.iter_mut().for_each(|it| it.restart(place));
            log.full_bytes = u64::MAX;
            log.full_copy = Some(FullCopy {
                expected_from,
                began: Some((clock::wall_ms(), checked_in)),
            });
        }
        if expected_from < chunk.start {
            self.draft.warn_of_deleted_records(place);
        }
        if chunk.may_lack_tombstones && !self.accepts_gap(place, checked_in) {
            self.restart(
                place,
                "compaction may have removed tombstones that were not copied",
            );
            return Ok(());
        }
        if let Some((header, _)) = headers(&chunk.batches)
            .find(|(_, bytes)| check_stored(&chunk.batches.slice_ref(bytes)).is_none())
        {
            return Err(Error::fatal(format!(
                "the batch at offset {} of {place} is corrupt in the cluster",
                header.base_offset
            )));
        }
        self.checked_in
            .extend(checked_in.map(|epoch| (place.clone(), epoch)));
        if !chunk.batches.is_empty() {
            self.draft.append(place, &chunk.batches, end);
        }
        let log = self.draft.log(place);
        // Without a gap the copy keeps what the cluster has just deleted, because the cut's groups may not have consumed it.
        let has_gap = log.end < chunk.start || chunk.is_compacted;
        let was_open = std::mem::replace(&mut log.open, open);
        (log.end, log.last, log.fingerprint) = (end, last, fingerprint);
        if has_gap {
            log.advance_start(chunk.start);
            self.commits.iter_mut().for_each(Commits::reconsider);
        }
        if let Some(commits) = &mut self.commits {
            commits.add(place, &was_open, &chunk.batches);
        }
        Ok(())
    }

    /// A tombstone stays for `delete.retention.ms` after it is written, and for as long after one replica has removed its key's values.
    fn accepts_gap(&mut self, place: &Place, leader_epoch: Option<i32>) -> bool {
        let retention = self.draft.manifest.topics[place.0.as_str()]
            .configs
            .get("delete.retention.ms");
        let safe_since =
            clock::wall_ms().saturating_sub(retention.and_then(|ms| ms.parse().ok()).unwrap_or(0));
        match self.draft.log(place).full_copy.and_then(|copy| copy.began) {
            None => self.draft.manifest.time_ms > safe_since,
            Some((_, first_epoch)) if first_epoch != leader_epoch => false,
            Some((began, _)) if began > safe_since => true,
            // The copy was interrupted, so another attempt may be faster.
            Some((began, _)) if began < self.began_ms => false,
            Some(_) => {
                // Another attempt would take as long. The next run copies it in full.
                self.draft.log(place).full_bytes = 0;
                self.draft.warn(format!("copying {} took longer than its delete.retention.ms, so a restore may bring deleted keys back", place.0));
                true
            }
        }
    }
}

pub(super) fn has_topic(cluster: &Cluster, name: &str, id: &str) -> bool {
    cluster
        .topics
        .get(name)
        .is_some_and(|topic| topic.id.to_string() == id)
}

fn offsets_left(draft: &Draft, pass: &Pass) -> u64 {
    let left = |(place, log): (Place, &Log)| {
        u64::try_from(pass.ends.get(&place)? - log.end.max(*pass.starts.get(&place)?)).ok()
    };
    draft.manifest.logs().filter_map(left).sum()
}

/// Retries an attempt of a [`Run`], and reports what it waits for.
macro_rules! retry {
    ($run:expr, $attempt:expr) => {
        $crate::mirror_retry!($run.cluster.retry_timeout(), {
            let result: $crate::mirror::Result<_> = async { $attempt }.await;
            result.inspect_err(|error| $run.meter.report(|| format!("waiting: {error}")))
        })
    };
}
pub(super) use retry;
