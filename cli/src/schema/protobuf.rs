//! Protobuf messages and their JSON mapping.

pub(super) mod files;

use std::io;
use std::path::Path;

use prost_reflect::prost::Message as _;
use prost_reflect::{
    DynamicMessage, FileDescriptor, MessageDescriptor, ReflectMessage as _, SerializeOptions,
    Value, prost_types,
};

use super::{References, check_depth, check_size, decimal};

pub(super) struct Protobuf {
    file: FileDescriptor,
    /// A descriptor lists the entry type of each map field as a nested message. Text does not, so there it has no index.
    counts_map_entries: bool,
}

impl Protobuf {
    /// `text` is source code, or a descriptor in base64. Only a local file has a `directory` for its imports.
    pub(super) fn parse(
        text: &str,
        references: References,
        directory: Option<&Path>,
    ) -> Result<Self, String> {
        let file = files::compile(text, references, directory)
            .map_err(|error| format!("invalid Protobuf schema: {error:?}"))?;
        Ok(Self {
            file,
            counts_map_entries: files::descriptor(text).is_some(),
        })
    }

    fn children(&self, parent: Option<&MessageDescriptor>) -> Vec<MessageDescriptor> {
        match parent {
            None => self.file.messages().collect(),
            Some(parent) => parent
                .child_messages()
                .filter(|one| self.counts_map_entries || !one.is_map_entry())
                .collect(),
        }
    }

    fn message(&self, indexes: &[usize]) -> Result<MessageDescriptor, String> {
        let child = |parent: Option<_>, index: &usize| {
            self.children(parent.as_ref())
                .into_iter()
                .nth(*index)
                .map(Some)
        };
        indexes
            .iter()
            .try_fold(None, child)
            .flatten()
            .ok_or_else(|| format!("the schema has no message at {indexes:?}"))
    }

