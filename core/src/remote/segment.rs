//! How the metadata describes an object.

use alloc::vec::Vec;

use bytes::{Buf, BufMut, Bytes};

use crate::ids::{Epoch, Offset};

/// Identifies an upload of a partition. Later uploads have greater ids.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct UploadId {
    /// The leader epoch of the uploader.
    pub epoch: Epoch,
    /// Counts up from a random positive number in each epoch, so that a copy of the cluster does not write the same keys.
    pub attempt: i32,
}

/// An object in a remote log. It starts where the one before it ends.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct RemoteSegment {
    /// The offset after its last batch.
    pub end: Offset,
    /// Its greatest timestamp.
    pub max_timestamp: i64,
    /// The bytes of its batches.
    pub size: u32,
    /// The leader epoch of its last batch.
    pub last_epoch: Epoch,
    /// The upload that wrote it.
    pub upload: UploadId,
}

impl RemoteSegment {
    const PACKED_LEN: usize = 32;

    /// Encodes segments as records have them.
    pub fn pack(segments: &[Self]) -> Bytes {
        let mut bytes = Vec::with_capacity(segments.len() * Self::PACKED_LEN);
        for segment in segments {
            bytes.put_i64(segment.end);
            bytes.put_i64(segment.max_timestamp);
            bytes.put_u32(segment.size);
            bytes.put_i32(segment.last_epoch);
            bytes.put_i32(segment.upload.epoch);
            bytes.put_i32(segment.upload.attempt);
        }
        bytes.into()
    }

    pub(crate) fn unpack(bytes: &[u8]) -> impl ExactSizeIterator<Item = Self> + '_ {
        bytes.chunks_exact(Self::PACKED_LEN).map(|mut bytes| Self {
            end: bytes.get_i64(),
            max_timestamp: bytes.get_i64(),
            size: bytes.get_u32(),
            last_epoch: bytes.get_i32(),
            upload: UploadId {
                epoch: bytes.get_i32(),
                attempt: bytes.get_i32(),
            },
        })
    }
}
