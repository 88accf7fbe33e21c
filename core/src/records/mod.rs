//! Record batches (message format v2): opaque bytes with a header that the broker reads.

mod batch;
pub mod build;
mod check;
mod control;
pub(crate) mod demands;
mod inside;
pub mod read;
mod walk;

pub(crate) use batch::CRC_FROM;
pub use batch::{
    Batch, Compression, DELETE_HORIZON, DELETIONS_DROPPED, HEADER_LEN, Header, PREFIX_LEN,
    TRANSACTIONAL,
};
pub use check::{check_client, check_stored, crc};
pub use control::{CommitNumber, Marker};
pub(crate) use demands::Demands;
pub(crate) use inside::{NO_TIMESTAMP, RecordInfo, record_infos};
pub use inside::{RecordSource, RecordSummary};
pub use walk::{Range, Step, Walk};
