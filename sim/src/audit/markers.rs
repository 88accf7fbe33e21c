//! A leader writes the lost markers of uploaded transactions first. A later transaction of the same producer id would decide them otherwise.

use highwater_core::{Effect, Node};

use super::{Checked, require};

pub(super) fn on_effect(node: &Node, effect: &Effect) -> Checked {
    let Effect::Append(append) = effect else {
        return Ok(());
    };
    let is_early = node.partition(append.log).is_some_and(|partition| {
        partition.has_markers_to_restore(node.image())
            && partition.role().epoch() == Some(append.leader_epoch)
    });
    require(!is_early, "markers-restored", || {
        format!(
            "a leader writes offset {} without the markers of its uploaded transactions",
            append.base_offset
        )
    })
}
