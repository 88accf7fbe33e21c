//! An administrator who changes random configs of topics, brokers and groups while the faults last.
//!
//! It draws from the core's table of configs, so a new config is drawn with all its sample values. The changes stay until the seed ends,
//! and no check allows for them. A config that changes what a check may expect needs a row in [`LIMITS`].

use highwater_core::metadata::{ResourceType, broker_synonym, dynamic_configs};
use highwater_core::wire::Str;
use highwater_io_sim::clock;

use crate::client::Client;
use crate::events;
use crate::library::draw;
use crate::plan::{Feature, Plan};
use crate::world::World;

#[derive(Clone, Copy)]
enum Limit {
    /// Never drawn here.
    Fixed,
    Min(i64),
    Max(i64),
}

use Limit::{Fixed, Max, Min};

/// A row for a topic config also holds for its broker key.
const LIMITS: &[(Limit, &[&str])] = &[
    // The topic's admin draws these, and tells the topic's model.
    (
        Fixed,
        &[
            "cleanup.policy",
            "compression.type",
            "min.insync.replicas",
            "retention.bytes",
            "retention.ms",
            "local.retention.bytes",
            "local.retention.ms",
            "remote.storage.enable",
            "remote.log.delete.on.disable",
        ],
    ),
    // The workloads of groups draw these, and their checks depend on them.
    (
        Fixed,
        &[
            "consumer.session.timeout.ms",
            "streams.session.timeout.ms",
            "share.isolation.level",
            "share.ordering",
            "share.delivery.count.limit",
            "share.delivery.delay.ms",
            "share.record.lock.duration.ms",
            "share.retry.backoff.ms",
            "share.retry.backoff.max.ms",
            "share.queue.job.timeout.ms",
            "errors.deadletterqueue.copy.record.enable",
        ],
    ),
    // These give up a guarantee, or replace the timestamps that readers check.
    (
        Fixed,
        &[
            "unclean.leader.election.enable",
            "transaction.partition.verification.enable",
            "producer.id.expiration.ms",
            "message.timestamp.type",
        ],
    ),
    // Lower values reject the clients or their records, or slow the cluster down beyond the checks' time limits.
    (
        Min(1 << 20),
        &[
            "max.message.bytes",
            "max.decompressed.message.bytes",
            "catchup.replication.throttled.rate",
            "follower.replication.throttled.rate",
            "leader.replication.throttled.rate",
            "remote.log.manager.copy.max.bytes.per.second",
            "remote.log.manager.fetch.max.bytes.per.second",
        ],
    ),
    (
        Min(1 << 30),
        &[
            "message.timestamp.after.max.ms",
            "message.timestamp.before.max.ms",
        ],
    ),
    (
        Min(1_000),
        &[
            "max.connections",
            "max.connections.per.ip",
            "max.connection.creation.rate",
        ],
    ),
    // A timer of a millisecond would use up the seed's events.
    (Min(100), &["log.cleaner.backoff.ms"]),
    // The checks see a node after its next turn, and an idle active controller has no other frequent timer.
    (Max(1_000), &["log.cleaner.backoff.ms"]),
    // The members' sessions are a few seconds long.
    (
        Max(1_000),
        &[
            "consumer.heartbeat.interval.ms",
            "share.heartbeat.interval.ms",
            "streams.heartbeat.interval.ms",
            "streams.initial.rebalance.delay.ms",
        ],
    ),
];

/// A config, and the values that may be drawn for it.
type Choice = (ResourceType, &'static str, Vec<String>);

fn choices() -> Vec<Choice> {
    let mut all = dynamic_configs();
    for (_, name, values) in &mut all {
        let is_it = |row: &&str| row == name || broker_synonym(row) == Some(name);
        for (limit, _) in LIMITS.iter().filter(|(_, rows)| rows.iter().any(is_it)) {
            values.retain(|value| match (*limit, value.parse::<i64>()) {
                (Min(min), Ok(number)) => number >= min,
                (Max(max), Ok(number)) => number <= max,
                _ => false,
            });
        }
    }
    all.retain(|(.., values)| !values.is_empty());
    all
}

/// Draws the configs that this seed changes. A seed with few of them changes each several times.
pub(crate) fn draw_choices(world: &World) -> Vec<Choice> {
    let choices = draw::subset(&choices());
    // This key also limits the batches of `__consumer_offsets`.
    if choices.iter().any(|it| it.1 == "message.max.bytes") {
        world.allow_large_commits();
    }
    choices
}

pub(crate) async fn run(mut client: Client, plan: Plan, choices: Vec<Choice>) {
    let world = client.world.clone();
    let mut brokers = vec![String::new(); 2];
    brokers.extend((1..=plan.brokers).map(|id| id.to_string()));
    while !world.is_eased() {
        let (kind, name, values) = draw::pick(&choices);
        let resource: Str = match (kind, name.split('.').next()) {
            (ResourceType::Topic, _) => world.draw_topic().name.clone(),
            (ResourceType::Broker, _) => draw::pick(&brokers).into(),
            (_, Some("consumer")) => "consumer-group".into(),
            (_, Some("streams")) => "streams-group".into(),
            _ => super::share::GROUP,
        };
        let value = draw::percent(85).then(|| Str::from(draw::pick(&values)));
        let result = client.alter_config(kind, resource.clone(), name.into(), value.clone());
        let result = result.await;
        world.note(format_args!(
            "{kind:?} {resource:?} gets {name}={value:?}: {result:?}"
        ));
        match result {
            Ok(true) => events::effect(Feature::DynamicConfigs),
            _ => client.back_off().await,
        }
        clock::sleep(draw::ms(1..300)).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_names_a_config_and_all_others_are_drawn() {
        let (all, drawn) = (dynamic_configs(), choices());
        for name in LIMITS.iter().flat_map(|(_, names)| *names) {
            assert!(all.iter().any(|config| config.1 == *name), "{name}");
        }
        let is_drawn = |name| drawn.iter().any(|config| config.1 == name);
        assert!(is_drawn("segment.ms") && is_drawn("log.roll.ms"));
        assert!(!is_drawn("retention.ms") && !is_drawn("log.retention.ms"));
    }
}
