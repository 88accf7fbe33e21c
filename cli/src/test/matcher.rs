//! Finds the ID by which an output record matches its input record.

use std::fmt;
use std::str::FromStr;

use bytes::Bytes;
use highwater_batches::Record;
use serde_json::Value;

#[derive(Clone, PartialEq, Eq, Debug)]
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
                let document: Value = serde_json::from_slice(record.value.as_ref()?).ok()?;
                let nested = || {
                    field
                        .split('.')
                        .try_fold(&document, |value, name| value.get(name))
                };
                match document.get(field).or_else(nested)? {
                    Value::Null => None,
                    // Without quotes, so that it matches a key, a header, or the same number.
                    Value::String(text) => Some(text.clone().into()),
                    other => Some(other.to_string().into()),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_batches::Header;

    use super::*;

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
