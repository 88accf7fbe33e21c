//! The way back: copies what was written since the promotion to the former source, at equal offsets.
//!
//! "Source" and "destination" keep their meanings, so records flow from the destination to the source here.

mod groups;
mod run;
mod steps;
pub(super) mod verified;
mod writer;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use highwater_core::wire::Str;
use highwater_core::wire::generated::DeleteRecordsRequest;
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_core::{ErrorCode, Offset, mutant};

use super::cluster::{Edge, Named, Offsets, Place, Row, all, by_topic};
use super::compare::differs;
use super::configs::TopicConfigs;
use super::cut::Cut;
use super::error::{BACKOFF, Error, Result};
use super::groups::Groups;
use super::survey::State;
use super::{Mirror, Options};
use crate::io::clock;
use crate::mirror_retry;
use steps::Step;
use verified::{COPIED, PROMOTED, note, rules};
use writer::Transactions;

const MAX_BATCH_BYTES: usize = 512 << 10;
/// The most deleted ranges that one round pads, because each takes a batch in memory.
const MAX_PADDED: usize = 32;

pub struct WayBack {
    mirror: Mirror,
    transactions: Transactions,
    /// The source's configs of the promoted topics.
    topics: BTreeMap<Str, TopicConfigs>,
    /// Both sides are equal below these offsets.
    verified: Offsets,
    /// The next sequence number of each partition whose log is known to end at its verified offset.
    sequences: BTreeMap<Place, i32>,
    surveyed: Option<Duration>,
    /// The last partition that had records. The next fetch begins after it.
    served: Option<Place>,
    /// The group offsets that the running copier need not send again.
    settled: Groups,
}

impl WayBack {
    pub async fn new(options: &Options) -> Result<Self> {
        let mut mirror = Mirror::new(options)?;
        mirror.destination.pace = options.pace.clone();
        mirror_retry!(
            mirror.destination.retry_timeout(),
            mirror.destination.refresh().await
        )?;
        let transactions = Transactions::new(Self::transactional_id(&mirror.destination.id));
        Ok(Self {
            mirror,
            transactions,
            topics: BTreeMap::new(),
            verified: Offsets::new(),
            sequences: BTreeMap::new(),
            surveyed: None,
            served: None,
            settled: Groups::new(),
        })
    }

    /// Returns the ID under which the copier of a destination cluster writes to the source.
    pub fn transactional_id(cluster_id: &str) -> Str {
        format!("highwater-mirror-back-{cluster_id}").into()
    }

    pub fn topics(&self) -> Vec<Str> {
        self.topics.keys().cloned().collect()
    }

    /// Copies the rest. Returns what keeps the applications from moving back, which is nothing once both sides are equal.
    pub async fn finish(&mut self, quiet_period: Duration) -> Result<Vec<String>> {
        let (timeout, groups) = (
            self.mirror.source.retry_timeout(),
            self.mirror.options.groups.clone(),
        );
        mirror_retry!(timeout, {
            self.update().await?;
            // A killed copier's transaction would otherwise stay open until its timeout.
            let fenced = self.transactions.fence(&mut self.mirror.source).await;
            fenced.map_err(|error| self.on_error(error))
        })?;
        let topics = self.topics();
        let last = self
            .mirror
            .destination
            .snapshot(&topics, groups.as_ref())
            .await?;
        let activity = self
            .mirror
            .destination
            .activity_since(&last, groups.as_ref(), quiet_period)
            .await?;
        if !activity.is_empty() {
            return Ok(activity);
        }
        self.surveyed = None;
        let mut reported = clock::mono();
        while !self.has_reached(&last) {
            if clock::mono() - reported >= self.mirror.options.interval {
                reported = clock::mono();
                let left =
                    last.ends.values().sum::<Offset>() - self.verified.values().sum::<Offset>();
                self.mirror
                    .report(format!("{left} offsets are left to copy"));
            }
            if !mirror_retry!(
                timeout,
                self.round().await.map_err(|error| self.on_error(error))
            )? {
                clock::sleep(BACKOFF).await;
            }
        }
        // Either side may have lost records that were copied, and used their offsets again.
        mirror_retry!(timeout, self.mirror.verify_since(PROMOTED, &topics).await)?;
        let mut left = mirror_retry!(
            timeout,
            self.conclude(&last)
                .await
                .map_err(|error| self.on_error(error))
        )?;
        let now = self
            .mirror
            .destination
            .snapshot(&topics, groups.as_ref())
            .await?;
        if (now.ends, now.groups) != (last.ends, last.groups) || self.topics() != topics {
            left.push("the destination has changed during the copy".to_owned());
        }
        let survey = mirror_retry!(timeout, {
            let survey = self.mirror.survey().await?;
            left.extend(self.groups_left_behind(&survey).await?);
            Ok(survey)
        })?;
        for topic in self.mirror.selected_in_destination() {
            if survey
                .0
                .get(&topic)
                .is_none_or(|pair| pair.state == State::Independent)
            {
                left.push(format!(
                    "{topic} has no way back; exclude it to finish without it"
                ));
            }
        }
        Ok(left)
    }

