//! Kafka's broker settings. An existing `server.properties` starts a node, unless it has a typo, or a setting
//! that is not applied and [seems to matter](ignored). Other unsupported keys cause a warning.
//!
//! A message about a key begins with that key, so that [`Properties`] can add its file and line, or its variable.

mod cluster;
mod community_images;
mod consumer_groups;
mod environment;
mod ignored;
mod images;
mod keys;
mod listeners;
mod listing;
mod logs;
mod providers;
mod remote;
mod security;
mod share_groups;
mod sources;
mod streams_groups;
mod text;
mod values;

use std::collections::BTreeMap;
use std::path::PathBuf;

use highwater_core::metadata::addresses;
use highwater_core::{Config, Setting};

use crate::config::settings::{MaxConnections, Settings, SettingsError};
pub(crate) use keys::consequence;
pub(crate) use listing::in_force;
pub(crate) use logs::COORDINATORS_SEGMENT;
use logs::MINUTE_MS;
pub use sources::Properties;
use values::{NATURAL, POSITIVE, boolean, number};

type Pairs = BTreeMap<String, String>;

/// Validates the pairs for the machine `host`. `system` has the JVM's system properties, as [`environment::system_properties`] names them.
fn settings(
    pairs: &Pairs,
    mut system: Pairs,
    host: &str,
    warnings: &mut Vec<String>,
) -> Result<Settings, SettingsError> {
    keys::judge(pairs, warnings)?;
    let (is_broker, is_controller) = cluster::roles(pairs)?;
    let clients = listeners::clients(pairs, is_broker, warnings)?;
    let mut settings = Settings::new(data(pairs)?, "");
    settings.listeners = clients;
    settings.config.is_broker = is_broker;
    settings.is_controller = is_controller;
    settings.host_name = host.to_owned();
    settings.config.broker.0 = node_id(pairs)?;
    settings.config.rack = pairs.get("broker.rack").cloned();
    settings.set_flush(pairs.get("flush").map_or("sync", String::as_str))?;
    let metrics = pairs.get("metrics.listen");
    settings.metrics_listen = metrics.filter(|address| !address.is_empty()).cloned();
    settings.config.settings = listing::listed(pairs);
    limits(pairs, &mut settings)?;
    logs::settings(pairs, &mut settings.config, warnings)?;
    consumer_groups::settings(pairs, &mut settings.config.consumer_groups, warnings)?;
    cluster::settings(pairs, &mut settings, warnings)?;
    share_groups::settings(pairs, &mut settings.config.share_groups, warnings)?;
    streams_groups::settings(pairs, &mut settings.config.streams_groups, warnings)?;
    system.extend(pairs.clone());
    security::settings(&system, &mut settings, warnings)?;
    remote::settings(pairs, &mut settings, warnings)?;
    settings.config.settings = in_force(&settings);
    ignored::check(pairs, &settings)?;
    Ok(settings)
}

/// All settings, for a node that is started without a file.
pub(crate) fn defaults() -> Vec<Setting> {
    listing::listed(&Pairs::new())
}

