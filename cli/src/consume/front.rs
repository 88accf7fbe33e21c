//! What `kafka-console-consumer` does differently from `consume`.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use highwater_batches::Record;

#[derive(Debug)]
pub(crate) struct Front {
    pub(crate) format: Rc<KafkaFormat>,
    /// The command ends after this long without a record.
    pub(crate) idle_timeout: Option<Duration>,
    pub(crate) commits: bool,
    /// Counts the records that were printed.
    pub(crate) printed: Cell<u64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Column {
    Timestamp,
    Partition,
    Offset,
    Headers,
    Key(Deserializer),
    Value(Deserializer),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Deserializer {
    Text,
    Integer,
    Long,
}

/// The output of Kafka's `DefaultMessageFormatter`.
#[derive(Debug)]
pub(crate) struct KafkaFormat {
    pub(crate) columns: Vec<Column>,
    pub(crate) column_separator: String,
    pub(crate) line_separator: String,
    pub(crate) header_separator: String,
    pub(crate) null: String,
    /// The topics whose timestamps the broker sets.
    pub(crate) append_time_topics: BTreeSet<String>,
}

impl KafkaFormat {
    /// Fails if a key or value does not fit its deserializer.
    pub(super) fn render(
        &self,
        (topic, partition): (&str, i32),
        record: &Record,
    ) -> Result<Vec<u8>, String> {
        let bytes = |bytes: Option<&[u8]>| bytes.unwrap_or(self.null.as_bytes()).to_vec();
        let deserialize = |how, data: Option<&[u8]>| {
            let number = match (how, data) {
                (Deserializer::Text, _) | (_, None) => return Ok(bytes(data)),
                (Deserializer::Integer, Some(data)) => {
                    data.try_into().map(i32::from_be_bytes).map(i64::from)
                }
                (Deserializer::Long, Some(data)) => data.try_into().map(i64::from_be_bytes),
            };
            number.map(|number| number.to_string().into_bytes()).map_err(|_| {
                format!("{topic}-{partition}, offset {}: the data has the wrong size for {how:?}Deserializer; leave that out", record.offset)
            })
        };
        let render = |column: &Column| {
            Ok(match *column {
                Column::Timestamp if self.append_time_topics.contains(topic) => {
                    format!("LogAppendTime:{}", record.timestamp).into()
                }
                Column::Timestamp => format!("CreateTime:{}", record.timestamp).into(),
                Column::Partition => format!("Partition:{partition}").into(),
                Column::Offset => format!("Offset:{}", record.offset).into(),
                Column::Headers if record.headers.is_empty() => "NO_HEADERS".into(),
                Column::Headers => {
                    let headers = record
                        .headers
                        .iter()
                        .map(|one| [one.name.to_vec(), bytes(one.value.as_deref())].join(&b':'));
                    Vec::from_iter(headers).join(self.header_separator.as_bytes())
                }
                Column::Key(how) => deserialize(how, record.key.as_deref())?,
                Column::Value(how) => deserialize(how, record.value.as_deref())?,
            })
        };
        let columns: Result<Vec<Vec<u8>>, String> = self.columns.iter().map(render).collect();
        let mut line = columns?.join(self.column_separator.as_bytes());
        line.extend(self.line_separator.bytes());
        Ok(line)
    }
}
