//! What a file says of the cluster: who its brokers are, where they meet, and how data is replicated among them.

use std::collections::BTreeMap;

use super::values::{NATURAL, POSITIVE, number};
use super::{Pairs, error, listeners};
use crate::settings::{Settings, SettingsError, split};

/// Rejects a controller-only node.
pub(super) fn check_roles(pairs: &Pairs) -> Result<(), SettingsError> {
    require_role(pairs, "broker")
}

fn require_role(pairs: &Pairs, role: &str) -> Result<(), SettingsError> {
    match pairs.get("process.roles") {
        Some(roles) if !roles.split(',').any(|one| one.trim() == role) => error(format!(
            "process.roles={roles} is not supported: every node is both a broker and a controller. Set \
             process.roles=broker,controller, and list all nodes in controller.quorum.voters"
        )),
        _ => Ok(()),
    }
}

pub(super) fn settings(
    pairs: &Pairs,
    settings: &mut Settings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    settings.voters = voters(pairs)?;
    if settings.voters.is_empty() {
        alone(pairs, &settings.host_name)?;
    }
    let brokers = settings.voters.len().max(1);
    if !settings.voters.is_empty() {
        let mine = settings.voters.get(&settings.config.broker.0);
        let Some(mine) = mine.cloned() else {
            require_role(pairs, "controller")?;
            return error(format!(
                "controller.quorum.voters does not name this node: add {}@HOST:PORT, or set node.id to one of {:?}",
                settings.config.broker.0,
                settings.voters.keys().collect::<Vec<_>>()
            ));
        };
        if brokers > 1 {
            settings.brokers_listen = Some(meeting_place(pairs, settings.config.broker.0, &mine)?);
        }
    }
    timeouts(pairs, settings)?;
    replication(pairs, settings, brokers, warnings)
}

/// Where no voters are named this node is a cluster of its own: a file that means more than that must say who the others
/// are, or each of them would be one.
fn alone(pairs: &Pairs, host_name: &str) -> Result<(), SettingsError> {
    let key = "controller.quorum.bootstrap.servers";
    let servers = pairs.get(key).map_or("", String::as_str);
    let mut each = servers.split(',').map(str::trim).filter(|s| !s.is_empty());
    let own = listeners::brokers(pairs)?;
    let is_own = |server: &str| {
        let (Ok((host, port)), Some(own)) = (split(server), &own) else {
            return false;
        };
        let here = ["localhost", "127.0.0.1", "[::1]", host_name];
        split(own).is_ok_and(|(own_host, own_port)| {
            port == own_port && (host == own_host || here.contains(&host.as_str()))
        })
    };
    if each.all(is_own) {
        return Ok(());
    }
    require_role(pairs, "controller")?;
    let voters: Vec<String> = servers
        .split(',')
        .map(|server| format!("ID@{}", server.trim()))
        .collect();
    error(format!(
        "{key}={servers} names other nodes, but dynamic quorums are not supported: on every node, set \
         controller.quorum.voters={}",
        voters.join(",")
    ))
}

/// `ID@HOST:PORT` of every broker.
fn voters(pairs: &Pairs) -> Result<BTreeMap<i32, String>, SettingsError> {
    let mut voters = BTreeMap::new();
    let listed = pairs
        .get("controller.quorum.voters")
        .map_or("", String::as_str);
    for voter in listed
        .split(',')
        .map(str::trim)
        .filter(|voter| !voter.is_empty())
    {
        let parts = voter.split_once('@').and_then(|(id, address)| {
            split(address).ok()?;
            Some((id.parse::<i32>().ok().filter(|&id| id >= 0)?, address))
        });
        let Some((id, address)) = parts else {
            return error(format!(
                "controller.quorum.voters: '{voter}' is not ID@HOST:PORT"
            ));
        };
        if voters.insert(id, address.to_owned()).is_some() {
            return error(format!(
                "controller.quorum.voters names node {id} twice: give each node a different id"
            ));
        }
    }
    Ok(voters)
}

/// Where this node listens for the other brokers, given where it tells them that it does.
fn meeting_place(pairs: &Pairs, node_id: i32, told: &str) -> Result<String, SettingsError> {
    let Some(listen) = listeners::brokers(pairs)? else {
        return error(
            "controller.quorum.voters names several nodes, but this node has no controller listener: add one to \
             listeners, such as CONTROLLER://HOST:PORT, and its name to controller.listener.names"
                .to_owned(),
        );
    };
    let (_, port) = split(&listen)?;
    let (_, told_port) = split(told)?;
    if port != told_port {
        return error(format!(
            "controller.quorum.voters has {node_id}@{told}, but the controller listener is {listen}: \
             use the same port in both"
        ));
    }
    Ok(listen)
}

