//! Keys, by what becomes of them: understood, refused, not there yet, harmless, or unknown to Kafka itself.

use std::collections::BTreeMap;

use highwater_core::FlushPolicy;
use highwater_core::metadata::{STORE_ID, broker_synonym};

use super::{Pairs, error};
use crate::config::settings::SettingsError;

const TABLE: &str = include_str!("kafka-4.4.keys");

/// Keys of which Kafka knows any number: of one listener, and of the plugins that keep data elsewhere.
const OF_LISTENER: &str = "listener.name.";
const OF_PLUGINS: [&str; 2] = ["rsm.config.", "rlmm.config."];
const SECURITY: [&str; 4] = [
    "ssl.",
    "sasl.",
    "connections.max.reauth.ms",
    "java.security.auth.login.config",
];
const MECHANISMS: [&str; 5] = [
    "plain.",
    "scram-sha-256.",
    "scram-sha-512.",
    "oauthbearer.",
    "gssapi.",
];

/// The limits that a client listener can have for itself.
pub(super) const LISTENER_LIMITS: [&str; 2] = ["max.connections", "max.connection.creation.rate"];

/// A key with fewer letters is the beginning of too much to say what was meant.
const TELLING: usize = 8;

/// The edit distance up to which an unknown key counts as a typo.
const MAX_TYPOS: usize = 2;

const MAX_SUGGESTIONS: usize = 5;

/// What becomes of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Class {
    /// It is heeded.
    Understood,
    /// It protects, and would not be heeded: the node does not start.
    Refused,
    /// It changes what a node does, and is not heeded yet.
    Missing,
    /// It tunes what is not here, and nothing is lost without it.
    Tuning,
}

/// A line of the table.
#[derive(Clone, Copy, Debug)]
pub(super) struct Key {
    pub(super) name: &'static str,
    pub(super) class: Class,
    /// What is so although the key asks for something else; what it does, if it is understood.
    pub(super) consequence: &'static str,
    /// Values that ask for what is so anyway.
    values: Option<&'static str>,
}

impl Key {
    /// Returns the value that describes what Highwater does, for a key that it does not apply.
    pub(super) fn value_in_force(&self) -> Option<&'static str> {
        let first = self.values?.split('|').next();
        first.filter(|value| self.class == Class::Missing && !value.is_empty())
    }

    /// Whether this value asks for nothing but what is done anyway.
    pub(super) fn asks_for_nothing(&self, value: &str) -> bool {
        let value = value.replace(' ', "");
        let same = |harmless: &str| harmless.eq_ignore_ascii_case(&value);
        self.values
            .is_some_and(|values| values.split('|').any(same))
    }
}

/// All keys of the table.
pub(super) fn table() -> Vec<Key> {
    let mut keys = Vec::new();
    let (mut class, mut consequence) = (Class::Tuning, "");
    for line in TABLE.lines() {
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        if let Some((heading, text)) = line.strip_prefix('[').and_then(|l| l.split_once(']')) {
            class = match heading {
                "understood" => Class::Understood,
                "refused" => Class::Refused,
                "missing" => Class::Missing,
                _ => Class::Tuning,
            };
            consequence = text.trim();
            continue;
        }
        if let Some((name, does)) = line.split_once(" : ") {
            keys.push(Key {
                name,
                class,
                consequence: does,
                values: None,
            });
            continue;
        }
        let (name, values) = match line.split_once('=') {
            Some((name, values)) => (name.trim(), Some(values.trim())),
            None => (line, None),
        };
        keys.push(Key {
            name,
            class,
            consequence,
            values,
        });
    }
    keys
}

/// Says what becomes of the keys that are not understood.
///
/// # Errors
/// If one of them protects something, or looks like a slip of the pen.
pub(super) fn judge(pairs: &Pairs, warnings: &mut Vec<String>) -> Result<(), SettingsError> {
    let table = table();
    let mut missing: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let mut tuning = Vec::new();
    for (name, value) in pairs {
        let Some(key) = find(&table, name) else {
            warnings.push(unknown(&table, name)?);
            continue;
        };
        match key.class {
            Class::Understood => {}
            _ if key.asks_for_nothing(value) => {}
            // Kafka's own sample file has it, and a single node does not replicate.
            _ if name == "inter.broker.listener.name" && is_alone_on(pairs, value) => {}
            // The value may be a secret.
            Class::Refused => {
                return error(format!(
                    "{name} cannot be applied: {}. Remove the setting to run without it",
                    key.consequence
                ));
            }
            Class::Missing => {
                let named = missing.entry(key.consequence).or_default();
                named.push(format!("{name}={value}"));
            }
            Class::Tuning => tuning.push(name.as_str()),
        }
    }
    for (consequence, named) in missing {
        warnings.push(format!("{} has no effect: {consequence}", named.join(", ")));
    }
    if !tuning.is_empty() {
        warnings.push(format!(
            "ignoring keys that tune parts of Kafka which Highwater does not have: {}",
            tuning.join(", ")
        ));
    }
    Ok(())
}

