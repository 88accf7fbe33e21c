//! The options that choose the schemas of `produce`.

use std::cell::Cell;
use std::sync::Arc;

use clap::Args;
use highwater_batches::Record;

use crate::out::warn;
use crate::reach::Reach;
use crate::schema::{Encoder, Part, Registry, SearchPath};

#[derive(Args, Debug)]
pub(super) struct Schemas {
    /// Encode each value, which must be JSON, with a schema from this registry. Its login is in --command-config. See docs/schemas.md.
    #[arg(long, value_name = "URL")]
    schema_registry: Option<String>,
    /// Also encode keys, with the latest version of this subject.
    #[arg(long, value_name = "SUBJECT[#MESSAGE]", requires = "schema_registry", conflicts_with_all = ["key_schema", "value_schema"])]
    key_subject: Option<String>,
    /// Encode keys with this version of --key-subject instead. A key's bytes include its schema id.
    #[arg(long, value_name = "N", requires = "key_subject")]
    key_version: Option<u32>,
    /// Write keys as they are, although the subject TOPIC-key may exist.
    #[arg(long, value_name = "FORMAT", value_parser = ["raw"], requires = "schema_registry", conflicts_with = "key_subject")]
    key_format: Option<String>,
    /// Encode values with the latest version of this subject [default: TOPIC-value].
    #[arg(long, value_name = "SUBJECT[#MESSAGE]", requires = "schema_registry", conflicts_with_all = ["key_schema", "value_schema"])]
    value_subject: Option<String>,
    /// Encode keys with this .avsc or .proto file, without a schema id.
    #[arg(
        long,
        value_name = "FILE[#MESSAGE]",
        conflicts_with = "schema_registry"
    )]
    key_schema: Option<String>,
    /// Encode values with this .avsc or .proto file, without a schema id.
    #[arg(
        long,
        value_name = "FILE[#MESSAGE]",
        conflicts_with = "schema_registry"
    )]
    value_schema: Option<String>,
    #[command(flatten)]
    search_path: SearchPath,
}

impl Schemas {
    /// Reads the schemas. It blocks.
    pub(super) fn encoders(&self, topic: &str, reach: &Reach) -> Result<Encoders, String> {
        let Some(registry) = Registry::from_option(self.schema_registry.as_deref(), reach)? else {
            let read = |part, file: &Option<String>| {
                let Some(file) = file else { return Ok(None) };
                let encoder = Encoder::from_file(part, self.search_path.read(file)?)
                    .map_err(|why| format!("{file}: {why}"))?;
                Ok::<_, String>(Some(encoder))
            };
            return Ok(Encoders {
                key: read(Part::Key, &self.key_schema)?,
                value: read(Part::Value, &self.value_schema)?,
                key_check: Cell::default(),
            });
        };
        let read =
            |part, subject: &str, version| Encoder::from_subject(part, &registry, subject, version);
        let key = self
            .key_subject
            .as_deref()
            .map(|subject| read(Part::Key, subject, self.key_version))
            .transpose()?;
        let value = read(
            Part::Value,
            &self
                .value_subject
                .clone()
                .unwrap_or_else(|| Part::Value.subject(topic)),
            None,
        )?;
        let key_check = match key.as_ref().map(|key| key.version) {
            None if self.key_format.is_some() => None,
            None => Some(KeyCheck::Unencoded(registry, Part::Key.subject(topic))),
            Some(Some(version @ 2..)) if self.key_version.is_none() => {
                Some(KeyCheck::LatestVersion(version))
            }
            Some(_) => None,
        };
        Ok(Encoders {
            key,
            value: Some(value),
            key_check: key_check.into(),
        })
    }
}

/// A reason why a key may get other bytes than an equal key in the topic. Partitioning and compaction see only the bytes.
enum KeyCheck {
    /// Keys are written as they are, although this subject may exist.
    Unencoded(Arc<Registry>, String),
    /// The bytes include the schema id, and the subject has older versions.
    LatestVersion(i64),
}

pub(super) struct Encoders {
    key: Option<Encoder>,
    value: Option<Encoder>,
    /// Taken by the first record to which it applies.
    key_check: Cell<Option<KeyCheck>>,
}

impl Encoders {
    pub(super) fn encodes_values(&self) -> bool {
        self.value.is_some()
    }

    /// It may block for the first key.
    pub(super) fn encode(&self, record: &mut Record) -> Result<(), String> {
        if record.key.is_some() {
            self.check_key(record)?;
        }
        self.key
            .iter()
            .chain(&self.value)
            .try_for_each(|encoder| encoder.encode(record))
    }

    fn check_key(&self, record: &Record) -> Result<(), String> {
        match self.key_check.take() {
            Some(KeyCheck::Unencoded(registry, subject)) if !Part::Key.has_schema_id(record) => {
                let cure = "or --key-format raw to write keys as they are";
                let exists = registry.has_subject(&subject).map_err(|why| {
                    format!("it is unknown whether keys need the subject {subject}: {why}; use a login that may read it, {cure}")
                })?;
                if exists {
                    return Err(format!(
                        "the key is not encoded, although the subject {subject} exists, so it would replace or delete no encoded key; \
                         add --key-subject {subject}, {cure}"
                    ));
                }
            }
            Some(KeyCheck::LatestVersion(version)) if record.value.is_none() => warn(&format!(
                "a tombstone deletes only a key that has the same schema id, and this is version {version} of its subject; \
                 --key-version chooses an older one"
            )),
            other => self.key_check.set(other),
        }
        Ok(())
    }
}
