//! Every setting that Kafka has, as clients are shown it: what the operator wrote, what holds otherwise, and what becomes of it
//! here.

use std::collections::BTreeMap;

use highwater_core::{FlushPolicy, Setting, ValueType};

use super::Pairs;
use super::keys::{Class, table};
use crate::config::settings::Settings;

const DEFAULTS: &str = include_str!("kafka-4.4.defaults");

/// Our own, which Kafka does not have.
const OURS: [(&str, ValueType, &str); 36] = [
    ("acks.one.waits.for.isr", ValueType::Boolean, "true"),
    (
        "auto.replica.rebalance.dead.broker.ms",
        ValueType::Int,
        "900000",
    ),
    ("auto.replica.rebalance.enable", ValueType::Boolean, "false"),
    ("cluster.founding.enable", ValueType::Boolean, "true"),
    ("cluster.id", ValueType::String, ""),
    (
        "controller.listener.allow.unprotected",
        ValueType::Boolean,
        "false",
    ),
    ("flush", ValueType::String, "sync"),
    ("java.security.auth.login.config", ValueType::String, ""),
    ("group.share.max.state.bytes", ValueType::Long, "268435456"),
    (
        "log.decompressed.batch.max.bytes",
        ValueType::Int,
        "134217728",
    ),
    ("group.share.keep.dead.letters", ValueType::Boolean, "true"),
    (
        "group.share.start.at.subscription",
        ValueType::Boolean,
        "true",
    ),
    ("log.flush.timeout.ms", ValueType::Int, "1500"),
    ("log.journal.bytes", ValueType::Int, "1073741824"),
    ("log.lazy.open.threshold", ValueType::Int, "1000"),
    ("log.retention.counts.arrival", ValueType::Boolean, "true"),
    ("log.scrub.bytes.per.second", ValueType::Int, "4194304"),
    ("log.scrub.interval.ms", ValueType::Int, "3600000"),
    (
        "log.validate.compressed.batches",
        ValueType::Boolean,
        "true",
    ),
    ("metrics.allow.unprotected", ValueType::Boolean, "true"),
    ("metrics.listen", ValueType::String, ""),
    ("metrics.security.protocol", ValueType::String, "PLAINTEXT"),
    ("remote.log.cache.bytes", ValueType::Int, "33554432"),
    ("remote.log.delete.delay.ms", ValueType::Long, "86400000"),
    ("remote.log.storage.access.key.id", ValueType::Password, ""),
    ("remote.log.storage.endpoint", ValueType::String, ""),
    (
        "remote.log.storage.instance.credentials",
        ValueType::Boolean,
        "false",
    ),
    ("remote.log.storage.region", ValueType::String, ""),
    (
        "remote.log.storage.secret.access.key",
        ValueType::Password,
        "",
    ),
    (
        "remote.log.storage.ssl.truststore.location",
        ValueType::String,
        "",
    ),
    (
        "remote.log.storage.ssl.truststore.password",
        ValueType::Password,
        "",
    ),
    (
        "remote.log.storage.ssl.truststore.type",
        ValueType::String,
        "",
    ),
    ("remote.log.storage.url", ValueType::String, ""),
    ("remote.log.sweep.interval.ms", ValueType::Int, "3600000"),
    (
        "sasl.oauthbearer.header.urlencode",
        ValueType::Boolean,
        "false",
    ),
    ("sasl.scram.initial.users", ValueType::Password, ""),
];

