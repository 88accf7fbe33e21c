//! Decodes the records that the console shows and searches.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use highwater_client::{Fetched, Record};
use highwater_core::Offset;
use highwater_io_real::clock;
use serde_json::Value;

use super::scan::{MAX_BATCH_BYTES, MAX_TIME};
use crate::configs::pair;
use crate::ops::configs::Pair;
use crate::out::warn;
use crate::reach::Reach;
use crate::schema::{Decoded, Decoder, Part, Registry, SchemaId, Selected};

/// Binary data can look like a different schema id in every record.
const MAX_IDS_PER_FETCH: usize = 200;

#[derive(Args, Debug)]
pub(super) struct SchemaOptions {
    /// Decode Avro, Protobuf and JSON Schema records with this registry. Its login is in --command-config. See docs/schemas.md.
    #[arg(long, value_name = "URL")]
    schema_registry: Option<String>,
    /// Decode a topic's keys with this .avsc or .proto file. Can be repeated.
    #[arg(long, value_name = "TOPIC=FILE[#MESSAGE]", value_parser = pair)]
    key_schema: Vec<Pair>,
    /// Decode a topic's values with this .avsc or .proto file. Can be repeated.
    #[arg(long, value_name = "TOPIC=FILE[#MESSAGE]", value_parser = pair)]
    value_schema: Vec<Pair>,
}

type Files = BTreeMap<String, Arc<Selected>>;

#[derive(Clone, Default)]
pub(super) struct Schemas {
    pub(super) registry: Option<Arc<Registry>>,
    keys: Files,
    values: Files,
}

impl Schemas {
    pub(super) fn new(options: &SchemaOptions, reach: &Reach) -> Result<Self, String> {
        Ok(Self {
            registry: Registry::from_option(options.schema_registry.as_deref(), reach)?
                .map(Registry::without_retries),
            keys: read_files(&options.key_schema)?,
            values: read_files(&options.value_schema)?,
        })
    }

    pub(super) fn decoding(&self, topic: &str) -> Decoding {
        Decoding {
            decoder: Decoder {
                registry: self.registry.clone(),
                key: self.keys.get(topic).cloned(),
                value: self.values.get(topic).cloned(),
            },
            spent: Cell::default(),
            is_registry_down: Cell::default(),
        }
    }
}

fn read_files(pairs: &[Pair]) -> Result<Files, String> {
    let mut files = Files::new();
    for (topic, file) in pairs {
        if files
            .insert(topic.clone(), Selected::from_file(file)?.into())
            .is_some()
        {
            return Err(format!("topic {topic} has two schema files"));
        }
    }
    Ok(files)
}

/// The decoder of one request.
pub(super) struct Decoding {
    decoder: Decoder,
    /// A scan checks its own time limit only between fetches, and a few bytes can take long to decode.
    spent: Cell<Duration>,
    is_registry_down: Cell<bool>,
}

impl Decoding {
    fn has_time(&self) -> bool {
        let has_time = self.spent.get() < 2 * MAX_TIME;
        if !has_time {
            warn("some records were not decoded, because that took too long");
        }
        has_time
    }

    /// Loads the schemas of the records in `range`.
    pub(super) async fn load(&self, fetched: &Fetched, range: Range<Offset>) {
        if self.decoder.registry.is_none() || self.is_registry_down.get() {
            return;
        }
        let (mut ids, start) = (BTreeSet::new(), clock::mono());
        let visit = |record: Record| {
            ids.extend(self.decoder.ids(&record));
            Ok(ids.len() < MAX_IDS_PER_FETCH && clock::mono() < start + MAX_TIME)
        };
        // The scan reports an unreadable batch.
        let _ = fetched.for_each_record_within(MAX_BATCH_BYTES, range, visit, drop);
        for id in ids
            .into_iter()
            .take_while(|_| clock::mono() < start + MAX_TIME)
        {
            self.load_id(id).await;
        }
    }

    pub(super) async fn load_for(&self, record: &Record) {
        for id in self.decoder.ids(record) {
            self.load_id(id).await;
        }
    }

    async fn load_id(&self, id: SchemaId) {
        if !self.is_registry_down.get()
            && let Err(why) = self.decoder.load(id).await
        {
            self.is_registry_down.set(true);
            warn(&why);
        }
    }

    fn decode(&self, record: &Record) -> Vec<(Part, Result<Decoded, String>)> {
        if !self.has_time() {
            return Vec::new();
        }
        let start = clock::mono();
        let decoded = self.decoder.decode(record);
        self.spent
            .update(|spent| spent + clock::mono().saturating_sub(start));
        decoded
    }

    /// Returns the decoded key and value for a search.
    pub(super) fn texts(&self, record: &Record) -> impl Iterator<Item = String> {
        self.decode(record).into_iter().filter_map(|(_, result)| {
            if result.is_err() {
                warn("some records cannot be decoded, so only their bytes were searched");
            }
            Some(result.ok()?.json)
        })
    }

    /// Adds at most `max` bytes of the decoded key and value to a record's document, or the reason why there are none.
    pub(super) fn annotate(&self, mut document: Value, record: &Record, max: usize) -> Value {
        for (part, result) in self.decode(record) {
            let name = part.name();
            match result {
                Ok(Decoded { format, json }) => {
                    document[format!("{name}_format")] = format.into();
                    document[format!("{name}_decoded")] =
                        json[..json.floor_char_boundary(max)].into();
                    if json.len() > max {
                        document["is_shortened"] = true.into();
                    }
                }
                Err(why) => document[format!("{name}_error")] = why.into(),
            }
        }
        document
    }
}
