//! Splits a byte stream into lines.

use std::collections::VecDeque;
use std::io::{self, BufRead, Read as _};

use bytes::Bytes;

const UTF8_BOM: &[u8] = b"\xef\xbb\xbf";

/// Limits what is read before a record is complete. In base64, the largest request that brokers accept by default has 134 MiB.
pub(super) const MAX_BYTES: usize = 256 << 20;

pub(super) fn check_size(bytes: usize) -> io::Result<()> {
    if bytes >= MAX_BYTES {
        let limit = MAX_BYTES >> 20;
        return Err(io::Error::other(format!(
            "a line, a JSON value or a raw record must be under {limit} MiB; check --input and --delimiter, or split a JSON array with jq -c '.[]'"
        )));
    }
    Ok(())
}

/// The lines of an input, without their line ends.
pub(super) struct Lines<R> {
    input: R,
    /// With an explicit delimiter, no other byte is removed.
    delimiter: Option<Bytes>,
    is_first: bool,
    /// The remaining lines of an input whose lines end with CR.
    pending: VecDeque<Bytes>,
}

impl<R: BufRead> Lines<R> {
    pub(super) fn new(input: R, delimiter: Option<Bytes>) -> Self {
        Self {
            input,
            delimiter,
            is_first: true,
            pending: VecDeque::new(),
        }
    }

    pub(super) fn next(&mut self) -> io::Result<Option<Bytes>> {
        if let Some(line) = self.pending.pop_front() {
            return Ok(Some(line));
        }
        let delimiter = self.delimiter.as_deref().unwrap_or(b"\n");
        let mut line = Vec::new();
        let mut input = (&mut self.input).take(MAX_BYTES as u64);
        while input.read_until(delimiter[delimiter.len() - 1], &mut line)? > 0
            && !line.ends_with(delimiter)
        {}
        check_size(line.len())?;
        let is_first = std::mem::take(&mut self.is_first) && self.delimiter.is_none();
        if is_first && line.starts_with(UTF8_BOM) {
            line.drain(..UTF8_BOM.len());
        }
        if line.is_empty() {
            return Ok(None);
        }
        if is_first
            && matches!(
                line[..],
                [0xff, 0xfe, 1..=0xff, 0, ..] | [0xfe, 0xff, 0, 1..=0xff, ..] | [0xff, 0xfe, b'\n']
            )
        {
            return Err(io::Error::other(
                "the input is UTF-16; convert it to UTF-8, or use --input raw or --delimiter for binary data",
            ));
        }
        if line.ends_with(delimiter) {
            line.truncate(line.len() - delimiter.len());
        } else if is_first
            && line
                .iter()
                .all(|byte| *byte >= b' ' || b"\t\r".contains(byte))
        {
            // Text without any LF has CR line ends. Elsewhere a lone CR is data, as in a binary value.
            line.pop_if(|last| *last == b'\r');
            self.pending = line
                .split(|byte| *byte == b'\r')
                .map(Bytes::copy_from_slice)
                .collect();
            return Ok(self.pending.pop_front());
        }
        if self.delimiter.is_none() {
            line.pop_if(|last| *last == b'\r');
        }
        Ok(Some(line.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(input: &[u8], delimiter: Option<&'static str>) -> Vec<Bytes> {
        let mut lines = Lines::new(input, delimiter.map(Bytes::from));
        std::iter::from_fn(|| lines.next().unwrap()).collect()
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
        let mut lines = Lines::new(io::BufReader::new(io::repeat(b'a')), None);
        assert!(lines.next().unwrap_err().to_string().contains("256 MiB"));
    }

    #[test]
    fn utf16_is_rejected() {
        let error = Lines::new(&b"\xff\xfea\0\n\0"[..], None)
            .next()
            .unwrap_err();
        assert!(error.to_string().contains("UTF-16"));
    }
}
