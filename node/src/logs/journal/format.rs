//! The bytes of a journal file. docs/internals/journal.md specifies them.

use std::io::IoSlice;

use bytes::{Buf, BufMut, Bytes};
use highwater_core::SegmentId;
use highwater_core::mutant::{self, Mutant};
use highwater_core::records::crc;

use super::JournalId;

/// The CRC, the length of the entries, and the sequence number.
pub(super) const FRAME_HEADER_LEN: usize = 16;

/// An entry without its directory name and its bytes.
const ENTRY_HEADER_LEN: usize = 33;

/// One write to a segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) id: JournalId,
    /// The name of the log's directory.
    pub(super) directory: Bytes,
    pub(super) segment: SegmentId,
    pub(super) position: u64,
    pub(super) bytes: Bytes,
}

/// The entries of one group commit, encoded.
#[derive(Debug, Default)]
pub(super) struct Frame(Vec<u8>);

impl Frame {
    /// Adds an entry, unless the frame would exceed `limit` bytes. Returns true if it did.
    pub(super) fn push(
        &mut self,
        (id, directory): (JournalId, &[u8]),
        (segment, position): (SegmentId, u64),
        parts: &[IoSlice<'_>],
        limit: usize,
    ) -> bool {
        let len: usize = parts.iter().map(|part| part.len()).sum();
        let end = self.len() + ENTRY_HEADER_LEN + directory.len() + len;
        let (Ok(name_len), true) = (u8::try_from(directory.len()), end <= limit) else {
            return false;
        };
        self.0.reserve(end - self.0.len());
        self.0.resize(self.len(), 0);
        self.0.put_u64(id.0);
        self.0.put_i64(segment.base);
        self.0.put_u32(segment.revision);
        self.0.put_u64(position);
        self.0.put_u32(len as u32);
        self.0.put_u8(name_len);
        self.0.put_slice(directory);
        parts.iter().for_each(|part| self.0.put_slice(part));
        true
    }

    /// Returns the length on disk.
    pub(super) fn len(&self) -> usize {
        self.0.len().max(FRAME_HEADER_LEN)
    }

    /// Fills in the header, and returns the bytes to write.
    pub(super) fn finish(mut self, sequence: u64) -> Vec<u8> {
        self.0.resize(self.len(), 0);
        let len = (self.0.len() - FRAME_HEADER_LEN) as u32;
        self.0[4..8].copy_from_slice(&len.to_be_bytes());
        self.0[8..16].copy_from_slice(&sequence.to_be_bytes());
        let sum = crc(&self.0[4..]);
        self.0[..4].copy_from_slice(&sum.to_be_bytes());
        self.0
    }
}

/// Returns the sequence number that a file's first bytes state. It is not verified.
pub(super) fn first_sequence(file: &[u8]) -> Option<u64> {
    file.get(8..FRAME_HEADER_LEN)?.try_get_u64().ok()
}

/// Returns the entries of a file, up to the first frame that is torn, or is left from an earlier use of the file.
pub(super) fn entries(mut file: Bytes) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut expected = first_sequence(&file);
    while let Some((sequence, mut body)) = frame(&mut file) {
        if Some(sequence) != expected && !mutant::is(Mutant::JournalReadsStaleFrames) {
            break;
        }
        expected = sequence.checked_add(1);
        entries.extend(std::iter::from_fn(|| entry(&mut body)));
    }
    entries
}

fn frame(file: &mut Bytes) -> Option<(u64, Bytes)> {
    let (sum, checked) = (file.try_get_u32().ok()?, file.clone());
    let (len, sequence) = (file.try_get_u32().ok()?, file.try_get_u64().ok()?);
    let body = take(file, len as usize)?;
    let is_intact = crc(&checked[..checked.len() - file.len()]) == sum;
    (is_intact || mutant::is(Mutant::JournalReadsTornFrames)).then_some((sequence, body))
}

fn entry(body: &mut Bytes) -> Option<Entry> {
    let id = JournalId(body.try_get_u64().ok()?);
    let (base, revision) = (body.try_get_i64().ok()?, body.try_get_u32().ok()?);
    let position = body.try_get_u64().ok()?;
    let (len, name_len) = (body.try_get_u32().ok()?, body.try_get_u8().ok()?);
    Some(Entry {
        id,
        directory: take(body, name_len.into())?,
        segment: SegmentId { base, revision },
        position,
        bytes: take(body, len as usize)?,
    })
}

fn take(bytes: &mut Bytes, len: usize) -> Option<Bytes> {
    (len <= bytes.len()).then(|| bytes.split_to(len))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame_of(sequence: u64, text: &str) -> Vec<u8> {
        let mut frame = Frame::default();
        let at = (SegmentId::new(2), 3);
        let parts = [IoSlice::new(text.as_bytes())];
        assert!(frame.push((JournalId(1), b"t-0"), at, &parts, 100));
        frame.finish(sequence)
    }

    fn texts(file: &[u8]) -> Vec<Bytes> {
        let entries = entries(Bytes::copy_from_slice(file));
        entries.into_iter().map(|entry| entry.bytes).collect()
    }

    #[test]
    fn a_frame_has_the_documented_layout() {
        let body: &[&[u8]] = &[
            &38_u32.to_be_bytes(),
            &7_u64.to_be_bytes(),
            &1_u64.to_be_bytes(),
            &2_i64.to_be_bytes(),
            &0_u32.to_be_bytes(),
            &3_u64.to_be_bytes(),
            &2_u32.to_be_bytes(),
            b"\x03t-0ab",
        ];
        let body = body.concat();
        let expected = [&crc(&body).to_be_bytes()[..], &body].concat();
        assert_eq!(frame_of(7, "ab"), expected);
    }

    #[test]
    fn a_torn_frame_ends_the_file() {
        let (first, second) = (frame_of(7, "first"), frame_of(8, "second"));
        let file = [&first[..], &second].concat();
        assert_eq!(texts(&file), ["first", "second"]);
        for at in first.len()..file.len() {
            assert_eq!(texts(&file[..at]), ["first"]);
            let mut corrupt = file.clone();
            corrupt[at] ^= 1;
            assert_eq!(texts(&corrupt), ["first"]);
        }
        assert!(texts(&[0; 100]).is_empty());
    }

    #[test]
    fn a_stale_frame_ends_the_file() {
        let file = [frame_of(9, "new"), frame_of(2, "old")].concat();
        assert_eq!(texts(&file), ["new"]);
    }

    #[test]
    fn an_entry_over_the_limit_leaves_the_frame_unchanged() {
        let mut frame = Frame::default();
        let (at, parts) = ((SegmentId::new(0), 0), [IoSlice::new(&[0; 49])]);
        assert!(!frame.push((JournalId(1), b"t-0"), at, &parts, 100));
        assert!(frame.0.is_empty());
    }
}
