//! How a record names its schema: in a prefix of the key or value, or in a header.

use std::fmt;

use apache_avro::Uuid;
use bytes::Bytes;
use highwater_batches::Record;
use prost_reflect::prost::encoding::{decode_varint, encode_varint};

use super::check_depth;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Part {
    Key,
    Value,
}

impl Part {
    pub(crate) const BOTH: [Self; 2] = [Self::Key, Self::Value];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Key => "key",
            Self::Value => "value",
        }
    }

    pub(super) fn header(self) -> &'static str {
        match self {
            Self::Key => "__key_schema_id",
            Self::Value => "__value_schema_id",
        }
    }

    /// Returns the subject that serializers use by default.
    pub(crate) fn subject(self, topic: &str) -> String {
        format!("{topic}-{}", self.name())
    }

    /// Returns true if this part of the record begins like a schema id, or has one in a header.
    pub(crate) fn has_schema_id(self, record: &Record) -> bool {
        Frame::of(record, self).is_some()
    }

    pub(crate) fn of(self, record: &Record) -> Option<&[u8]> {
        match self {
            Self::Key => record.key.as_deref(),
            Self::Value => record.value.as_deref(),
        }
    }

    pub(crate) fn set(self, record: &mut Record, bytes: Bytes) {
        match self {
            Self::Key => record.key = Some(bytes),
            Self::Value => record.value = Some(bytes),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum SchemaId {
    Number(i32),
    Guid(Uuid),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(id) => write!(f, "schema {id}"),
            Self::Guid(id) => write!(f, "schema {id}"),
        }
    }
}

pub(super) struct Frame<'a> {
    pub(super) id: SchemaId,
    after_id: &'a [u8],
    /// The whole key or value, if the id is in a header.
    separate_payload: Option<&'a [u8]>,
}

impl<'a> Frame<'a> {
    pub(super) fn of(record: &'a Record, part: Part) -> Option<Self> {
        let bytes = part.of(record)?;
        let header = record.headers.iter().rfind(|one| one.name == part.header());
        let header = header.and_then(|one| one.value.as_deref());
        let (id, after_id) = match header.unwrap_or(bytes).split_first()? {
            (0, rest) => {
                let (id, rest) = rest.split_first_chunk()?;
                // Ids start at 1, so a small 64-bit integer is not taken for a frame.
                let id = Some(i32::from_be_bytes(*id)).filter(|id| *id > 0)?;
                (SchemaId::Number(id), rest)
            }
            (1, rest) => {
                let (guid, rest) = rest.split_first_chunk()?;
                (SchemaId::Guid(Uuid::from_bytes(*guid)), rest)
            }
            _ => return None,
        };
        Some(Self {
            id,
            after_id,
            separate_payload: header.map(|_| bytes),
        })
    }

    pub(super) fn is_in_header(&self) -> bool {
        self.separate_payload.is_some()
    }

    /// Returns the message indexes, which only Protobuf has, and the payload.
    pub(super) fn split(&self, has_indexes: bool) -> Result<(Vec<usize>, &'a [u8]), String> {
        let (mut rest, mut indexes) = (self.after_id, Vec::new());
        if has_indexes {
            let count = read_index(&mut rest)?;
            check_depth(count)?;
            for _ in 0..count {
                indexes.push(read_index(&mut rest)?);
            }
            // An empty list is short for the first message.
            indexes.resize(count.max(1), 0);
        }
        Ok((indexes, self.separate_payload.unwrap_or(rest)))
    }
}

/// Reads a zigzag varint that is not negative.
fn read_index(bytes: &mut &[u8]) -> Result<usize, &'static str> {
    let zigzag = decode_varint(bytes).ok().filter(|number| number % 2 == 0);
    zigzag
        .and_then(|number| usize::try_from(number / 2).ok())
        .ok_or("its message indexes are invalid")
}

pub(super) fn prefix(id: i32, message: &[usize]) -> Vec<u8> {
    let mut bytes = vec![0];
    bytes.extend(id.to_be_bytes());
    match message {
        [] => {}
        [0] => bytes.push(0),
        _ => {
            for number in [message.len()].iter().chain(message) {
                encode_varint(*number as u64 * 2, &mut bytes);
            }
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn indexes(value: &[u8]) -> Option<Result<Vec<usize>, String>> {
        let record = Record {
            value: Some(value.to_vec().into()),
            ..Record::default()
        };
        Some(
            Frame::of(&record, Part::Value)?
                .split(true)
                .map(|parts| parts.0),
        )
    }

    #[test]
    fn a_prefix_has_an_id_and_zigzag_indexes() {
        assert_eq!(prefix(258, &[1, 0]), [0, 0, 0, 1, 2, 4, 2, 0]);
        for message in [vec![0], vec![70, 0]] {
            assert_eq!(indexes(&prefix(1, &message)), Some(Ok(message)));
        }
        for plain in [&b""[..], b"\0\0\0\x01", b"plain text", &7_i64.to_be_bytes()] {
            assert_eq!(indexes(plain), None);
        }
        for tail in [&[][..], &[1], &[4, 2], &[0xfe, 0xff, 0x7f]] {
            assert!(indexes(&[&prefix(1, &[]), tail].concat()).unwrap().is_err());
        }
    }
}
