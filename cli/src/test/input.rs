//! The source of the input records: generated ones, or those of the user's file.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_batches::{Header, Record};
use highwater_testkit::quoted;
use serde_json::{Value, json};

use super::Options;
use super::matcher::Matcher;
use crate::out::Failure;
use crate::{record_json, text, time};

const COUNTER: &str = "{n}";

/// With `--ordered`, generated records have this many keys. A burst of input then has several records of one key.
const ORDERED_KEYS: u64 = 5;

/// An input record, with its ID and the partition that its line names.
pub(super) type Item = (Bytes, Record, Option<i32>);

#[derive(Debug)]
pub(super) struct Input {
    /// The user's lines, or none for generated records.
    lines: Vec<String>,
    is_endless: bool,
    is_ordered: bool,
    matcher: Matcher,
    taken: u64,
}

impl Input {
    /// Reads the user's file, if there is one, and checks that each record has an ID of its own.
    pub(super) fn open(options: &Options) -> Result<Self, Failure> {
        let mut input = Self {
            lines: Vec::new(),
            is_endless: true,
            is_ordered: options.ordered,
            matcher: options.input_matcher(),
            taken: 0,
        };
        let Some(path) = &options.input else {
            if options.reads.is_some() {
                let rules = "generated records have a key, a header `id`, and the JSON fields id, key and number";
                let repeats = options.ordered
                    && [Matcher::Key, Matcher::Json("key".to_owned())].contains(&input.matcher);
                input
                    .item(0)
                    .map_err(|why| Failure::Said(format!("{why}; {rules}")))?;
                if repeats {
                    return Err(Failure::Said("keys repeat with --ordered, so they cannot identify a record: use --match json:id".to_owned()));
                }
            }
            return Ok(input);
        };
        let content = text::read(path).map_err(Failure::Said)?;
        let numbers;
        (numbers, input.lines) = text::content_lines(&content)
            .map(|(number, line)| (number, line.to_owned()))
            .unzip::<_, _, Vec<_>, _>();
        if numbers.is_empty() {
            return Err(Failure::Said(format!("{} has no records", path.display())));
        }
        input.is_endless =
            options.reads.is_some() && input.lines.iter().any(|line| line.contains(COUNTER));
        let mut seen = BTreeMap::new();
        // Two rounds show an ID that lacks the counter.
        for (index, number) in (0..).zip(
            numbers
                .iter()
                .cycle()
                .take(numbers.len() * if input.is_endless { 2 } else { 1 }),
        ) {
            let invalid =
                |why: String| Failure::Said(format!("{}, line {number}: {why}", path.display()));
            let (id, _, partition) = input.item(index).map_err(invalid)?;
            if let (Some(partition), Some((topic, count))) = (partition, &options.reads)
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
        Ok(input)
    }

    /// Returns the number of records that are left, or `None` if there is no end.
    pub(super) fn remaining(&self) -> Option<u64> {
        (!self.is_endless).then(|| self.lines.len() as u64 - self.taken)
    }

    /// Returns the next record. An aborted record of a limited input comes again, so that all of the user's records are committed.
    pub(super) fn next(&mut self, is_aborted: bool) -> Option<Result<Item, String>> {
        let item = (self.remaining() != Some(0)).then(|| self.item(self.taken))?;
        self.taken += u64::from(self.is_endless || !is_aborted);
        Some(item)
    }

    fn item(&self, index: u64) -> Result<Item, String> {
        let (record, partition) = match self
            .lines
            .get((index % self.lines.len().max(1) as u64) as usize)
        {
            Some(line) if self.is_endless => {
                parse(&line.replace(COUNTER, &(index + 1).to_string()))?
            }
            Some(line) => parse(line)?,
            None => (self.generate(index + 1), None),
        };
        let id = self.matcher.id(&record).ok_or_else(|| {
            format!(
                "the record has no {}: say what identifies it with --match",
                self.matcher
            )
        })?;
        Ok((id, record, partition))
    }

    fn generate(&self, number: u64) -> Record {
        let id = format!("record-{number}");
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

/// Parses a record as `highwater produce` reads it, except that the value may also be JSON. Any other line is the value.
fn parse(line: &str) -> Result<(Record, Option<i32>), String> {
    let mut document: Value = serde_json::from_str(line).map_err(|error| {
        format!(
            "not JSON at column {}: each line must be one JSON value",
            error.column()
        )
    })?;
    let has = |fields: &[&str]| fields.iter().any(|field| document.get(field).is_some());
    let is_only_value = document.as_object().is_some_and(|fields| fields.len() == 1);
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
    if let Some(value) = document
        .get_mut("value")
        .filter(|value| !value.is_string() && !value.is_null())
    {
        *value = value.to_string().into();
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
            Ok((Some("k".into()), r#"{"id":1}"#.into()))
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
