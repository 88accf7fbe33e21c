//! Reads Avro data, and writes it as JSON with its fields in the schema's order.
//!
//! The library's reader would fail a whole record for one string that is not UTF-8, and allocates for every field.

use std::collections::BTreeMap;

use apache_avro::Schema;
use apache_avro::schema::{DecimalSchema, InnerDecimalSchema, UnionSchema};
use prost_reflect::prost::encoding::decode_varint;

use super::{Names, is_ambiguous, resolve, type_name};
use crate::schema::json::Json;
use crate::schema::{check_size, decimal};

const TOO_SHORT: &str = "it ends before its last field";

pub(super) struct Reader<'a> {
    names: &'a Names,
    rest: &'a [u8],
    pub(super) json: Json,
    /// Set by a map with several entries.
    pub(super) is_unordered: bool,
}

impl<'a> Reader<'a> {
    pub(super) fn read(names: &'a Names, schema: &Schema, bytes: &'a [u8]) -> Result<Self, String> {
        let mut reader = Self {
            names,
            rest: bytes,
            json: Json::default(),
            is_unordered: false,
        };
        reader.value(schema, 0)?;
        // Avro has no tags, so this is often the only sign of a wrong schema.
        if !reader.rest.is_empty() {
            return Err("bytes are left after the last field".to_owned());
        }
        Ok(reader)
    }

    fn value(&mut self, schema: &Schema, depth: usize) -> Result<(), String> {
        self.json.check(depth)?;
        match resolve(self.names, schema)? {
            Schema::Record(record) => {
                self.json.push("{");
                for field in &record.fields {
                    self.json.name(&field.name);
                    self.value(&field.schema, depth + 1)?;
                }
                self.json.push("}");
            }
            Schema::Array(array) => {
                self.json.push("[");
                while let count @ 1.. = self.block()? {
                    for _ in 0..count {
                        self.json.separate();
                        self.value(&array.items, depth + 1)?;
                    }
                }
                self.json.push("]");
            }
            Schema::Map(map) => self.map(&map.types, depth)?,
            Schema::Union(union) => match branch(union, &mut self.rest)? {
                branch if is_ambiguous(union) && !matches!(branch, Schema::Null) => {
                    self.json.push("{");
                    self.json.name(&type_name(branch));
                    self.value(branch, depth)?;
                    self.json.push("}");
                }
                branch => self.value(branch, depth)?,
            },
            other => self.scalar(other)?,
        }
        Ok(())
    }

    fn map(&mut self, values: &Schema, depth: usize) -> Result<(), String> {
        let (stored, start) = (self.rest, self.json.len());
        let (mut members, mut are_keys_text) = (BTreeMap::new(), true);
        while let count @ 1.. = self.block()? {
            for _ in 0..count {
                let (key, at) = (str::from_utf8(self.bytes()?), self.json.len());
                self.value(values, depth + 1)?;
                are_keys_text &= key.is_ok();
                members.insert(key.unwrap_or_default(), at..self.json.len());
            }
        }
        self.is_unordered |= members.len() > 1;
        if are_keys_text {
            self.json.sort_into_object(start, members);
        } else {
            self.json.discard_from(start);
            self.json.raw(&stored[..stored.len() - self.rest.len()]);
        }
        Ok(())
    }

    fn scalar(&mut self, schema: &Schema) -> Result<(), String> {
        match schema {
            Schema::Null => self.json.push("null"),
            Schema::Boolean => match self.array()? {
                [byte @ (0 | 1)] => self.json.scalar(byte == 1),
                [other] => return Err(format!("{other} is not a boolean")),
            },
            Schema::Int | Schema::Long => self.json.scalar(long(&mut self.rest)?),
            Schema::Float => self
                .array()
                .map(|bytes| self.float(f32::from_le_bytes(bytes)))?,
            Schema::Double => self
                .array()
                .map(|bytes| self.float(f64::from_le_bytes(bytes)))?,
            Schema::String => self.bytes().map(|bytes| self.json.string_or_raw(bytes))?,
            Schema::Bytes => self.bytes().map(|bytes| self.json.base64(bytes))?,
            Schema::Fixed(fixed) => self.take(fixed.size).map(|bytes| self.json.base64(bytes))?,
            Schema::Enum(schema) => self.json.scalar(choose(
                &schema.symbols,
                &mut self.rest,
                "an enum has no symbol",
            )?),
            Schema::Decimal(DecimalSchema { inner, scale, .. }) => {
                let bytes = match inner {
                    InnerDecimalSchema::Bytes => self.bytes()?,
                    InnerDecimalSchema::Fixed(fixed) => self.take(fixed.size)?,
                };
                match decimal::format(bytes, *scale as i64) {
                    Ok(text) => self.json.scalar(text),
                    Err(_) => self.json.raw(bytes),
                }
            }
            _ => return Err("it has a type that is not supported".to_owned()),
        }
        Ok(())
    }

    fn float(&mut self, number: impl Into<f64> + Copy + std::fmt::Debug) {
        if !self.json.non_finite(number.into()) {
            self.json.push(&format!("{number:?}"));
        }
    }

    /// Returns the number of items in the next block of an array or a map.
    fn block(&mut self) -> Result<usize, String> {
        let count = long(&mut self.rest)?;
        // The block's size in bytes follows a negative count.
        if count < 0 {
            long(&mut self.rest)?;
        }
        // An item can take no bytes at all, but it takes at least two in JSON.
        let count = usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX);
        check_size(count.saturating_mul(2))?;
        Ok(count)
    }

    fn bytes(&mut self) -> Result<&'a [u8], String> {
        let len = usize::try_from(long(&mut self.rest)?).map_err(|_| "a length is negative")?;
        self.take(len)
    }

    fn take(&mut self, len: usize) -> Result<&'a [u8], String> {
        Ok(self.rest.split_off(..len).ok_or(TOO_SHORT)?)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], String> {
        Ok(self.take(N)?.try_into().map_err(|_| TOO_SHORT)?)
    }
}

/// Reads the index that begins a union's value.
pub(super) fn branch<'a>(union: &'a UnionSchema, bytes: &mut &[u8]) -> Result<&'a Schema, String> {
    choose(union.variants(), bytes, "a union has no branch")
}

fn choose<'a, T>(choices: &'a [T], bytes: &mut &[u8], problem: &str) -> Result<&'a T, String> {
    let index = long(bytes)?;
    let chosen = usize::try_from(index)
        .ok()
        .and_then(|index| choices.get(index));
    chosen.ok_or_else(|| format!("{problem} {index}"))
}

fn long(bytes: &mut &[u8]) -> Result<i64, &'static str> {
    let zigzag = decode_varint(bytes).map_err(|_| "it has an incomplete or invalid integer")?;
    Ok((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64))
}