    async fn conclude(&mut self, last: &Cut) -> Result<Vec<String>> {
        self.update().await?;
        // A marker that Kafka has repeated shows only in the log end.
        self.sequences.clear();
        self.resume().await?;
        self.follow_starts().await?;
        mutant!(WayBackSkipsLastOffsets => return Ok(Vec::new()));
        self.commit(&last.consumer_groups()).await
    }

    /// Forgets where the logs end, because a write may have an unknown outcome.
    fn on_error(&mut self, error: Error) -> Error {
        self.sequences.clear();
        self.surveyed = None;
        let is = |codes: &[ErrorCode]| codes.iter().any(|code| error.is(*code));
        if is(&[ErrorCode::ProducerFenced, ErrorCode::InvalidProducerEpoch]) {
            Error::fatal(format!(
                "another `highwater mirror back` has taken over, or a transaction timed out: {error}"
            ))
        } else if is(&[
            ErrorCode::OutOfOrderSequenceNumber,
            ErrorCode::OffsetOutOfRange,
            ErrorCode::InvalidTxnState,
            ErrorCode::TransactionAbortable,
        ]) {
            Error::retriable(error.to_string())
        } else {
            error
        }
    }

    fn has_reached(&self, cut: &Cut) -> bool {
        cut.ends.iter().all(|(place, end)| {
            !self.topics.contains_key(&place.0) || self.verified.get(place) >= Some(end)
        })
    }

    async fn update(&mut self) -> Result<()> {
        let survey = self.mirror.survey().await?;
        let (
            topics,
            Mirror {
                source,
                destination,
                ..
            },
        ) = (survey.topics(&State::Promoted), &mut self.mirror);
        if topics.is_empty() {
            return Err(Error::retriable(
                "no selected topic is promoted with a way back to this source".to_owned(),
            ));
        }
        self.topics = source.configs(&topics).await?;
        for topic in &topics {
            if source.identity(topic).as_ref() != Some(&survey.0[topic].source) {
                return Err(Error::fatal(format!(
                    "{topic} was created again in the source, so it has no way back"
                )));
            }
            source
                .grow(topic, destination.partition_count(topic))
                .await?;
        }
        let notes = destination.read_notes(COPIED).await?;
        let noted = |place: &Place| notes.get(place).and_then(|note| note.parse().ok());
        let verified = destination.places(&topics).into_iter().map(|place| {
            (
                place.clone(),
                self.verified
                    .get(&place)
                    .copied()
                    .or_else(|| noted(&place))
                    .unwrap_or(0),
            )
        });
        self.verified = verified.collect();
        self.sequences
            .retain(|place, _| self.verified.contains_key(place));
        let mut changed = self.verified.clone();
        changed.retain(|place, end| noted(place) != Some(*end));
        note(destination, COPIED, &changed).await?;
        self.surveyed = Some(clock::mono());
        Ok(())
    }

