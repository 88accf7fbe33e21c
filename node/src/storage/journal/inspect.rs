//! Reads one log's entries from the journal, for tools that show a log without opening it.

use std::io;
use std::path::Path;

use bytes::Bytes;
use highwater_core::SegmentId;

use super::index::Source;
use super::replay::files_in_order;
use super::{DIRECTORY, format};
use crate::io::disk;

const PIECE_BYTES: usize = 1 << 20;

/// The bytes of one log that the write-ahead journal has. The newest may not have reached their segment yet.
#[derive(Debug, Default)]
pub struct Journaled(Vec<format::Entry>);

impl Journaled {
    /// Reads the entries for a partition's directory from the journal beside it, and changes nothing. The node may be running, if the
    /// caller looks at the segments only afterwards.
    ///
    /// # Errors
    /// If there is a journal, and it cannot be read.
    pub async fn read(directory: &Path) -> io::Result<Self> {
        let mut found = Vec::new();
        let (Some(data), Some(name)) = (directory.parent(), directory.file_name()) else {
            return Ok(Self(found));
        };
        for path in files_in_order(&data.join(DIRECTORY)).await? {
            let mut entries = Vec::new();
            let keep = |entry: format::Entry, _, encoded: &[u8]| {
                if entry.directory == name.as_encoded_bytes() {
                    // A copy, which does not keep the entries of other logs in memory.
                    entries.extend(format::entry(&mut Bytes::copy_from_slice(encoded)));
                }
            };
            Source::open(&path, PIECE_BYTES).await?.scan(keep).await?;
            for entry in entries {
                if disk::exists(&entry.id.path(directory)).await? {
                    found.push(entry);
                }
            }
        }
        // A running node may have reused a file since the files were put in order.
        found.sort_by_key(|entry| entry.position);
        Ok(Self(found))
    }

    /// Returns the bytes that continue a segment whose file is `len` bytes long.
    pub fn after(&self, segment: SegmentId, len: u64) -> Bytes {
        let mut rest = Vec::new();
        for entry in self.0.iter().filter(|entry| entry.segment == segment) {
            let known = (len + rest.len() as u64).checked_sub(entry.position);
            rest.extend_from_slice(
                known
                    .and_then(|known| entry.bytes.get(known as usize..))
                    .unwrap_or_default(),
            );
        }
        rest.into()
    }
}
