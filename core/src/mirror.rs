//! What brokers and the copier agree on about mirror topics. `docs/internals/mirroring.md` has the design.

use alloc::vec::Vec;

use bytes::{Buf, Bytes};

use crate::error::ErrorCode;
use crate::ids::{Epoch, Offset};
use crate::records::build::{hole, with_header};
use crate::records::read::frames;
use crate::records::{
    Batch, Compression, DELETIONS_DROPPED, HEADER_LEN, Header, Marker, check_stored,
};

/// The topic config that makes a topic a mirror, and identifies its source. Removing it promotes the topic.
pub const SOURCE: &str = "mirror.source";
/// Begins the [`SOURCE`] of a topic that is being restored from a backup.
pub const BACKUP_SOURCE: &str = "backup:";
/// The topic config that orders copied group offsets. Each attempt to promote raises it.
pub const EPOCH: &str = "mirror.epoch";
/// The topic config that says why the copy has stopped.
pub const STOPPED: &str = "mirror.stopped";
/// The topic config that gets a new value before the copier passes offsets that the source has compacted.
pub const GAP: &str = "mirror.gap";
/// The topic config with the last value of [`GAP`] after which both sides were compared.
pub const VERIFIED: &str = "mirror.verified";
/// The topic config that identifies the former source of a promoted topic, and suspends retention and compaction.
pub const WAY_BACK: &str = "mirror.way.back";

/// Begins the names of the groups in which the copier keeps notes, as the metadata of the offset -1.
pub const NOTES_GROUP: &str = "__highwater_mirror";

/// Set in the producer id of each copied batch, so that it cannot collide with an id of this cluster.
pub const COPIED_PRODUCER: i64 = 1 << 62;

/// The highest value of [`EPOCH`].
pub const MAX_EPOCH: i32 = 1 << 20;

/// The highest end offset of a mirror. It limits the number of holes that a request can cause.
const MAX_OFFSET: Offset = 1 << 43;

/// The most offsets in one hole.
pub const MAX_HOLE: Offset = i32::MAX as Offset;

/// Returns the leader epoch with which the copier commits a group offset. No leader has it, and OffsetFetch reports it as -1.
pub fn copied_offset_epoch(mirror_epoch: i32) -> Epoch {
    Epoch::MIN + mirror_epoch.clamp(0, MAX_EPOCH)
}

/// Returns true for a result of [`copied_offset_epoch`].
pub(crate) fn is_copied_offset(leader_epoch: Epoch) -> bool {
    leader_epoch <= copied_offset_epoch(MAX_EPOCH)
}

/// Returns the leader epoch that a batch of a mirror had in the source, unless the batch only fills a gap.
pub fn source_epoch(header: &Header) -> Option<Epoch> {
    (header.base_sequence >= 0).then_some(header.base_sequence)
}

/// Validates a source's batches, and returns the batches that continue a mirror from `end` on without a gap.
pub(crate) fn adopt(mut bytes: Bytes, mut end: Offset) -> Result<Vec<Batch>, ErrorCode> {
    let mut adopted = Vec::new();
    while !bytes.is_empty() {
        let batch = check_stored(&bytes).ok_or(ErrorCode::CorruptMessage)?;
        let mut header = *batch.header();
        bytes.advance(header.len as usize);
        if header.base_offset < end || header.end_offset() > MAX_OFFSET || !is_valid(&batch) {
            return Err(ErrorCode::InvalidRecord);
        }
        while end < header.base_offset {
            let next = header.base_offset.min(end + MAX_HOLE);
            adopted.push(hole(end, next - 1, -1));
            end = next;
        }
        end = header.end_offset();
        // The flag describes the source's replicas.
        header.attributes &= !DELETIONS_DROPPED;
        header.producer_id |= COPIED_PRODUCER;
        // No producer retries a copied batch, so the field is free. The epoch is then replicated atomically with its records.
        header.base_sequence = header.leader_epoch.max(-1);
        adopted.push(with_header(&header, &batch.bytes()[HEADER_LEN..]));
    }
    Ok(adopted)
}

/// Returns true for a hole, a marker, or a batch of records that may be compacted. It does not decompress records.
fn is_valid(batch: &Batch) -> bool {
    let (header, body) = (batch.header(), &batch.bytes()[HEADER_LEN..]);
    if !(0..=i64::from(header.last_offset_delta) + 1).contains(&header.count.into())
        || header.is_transactional() && !header.has_producer()
    {
        return false;
    }
    if header.is_control() {
        return header.is_transactional()
            && header.last_offset_delta == 0
            && Marker::of(batch).is_some();
    }
    match header.compression() {
        Some(Compression::None) => {
            let read = frames(header, body, 0).try_fold((0, 0), |(count, _), frame| {
                frame.map(|(_, at)| (count + 1, at.end))
            });
            read == Ok((header.count, body.len()))
        }
        codec => codec.is_some() && header.count > 0,
    }
}
