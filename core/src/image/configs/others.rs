//! Configs of groups and of client metrics. All are stored and shown. `ignored.rs` names those that have no effect.

use super::ResourceType;
use super::values::Kind::{Bool, Int, ListOf, Number, OneOf, Text};
use super::values::{COUNT, Kind, NATURAL};

pub(crate) const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// A config, how it is written, and what holds without it, if Kafka says so.
type OtherConfig = (&'static str, Kind, Option<&'static str>);

/// Kafka 4.4's, and our own for queues (docs/queues.md).
const OF_GROUPS: &[OtherConfig] = &[
    ("consumer.assignment.interval.ms", NATURAL, Some("1000")),
    ("consumer.assignor.offload.enable", Bool, None),
    ("consumer.heartbeat.interval.ms", COUNT, Some("5000")),
    ("consumer.session.timeout.ms", COUNT, Some("45000")),
    (
        "errors.deadletterqueue.copy.record.enable",
        Bool,
        Some("false"),
    ),
    (DEAD_LETTER_TOPIC, Text, Some("")),
    ("share.assignment.interval.ms", NATURAL, Some("1000")),
    ("share.assignor.offload.enable", Bool, None),
    ("share.auto.offset.reset", Text, Some("latest")),
    ("share.delivery.count.limit", COUNT, Some("5")),
    ("share.delivery.delay.ms", Number(0), Some("0")),
    ("share.delivery.time.header", Text, Some("")),
    ("share.heartbeat.interval.ms", COUNT, Some("5000")),
    (
        "share.isolation.level",
        OneOf(&["read_committed", "read_uncommitted"]),
        Some("read_uncommitted"),
    ),
    ("share.ordering", OneOf(&["none", "key"]), Some("none")),
    ("share.partition.max.record.locks", COUNT, Some("2000")),
    ("share.queue.assign.all", Bool, Some("false")),
    ("share.queue.job.timeout.ms", Int(0, 604_800_000), Some("0")),
    ("share.queue.prefetch", NATURAL, Some("0")),
    ("share.record.lock.duration.ms", COUNT, Some("30000")),
    ("share.renew.acknowledge.enable", Bool, Some("true")),
    ("share.retry.backoff.max.ms", Number(0), Some("900000")),
    ("share.retry.backoff.ms", Number(0), Some("0")),
    ("share.routing.header", Text, Some("")),
    ("share.routing.patterns", ListOf(&[]), Some("")),
    ("share.session.timeout.ms", COUNT, Some("45000")),
    ("streams.acceptable.recovery.lag", Number(0), None),
    ("streams.assignment.interval.ms", NATURAL, Some("1000")),
    ("streams.assignor.name", Text, Some("sticky")),
    ("streams.assignor.offload.enable", Bool, None),
    ("streams.heartbeat.interval.ms", COUNT, Some("5000")),
    ("streams.initial.rebalance.delay.ms", NATURAL, Some("3000")),
    ("streams.num.standby.replicas", NATURAL, Some("0")),
    ("streams.num.warmup.replicas", NATURAL, None),
    ("streams.rack.aware.assignment.tags", ListOf(&[]), Some("")),
    ("streams.session.timeout.ms", COUNT, Some("45000")),
    ("streams.task.offset.interval.ms", COUNT, Some("60000")),
];

const OF_CLIENT_METRICS: &[OtherConfig] = &[
    ("interval.ms", Int(100, 3_600_000), Some("300000")),
    ("match", ListOf(&[]), Some("")),
    ("metrics", ListOf(&[]), Some("")),
];

/// The configs that such a resource has. Those of topics and brokers are elsewhere.
pub(super) fn all(kind: ResourceType) -> &'static [OtherConfig] {
    match kind {
        ResourceType::Group => OF_GROUPS,
        ResourceType::ClientMetrics => OF_CLIENT_METRICS,
        ResourceType::Topic | ResourceType::Broker => &[],
    }
}

/// How the value of such a config is written.
pub(super) fn kind(of: ResourceType, name: &str) -> Option<&'static Kind> {
    let named = all(of).iter().find(|(known, ..)| *known == name);
    named.map(|(_, kind, _)| kind)
}
