//! The source of the input records: generated ones, or those of the user's file.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use highwater_batches::{Header, Record};
use highwater_testkit::quoted;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::Options;
use super::codec::Codec;
use super::matcher::{Matcher, members};
use super::options::Topic;
use crate::out::Failure;
use crate::{record_json, text, time};

pub(super) const COUNTER: &str = "{n}";

/// With `--ordered`, generated records have this many keys. A burst of input then has several records of one key.
const ORDERED_KEYS: u64 = 5;

/// The counter of records that must leave no gap in the other records' numbers begins here.
const FIRST_SPARE: u64 = 1_000_000_000;

/// Neither UTF-8, nor JSON, nor a frame with a schema ID.
const MALFORMED: &[u8] = b"\xff{\"malformed";

/// An input record, with its ID and the partition that its line names.
pub(super) type Item = (Bytes, Record, Option<i32>);

pub(super) struct Input {
    /// Empty for the file of a program that only produces.
    topic: String,
    /// The start of a generated ID.
    prefix: String,
    codec: Arc<Codec>,
    /// True if other inputs count in step with this one.
    has_siblings: bool,
    spares: u64,
    /// The user's lines, or none for generated records.
    lines: Vec<String>,
    is_endless: bool,
    is_ordered: bool,
    matcher: Matcher,
    taken: u64,
}

impl Input {
    /// Reads the user's file, if there is one, and checks that each record has an ID of its own.
    pub(super) fn open(
        options: &Options,
        topic: Option<&Topic>,
        codec: &Arc<Codec>,
    ) -> Result<Self, Failure> {
        let name = topic.map_or("", |(name, _)| name);
        let mut input = Self {
            topic: name.to_owned(),
            prefix: if options.join || options.inputs().next() == topic {
                "record"
            } else {
                name
            }
            .to_owned(),
            codec: Arc::clone(codec),
            has_siblings: options.reads.len() > 1,
            spares: 0,
            lines: Vec::new(),
            is_endless: true,
            is_ordered: options.ordered,
            matcher: topic.map_or_else(|| options.input_matcher(), |_| options.matcher(name)),
            taken: 0,
        };
        let path = match topic {
            Some(_) => options
                .details
                .get(name)
                .and_then(|details| details.input.as_ref()),
            None => options.input.as_ref(),
        };
        match path {
            Some(path) => input.read(path, topic)?,
            None => input.check_generated()?,
        }
        if options.is_lookup(name) && input.is_endless {
            return Err(Failure::Said(format!(
                "the lookup table {name} needs an input file without {COUNTER}"
            )));
        }
        Ok(input)
    }

    fn check_generated(&self) -> Result<(), Failure> {
        let rules = "without --input, records have a key, a header `id`, and the JSON fields id, key and number";
        self.item(0)
            .map_err(|why| Failure::Said(format!("{why}; {rules}")))?;
        if self.is_ordered
            && [Matcher::Key, Matcher::Json("key".to_owned())].contains(&self.matcher)
        {
            return Err(Failure::Said(
                "keys repeat with --ordered, so they cannot identify a record: use --match json:id"
                    .to_owned(),
            ));
        }
        Ok(())
    }

    fn read(&mut self, path: &Path, topic: Option<&Topic>) -> Result<(), Failure> {
        let content = text::read(path).map_err(Failure::Said)?;
        let numbers;
        (numbers, self.lines) = text::content_lines(&content)
            .map(|(number, line)| (number, line.to_owned()))
            .unzip::<_, _, Vec<_>, _>();
        if numbers.is_empty() {
            return Err(Failure::Said(format!("{} has no records", path.display())));
        }
        self.is_endless = topic.is_some() && self.lines.iter().any(|line| line.contains(COUNTER));
        let mut seen = BTreeMap::new();
        // Two rounds show an ID that lacks the counter.
        for (index, number) in (0..).zip(
            numbers
                .iter()
                .cycle()
                .take(numbers.len() * if self.is_endless { 2 } else { 1 }),
        ) {
            let invalid =
                |why: String| Failure::Said(format!("{}, line {number}: {why}", path.display()));
            let (id, _, partition) = self.item(index).map_err(invalid)?;
            if let (Some(partition), Some((topic, count))) = (partition, topic)
                && partition >= *count
            {
                return Err(invalid(format!(
                    "{topic} has no partition {partition}: give it more with --reads {topic}:PARTITIONS"
                )));
            }
            if let Some(first) = seen.insert(id.clone(), number) {
                let why = format!(
                    "the ID {} repeats that of line {first}: choose a unique field with --match, or put {COUNTER} into the ID",
                    quoted(&id)
                );
                return Err(invalid(why));
            }
        }
        Ok(())
    }