    /// Finds the log ends that are unknown, and compares what lies between them and the verified offsets.
    async fn resume(&mut self) -> Result<()> {
        let source = &mut self.mirror.source;
        if !self.transactions.is_settled {
            self.sequences.clear();
            self.transactions.fence(source).await?;
        }
        let places = Vec::from_iter(
            self.verified
                .keys()
                .filter(|place| !self.sequences.contains_key(place))
                .cloned(),
        );
        // In this order, so that a write in between makes the sequence number stale, and the next append fail.
        let sequences = all(writer::sequences(source, &places).await)?;
        let ends = source.offsets(&places, Edge::LogEnd).await?;
        for (place, stable) in source.offsets(&places, Edge::Stable).await? {
            let (end, verified) = (ends[&place], self.verified[&place]);
            if end < verified {
                return Err(differs(
                    &place,
                    end,
                    "the source has lost the records from there on",
                ));
            }
            if stable != end
                || end > verified
                    && self
                        .mirror
                        .compare_back(&place, rules(&self.topics[&place.0], verified), end)
                        .await?
                        .upto
                        < end
            {
                return Err(Error::retriable(format!(
                    "{place} has an open transaction or uncommitted records"
                )));
            }
            self.sequences.insert(place.clone(), sequences[&place]);
            self.verified.insert(place, end);
        }
        Ok(())
    }

    /// Copies one round of fetches. Returns false if there was nothing to copy.
    async fn round(&mut self) -> Result<bool> {
        if self
            .surveyed
            .is_none_or(|at| clock::mono() - at >= self.mirror.options.interval)
        {
            self.update().await?;
            // Reading the log ends again notices another writer.
            self.sequences.clear();
            Box::pin(self.resume()).await?;
            self.follow_starts().await?;
        }
        Box::pin(self.resume()).await?;
        let mut from = Vec::from_iter(self.verified.clone());
        let served = from.partition_point(|(place, _)| Some(place) <= self.served.as_ref());
        from.rotate_left(served);
        let mut fetched = self
            .mirror
            .destination
            .fetch(from.clone(), Edge::Stable, 1 << 20)
            .await;
        let (mut queues, mut padded) = (BTreeMap::new(), 0);
        for (place, from) in from {
            let limit = self.topics[&place.0]
                .get("max.message.bytes")
                .and_then(|bytes| bytes.parse::<usize>().ok());
            let max_bytes = limit.map_or(MAX_BATCH_BYTES, |limit| MAX_BATCH_BYTES.min(limit / 2));
            let steps = match fetched.remove(&place).expect("each row has a result") {
                Ok(fetched) => steps::plan(&place, fetched, from, max_bytes, limit)?,
                Err(error) if !error.is(ErrorCode::OffsetOutOfRange) => return Err(error),
                Err(_) if padded == MAX_PADDED => continue,
                Err(error) => match self.mirror.destination.offset(&place, Edge::Start).await? {
                    start if start > from && !self.topics[&place.0].has_policy("delete") => {
                        return Err(Error::fatal(format!(
                            "{place} starts at offset {start}, so its cleanup.policy in the source must include delete"
                        )));
                    }
                    start if start > from => {
                        padded += 1;
                        [steps::pad(from, start, max_bytes)].into()
                    }
                    _ => return Err(error),
                },
            };
            if !steps.is_empty() {
                self.served = Some(place.clone());
                queues.insert(place, steps);
            }
        }
        if padded > 0 {
            // Only the latest copier may pad. A successor then sees the deletion too, and puts no marker in these offsets.
            self.transactions.fence(&mut self.mirror.source).await?;
        }
        let has_steps = !queues.is_empty();
        while !queues.is_empty() {
            self.write_records(&mut queues).await?;
            self.write_fillers(&mut queues).await?;
            queues.retain(|_, steps| !steps.is_empty());
        }
        if padded > 0 {
            self.follow_starts().await?;
        }
        Ok(has_steps)
    }

