//! The encodings of release 0.3.0, which could add no field to a message and hid new data in old fields.
//!
//! The rest of the core knows only the real fields. Below feature level 4 it *downgrades* what it writes, because a node of 0.3.0 may
//! read it. At every level it *upgrades* what it reads, because old commands stay in the log and a sender may not know the level yet.

mod peek;
mod records;
mod requests;

pub use peek::parse_listed_records;
pub(crate) use peek::{peek_row, peeked_partition};
pub(crate) use records::{downgrade_records, upgrade_records};
pub(crate) use requests::{
    downgrade_heartbeat, downgrade_registration, upgrade_heartbeat, upgrade_registration,
};

#[cfg(test)]
mod tests;