    /// Returns the number of records that are left, or `None` if there is no end.
    pub(super) fn remaining(&self) -> Option<u64> {
        (!self.is_endless).then(|| self.lines.len() as u64 - self.taken)
    }

    /// Returns the next record. An aborted record of a limited input comes again, so that all of the user's records are committed.
    pub(super) fn next(&mut self, is_aborted: bool) -> Option<Result<Item, String>> {
        if is_aborted && self.is_endless && self.has_siblings {
            return Some(self.spare());
        }
        let item = (self.remaining() != Some(0)).then(|| self.item(self.taken))?;
        self.taken += u64::from(self.is_endless || !is_aborted);
        Some(item)
    }

    fn spare(&mut self) -> Result<Item, String> {
        self.spares += 1;
        self.item(FIRST_SPARE + self.spares)
    }

    /// Returns a record whose value no program can parse. Its key and its headers are valid if the input has a counter.
    pub(super) fn malformed(&mut self) -> Result<Item, String> {
        let mut record = match self.is_endless {
            true => self.spare()?.1,
            false => Record {
                key: Some("malformed".into()),
                timestamp: time::now(),
                ..Record::default()
            },
        };
        record.value = Some(MALFORMED.into());
        Ok((
            self.codec
                .id(&self.topic, &record)
                .unwrap_or_else(|| MALFORMED.into()),
            record,
            None,
        ))
    }

    fn item(&self, index: u64) -> Result<Item, String> {
        let (mut record, partition) = match self
            .lines
            .get((index % self.lines.len().max(1) as u64) as usize)
        {
            Some(line) if self.is_endless => {
                parse(&line.replace(COUNTER, &(index + 1).to_string()))?
            }
            Some(line) => parse(line)?,
            None => (self.generate(index + 1), None),
        };
        self.codec.encode(&self.topic, &mut record)?;
        let id = self.codec.id(&self.topic, &record).ok_or_else(|| {
            format!(
                "the record has no {}: say what identifies it with --match",
                self.matcher
            )
        })?;
        Ok((id, record, partition))
    }

    fn generate(&self, number: u64) -> Record {
        let id = format!("{}-{number}", self.prefix);
        let key = if self.is_ordered {
            format!("key-{}", number % ORDERED_KEYS)
        } else {
            id.clone()
        };
        Record {
            offset: 0,
            timestamp: time::now(),
            value: Some(
                json!({"id": id, "key": key, "number": number})
                    .to_string()
                    .into(),
            ),
            key: Some(key.into()),
            headers: vec![Header {
                name: "id".into(),
                value: Some(id.into()),
            }],
        }
    }
}

/// Parses a record as `highwater produce` reads it, except that the key and the value may also be JSON, which stays as it is written.
/// Any other line is the value.
fn parse(line: &str) -> Result<(Record, Option<i32>), String> {
    serde_json::from_str::<&RawValue>(line).map_err(|error| {
        format!(
            "not JSON at column {}: each line must be one JSON value",
            error.column()
        )
    })?;
    let members = members(line).unwrap_or_default();
    let has = |fields: &[&str]| fields.iter().any(|field| members.contains_key(*field));
    let is_only_value = members.len() == 1;
    if !has(&["value", "value_base64"])
        || !(is_only_value || has(&["key", "key_base64", "headers", "partition"]))
    {
        return Ok((
            Record {
                timestamp: time::now(),
                value: Some(line.to_owned().into()),
                ..Record::default()
            },
            None,
        ));
    }
    let mut document = json!({});
    for (name, raw) in members {
        let is_json = matches!(&*name, "key" | "value") && !raw.get().starts_with(['"', 'n']);
        document[&name] = match is_json {
            true => raw.get().into(),
            false => raw
                .get()
                .parse::<Value>()
                .map_err(|error| format!("{name}: {error}"))?,
        };
    }
    record_json::parse(document, time::now()).map_err(|why| {
        format!(r#"{why}; to make the whole line the value, write {{"value": LINE}}"#)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_a_record_or_a_value() {
        let parsed = |line| parse(line).map(|(record, _)| (record.key, record.value.unwrap()));
        assert_eq!(
            parsed(r#"{"key":"k","value":"v"}"#),
            Ok((Some("k".into()), "v".into()))
        );
        assert_eq!(
            parsed(r#"{"key":"k","value":{"id": 1}}"#),
            Ok((Some("k".into()), r#"{"id": 1}"#.into()))
        );
        assert_eq!(
            parsed(r#"{"id": 1.10}"#),
            Ok((None, r#"{"id": 1.10}"#.into()))
        );
        assert!(parsed("order-1").is_err() && parsed(r#"{"key":"k","value":"v","x":1}"#).is_err());
        assert_eq!(
            parsed(r#"{"id":1,"value":2}"#),
            Ok((None, r#"{"id":1,"value":2}"#.into()))
        );
    }
}
