//! Refuses the keys that are not applied, but seem to decide durability, retention, security, topics or addresses.
//!
//! The node does not guess what such a key means, because a retention or a cleanup policy that is newly applied deletes records.
//! A value that asks for what the node does anyway is accepted.

use std::path::Path;

use highwater_core::FlushPolicy;
use highwater_core::metadata::broker_synonym;
use highwater_security::Protocol;

use super::keys::{self, Class};
use super::{Pairs, error};
use crate::config::settings::{Settings, SettingsError, split};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    Security,
    Retention,
    Durability,
    Topics,
    Addresses,
}

/// The words of each subject, and the cure. The first match counts. A word that ends in `*` may be a part of a longer one.
const SUBJECTS: [(Subject, &str, &str); 5] = [
    (
        Subject::Security,
        "acl acls allowlist anonymous auth authenticat* authori* cert certificat* certs cipher* credential* encrypt* jaas kerberos \
         keystore* login mtls oauth* password* plaintext principal* sasl scram secret* secur* ssl superuser* tls token truststore* \
         user username users whitelist",
        "security: remove it, or protect a listener as in docs/security.md",
    ),
    (
        Subject::Retention,
        "age clean* compact* delet* expir* keep retain* retention* ttl",
        "retention: remove it, or use log.retention.ms, log.retention.bytes or log.cleanup.policy",
    ),
    (
        Subject::Durability,
        "acks controllers data datadir dir directory dirs durab* flush* fsync insync isr persist* placement quorum rack replicas \
         replicat* role roles storage sync tier tiered voters",
        "durability: remove it, or use default.replication.factor, min.insync.replicas, controller.quorum.voters, flush or log.dirs",
    ),
    (
        Subject::Topics,
        "create partitions topic*",
        "topics: remove it, or use the variable KAFKA_CREATE_TOPICS, num.partitions or auto.create.topics.enable",
    ),
    (
        Subject::Addresses,
        "addr address* advertis* bind host hostname ip listen* port",
        "addresses: remove it, or use listeners and advertised.listeners",
    ),
];

/// The first words of keys for ZooKeeper's client, the JVM, and programs that run beside a broker.
const OTHER_PROGRAMS: &str = "connect consumer cruise gc jmx jolokia log4j producer prometheus rest schema strimzi ui zk zookeeper";

/// The same after `confluent.`.
const CONFLUENT_PLUGINS: &str =
    "balancer command consumer http license metrics monitoring reporters schema support telemetry";

const HARMLESS: [&str; 5] = [
    // Only Bitnami's client files use it.
    "client.listener.name",
    // Offsets are stored in the cluster, and every commit waits for the ISR.
    "offsets.commit.required.acks",
    "offsets.storage",
    // An application's variables, from an `env_file` that it shares with the broker.
    "topic",
    "topic.name",
];

/// Kafka's default of `log.segment.delete.delay.ms`, which only lets reads finish. A longer delay is meant to keep the files.
const DELETE_DELAY_MS: i64 = 60_000;

/// # Errors
/// With one line for each such key. The values are left out, because they may be secrets.
pub(super) fn check(pairs: &Pairs, node: &Settings) -> Result<(), SettingsError> {
    let table = keys::table();
    let refusal = |(name, value): (&String, &String)| {
        let broker_key = broker_synonym(name).filter(|_| !keys::is_known(name));
        let why = match (keys::find(&table, broker_key.unwrap_or(name)), broker_key) {
            _ if value.is_empty() => None,
            (Some(key), Some(_)) if key.class == Class::Understood => {
                (subject(key.name).is_some() && !is_in_force(key.name, value, node)).then(|| {
                    format!(
                        "it is a topic config: remove it, or write the broker's key, {}",
                        key.name
                    )
                })
            }
            (Some(key), _) if key.class != Class::Missing || key.asks_for_nothing(value) => None,
            // An applied key, behind the prefix of a listener.
            (Some(key), _) if !keys::is_harmless(key.name) => subject(key.name)
                .filter(|(subject, _)| *subject != Subject::Addresses)
                .map(|_| key.consequence.to_owned()),
            (Some(key), _) => {
                missing(key.name, value, node).map(|cure| format!("{}. {cure}", key.consequence))
            }
            (None, _) => subject(name)
                .filter(|(subject, _)| !is_met(*subject, &name.to_lowercase(), value, node))
                .map(|(_, cure)| {
                    format!("it is not a Kafka 4.4 broker setting, but seems to decide {cure}")
                }),
        };
        Some(format!(
            "'{}' would be ignored: {}",
            name.escape_debug(),
            why?
        ))
    };
    let refusals = Vec::from_iter(pairs.iter().filter_map(refusal));
    if refusals.is_empty() {
        return Ok(());
    }
    error(refusals.join("\n"))
}

