//! Avro schemas and their binary encoding.

mod document;
mod from_json;
mod to_json;

use std::borrow::Cow;
use std::collections::HashMap;

use apache_avro::schema::{DecimalSchema, InnerDecimalSchema, Name, ResolvedSchema, UnionSchema};
use apache_avro::validator::{
    self, EnumSymbolNameValidator, RecordFieldNameValidator, SchemaNameValidator,
};
use apache_avro::writer::datum::GenericDatumWriter;
use apache_avro::{AvroResult, Schema};
use prost_reflect::prost::encoding::{decode_varint, encode_varint};
use serde_json::Value;
use serde_json::value::RawValue;

use document::{Document, NO_NAMESPACE};
use to_json::Reader;

type Names = HashMap<Name, Schema>;

/// Accepts every name, as Confluent's deserializers do. Connectors build namespaces from the names of topics and tables.
struct AnyName;

impl SchemaNameValidator for AnyName {
    fn validate(&self, name: &str) -> AvroResult<usize> {
        Ok(name.rfind('.').map_or(0, |dot| dot + 1))
    }
}

impl RecordFieldNameValidator for AnyName {
    fn validate(&self, _: &str) -> AvroResult<()> {
        Ok(())
    }
}

impl EnumSymbolNameValidator for AnyName {
    fn validate(&self, _: &str) -> AvroResult<()> {
        Ok(())
    }
}

pub(super) struct Avro {
    root: Schema,
    names: Names,
}

impl Avro {
    /// Types that the text does not define are taken from `others`. One of those that is no valid schema defines nothing.
    pub(super) fn parse(text: &str, others: &[(String, String)]) -> Result<Self, String> {
        // Only the first call has an effect.
        let _ = validator::set_schema_name_validator(Box::new(AnyName));
        let _ = validator::set_record_field_name_validator(Box::new(AnyName));
        let _ = validator::set_enum_symbol_name_validator(Box::new(AnyName));
        let (mut documents, mut skipped) = (Vec::new(), String::new());
        for (name, text) in others {
            match Document::parse(text) {
                Ok(document) => documents.push(document),
                Err(why) => skipped = format!("; {name} was skipped: {why}"),
            }
        }
        let whole = Document::parse(text)
            .map_err(invalid)?
            .assemble(&documents)
            .map_err(|why| invalid(why + &skipped))?;
        let root = Schema::parse_str(&whole.to_string()).map_err(invalid)?;
        let resolved = ResolvedSchema::new(&root).map_err(invalid)?;
        let names = resolved
            .get_names()
            .iter()
            .map(|(name, schema)| (name.clone(), (*schema).clone()))
            .collect();
        Ok(Self { root, names })
    }

    /// Returns a value that is equal for all spellings of a schema.
    pub(super) fn canonical(text: &str) -> Result<Value, String> {
        Document::parse(text).map(|document| document.canonical())
    }

    /// Returns true if the value has no length. Confluent's serializers write none for the schema `bytes`, unlike the specification.
    fn omits_length(&self, has_id: bool) -> bool {
        has_id
            && matches!(
                self.root,
                Schema::Bytes
                    | Schema::Decimal(DecimalSchema {
                        inner: InnerDecimalSchema::Bytes,
                        ..
                    })
            )
    }

    /// Returns the JSON, and the name of its type if it has one.
    pub(super) fn decode(
        &self,
        bytes: &[u8],
        has_id: bool,
    ) -> Result<(String, Option<String>), String> {
        let mut data = Cow::Borrowed(bytes);
        if self.omits_length(has_id) {
            let mut length = Vec::new();
            encode_varint(bytes.len() as u64 * 2, &mut length);
            data = [&length, bytes].concat().into();
        }
        let json = Reader::read(&self.names, &self.root, &data)?
            .json
            .finish()?;
        let schema = match &self.root {
            Schema::Union(union) => to_json::branch(union, &mut &*data)?,
            other => other,
        };
        Ok((json, schema.name().map(|_| type_name(schema))))
    }

    pub(super) fn is_unordered(&self, bytes: &[u8]) -> Result<bool, String> {
        Ok(!self.omits_length(true) && Reader::read(&self.names, &self.root, bytes)?.is_unordered)
    }

