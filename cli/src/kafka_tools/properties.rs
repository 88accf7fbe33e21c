//! The `NAME=VALUE` options of the console producer and consumer.

use std::collections::BTreeMap;
use std::path::Path;

use super::Connection;
use crate::ops::configs::Pair;
use crate::out::{Failure, warn};
use crate::reach::ConfigFile;

/// The client settings that every command takes from `--command-config`.
const CONNECTION_KEYS: [&str; 5] = [
    "bootstrap.servers",
    "client.id",
    "security.protocol",
    "ssl.",
    "sasl.",
];

/// Returns the client's settings: those of its file, and over them `given`. `applied` are the keys that the tool applies itself.
pub(super) fn of_client(
    connection: &Connection,
    given: Vec<Pair>,
    applied: &[&str],
) -> Result<ConfigFile, Failure> {
    let mut config = ConfigFile::read(connection.command_config.as_deref().map(Path::new))
        .map_err(Failure::Said)?;
    if config.name.is_empty() {
        config.name = "the client's properties".to_owned();
    }
    for (key, value) in given {
        if !applied.contains(&&*key) && !CONNECTION_KEYS.iter().any(|known| key.starts_with(known))
        {
            warn(&format!("the property {key} has no effect in this image"));
        }
        config.pairs.insert(key, value);
    }
    Ok(config)
}

/// The properties of a line reader or a formatter.
pub(super) struct Properties(BTreeMap<String, String>);

impl Properties {
    pub(super) fn new(given: Vec<Pair>) -> Self {
        Self(given.into_iter().collect())
    }

    pub(super) fn take(&mut self, key: &str) -> Option<String> {
        self.0.remove(key)
    }

    pub(super) fn take_or(&mut self, key: &str, default: &str) -> String {
        self.take(key).unwrap_or_else(|| default.to_owned())
    }

    pub(super) fn take_flag(&mut self, key: &str, default: bool) -> bool {
        self.take(key)
            .map_or(default, |value| value.trim().eq_ignore_ascii_case("true"))
    }

    /// Fails if a property is left that is not switched off, because the records would differ from what the user expects.
    pub(super) fn finish(self, own: &str) -> Result<(), Failure> {
        match self
            .0
            .iter()
            .find(|(_, value)| !value.trim().eq_ignore_ascii_case("false"))
        {
            Some((key, _)) => Err(Failure::Said(format!(
                "this image does not support the property {key}; leave it out, or see `highwater {own} --help`"
            ))),
            None => Ok(()),
        }
    }
}
