//! Settings of a broker that can be changed while it runs (KIP-226), beside those that stand in for configs of topics.

use super::values::Kind::{Addresses, Bool, Decimal, Number, Text};
use super::values::{COUNT, Kind, NATURAL};

/// Kafka 4.4's, but for TLS, SASL, plugins and single listeners. Most are about threads and buffers that are not here, and change
/// nothing.
pub(super) const CHANGEABLE: &[(&str, Kind)] = &[
    ("background.threads", COUNT),
    ("catchup.replication.throttled.rate", Number(0)),
    ("cordoned.log.dirs", Text),
    ("errors.deadletterqueue.auto.create.topics.enable", Bool),
    ("errors.deadletterqueue.topic.name.prefix", Text),
    ("follower.fetch.last.tiered.offset.enable", Bool),
    ("follower.replication.throttled.rate", Number(0)),
    ("group.consumer.assignment.interval.ms", NATURAL),
    ("group.coordinator.cached.buffer.max.bytes", COUNT),
    ("group.share.assignment.interval.ms", NATURAL),
    ("group.streams.assignment.interval.ms", NATURAL),
    ("leader.replication.throttled.rate", Number(0)),
    ("log.cleaner.backoff.ms", COUNT),
    ("log.cleaner.dedupe.buffer.size", Number(1 << 20)),
    ("log.cleaner.io.buffer.load.factor", Decimal),
    ("log.cleaner.io.buffer.size", NATURAL),
    ("log.cleaner.io.max.bytes.per.second", Decimal),
    ("log.cleaner.threads", COUNT),
    ("max.connection.creation.rate", COUNT),
    ("max.connections", COUNT),
    ("max.connections.per.ip", NATURAL),
    ("max.connections.per.ip.overrides", Addresses),
    ("num.io.threads", COUNT),
    ("num.network.threads", COUNT),
    ("num.recovery.threads.per.data.dir", COUNT),
    ("num.replica.fetchers", COUNT),
    ("producer.id.expiration.ms", COUNT),
    ("remote.fetch.max.wait.ms", COUNT),
    ("remote.list.offsets.request.timeout.ms", COUNT),
    ("remote.log.index.file.cache.total.size.bytes", Number(1)),
    ("remote.log.manager.copier.thread.pool.size", COUNT),
    ("remote.log.manager.copy.max.bytes.per.second", Number(1)),
    ("remote.log.manager.expiration.thread.pool.size", COUNT),
    ("remote.log.manager.fetch.max.bytes.per.second", Number(1)),
    ("remote.log.manager.follower.thread.pool.size", COUNT),
    ("remote.log.reader.threads", COUNT),
    (crate::image::store::PREDECESSORS, Text),
    (crate::image::STORE_ID, Text),
    ("replica.alter.log.dirs.io.max.bytes.per.second", Number(0)),
    ("sasl.kerberos.min.time.before.relogin", Number(0)),
    ("share.coordinator.cached.buffer.max.bytes", COUNT),
    ("transaction.partition.verification.enable", Bool),
];

/// How the value of such a setting is written.
pub(super) fn kind(name: &str) -> Option<&'static Kind> {
    let named = CHANGEABLE.iter().find(|(known, _)| *known == name);
    named.map(|(_, kind)| kind)
}