    pub(super) fn encode(&self, json: &RawValue, has_id: bool) -> Result<Vec<u8>, String> {
        let value = from_json::read(&self.names, &self.root, json)?;
        // The value was built from the schema.
        let writer = GenericDatumWriter::builder(&self.root)
            .validate(false)
            .build()
            .map_err(invalid)?;
        let bytes = writer
            .write_value_to_vec(value)
            .map_err(|error| error.to_string())?;
        let mut written = &bytes[..];
        if self.omits_length(has_id) {
            decode_varint(&mut written).map_err(|error| error.to_string())?;
        }
        Ok(written.to_vec())
    }
}

fn invalid(error: impl std::fmt::Display) -> String {
    format!("invalid Avro schema: {error}").replace(NO_NAMESPACE, "")
}

fn resolve<'a>(names: &'a Names, schema: &'a Schema) -> Result<&'a Schema, String> {
    match schema {
        Schema::Ref { name } => names
            .get(name)
            .ok_or_else(|| format!("unknown type {name}")),
        other => Ok(other),
    }
}

/// Returns true if the JSON must name the branch, because more than one is not null.
fn is_ambiguous(union: &UnionSchema) -> bool {
    union.variants().len() > 1 + usize::from(union.is_nullable())
}

fn type_name(schema: &Schema) -> String {
    match (schema.name(), schema) {
        (Some(name), _) => name
            .fullname(None)
            .trim_start_matches(NO_NAMESPACE)
            .to_owned(),
        (None, Schema::Decimal(_)) => "bytes".to_owned(),
        (None, other) => other.to_string().to_lowercase(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::{MAX_DEPTH, parse_json};

    const LIST: &str = r#"{"type":"record","name":"a.L","fields":[{"name":"n","type":["null","L"],"default":null}]}"#;
    const DECIMAL: &str =
        r#"{"type":"fixed","name":"D","size":2,"logicalType":"decimal","precision":4,"scale":2}"#;

    fn encode(schema: &str, json: &str) -> Result<Vec<u8>, String> {
        Avro::parse(schema, &[])
            .unwrap()
            .encode(parse_json(json.as_bytes())?, false)
    }

    fn decode(schema: &str, bytes: &[u8]) -> Result<String, String> {
        Avro::parse(schema, &[])
            .unwrap()
            .decode(bytes, false)
            .map(|(json, _)| json)
    }

    #[test]
    fn each_form_is_read_as_it_is_written() {
        for (schema, json, bytes) in [
            (r#""float""#, "0.1", &0.1_f32.to_le_bytes()[..]),
            (
                r#""double""#,
                r#""-Infinity""#,
                &f64::NEG_INFINITY.to_le_bytes(),
            ),
            (r#""bytes""#, r#""/w==""#, &[2, 255]),
            (r#"["null","int","long"]"#, r#"{"long":1}"#, &[4, 2]),
            (r#"["int","long","null"]"#, "null", &[4]),
            (
                r#"{"type":"string","logicalType":"uuid"}"#,
                r#""x""#,
                b"\x02x",
            ),
            (DECIMAL, r#""-0.01""#, &[255, 255]),
            (LIST, r#"{"n":{"n":null}}"#, &[2, 0]),
        ] {
            assert_eq!(encode(schema, json).unwrap(), bytes, "{schema}");
            assert_eq!(decode(schema, bytes).unwrap(), json);
        }
        assert_eq!(encode(LIST, r#"{"n":{"a.L":{}}}"#).unwrap(), [2, 0]);
    }

    #[test]
    fn a_schema_may_bend_the_specification() {
        let schema = r#"// A comment
            {"type": "error", "name": "Value", "namespace": "shop-db.2024", "doc": null, "aliases": "x", "fields": [
              {"name": "größe", "doc": null, "type": {"type": "enum", "name": "E", "namespace": "", "symbols": ["in-stock"]}},
              {"name": "a-b", "order": "up", "type": ["int", "E"]}, /* Another */
              {"name": "//", "type": "float", "default": NaN}]}"#;
        let bytes = encode(schema, r#"{"größe": "in-stock", "a-b": {"E": "in-stock"}}"#).unwrap();
        let (json, name) = Avro::parse(schema, &[])
            .unwrap()
            .decode(&bytes, true)
            .unwrap();
        assert_eq!(
            json,
            r#"{"größe":"in-stock","a-b":{"E":"in-stock"},"//":"NaN"}"#
        );
        assert_eq!(name.unwrap(), "shop-db.2024.Value");
    }

    #[test]
    fn references_may_define_a_type_alike_but_not_differently() {
        let event = |name, size| {
            let inner = format!(r#"{{"type":"fixed","name":"M","doc":"{name}","size":{size}}}"#);
            (
                String::new(),
                format!(
                    r#"{{"type":"record","name":"s.{name}","fields":[{{"name":"m","type":{inner}}}]}}"#
                ),
            )
        };
        let parse = |size| {
            Avro::parse(
                r#"["s.Paid","s.Sent"]"#,
                &[event("Sent", 1), event("Paid", size)],
            )
        };
        let decoded = parse(1).unwrap().decode(&[2, 0], true).unwrap();
        assert_eq!(
            decoded,
            (
                r#"{"s.Sent":{"m":"AA=="}}"#.to_owned(),
                Some("s.Sent".to_owned())
            )
        );
        assert!(parse(2).is_err_and(|why| why.contains("s.M has two different definitions")));
    }

    #[test]
    fn text_that_is_not_utf8_is_shown_raw() {
        let strings = r#"{"type":"array","items":"string"}"#;
        assert_eq!(
            decode(strings, b"\x03\x08\x02a\x02\xe9\0").unwrap(),
            r#"["a",{"@base64":"6Q=="}]"#
        );
        let map = r#"{"type":"map","values":"int"}"#;
        assert_eq!(
            decode(map, b"\x04\x02b\x02\x02a\x04\0").unwrap(),
            r#"{"a":2,"b":1}"#
        );
        assert_eq!(
            decode(map, b"\x02\x02\xe9\x02\0").unwrap(),
            r#"{"@base64":"AgLpAgA="}"#
        );
    }

    #[test]
    fn bytes_have_no_length_after_a_schema_id() {
        let schema = Avro::parse(r#"{"type":"bytes"}"#, &[]).unwrap();
        assert_eq!(schema.decode(b"\x08abcd", true).unwrap().0, r#""CGFiY2Q=""#);
        assert_eq!(
            schema
                .encode(parse_json(br#""aGVsbG8=""#).unwrap(), true)
                .unwrap(),
            b"hello"
        );
    }

    #[test]
    fn doubtful_input_is_rejected() {
        let deep = format!("{}null{}", r#"{"n":"#.repeat(500), "}".repeat(500));
        for (schema, json, expected) in [
            (r#""int""#, "2147483648", "expected int"),
            (r#""long""#, "1.5", "expected long"),
            (r#""float""#, "1e39", "expected float"),
            (r#"["int","long"]"#, "1", "one of int, long"),
            (DECIMAL, "0.001", "does not fit"),
            (LIST, r#"{"n":{"m":1}}"#, "n: unknown field"),
            (LIST, &deep, "nested deeper"),
        ] {
            let error = encode(schema, json).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn decoding_is_bounded_and_reads_every_byte() {
        let deep = [vec![2; 100_000], vec![0]].concat();
        for bytes in [&[][..], &[2], &[0, 0], &deep] {
            assert!(decode(LIST, bytes).is_err());
        }
        assert!(
            decode(
                r#"{"type":"array","items":"null"}"#,
                &[0xfe, 0xff, 0xff, 0x7f, 0]
            )
            .is_err()
        );
    }

    #[test]
    fn the_deepest_schema_and_value_fit_the_stack() {
        let schema = format!(
            r#"{}"int"{}"#,
            r#"{"type":"array","items":"#.repeat(124),
            "}".repeat(124)
        );
        let json = "[".repeat(MAX_DEPTH) + &"]".repeat(MAX_DEPTH);
        assert_eq!(
            decode(&schema, &encode(&schema, &json).unwrap()).unwrap(),
            json
        );
    }
}
