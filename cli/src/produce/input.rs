//! Reads the input of `produce` and turns it into records.

use std::fmt;
use std::io::{BufReader, IsTerminal, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use highwater_batches::{Header, Record};
use serde_json::Value;
use tokio::sync::mpsc;

use super::lines::{Lines, MAX_BYTES, check_size};
use super::schemas::Encoders;
use super::{Input, InputFormat};
use crate::out::{Failure, warn};
use crate::{record_json, schema, text, time};

/// How many records are read ahead of the broker.
const READ_AHEAD: usize = 10_000;

/// Where a record came from, for error messages.
#[derive(Clone, Debug)]
pub(super) struct Origin {
    source: Arc<str>,
    line: u64,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, line {}", self.source, self.line)
    }
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) record: Record,
    pub(super) partition: Option<i32>,
    pub(super) origin: Origin,
}

/// Records in input order. An error is the last item.
pub(super) type Entries = mpsc::Receiver<Result<Entry, String>>;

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
    let (sender, entries) = mpsc::channel(READ_AHEAD);
    let spawned = schema::spawn_encoding(move || {
        for path in paths {
            let source = if path == Path::new("-") {
                "standard input".into()
            } else {
                path.display().to_string().into()
            };
            let mut parser = Parser {
                input: &input,
                encoders: &encoders,
                sender: &sender,
                origin: Origin { source, line: 1 },
                has_warned_of_seconds: false,
            };
            if let Err(why) = parser.read(&path) {
                let _ = sender.blocking_send(Err(format!("{}: {why}", parser.origin)));
                return;
            }
        }
    });
    spawned.map_err(|error| Failure::Said(format!("cannot start to read the input: {error}")))?;
    Ok(entries)
}

struct Parser<'a> {
    input: &'a Input,
    encoders: &'a Encoders,
    sender: &'a mpsc::Sender<Result<Entry, String>>,
    origin: Origin,
    has_warned_of_seconds: bool,
}

impl Parser<'_> {
    fn read(&mut self, path: &Path) -> Result<(), String> {
        let file = BufReader::new(text::open(path).map_err(|error| error.to_string())?);
        if self.input.format == InputFormat::Raw {
            let mut value = Vec::new();
            file.take(MAX_BYTES as u64)
                .read_to_end(&mut value)
                .and_then(check_size)
                .map_err(|error| error.to_string())?;
            return self.emit(plain(None, value.into()), None);
        }
        let mut lines = Lines::new(file, self.input.delimiter.clone());
        while let Some(line) = lines.next().map_err(|error| error.to_string())? {
            match self.input.format {
                InputFormat::Json => self.json(&line, &mut lines)?,
                _ => self.line(line)?,
            }
            self.origin.line += 1;
        }
        Ok(())
    }

    fn line(&self, line: Bytes) -> Result<(), String> {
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
        let Some(separator) = &self.input.key_separator else {
            return self.emit(plain(None, line), None);
        };
        match line
            .windows(separator.len())
            .position(|window| window == separator)
        {
            Some(at) => self.emit(
                plain(Some(line.slice(..at)), line.slice(at + separator.len()..)),
                None,
            ),
            None if line.trim_ascii().is_empty() => Ok(()),
            None => Err(format!(
                "no key separator '{}' in '{}'",
                String::from_utf8_lossy(separator),
                String::from_utf8_lossy(&line[..line.len().min(80)])
            )),
        }
    }

    /// Parses the JSON value that starts on `line`: a record, or an array of records. It may continue on later lines, as jq prints it.
    fn json(
        &mut self,
        line: &[u8],
        lines: &mut Lines<impl std::io::BufRead>,
    ) -> Result<(), String> {
        if line.trim_ascii().is_empty() {
            return Ok(());
        }
        let (mut text, mut extra_lines, mut nesting) = (line.to_vec(), 0, Nesting::default());
        let mut is_open = nesting.is_open_after(line);
        while is_open && let Some(line) = lines.next().map_err(|error| error.to_string())? {
            is_open = nesting.is_open_after(&line);
            check_size(text.len() + line.len()).map_err(|error| error.to_string())?;
            text.push(b'\n');
            text.extend(line);
            extra_lines += 1;
        }
        let records = match serde_json::from_slice(&text) {
            Ok(Value::Array(records)) => records,
            Ok(record) => vec![record],
            Err(error) => {
                return Err(format!(
                    "invalid JSON: {error} of the value that starts here"
                ));
            }
        };
        let count = records.len();
        for (number, json) in (1..).zip(records) {
            let parsed = record_json::parse(json, time::now());
            let (record, partition) = parsed.map_err(|why| {
                if count > 1 {
                    format!("array element {number}: {why}")
                } else {
                    why
                }
            })?;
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
            self.emit(record, partition)?;
        }
        self.origin.line += extra_lines;
        Ok(())
    }

    /// Applies the options that affect every record, and queues the record.
    fn emit(&self, mut record: Record, partition: Option<i32>) -> Result<(), String> {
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
        if let Some(key) = &input.key {
            record.key = Some(key.clone().into());
        }
        record.timestamp = input.timestamp.unwrap_or(record.timestamp);
        let headers = input.header.iter().map(|(name, value)| Header {
            name: name.clone().into(),
            value: Some(value.clone().into()),
        });
        record.headers.extend(headers);
        self.encoders.encode(&mut record)?;
        let entry = Entry {
            record,
            partition,
            origin: self.origin.clone(),
        };
        self.sender
            .blocking_send(Ok(entry))
            .map_err(|_| "the producer has stopped".to_owned())
    }
}

fn plain(key: Option<Bytes>, value: Bytes) -> Record {
    Record {
        timestamp: time::now(),
        key,
        value: Some(value),
        ..Record::default()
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
