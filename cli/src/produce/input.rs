//! Reads the input of `produce` and turns it into records.

use std::io::{IsTerminal, Read};
use std::path::{Path, PathBuf};

use bytes::{Buf, Bytes};
use highwater_batches::{Header, Record};
use memchr::memmem::Finder;
use serde_json::value::RawValue;

use super::lines::{Lines, MAX_BYTES, check_size};
use super::read_ahead::{self, Entries, Entry, Origin, Writer};
use super::schemas::Encoders;
use super::{Input, InputFormat, json_array};
use crate::out::{Failure, warn};
use crate::record_json::{self, Fields};
use crate::{schema, text, time};

/// Returns the files to read, after checking that they exist. Standard input is `-`.
pub(super) fn open(input: &Input) -> Result<Vec<PathBuf>, Failure> {
    for path in input.file.iter().filter(|path| *path != Path::new("-")) {
        std::fs::metadata(path)
            .map_err(|error| Failure::Said(format!("cannot read {}: {error}", path.display())))?;
    }
    Ok(if input.file.is_empty() {
        vec!["-".into()]
    } else {
        input.file.clone()
    })
}

/// Starts to read on a separate thread, because a read from a terminal or a pipe blocks.
pub(super) fn read(
    input: Input,
    paths: Vec<PathBuf>,
    encoders: Encoders,
) -> Result<Entries, Failure> {
    if input.file.is_empty() && input.format == InputFormat::Lines && std::io::stdin().is_terminal()
    {
        eprintln!("Type one record per line. Press Ctrl-D to finish.");
    }
    let (writer, entries) = read_ahead::channel();
    let spawned = schema::spawn_encoding(move || {
        let mut parser = Parser::new(&input, &encoders, writer);
        let outcome = paths.iter().try_for_each(|path| {
            let read = parser.read(path);
            read.map_err(|why| format!("{}: {why}", parser.origin))
        });
        parser.writer.finish(outcome);
    });
    spawned.map_err(|error| Failure::Said(format!("cannot start to read the input: {error}")))?;
    Ok(entries)
}

type InputLines = Lines<Box<dyn Read + Send>>;

struct Parser<'a> {
    input: &'a Input,
    encoders: &'a Encoders,
    writer: Writer,
    key_separator: Option<Finder<'a>>,
    /// What `--key` and `--header` give to every record.
    key: Option<Bytes>,
    headers: Vec<Header>,
    origin: Origin,
    /// The time of the last read, which is the default timestamp.
    now: i64,
    has_warned_of_seconds: bool,
}

impl<'a> Parser<'a> {
    fn new(input: &'a Input, encoders: &'a Encoders, writer: Writer) -> Self {
        let headers = input.header.iter().map(|(name, value)| Header {
            name: name.clone().into(),
            value: Some(value.clone().into()),
        });
        Self {
            input,
            encoders,
            writer,
            key_separator: input.key_separator.as_ref().map(Finder::new),
            key: input.key.clone().map(Bytes::from),
            headers: headers.collect(),
            origin: Origin {
                source: "",
                line: 1,
            },
            now: 0,
            has_warned_of_seconds: false,
        }
    }

    fn read(&mut self, path: &Path) -> Result<(), String> {
        // Opening a named pipe blocks.
        self.writer.flush()?;
        let source = match path == Path::new("-") {
            true => "standard input",
            false => path.display().to_string().leak(),
        };
        self.origin = Origin { source, line: 1 };
        let file = text::open(path).map_err(|error| error.to_string())?;
        if self.input.format == InputFormat::Raw {
            let mut value = Vec::new();
            file.take(MAX_BYTES as u64)
                .read_to_end(&mut value)
                .and_then(check_size)
                .map_err(|error| error.to_string())?;
            self.now = time::now();
            return self.emit_plain(None, value.into());
        }
        let mut lines = Lines::new(file, self.input.delimiter.as_deref());
        loop {
            while self.input.format == InputFormat::Json && self.is_array_next(&mut lines)? {
                self.origin.line += json_array::read(&mut lines, |json| {
                    self.now = time::now();
                    self.emit_json(Fields::parse(json)?)
                })?;
            }
            let Some(line) = self.next_line(&mut lines)? else {
                return Ok(());
            };
            match self.input.format {
                InputFormat::Json => self.json(&line, &mut lines)?,
                _ => self.line(line)?,
            }
            self.origin.line += 1;
            if self.input.format == InputFormat::Json {
                let used = self.json_lines(lines.unconsumed())?;
                lines.consume(used);
            }
        }
    }

    fn is_array_next(&mut self, lines: &mut InputLines) -> Result<bool, String> {
        loop {
            if let Some(byte) = lines.peek().map_err(|error| error.to_string())? {
                return Ok(byte == b'[');
            } else if !self.wait_for_input(lines)? {
                return Ok(false);
            }
        }
    }

    /// Returns false at the end of the input.
    fn wait_for_input(&mut self, lines: &mut InputLines) -> Result<bool, String> {
        self.writer.flush()?;
        let has_more = lines.read().map_err(|error| error.to_string())?;
        self.now = time::now();
        Ok(has_more)
    }

    fn next_line(&mut self, lines: &mut InputLines) -> Result<Option<Bytes>, String> {
        loop {
            if let Some(line) = lines.buffered().map_err(|error| error.to_string())? {
                return Ok(Some(line));
            }
            if !self.wait_for_input(lines)? {
                return Ok(None);
            }
        }
    }