/// Returns true if the broker's key has this value.
fn is_in_force(key: &str, value: &str, node: &Settings) -> bool {
    let config = &node.config;
    match key {
        "log.retention.ms" => value.parse() == Ok(config.retention_ms),
        "log.roll.ms" => value.parse() == Ok(config.segment_ms),
        _ => (config.settings.iter().find(|setting| setting.name == key))
            .and_then(|setting| setting.value.as_ref().or(setting.default.as_ref()))
            .is_some_and(|in_force| in_force.eq_ignore_ascii_case(value)),
    }
}

/// Returns the cure if a key of Kafka's that is not applied asks for more than the node does.
fn missing(key: &str, value: &str, node: &Settings) -> Option<&'static str> {
    let config = &node.config;
    let exceeds = |limit: i64| !value.parse().is_ok_and(|asked: i64| asked <= limit);
    let offsets_factor = i64::from(config.wanted_offsets_factor);
    let (asks_for_more, cure) = match key {
        "log.flush.interval.messages" | "log.flush.interval.ms" => (
            config.flush == FlushPolicy::Os,
            "Remove it, or set flush=sync",
        ),
        "log.segment.delete.delay.ms" => (
            exceeds(DELETE_DELAY_MS),
            "Remove it, or raise the retention",
        ),
        "metadata.log.dir" => (!Path::new(value).starts_with(&node.data), "Remove it"),
        "share.coordinator.state.topic.replication.factor" => (
            exceeds(offsets_factor),
            "Remove it, or raise offsets.topic.replication.factor",
        ),
        "share.coordinator.state.topic.min.isr" => {
            let inherited = if config.inherits_min_isr && offsets_factor >= 3 {
                2
            } else {
                1
            };
            (
                exceeds(config.min_insync_replicas.max(inherited).into()),
                "Remove it, or raise min.insync.replicas",
            )
        }
        // Beside another mechanism, it has no effect in Kafka either.
        _ if key.starts_with("sasl.kerberos.") => (
            node.config.is_broker && !protocols(node).any(|protocol| protocol.has_sasl),
            "Remove it, and use another mechanism of docs/security.md#sasl",
        ),
        _ => return None,
    };
    asks_for_more.then_some(cure)
}

fn protocols(node: &Settings) -> impl Iterator<Item = Protocol> {
    (node.listeners.iter()).map(|listener| node.security.protocol(&listener.name))
}

/// Returns true if `name`, which is in lower case, has one of `words`.
fn has_any(name: &str, words: &str) -> bool {
    words
        .split_whitespace()
        .any(|word| match word.strip_suffix('*') {
            Some(stem) => name.contains(stem),
            None => name.split(['.', '_', '-']).any(|part| part == word),
        })
}

/// Returns what an unknown key seems to decide about the broker, and the cure.
fn subject(name: &str) -> Option<(Subject, &'static str)> {
    let name = name.to_lowercase();
    let name = name.strip_prefix("kafka.").unwrap_or(&name);
    let begins_with = |name: &str, words| has_any(name.split('.').next().unwrap_or(name), words);
    let is_for_another = match name.strip_prefix("confluent.") {
        // Its plugins have topics of their own.
        Some(rest) => {
            begins_with(rest, CONFLUENT_PLUGINS) || has_any(rest, "event factor isr replicas")
        }
        None => begins_with(name, OTHER_PROGRAMS),
    };
    if is_for_another || HARMLESS.contains(&name) {
        return None;
    }
    let found = SUBJECTS.iter().find(|(_, words, _)| has_any(name, words));
    found.map(|(subject, _, cure)| (*subject, *cure))
}

