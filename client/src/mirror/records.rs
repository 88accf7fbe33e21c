//! The copier's loop for records. Each round fetches from all of the source's leaders, and then appends in the destination.
//!
//! Two such lanes share the partitions, so that one fetches while the other appends.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::time::Duration;

use highwater_core::mirror::GAP;
use highwater_core::wire::Uuid;
use highwater_core::{ErrorCode, Offset};

use super::Mirror;
use super::cluster::{Leader, Offsets, Place};
use super::destination::Append;
use super::error::{BACKOFF, Error, Kind, Result};
use super::source::{Chunk, Position, headers};
use super::survey::{State, Survey};
use crate::io::{clock, entropy};

const LANES: usize = 2;
const PARTITIONS_PER_ROUND: usize = 1000;

/// An idle partition is fetched less and less often, between these intervals.
const MIN_IDLE: Duration = Duration::from_millis(50);
const MAX_IDLE: Duration = Duration::from_millis(800);

#[derive(Default)]
struct Partition {
    /// `None` until it is read from the mirror.
    position: Option<Position>,
    /// The mirror's topic id and leader. A new leader may have an earlier log start.
    destination: Option<(Uuid, Leader)>,
    start: Offset,
    /// The source's high watermark before this copier last set `mirror.gap`. The comparison waits until the mirror has reached it.
    flagged_upto: Offset,
    due: Duration,
    idle: Duration,
}

fn lane_of(place: &Place) -> usize {
    (place.0.bytes().map(usize::from).sum::<usize>() + place.1 as usize) % LANES
}

/// Returns a time that the record after this chunk is unlikely to precede.
fn behind_since_ms(chunk: &Chunk) -> Option<i64> {
    match chunk.next.end >= chunk.high_watermark {
        true => Some(clock::wall_ms()),
        false => headers(&chunk.batches)
            .map(|(header, _)| header.max_timestamp)
            .filter(|time| *time >= 0)
            .last(),
    }
}

pub(super) struct Records {
    mirror: Mirror,
    lane: usize,
    /// The source's metadata was just read.
    is_prepared: bool,
    survey: Survey,
    partitions: BTreeMap<Place, Partition>,
    surveyed: Option<Duration>,
    has_failed: bool,
}

impl Records {
    pub(super) fn lanes(mirror: &Mirror) -> Result<[Self; LANES]> {
        Ok([
            Self::new(mirror.sibling()?, 0),
            Self::new(mirror.sibling()?, 1),
        ])
    }

    /// Connects to the source while the mirrors are created, which saves round trips at the start.
    pub(super) async fn prepare(&mut self) {
        self.is_prepared = self.mirror.source.refresh().await.is_ok();
    }

    fn new(mirror: Mirror, lane: usize) -> Self {
        Self {
            mirror,
            lane,
            is_prepared: false,
            survey: Survey::default(),
            partitions: BTreeMap::new(),
            surveyed: None,
            has_failed: false,
        }
    }

    pub(super) async fn run(mut self) -> Infallible {
        loop {
            if let Err(error) = self.round().await {
                for place in self.partitions.keys() {
                    self.mirror.progress.lock().partition(place).error = Some(error.clone());
                }
                self.mirror.report(error);
                self.surveyed = None;
                clock::sleep(BACKOFF).await;
            }
        }
    }

    async fn update(&mut self) -> Result<()> {
        if !std::mem::take(&mut self.is_prepared) {
            self.mirror.source.refresh().await?;
        }
        self.survey = self.mirror.survey_destination().await?;
        let (mut before, destination) = (
            std::mem::take(&mut self.partitions),
            &self.mirror.destination,
        );
        self.has_failed = !self.survey.topics(&State::Missing).is_empty();
        for place in self
            .mirror
            .source
            .places(&self.survey.topics(&State::Mirroring))
        {
            if lane_of(&place) != self.lane {
                continue;
            }
            let destination = destination
                .leader(&place)
                .map(|leader| (destination.topics[&place.0].id, leader));
            let known = before
                .remove(&place)
                .filter(|known| known.destination == destination);
            self.partitions.insert(
                place,
                known.unwrap_or_else(|| Partition {
                    destination,
                    ..Partition::default()
                }),
            );
        }
        self.surveyed = Some(clock::mono());
        Ok(())
    }

