//! Kafka's listeners: those for clients and, in a cluster, one that only brokers use.

use highwater_security::Protocol;

use super::{Pairs, error};
use crate::config::settings::{Listener, SettingsError, split};

/// The listeners for clients: those that not only controllers use.
pub(super) fn clients(
    pairs: &Pairs,
    is_broker: bool,
    warnings: &mut Vec<String>,
) -> Result<Vec<Listener>, SettingsError> {
    let key = "listeners";
    let listeners = listed(pairs, key)?;
    let mut names: Vec<&str> = listeners.iter().map(|(name, _)| name.as_str()).collect();
    names.sort_unstable();
    if let Some(twice) = names.windows(2).find(|pair| pair[0] == pair[1]) {
        return error(format!(
            "{key}: {} appears twice: give each listener a different name",
            twice[0]
        ));
    }
    let mut found = Vec::new();
    for (name, address) in listeners {
        if is_controllers(pairs, &name) {
            continue;
        }
        protocol(pairs, &name)?;
        split(&address).or_else(|why| error(format!("{key}: {why}")))?;
        found.push(Listener::new(&name, &address, None));
    }
    if !is_broker {
        return match found.first() {
            Some(listener) => error(format!(
                "{key} has {}, but a node without the broker role serves no clients: remove it",
                listener.name
            )),
            None => Ok(found),
        };
    }
    if found.is_empty() {
        if pairs.contains_key(key) {
            return error(format!(
                "{key} has only controller listeners: add one for clients, such as PLAINTEXT://:9092"
            ));
        }
        if pairs.contains_key("advertised.listeners") {
            warnings.push(format!(
                "advertised.listeners is set but {key} is not: listening on 127.0.0.1:9092, which other hosts cannot reach"
            ));
        }
        found.push(Listener::new("PLAINTEXT", "127.0.0.1:9092", None));
    }
    advertise(pairs, &mut found, warnings)?;
    Ok(found)
}

/// Says where clients of each listener are told to connect to: the address of its name, wherever that stands (KIP-103).
fn advertise(
    pairs: &Pairs,
    listeners: &mut [Listener],
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    let key = "advertised.listeners";
    let told = listed(pairs, key)?;
    let told = told
        .into_iter()
        .filter(|(name, _)| !is_controllers(pairs, name));
    let mut told: Vec<(String, String)> = told.collect();
    if told.is_empty() {
        return Ok(());
    }
    // One listener and one advertised address belong together, whatever their names.
    if let ([(name, _)], [listener]) = (&mut told[..], &*listeners)
        && *name != listener.name
        && protocol(pairs, name) == Ok(Protocol::default())
        && protocol(pairs, &listener.name) == Ok(Protocol::default())
    {
        warnings.push(format!(
            "{key} names {name}, and listeners names {}: treating them as the same listener",
            listener.name
        ));
        name.clone_from(&listener.name);
    }
    let open = |name: &str| listeners.iter().any(|listener| listener.name == name);
    if let Some((name, _)) = told.iter().find(|(name, _)| !open(name)) {
        let names: Vec<&str> = listeners.iter().map(|l| l.name.as_str()).collect();
        return error(format!(
            "{key} names {name}, but listeners has only {}: use the same names in both",
            names.join(", ")
        ));
    }
    for listener in listeners {
        let Some((_, address)) = told.iter().find(|(name, _)| *name == listener.name) else {
            warnings.push(format!(
                "{key} lacks {}: advertising the address that it listens on. If only nodes use it, add it to controller.listener.names",
                listener.name
            ));
            listener.advertise = Some(
                listener
                    .listen
                    .replace("0.0.0.0:", ":")
                    .replace("[::]:", ":"),
            );
            continue;
        };
        split(address).or_else(|why| error(format!("{key}: {why}")))?;
        listener.advertise = Some(address.clone());
    }
    Ok(())
}

