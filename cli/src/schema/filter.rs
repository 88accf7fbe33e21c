//! Selects records by a field of their JSON, as in `customer.id = 7`.

use std::cmp::Ordering;
use std::collections::BTreeMap;

use bigdecimal::BigDecimal;
use highwater_batches::Record;
use jiff::Timestamp;
use regex_lite::Regex;
use serde_json::value::RawValue;

use super::{Part, Parts, decimal};

/// A name in a path. It needs quotes if it has a dot, a space or an operator.
const NAME: &str = r#""[^"]*"|[^."\s=!<>]+"#;

/// Limits the recursion, which descends into arrays too.
const MAX_LEVELS: usize = 100;

#[derive(Clone, Debug)]
pub(crate) struct Filter {
    /// The path as the user wrote it.
    field: String,
    pub(crate) part: Part,
    path: Vec<String>,
    operator: String,
    text: String,
    /// Set unless the text was quoted, or is no number.
    number: Option<BigDecimal>,
    instant: Option<Timestamp>,
    is_quoted: bool,
}

impl Filter {
    pub(crate) fn parse(condition: &str) -> Result<Self, String> {
        let regex = |pattern: &str| Regex::new(pattern).expect("the pattern is valid");
        let whole = regex(&format!(
            r#"^\.?((?:{NAME})(?:\.(?:{NAME}))*)\s*(==?|!=|<=?|>=?)\s*("[^"]*"|'[^']*'|[^\s"'=<>]\S*)$"#
        ));
        let parts = whole.captures(condition.trim()).ok_or(
            "write one condition, such as customer.id = 7 or name != \"Ann Lee\"; the operators are = != < <= > >=",
        )?;
        let names = regex(NAME);
        let mut path = Vec::from_iter(
            names
                .find_iter(&parts[1])
                .map(|name| name.as_str().trim_matches('"').to_owned()),
        );
        let part = match &*path[0] {
            "@key" => Part::Key,
            _ => Part::Value,
        };
        if ["@key", "@value"].contains(&&*path[0]) {
            path.remove(0);
        }
        let (literal, is_quoted) = (&parts[3], parts[3].starts_with(['"', '\'']));
        Ok(Self {
            field: parts[1].to_owned(),
            part,
            path,
            operator: parts[2].to_owned(),
            text: if is_quoted {
                &literal[1..literal.len() - 1]
            } else {
                literal
            }
            .to_owned(),
            number: decimal::parse(literal).ok(),
            instant: literal.parse().ok(),
            is_quoted,
        })
    }

    /// Returns `None` if the record lacks the field, or has it with another type. A part without a schema is read as JSON, or else as one string.
    pub(crate) fn matches(&self, record: &Record, parts: &Parts) -> Option<bool> {
        let text = match parts.0.iter().find(|(part, _)| *part == self.part) {
            Some((_, decoded)) => &decoded.as_ref().ok()?.json,
            None => self
                .part
                .of(record)
                .map_or(Some("null"), |bytes| str::from_utf8(bytes).ok())?,
        };
        match serde_json::from_str(text) {
            Ok(json) => self.search(json, &self.path, 0),
            Err(_) if self.path.is_empty() => {
                self.accepts(self.compare_text(text), self.text == "null")
            }
            Err(_) => None,
        }
    }

    /// Returns the warning for a search in which [`Self::matches`] has always returned `None`.
    pub(crate) fn never_seen(&self) -> String {
        format!(
            "no record that was read has a field {} that can be compared with {}; check how the records look as JSON",
            self.field, self.text
        )
    }

    fn search(&self, json: &RawValue, path: &[String], depth: usize) -> Option<bool> {
        let text = Some(json.get()).filter(|_| depth < MAX_LEVELS)?;
        if text.starts_with('[') {
            let items: Vec<&RawValue> = serde_json::from_str(text).ok()?;
            return match path.first().and_then(|name| name.parse::<usize>().ok()) {
                Some(index) => self.search(items.get(index)?, &path[1..], depth + 1),
                None => items
                    .iter()
                    .filter_map(|item| self.search(item, path, depth + 1))
                    .max(),
            };
        }
        let Some((name, rest)) = path.split_first() else {
            // An object equals nothing, but it is not null.
            let is_null = text == "null" || self.text == "null";
            return self
                .accepts(self.compare(text), is_null)
                .filter(|_| is_null || !text.starts_with('{'));
        };
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(text).ok()?;
        self.search(members.get(name)?, rest, depth + 1)
    }

