//! The parts of Streams groups that are pure functions, and what a new coordinator makes of an incomplete log.

mod assignor;
mod log;
mod topologies;

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use crate::image::{Image, PartitionImage, Topic};
use crate::wire::generated::streams_group_heartbeat_request::{Subtopology, TopicInfo};
use crate::wire::{Str, Uuid};

/// Returns metadata with these topics and partition counts.
fn image(topics: &[(&str, usize)]) -> Image {
    let partition = PartitionImage {
        replicas: Vec::new(),
        isr: Vec::new(),
        leader: None,
        leader_epoch: 0,
        partition_epoch: 0,
        unclean_epoch: 0,
        last_in_sync: None,
    };
    let mut image = Image::default();
    for (&(name, count), id) in topics.iter().zip(1..) {
        let topic = Topic {
            id: Uuid([id; 16]),
            next_producer_id: 0,
            partitions: vec![partition.clone(); count],
            configs: BTreeMap::new(),
        };
        image.topics.insert(name.into(), Arc::new(topic));
    }
    image
}

/// Returns a subtopology. A topic's role is its first letter: `r` for repartition, `c` for changelog, and anything else for source.
fn subtopology(id: &str, topics: &[&str], sinks: &[&str]) -> Subtopology {
    let mut one = Subtopology {
        subtopology_id: id.into(),
        repartition_sink_topics: sinks.iter().copied().map(Str::from).collect(),
        ..Subtopology::default()
    };
    for &name in topics {
        let info = TopicInfo {
            name: name.into(),
            ..TopicInfo::default()
        };
        match name.as_bytes()[0] {
            b'r' => one.repartition_source_topics.push(info),
            b'c' => one.state_changelog_topics.push(info),
            _ => one.source_topics.push(info.name),
        }
    }
    one
}
