//! The checks that need both clusters: rights, topics in the way, durability and settings.

use std::cmp::Ordering;

use highwater_client::mirror::{Mirror, Overrides, State};
use highwater_client::mirror_retry;
use highwater_core::wire::Str;

use super::{Findings, broker_settings};
use crate::mirror::rights;
use crate::ops::configs::Setting;
use crate::out::Failure;

/// Broker settings that applications notice, each with the harmful order of this cluster's value to the source's. `None` stands for any
/// difference.
const SETTINGS: [(&str, Option<Ordering>); 10] = [
    ("auto.create.topics.enable", None),
    ("group.max.session.timeout.ms", Some(Ordering::Less)),
    ("group.min.session.timeout.ms", Some(Ordering::Greater)),
    ("message.max.bytes", Some(Ordering::Less)),
    ("num.partitions", None),
    ("offset.metadata.max.bytes", Some(Ordering::Less)),
    ("offsets.retention.minutes", Some(Ordering::Less)),
    ("socket.request.max.bytes", Some(Ordering::Less)),
    ("transaction.max.timeout.ms", Some(Ordering::Less)),
    ("transactional.id.expiration.ms", Some(Ordering::Less)),
];

/// Likewise for defaults of topic configs. A mirror gets the source's value unless that is built in.
const TOPIC_DEFAULTS: [(&str, Option<Ordering>); 5] = [
    ("compression.type", None),
    ("log.cleaner.max.compaction.lag.ms", None),
    ("log.cleaner.min.compaction.lag.ms", None),
    ("log.message.timestamp.after.max.ms", Some(Ordering::Less)),
    ("log.message.timestamp.before.max.ms", Some(Ordering::Less)),
];

/// Before Kafka 3.6, this one setting limits timestamps in both directions (KIP-937).
const TIMESTAMP_DIFFERENCE: &str = "log.message.timestamp.difference.max.ms";

pub(super) async fn check(
    mirror: &mut Mirror,
    topics: &[Str],
    groups: &[Str],
    source_settings: &[Setting],
    found: &mut Findings,
) -> Result<(), Failure> {
    let Mirror {
        source,
        destination,
        ..
    } = mirror;
    let timeout = destination.retry_timeout();
    mirror_retry!(timeout, destination.refresh().await)?;
    for right in rights::in_destination(destination, topics, groups)
        .await?
        .phrases()
    {
        found.add(
            "error",
            "rights",
            format!("the user needs {right} in the destination"),
        );
    }
    let transactions = mirror_retry!(timeout, {
        destination.refresh().await?;
        destination.open_transactions().await
    });
    found.known("error", "transactions", transactions);
    let missing = rights::for_way_back(source, &destination.id, topics, groups).await;
    for right in found
        .known("warning", "way back", missing)
        .unwrap_or_default()
        .phrases()
    {
        found.add(
            "warning",
            "way back",
            format!("the user needs {right} in the source"),
        );
    }
    if let Some(settings) = found.known(
        "warning",
        "destination's settings",
        broker_settings(destination).await,
    ) {
        compare_settings(source_settings, &settings, found);
    }
    check_topics(mirror, found).await
}

async fn check_topics(mirror: &mut Mirror, found: &mut Findings) -> Result<(), Failure> {
    let (survey, capacity) = mirror_retry!(mirror.source.retry_timeout(), {
        let survey = mirror.survey().await?;
        let capacity = match survey.topics(&State::Missing).first() {
            Some(topic) => Some(mirror.destination.capacity(topic).await?),
            None => None,
        };
        Ok((survey, capacity))
    })?;
    for (topic, pair) in &survey.0 {
        match &pair.state {
            State::Independent => found.add("error", topic, format!(
                "the destination has a topic of its own with this name, which holds back all group offsets; leave it out with --exclude-topics {topic}"
            )),
            State::Stopped(why) => found.add("error", topic, why),
            _ => {}
        }
    }
    for reduction in mirror.reductions(&survey.topics(&State::Mirroring)).await? {
        found.add("warning", "replicas", reduction);
    }
    let Some(capacity) = capacity else {
        return Ok(());
    };
    for (topic, configs) in mirror
        .source
        .configs(&survey.topics(&State::Missing))
        .await?
    {
        let source = mirror.source.durability(&topic, &configs);
        if let Some(reduction) = capacity
            .choose(Some(source), Overrides::default())
            .reduction_from(source)
        {
            found.add(
                "warning",
                "replicas",
                format!("{topic} would get {reduction}"),
            );
        }
    }
    Ok(())
}

fn compare_settings(source: &[Setting], destination: &[Setting], found: &mut Findings) {
    let in_source = |name: &str| source.iter().find(|one| one.name == name);
    let uncopied = TOPIC_DEFAULTS
        .into_iter()
        .filter(|(name, _)| in_source(name).is_none_or(|one| one.source == "default"));
    for (name, harmful) in SETTINGS.into_iter().chain(uncopied) {
        let older = in_source(TIMESTAMP_DIFFERENCE).filter(|_| name.contains(".timestamp."));
        let settings = [
            in_source(name).or(older),
            destination.iter().find(|one| one.name == name),
        ];
        let [Some(there), Some(here)] = settings.map(|setting| setting?.value.as_deref()) else {
            continue;
        };
        let is_harmful = match (harmful, here.parse::<i64>(), there.parse::<i64>()) {
            (Some(order), Ok(here), Ok(there)) => here.cmp(&there) == order,
            _ => here != there,
        };
        if is_harmful {
            found.add(
                "warning",
                "brokers",
                format!("{name} is {there} in the source, and {here} in the destination"),
            );
        }
    }
}
