//! The bytes of a journal file. docs/internals/journal.md specifies them.

use bytes::{Buf, BufMut, Bytes};
use highwater_core::SegmentId;
use highwater_core::mutant;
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

impl Entry {
    /// Returns the position in the segment after the entry's bytes.
    pub(super) fn end(&self) -> u64 {
        self.position + self.bytes.len() as u64
    }
}

/// An [`Entry`] to be written.
#[derive(Debug)]
pub(super) struct NewEntry<'a> {
    pub(super) id: JournalId,
    /// A name that [`entry_header_len`] accepts.
    pub(super) directory: &'a [u8],
    pub(super) segment: SegmentId,
    pub(super) position: u64,
    pub(super) parts: &'a [Bytes],
}

impl NewEntry<'_> {
    fn data_len(&self) -> usize {
        self.parts.iter().map(Bytes::len).sum()
    }
}

/// Returns the length of an entry without its data, or `None` if the directory's name is too long.
pub(super) fn entry_header_len(directory: &[u8]) -> Option<usize> {
    (directory.len() <= u8::MAX.into()).then_some(ENTRY_HEADER_LEN + directory.len())
}

/// The entries of one commit.
#[derive(Debug)]
pub(super) struct Frame<'a> {
    entries: Vec<NewEntry<'a>>,
    len: usize,
}

impl<'a> Frame<'a> {
    pub(super) fn new(entries: Vec<NewEntry<'a>>) -> Self {
        let len =
            |entry: &NewEntry<'_>| ENTRY_HEADER_LEN + entry.directory.len() + entry.data_len();
        let len = FRAME_HEADER_LEN + entries.iter().map(len).sum::<usize>();
        Self { entries, len }
    }

    /// Returns the length on disk.
    pub(super) fn len(&self) -> usize {
        self.len
    }

    /// Writes the frame into `bytes`, which must have its length.
    pub(super) fn encode(&self, sequence: u64, bytes: &mut [u8]) {
        let mut rest = &mut bytes[4..];
        rest.put_u32((self.len - FRAME_HEADER_LEN) as u32);
        rest.put_u64(sequence);
        for entry in &self.entries {
            rest.put_u64(entry.id.0);
            rest.put_i64(entry.segment.base);
            rest.put_u32(entry.segment.revision);
            rest.put_u64(entry.position);
            rest.put_u32(entry.data_len() as u32);
            rest.put_u8(entry.directory.len() as u8);
            rest.put_slice(entry.directory);
            entry.parts.iter().for_each(|part| rest.put_slice(part));
        }
        let sum = crc(&bytes[4..]);
        bytes[..4].copy_from_slice(&sum.to_be_bytes());
    }
}

/// Returns the sequence number that a file's first bytes state. It is not verified.
pub(super) fn first_sequence(file: &[u8]) -> Option<u64> {
    file.get(8..FRAME_HEADER_LEN)?.try_get_u64().ok()
}

/// Decodes the frames of a file, up to the first one that is torn, or is left from an earlier use of the file.
#[derive(Debug, Default)]
pub(super) struct Decoder {
    last_sequence: Option<u64>,
}

impl Decoder {
    /// Returns the length of the frame with which `bytes` begin, if its header continues the file.
    pub(super) fn frame_len(&self, bytes: &[u8]) -> Option<usize> {
        let sequence = first_sequence(bytes)?;
        let is_stale = self
            .last_sequence
            .is_some_and(|last| last.checked_add(1) != Some(sequence));
        mutant!(JournalReadsStaleFrames => is_stale = false);
        (!is_stale).then(|| FRAME_HEADER_LEN.saturating_add((&bytes[4..]).get_u32() as usize))
    }

    /// Takes the next frame from `bytes`, and returns its encoded entries.
    pub(super) fn take_frame(&mut self, bytes: &mut Bytes) -> Option<Bytes> {
        self.frame_len(bytes)?;
        let (sequence, body) = frame(bytes)?;
        self.last_sequence = Some(sequence);
        Some(body)
    }
}

fn frame(file: &mut Bytes) -> Option<(u64, Bytes)> {
    let (sum, checked) = (file.try_get_u32().ok()?, file.clone());
    let (len, sequence) = (file.try_get_u32().ok()?, file.try_get_u64().ok()?);
    let body = take(file, len as usize)?;
    let is_intact = crc(&checked[..checked.len() - file.len()]) == sum;
    mutant!(JournalReadsTornFrames => is_intact = true);
    is_intact.then_some((sequence, body))
}

/// Takes the next entry from a frame's encoded entries.
pub(super) fn entry(body: &mut Bytes) -> Option<Entry> {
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
        let parts = [Bytes::copy_from_slice(text.as_bytes())];
        let frame = Frame::new(vec![NewEntry {
            id: JournalId(1),
            directory: b"t-0",
            segment: SegmentId::new(2),
            position: 3,
            parts: &parts,
        }]);
        let mut bytes = vec![0xff; frame.len()];
        frame.encode(sequence, &mut bytes);
        bytes
    }

    fn texts(file: &[u8]) -> Vec<Bytes> {
        let (mut decoder, mut file) = (Decoder::default(), Bytes::copy_from_slice(file));
        let entries = std::iter::from_fn(|| entry(&mut decoder.take_frame(&mut file)?));
        entries.map(|entry| entry.bytes).collect()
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
    fn a_directory_name_must_fit_its_length_field() {
        assert_eq!(entry_header_len(&[b'a'; 255]), Some(ENTRY_HEADER_LEN + 255));
        assert_eq!(entry_header_len(&[b'a'; 256]), None);
    }
}