fn limits(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    number(pairs, "num.partitions", POSITIVE, &mut to.config.partitions)?;
    to.config.sets_partitions = pairs.contains_key("num.partitions");
    boolean(
        pairs,
        "auto.create.topics.enable",
        &mut to.config.auto_create_topics,
    )?;
    boolean(
        pairs,
        "auto.leader.rebalance.enable",
        &mut to.config.auto_leader_rebalance,
    )?;
    boolean(
        pairs,
        "acks.one.waits.for.isr",
        &mut to.config.acks_one_waits_for_isr,
    )?;
    boolean(
        pairs,
        "log.retention.counts.arrival",
        &mut to.config.retention_counts_arrival,
    )?;
    boolean(
        pairs,
        "auto.replica.rebalance.enable",
        &mut to.config.auto_replica_rebalance,
    )?;
    number(
        pairs,
        "auto.replica.rebalance.dead.broker.ms",
        POSITIVE,
        &mut to.config.dead_broker_ms,
    )?;
    let mut seconds = (to.config.leader_imbalance_check_ms / 1_000) as i64;
    number(
        pairs,
        "leader.imbalance.check.interval.seconds",
        1..=i64::MAX,
        &mut seconds,
    )?;
    // Longer intervals mean "never", and would overflow the clock.
    to.config.leader_imbalance_check_ms = seconds.min(i32::MAX.into()) as u64 * 1_000;
    let config = &mut to.config;
    for (key, into) in [
        ("cluster.founding.enable", &mut config.may_found_cluster),
        ("delete.topic.enable", &mut config.deletes_topics),
        (
            "log.validate.compressed.batches",
            &mut config.validates_compressed_batches,
        ),
        (
            "unclean.leader.election.enable",
            &mut config.unclean_leader_election,
        ),
    ] {
        boolean(pairs, key, into)?;
    }
    number(
        pairs,
        "log.decompressed.batch.max.bytes",
        1 << 20..=1 << 30,
        &mut config.max_decompressed_batch_bytes,
    )?;
    number(
        pairs,
        "max.decompressed.message.bytes",
        POSITIVE,
        &mut config.max_decompressed_bytes,
    )?;
    let is_valid_id =
        |id: &String| id.len() <= 255 && id.bytes().all(|byte| byte.is_ascii_graphic());
    if !pairs.get("cluster.id").is_none_or(is_valid_id) {
        return error(
            "cluster.id: expected at most 255 ASCII characters, without spaces".to_owned(),
        );
    }
    let cluster_id = pairs.get("cluster.id").filter(|id| !id.is_empty());
    to.config.cluster_id = cluster_id.map(|id| id.as_str().into());
    number(
        pairs,
        "offset.metadata.max.bytes",
        NATURAL,
        &mut to.config.offset_metadata_max_bytes,
    )?;
    let mut minutes = to.config.offsets_retention_ms / MINUTE_MS;
    number(pairs, "offsets.retention.minutes", POSITIVE, &mut minutes)?;
    to.config.offsets_retention_ms = minutes * MINUTE_MS;
    to.config.keeps_offsets &= pairs.get("offsets.retention.minutes").is_none();
    number(
        pairs,
        "offsets.retention.check.interval.ms",
        POSITIVE,
        &mut to.config.offsets_retention_check_ms,
    )?;
    number(
        pairs,
        "producer.id.expiration.ms",
        POSITIVE,
        &mut to.config.producer_id_expiration_ms,
    )?;
    number(
        pairs,
        "offsets.topic.num.partitions",
        POSITIVE,
        &mut to.config.offsets_partitions,
    )?;
    for (key, into) in [
        ("group.max.size", &mut to.config.group_max_size),
        (
            "offsets.commit.timeout.ms",
            &mut to.config.offsets_commit_timeout_ms,
        ),
        (
            "producer.id.expiration.check.interval.ms",
            &mut to.config.producer_id_check_ms,
        ),
    ] {
        number(pairs, key, POSITIVE, into)?;
    }
    transactions(pairs, &mut to.config)?;
    quota_windows(pairs, to)?;
    changeable(pairs, to)?;
    number(
        pairs,
        "connections.max.idle.ms",
        i64::MIN..=i64::MAX,
        &mut to.connections_max_idle_ms,
    )?;
    number(
        pairs,
        "socket.request.max.bytes",
        POSITIVE,
        &mut to.max_request_bytes,
    )?;
    groups(pairs, to)
}

/// What is the node's own, and can be changed while it runs.
///
/// # Errors
/// What is wrong with it.
pub(crate) fn changeable(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    number(
        pairs,
        "log.cleaner.dedupe.buffer.size",
        1..=i64::MAX,
        &mut to.compaction_key_bytes,
    )?;
    number(
        pairs,
        "max.connection.creation.rate",
        POSITIVE,
        &mut to.max_connection_rate,
    )?;
    connections(pairs, &mut to.max_connections)
}

