//! Splits a byte stream into lines.

use std::io::{self, ErrorKind, Read};

use bytes::{Buf, Bytes, BytesMut};
use memchr::memmem::Finder;

const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";

/// Limits what is read before a record is complete. In base64, the largest request that brokers accept by default has 134 MiB.
pub(super) const MAX_BYTES: usize = 256 << 20;

/// The size of a new buffer, and the least that a read asks for.
const BUFFER_BYTES: usize = 512 << 10;
const MIN_READ_BYTES: usize = 16 << 10;

pub(super) fn check_size(bytes: usize) -> io::Result<()> {
    if bytes >= MAX_BYTES {
        let limit = MAX_BYTES >> 20;
        return Err(io::Error::other(format!(
            "a line, a JSON value or a raw record must be under {limit} MiB; check --input and --delimiter"
        )));
    }
    Ok(())
}

/// The lines of an input, without their line ends. They share the memory of the reads that brought them.
pub(super) struct Lines<R> {
    input: R,
    delimiter: Finder<'static>,
    /// False with an explicit delimiter, where no other byte is removed.
    is_text: bool,
    /// `searched <= filled <= buffer.len()`. No delimiter begins before `searched`.
    buffer: BytesMut,
    searched: usize,
    filled: usize,
    is_first: bool,
    has_ended: bool,
}

impl<R: Read> Lines<R> {
    pub(super) fn new(input: R, delimiter: Option<&[u8]>) -> Self {
        Self {
            input,
            delimiter: Finder::new(delimiter.unwrap_or(b"\n")).into_owned(),
            is_text: delimiter.is_none(),
            buffer: BytesMut::new(),
            searched: 0,
            filled: 0,
            is_first: true,
            has_ended: false,
        }
    }

    /// Returns the next line if it has been read. Otherwise call [`Self::read`].
    pub(super) fn buffered(&mut self) -> io::Result<Option<Bytes>> {
        let delimiter_len = self.delimiter.needle().len();
        let found = self
            .delimiter
            .find(&self.buffer[self.searched..self.filled]);
        let (len, end) = match found.map(|at| self.searched + at) {
            Some(at) => (at, at + delimiter_len),
            None if self.has_ended && self.filled > 0 => (self.filled, self.filled),
            None => {
                self.searched = self.filled.saturating_sub(delimiter_len - 1);
                return check_size(self.filled).map(|()| None);
            }
        };
        check_size(end)?;
        if std::mem::take(&mut self.is_first) && self.is_text {
            self.examine_first_line(end)?;
            return self.buffered();
        }
        let mut line = self.buffer.split_to(end);
        (self.searched, self.filled) = (0, self.filled - end);
        line.truncate(len - usize::from(self.is_text && line[..len].ends_with(b"\r")));
        Ok(Some(line.freeze()))
    }

    /// Returns the next byte that is not white space, if it has been read. It consumes only a byte order mark.
    pub(super) fn peek(&mut self) -> io::Result<Option<u8>> {
        check_size(self.filled)?;
        if self.is_first && self.is_text && self.unconsumed().starts_with(UTF8_BOM) {
            self.consume(UTF8_BOM.len());
        }
        let unread = self.unconsumed();
        let is_complete = !UTF8_BOM.starts_with(unread);
        Ok(unread
            .trim_ascii_start()
            .first()
            .copied()
            .filter(|_| is_complete))
    }

    /// Waits for one byte. The next line begins after it.
    pub(super) fn next_byte(&mut self) -> io::Result<Option<u8>> {
        while self.filled == 0 {
            if !self.read()? {
                return Ok(None);
            }
        }
        let byte = self.buffer[0];
        self.consume(1);
        Ok(Some(byte))
    }

    /// Returns the bytes that have been read, from the start of the next line.
    pub(super) fn unconsumed(&self) -> &[u8] {
        &self.buffer[..self.filled]
    }

    pub(super) fn consume(&mut self, count: usize) {
        self.buffer.advance(count);
        (self.searched, self.filled) = (0, self.filled - count);
    }

