//! The options that choose schemas, which several commands share.

use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;

use super::{Decoder, KeyFormat, Registry, Selected};
use crate::reach::Reach;

#[derive(Args, Debug)]
pub(crate) struct SearchPath {
    /// Search this directory or file for the Protobuf imports and the Avro types that a schema file needs. Can be repeated.
    #[arg(long, visible_alias = "proto-path", value_name = "PATH")]
    schema_path: Vec<PathBuf>,
}

impl SearchPath {
    /// Reads `FILE` or `FILE#MESSAGE`.
    pub(crate) fn read(&self, argument: &str) -> Result<Arc<Selected>, String> {
        Selected::from_file(argument, &self.schema_path).map(Arc::new)
    }
}

#[derive(Args, Debug)]
pub(crate) struct DecodeOptions {
    /// Decode Avro, Protobuf and JSON Schema records with this registry. Its login is in --command-config. See docs/schemas.md.
    #[arg(long, value_name = "URL")]
    schema_registry: Option<String>,
    /// Decode keys with this .avsc or .proto file.
    #[arg(long, value_name = "FILE[#MESSAGE]")]
    key_schema: Option<String>,
    /// Decode values with this .avsc or .proto file.
    #[arg(long, value_name = "FILE[#MESSAGE]")]
    value_schema: Option<String>,
    #[command(flatten)]
    search_path: SearchPath,
    /// Which keys to decode with the registry.
    #[arg(
        long,
        value_enum,
        default_value_t,
        value_name = "FORMAT",
        conflicts_with = "key_schema"
    )]
    key_format: KeyFormat,
}

impl DecodeOptions {
    /// Reads the schema files.
    pub(crate) fn decoder(&self, reach: &Reach) -> Result<Decoder, String> {
        let read = |file: &Option<String>| {
            file.as_deref()
                .map(|file| self.search_path.read(file))
                .transpose()
        };
        Ok(Decoder {
            registry: Registry::from_option(self.schema_registry.as_deref(), reach)?,
            key: read(&self.key_schema)?,
            value: read(&self.value_schema)?,
            key_format: self.key_format,
            ..Decoder::default()
        })
    }
}
