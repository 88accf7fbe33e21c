//! Builds an Avro value from JSON. It drops no field, and rounds no integer or decimal.

use std::cell::Cell;
use std::collections::{BTreeMap, HashMap};
use std::str::FromStr;

use apache_avro::schema::{RecordSchema, UnionSchema};
use apache_avro::types::Value;
use apache_avro::{Decimal, Schema};
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use serde_json::value::RawValue;

use super::document::DEFAULT;
use super::{Names, is_ambiguous, resolve, type_name};
use crate::schema::{check_depth, check_size, decimal};
use crate::text;

pub(super) fn read(names: &Names, schema: &Schema, json: &RawValue) -> Result<Value, String> {
    let reader = Reader {
        names,
        used_bytes: &Cell::new(0),
        depth: 0,
        is_default: false,
    };
    reader.value(schema, json.get())
}

#[derive(Clone, Copy)]
struct Reader<'a> {
    names: &'a Names,
    /// Nested defaults can make a value much larger than its JSON.
    used_bytes: &'a Cell<usize>,
    depth: usize,
    /// In a default, Avro writes bytes as Latin-1 text, and does not name a union's branch.
    is_default: bool,
}

impl Reader<'_> {
    fn value(mut self, schema: &Schema, json: &str) -> Result<Value, String> {
        self.depth += 1;
        check_depth(self.depth)?;
        self.used_bytes.update(|bytes| bytes + size_of::<Value>());
        check_size(self.used_bytes.get())?;
        match schema {
            Schema::Ref { .. } => self.value(resolve(self.names, schema)?, json),
            Schema::Record(record) => self.record(record, json),
            Schema::Union(union) => self.union(union, json),
            Schema::Array(array) => {
                let items: Vec<&RawValue> =
                    serde_json::from_str(json).map_err(|_| expected("an array", json))?;
                let items = items
                    .iter()
                    .map(|item| self.value(&array.items, item.get()));
                items.collect::<Result<_, _>>().map(Value::Array)
            }
            Schema::Map(map) => {
                let mut values = HashMap::new();
                for (name, json) in object(json)? {
                    let value = self
                        .value(&map.types, json.get())
                        .map_err(|why| format!("{name}: {why}"))?;
                    values.insert(name, value);
                }
                Ok(Value::Map(values))
            }
            Schema::Decimal(schema) => {
                let bytes = if self.is_default {
                    self.bytes(json).ok_or_else(|| expected("bytes", json))?
                } else {
                    decimal::fit(
                        json.trim_matches('"'),
                        schema.precision.get(),
                        schema.scale as i64,
                    )?
                };
                Decimal::new(bytes)
                    .map(Value::Decimal)
                    .map_err(|error| error.to_string())
            }
            _ => self
                .scalar(schema, json)
                .ok_or_else(|| expected(&describe(schema), json)),
        }
    }

    fn scalar(self, schema: &Schema, json: &str) -> Option<Value> {
        Some(match schema {
            Schema::Null if json == "null" => Value::Null,
            Schema::Boolean => Value::Boolean(json.parse().ok()?),
            Schema::Int => Value::Int(json.parse().ok()?),
            // JavaScript can write a large integer only as a string.
            Schema::Long => Value::Long(json.trim_matches('"').parse().ok()?),
            Schema::Float => Value::Float(float(json)?),
            Schema::Double => Value::Double(float(json)?),
            Schema::String => Value::String(serde_json::from_str(json).ok()?),
            Schema::Bytes => Value::Bytes(self.bytes(json)?),
            Schema::Fixed(fixed) => Value::Fixed(
                fixed.size,
                self.bytes(json).filter(|bytes| bytes.len() == fixed.size)?,
            ),
            Schema::Enum(schema) => {
                let symbol: String = serde_json::from_str(json).ok()?;
                Value::Enum(
                    schema.symbols.iter().position(|one| *one == symbol)? as u32,
                    symbol,
                )
            }
            _ => return None,
        })
    }

    fn bytes(self, json: &str) -> Option<Vec<u8>> {
        let text: String = serde_json::from_str(json).ok()?;
        if self.is_default {
            return text.chars().map(|c| u8::try_from(c).ok()).collect();
        }
        BASE64_STANDARD.decode(text).ok()
    }

    fn record(self, record: &RecordSchema, json: &str) -> Result<Value, String> {
        let given = object(json)?;
        let known = || record.fields.iter().map(|field| field.name.as_str());
        if let Some(name) = given.keys().find(|name| known().all(|one| one != *name)) {
            return Err(format!(
                "unknown field \"{name}\"{}",
                text::suggest(name, known())
            ));
        }
        let mut values = Vec::new();
        for field in &record.fields {
            let value = match (given.get(&field.name), field.custom_attributes.get(DEFAULT)) {
                (Some(json), _) => self.value(&field.schema, json.get()),
                (None, Some(default)) => {
                    let (reader, json) = (
                        Self {
                            is_default: true,
                            ..self
                        },
                        default.to_string(),
                    );
                    self.used_bytes.update(|bytes| bytes + json.len());
                    reader.value(&field.schema, &json)
                }
                (None, None) => Err("the field is missing, and has no default".to_owned()),
            };
            values.push((
                field.name.clone(),
                value.map_err(|why| format!("{}: {why}", field.name))?,
            ));
        }
        Ok(Value::Record(values))
    }

    fn union(self, union: &UnionSchema, json: &str) -> Result<Value, String> {
        let branches = union.variants();
        let read = |index: usize, json: &str| {
            self.value(&branches[index], json)
                .map(|value| Value::Union(index as u32, value.into()))
        };
        let mut error = None;
        if json == "null" || self.is_default || !is_ambiguous(union) {
            let can_match =
                |index: &usize| matches!(branches[*index], Schema::Null) == (json == "null");
            for index in (0..branches.len()).filter(can_match) {
                match read(index, json) {
                    Ok(value) => return Ok(value),
                    Err(why) => error = Some(why),
                }
            }
        }
        let names = Vec::from_iter(branches.iter().map(type_name));
        if let [(name, json)] = &Vec::from_iter(object(json).unwrap_or_default())[..]
            && let Some(index) = names.iter().position(|one| one == name)
        {
            return read(index, json.get());
        }
        let form = format!("{{\"TYPE\":VALUE}} with one of {}", names.join(", "));
        Err(error.unwrap_or_else(|| expected(&form, json)))
    }
}

fn object(json: &str) -> Result<BTreeMap<String, &RawValue>, String> {
    serde_json::from_str(json).map_err(|_| expected("an object", json))
}

fn float<T: FromStr + Into<f64> + Copy>(json: &str) -> Option<T> {
    match json.trim_matches('"') {
        name @ ("NaN" | "Infinity" | "-Infinity") => name.parse().ok(),
        _ => json
            .parse()
            .ok()
            .filter(|number: &T| (*number).into().is_finite()),
    }
}

fn describe(schema: &Schema) -> String {
    match schema {
        Schema::Bytes => "base64".to_owned(),
        Schema::Fixed(fixed) => format!("{} bytes in base64", fixed.size),
        Schema::Enum(schema) => format!("one of {}", schema.symbols.join(", ")),
        other => type_name(other),
    }
}

fn expected(what: &str, json: &str) -> String {
    format!("expected {what}, found {json:.60}")
}
