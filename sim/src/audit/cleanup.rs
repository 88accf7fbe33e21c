//! No broker starts a compaction with configs that are reported as outdated.

use highwater_core::{Effect, Node, SegmentOp};

use super::{Checked, require};

pub(super) fn on_effect(node: &Node, effect: &Effect) -> Checked {
    if !matches!(effect, Effect::Segment(_, SegmentOp::Compact(_))) {
        return Ok(());
    }
    let nodes = node.image().later_metadata_nodes();
    require(nodes.is_empty(), "cleanup-suspended", || {
        format!("a compaction starts although {nodes:?} report later metadata")
    })
}