fn timeouts(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    number(
        pairs,
        "controller.quorum.election.timeout.ms",
        NATURAL,
        &mut to.election_timeout_ms,
    )?;
    // Kafka has one timeout for a silent leader and one for an election. One serves both here: the longer.
    let mut fetch_timeout_ms = 0;
    for (key, into) in [
        ("controller.quorum.fetch.timeout.ms", &mut fetch_timeout_ms),
        (
            "controller.quorum.request.timeout.ms",
            &mut to.quorum_request_timeout_ms,
        ),
        (
            "socket.connection.setup.timeout.ms",
            &mut to.connect_timeout_ms,
        ),
    ] {
        number(pairs, key, NATURAL, into)?;
    }
    to.election_timeout_ms = to.election_timeout_ms.max(fetch_timeout_ms);
    to.connect_timeout_ms = to.connect_timeout_ms.max(1);
    number(
        pairs,
        "broker.session.timeout.ms",
        POSITIVE,
        &mut to.config.broker_session_timeout_ms,
    )?;
    number(
        pairs,
        "broker.heartbeat.interval.ms",
        POSITIVE,
        &mut to.config.broker_heartbeat_interval_ms,
    )?;
    // A file written for Kafka may set only the interval, and rely on Kafka's longer session of 4.5 intervals.
    let interval = to.config.broker_heartbeat_interval_ms;
    if !pairs.contains_key("broker.session.timeout.ms")
        && interval > to.config.broker_session_timeout_ms / 2
    {
        to.config.broker_session_timeout_ms = (interval / 2).saturating_mul(9);
    }
    let (session, heartbeat) = (
        to.config.broker_session_timeout_ms,
        to.config.broker_heartbeat_interval_ms,
    );
    if heartbeat >= session {
        return error(format!(
            "broker.heartbeat.interval.ms={heartbeat} must be less than \
             broker.session.timeout.ms={session}: a broker would lose its session between two heartbeats"
        ));
    }
    Ok(())
}

fn replication(
    pairs: &Pairs,
    to: &mut Settings,
    brokers: usize,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    number(
        pairs,
        "replica.lag.time.max.ms",
        POSITIVE,
        &mut to.config.replica_lag_time_max_ms,
    )?;
    number(
        pairs,
        "replica.socket.timeout.ms",
        POSITIVE,
        &mut to.replica_socket_timeout_ms,
    )?;
    number(
        pairs,
        "log.flush.timeout.ms",
        POSITIVE,
        &mut to.config.log_flush_timeout_ms,
    )?;
    scrub(pairs, to)?;
    number(
        pairs,
        "replica.fetch.wait.max.ms",
        NATURAL,
        &mut to.config.replica_fetch_wait_max_ms,
    )?;
    number(
        pairs,
        "replica.fetch.max.bytes",
        NATURAL,
        &mut to.config.replica_fetch_max_bytes,
    )?;
    number(
        pairs,
        "replica.fetch.response.max.bytes",
        NATURAL,
        &mut to.config.replica_fetch_response_max_bytes,
    )?;
    // Kafka takes 0, and the first batch comes all the same. Who asks the core's leaders for nothing, or does not wait, gets nothing.
    for most in [
        &mut to.config.replica_fetch_wait_max_ms,
        &mut to.config.replica_fetch_max_bytes,
        &mut to.config.replica_fetch_response_max_bytes,
    ] {
        *most = (*most).max(1);
    }
    number(
        pairs,
        "min.insync.replicas",
        POSITIVE,
        &mut to.config.min_insync_replicas,
    )?;
    let (wait, lag) = (
        to.config.replica_fetch_wait_max_ms,
        to.config.replica_lag_time_max_ms,
    );
    if wait >= lag {
        let lowered = (lag / 2).max(1);
        to.config.replica_fetch_wait_max_ms = lowered;
        warnings.push(format!(
            "replica.fetch.wait.max.ms={wait} is not less than replica.lag.time.max.ms={lag}, so followers would leave the ISR while \
             they wait: using {lowered}"
        ));
    }
    let brokers = i16::try_from(brokers).unwrap_or(i16::MAX);
    // Kafka's default of three, as far as there are brokers.
    to.config.offsets_replication_factor = brokers.min(3);
    to.config.transactions_replication_factor = brokers.min(3);
    to.config.transactions_min_insync_replicas = 2;
    for (key, factor) in [
        (
            "default.replication.factor",
            &mut to.config.replication_factor,
        ),
        (
            "offsets.topic.replication.factor",
            &mut to.config.offsets_replication_factor,
        ),
        (
            "transaction.state.log.replication.factor",
            &mut to.config.transactions_replication_factor,
        ),
    ] {
        number(pairs, key, 1..=i64::from(i16::MAX), factor)?;
        if *factor > brokers {
            warnings.push(format!(
                "{key}={factor} is greater than the number of brokers, which is {brokers}"
            ));
        }
    }
    let least = &mut to.config.transactions_min_insync_replicas;
    number(pairs, "transaction.state.log.min.isr", POSITIVE, least)?;
    // What coordinators keep is kept on what brokers there are. Other topics are refused when they are created, as in Kafka.
    let offsets = &mut to.config.offsets_replication_factor;
    *offsets = (*offsets).min(brokers);
    let transactions = &mut to.config.transactions_replication_factor;
    *transactions = (*transactions).min(brokers);
    *least = (*least).min((*transactions).into());
    Ok(())
}

/// How replicas that have rotted are found.
fn scrub(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    let (rest, rate) = (
        &mut to.config.scrub_interval_ms,
        &mut to.scrub_bytes_per_second,
    );
    number(pairs, "log.scrub.interval.ms", NATURAL, rest)?;
    number(pairs, "log.scrub.bytes.per.second", POSITIVE, rate)
}
