//! From raw bytes to a [`Batch`]: each batch is checked once, where it enters.

use bytes::Bytes;

use super::batch::{Batch, CRC_FROM, Compression, HEADER_LEN, Header, TRANSACTIONAL};
use super::inside::RecordSummary;
use crate::error::ErrorCode;
use crate::mutant;

/// Attributes that a client may set: the codec, and that the records are part of a transaction. The others are the broker's to set,
/// or mean nothing yet, and what is in a log stays there until they do.
const CLIENT_ATTRIBUTES: i16 = 0x07 | TRANSACTIONAL;

/// Checks what a client produced for one partition: exactly one batch (KIP-98), of format 2, intact,
/// with as many records as its offsets say, and not a control batch. Of compressed records the count is believed: the broker
/// does not unpack them. A greatest timestamp that is not that of the records is put right.
///
/// # Errors
/// The error code that refuses the partition.
pub fn check_client(bytes: &Bytes) -> Result<Batch, ErrorCode> {
    if bytes.len() < HEADER_LEN {
        return Err(ErrorCode::InvalidRecord);
    }
    if bytes[16] < 2 {
        return Err(ErrorCode::UnsupportedForMessageFormat);
    }
    let header = Header::parse(bytes).ok_or(ErrorCode::CorruptMessage)?;
    let len = header.len as usize;
    if len < bytes.len() {
        return Err(ErrorCode::InvalidRecord);
    }
    let batch = check_stored(bytes).ok_or(ErrorCode::CorruptMessage)?;
    if header.compression().is_none() {
        return Err(ErrorCode::UnsupportedCompressionType);
    }
    // As in Kafka, the topic decides the timestamp type, whatever the client says.
    let batch = batch.with_create_time();
    let header = *batch.header();
    let counts = header.count > 0 && header.last_offset_delta == header.count - 1;
    let producer = if header.has_producer() {
        header.producer_epoch >= 0 && header.base_sequence >= 0
    } else {
        // A transaction is its producer's.
        !header.is_transactional()
    };
    let is_its_own = header.attributes & !CLIENT_ATTRIBUTES == 0;
    if !is_its_own || !counts || !producer {
        return Err(ErrorCode::InvalidRecord);
    }
    mutant!(CountBelieved => return Ok(look_inside(batch.clone()).unwrap_or(batch)));
    look_inside(batch).ok_or(ErrorCode::InvalidRecord)
}

/// Validates the records of a client's batch, unless they are compressed.
fn look_inside(batch: Batch) -> Option<Batch> {
    if batch.header.compression() != Some(Compression::None) {
        return Some(batch);
    }
    let summary = RecordSummary::of(&batch.header, &mut &batch.bytes[HEADER_LEN..])?;
    Some(batch.with_summary(&summary))
}

impl Batch {
    /// Notes the timestamps and keys of the batch's records, and corrects its max timestamp.
    pub fn with_summary(self, summary: &RecordSummary) -> Self {
        let batch = Self {
            min_timestamp: summary.min_timestamp,
            lacks_key: summary.lacks_key,
            ..self
        };
        let is_right = batch.header.max_timestamp == summary.max_timestamp;
        mutant!(MaxTimestampBelieved => is_right = true);
        if is_right {
            batch
        } else {
            batch.with_max_timestamp(summary.max_timestamp)
        }
    }

    /// Keeps `guard` alive for as long as any clone of the batch's bytes exists.
    pub fn with_guard(self, guard: impl Send + 'static) -> Self {
        struct Guarded<G>(Bytes, G);
        impl<G> AsRef<[u8]> for Guarded<G> {
            fn as_ref(&self) -> &[u8] {
                &self.0
            }
        }
        let bytes = Bytes::from_owner(Guarded(self.bytes, guard));
        Self { bytes, ..self }
    }
}

/// Checks the batch at the start of `bytes`, which may be followed by others: length, magic and CRC.
/// `None` if it is not whole or not intact.
pub fn check_stored(bytes: &Bytes) -> Option<Batch> {
    let header = Header::parse(bytes)?;
    let len = header.len as usize;
    if header.magic != 2 || bytes.len() < len || header.last_offset_delta < 0 {
        return None;
    }
    let bytes = bytes.slice(..len);
    (crc32c::crc32c(&bytes[CRC_FROM..]) == header.crc).then(|| Batch::new(header, bytes))
}

/// The checksum of batches, and of the broker's own files.
pub fn crc(bytes: &[u8]) -> u32 {
    crc32c::crc32c(bytes)
}
