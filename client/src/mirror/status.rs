//! Measures the lag of mirrors and of the way back, and leaves it in the destination for the console.

use std::collections::BTreeMap;

use highwater_core::Offset;
use highwater_core::wire::Str;

use super::Mirror;
use super::cluster::{Cluster, Edge, Offsets, Place};
use super::error::Result;
use super::progress::{Cause, Problem, Shared};
use super::published::Published;
use super::survey::{State, Survey};
use crate::io::clock;

/// `None` means unknown.
#[derive(Clone, Copy, Default, Debug)]
pub struct Lag {
    /// The offsets that are not copied yet.
    pub records: Option<i64>,
    /// The age of the first batch among them, by its timestamp.
    pub ms: Option<i64>,
}

#[derive(Clone, Debug)]
pub struct PartitionStatus {
    pub partition: i32,
    /// The high watermark of the side that is written to.
    pub end: Option<Offset>,
    pub copied: Option<Offset>,
    pub lag: Lag,
}

#[derive(Clone, Debug)]
pub struct TopicStatus {
    pub topic: Str,
    pub state: State,
    pub partitions: Vec<PartitionStatus>,
    /// The partitions that lag and make no progress. Only a running copier counts them.
    pub stalled: usize,
    pub problem: Option<Problem>,
    /// When the copied group offsets were read.
    pub offsets_time_ms: Option<i64>,
    pub offsets_problem: Option<Problem>,
}

impl TopicStatus {
    pub(super) fn new(topic: Str, state: State, partitions: Vec<PartitionStatus>) -> Self {
        Self {
            topic,
            state,
            partitions,
            stalled: 0,
            problem: None,
            offsets_time_ms: None,
            offsets_problem: None,
        }
    }

    pub fn offsets_age_seconds(&self) -> Option<f64> {
        Some((clock::wall_ms() - self.offsets_time_ms?).max(0) as f64 / 1000.0)
    }

    pub fn lag(&self) -> Lag {
        let total = self
            .partitions
            .iter()
            .map(|one| one.lag)
            .reduce(|a, b| Lag {
                records: a.records.zip(b.records).map(|(a, b)| a + b),
                ms: a.ms.zip(b.ms).map(|(a, b)| a.max(b)),
            });
        total.unwrap_or_default()
    }
}

/// Returns the subject of the notes about topics in this state, and the command that copies them.
fn copier_of(state: &State) -> (&'static str, &'static str) {
    match state {
        State::Promoted => ("back_lag", "back"),
        _ => ("lag", "run"),
    }
}

async fn measure(
    from: &mut Cluster,
    to: &mut Cluster,
    topics: &[Str],
    progress: &Shared,
) -> BTreeMap<Str, Vec<PartitionStatus>> {
    let known = |results: BTreeMap<Place, Result<Offset>>| {
        Offsets::from_iter(
            results
                .into_iter()
                .filter_map(|(place, offset)| Some((place, offset.ok()?))),
        )
    };
    let places = from.places(topics);
    let copied = known(to.each_offset(&places, Edge::HighWatermark).await);
    let ends = known(from.each_offset(&places, Edge::HighWatermark).await);
    let behind = Vec::from_iter(
        copied
            .iter()
            .filter(|(place, at)| ends.get(place) > Some(at))
            .map(|(place, _)| place.clone()),
    );
    let mut next = known(from.each_offset(&behind, Edge::Start).await);
    next.iter_mut()
        .for_each(|(place, start)| *start = copied[place].max(*start));
    // A fetch spends the copier's quota, so only a partition that the copier has not read yet gets one.
    let mut unread = next.clone();
    unread.retain(|place, _| progress.lock().partition(place).behind_since_ms.is_none());
    for (place, time) in from.first_timestamps(unread).await {
        progress
            .lock()
            .partition(&place)
            .behind_since_ms
            .get_or_insert(time);
    }
    let mut status = BTreeMap::<_, Vec<_>>::new();
    for place in places {
        let (end, copied) = (ends.get(&place).copied(), copied.get(&place).copied());
        // A copy that is ahead has diverged, and has no lag to show.
        let records = end
            .zip(next.get(&place).copied().or(copied))
            .map(|(end, at)| end - at)
            .filter(|lag| *lag >= 0);
        let ms = match progress.lock().partition(&place).behind_since_ms {
            _ if records == Some(0) => Some(0),
            Some(time @ 0..) => Some((clock::wall_ms() - time).max(0)),
            _ => None,
        };
        status.entry(place.0).or_default().push(PartitionStatus {
            partition: place.1,
            end,
            copied,
            lag: Lag { records, ms },
        });
    }
    status
}

