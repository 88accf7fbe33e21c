//! Checks that no leader deletes an object whose upload is committed afterwards.
//!
//! Readers rarely notice that, because the replicas still have the records, and the leader uploads them again.

use std::cell::RefCell;

use highwater_core::invariant::history::Violation;
use highwater_core::{Node, Offset};
use highwater_io_sim::store;

use crate::events;

thread_local! {
    static VIOLATION: RefCell<Option<Violation>> = const { RefCell::new(None) };
}

pub(crate) fn violation() -> Option<Violation> {
    VIOLATION.with_borrow(Clone::clone)
}

pub(super) fn observe(node: &Node) {
    let me = madsim::plugin::node();
    for (partition, end) in events::take_uploads(me) {
        let key = key_of(node, &partition, end);
        if let Some(key) = key.filter(|key| store::has_tried_to_delete(me, key)) {
            let violation = Violation {
                property: "upload-deleted",
                what: format!("{me} deleted {key} before its upload was committed"),
            };
            VIOLATION.with_borrow_mut(|first| _ = first.get_or_insert(violation));
        }
    }
}

fn key_of(node: &Node, partition: &str, end: Offset) -> Option<String> {
    let replica = node.partitions().find(|it| it.folder() == partition)?;
    let (image, topic, number) = (node.image(), replica.topic_id, replica.number);
    let segments = image.remote_log(topic, number)?.segments();
    let at = segments.iter().rposition(|segment| segment.end == end)?;
    Some(image.remote_object(topic, number, at)?.key)
}