    /// Returns the indexes of a message. Its package may be left out, and so may the name of a file's only message.
    pub(super) fn find(&self, name: Option<&str>) -> Result<Vec<usize>, String> {
        let top = self.children(None);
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
            let mut children = self.children(parent.as_ref()).into_iter().enumerate();
            let (index, child) = children
                .find(|(_, one)| one.name() == part)
                .ok_or_else(|| format!("it has no message {name}; it has {names}"))?;
            indexes.push(index);
            parent = Some(child);
        }
        Ok(indexes)
    }

    pub(super) fn decode(&self, indexes: &[usize], bytes: &[u8]) -> Result<String, String> {
        let mut message = DynamicMessage::decode(self.message(indexes)?, bytes)
            .map_err(|error| error.to_string())?;
        visit(&mut message, 1, show_decimal)?;
        let options = SerializeOptions::new()
            .use_proto_field_name(true)
            .skip_default_fields(false);
        let mut json = serde_json::Serializer::new(Bounded(Vec::new()));
        message
            .serialize_with_options(&mut json, &options)
            .map_err(|error| error.to_string())?;
        String::from_utf8(json.into_inner().0).map_err(|error| error.to_string())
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
        visit(&mut message, 1, store_decimal)?;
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

/// Limits the JSON, in which an empty message of two bytes shows all its fields.
struct Bounded(Vec<u8>);

impl io::Write for Bounded {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        check_size(self.0.len() + bytes.len()).map_err(io::Error::other)?;
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

type Convert = fn(&mut DynamicMessage) -> Result<(), String>;

/// Converts every decimal, and checks what the library does not: unknown fields, required fields, and the depth inside an `Any`.
fn visit(message: &mut DynamicMessage, depth: usize, convert: Convert) -> Result<(), String> {
    check_depth(depth)?;
    let descriptor = message.descriptor();
    let name = descriptor.full_name();
    if let Some(field) = message.unknown_fields().next() {
        return Err(format!("{name} has no field number {}", field.number()));
    }
    if let Some(field) = descriptor
        .fields()
        .find(|field| field.is_required() && !message.has_field(field))
    {
        return Err(format!(
            "the required field {} is missing",
            field.full_name()
        ));
    }
    match name {
        "confluent.type.Decimal" if descriptor.get_field_by_name("decimal").is_some() => {
            convert(message)
        }
        "google.protobuf.Any" => visit_any(message, depth, convert),
        _ => {
            message
                .fields_mut()
                .try_for_each(|(_, value)| visit_value(value, depth, convert))?;
            message
                .extensions_mut()
                .try_for_each(|(_, value)| visit_value(value, depth, convert))
        }
    }
}

fn visit_value(value: &mut Value, depth: usize, convert: Convert) -> Result<(), String> {
    let item = |item| visit_value(item, depth, convert);
    match value {
        Value::Message(message) => visit(message, depth + 1, convert),
        Value::List(items) => items.iter_mut().try_for_each(item),
        Value::Map(items) => items.values_mut().try_for_each(item),
        _ => Ok(()),
    }
}

fn visit_any(message: &mut DynamicMessage, depth: usize, convert: Convert) -> Result<(), String> {
    let any: prost_types::Any = message.transcode_to().map_err(|error| error.to_string())?;
    let name = any.type_url.rsplit('/').next().unwrap_or_default();
    let descriptor = message.descriptor().parent_pool().get_message_by_name(name);
    let descriptor =
        descriptor.ok_or_else(|| format!("the schema lacks the type '{name:.100}' of an Any"))?;
    message.clear_field_by_name("value");
    let mut inner = DynamicMessage::decode(descriptor, bytes::Bytes::from(any.value))
        .map_err(|error| error.to_string())?;
    visit(&mut inner, depth + 1, convert)?;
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
mod tests {
    use super::*;

    const FILE: &str = r#"
        package p;
        import "google/protobuf/any.proto";
        import "confluent/meta.proto";
        import "confluent/type/decimal.proto";
        message A { optional google.protobuf.Any any = 1; }
        message B {
            map<string, int32> m = 1;
            message C { required confluent.type.Decimal d = 1 [(confluent.field_meta) = { params: [{ key: "a", value: "b" }] }]; }
        }"#;

    fn schema() -> Protobuf {
        Protobuf::parse(FILE, Vec::new(), None).unwrap()
    }

    #[test]
    fn a_message_is_never_guessed() {
        let schema = schema();
        assert_eq!(schema.find(Some("p.B.C")).unwrap(), [1, 0]);
        assert!(schema.find(None).unwrap_err().contains("A, B"));
        assert!(schema.find(Some("C")).is_err());
        assert!(schema.decode(&[2], &[]).is_err());
        assert!(
            schema
                .decode(&[0], &[16, 1])
                .unwrap_err()
                .contains("no field number 2")
        );
        assert!(
            schema
                .encode(&[1, 0], "{}")
                .unwrap_err()
                .contains("required")
        );
    }

    #[test]
    fn a_decimal_is_text_only_in_json() {
        let (json, bytes) = (r#"{"d":{"decimal":"-0.01"}}"#, [10, 5, 10, 1, 255, 24, 2]);
        assert_eq!(schema().encode(&[1, 0], json).unwrap(), bytes);
        assert_eq!(schema().decode(&[1, 0], &bytes).unwrap(), json);
    }

    #[test]
    fn the_depth_is_limited_through_any() {
        let wrap = |value, _| {
            let any = prost_types::Any {
                type_url: "type.googleapis.com/p.A".to_owned(),
                value,
            };
            [vec![10], any.encode_length_delimited_to_vec()].concat()
        };
        let decode = |levels| schema().decode(&[0], &(0..levels).fold(Vec::new(), wrap));
        assert_eq!(decode(15).unwrap().matches("@type").count(), 15);
        assert!(decode(1000).unwrap_err().contains("nested deeper"));
    }

    #[test]
    fn deep_messages_do_not_overflow_the_stack() {
        let schema = Protobuf::parse("message A { optional A a = 1; }", Vec::new(), None).unwrap();
        let json = format!("{}null{}", r#"{"a":"#.repeat(500), "}".repeat(500));
        assert!(schema.encode(&[0], &json).is_err());
        let bytes = (0..500).fold(vec![10, 0], |inner: Vec<u8>, _| inner.encode_to_vec());
        assert!(
            schema
                .decode(&[0], &bytes)
                .unwrap_err()
                .contains("recursion")
        );
    }

    #[test]
    fn an_integer_is_never_rounded() {
        let file = "message A { repeated uint64 n = 1; optional double d = 2; }";
        let schema = Protobuf::parse(file, Vec::new(), None).unwrap();
        let encode = |number| schema.encode(&[0], &format!(r#"{{"n":[{number}],"d":1e30}}"#));
        assert!(encode("9007199254740993.0").is_err());
        assert!(encode("18446744073709551616").is_err());
        let json = schema.decode(&[0], &encode("18446744073709551615").unwrap());
        assert!(json.unwrap().contains("18446744073709551615"));
    }
}
