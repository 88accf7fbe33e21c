//! The JSON form of a record, which `consume` and `log dump` write and `produce` reads.

use std::borrow::Cow;
use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use bytes::Bytes;
use highwater_batches::{Header, Record};
use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

use crate::{text, time};

const OBJECT: &str = r#"a JSON object such as {"key":"k","value":"v"}"#;

const FIELDS: [&str; 10] = [
    "topic",
    "partition",
    "offset",
    "timestamp",
    "key",
    "key_base64",
    "value",
    "value_base64",
    "headers",
    "delivery_count",
];

/// Inserts `bytes` under `name`, or as base64 under `name_base64` if they are not UTF-8.
fn put(into: &mut Map<String, Value>, name: &str, bytes: Option<&[u8]>) {
    match bytes.map(|bytes| std::str::from_utf8(bytes).map_err(|_| bytes)) {
        None => into.insert(name.to_owned(), Value::Null),
        Some(Ok(text)) => into.insert(name.to_owned(), text.into()),
        Some(Err(bytes)) => into.insert(format!("{name}_base64"), STANDARD.encode(bytes).into()),
    };
}

/// Returns the JSON form of a record.
pub(crate) fn document(record: &Record) -> Map<String, Value> {
    let headers = record.headers.iter().map(|header| {
        let mut object = Map::new();
        put(&mut object, "name", Some(&header.name));
        put(&mut object, "value", header.value.as_deref());
        Value::from(object)
    });
    let mut object = Map::new();
    object.insert("offset".to_owned(), record.offset.into());
    object.insert("timestamp".to_owned(), record.timestamp.into());
    put(&mut object, "key", record.key.as_deref());
    put(&mut object, "value", record.value.as_deref());
    object.insert("headers".to_owned(), headers.collect());
    object
}

/// Returns true if `line` has the fields that `consume --output json` writes.
pub(crate) fn is_consume_output(line: &[u8]) -> bool {
    let object = serde_json::from_slice::<Map<String, Value>>(line).unwrap_or_default();
    ["topic", "partition", "offset", "timestamp", "headers"]
        .iter()
        .all(|field| object.contains_key(*field))
}

/// Parses a record, and returns it with its partition if it names one. `timestamp` is used if the record has none.
pub(crate) fn parse(json: Value, timestamp: i64) -> Result<(Record, Option<i32>), String> {
    let fields = Fields::deserialize(json).map_err(|_| format!("expected {OBJECT}"))?;
    fields.into_record(timestamp)
}

/// The members of a record's object. Unlike a [`Map`], they need no allocation for their names.
#[derive(Default)]
pub(crate) struct Fields {
    timestamp: Value,
    partition: Value,
    headers: Value,
    /// As text, and in base64.
    key: [Option<Value>; 2],
    value: [Option<Value>; 2],
    unknown: Option<String>,
}

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(FieldsVisitor)
    }
}

struct FieldsVisitor;

impl<'de> Visitor<'de> for FieldsVisitor {
    type Value = Fields;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(OBJECT)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Fields, A::Error> {
        #[derive(Deserialize)]
        struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

        let mut fields = Fields::default();
        while let Some(Name(name)) = map.next_key()? {
            match &*name {
                "timestamp" => fields.timestamp = map.next_value()?,
                "partition" => fields.partition = map.next_value()?,
                "headers" => fields.headers = map.next_value()?,
                "key" => fields.key[0] = Some(map.next_value()?),
                "key_base64" => fields.key[1] = Some(map.next_value()?),
                "value" => fields.value[0] = Some(map.next_value()?),
                "value_base64" => fields.value[1] = Some(map.next_value()?),
                other => {
                    map.next_value::<IgnoredAny>()?;
                    if !FIELDS.contains(&other) && !is_derived(other) {
                        fields.unknown.get_or_insert_with(|| other.to_owned());
                    }
                }
            }
        }
        Ok(fields)
    }
}

/// Returns true for a member that `consume` derives from the bytes. A copy keeps the bytes.
fn is_derived(name: &str) -> bool {
    matches!(
        name.split_once('_'),
        Some((
            "key" | "value",
            "decoded" | "error" | "format" | "type" | "schema_id" | "schema_guid"
        ))
    )
}

impl Fields {
    pub(crate) fn parse(json: &str) -> Result<Self, String> {
        serde_json::from_str(json).map_err(|error| match error.is_data() {
            true => format!("expected {OBJECT}"),
            false => format!("invalid JSON: {error} of the record"),
        })
    }

