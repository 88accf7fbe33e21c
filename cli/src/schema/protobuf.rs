//! Protobuf messages and their JSON mapping.

mod built_in;
pub(super) mod files;
mod to_json;

use prost_reflect::prost::Message as _;
use prost_reflect::{
    DynamicMessage, FieldDescriptor, FileDescriptor, MessageDescriptor, ReflectMessage as _, Value,
    prost_types,
};

use super::{check_depth, decimal};
use files::Imports;
use to_json::Writer;

const ANY: &str = "google.protobuf.Any";

pub(super) struct Protobuf {
    file: FileDescriptor,
    /// The full names of the nested messages that have no index.
    uncounted: Vec<String>,
    /// A record names a registered schema itself, so a field that the schema lacks is no sign of a wrong one.
    is_registered: bool,
}

impl Protobuf {
    /// `text` is source code, or a descriptor in base64.
    pub(super) fn parse(text: &str, imports: &Imports) -> Result<Self, String> {
        let root = files::compile(text, imports)
            .map_err(|why| format!("cannot read the Protobuf schema: {why}"))?;
        // Confluent's serializers look through a file that only re-exports another.
        let exported = Vec::from_iter(root.public_dependencies());
        let file = match &exported[..] {
            [exported] if root.messages().len() == 0 => exported.clone(),
            _ => root,
        };
        let package = file.package_name();
        let qualify = |name| {
            format!("{package}.{name}")
                .trim_start_matches('.')
                .to_owned()
        };
        let name = file.name();
        let text = imports
            .references
            .iter()
            .find(|(one, _)| one == name)
            .map_or(text, |(_, text)| text);
        Ok(Self {
            uncounted: files::uncounted_entries(text)
                .into_iter()
                .map(qualify)
                .collect(),
            is_registered: imports.paths.is_empty(),
            file,
        })
    }

    pub(super) fn has_several_messages(&self) -> bool {
        self.file.messages().len() > 1
    }

    fn children(
        &self,
        parent: Option<&MessageDescriptor>,
        uncounted: &[String],
    ) -> Vec<MessageDescriptor> {
        match parent {
            None => self.file.messages().collect(),
            Some(parent) => parent
                .child_messages()
                .filter(|one| uncounted.iter().all(|name| name != one.full_name()))
                .collect(),
        }
    }

    fn message_without(
        &self,
        uncounted: &[String],
        indexes: &[usize],
    ) -> Result<MessageDescriptor, String> {
        let child = |parent: Option<_>, index: &usize| {
            self.children(parent.as_ref(), uncounted)
                .into_iter()
                .nth(*index)
                .map(Some)
        };
        let message = indexes.iter().try_fold(None, child).flatten();
        message
            .filter(|message| !message.is_map_entry())
            .ok_or_else(|| format!("the schema has no message at {indexes:?}"))
    }

    fn message(&self, indexes: &[usize]) -> Result<MessageDescriptor, String> {
        self.message_without(&self.uncounted, indexes)
    }

    /// Returns the indexes of a message. Its package may be left out, and so may the name of a file's only message.
    pub(super) fn find(&self, name: Option<&str>) -> Result<Vec<usize>, String> {
        let top = self.children(None, &[]);
        let names = Vec::from_iter(top.iter().map(MessageDescriptor::name)).join(", ");
        let name = match (name, &top[..]) {
            (Some(name), _) => name,
            (None, []) => return Err("it has no message".to_owned()),
            (None, [_]) => return Ok(vec![0]),
            (None, _) => return Err(format!("append #MESSAGE to choose one of {names}")),
        };
        let package = format!("{}.", self.file.package_name());
        let (mut indexes, mut parent) = (Vec::new(), None);
        for part in name.strip_prefix(&package).unwrap_or(name).split('.') {
            let mut children = self
                .children(parent.as_ref(), &self.uncounted)
                .into_iter()
                .enumerate();
            let (index, child) = children
                .find(|(_, one)| one.name() == part)
                .ok_or_else(|| format!("it has no message {name}; it has {names}"))?;
            indexes.push(index);
            parent = Some(child);
        }
        Ok(indexes)
    }

    /// Returns the JSON, and the message's name.
    pub(super) fn decode(
        &self,
        indexes: &[usize],
        bytes: &[u8],
    ) -> Result<(String, String), String> {
        let write = |message: &Result<MessageDescriptor, String>, shows_unknown| {
            let message = message.as_ref().map_err(String::clone)?;
            Ok((
                Writer::write(message, bytes, shows_unknown)?,
                message.full_name().to_owned(),
            ))
        };
        let message = self.message(indexes);
        // A serializer that takes its indexes from generated code counts every map entry, whatever the registered text is.
        if self.is_registered && !self.uncounted.is_empty() {
            let generated = self.message_without(&[], indexes);
            if generated != message
                && let Ok(decoded) =
                    write(&message, false).or_else(|_: String| write(&generated, false))
            {
                return Ok(decoded);
            }
        }
        write(&message, self.is_registered)
    }

    pub(super) fn is_unordered(&self, indexes: &[usize], bytes: &[u8]) -> Result<bool, String> {
        let message = DynamicMessage::decode(self.message(indexes)?, bytes)
            .map_err(|error| error.to_string())?;
        Ok(is_unordered(&Value::Message(message)))
    }

