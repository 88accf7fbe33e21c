//! A replica deletes its copy of retained records only if the cluster's object store has them, and the metadata lists only
//! objects that were uploaded.

use std::collections::BTreeMap;

use highwater_core::wire::Uuid;
use highwater_core::{Effect, Node, Offset, SegmentOp};
use highwater_io_sim::store;

use super::{Checked, require};

#[derive(Debug, Default)]
pub(super) struct Objects {
    /// The greatest start of each remote log. A follower may learn of it from its leader before its own metadata shows it.
    starts: BTreeMap<(Uuid, i32), Offset>,
    index: u64,
}

impl Objects {
    pub(super) fn on_turn(&mut self, node: &Node) -> Checked {
        let image = node.image();
        if image.index.0 <= self.index {
            return Ok(());
        }
        self.index = image.index.0;
        self.starts.clear();
        for topic in image.topics.values() {
            for number in 0..topic.partitions.len() as i32 {
                let Some(log) = image.remote_log(topic.id, number) else {
                    continue;
                };
                self.starts.insert((topic.id, number), log.start());
                // Deletions change the first entry, and uploads the last.
                for at in [0, log.segments().len().saturating_sub(1)] {
                    let object = image.remote_object(topic.id, number, at);
                    let unknown = object.filter(|object| !is_known(&object.key));
                    require(unknown.is_none(), "object-listed", || {
                        format!("the metadata lists {unknown:?}, which no broker has uploaded")
                    })?;
                }
            }
        }
        Ok(())
    }

    pub(super) fn on_effect(&self, node: &Node, effect: &Effect) -> Checked {
        let Effect::Segment(log, SegmentOp::Trim { gone, .. }) = effect else {
            return Ok(());
        };
        let lost = || {
            let (partition, image) = (node.partition(*log)?, node.image());
            let (topic, number) = (partition.topic_id, partition.number);
            let (remote, kept_from) = (image.remote_log(topic, number)?, partition.log()?.start());
            let from = (gone.iter().map(|segment| segment.base).min()?)
                .max(*self.starts.get(&(topic, number))?)
                .max(partition.start());
            let segments = remote.segments();
            let first = segments.partition_point(|segment| segment.end <= from);
            let last = segments.partition_point(|segment| segment.end < kept_from);
            (first..=last)
                .filter(|_| from < kept_from)
                .filter_map(|at| image.remote_object(topic, number, at))
                .find(|object| store::never_kept(&object.key))
        };
        let lost = lost();
        require(lost.is_none(), "object-before-deletion", || {
            format!("the local segments {gone:?} are deleted, but the store lacks {lost:?}")
        })
    }
}

/// A repair may replace only the start of a lost object. The rest stays listed with the same upload id, but a later base offset.
fn is_known(key: &str) -> bool {
    let upload_id = || Some(key.rsplit('/').next()?.split_once('-')?.1);
    store::was_uploaded(key) || upload_id().is_some_and(store::has_expired_with_suffix)
}
