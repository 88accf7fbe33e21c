//! What a file says of the cluster: who its brokers are, where they meet, and how data is replicated among them.

use std::collections::{BTreeMap, BTreeSet};

use super::values::{NATURAL, POSITIVE, number};
use super::{Pairs, error, listeners};
use crate::config::settings::{Settings, SettingsError, split};

const BOOTSTRAP_SERVERS: &str = "controller.quorum.bootstrap.servers";

/// Returns whether the node is a broker, and whether it is a controller.
pub(super) fn roles(pairs: &Pairs) -> Result<(bool, bool), SettingsError> {
    let roles = pairs
        .get("process.roles")
        .map_or("broker,controller", String::as_str);
    let each = || roles.split(',').map(str::trim);
    if !each().all(|role| matches!(role, "broker" | "controller")) {
        return error(format!(
            "process.roles={roles}: must be 'broker', 'controller' or 'broker,controller'"
        ));
    }
    Ok((
        each().any(|role| role == "broker"),
        each().any(|role| role == "controller"),
    ))
}

pub(super) fn settings(
    pairs: &Pairs,
    settings: &mut Settings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    settings.voters = voters(pairs)?;
    settings.bootstrap_servers = bootstrap_servers(pairs, settings)?;
    let me = settings.config.broker.0;
    match (settings.is_controller, settings.voters.contains_key(&me)) {
        // The node cannot work without the controller role, so it gets that role and a warning.
        (false, is_voter) if is_voter || settings.is_standalone() => {
            settings.is_controller = true;
            warnings.push(match is_voter {
                true => "process.roles=broker, but controller.quorum.voters names this node, so it is a controller too".to_owned(),
                false => format!("process.roles=broker, but neither {BOOTSTRAP_SERVERS} nor controller.quorum.voters names a controller, so this node is a cluster of its own"),
            });
        }
        // Without the roles, a wrong node.id is likelier than a controller that is to join.
        (true, false) if !settings.voters.is_empty() && !pairs.contains_key("process.roles") => {
            return error(format!(
                "controller.quorum.voters does not name this node: set node.id to one of {:?}, or set process.roles to join their cluster",
                settings.voters.keys().collect::<Vec<_>>()
            ));
        }
        _ => {}
    }
    peer_listener(pairs, settings, warnings)?;
    // This line is left from the node's time as a single node. With it, an empty disk would found a second cluster.
    if !settings.bootstrap_servers.is_empty() && settings.voters.keys().eq([&me]) {
        settings.voters.clear();
    }
    settings.config.rack_aware_fetch = is_rack_aware(pairs, warnings);
    timeouts(pairs, settings)?;
    replication(pairs, settings, expected_brokers(settings), warnings)?;
    if pairs
        .get("zookeeper.connect")
        .is_some_and(|servers| !servers.is_empty())
        && settings.is_standalone()
        && let Some(sign) = sign_of_other_brokers(pairs, settings)
    {
        settings.founding_refusals.push(format!(
            "this broker seems to be one of several that share a ZooKeeper, because {sign}. Highwater does not use ZooKeeper, so each \
             would be a cluster of its own. Name the controllers in controller.quorum.voters (KAFKA_CONTROLLER_QUORUM_VOTERS), or, if this \
             is the only broker, remove zookeeper.connect (KAFKA_ZOOKEEPER_CONNECT or ZOOKEEPER_CONNECT); see docs/containers.md#zookeeper"
        ));
    }
    Ok(())
}

