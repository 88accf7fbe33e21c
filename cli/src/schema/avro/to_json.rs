//! Writes an Avro value as JSON, with its fields in the schema's order.

use std::collections::BTreeMap;

use apache_avro::Schema;
use apache_avro::schema::NamesRef;
use apache_avro::types::Value;
use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::{is_ambiguous, resolve, type_name};
use crate::schema::{check_size, decimal};

pub(super) fn write(
    out: &mut String,
    names: &NamesRef<'_>,
    schema: &Schema,
    value: &Value,
) -> Result<(), String> {
    match (resolve(names, schema)?, value) {
        (Schema::Record(record), Value::Record(values)) => {
            let fields = record.fields.iter().zip(values);
            write_object(
                out,
                names,
                fields.map(|(field, (name, value))| (name, &field.schema, value)),
            )?;
        }
        (Schema::Map(map), Value::Map(values)) => {
            let sorted = BTreeMap::from_iter(values).into_iter();
            write_object(
                out,
                names,
                sorted.map(|(name, value)| (name, &*map.types, value)),
            )?;
        }
        (Schema::Array(array), Value::Array(values)) => {
            out.push('[');
            for (index, value) in values.iter().enumerate() {
                out.extend((index > 0).then_some(','));
                write(out, names, &array.items, value)?;
            }
            out.push(']');
        }
        (Schema::Union(union), Value::Union(index, value)) => {
            let branch = &union.variants()[*index as usize];
            if is_ambiguous(union) && **value != Value::Null {
                write_object(
                    out,
                    names,
                    [(&type_name(branch), branch, &**value)].into_iter(),
                )?;
            } else {
                write(out, names, branch, value)?;
            }
        }
        (Schema::Decimal(schema), Value::Decimal(number)) => {
            let bytes = Vec::try_from(number).map_err(|error| error.to_string())?;
            out.push_str(&quote(&decimal::format(&bytes, schema.scale as i64)?));
        }
        (_, value) => out.push_str(&scalar(value)?),
    }
    check_size(out.len())
}

fn write_object<'a>(
    out: &mut String,
    names: &NamesRef<'_>,
    members: impl Iterator<Item = (&'a String, &'a Schema, &'a Value)>,
) -> Result<(), String> {
    out.push('{');
    for (index, (name, schema, value)) in members.enumerate() {
        out.extend((index > 0).then_some(','));
        out.push_str(&quote(name));
        out.push(':');
        write(out, names, schema, value)?;
    }
    out.push('}');
    Ok(())
}

fn scalar(value: &Value) -> Result<String, String> {
    Ok(match value {
        Value::Null => "null".to_owned(),
        Value::Boolean(value) => value.to_string(),
        Value::Int(number) => number.to_string(),
        Value::Long(number) => number.to_string(),
        Value::Float(number) => float(format!("{number:?}")),
        Value::Double(number) => float(format!("{number:?}")),
        Value::String(text) | Value::Enum(_, text) => quote(text),
        Value::Bytes(bytes) | Value::Fixed(_, bytes) => quote(&BASE64_STANDARD.encode(bytes)),
        _ => return Err("it has a type that is not supported".to_owned()),
    })
}

fn float(text: String) -> String {
    match text.as_str() {
        "NaN" | "inf" | "-inf" => quote(&text.replace("inf", "Infinity")),
        _ => text,
    }
}

fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
