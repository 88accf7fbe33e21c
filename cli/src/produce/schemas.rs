//! The options that choose the schemas of `produce`.

use clap::Args;

use crate::reach::Reach;
use crate::schema::{Encoder, Part, Registry};

#[derive(Args, Debug)]
pub(super) struct Schemas {
    /// Encode each value, which must be JSON, with a schema from this registry. Its login is in --command-config. See docs/schemas.md.
    #[arg(long, value_name = "URL")]
    schema_registry: Option<String>,
    /// Also encode keys, with the latest version of this subject.
    #[arg(long, value_name = "SUBJECT[#MESSAGE]", requires = "schema_registry", conflicts_with_all = ["key_schema", "value_schema"])]
    key_subject: Option<String>,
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
}

impl Schemas {
    /// Reads the schemas. It blocks.
    pub(super) fn encoders(&self, topic: &str, reach: &Reach) -> Result<Vec<Encoder>, String> {
        let registry = Registry::from_option(self.schema_registry.as_deref(), reach)?;
        let default = format!("{topic}-value");
        let (key, value) = match registry {
            Some(_) => (
                self.key_subject.as_ref(),
                self.value_subject.as_ref().or(Some(&default)),
            ),
            None => (self.key_schema.as_ref(), self.value_schema.as_ref()),
        };
        let read = |(part, argument): (Part, Option<&String>)| {
            Some(match &registry {
                Some(registry) => Encoder::from_subject(part, registry, argument?),
                None => Encoder::from_file(part, argument?),
            })
        };
        [(Part::Key, key), (Part::Value, value)]
            .into_iter()
            .filter_map(read)
            .collect()
    }
}