impl Mirror {
    /// Returns each topic's lag. For a promoted topic it is that of the way back.
    pub async fn status(&mut self, survey: &Survey) -> Vec<TopicStatus> {
        let mut measured = measure(
            &mut self.source,
            &mut self.destination,
            &survey.topics(&State::Mirroring),
            &self.progress,
        )
        .await;
        measured.extend(
            measure(
                &mut self.destination,
                &mut self.source,
                &survey.topics(&State::Promoted),
                &Shared::default(),
            )
            .await,
        );
        let topics = survey.0.iter().map(|(topic, pair)| {
            TopicStatus::new(
                topic.clone(),
                pair.state.clone(),
                measured.remove(topic).unwrap_or_default(),
            )
        });
        topics.collect()
    }

    async fn published(&mut self, state: &State) -> Result<BTreeMap<Str, Published>> {
        let notes = self
            .destination
            .read_notes(copier_of(state).0)
            .await?
            .into_iter();
        Ok(notes
            .map(|(place, note)| (place.0, Published::parse(&note, clock::wall_ms())))
            .collect())
    }

    /// Adds what the copiers have published to a measurement.
    pub async fn add_published(&mut self, status: &mut [TopicStatus]) -> Result<()> {
        for state in [State::Mirroring, State::Promoted] {
            if status.iter().all(|one| one.state != state) {
                continue;
            }
            let mut notes = self.published(&state).await?;
            let absent = Cause::NotCopying.with(format!(
                "no `highwater mirror {}` has reported lately",
                copier_of(&state).1
            ));
            for one in status.iter_mut().filter(|one| one.state == state) {
                let note = notes.remove(&one.topic).unwrap_or_default();
                let absent = (!note.is_current).then(|| absent.clone());
                one.problem = note
                    .problem
                    .or_else(|| absent.clone())
                    .filter(|_| one.lag().records != Some(0));
                if self.options.groups.is_some() {
                    one.offsets_time_ms = note.offsets_time_ms;
                    one.offsets_problem = note.offsets_problem.or(absent);
                }
            }
        }
        Ok(())
    }

    /// Adds what this copier knows to the status of the topics in `state`, reports their problems, and publishes it.
    pub(super) async fn publish(
        &mut self,
        status: &mut [TopicStatus],
        state: &State,
    ) -> Result<()> {
        // An earlier or a second copier may have copied later offsets.
        let published = self.published(state).await;
        let expiry = clock::wall_ms() + 3 * self.options.interval.as_millis() as i64 + 15_000;
        let mut notes = BTreeMap::new();
        for one in status.iter_mut().filter(|one| one.state == *state) {
            self.progress
                .lock()
                .explain(one, self.source.pace.is_throttled(), clock::mono());
            let earlier = published
                .as_ref()
                .ok()
                .and_then(|notes| notes.get(&one.topic)?.offsets_time_ms);
            one.offsets_time_ms = one.offsets_time_ms.max(earlier);
            notes.insert(Place(one.topic.clone(), 0), Published::encode(one, expiry));
        }
        let problems = status.iter().filter_map(|one| one.problem.as_ref());
        if let Some(problem) = problems.min_by_key(|problem| !problem.is_failure()) {
            self.report(&problem.text);
        }
        let is_copied = |topic: &Str| notes.contains_key(&Place(topic.clone(), 0));
        self.progress
            .lock()
            .partitions
            .retain(|place, _| is_copied(&place.0));
        self.progress
            .lock()
            .offsets_time_ms
            .retain(|topic, _| is_copied(topic));
        published?;
        self.destination
            .write_notes(copier_of(state).0, Vec::from_iter(notes))
            .await
    }
}
