//! What a node shows to its operators.

pub use crate::monitoring::*;
pub use crate::node::{share_offsets, unread_remote};
