//! A topic that a seed has drawn, with the one model against which all of its readers are judged.

mod contents;
mod ends;
mod rows;

use std::ops::Deref;
use std::sync::{Arc, Mutex, MutexGuard};

use highwater_core::records::Compression;
use highwater_core::wire::Str;

pub(crate) use contents::{Contents, Scan};
pub(crate) use ends::HighWatermarks;
pub(crate) use rows::{Row, Rows, TIME_HEADER};

use crate::library::cluster::lock;
use crate::library::draw;
use crate::plan::{Feature, Features};
use crate::workload::Signal;
use crate::world::{TABLE, TOPIC};

#[derive(Clone, Debug)]
pub(crate) struct TopicPlan {
    pub(crate) name: Str,
    /// The partitions at its creation.
    pub(crate) partitions: i32,
    /// The topic has those of these features that the seed has.
    features: Features,
    pub(crate) writers: u64,
    /// A quiet topic has one producer, which sends one record at a time and pauses after an error. It is trimmed to its end, so that a
    /// follower's log can end exactly at the leader's log start.
    pub(crate) is_quiet: bool,
}

impl TopicPlan {
    /// Draws a topic with all of the seed's features, and sometimes another with some of them.
    pub(crate) fn draw_all() -> Vec<Self> {
        let draw = |name, features: &[Feature]| Self {
            name: Str::from_static(name),
            partitions: draw::pick(&[1, 1, 2, 3]),
            features: Features::of(features),
            writers: draw::pick(&[1, 1, 2, 3]),
            is_quiet: draw::percent(10),
        };
        let mut all = vec![draw(TABLE, Feature::OF_TOPICS)];
        all.extend(draw::percent(15).then(|| draw("second", &draw::subset(Feature::OF_TOPICS))));
        all
    }

    /// Returns the topic that every seed has. The checks of recovery write to it, so it keeps all records and its partition count.
    pub(crate) fn events(partitions: i32) -> Self {
        Self {
            name: Str::from_static(TOPIC),
            partitions,
            features: Features::of(&[Feature::Tiered, Feature::Compressed]),
            writers: 0,
            is_quiet: false,
        }
    }
}

/// A handle to what the clients of one topic share.
#[derive(Clone, Debug)]
pub(crate) struct Topic {
    plan: Arc<TopicPlan>,
    pub(crate) created: Signal,
    contents: Arc<Mutex<Contents>>,
    high_watermarks: Arc<Mutex<HighWatermarks>>,
}

impl Deref for Topic {
    type Target = TopicPlan;

    fn deref(&self) -> &TopicPlan {
        &self.plan
    }
}

impl Topic {
    pub(crate) fn new(mut plan: TopicPlan, features: Features) -> Self {
        plan.features = plan.features.intersection(features);
        Self {
            contents: Arc::new(Mutex::new(Contents::new(plan.features, plan.partitions))),
            plan: Arc::new(plan),
            created: Signal::default(),
            high_watermarks: Arc::default(),
        }
    }

    pub(crate) fn has(&self, feature: Feature) -> bool {
        self.features.has(feature)
    }

    pub(crate) fn contents(&self) -> MutexGuard<'_, Contents> {
        lock(&self.contents)
    }

    pub(crate) fn high_watermarks(&self) -> MutexGuard<'_, HighWatermarks> {
        lock(&self.high_watermarks)
    }

    /// Returns the number of partitions that are known to exist.
    pub(crate) fn partition_count(&self) -> i32 {
        self.contents().partition_count
    }

    pub(crate) fn draw_partition(&self) -> i32 {
        draw::below(self.partition_count() as u64) as i32
    }

    /// Draws the codec of a batch.
    pub(crate) fn draw_codec(&self, uses_zstd: bool) -> Compression {
        match draw::below(30) {
            _ if !self.has(Feature::Compressed) => Compression::None,
            0 => Compression::Gzip,
            1..4 if uses_zstd => Compression::Zstd,
            1..10 => Compression::Lz4,
            10..20 => Compression::Snappy,
            _ => Compression::None,
        }
    }
}
