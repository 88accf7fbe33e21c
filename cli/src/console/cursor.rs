//! Where the next request for records continues. The page keeps it as text: `TOPIC_ID/PARTITION:OFFSET[:TIMESTAMP],...`.

use std::collections::BTreeMap;
use std::fmt;

use highwater::http::StatusCode;
use highwater_core::Offset;
use highwater_core::wire::Uuid;

use super::api::{ApiError, Params};

#[derive(Clone, Default)]
pub(super) struct Cursor {
    /// Empty before the first request.
    topic_id: String,
    pub(super) offsets: BTreeMap<i32, Offset>,
    /// A scan's bounds.
    pub(super) bounds: BTreeMap<i32, i64>,
}

impl Cursor {
    /// Reads the parameter `cursor`, if there is one.
    pub(super) fn of(params: &Params) -> Result<Option<Self>, ApiError> {
        let invalid = || ApiError::invalid("the cursor must be that of an earlier response");
        let parse = |text| Self::parse(text).ok_or_else(invalid);
        params.get("cursor").map(parse).transpose()
    }

    fn parse(text: &str) -> Option<Self> {
        let (topic_id, entries) = text.rsplit_once('/').unwrap_or(("", text));
        let mut cursor = Self {
            topic_id: topic_id.to_owned(),
            ..Self::default()
        };
        for entry in entries.split_terminator(',') {
            let mut fields = entry.split(':');
            let partition = fields.next()?.parse().ok()?;
            cursor
                .offsets
                .insert(partition, fields.next()?.parse().ok()?);
            if let Some(bound) = fields.next() {
                cursor.bounds.insert(partition, bound.parse().ok()?);
            }
        }
        Some(cursor)
    }

    /// Ties the cursor to a topic. Fails if its offsets are those of an earlier topic of that name.
    pub(super) fn bind(&mut self, topic_id: Uuid) -> Result<(), ApiError> {
        let before = std::mem::replace(&mut self.topic_id, topic_id.to_string());
        if before.is_empty() || before == self.topic_id {
            return Ok(());
        }
        let message = "the topic was deleted and created again";
        Err(ApiError::new(StatusCode::GONE, message))
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/", self.topic_id)?;
        for (partition, offset) in &self.offsets {
            match self.bounds.get(partition) {
                Some(bound) => write!(f, "{partition}:{offset}:{bound},")?,
                None => write!(f, "{partition}:{offset},")?,
            }
        }
        Ok(())
    }
}
