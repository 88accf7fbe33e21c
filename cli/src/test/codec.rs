//! Serves the test's schema registry, and finds the IDs of records that may have schemas.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError, mpsc};

use bytes::Bytes;
use highwater_batches::Record;
use highwater_io_real::process;

use super::Options;
use super::matcher::{Matcher, id_of};
use crate::reach::ConfigFile;
use crate::sandbox::{listen, registry};
use crate::schema::{Decoder, Encoder, KeyFormat, Part, Parts, Registry, SchemaId};
use crate::text;

pub(super) struct Codec {
    /// The registry for the user's commands.
    pub(super) url: String,
    store: Arc<registry::Registry>,
    client: Arc<Registry>,
    decoder: Decoder,
    loaded: Mutex<BTreeSet<SchemaId>>,
    encoders: Vec<(String, Encoder)>,
    matchers: BTreeMap<String, Matcher>,
    /// The rules to try for any other topic. A retry topic has input records, and the topic between two stages may have either kind.
    fallbacks: [Matcher; 2],
}

impl Codec {
    /// Starts the registry, and registers the user's schemas.
    pub(super) fn start(options: &Options) -> Result<Self, String> {
        let store = Arc::<registry::Registry>::default();
        let url = serve(Arc::clone(&store))
            .map_err(|why| format!("cannot serve the schema registry: {why}"))?;
        let client = Registry::new(&url, &ConfigFile::default(), options.timeout)?;
        let mut encoders = Vec::new();
        for (topic, details) in &options.details {
            for (part, file) in [
                (Part::Key, &details.key_schema),
                (Part::Value, &details.schema),
            ] {
                let Some(file) = file else { continue };
                let subject = register(&store, &part.subject(topic), file)?;
                let encoder = Encoder::from_subject(part, &client, &subject, None)
                    .map_err(|why| format!("{file}: {why}"))?;
                encoders.push((topic.clone(), encoder));
            }
        }
        let has_rule = |topic: &str| {
            options.is_input(topic)
                || options.is_output(topic)
                || options.details.contains_key(topic)
        };
        let matchers = options
            .topics()
            .filter(|(name, _)| has_rule(name))
            .map(|(name, _)| (name.clone(), options.matcher(name)));
        // Input that the user has encoded needs the user's registry.
        let own = std::env::var("SCHEMA_REGISTRY_URL").ok().filter(|_| {
            encoders.is_empty()
                && !options
                    .load
                    .iter()
                    .chain(&options.check)
                    .any(|script| script.contains("{registry}"))
                && !options
                    .programs
                    .iter()
                    .any(|program| program.uses("{registry}"))
        });
        Ok(Self {
            url: own.unwrap_or(url),
            store,
            client: Arc::clone(&client),
            decoder: Decoder {
                registry: Some(client),
                key_format: KeyFormat::Schema,
                ..Decoder::default()
            },
            loaded: Mutex::default(),
            encoders,
            matchers: matchers.collect(),
            fallbacks: [options.input_matcher(), options.output_matcher()],
        })
    }

    pub(super) fn encode(&self, topic: &str, record: &mut Record) -> Result<(), String> {
        self.encoders
            .iter()
            .filter(|(name, _)| name == topic)
            .try_for_each(|(_, encoder)| encoder.encode(record))
    }

    /// Decodes the parts that name a registered schema. It blocks for the first record of each schema.
    pub(super) fn decode(&self, record: &Record) -> Parts {
        let mut loaded = self.loaded.lock().unwrap_or_else(PoisonError::into_inner);
        for (_, lookup) in self.decoder.lookups(record) {
            // A runtime cannot start inside another.
            let load = || {
                std::thread::scope(|scope| {
                    scope
                        .spawn(|| process::run(self.client.load(&lookup)))
                        .join()
                })
            };
            if !loaded.contains(&lookup.id)
                && self.store.contains(lookup.id)
                && matches!(load(), Ok(Ok(())))
            {
                loaded.insert(lookup.id);
            }
        }
        if loaded.is_empty() {
            Parts::default()
        } else {
            self.decoder.decode(record)
        }
    }

    /// Says why a record that names a registered schema cannot be decoded.
    pub(super) fn error(&self, record: &Record) -> Option<String> {
        self.decode(record)
            .0
            .into_iter()
            .find_map(|(part, decoded)| {
                // A plain key, such as a number, can begin like a schema id.
                let mut lookups = self.decoder.lookups(record);
                decoded.err().filter(|_| {
                    lookups.any(|(one, lookup)| one == part && self.store.contains(lookup.id))
                })
            })
    }

    /// Returns a record's ID, or `None` if it has none.
    pub(super) fn id(&self, topic: &str, record: &Record) -> Option<Bytes> {
        let mut plain = record.clone();
        for (part, json) in self.decode(record).decoded() {
            part.set(&mut plain, id_of(json).into());
        }
        match self.matchers.get(topic) {
            Some(matcher) => matcher.id(&plain),
            None => self.fallbacks.iter().find_map(|matcher| matcher.id(&plain)),
        }
    }
}

/// Returns the registry's URL. The registry has its own thread, because the test's thread blocks while it loads a schema.
fn serve(store: Arc<registry::Registry>) -> std::io::Result<String> {
    let (sender, receiver) = mpsc::channel();
    std::thread::Builder::new().spawn(move || {
        process::run(async {
            match listen(None).await {
                Ok((address, listener)) => {
                    let _ = sender.send(Ok(format!("http://{address}")));
                    registry::serve(listener, store).await;
                }
                Err(error) => drop(sender.send(Err(error))),
            }
        })
    })?;
    receiver.recv().map_err(std::io::Error::other)?
}

/// Registers `FILE` or `FILE#MESSAGE`, and returns `SUBJECT` or `SUBJECT#MESSAGE`.
fn register(store: &registry::Registry, subject: &str, argument: &str) -> Result<String, String> {
    let (file, message) = argument.split_at(
        argument
            .rfind(".proto#")
            .map_or(argument.len(), |at| at + ".proto".len()),
    );
    let format = match file.to_ascii_lowercase().rsplit('.').next() {
        Some("avsc") => "AVRO",
        Some("proto") => "PROTOBUF",
        Some("json") => "JSON",
        _ => {
            return Err(format!(
                "{file}: the name must end in .avsc, .proto, or .json for JSON Schema"
            ));
        }
    };
    store
        .register(subject, format, &text::read(Path::new(file))?)
        .map_err(|why| format!("{file}: {why}"))?;
    Ok(format!("{subject}{message}"))
}