    async fn round(&mut self) -> Result<()> {
        let interval = self.mirror.options.interval;
        let interval = if self.has_failed {
            interval.min(MAX_IDLE)
        } else {
            interval
        };
        if self
            .surveyed
            .is_none_or(|at| clock::mono() - at >= interval)
        {
            self.update().await?;
        }
        let now = clock::mono();
        let mut due = Vec::from_iter(
            self.partitions
                .iter()
                .filter(|(_, one)| one.due <= now)
                .map(|(place, one)| (one.due, place.clone())),
        );
        if due.is_empty() {
            clock::sleep(MIN_IDLE).await;
            return Ok(());
        }
        due.sort_by_key(|(due, _)| *due);
        due.truncate(PARTITIONS_PER_ROUND);
        let unknown = Vec::from_iter(
            due.iter()
                .filter(|(_, place)| self.partitions[place].position.is_none())
                .map(|(_, place)| place.clone()),
        );
        let mut failed = Vec::new();
        for (place, position) in self.mirror.destination.positions(&unknown).await {
            match position {
                Ok(position) => self.partition(&place).position = Some(position),
                Err(error) => failed.push((place, error)),
            }
        }
        let rows = due
            .into_iter()
            .filter_map(|(_, place)| {
                let known = &self.partitions[&place];
                Some((
                    place,
                    Position {
                        start: Some(known.start),
                        ..known.position.clone()?
                    },
                ))
            })
            .collect();
        let mut chunks = Vec::new();
        for (place, chunk) in self.mirror.source.read(rows, &Offsets::new()).await {
            match chunk {
                Ok(chunk) => chunks.push((place, chunk)),
                Err(error) => failed.push((place, error)),
            }
        }
        self.on_failures(failed).await?;
        chunks.retain(|(place, _)| self.partitions.contains_key(place));
        self.flag_gaps(&chunks).await?;
        let mut reached = BTreeMap::from_iter(
            chunks
                .iter()
                .map(|(place, chunk)| (place.clone(), behind_since_ms(chunk))),
        );
        let failed = self.append(chunks).await;
        for (place, _) in &failed {
            reached.remove(place);
        }
        for (place, time) in reached {
            let mut progress = self.mirror.progress.lock();
            let known = progress.partition(&place);
            (known.error, known.behind_since_ms) = (None, time.or(known.behind_since_ms));
        }
        self.on_failures(failed).await
    }

    fn partition(&mut self, place: &Place) -> &mut Partition {
        self.partitions
            .get_mut(place)
            .expect("only known partitions are requested")
    }

    /// Notes in the topic's config that a comparison is due, before the mirror passes a gap that may have held a tombstone.
    async fn flag_gaps(&mut self, chunks: &[(Place, Chunk)]) -> Result<()> {
        let is_new = |(place, chunk): &&(Place, Chunk)| {
            chunk.may_lack_tombstones && chunk.next.end > self.partitions[place].flagged_upto
        };
        let topics = BTreeSet::from_iter(
            chunks
                .iter()
                .filter(is_new)
                .map(|(place, _)| place.0.clone()),
        );
        let changes = Vec::from_iter(topics.iter().map(|topic| {
            (
                topic.clone(),
                self.survey.0[topic].set(GAP, Uuid(entropy::bytes16()).to_string()),
            )
        }));
        self.mirror.destination.alter(&changes).await?;
        for (place, chunk) in chunks.iter().filter(|(place, _)| topics.contains(&place.0)) {
            self.partition(place).flagged_upto = chunk.high_watermark;
        }
        Ok(())
    }

    async fn append(&mut self, chunks: Vec<(Place, Chunk)>) -> Vec<(Place, Error)> {
        let (mut rows, mut failed, now) = (Vec::new(), Vec::new(), clock::mono());
        let has_records = chunks.iter().any(|(_, chunk)| !chunk.batches.is_empty());
        if has_records {
            self.mirror.progress.lock().advanced = Some(now);
        }
        for (place, chunk) in chunks {
            let (partition, end) = (self.partition(&place), chunk.next.end);
            let expected_end = partition
                .position
                .replace(chunk.next)
                .map_or(0, |before| before.end);
            // A partition that did not fit in the response keeps its place at the front.
            if !chunk.batches.is_empty() {
                (partition.due, partition.idle) = (now, Duration::ZERO);
            } else if end >= chunk.high_watermark || !has_records {
                partition.idle = (partition.idle * 2).clamp(MIN_IDLE, MAX_IDLE);
                partition.due = now + partition.idle;
            }
            if chunk.batches.is_empty() && chunk.start.min(end) <= partition.start {
                continue;
            }
            if (1..chunk.start).contains(&expected_end) && end > expected_end {
                self.mirror.report(format!("the source deleted offsets {expected_end} to {} of {place} before they were copied", chunk.start - 1));
            }
            rows.push((
                place,
                Append {
                    expected_end,
                    start: chunk.start,
                    batches: chunk.batches,
                },
            ));
        }
        for (place, result) in self.mirror.destination.append(rows).await {
            let partition = self.partition(&place);
            partition.position.take_if(|_| result.is_err());
            match result {
                Ok(log) => partition.start = log.log_start_offset,
                // Another copier was first.
                Err(error) if error.is(ErrorCode::OffsetOutOfRange) => {
                    partition.due = now + MAX_IDLE
                }
                Err(error) => failed.push((place, error)),
            }
        }
        failed
    }

    async fn on_failures(&mut self, failed: Vec<(Place, Error)>) -> Result<()> {
        let worth_reporting = failed.iter().filter(|(_, error)| {
            error.kind != Kind::Diverged && !error.is(ErrorCode::PolicyViolation)
        });
        if let Some((_, error)) =
            worth_reporting.min_by_key(|(_, error)| error.kind == Kind::Retriable)
        {
            self.mirror.report(error);
        }
        for (place, error) in failed {
            self.has_failed = true;
            self.mirror.progress.lock().partition(&place).error = Some(error.clone());
            let Some(partition) = self.partitions.get_mut(&place) else {
                continue;
            };
            // The source may come back from old disks, in the same leader epoch.
            if let Some(position) = &mut partition.position {
                position.checked_in = None;
            }
            partition.due = clock::mono()
                + if error.kind == Kind::Retriable {
                    BACKOFF
                } else {
                    self.mirror.options.interval
                };
            if error.kind == Kind::Diverged {
                self.partitions.retain(|other, _| other.0 != place.0);
                self.mirror
                    .stop(&place.0, &self.survey.0[&place.0], &error)
                    .await?;
            }
        }
        Ok(())
    }
}
