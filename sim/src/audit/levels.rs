//! A node acts only at a supported feature level, and writes nothing that its level does not allow.

use highwater_core::metadata::{INDEX_FILES_METADATA_VERSION, MIN_METADATA_VERSION};
use highwater_core::{Effect, Node};

use super::{Checked, require};

pub(super) fn on_effect(node: &Node, effect: &Effect) -> Checked {
    let (needed, what) = match effect {
        Effect::WriteOffsetIndex { .. } => (INDEX_FILES_METADATA_VERSION, "writes an index file"),
        Effect::Segment(..) => (MIN_METADATA_VERSION, "opens or changes a log"),
        _ => return Ok(()),
    };
    let level = node.image().metadata_version();
    require(level >= needed, "feature-level", || {
        format!("the broker {what} at feature level {level}")
    })
}
