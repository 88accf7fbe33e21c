//! What is inside record batches: the codecs that Kafka knows, and records with their headers.
//!
//! The broker stores and serves whole batches. Clients, tools that read logs, compaction and batch validation use this
//! crate to read the records in them.
//!
//! This crate is internal to Highwater. Any release may change it.

mod codec;
mod committed;
pub mod compaction;
mod decoder;
mod demands;
mod records;
mod summary;

/// The most bytes to which a batch may decompress, for the functions that take no limit. A broker uses
/// `log.decompressed.batch.max.bytes`.
pub const UNPACKED: usize = 64 << 20;

pub use codec::{Unpackable, pack, unpack};
pub use committed::Committed;
pub use demands::{Options, meet, meet_at_level, meet_with, meet_within};
pub use demands::{Validated, validate};
pub use records::{Header, Record, Records, Unreadable, any_compressed, batch, uncompressed};
