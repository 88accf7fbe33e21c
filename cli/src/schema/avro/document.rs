//! Reads the JSON of an Avro schema as leniently as serializers do, and rewrites it for the library, which follows the specification.

use std::collections::{BTreeMap, BTreeSet};

use regex_lite::{Captures, Regex};
use serde_json::{Map, Value, json};

/// The attribute to which a field's default is moved, because the library rejects some that serializers accept.
pub(super) const DEFAULT: &str = "highwater.default";

/// Stands for the null namespace, which the library would replace with the enclosing one.
pub(super) const NO_NAMESPACE: &str = "(none).";

const PRIMITIVES: [&str; 8] = [
    "null", "boolean", "int", "long", "float", "double", "bytes", "string",
];

/// The JSON parser has the same limit.
const MAX_NESTING: usize = 128;

/// A schema in which every named type is replaced by its full name, and defined apart.
#[derive(Default)]
pub(super) struct Document {
    root: Value,
    types: BTreeMap<String, Value>,
}

impl Document {
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let json =
            serde_json::from_str(text).or_else(|_| serde_json::from_str(&to_strict_json(text)));
        let mut document = Self::default();
        document.root = document.flatten(json.map_err(|error| error.to_string())?, "")?;
        Ok(document)
    }

    /// Returns a value that is equal for all spellings of a schema.
    pub(super) fn canonical(&self) -> Value {
        json!([self.root, self.types])
    }

    fn flatten(&mut self, schema: Value, namespace: &str) -> Result<Value, String> {
        let mut object = match schema {
            Value::String(name) if !PRIMITIVES.contains(&&*name) => {
                return Ok(qualify(&name, namespace).into());
            }
            Value::Array(branches) => {
                return branches
                    .into_iter()
                    .map(|one| self.flatten(one, namespace))
                    .collect();
            }
            Value::Object(object) => object,
            other => return Ok(other),
        };
        let kind = object
            .get("type")
            .cloned()
            .ok_or("a schema has no \"type\"")?;
        let member = match kind.as_str() {
            Some("record" | "error" | "enum" | "fixed") => return self.define(object, namespace),
            Some("array") => "items",
            Some("map") => "values",
            Some(name) if PRIMITIVES.contains(&name) && object.len() > 1 => {
                return Ok(object.into());
            }
            _ => return self.flatten(kind, namespace),
        };
        if let Some(inner) = object.get_mut(member) {
            *inner = self.flatten(inner.take(), namespace)?;
        }
        Ok(object.into())
    }

    fn define(&mut self, mut object: Map<String, Value>, enclosing: &str) -> Result<Value, String> {
        let (name, namespace) = (object.remove("name"), object.remove("namespace"));
        let name = name
            .as_ref()
            .and_then(Value::as_str)
            .ok_or("a type has no \"name\"")?;
        let name = qualify(
            name,
            namespace
                .as_ref()
                .and_then(Value::as_str)
                .unwrap_or(enclosing),
        );
        let namespace = name.rsplit_once('.').map_or("", |(namespace, _)| namespace);
        let fields = object.get_mut("fields").and_then(Value::as_array_mut);
        for field in fields
            .into_iter()
            .flatten()
            .filter_map(Value::as_object_mut)
        {
            field.retain(|key, value| !is_default_attribute(key, value));
            if let Some(inner) = field.get_mut("type") {
                *inner = self.flatten(inner.take(), namespace)?;
            }
        }
        object.retain(|key, value| !is_default_attribute(key, value));
        self.insert(&name, &object.into())?;
        Ok(name.into())
    }

    /// A type may be defined several times, if the definitions describe the same data.
    fn insert(&mut self, name: &str, definition: &Value) -> Result<(), String> {
        let known = self
            .types
            .entry(name.to_owned())
            .or_insert_with(|| definition.clone());
        match essentials(known, false) == essentials(definition, false) {
            true => Ok(()),
            false => Err(format!("the type {name} has two different definitions")),
        }
    }

    /// Returns one schema that defines each type at its first use. Missing types are taken from `others`.
    pub(super) fn assemble(mut self, others: &[Self]) -> Result<Value, String> {
        let mut root = essentials(&self.root, true);
        self.expand(&mut root, others, &mut BTreeSet::new(), 0)?;
        Ok(root)
    }

    fn expand(
        &mut self,
        schema: &mut Value,
        others: &[Self],
        expanded: &mut BTreeSet<String>,
        depth: usize,
    ) -> Result<(), String> {
        if depth > MAX_NESTING {
            return Err("its types are nested too deeply".to_owned());
        }
        if let Some(name) = schema.as_str().filter(|name| !PRIMITIVES.contains(name)) {
            let name = self.find(name, others)?;
            let prefix = if name.contains('.') { "" } else { NO_NAMESPACE };
            let for_library = json!(format!("{prefix}{name}"));
            if !expanded.insert(name.clone()) {
                *schema = for_library;
                return Ok(());
            }
            *schema = essentials(&self.types[&name], true);
            schema["name"] = for_library;
        }
        let inner = match schema {
            Value::Array(branches) => Vec::from_iter(branches),
            Value::Object(object) => Vec::from_iter(object.iter_mut().flat_map(
                |(key, value)| match (&**key, value) {
                    ("fields", Value::Array(fields)) => {
                        Vec::from_iter(fields.iter_mut().filter_map(|field| field.get_mut("type")))
                    }
                    ("items" | "values", inner) => vec![inner],
                    _ => Vec::new(),
                },
            )),
            _ => Vec::new(),
        };
        inner
            .into_iter()
            .try_for_each(|inner| self.expand(inner, others, expanded, depth + 1))
    }

    /// Returns the name under which a type is in `types`. As in Java, the null namespace is searched last.
    fn find(&mut self, name: &str, others: &[Self]) -> Result<String, String> {
        for name in [name, name.rsplit('.').next().unwrap_or(name)] {
            if !self.types.contains_key(name) {
                let definers = others.iter().filter(|other| other.types.contains_key(name));
                for (name, definition) in definers.flat_map(|other| &other.types) {
                    self.insert(name, definition)?;
                }
            }
            if self.types.contains_key(name) {
                return Ok(name.to_owned());
            }
        }
        Err(format!("the type {name} is not defined"))
    }
}