    pub(super) fn encode(&self, indexes: &[usize], json: &str) -> Result<Vec<u8>, String> {
        let parser = &mut serde_json::Deserializer::from_str(json);
        let mut message = DynamicMessage::deserialize(self.message(indexes)?, parser)
            .map_err(|error| error.to_string())?;
        // The library reads 9007199254740993.0 as a double, and would store the rounded integer. Only an integer field rejects a fraction.
        let mut probe = serde_json::from_str(json).map_err(|error| error.to_string())?;
        if replace_large_doubles(&mut probe) > 0
            && DynamicMessage::deserialize(message.descriptor(), probe).is_err()
        {
            return Err(
                "a large integer must be in range, and have no point or exponent".to_owned(),
            );
        }
        prepare(&mut message, 1)?;
        Ok(message.encode_to_vec())
    }
}

fn is_unordered(value: &Value) -> bool {
    match value {
        Value::Map(items) => items.len() > 1 || items.values().any(is_unordered),
        Value::List(items) => items.iter().any(is_unordered),
        Value::Message(message) => message.fields().any(|(_, value)| is_unordered(value)),
        _ => false,
    }
}

/// Replaces each double that may be a rounded integer with a fraction, and returns their number.
fn replace_large_doubles(json: &mut serde_json::Value) -> usize {
    let is_large = |number: f64| number.abs() >= (1_u64 << f64::MANTISSA_DIGITS) as f64;
    match json {
        serde_json::Value::Array(items) => items.iter_mut().map(replace_large_doubles).sum(),
        serde_json::Value::Object(items) => items.values_mut().map(replace_large_doubles).sum(),
        _ if json.is_f64() && json.as_f64().is_some_and(is_large) => {
            *json = 0.5.into();
            1
        }
        _ => 0,
    }
}

fn is_decimal(message: &MessageDescriptor) -> bool {
    message.full_name() == "confluent.type.Decimal"
        && message.get_field_by_name("decimal").is_some()
}

fn missing_field(field: &FieldDescriptor) -> String {
    format!("the required field {} is missing", field.full_name())
}

/// Stores every decimal, and checks what the library does not: required fields, and the depth inside an `Any`.
fn prepare(message: &mut DynamicMessage, depth: usize) -> Result<(), String> {
    check_depth(depth)?;
    let descriptor = message.descriptor();
    if let Some(field) = descriptor
        .fields()
        .find(|field| field.is_required() && !message.has_field(field))
    {
        Err(missing_field(&field))
    } else if is_decimal(&descriptor) {
        store_decimal(message)
    } else if descriptor.full_name() == ANY {
        prepare_any(message, depth)
    } else {
        message
            .fields_mut()
            .try_for_each(|(_, value)| prepare_value(value, depth))?;
        message
            .extensions_mut()
            .try_for_each(|(_, value)| prepare_value(value, depth))
    }
}

fn prepare_value(value: &mut Value, depth: usize) -> Result<(), String> {
    let item = |item| prepare_value(item, depth);
    match value {
        Value::Message(message) => prepare(message, depth + 1),
        Value::List(items) => items.iter_mut().try_for_each(item),
        Value::Map(items) => items.values_mut().try_for_each(item),
        _ => Ok(()),
    }
}

fn prepare_any(message: &mut DynamicMessage, depth: usize) -> Result<(), String> {
    let any: prost_types::Any = message.transcode_to().map_err(|error| error.to_string())?;
    let name = any.type_url.rsplit('/').next().unwrap_or_default();
    let descriptor = message.descriptor().parent_pool().get_message_by_name(name);
    let descriptor =
        descriptor.ok_or_else(|| format!("the schema lacks the type '{name:.100}' of an Any"))?;
    message.clear_field_by_name("value");
    let mut inner = DynamicMessage::decode(descriptor, bytes::Bytes::from(any.value))
        .map_err(|error| error.to_string())?;
    prepare(&mut inner, depth + 1)?;
    set(message, "value", Value::Bytes(inner.encode_to_vec().into()))
}

fn set(message: &mut DynamicMessage, field: &str, value: Value) -> Result<(), String> {
    message
        .try_set_field_by_name(field, value)
        .map_err(|error| error.to_string())
}

fn show_decimal(message: &mut DynamicMessage) -> Result<(), String> {
    let bytes = message
        .take_field_by_name("value")
        .and_then(|value| value.as_bytes().cloned());
    let scale = message
        .take_field_by_name("scale")
        .and_then(|scale| scale.as_i32());
    let text = decimal::format(&bytes.unwrap_or_default(), scale.unwrap_or(0).into())?;
    set(message, "decimal", Value::String(text))
}

fn store_decimal(message: &mut DynamicMessage) -> Result<(), String> {
    let Some(Value::String(text)) = message.take_field_by_name("decimal") else {
        return Ok(());
    };
    if message.has_field_by_name("value") || message.has_field_by_name("scale") {
        return Err("give either decimal, or value and scale".to_owned());
    }
    let number = decimal::parse(&text)?;
    // A reader would round to the precision.
    if let Some(Value::U32(precision @ 1..)) = message.get_field_by_name("precision").as_deref()
        && number.digits() > u64::from(*precision)
    {
        return Err(format!("{text} does not fit precision {precision}"));
    }
    set(
        message,
        "value",
        Value::Bytes(decimal::unscaled(&number).into()),
    )?;
    set(
        message,
        "scale",
        Value::I32(number.fractional_digit_count() as i32),
    )
}

#[cfg(test)]
mod tests;
