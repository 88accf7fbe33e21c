//! Avro schemas and their binary encoding.

mod from_json;
mod to_json;

use apache_avro::reader::datum::GenericDatumReader;
use apache_avro::schema::{NamesRef, ResolvedSchema, UnionSchema};
use apache_avro::types::Value as Datum;
use apache_avro::writer::datum::GenericDatumWriter;
use apache_avro::{Schema, util};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{MAX_BYTES, MAX_DEPTH};

/// The attribute to which [`simplify`] moves a field's default.
const DEFAULT: &str = "highwater.default";

pub(super) struct Avro {
    /// A record with a field for each reference and for the root, so that they share their named types.
    scope: Schema,
    root: Schema,
}

impl Avro {
    pub(super) fn parse(text: &str, references: &[(String, String)]) -> Result<Self, String> {
        util::max_allocation_bytes(MAX_BYTES);
        util::max_decode_recursion_depth(MAX_DEPTH);
        let mut fields = Vec::new();
        for text in references
            .iter()
            .map(|(_, text)| text.as_str())
            .chain([text])
        {
            let mut schema: Value = serde_json::from_str(text).map_err(invalid)?;
            simplify(&mut schema);
            fields.push(json!({"name": format!("f{}", fields.len()), "type": schema}));
        }
        let scope = json!({"type": "record", "name": "HighwaterScope", "fields": fields});
        let scope = Schema::parse_str(&scope.to_string()).map_err(invalid)?;
        let Schema::Record(record) = &scope else {
            unreachable!("the scope is a record")
        };
        let avro = Self {
            root: record.fields[references.len()].schema.clone(),
            scope,
        };
        avro.resolved()?;
        Ok(avro)
    }

    fn resolved(&self) -> Result<ResolvedSchema<'_>, String> {
        ResolvedSchema::new(&self.scope).map_err(invalid)
    }

    pub(super) fn decode(&self, bytes: &[u8]) -> Result<String, String> {
        let resolved = self.resolved()?;
        let (names, mut text) = (resolved.get_names().clone(), String::new());
        to_json::write(&mut text, &names, &self.root, &self.read(resolved, bytes)?)?;
        Ok(text)
    }

    pub(super) fn is_unordered(&self, bytes: &[u8]) -> Result<bool, String> {
        Ok(is_unordered(&self.read(self.resolved()?, bytes)?))
    }

    fn read<'a>(&'a self, resolved: ResolvedSchema<'a>, mut bytes: &[u8]) -> Result<Datum, String> {
        let reader = GenericDatumReader::builder(&self.root)
            .resolved_writer_schemata(resolved)
            .build()
            .map_err(invalid)?;
        let value = reader
            .read_value(&mut bytes)
            .map_err(|error| error.to_string())?;
        // Avro has no tags, so this is often the only sign of a wrong schema.
        if !bytes.is_empty() {
            return Err("bytes are left after the last field".to_owned());
        }
        Ok(value)
    }

    pub(super) fn encode(&self, json: &RawValue) -> Result<Vec<u8>, String> {
        let resolved = self.resolved()?;
        let value = from_json::read(resolved.get_names(), &self.root, json)?;
        // The value was built from the schema.
        let writer = GenericDatumWriter::builder(&self.root)
            .resolved_schemata(resolved)
            .validate(false)
            .build()
            .map_err(invalid)?;
        writer
            .write_value_to_vec(value)
            .map_err(|error| error.to_string())
    }
}

fn is_unordered(value: &Datum) -> bool {
    match value {
        Datum::Map(items) => items.len() > 1 || items.values().any(is_unordered),
        Datum::Array(items) => items.iter().any(is_unordered),
        Datum::Record(fields) => fields.iter().any(|(_, value)| is_unordered(value)),
        Datum::Union(_, value) => is_unordered(value),
        _ => false,
    }
}

fn invalid(error: impl std::fmt::Display) -> String {
    format!("invalid Avro schema: {error}")
}

/// Hides defaults, and logical types other than decimals, from the library. It rejects some that registries and serializers accept.
fn simplify(schema: &mut Value) {
    match schema {
        Value::Array(schemas) => schemas.iter_mut().for_each(simplify),
        Value::Object(object) => {
            object.retain(|key, value| key != "logicalType" || value == "decimal");
            if let Some(default) = object.remove("default") {
                object.insert(DEFAULT.to_owned(), default);
            }
            for key in ["type", "fields", "items", "values"] {
                object.get_mut(key).into_iter().for_each(simplify);
            }
        }
        _ => {}
    }
}

fn resolve<'a>(names: &NamesRef<'a>, schema: &'a Schema) -> Result<&'a Schema, String> {
    match schema {
        Schema::Ref { name } => names
            .get(name)
            .copied()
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
        (Some(name), _) => name.fullname(None),
        (None, Schema::Decimal(_)) => "bytes".to_owned(),
        (None, other) => other.to_string().to_lowercase(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schema::parse_json;

    const LIST: &str = r#"{"type":"record","name":"a.L","fields":[{"name":"n","type":["null","L"],"default":null}]}"#;
    const DECIMAL: &str =
        r#"{"type":"fixed","name":"D","size":2,"logicalType":"decimal","precision":4,"scale":2}"#;

    fn encode(schema: &str, json: &str) -> Result<Vec<u8>, String> {
        Avro::parse(schema, &[])
            .unwrap()
            .encode(parse_json(json.as_bytes())?)
    }

    fn decode(schema: &str, bytes: &[u8]) -> Result<String, String> {
        Avro::parse(schema, &[]).unwrap().decode(bytes)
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
        assert!(decode(r#"{"type":"array","items":"null"}"#, &[0xfe, 0xff, 0x7f, 0]).is_err());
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
