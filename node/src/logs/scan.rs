//! Reads batches, or only their headers, for share groups.

use std::io;

use bytes::{Bytes, BytesMut};
use highwater_batches::{UNPACKED, any_compressed, uncompressed};
use highwater_core::ReadId;
use highwater_core::log::Scrub;
use highwater_core::records::{HEADER_LEN, Header, Range, Walk};
use highwater_core::share::{Scan, Scanned};

use super::{Logs, lack};
use crate::io::disk::File;
use crate::io::{buggify_delay, task};
use crate::ranges::{Unreadable, intact_part, walk};
use crate::shell::Event;

/// The bytes that are read at a time among batches that are smaller than `SMALL_BATCH`. Of a larger batch only the header is read.
const READ_BYTES: u64 = 64 * 1024;
const SMALL_BATCH: u32 = 4096;

impl Logs {
    /// Carries out a scan, and reports its result to the shard. After a failure the result is empty, and the core tries again.
    pub(crate) fn scan(
        &self,
        read: ReadId,
        Scan { plan, has_records }: Scan,
        check: Option<Scrub>,
    ) {
        let file = self.file(plan.log, plan.segment);
        let (shell, indexes, in_use, unpacking) = (
            self.shell.clone(),
            self.unlisted(&plan),
            self.hold(plan.log),
            self.unpacking.clone(),
        );
        task::spawn(async move {
            let unreadable = Unreadable::at(&plan);
            let bytes = async {
                let (file, max_bytes) = (file?, plan.max_bytes);
                let file = file.open().await?;
                let range = walk(&mut Walk::new(plan, max_bytes), file).await?;
                let range = intact_part(range, check, file).await?;
                if !has_records {
                    return read_headers(file, range).await;
                }
                let bytes = file.read_at(range.start, range.len() as usize).await?;
                if !any_compressed(&bytes) {
                    return Ok(bytes);
                }
                // One at a time, because a small batch can decompress to a large one.
                let _turn = unpacking.acquire().await;
                Ok(task::compute(|| uncompressed(bytes, UNPACKED)).await)
            };
            let bytes = bytes.await;
            if bytes
                .as_ref()
                .map_or_else(|error| lack(error).is_none(), Bytes::is_empty)
            {
                // The core checks whether the segment is corrupt, or has only been replaced.
                let _ = shell.send(unreadable.event());
            }
            let aborted = match indexes {
                Some(indexes) => indexes.read().await,
                None => Ok(Vec::new()),
            };
            let scanned = bytes.and_then(|bytes| {
                Ok(Scanned {
                    bytes,
                    aborted: aborted?,
                })
            });
            buggify_delay("late-share-read").await;
            let _ = shell.send(Event::Scanned(read, scanned.unwrap_or_default()));
            drop(in_use);
        });
    }
}

async fn read_headers(file: &File, range: Range) -> io::Result<Bytes> {
    let (mut headers, mut position, mut len) = (BytesMut::new(), range.start, HEADER_LEN as u64);
    while position < range.end {
        let bytes = file
            .read_at(position, len.min(range.end - position) as usize)
            .await?;
        let mut at = 0;
        while let Some(header) = bytes.get(at..).and_then(Header::parse) {
            headers.extend_from_slice(&bytes[at..at + HEADER_LEN]);
            at += header.len as usize;
            len = if header.len < SMALL_BATCH {
                READ_BYTES
            } else {
                HEADER_LEN as u64
            };
        }
        if at == 0 {
            break;
        }
        position += at as u64;
    }
    Ok(headers.freeze())
}