    async fn write_records(&mut self, queues: &mut BTreeMap<Place, VecDeque<Step>>) -> Result<()> {
        let (mut rows, mut ends) = (Vec::new(), Offsets::new());
        for (place, steps) in queues {
            if let Some(Step {
                batch: Some(batch),
                end,
                ..
            }) = steps.pop_front_if(|step| !step.is_aborted)
            {
                let sequence = self
                    .sequences
                    .get_mut(place)
                    .expect("the round has resumed each partition");
                rows.push((place.clone(), writer::stamp_records(&batch, sequence)));
                ends.insert(place.clone(), end);
            }
        }
        for (place, base) in all(writer::produce(&mut self.mirror.source, None, rows).await)? {
            expect(&place, base, self.verified[&place])?;
            self.verified.insert(place.clone(), ends[&place]);
        }
        Ok(())
    }

    async fn write_fillers(&mut self, queues: &mut BTreeMap<Place, VecDeque<Step>>) -> Result<()> {
        let (mut rows, mut ends) = (Vec::new(), Offsets::new());
        for (place, steps) in queues {
            if let Some(step) = steps.pop_front_if(|step| step.is_aborted) {
                rows.push((place.clone(), step.batch));
                ends.insert(place.clone(), step.end);
            }
        }
        if !rows.is_empty() {
            self.transactions
                .fill(&mut self.mirror.source, &rows)
                .await?;
        }
        for (place, end) in self
            .mirror
            .source
            .offsets(&Vec::from_iter(ends.keys().cloned()), Edge::LogEnd)
            .await?
        {
            expect(&place, end, ends[&place])?;
            self.verified.insert(place, end);
        }
        Ok(())
    }

    /// Deletes in the source what was deleted in the destination, so that it does not reappear after the move.
    async fn follow_starts(&mut self) -> Result<()> {
        let Mirror {
            source,
            destination,
            ..
        } = &mut self.mirror;
        let places = Vec::from_iter(
            self.verified
                .keys()
                .filter(|place| self.topics[&place.0].has_policy("delete"))
                .cloned(),
        );
        let current = source.offsets(&places, Edge::Start).await?;
        let mut starts = destination.offsets(&places, Edge::Start).await?;
        starts.retain(|place, start| {
            *start = self.verified[place].min(*start);
            *start > current[place]
        });
        let timeout_ms = source.timeout_ms();
        let partition = |row: &Row<Offset>| DeleteRecordsPartition {
            partition_index: row.partition,
            offset: row.value,
        };
        let build = |rows: &[Row<Offset>], _| DeleteRecordsRequest {
            topics: by_topic(rows)
                .map(|rows| DeleteRecordsTopic {
                    name: rows[0].topic.clone(),
                    partitions: rows.iter().map(partition).collect(),
                })
                .collect(),
            timeout_ms,
        };
        let results = source.scatter(Vec::from_iter(starts), None, build, |response| {
            let rows = response.topics.iter().flat_map(|topic| {
                (topic.partitions.iter()).map(|row| {
                    (
                        Named::Name(topic.name.clone()),
                        row.partition_index,
                        row.error_code,
                        (),
                    )
                })
            });
            (0, response.throttle_time_ms, rows.collect())
        });
        all(results.await).map(drop)
    }
}

/// Fails if a write has taken another offset. The comparison before the next write then finds out whether the logs differ.
fn expect(place: &Place, found: Offset, expected: Offset) -> Result<()> {
    match found == expected {
        true => Ok(()),
        false => Err(Error::retriable(format!(
            "the source reports offset {found} of {place} instead of {expected}"
        ))),
    }
}