/// Returns what suggests that a file for ZooKeeper is not that of the only broker. It errs towards a refusal, whose cure is one line.
fn sign_of_other_brokers(pairs: &Pairs, settings: &Settings) -> Option<String> {
    let id = settings.config.broker.0;
    // The usual first numbers. ZooKeeper's generated ids begin at 1001.
    if ![0, 1, 101, 1001].contains(&id) {
        return Some(format!("its id is {id}"));
    }
    let is_above_one = |number: &str| number.parse().is_ok_and(|number: u32| number > 1);
    let mut keys = [
        "default.replication.factor",
        "min.insync.replicas",
        "offsets.topic.replication.factor",
        "transaction.state.log.replication.factor",
    ]
    .into_iter();
    if let Some(key) = keys.find(|key| pairs.get(*key).is_some_and(|value| is_above_one(value))) {
        return Some(format!("{key} is {}", pairs[key]));
    }
    // The second broker of Kafka's own tutorial.
    if let (1, [only]) = (id, &settings.listeners[..])
        && only.name == "PLAINTEXT"
        && only
            .advertise
            .as_ref()
            .unwrap_or(&only.listen)
            .ends_with(":9093")
    {
        return Some("its port is 9093".to_owned());
    }
    // Brokers that are numbered from 0, or have no ids, differ in their names: kafka-0 or kafka2.
    let advertised =
        (settings.listeners.iter()).filter_map(|listener| listener.advertise.as_deref());
    let mut names = advertised.filter_map(|address| address.split(['.', ':']).next());
    let name = names.find(|name| {
        let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
        let is_word = !stem.is_empty() && !stem.contains(|c: char| c.is_ascii_digit());
        matches!(
            (is_word, name[stem.len()..].parse::<u8>(), id),
            (true, Ok(2..10), _) | (true, Ok(0), 0)
        )
    })?;
    Some(format!("its name is {name}"))
}

/// Returns the number of brokers that the cluster may be complete with. Only a file that lists this broker among the voters tells it.
fn expected_brokers(settings: &Settings) -> usize {
    let is_listed =
        settings.voters.contains_key(&settings.config.broker.0) || settings.is_standalone();
    if settings.config.is_broker && is_listed {
        settings.voters.len().max(1)
    } else {
        usize::MAX
    }
}

fn is_rack_aware(pairs: &Pairs, warnings: &mut Vec<String>) -> bool {
    const RACK_AWARE: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    let class = pairs
        .get("replica.selector.class")
        .map_or("", String::as_str);
    if !class.is_empty() && class != RACK_AWARE {
        warnings.push(format!(
            "replica.selector.class={class} has no effect: only {RACK_AWARE} is built in"
        ));
    }
    class == RACK_AWARE
}

/// Returns the bootstrap servers, or none if they name only this node.
fn bootstrap_servers(pairs: &Pairs, settings: &Settings) -> Result<Vec<String>, SettingsError> {
    let listed = pairs.get(BOOTSTRAP_SERVERS).map_or("", String::as_str);
    let servers: BTreeSet<&str> = listed
        .split(',')
        .map(str::trim)
        .filter(|server| !server.is_empty())
        .collect();
    if servers.is_empty() {
        return Ok(Vec::new());
    }
    let own = listeners::brokers(pairs)?
        .map(|own| split(&own))
        .transpose()?;
    let mut is_only_me = true;
    for server in &servers {
        let (host, port) =
            split(server).or_else(|why| error(format!("{BOOTSTRAP_SERVERS}: {why}")))?;
        let here = ["localhost", "127.0.0.1", "[::1]", &settings.host_name];
        let is_listed_as_me = settings
            .voters
            .get(&settings.config.broker.0)
            .is_some_and(|own| own == server);
        is_only_me &= is_listed_as_me
            || own.as_ref().is_some_and(|own| {
                port == own.1 && (host == own.0 || here.contains(&host.as_str()))
            });
    }
    Ok(if is_only_me {
        Vec::new()
    } else {
        servers.into_iter().map(str::to_owned).collect()
    })
}

