//! Finds the ID by which an output record matches its input record.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use bytes::Bytes;
use highwater_batches::Record;
use serde_json::value::RawValue;

/// Deeper levels of an ID are compared as they are written.
const MAX_DEPTH: usize = 16;

#[derive(Clone, PartialEq, Eq, Debug, serde::Deserialize)]
#[serde(try_from = "String")]
pub(super) enum Matcher {
    Key,
    Value,
    Header(String),
    /// A field of the value. Dots separate the names of nested fields.
    Json(String),
}

impl FromStr for Matcher {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.split_once(':') {
            None if text == "key" => Ok(Self::Key),
            None if text == "value" => Ok(Self::Value),
            Some(("header", name)) if !name.is_empty() => Ok(Self::Header(name.to_owned())),
            Some(("json", field)) if !field.is_empty() => Ok(Self::Json(field.to_owned())),
            _ => Err("expected key, value, header:NAME or json:FIELD"),
        }
    }
}

impl TryFrom<String> for Matcher {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl fmt::Display for Matcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key => f.write_str("key"),
            Self::Value => f.write_str("value"),
            Self::Header(name) => write!(f, "header:{name}"),
            Self::Json(field) => write!(f, "json:{field}"),
        }
    }
}

impl Matcher {
    /// Returns the record's ID, or `None` if it has none.
    pub(super) fn id(&self, record: &Record) -> Option<Bytes> {
        match self {
            Self::Key => record.key.clone(),
            Self::Value => record.value.clone(),
            Self::Header(name) => record
                .headers
                .iter()
                .rfind(|header| header.name == name.as_bytes())?
                .value
                .clone(),
            Self::Json(field) => {
                let document: &RawValue = serde_json::from_slice(record.value.as_ref()?).ok()?;
                let found = member(document, field)
                    .or_else(|| field.split('.').try_fold(document, member))?
                    .get();
                (found != "null").then(|| id_of(found).into())
            }
        }
    }
}

/// Returns true if a text has an ID as a whole word. A part of a time, a date or a decimal number does not count.
pub(super) fn mentions(text: &[u8], id: &[u8]) -> bool {
    let continues = |next: Option<&u8>, after: Option<&u8>| match next {
        Some(b':' | b'.' | b'-') => after.is_some_and(u8::is_ascii_digit),
        next => next.is_some_and(u8::is_ascii_alphanumeric),
    };
    !id.is_empty()
        && text.windows(id.len()).enumerate().any(|(at, word)| {
            let (mut left, mut right) = (text[..at].iter().rev(), text[at + id.len()..].iter());
            word == id
                && !continues(left.next(), left.next())
                && !continues(right.next(), right.next())
        })
}

/// Returns the members of a JSON object as they are written, because parsing them would round long numbers.
pub(super) fn members(json: &str) -> Option<BTreeMap<String, &RawValue>> {
    serde_json::from_str(json).ok()
}

fn member<'a>(object: &'a RawValue, name: &str) -> Option<&'a RawValue> {
    members(object.get())?.remove(name)
}

/// Returns a JSON value as an ID. A string loses its quotes, so that it matches a key, a header, or the same number.
pub(super) fn id_of(json: &str) -> String {
    serde_json::from_str(json).unwrap_or_else(|_| canonical(json, MAX_DEPTH))
}

/// Removes the differences between two libraries' texts for one value, and keeps every digit that counts.
fn canonical(json: &str, depth: usize) -> String {
    let inner = |value: &RawValue| canonical(value.get(), depth - 1);
    if depth == 0 {
        json.to_owned()
    } else if let Some(members) = members(json) {
        let members = Vec::from_iter(
            members
                .iter()
                .map(|(name, value)| format!("{}:{}", serde_json::json!(name), inner(value))),
        );
        format!("{{{}}}", members.join(","))
    } else if let Ok(elements) = serde_json::from_str::<Vec<&RawValue>>(json) {
        format!(
            "[{}]",
            Vec::from_iter(elements.into_iter().map(inner)).join(",")
        )
    } else if json.starts_with('"') || json.len() <= f64::DIGITS as usize {
        json.parse::<serde_json::Value>()
            .map_or_else(|_| json.to_owned(), |value| value.to_string())
    } else {
        json.to_owned()
    }
}

#[cfg(test)]
mod tests {
    use highwater_batches::Header;

    use super::*;

    #[test]
    fn an_id_is_mentioned_only_as_a_whole_word() {
        for text in ["17", "giving up on b'17'.", r#"{"id":17}"#, "17: failed"] {
            assert!(mentions(text.as_bytes(), b"17"), "{text}");
        }
        for text in ["", "170 117", "12:17:01", "2027-01-17", "17.5"] {
            assert!(!mentions(text.as_bytes(), b"17"), "{text}");
        }
    }

    #[test]
    fn an_id_keeps_its_digits_but_not_its_layout() {
        assert_eq!(
            id_of(r#"{"b": [1.50], "a": 23958446825181076829}"#),
            r#"{"a":23958446825181076829,"b":[1.5]}"#
        );
    }

    #[test]
    fn each_rule_finds_its_id() {
        let record = Record {
            key: Some("k".into()),
            value: Some(r#"{"order":{"id":7},"a.b":"dotted","none":null}"#.into()),
            headers: vec![Header {
                name: "id".into(),
                value: Some("h".into()),
            }],
            ..Record::default()
        };
        let id = |rule: &str| rule.parse::<Matcher>().unwrap().id(&record);
        let found = ["key", "header:id", "json:order.id", "json:a.b"].map(|rule| id(rule).unwrap());
        assert_eq!(found, ["k", "h", "7", "dotted"]);
        assert_eq!(
            ["header:x", "json:none", "json:order.id.x"].map(id),
            [None, None, None]
        );
        assert!("json:".parse::<Matcher>().is_err());
    }
}