/// The address of the first listener that only brokers use: Kafka's controller listener.
pub(super) fn brokers(pairs: &Pairs) -> Result<Option<String>, SettingsError> {
    let key = "listeners";
    for (name, address) in listed(pairs, key)? {
        if is_controllers(pairs, &name) {
            split(&address).or_else(|why| error(format!("{key}: {why}")))?;
            return Ok(Some(address));
        }
    }
    Ok(None)
}

/// Returns the controller listener's entry in `advertised.listeners`.
pub(super) fn advertised_to_brokers(pairs: &Pairs) -> Result<Option<String>, SettingsError> {
    let key = "advertised.listeners";
    let found = listed(pairs, key)?
        .into_iter()
        .find(|(name, _)| is_controllers(pairs, name));
    found
        .map(|(_, address)| {
            split(&address)
                .map(|_| address)
                .or_else(|why| error(format!("{key}: {why}")))
        })
        .transpose()
}

/// Name and address of each listener. Names are the same in small letters and in large ones.
pub(super) fn listed(pairs: &Pairs, key: &str) -> Result<Vec<(String, String)>, SettingsError> {
    let listeners = pairs.get(key).map_or("", String::as_str);
    let named = |listener: &str| match listener.split_once("://") {
        Some((name, address)) => Ok((name.to_ascii_uppercase(), address.to_owned())),
        None => error(format!("{key}: '{listener}' is not NAME://HOST:PORT")),
    };
    let listeners = listeners.split(',').map(str::trim);
    listeners.filter(|l| !l.is_empty()).map(named).collect()
}

pub(super) fn is_controllers(pairs: &Pairs, name: &str) -> bool {
    pairs.get("controller.listener.names").is_some_and(|names| {
        names
            .split(',')
            .any(|c| c.trim().eq_ignore_ascii_case(name))
    })
}

/// Returns a listener's security protocol: its entry in the map, or its name.
pub(super) fn protocol(pairs: &Pairs, name: &str) -> Result<Protocol, SettingsError> {
    let mapped = protocol_map(pairs).find(|(listener, _)| listener.eq_ignore_ascii_case(name));
    match (
        Protocol::parse(mapped.map_or(name, |(_, protocol)| protocol)),
        mapped,
    ) {
        (Some(protocol), _) => Ok(protocol),
        (None, Some((_, other))) => error(format!(
            "listener.security.protocol.map: {name} has the protocol '{other}': use {}",
            Protocol::NAMES
        )),
        (None, None) => error(format!(
            "listeners: {name} has no security protocol: add {name}:PLAINTEXT or another protocol to listener.security.protocol.map, or, \
             if it is the controller listener, add it to controller.listener.names"
        )),
    }
}

/// Returns each listener name in `listener.security.protocol.map`, with its protocol's name.
pub(super) fn protocol_map(pairs: &Pairs) -> impl Iterator<Item = (&str, &str)> {
    let entries = pairs
        .get("listener.security.protocol.map")
        .into_iter()
        .flat_map(|map| map.split(','));
    entries
        .filter_map(|entry| entry.split_once(':'))
        .map(|(name, protocol)| (name.trim(), protocol.trim()))
}

/// Returns the name, in lower case, and the protocol of each listener that this node has or connects to. Invalid ones are left out.
pub(super) fn with_protocols(pairs: &Pairs) -> Vec<(String, Protocol)> {
    let own = listed(pairs, "listeners")
        .into_iter()
        .flatten()
        .map(|(name, _)| name);
    let names = own.chain(controller_name(pairs).ok().flatten());
    names
        .filter_map(|name| Some((name.to_lowercase(), protocol(pairs, &name).ok()?)))
        .collect()
}

/// Returns the name of the listener that nodes use among themselves: the one that this node has, or else the first that is named.
pub(super) fn controller_name(pairs: &Pairs) -> Result<Option<String>, SettingsError> {
    let own = listed(pairs, "listeners")?
        .into_iter()
        .map(|(name, _)| name)
        .find(|name| is_controllers(pairs, name));
    let first = pairs
        .get("controller.listener.names")
        .and_then(|names| names.split(',').next());
    Ok(own
        .or_else(|| first.map(|name| name.trim().to_ascii_uppercase()))
        .filter(|name| !name.is_empty()))
}