    fn line(&mut self, mut line: Bytes) -> Result<(), String> {
        if self.origin.line == 1 && record_json::is_consume_output(&line) {
            warn(
                "the input looks like the output of `consume -o json`, and each line is stored as a value; use --input json to copy the records",
            );
        }
        // A blank line is not JSON, but an option can make it a tombstone.
        let may_be_null = self.input.tombstone
            || self
                .input
                .null_marker
                .as_ref()
                .is_some_and(|marker| line == marker);
        if self.encoders.encodes_values() && !may_be_null && line.trim_ascii().is_empty() {
            return Ok(());
        }
        let Some(finder) = &self.key_separator else {
            return self.emit_plain(None, line);
        };
        let separator = finder.needle();
        match finder.find(&line) {
            Some(at) => {
                let key = line.split_to(at);
                line.advance(separator.len());
                self.emit_plain(Some(key), line)
            }
            None if line.trim_ascii().is_empty() => Ok(()),
            None => Err(format!(
                "no key separator '{}' in '{}'",
                String::from_utf8_lossy(separator),
                String::from_utf8_lossy(&line[..line.len().min(80)])
            )),
        }
    }

    /// Parses lines for as long as each is one whole record, and returns their length. Most lines are, and a parser for each would
    /// allocate its buffer for escapes again.
    fn json_lines(&mut self, text: &[u8]) -> Result<usize, String> {
        let mut records = serde_json::Deserializer::from_slice(text).into_iter();
        let mut used = 0;
        while let Some(Ok(fields)) = records.next() {
            let end = records.byte_offset();
            let is_one_line = memchr::memchr(b'\n', &text[used..end]).is_none();
            used = match text[end..] {
                [b'\n', ..] if is_one_line => end + 1,
                [b'\r', b'\n', ..] if is_one_line => end + 2,
                _ => break,
            };
            self.emit_json(fields)?;
            self.origin.line += 1;
        }
        Ok(used)
    }

    /// Parses the record that starts on `line`. It may continue on later lines, as jq prints it.
    fn json(&mut self, line: &[u8], lines: &mut InputLines) -> Result<(), String> {
        if line.trim_ascii().is_empty() {
            return Ok(());
        }
        // A record that is longer than a read arrives here, and must not be copied.
        if let Ok(fields) = serde_json::from_slice(line) {
            return self.emit_json(fields);
        }
        let (mut text, mut extra_lines, mut nesting) = (line.to_vec(), 0, Nesting::default());
        let mut is_open = nesting.is_open_after(line);
        while is_open && let Some(line) = self.next_line(lines)? {
            is_open = nesting.is_open_after(&line);
            check_size(text.len() + line.len()).map_err(|error| error.to_string())?;
            text.push(b'\n');
            text.extend_from_slice(&line);
            extra_lines += 1;
        }
        let invalid = |error| format!("invalid JSON: {error} of the value that starts here");
        let json: &RawValue = serde_json::from_slice(&text).map_err(invalid)?;
        self.emit_json(Fields::parse(json.get())?)?;
        self.origin.line += extra_lines;
        Ok(())
    }

    fn emit_json(&mut self, fields: Fields) -> Result<(), String> {
        let (record, partition) = fields.into_record(self.now)?;
        // Only a warning, because a copy must keep whatever timestamp the source has.
        if time::SECONDS_LIKE.contains(&record.timestamp)
            && !std::mem::replace(&mut self.has_warned_of_seconds, true)
        {
            warn(&format!(
                "{}: timestamp {} is read as milliseconds, which is {}; retention may delete the record at once",
                self.origin,
                record.timestamp,
                time::moment(record.timestamp)
            ));
        }
        self.emit(record, partition)
    }

    fn emit_plain(&mut self, key: Option<Bytes>, value: Bytes) -> Result<(), String> {
        let record = Record {
            offset: 0,
            timestamp: self.now,
            key,
            value: Some(value),
            headers: Vec::new(),
        };
        self.emit(record, None)
    }

    /// Applies the options that affect every record, and queues the record.
    fn emit(&mut self, mut record: Record, partition: Option<i32>) -> Result<(), String> {
        let input = self.input;
        let is_marker = |bytes: &Bytes| {
            input
                .null_marker
                .as_ref()
                .is_some_and(|marker| bytes == marker)
        };
        record.key.take_if(|key| is_marker(key));
        record
            .value
            .take_if(|value| is_marker(value) || (input.tombstone && value.is_empty()));
        if self.key.is_some() {
            record.key.clone_from(&self.key);
        }
        record.timestamp = input.timestamp.unwrap_or(record.timestamp);
        record.headers.extend_from_slice(&self.headers);
        self.encoders.encode(&mut record)?;
        self.writer.push(Entry {
            record,
            partition,
            origin: self.origin,
        })
    }
}

/// Counts open brackets, to find the last line of a JSON value without parsing it again after every line.
#[derive(Default)]
struct Nesting(i64);

impl Nesting {
    fn is_open_after(&mut self, line: &[u8]) -> bool {
        let (mut bytes, mut is_in_string) = (line.iter(), false);
        while let Some(byte) = bytes.next() {
            match (is_in_string, byte) {
                (true, b'\\') => _ = bytes.next(),
                (_, b'"') => is_in_string = !is_in_string,
                (false, b'{' | b'[') => self.0 += 1,
                (false, b'}' | b']') => self.0 -= 1,
                _ => {}
            }
        }
        // A string cannot span lines, so that is an error to report at once.
        self.0 > 0 && !is_in_string
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_in_strings_do_not_count() {
        let mut nesting = Nesting::default();
        assert!(nesting.is_open_after(br#"{"a": "}\"}", "b": ["#));
        assert!(!nesting.is_open_after(br#""{"]}"#));
    }
}