/// Returns true if an unknown key asks for what the node does anyway.
fn is_met(subject: Subject, name: &str, value: &str, node: &Settings) -> bool {
    let config = &node.config;
    let has = |words| has_any(name, words);
    let switch = match &*value.to_lowercase() {
        "true" | "yes" | "on" => Some(true),
        "false" | "no" | "off" | "none" => Some(false),
        _ => None,
    };
    match subject {
        Subject::Security => match Protocol::parse(value) {
            Some(asked) => asked == Protocol::default() || protocols(node).any(|own| own == asked),
            None => switch == Some(has("allow anonymous disable plaintext skip")),
        },
        Subject::Retention => {
            has("delet*") && has("topic*") && switch == Some(config.deletes_topics)
        }
        // Bitnami's list of founders.
        Subject::Durability if name == "initial.controllers" => {
            !value.contains(',') || !node.is_standalone()
        }
        Subject::Durability if name == "acks" => ["0", "1"].contains(&value),
        Subject::Durability if has("factor isr replicas") => {
            let is_default_factor = !node.is_standalone() && !has("isr min");
            let copies = if is_default_factor {
                config.replication_factor
            } else {
                1
            };
            value.parse().is_ok_and(|asked: i16| asked <= copies)
        }
        Subject::Durability if has("remote tier tiered") => {
            switch == Some(false) && !has("disable")
        }
        Subject::Durability => Path::new(value) == node.data,
        Subject::Topics if has("partitions") => value.parse() == Ok(config.partitions),
        Subject::Topics => has("auto") && switch == Some(config.auto_create_topics),
        Subject::Addresses => node.listeners.iter().any(|listener| {
            let advertised = listener.advertise.as_ref().unwrap_or(&listener.listen);
            let address = if has("advertis*") || name == "host" {
                advertised
            } else {
                &listener.listen
            };
            split(address).is_ok_and(|(host, port)| {
                value == address
                    || value == host
                    || value.parse() == Ok(port)
                    || value == "0.0.0.0" && host.is_empty()
            })
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(lines: &str) -> Result<(Settings, Vec<String>), SettingsError> {
        Settings::from_properties(
            &format!("log.dirs=/data\n{}", lines.replace(' ', "\n")),
            "here",
        )
    }

    #[test]
    fn a_key_that_seems_to_decide_something_is_refused() {
        for lines in [
            "retention.ms=-1",
            "cleanup.policy=compact",
            "log.retention.days=365",
            "logRetentionHours=1",
            "retention.enable=false",
            "replication.factor=3",
            "min.isr=2",
            "acks=all",
            "data.dir=/volume",
            "metadata.log.dir=/volume",
            "initial.controllers=1@a:1:x,2@b:1:y",
            "flush=os log.flush.interval.messages=1",
            "flush=os flush.ms=1",
            "log.segment.delete.delay.ms=86400000",
            "offsets.topic.replication.factor=1 share.coordinator.state.topic.replication.factor=3",
            "remote.log.storage.system.enable=true",
            "controller.quorum.auto.join.enable=true",
            "create.topics=users:1:1:compact",
            "topic.auto.create=false",
            "advertised.host.name=there",
            "port=9093",
            "security.protocol=SASL_SSL",
            "client.passwords=hunter2",
            "tls.client.auth=required",
            "allow.anonymous.login=false",
            "sasl.kerberos.service.name=kafka",
            "listener.name.plaintext.super.users=User:a",
            "confluent.tier.enable=true",
        ] {
            let (key, _) = lines.rsplit(' ').next().unwrap().split_once('=').unwrap();
            let why = read(lines).expect_err(lines).0;
            assert!(why.contains(key) && !why.contains("hunter2"), "{why}");
        }
    }

    #[test]
    fn each_key_has_a_line_with_its_origin() {
        let why = read("retention.ms=1 replication.factor=3").unwrap_err().0;
        let origins = Vec::from_iter(why.lines().map(|line| line.split(':').next().unwrap()));
        assert_eq!(origins, ["properties line 3", "properties line 2"]);
    }

    #[test]
    fn a_key_that_asks_for_nothing_more_is_accepted() {
        for lines in [
            "cleanup.policy=delete retention.ms=3600000 log.retention.hours=1",
            "max.message.bytes=5 message.max.bytes=5 segment.index.bytes=5",
            "max.message.bytes=10000000 segment.bytes=1048576 offsets.storage=kafka",
            "topic=orders topic.name=orders acks=1 producer.acks=all gc.log.dir=/logs strimzi.metrics.reporter.listener.enable=true",
            "replication.factor=1 partitions=1 allow.auto.create.topics=true create.topics=",
            "log.flush.interval.messages=1 flush.ms=1 log.segment.delete.delay.ms=60000",
            "metadata.log.dir=/data offsets.commit.required.acks=-1 initial.controllers=1@a:1:x",
            "share.coordinator.state.topic.replication.factor=3 share.coordinator.state.topic.min.isr=2",
            "port=9092 advertised.host.name=127.0.0.1",
            "security.protocol=PLAINTEXT allow.plaintext.listener=yes tls.client.auth=none",
            "zookeeper.set.acl=true jmx.host=a rest.bootstrap.servers=a:1 max.partition.fetch.bytes=1",
            "confluent.license.topic.replication.factor=3 confluent.metrics.reporter.topic.replicas=3",
            "confluent.support.metrics.enable=false confluent.tier.enable=false inter.broker.protocol.version=3.0",
        ] {
            read(lines).expect(lines);
        }
    }
}