/// Decides where this node listens for the other nodes, and what it tells them.
fn peer_listener(
    pairs: &Pairs,
    settings: &mut Settings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    let me = settings.config.broker.0;
    let is_optional = settings.is_standalone() && settings.config.is_broker;
    let listen = match listeners::brokers(pairs) {
        // A single node works without a controller listener.
        Err(why) if is_optional => {
            warnings.push(format!("{why}; no other node can join"));
            None
        }
        listen => listen?,
    };
    let Some(listen) = listen else {
        if is_optional {
            return Ok(());
        }
        if settings.is_controller {
            return error(
                "listeners has no controller listener, which a controller needs: add one, such as CONTROLLER://HOST:PORT, and its name to \
                 controller.listener.names"
                    .to_owned(),
            );
        }
        // Kafka's broker.properties has no such listener, because Kafka replicates over a client listener.
        let name = pairs.get("inter.broker.listener.name");
        let named = settings
            .listeners
            .iter()
            .find(|listener| name.is_some_and(|name| name.eq_ignore_ascii_case(&listener.name)));
        let listener = named.unwrap_or(&settings.listeners[0]);
        let any_port = |address: &str| split(address).map(|(host, _)| format!("{host}:0"));
        settings.brokers_listen = Some(any_port(&listener.listen)?);
        settings.brokers_advertise = listener.advertise.as_deref().map(any_port).transpose()?;
        warnings.push(
            "listeners has no controller listener, so this broker replicates over a port that the system chooses. To fix the port, add a \
             listener such as CONTROLLER://:9093, and its name to controller.listener.names"
                .to_owned(),
        );
        return Ok(());
    };
    let told = settings.voters.get(&me);
    if let Some(told) = told.filter(|_| !is_optional)
        && split(told)?.1 != split(&listen)?.1
    {
        return error(format!(
            "controller.quorum.voters has {me}@{told}, but the controller listener is {listen}: use the same port in both"
        ));
    }
    settings.brokers_advertise = listeners::advertised_to_brokers(pairs)?.or_else(|| told.cloned());
    settings.brokers_listen = Some(listen);
    Ok(())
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
    number(pairs, "log.journal.bytes", NATURAL, &mut to.journal_bytes)?;
    let threshold = &mut to.config.lazy_open_threshold;
    number(pairs, "log.lazy.open.threshold", NATURAL, threshold)?;
    number(
        pairs,
        "log.flush.timeout.ms",
        POSITIVE,
        &mut to.config.log_flush_timeout_ms,
    )?;
    scrub(pairs, to)?;
    threads(pairs, to)?;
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
    let config = &mut to.config;
    config.inherits_min_isr = !pairs.contains_key("min.insync.replicas");
    for (key, factor, is_set) in [
        (
            "default.replication.factor",
            &mut config.replication_factor,
            &mut config.sets_replication_factor,
        ),
        (
            "offsets.topic.replication.factor",
            &mut config.wanted_offsets_factor,
            &mut config.sets_offsets_factor,
        ),
        (
            "transaction.state.log.replication.factor",
            &mut config.wanted_transactions_factor,
            &mut config.sets_transactions_factor,
        ),
    ] {
        number(pairs, key, 1..=i64::from(i16::MAX), factor)?;
        *is_set = pairs.contains_key(key);
        if *is_set && *factor > brokers {
            warnings.push(format!(
                "{key}={factor} is greater than the number of voters, which is {brokers}: it needs further brokers"
            ));
        }
    }
    number(
        pairs,
        "transaction.state.log.min.isr",
        POSITIVE,
        &mut config.wanted_transactions_min_isr,
    )?;
    // Internal topics make do with the brokers that there are. Other topics are rejected when they are created, as in Kafka.
    config.offsets_replication_factor = config.wanted_offsets_factor.min(brokers);
    config.transactions_replication_factor = config.wanted_transactions_factor.min(brokers);
    config.transactions_min_insync_replicas =
        (config.wanted_transactions_min_isr).min(config.transactions_replication_factor.into());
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

/// Kafka's files often ask for more threads than cores, because its threads block. Here more would only add thread switches.
fn threads(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    for (key, threads) in [
        ("num.network.threads", &mut to.network_threads),
        ("num.io.threads", &mut to.io_threads),
    ] {
        number(pairs, key, POSITIVE, threads)?;
        *threads = (*threads).min(crate::io::process::cores());
    }
    Ok(())
}