/// Returns what holds although a dynamic broker config has this value, or `None` if the config has its effect.
pub(crate) fn consequence(name: &str, value: &str, flush: FlushPolicy) -> Option<&'static str> {
    if name.starts_with("log.flush.interval.") && flush == FlushPolicy::Sync {
        return None;
    }
    if matches!(
        name,
        "cordoned.log.dirs" | "remote.log.predecessors" | STORE_ID
    ) {
        return None;
    }
    if matches!(name, "num.io.threads" | "num.network.threads")
        || of_listener(name).is_some_and(|(_, key)| LISTENER_LIMITS.contains(&key))
    {
        return Some("only the value in the node's file takes effect");
    }
    // Only the throttles can be set at run time and not in the file.
    let key = find(&table(), name)?;
    match key.class {
        Class::Understood => None,
        Class::Tuning => Some("it tunes a part of Kafka that Highwater does not have"),
        Class::Refused | Class::Missing => {
            (!key.asks_for_nothing(value)).then_some(key.consequence)
        }
    }
}

pub(super) fn find(table: &[Key], name: &str) -> Option<Key> {
    let listed = |name: &str| table.iter().find(|key| key.name == name).copied();
    if let Some(key) = listed(name) {
        return Some(key);
    }
    let of_plugin = OF_PLUGINS.iter().any(|prefix| name.starts_with(prefix));
    if of_plugin {
        return listed("remote.log.storage.manager.class.name");
    }
    let (_, rest) = of_listener(name)?;
    match SECURITY.iter().any(|prefix| rest.contains(prefix)) {
        true => Some(listed(rest).unwrap_or(Key { name: "", class: Class::Refused, consequence: "it is not a setting of a listener or a SASL mechanism", values: None })),
        false => listed(rest).map(|key| match key.class {
            Class::Understood if !LISTENER_LIMITS.contains(&rest) => Key {
                class: Class::Missing,
                consequence: "settings of a single listener are not supported; set the key without its listener.name prefix",
                ..key
            },
            _ => key,
        }),
    }
}

/// Splits `listener.name.NAME.KEY` or `listener.name.NAME.MECHANISM.KEY` into the name and the key.
pub(super) fn of_listener(name: &str) -> Option<(&str, &str)> {
    let (listener, rest) = name.strip_prefix(OF_LISTENER)?.split_once('.')?;
    let of_mechanism = MECHANISMS
        .iter()
        .find_map(|mechanism| rest.strip_prefix(mechanism));
    // These two apply to a listener as a whole.
    let of_mechanism =
        of_mechanism.filter(|key| !key.starts_with("ssl.") && *key != "sasl.enabled.mechanisms");
    Some((listener, of_mechanism.unwrap_or(rest)))
}

/// Returns true for a key of TLS or SASL.
pub(super) fn is_security(key: &str) -> bool {
    SECURITY.iter().any(|prefix| key.starts_with(prefix))
}

/// Returns true for a key of Kafka's that is not applied, and that [`judge`] only warns of.
pub(super) fn is_harmless(key: &str) -> bool {
    table()
        .iter()
        .any(|known| known.name == key && known.class == Class::Missing)
}

pub(super) fn is_known(key: &str) -> bool {
    table().iter().any(|known| known.name == key)
}

/// Returns true if the file describes a single node that has this listener.
fn is_alone_on(pairs: &Pairs, listener: &str) -> bool {
    let value = |key: &str| pairs.get(key).map_or("", String::as_str);
    let prefix = format!("{listener}://").to_ascii_uppercase();
    let mut listeners = value("listeners").split(',');
    !value("controller.quorum.voters").contains(',')
        && listeners.any(|one| one.trim().to_ascii_uppercase().starts_with(&prefix))
}

/// Returns the warning for a key that Kafka 4.4 does not have, or an error if the key looks like a typo.
fn unknown(table: &[Key], name: &str) -> Result<String, SettingsError> {
    if let Some(broker_key) = broker_synonym(name) {
        return Ok(format!(
            "'{name}' is a topic config, and is ignored here: the broker's key is {broker_key}"
        ));
    }
    if name == "zookeeper.connect" {
        return Ok(format!(
            "'{name}' is ignored: Highwater does not use ZooKeeper. A node that names no controllers forms a cluster of its own"
        ));
    }
    let names = || table.iter().map(|key| key.name);
    let nearest = names()
        .map(|known| (strsim::levenshtein(name, known), known))
        .min();
    let similar = match nearest {
        Some((..=MAX_TYPOS, known)) => vec![known],
        _ => Vec::from_iter(
            names()
                .filter(|known| name.len() >= TELLING && known.starts_with(name))
                .take(MAX_SUGGESTIONS),
        ),
    };
    if similar.is_empty() {
        return Ok(format!(
            "'{name}' is not a Kafka 4.4 broker setting, and is ignored"
        ));
    }
    error(format!(
        "'{name}' is an unknown key: did you mean '{}'?",
        similar.join("' or '")
    ))
}