    fn compare(&self, json: &str) -> Option<Ordering> {
        match (serde_json::from_str::<String>(json), &self.number) {
            (Ok(text), _) => self.compare_text(&text),
            (Err(_), Some(number)) => Some(decimal::parse(json).ok()?.cmp(number)),
            (Err(_), None) if self.is_quoted => None,
            (Err(_), None) if json == self.text => Some(Ordering::Equal),
            (Err(_), None) => Some(json.parse::<bool>().ok()?.cmp(&self.text.parse().ok()?)),
        }
    }

    /// Decimals and the 64-bit integers of Protobuf are strings, so a string can be a number too.
    fn compare_text(&self, text: &str) -> Option<Ordering> {
        match (
            &self.number,
            self.instant
                .and_then(|instant| Some((instant, text.parse::<Timestamp>().ok()?))),
        ) {
            (Some(number), _) => Some(decimal::parse(text).ok()?.cmp(number)),
            (_, Some((instant, own))) => Some(own.cmp(&instant)),
            _ => (self.is_quoted || self.text != "null").then(|| text.cmp(&self.text)),
        }
    }

    /// Values of different types are unequal, and have no order. `is_null` is true if either is null, which is no sign of a mistake.
    fn accepts(&self, order: Option<Ordering>, is_null: bool) -> Option<bool> {
        Some(match (&*self.operator, order) {
            ("!=", order) => order != Some(Ordering::Equal),
            (_, None) => return is_null.then_some(false),
            (operator, Some(Ordering::Less)) => operator.contains('<'),
            (operator, Some(Ordering::Equal)) => operator.contains('='),
            (operator, Some(Ordering::Greater)) => operator.contains('>'),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_condition_compares_exactly() {
        let value = r#"{"customer": {"id": 7, "name": "Zo\u00eb B", "vip": true}, "id": "9007199254740993", "price": 12.50, "a.b": null,
            "items": [{"sku": "a"}, {"sku": "b"}], "day": "2026-12-17", "at": "2026-12-17T09:00:00.500Z"}"#;
        let record = Record {
            key: Some("k-1".into()),
            value: Some(value.into()),
            ..Record::default()
        };
        for (condition, expected) in [
            ("customer.id = 7", Some(true)),
            ("customer.id==7.0", Some(true)),
            ("customer.id = '7'", None),
            ("customer.id > 2026-12-01", None),
            ("at > 2026-12-17T10:00:00+01:00", Some(true)),
            ("customer.id != x", Some(true)),
            ("customer.name = \"Zoë B\"", Some(true)),
            ("customer.vip = true", Some(true)),
            ("customer != null", Some(true)),
            ("id = 9007199254740992", Some(false)),
            ("id > 9007199254740992", Some(true)),
            ("price <= 12.5", Some(true)),
            ("price < 12.5", Some(false)),
            ("\"a.b\" = null", Some(true)),
            ("items.sku = b", Some(true)),
            ("items.0.sku = b", Some(false)),
            ("day >= 2026-12-01", Some(true)),
            ("@key = k-1", Some(true)),
            ("@key.id = 1", None),
            ("customer.di != 7", None),
            ("customer = 7", None),
        ] {
            assert_eq!(
                Filter::parse(condition)
                    .unwrap()
                    .matches(&record, &Parts::default()),
                expected,
                "{condition}"
            );
        }
    }

    #[test]
    fn a_doubtful_condition_is_rejected() {
        for condition in [
            "",
            "id",
            "id =",
            "= 7",
            "id => 7",
            "id <> 7",
            "a = 1 and b = 2",
            "a..b = 1",
            "a = \"x",
        ] {
            assert!(Filter::parse(condition).is_err(), "{condition}");
        }
    }
}
