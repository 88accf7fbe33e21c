//! Finds the schemas of a record, and decodes its key and value.

use std::sync::Arc;

use highwater_batches::Record;

use super::frame::{Frame, Part, SchemaId};
use super::{Registry, Schema, Selected};

const PARTS: [Part; 2] = [Part::Key, Part::Value];

/// The default decodes nothing. A schema file takes precedence over the registry.
#[derive(Clone, Default)]
pub(crate) struct Decoder {
    pub(crate) registry: Option<Arc<Registry>>,
    pub(crate) key: Option<Arc<Selected>>,
    pub(crate) value: Option<Arc<Selected>>,
}

pub(crate) struct Decoded {
    pub(crate) format: &'static str,
    pub(crate) json: String,
}

impl Decoder {
    fn file(&self, part: Part) -> Option<&Selected> {
        match part {
            Part::Key => self.key.as_deref(),
            Part::Value => self.value.as_deref(),
        }
    }

    /// Returns what must be loaded before the record is decoded.
    pub(crate) fn ids(&self, record: &Record) -> impl Iterator<Item = SchemaId> {
        let parts = PARTS
            .into_iter()
            .filter(|part| self.registry.is_some() && self.file(*part).is_none());
        parts.filter_map(|part| Some(Frame::of(record, part)?.id))
    }

    /// Fails only if the registry is unavailable.
    pub(crate) async fn load(&self, id: SchemaId) -> Result<(), String> {
        match &self.registry {
            Some(registry) => registry.load(id).await,
            None => Ok(()),
        }
    }

    /// Returns a result for each part that has a schema and is not null.
    pub(crate) fn decode(&self, record: &Record) -> Vec<(Part, Result<Decoded, String>)> {
        let decode = |part| {
            let result = match (self.file(part), &self.registry) {
                (Some(file), _) => with_file(file, part.of(record)?, Frame::of(record, part)),
                (None, Some(registry)) => {
                    let frame = Frame::of(record, part)?;
                    registry
                        .cached(frame.id)
                        .and_then(|schema| framed(&schema, &frame))
                        .map_err(|why| format!("{}: {why}", frame.id))
                }
                (None, None) => return None,
            };
            // A library's error can quote the whole record.
            Some((part, result.map_err(|why| format!("{why:.500}"))))
        };
        PARTS.into_iter().filter_map(decode).collect()
    }
}

fn plain(schema: &Schema, message: &[usize], bytes: &[u8]) -> Result<Decoded, String> {
    Ok(Decoded {
        format: schema.format(),
        json: schema.decode(message, bytes)?,
    })
}

fn framed(schema: &Schema, frame: &Frame<'_>) -> Result<Decoded, String> {
    let (message, payload) = frame.split(matches!(schema, Schema::Protobuf(_)))?;
    plain(schema, &message, payload)
}

/// Avro data can begin like a frame, so both readings are tried.
fn with_file(file: &Selected, bytes: &[u8], frame: Option<Frame<'_>>) -> Result<Decoded, String> {
    let whole = plain(&file.schema, &file.message, bytes);
    let Some(frame) = frame.filter(|frame| !frame.is_in_header()) else {
        return whole;
    };
    // The frame's indexes refer to the registered file, whose messages may be in another order.
    let payload = frame.split(!file.message.is_empty());
    match (
        whole,
        payload.and_then(|(_, bytes)| plain(&file.schema, &file.message, bytes)),
    ) {
        (Ok(_), Ok(_)) => {
            Err("it is valid both with and without a schema id at its start".to_owned())
        }
        (whole, payload) => whole.or(payload),
    }
}