    /// Handles a byte order mark and CR line ends. The first line ends at `end`.
    fn examine_first_line(&mut self, end: usize) -> io::Result<()> {
        let line = &self.buffer[..end];
        if matches!(
            line,
            [0xff, 0xfe, 1..=0xff, 0, ..] | [0xfe, 0xff, 0, 1..=0xff, ..] | [0xff, 0xfe, b'\n']
        ) {
            return Err(io::Error::other(
                "the input is UTF-16; convert it to UTF-8, or use --input raw or --delimiter for binary data",
            ));
        }
        // Text without any LF has CR line ends. Elsewhere a lone CR is data, as in a binary value.
        if !line.ends_with(b"\n")
            && (line.iter()).all(|byte| *byte >= b' ' || b"\t\r".contains(byte))
        {
            self.delimiter = Finder::new(b"\r");
        }
        if line.starts_with(UTF8_BOM) {
            self.consume(UTF8_BOM.len());
        }
        self.searched = 0;
        Ok(())
    }

    /// Waits for more input. Returns false if it had ended before.
    pub(super) fn read(&mut self) -> io::Result<bool> {
        if self.has_ended {
            return Ok(false);
        }
        if self.buffer.len() - self.filled < MIN_READ_BYTES {
            let mut larger = BytesMut::zeroed(BUFFER_BYTES.max(2 * self.filled));
            larger[..self.filled].copy_from_slice(&self.buffer[..self.filled]);
            self.buffer = larger;
        }
        match self.input.read(&mut self.buffer[self.filled..]) {
            Ok(count) => (self.filled, self.has_ended) = (self.filled + count, count == 0),
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read_all(input: impl Read, delimiter: Option<&str>) -> io::Result<Vec<Bytes>> {
        let (mut lines, mut all) = (Lines::new(input, delimiter.map(str::as_bytes)), Vec::new());
        loop {
            match lines.buffered()? {
                Some(line) => all.push(line),
                None if lines.read()? => {}
                None => return Ok(all),
            }
        }
    }

    /// Also checks that it does not matter where a read ends.
    fn split(input: &[u8], delimiter: Option<&str>) -> Vec<Bytes> {
        let whole = read_all(input, delimiter).unwrap();
        for at in 0..input.len() {
            let (first, second) = input.split_at(at);
            assert_eq!(
                read_all(Read::chain(first, second), delimiter).unwrap(),
                whole
            );
        }
        whole
    }

    #[test]
    fn lines_continue_in_the_next_buffer() {
        let lines = [7, BUFFER_BYTES - 9, 0, 3 * BUFFER_BYTES, 5].map(|len| "x".repeat(len));
        assert!(read_all(lines.join("\r\n").as_bytes(), None).unwrap() == lines);
    }

    #[test]
    fn all_line_ends_give_the_same_lines() {
        for input in ["a\n\nb\n", "a\r\n\r\nb\r\n", "a\r\rb\r", "\u{feff}a\n\r\nb"] {
            assert_eq!(split(input.as_bytes(), None), ["a", "", "b"], "{input:?}");
        }
        assert!(split(UTF8_BOM, None).is_empty());
    }

    #[test]
    fn other_bytes_are_kept() {
        assert_eq!(split(b"a\rb\n", None), ["a\rb"]);
        assert_eq!(split(b"\0\r\x01", None), ["\0\r\x01"]);
        assert_eq!(
            split("\u{feff}a\r\n".as_bytes(), Some("\n")),
            ["\u{feff}a\r"]
        );
        assert_eq!(split(b"a-b--c\n--", Some("--")), ["a-b", "c\n"]);
    }

    #[test]
    fn an_endless_line_is_rejected() {
        let error = read_all(io::repeat(b'a'), None).unwrap_err();
        assert!(error.to_string().contains("256 MiB"));
    }

    #[test]
    fn utf16_is_rejected() {
        let error = read_all(&b"\xff\xfea\0\n\0"[..], None).unwrap_err();
        assert!(error.to_string().contains("UTF-16"));
    }
}
