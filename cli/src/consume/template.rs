//! Format strings for records. The fields follow kcat and rpk.

use highwater_batches::Record;

use crate::out::escape;
use crate::{text, time};

const FIELDS: &str = "tpokvsKVShTdD";

#[derive(Clone, PartialEq, Eq, Debug)]
enum Part {
    Literal(Vec<u8>),
    Field(char),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Template(Vec<Part>);

impl Template {
    pub(super) fn parse(format: &str) -> Result<Self, String> {
        if !format.contains('%') {
            return Err(
                r"a format string needs a field, as in '%o %v\n'; for JSON, use --output json"
                    .to_owned(),
            );
        }
        let (mut parts, mut rest) = (Vec::new(), format);
        while let Some((literal, after)) = rest.split_once('%') {
            parts.push(Part::Literal(text::unescape(literal)?));
            let mut chars = after.chars();
            parts.push(match chars.next() {
                Some('%') => Part::Literal(b"%".to_vec()),
                Some(field) if chars.as_str().starts_with('{') => {
                    return Err(format!(r"modifiers such as %{field}{{...}} are not supported; write \x7b for a literal brace"));
                }
                Some(field) if FIELDS.contains(field) => Part::Field(field),
                _ => return Err("unknown field: use %t %p %o %k %v %s %K %V %S %h %T %d %D, or %% for a percent sign".to_owned()),
            });
            rest = chars.as_str();
        }
        parts.push(Part::Literal(text::unescape(rest)?));
        Ok(Self(parts))
    }

    /// Returns the template that prints each value on a line, after its key if there is a separator.
    pub(super) fn lines(key_separator: Option<&[u8]>) -> Self {
        let key = key_separator
            .into_iter()
            .flat_map(|separator| [Part::Field('k'), Part::Literal(separator.to_vec())]);
        Self(
            key.chain([Part::Field('v'), Part::Literal(b"\n".to_vec())])
                .collect(),
        )
    }

    pub(super) fn has_key(&self) -> bool {
        self.0.contains(&Part::Field('k'))
    }

    /// Appends the formatted record to `to`. `null` stands for a null key or value.
    pub(super) fn render(
        &self,
        to: &mut Vec<u8>,
        (topic, partition): (&str, i32),
        record: &Record,
        null: &[u8],
    ) {
        let length = |bytes: Option<&[u8]>| bytes.map_or(-1, |bytes| bytes.len() as i64);
        for part in &self.0 {
            match part {
                Part::Literal(bytes) => to.extend_from_slice(bytes),
                Part::Field('t') => to.extend_from_slice(topic.as_bytes()),
                Part::Field('p') => put_number(to, partition.into()),
                Part::Field('o') => put_number(to, record.offset),
                Part::Field('k') => to.extend_from_slice(record.key.as_deref().unwrap_or(null)),
                Part::Field('v' | 's') => {
                    to.extend_from_slice(record.value.as_deref().unwrap_or(null))
                }
                Part::Field('K') => put_number(to, length(record.key.as_deref())),
                Part::Field('V' | 'S') => put_number(to, length(record.value.as_deref())),
                Part::Field('T' | 'd') => put_number(to, record.timestamp),
                Part::Field('D') => to.extend(time::moment(record.timestamp).bytes()),
                Part::Field('h') => {
                    let headers = record.headers.iter().map(|header| {
                        let name = String::from_utf8_lossy(&header.name);
                        let value = header.value.as_deref().unwrap_or(null);
                        [escape(&name).as_bytes(), value].join(&b'=')
                    });
                    to.extend(headers.collect::<Vec<_>>().join(&b','));
                }
                Part::Field(other) => unreachable!("%{other} is not in FIELDS"),
            }
        }
    }
}

fn put_number(to: &mut Vec<u8>, number: i64) {
    to.extend_from_slice(itoa::Buffer::new().format(number).as_bytes());
}

#[cfg(test)]
mod tests {
    use highwater_batches::Header;

    use super::*;

    #[test]
    fn every_field_is_rendered() {
        let headers = vec![
            Header {
                name: "a".into(),
                value: Some("1".into()),
            },
            Header {
                name: "b\x1b".into(),
                value: None,
            },
        ];
        let record = Record {
            offset: 7,
            timestamp: 5,
            key: None,
            value: Some("hi".into()),
            headers,
        };
        let format: String = FIELDS.chars().map(|field| format!("%{field} ")).collect();
        let mut text = Vec::new();
        Template::parse(&(format + r"%%\n"))
            .unwrap()
            .render(&mut text, ("t", 2), &record, b"NULL");
        assert_eq!(
            String::from_utf8(text).unwrap(),
            "t 2 7 NULL hi hi -1 2 2 a=1,b\\u{1b}=NULL 5 5 1970-01-01T00:00:00.005Z %\n"
        );
    }

    #[test]
    fn mistakes_are_rejected() {
        for wrong in ["json", "%", "%x", "%v{hex}"] {
            assert!(Template::parse(wrong).is_err(), "{wrong}");
        }
    }
}