/// All settings, by name.
pub(super) fn listed(pairs: &Pairs) -> Vec<Setting> {
    let keys = table();
    let about: BTreeMap<&str, String> = keys
        .iter()
        .map(|key| {
            let about = match key.class {
                Class::Understood => key.consequence.to_owned(),
                Class::Tuning => {
                    "Has no effect: it tunes a part of Kafka that Highwater does not have."
                        .to_owned()
                }
                Class::Missing => format!("Has no effect: {}.", key.consequence),
                Class::Refused => {
                    format!("Prevents the start if it is enabled: {}.", key.consequence)
                }
            };
            (key.name, about)
        })
        .collect();
    let setting = |name: &str, value_type: ValueType, default: Option<&str>| Setting {
        name: name.to_owned(),
        value: pairs.get(name).map(|value| match value_type {
            ValueType::Boolean => value.to_ascii_lowercase(),
            _ => value.clone(),
        }),
        default: default.map(str::to_owned),
        value_type,
        about: about.get(name).cloned().unwrap_or_default(),
    };
    let lines = DEFAULTS.lines().filter(|line| !line.starts_with('#'));
    let kafkas = lines.filter_map(|line| {
        let mut words = line.splitn(3, ' ');
        let (name, kind, default) = (words.next()?, words.next()?, words.next());
        Some(setting(name, value_type(kind)?, default))
    });
    let ours = OURS.map(|(name, kind, default)| setting(name, kind, Some(default)));
    let mut all: Vec<Setting> = kafkas.chain(ours).collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

/// Returns the settings for DescribeConfigs, with the values in force. They differ from the file's and from Kafka's
/// defaults where Highwater has another default, corrects a value, ignores a key, or takes a command-line flag.
pub(crate) fn in_force(node: &Settings) -> Vec<Setting> {
    let config = &node.config;
    let listeners = node
        .listeners
        .iter()
        .map(|one| format!("{}://{}", one.name, one.listen));
    let flush = if config.flush == FlushPolicy::Sync {
        "sync"
    } else {
        "os"
    };
    let mut values: BTreeMap<&str, String> = BTreeMap::from([
        (
            "broker.heartbeat.interval.ms",
            config.broker_heartbeat_interval_ms.to_string(),
        ),
        ("broker.id", config.broker.to_string()),
        (
            "default.replication.factor",
            config.replication_factor.to_string(),
        ),
        (
            "broker.session.timeout.ms",
            config.broker_session_timeout_ms.to_string(),
        ),
        (
            "controller.quorum.election.timeout.ms",
            node.election_timeout_ms.to_string(),
        ),
        (
            "controller.quorum.fetch.timeout.ms",
            node.election_timeout_ms.to_string(),
        ),
        (
            "controller.quorum.request.timeout.ms",
            node.quorum_request_timeout_ms.to_string(),
        ),
        ("flush", flush.to_owned()),
        (
            "leader.imbalance.check.interval.seconds",
            (config.leader_imbalance_check_ms / 1_000).to_string(),
        ),
        ("log.dir", node.data.display().to_string()),
        ("log.dirs", node.data.display().to_string()),
        (
            "metrics.listen",
            node.metrics_listen.clone().unwrap_or_default(),
        ),
        (
            "remote.log.storage.system.enable",
            config.has_remote_storage.to_string(),
        ),
        ("node.id", config.broker.to_string()),
        ("num.io.threads", node.io_threads.to_string()),
        ("num.network.threads", node.network_threads.to_string()),
        (
            "offsets.topic.replication.factor",
            config.offsets_replication_factor.to_string(),
        ),
        (
            "replica.fetch.wait.max.ms",
            config.replica_fetch_wait_max_ms.to_string(),
        ),
        (
            "socket.connection.setup.timeout.ms",
            node.connect_timeout_ms.to_string(),
        ),
        (
            "transaction.state.log.min.isr",
            config.transactions_min_insync_replicas.to_string(),
        ),
        (
            "transaction.state.log.replication.factor",
            config.transactions_replication_factor.to_string(),
        ),
    ]);
    let listeners = Vec::from_iter(listeners).join(",");
    values.extend(
        table()
            .iter()
            .filter_map(|key| Some((key.name, key.value_in_force()?.to_owned()))),
    );
    // A static voter lowers these to the number of voters only for as long as the cluster has no more brokers.
    if config.wanted_offsets_factor > config.offsets_replication_factor {
        values.remove("offsets.topic.replication.factor");
    }
    if config.wanted_transactions_factor > config.transactions_replication_factor {
        values.remove("transaction.state.log.replication.factor");
        values.remove("transaction.state.log.min.isr");
    }
    let mut settings = config.settings.clone();
    for setting in &mut settings {
        let is_retention = ["hours", "minutes", "ms"]
            .map(|unit| format!("log.retention.{unit}"))
            .contains(&setting.name);
        match (values.remove(&*setting.name), &mut setting.value) {
            (Some(in_force), Some(value)) => *value = in_force,
            (Some(in_force), None) => setting.default = Some(in_force),
            (None, Some(value)) if is_retention && value.parse() == Ok(0) => "-1".clone_into(value),
            (None, None) if setting.name == "listeners" => {
                setting.default = Some(listeners.clone())
            }
            (None, None) if setting.name.starts_with("ssl.allow.") => {
                setting.default = Some("true".to_owned())
            }
            _ => {}
        }
    }
    settings
}

/// Returns true if the value is empty, or is the default for the key.
pub(super) fn is_default(key: &str, value: &str) -> bool {
    let value = value.replace(' ', "");
    let defaults = DEFAULTS
        .lines()
        .filter_map(|line| line.strip_prefix(key)?.strip_prefix(' ')?.split_once(' '));
    let ours = OURS
        .iter()
        .filter(|(name, ..)| *name == key)
        .map(|(.., default)| *default);
    let mut defaults = defaults.map(|(_, default)| default).chain(ours);
    value.is_empty() || defaults.any(|default| default.eq_ignore_ascii_case(&value))
}

/// Returns true if Kafka's type of the key is LONG.
pub(super) fn is_long(key: &str) -> bool {
    DEFAULTS
        .lines()
        .any(|line| line.split(' ').take(2).eq([key, "LONG"]))
}

fn value_type(kind: &str) -> Option<ValueType> {
    Some(match kind {
        "BOOLEAN" => ValueType::Boolean,
        "STRING" => ValueType::String,
        "INT" => ValueType::Int,
        "SHORT" => ValueType::Short,
        "LONG" => ValueType::Long,
        "DOUBLE" => ValueType::Double,
        "LIST" => ValueType::List,
        "CLASS" => ValueType::Class,
        "PASSWORD" => ValueType::Password,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_is_listed_with_what_becomes_of_it() {
        let pairs = Pairs::from([("log.roll.ms".to_owned(), "5".to_owned())]);
        let listed = listed(&pairs);
        assert!(listed.len() > 350, "{}", listed.len());
        for setting in &listed {
            assert!(!setting.about.is_empty(), "{}", setting.name);
        }
        let names: Vec<&str> = listed.iter().map(|setting| &*setting.name).collect();
        // An authorizer's own.
        let elsewhere = ["allow.everyone.if.no.acl.found", "super.users"];
        for key in table() {
            let known = names.binary_search(&key.name).is_ok();
            assert!(known || elsewhere.contains(&key.name), "{}", key.name);
        }
        let roll = listed.iter().find(|setting| setting.name == "log.roll.ms");
        let roll = roll.expect("it is listed");
        assert_eq!((roll.value.as_deref(), &roll.default), (Some("5"), &None));
    }
}