fn quota_windows(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    let (mut windows, mut seconds) = (11u32, 1u32);
    for (key, into) in [
        ("quota.window.num", &mut to.quota_windows),
        ("quota.window.size.seconds", &mut to.quota_window_seconds),
        ("controller.quota.window.num", &mut windows),
        ("controller.quota.window.size.seconds", &mut seconds),
    ] {
        number(pairs, key, POSITIVE, into)?;
    }
    to.config.mutation_burst_ms = (u64::from(windows) * u64::from(seconds)).saturating_mul(1_000);
    Ok(())
}

fn transactions(pairs: &Pairs, to: &mut Config) -> Result<(), SettingsError> {
    number(
        pairs,
        "transaction.state.log.num.partitions",
        POSITIVE,
        &mut to.transactions_partitions,
    )?;
    number(
        pairs,
        "transaction.max.timeout.ms",
        POSITIVE,
        &mut to.transaction_max_timeout_ms,
    )?;
    number(
        pairs,
        "transactional.id.expiration.ms",
        POSITIVE,
        &mut to.transactional_id_expiration_ms,
    )?;
    number(
        pairs,
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        POSITIVE,
        &mut to.transactional_id_check_ms,
    )
}

fn connections(pairs: &Pairs, to: &mut MaxConnections) -> Result<(), SettingsError> {
    number(pairs, "max.connections", NATURAL, &mut to.all)?;
    number(pairs, "max.connections.per.ip", NATURAL, &mut to.of_address)?;
    let key = "max.connections.per.ip.overrides";
    if let Some(list) = pairs.get(key) {
        to.of = addresses(list).map_err(|why| SettingsError(format!("{key}: {why}")))?;
    }
    Ok(())
}

fn groups(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    number(
        pairs,
        "group.initial.rebalance.delay.ms",
        NATURAL,
        &mut to.config.group_initial_rebalance_delay_ms,
    )?;
    number(
        pairs,
        "group.min.session.timeout.ms",
        NATURAL,
        &mut to.config.group_min_session_timeout_ms,
    )?;
    number(
        pairs,
        "group.max.session.timeout.ms",
        NATURAL,
        &mut to.config.group_max_session_timeout_ms,
    )?;
    let (min, max) = (
        to.config.group_min_session_timeout_ms,
        to.config.group_max_session_timeout_ms,
    );
    if min > max {
        return error(format!(
            "group.min.session.timeout.ms={min} is greater than group.max.session.timeout.ms={max}, so no consumer could join a group"
        ));
    }
    Ok(())
}

fn node_id(pairs: &Pairs) -> Result<i32, SettingsError> {
    let (mut id, mut broker) = (1, None);
    number(pairs, "node.id", NATURAL, &mut id)?;
    if pairs.contains_key("broker.id") {
        number(pairs, "broker.id", NATURAL, broker.insert(0))?;
    }
    match broker {
        Some(broker) if pairs.contains_key("node.id") && broker != id => error(format!(
            "node.id={id} and broker.id={broker} contradict each other: keep node.id"
        )),
        Some(broker) => Ok(broker),
        None => Ok(id),
    }
}

fn data(pairs: &Pairs) -> Result<PathBuf, SettingsError> {
    let dirs = pairs.get("log.dirs").or_else(|| pairs.get("log.dir"));
    let dirs = dirs.map_or("", String::as_str);
    let mut each = dirs.split(',').map(str::trim).filter(|dir| !dir.is_empty());
    match (each.next(), each.next()) {
        (None, _) => error("log.dirs is missing: set it to the data directory".to_owned()),
        (Some(_), Some(_)) => error(format!(
            "log.dirs={dirs}: only one data directory is supported"
        )),
        (Some(dir), None) => Ok(PathBuf::from(dir)),
    }
}

fn error<T>(why: String) -> Result<T, SettingsError> {
    Err(SettingsError(why))
}

#[cfg(test)]
mod tests;
