//! The schemas of the records that the console shows, searches and produces.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, ValueEnum};
use highwater_client::{Fetched, Record};
use highwater_core::Offset;
use highwater_io_real::{clock, task};
use serde_json::{Value, json};

use super::api::Outcome;
use super::routes::Call;
use super::scan::{MAX_BATCH_BYTES, MAX_TIME};
use crate::configs::pair;
use crate::ops::configs::Pair;
use crate::out::warn;
use crate::reach::Reach;
use crate::schema::{
    Decoder, Encoder, KeyFormat, Lookup, Part, Parts, Registry, SearchPath, Selected,
};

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
    #[command(flatten)]
    search_path: SearchPath,
    /// Which of a topic's keys to decode with the registry: auto, schema or raw, as for `consume`. Can be repeated.
    #[arg(long, value_name = "TOPIC=FORMAT", value_parser = key_format)]
    key_format: Vec<(String, KeyFormat)>,
}

fn key_format(text: &str) -> Result<(String, KeyFormat), String> {
    let (topic, format) = pair(text)?;
    Ok((
        topic,
        KeyFormat::from_str(&format, true).map_err(|_| "the format must be auto, schema or raw")?,
    ))
}

type Files = BTreeMap<String, Arc<Selected>>;

#[derive(Clone, Default)]
pub(super) struct Schemas {
    pub(super) registry: Option<Arc<Registry>>,
    keys: Files,
    values: Files,
    key_formats: BTreeMap<String, KeyFormat>,
}

impl Schemas {
    pub(super) fn new(options: &SchemaOptions, reach: &Reach) -> Result<Self, String> {
        Ok(Self {
            registry: Registry::from_option(options.schema_registry.as_deref(), reach)?
                .map(Registry::without_retries),
            keys: read_files(&options.key_schema, &options.search_path)?,
            values: read_files(&options.value_schema, &options.search_path)?,
            key_formats: options.key_format.iter().cloned().collect(),
        })
    }

    fn decoder(&self, topic: &str) -> Decoder {
        let decoder = Decoder {
            registry: self.registry.clone(),
            key: self.keys.get(topic).cloned(),
            value: self.values.get(topic).cloned(),
            key_format: self.key_formats.get(topic).copied().unwrap_or_default(),
            ..Decoder::default()
        };
        decoder.for_topic(topic)
    }

    pub(super) fn decoding(&self, topic: &str) -> Decoding {
        Decoding {
            decoder: self.decoder(topic),
            spent: Cell::default(),
            is_registry_down: Cell::default(),
        }
    }

    /// `subject` is `SUBJECT` or `SUBJECT#MESSAGE`. The topic's schema file takes precedence, as it does for decoding.
    pub(super) async fn encoder(
        &self,
        topic: &str,
        part: Part,
        subject: &str,
    ) -> Result<Encoder, String> {
        match (self.decoder(topic).file(part), self.registry.clone()) {
            (Some(file), _) => Encoder::from_file(part, Arc::clone(file)),
            (None, Some(registry)) => {
                let subject = subject.trim().to_owned();
                task::compute(move || Encoder::from_subject(part, &registry, &subject, None)).await
            }
            (None, None) => Err("the console has no schema registry".to_owned()),
        }
    }

    /// Fails unless this part may be written without an encoder: its subject is known not to exist, or it has a schema id already.
    pub(super) async fn check_unencoded(
        &self,
        topic: &str,
        part: Part,
        record: &Record,
    ) -> Result<(), String> {
        let decoder = self.decoder(topic);
        let is_exempt = part.of(record).is_none()
            || decoder.file(part).is_some()
            || part == Part::Key && decoder.key_format == KeyFormat::Raw;
        let Some(registry) = decoder.registry.filter(|_| !is_exempt) else {
            return Ok(());
        };
        let (name, subject) = (part.name(), part.subject(topic));
        let wanted = subject.clone();
        match task::compute(move || registry.has_subject(&wanted)).await {
            Ok(true) if !part.has_schema_id(record) => Err(format!(
                "the {name} is not encoded, although the subject {subject} exists: write it as JSON, and enter that as the {name} subject"
            )),
            Ok(_) => Ok(()),
            Err(why) => Err(format!(
                "it is unknown whether the {name} needs the subject {subject}: {why}; try again once the registry responds"
            )),
        }
    }
}

fn read_files(pairs: &[Pair], search_path: &SearchPath) -> Result<Files, String> {
    let mut files = Files::new();
    for (topic, file) in pairs {
        if files
            .insert(topic.clone(), search_path.read(file)?)
            .is_some()
        {
            return Err(format!("topic {topic} has two schema files"));
        }
    }
    Ok(files)
}

/// Says how the form for producing can encode a topic's keys and values: with a file, or with a subject that may not exist.
pub(super) async fn subjects(
    Call {
        state,
        client,
        params,
        ..
    }: Call<'_>,
) -> Outcome {
    let topic = params.required("topic")?;
    // All users share the registry's login, so the broker decides who may ask.
    client.topic(topic, false).await?;
    let (decoder, mut response) = (state.connector.schemas.decoder(topic), json!({}));
    for part in Part::BOTH {
        response[part.name()] = match (decoder.file(part), decoder.registry.clone()) {
            (Some(_), _) => json!({"is_file": true}),
            (None, Some(registry)) => {
                let subject = part.subject(topic);
                let found = task::compute(move || {
                    registry
                        .has_subject(&subject)
                        .map(|exists| exists.then_some(subject))
                });
                json!({"subject": found.await.inspect_err(|why| warn(why)).unwrap_or_default()})
            }
            (None, None) => Value::Null,
        };
    }
    Ok(response)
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
            ids.extend(self.decoder.lookups(&record).map(|(_, lookup)| lookup));
            Ok(ids.len() < MAX_IDS_PER_FETCH && clock::mono() < start + MAX_TIME)
        };
        // The scan reports an unreadable batch.
        let _ = fetched.for_each_record_within(MAX_BATCH_BYTES, range, visit, drop);
        for id in ids
            .into_iter()
            .take_while(|_| clock::mono() < start + MAX_TIME)
        {
            self.load_one(&id).await;
        }
    }

    pub(super) async fn load_for(&self, record: &Record) {
        for (_, lookup) in self.decoder.lookups(record) {
            self.load_one(&lookup).await;
        }
    }

    async fn load_one(&self, lookup: &Lookup) {
        if !self.is_registry_down.get()
            && let Some(registry) = &self.decoder.registry
            && let Err(why) = registry.load(lookup).await
        {
            self.is_registry_down.set(true);
            warn(&why);
        }
    }

    fn decode(&self, record: &Record) -> Parts {
        if !self.has_time() {
            return Parts::default();
        }
        let start = clock::mono();
        let decoded = self.decoder.decode(record);
        self.spent
            .update(|spent| spent + clock::mono().saturating_sub(start));
        decoded
    }

    pub(super) fn for_search(&self, record: &Record) -> Parts {
        let parts = self.decode(record);
        if parts.decoded().count() < parts.0.len() {
            warn("some records cannot be decoded, so only their bytes were searched");
        }
        parts
    }

    /// Adds at most `max` bytes of the decoded key and value to a record's document, or the reason why there are none.
    pub(super) fn annotate(&self, mut document: Value, record: &Record, max: usize) -> Value {
        let parts = self.decode(record);
        for (name, value) in parts.describe() {
            document[name] = value;
        }
        for (part, json) in parts.decoded() {
            document[format!("{}_decoded", part.name())] =
                json[..json.floor_char_boundary(max)].into();
            if json.len() > max {
                document["is_shortened"] = true.into();
            }
        }
        document
    }
}