fn qualify(name: &str, namespace: &str) -> String {
    match name.strip_prefix('.') {
        Some(name) => name.to_owned(),
        None if name.contains('.') || namespace.is_empty() => name.to_owned(),
        None => format!("{namespace}.{name}"),
    }
}

/// Returns true for an attribute that Java leaves out when it prints a schema.
fn is_default_attribute(key: &str, value: &Value) -> bool {
    match key {
        "doc" => value.is_null(),
        "order" => value == "ascending",
        "aliases" => value.as_array().is_some_and(Vec::is_empty),
        _ => false,
    }
}

/// Returns only the attributes that describe the data. Of the logical types, only a decimal has a JSON form of its own.
fn essentials(schema: &Value, keeps_defaults: bool) -> Value {
    let object = match schema {
        Value::Array(items) => {
            return items
                .iter()
                .map(|one| essentials(one, keeps_defaults))
                .collect();
        }
        Value::Object(object) => object,
        other => return other.clone(),
    };
    let is_decimal = schema["logicalType"] == "decimal";
    let kept = Map::from_iter(object.iter().filter_map(|(key, value)| match &**key {
        "type" if value == "error" && object.contains_key("fields") => {
            Some((key.clone(), "record".into()))
        }
        "type" | "fields" | "items" | "values" => {
            Some((key.clone(), essentials(value, keeps_defaults)))
        }
        "name" | "symbols" | "size" => Some((key.clone(), value.clone())),
        "logicalType" | "precision" | "scale" if is_decimal => Some((key.clone(), value.clone())),
        "default" if keeps_defaults => Some((DEFAULT.to_owned(), value.clone())),
        _ => None,
    }));
    match kept.get("type") {
        Some(kind) if kept.len() == 1 => kind.clone(),
        _ => kept.into(),
    }
}

/// Removes the comments that Java accepts, and quotes the `NaN` and `Infinity` that Python accepts. Lines keep their numbers.
fn to_strict_json(text: &str) -> String {
    let tokens = Regex::new(r#"(?s)"(?:\\.|[^"\\])*"|//[^\r\n]*|/\*.*?\*/|NaN|-?Infinity"#)
        .expect("the pattern is valid");
    let replace = |token: &Captures<'_>| match token[0].as_bytes()[0] {
        b'"' => token[0].to_owned(),
        b'/' => token[0].replace(|c| c != '\n', " "),
        _ => format!("\"{}\"", &token[0]),
    };
    tokens.replace_all(text, replace).into_owned()
}