    /// As [`parse`].
    pub(crate) fn into_record(self, timestamp: i64) -> Result<(Record, Option<i32>), String> {
        check_fields(self.unknown.iter(), &FIELDS)?;
        let timestamp = match &self.timestamp {
            Value::Null => timestamp,
            Value::String(text) => {
                time::instant(text).map_err(|why| format!("\"timestamp\": {why}"))?
            }
            other => other
                .as_i64()
                .filter(|ms| *ms >= -1)
                .ok_or("\"timestamp\" must be whole milliseconds since the Unix epoch")?,
        };
        let partition = match self.partition {
            Value::Null => None,
            other => Some(
                other
                    .as_u64()
                    .and_then(|number| i32::try_from(number).ok())
                    .ok_or("\"partition\" must be a partition number")?,
            ),
        };
        let headers = match self.headers {
            Value::Null => Vec::new(),
            Value::Array(headers) => headers.into_iter().map(header).collect::<Result<_, _>>()?,
            Value::Object(headers) => {
                let headers = headers
                    .into_iter()
                    .map(|(name, value)| header(serde_json::json!({"name": name, "value": value})));
                headers.collect::<Result<_, _>>()?
            }
            _ => return Err("\"headers\" must be an array or an object".to_owned()),
        };
        let key = bytes("key", self.key)?.flatten();
        // A forgotten value must not delete the key from a compacted topic.
        let value = bytes("value", self.value)?
            .ok_or("\"value\" is missing; write \"value\":null for a tombstone")?;
        Ok((
            Record {
                offset: 0,
                timestamp,
                key,
                value,
                headers,
            },
            partition,
        ))
    }
}

fn check_fields<'a>(
    mut names: impl Iterator<Item = &'a String>,
    known: &[&str],
) -> Result<(), String> {
    match names.find(|field| !known.contains(&field.as_str())) {
        Some(field) => Err(format!(
            "unknown field \"{field}\" (known: {}){}",
            known.join(", "),
            text::suggest(field, known.iter().copied())
        )),
        None => Ok(()),
    }
}

fn header(json: Value) -> Result<Header, String> {
    let expected = r#"a header must look like {"name":"n","value":"v"}"#;
    let Value::Object(mut object) = json else {
        return Err(expected.to_owned());
    };
    // rpk calls a header's name its key.
    let (name, name_base64) = match object.contains_key("key") {
        true => ("key", "key_base64"),
        false => ("name", "name_base64"),
    };
    check_fields(object.keys(), &[name, name_base64, "value", "value_base64"])?;
    let mut take = |plain, base64| bytes(plain, [object.remove(plain), object.remove(base64)]);
    Ok(Header {
        name: take(name, name_base64)?.flatten().ok_or(expected)?,
        value: take("value", "value_base64")?.flatten(),
    })
}

/// The inverse of [`put`]. Returns `None` if the field is missing, and `Some(None)` if it is null.
fn bytes(name: &str, [text, base64]: [Option<Value>; 2]) -> Result<Option<Option<Bytes>>, String> {
    match (text, base64) {
        (None, None) => Ok(None),
        (Some(_), Some(_)) => Err(format!(
            "give either \"{name}\" or \"{name}_base64\", not both"
        )),
        (Some(Value::Null), None) | (None, Some(Value::Null)) => Ok(Some(None)),
        (Some(Value::String(text)), None) => Ok(Some(Some(text.into()))),
        (None, Some(Value::String(text))) => {
            match STANDARD_NO_PAD.decode(text.trim_end_matches('=')) {
                Ok(bytes) => Ok(Some(Some(bytes.into()))),
                Err(error) => Err(format!("\"{name}_base64\" is not valid base64: {error}")),
            }
        }
        // Serialising it again could reorder fields and round numbers.
        _ => Err(format!(
            "\"{name}\" must be a string or null; to store JSON, encode it as a string"
        )),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn records_survive_a_round_trip() {
        for bytes in [
            None,
            Some(&b""[..]),
            Some(b"a\r\n\0"),
            Some(b"\xff"),
            Some(b"\xff\xfe\xfd"),
        ] {
            let bytes = bytes.map(Bytes::from_static);
            let header = Header {
                name: bytes.clone().unwrap_or_default(),
                value: bytes.clone(),
            };
            let record = Record {
                offset: 0,
                timestamp: 5,
                key: bytes.clone(),
                value: bytes,
                headers: vec![header.clone(), header],
            };
            assert_eq!(parse(document(&record).into(), 9), Ok((record, None)));
        }
    }

    #[test]
    fn binary_data_is_padded_base64() {
        let record = Record {
            value: Some(Bytes::from_static(b"\xff\xfe")),
            ..Record::default()
        };
        assert_eq!(document(&record)["value_base64"], "//4=");
    }

    #[test]
    fn doubtful_records_are_rejected() {
        for (json, expected) in [
            (json!({"key": "k"}), "tombstone"),
            (json!({"vaule": "v"}), "did you mean 'value'"),
            (json!({"value": 1.10}), "must be a string"),
            (json!({"value": "a", "value_base64": "YQ=="}), "not both"),
            (json!({"value_base64": "!"}), "base64"),
            (json!({"value": "", "partition": -1}), "partition"),
            (json!({"value": "", "timestamp": 1.5}), "timestamp"),
            (json!({"value": "", "headers": ["a"]}), "header"),
        ] {
            let error = parse(json, 0).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
