//! Measures the lag of mirrors and of the way back, and leaves it in the destination for the console.

use std::collections::BTreeMap;

use highwater_core::Offset;
use highwater_core::records::Header;
use highwater_core::wire::Str;

use super::Mirror;
use super::cluster::{Cluster, Edge, Offsets, Place};
use super::error::Result;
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
}

impl TopicStatus {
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

impl Lag {
    /// The group whose offset metadata, in partition 0 of each mirror, has the last measurement.
    pub const GROUP: &str = "__highwater_mirror_lag";

    /// Returns a published lag, unless the copier should have replaced it by now.
    pub fn parse(note: &str, now_ms: i64) -> Option<Self> {
        let mut numbers = note
            .split(' ')
            .map(|number| number.parse::<i64>().ok().filter(|number| *number >= 0));
        let lag = Self {
            records: numbers.next()?,
            ms: numbers.next()?,
        };
        (now_ms <= numbers.next()??).then_some(lag)
    }
}

async fn measure(
    from: &mut Cluster,
    to: &mut Cluster,
    topics: &[Str],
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
    let times = from
        .peek(next.clone(), |_, bytes| {
            Header::parse(bytes).map(|header| header.max_timestamp)
        })
        .await;
    let mut status = BTreeMap::<_, Vec<_>>::new();
    for place in places {
        let (end, copied) = (ends.get(&place).copied(), copied.get(&place).copied());
        // A copy that is ahead has diverged, and has no lag to show.
        let records = end
            .zip(next.get(&place).copied().or(copied))
            .map(|(end, at)| end - at)
            .filter(|lag| *lag >= 0);
        let ms = match times.get(&place) {
            _ if records == Some(0) => Some(0),
            Some(Ok(Some(time @ 0..))) => Some((clock::wall_ms() - time).max(0)),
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
        )
        .await;
        measured.extend(
            measure(
                &mut self.destination,
                &mut self.source,
                &survey.topics(&State::Promoted),
            )
            .await,
        );
        let topics = survey.0.iter().map(|(topic, pair)| TopicStatus {
            topic: topic.clone(),
            state: pair.state.clone(),
            partitions: measured.remove(topic).unwrap_or_default(),
        });
        topics.collect()
    }

    pub(super) async fn publish(&mut self, status: &[TopicStatus]) -> Result<()> {
        let expiry = clock::wall_ms() + 3 * self.options.interval.as_millis() as i64 + 15_000;
        let notes = status
            .iter()
            .filter(|one| one.state == State::Mirroring)
            .map(|one| {
                let Lag { records, ms } = one.lag();
                (
                    Place(one.topic.clone(), 0),
                    format!("{} {} {expiry}", records.unwrap_or(-1), ms.unwrap_or(-1)),
                )
            });
        let notes = notes.collect();
        self.destination.write_notes("lag", notes).await
    }
}
