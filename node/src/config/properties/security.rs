//! TLS, SASL and the authorizer. A protective setting that cannot be honoured is an error, never a warning.

use std::sync::Arc;
use std::time::Duration;

use highwater_core::security::Authorizer;
use highwater_security::sasl::{self, Login};
use highwater_security::tls::{Role, Tls};
use highwater_security::{ClientSecurity, ConfigError, Keys, Protocol};

use super::environment::JAAS_FILE;
use super::values::{NATURAL, POSITIVE, boolean, number};
use super::{Pairs, error, keys, listeners, listing};
use crate::config::security::{KeyRefresh, ListenerSecurity, Sasl};
use crate::config::settings::{ALLOW_UNPROTECTED, Listener, Settings, SettingsError, split};
use crate::io::settings_seed;

const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const INITIAL_USERS: &str = "sasl.scram.initial.users";
const METRICS_PROTOCOL: &str = "metrics.security.protocol";

/// The listener name of the HTTP endpoint's `ssl.*` keys.
const METRICS: &str = "metrics";

/// The most that a client may send in one request before it has authenticated.
const MAX_LOGIN_BYTES: u32 = 512 * 1024;

impl From<ConfigError> for SettingsError {
    fn from(error: ConfigError) -> Self {
        Self(error.0)
    }
}

pub(super) fn settings(
    pairs: &Pairs,
    to: &mut Settings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    to.config.authorizer = authorizer(pairs)?;
    let mut used = Vec::new();
    for Listener { name, .. } in &to.listeners {
        let protocol = listeners::protocol(pairs, name)?;
        used.push(protocol);
        let limit = |key: &str, range| {
            let (key, mut value) = (format!("listener.name.{}.{key}", name.to_lowercase()), 0);
            number(pairs, &key, range, &mut value)
                .map(|()| pairs.contains_key(&key).then_some(value))
        };
        let security = ListenerSecurity {
            max_connections: limit(keys::LISTENER_LIMITS[0], NATURAL)?,
            max_connection_rate: limit(keys::LISTENER_LIMITS[1], POSITIVE)?,
            ..listener(pairs, name, protocol, None)?
        };
        to.security.clients.insert(name.clone(), security);
    }
    let has_secured_clients = used.iter().any(|protocol| *protocol != Protocol::default());
    used.extend(controller(pairs, to, has_secured_clients, warnings)?);
    to.security.metrics = metrics(pairs, to)?;
    let mut are_metrics_open = true;
    boolean(pairs, "metrics.allow.unprotected", &mut are_metrics_open)?;
    let has_login =
        (to.security.metrics.as_ref()).is_some_and(|tls| tls.requires_client_certificate());
    to.security.are_metrics_local =
        to.config.authorizer.is_some() && !are_metrics_open && !has_login;

    // A controller may share its settings with the brokers.
    if !to.config.is_broker {
        used.extend(listeners::protocol_map(pairs).filter_map(|(_, name)| Protocol::parse(name)));
    }
    let key = "security.inter.broker.protocol";
    let is_met = |asked: Protocol| asked == Protocol::default() || used.contains(&asked);
    if Keys::new(pairs)
        .get(key)
        .is_some_and(|name| !Protocol::parse(name).is_some_and(is_met))
    {
        return error(format!(
            "{key} would have no effect: no listener uses this protocol"
        ));
    }
    check_all_used(pairs, &used, to, warnings)?;
    check_ignored(pairs, to, warnings)?;
    initial_users(pairs, to)
}

fn authorizer(pairs: &Pairs) -> Result<Option<Authorizer>, SettingsError> {
    const CLASS: &str = "authorizer.class.name";
    let keys = Keys::new(pairs);
    let users = keys
        .get("super.users")
        .unwrap_or_default()
        .split(';')
        .map(str::trim)
        .filter(|user| !user.is_empty());
    if let Some(user) = users.clone().find(|user| !user.contains(':')) {
        return error(format!(
            "super.users: '{user}' is not a principal: write User:NAME, with semicolons between principals"
        ));
    }
    let mut authorizer = Authorizer {
        super_users: users.map(Into::into).collect(),
        allows_if_no_acl: false,
    };
    boolean(
        pairs,
        "allow.everyone.if.no.acl.found",
        &mut authorizer.allows_if_no_acl,
    )?;
    match keys.get(CLASS) {
        Some(STANDARD_AUTHORIZER) => Ok(Some(authorizer)),
        Some(other) => error(format!(
            "{CLASS}: cannot run {other}: the only authorizer is {STANDARD_AUTHORIZER}"
        )),
        None if !authorizer.allows_if_no_acl
            && pairs.contains_key("allow.everyone.if.no.acl.found") =>
        {
            error(format!(
                "allow.everyone.if.no.acl.found=false would have no effect without {CLASS}: set it to {STANDARD_AUTHORIZER}"
            ))
        }
        None if authorizer.super_users.is_empty() => Ok(None),
        None => error(format!(
            "super.users is set, but without {CLASS} every user may do everything: set it to {STANDARD_AUTHORIZER}"
        )),
    }
}

/// `peers` is how this node connects to the same listener of other nodes. It gets the listener's TLS configuration.
fn listener(
    pairs: &Pairs,
    name: &str,
    protocol: Protocol,
    peers: Option<&mut ClientSecurity>,
) -> Result<ListenerSecurity, SettingsError> {
    let keys = &Keys::of_listener(pairs, name);
    let role = Role::Server {
        ignores_shared_client_auth: protocol.has_sasl,
        connects: peers.is_some(),
    };
    let tls = protocol
        .has_tls
        .then(|| Tls::load(keys, role))
        .transpose()?
        .map(Arc::new);
    let login = (protocol.has_sasl && peers.is_some())
        .then(|| Login::load(keys, "sasl.mechanism.controller.protocol"))
        .transpose()?;
    let sasl = protocol.has_sasl.then(|| {
        Ok::<_, ConfigError>(Arc::new(Sasl {
            server: sasl::Server::load(keys, login.as_ref(), settings_seed())?,
            key_refresh: KeyRefresh::default(),
            max_request_bytes: keys.number("sasl.server.max.receive.size", MAX_LOGIN_BYTES)?,
            failure_delay: Duration::from_millis(
                keys.number("connection.failed.authentication.delay.ms", 100u32)?
                    .into(),
            ),
        }))
    });
    let sasl = sasl.transpose()?;
    if let Some(peers) = peers {
        *peers = ClientSecurity {
            tls: tls.clone(),
            sasl: login.map(Arc::new),
        };
    }
    Ok(ListenerSecurity {
        name: name.into(),
        tls,
        sasl,
        ..ListenerSecurity::default()
    })
}

/// Secures the listener for other nodes, and returns its protocol. Replication uses it too, which in Kafka has a listener of its own.
fn controller(
    pairs: &Pairs,
    to: &mut Settings,
    has_secured_clients: bool,
    warnings: &mut Vec<String>,
) -> Result<Option<Protocol>, SettingsError> {
    let Some(address) = to.brokers_listen.clone() else {
        return Ok(None);
    };
    let name = listeners::controller_name(pairs)?.unwrap_or_else(|| "CONTROLLER".to_owned());
    let is_mapped =
        listeners::protocol_map(pairs).any(|(mapped, _)| mapped.eq_ignore_ascii_case(&name));
    let protocol = match listeners::protocol(pairs, &name) {
        // As in Kafka, plaintext is the default only where nothing is secured.
        Err(_) if !is_mapped && !has_secured_clients => Protocol::default(),
        Err(_) if !is_mapped => {
            return error(format!(
                "listener.security.protocol.map lacks {name}, over which the nodes replicate: add it, such as {name}:SSL"
            ));
        }
        protocol => protocol?,
    };
    to.security.controller = listener(pairs, &name, protocol, Some(&mut to.security.peers))?;
    let authenticates = |listener: &ListenerSecurity| {
        listener.sasl.is_some()
            || listener
                .tls
                .as_ref()
                .is_some_and(|tls| tls.requires_client_certificate())
    };
    let is_open = !authenticates(&to.security.controller);
    let mut is_accepted = false;
    boolean(pairs, ALLOW_UNPROTECTED, &mut is_accepted)?;
    for key in [
        "inter.broker.listener.name",
        "security.inter.broker.protocol",
    ] {
        let Some(wanted) = Keys::new(pairs)
            .get(key)
            .map(str::to_ascii_uppercase)
            .filter(|_| !to.is_standalone())
        else {
            continue;
        };
        let asked = listeners::protocol(pairs, &wanted).unwrap_or_default();
        let needs_login =
            asked.has_sasl || to.security.clients.get(&wanted).is_some_and(authenticates);
        if !is_accepted && (asked.has_tls && !protocol.has_tls || needs_login && is_open) {
            return error(format!(
                "{key}: replication would be less protected than {wanted}, because Highwater replicates over the controller listener: \
                 give {name} the same security protocol and client authentication, or accept the risk with {ALLOW_UNPROTECTED}=true"
            ));
        }
    }
    if is_open && to.security.clients.values().any(authenticates) {
        if !is_accepted && listeners::brokers(pairs)?.is_none() {
            return error(format!(
                "listeners has no {name}, so this broker would open a port for replication that does not authenticate: add {name} on a private address, secure it, or accept the risk with {ALLOW_UNPROTECTED}=true"
            ));
        }
        if is_accepted {
            warnings.push(format!("the controller listener {name} does not authenticate, so make sure that only the cluster's nodes can reach it"));
        } else if to.is_standalone() {
            // The membership keeps the configured address, for when the listener is opened.
            to.brokers_listen = Some(format!("127.0.0.1:{}", split(&address)?.1));
            to.brokers_advertise.get_or_insert(address);
            to.security.is_controller_confined = true;
            warnings.push(format!(
                "the controller listener {name} does not authenticate, so it is bound to 127.0.0.1; to add nodes, see docs/security.md#the-controller-listener"
            ));
        } else {
            return error(format!(
                "listener.security.protocol.map: clients must log in, but the controller listener {name} would serve records without a \
                 login: secure it, or accept the risk with {ALLOW_UNPROTECTED}=true; see docs/security.md#the-controller-listener"
            ));
        }
    }
    Ok(Some(protocol))
}

fn metrics(pairs: &Pairs, settings: &Settings) -> Result<Option<Arc<Tls>>, SettingsError> {
    match Protocol::parse(
        Keys::new(pairs)
            .get(METRICS_PROTOCOL)
            .unwrap_or("PLAINTEXT"),
    ) {
        Some(Protocol {
            has_tls,
            has_sasl: false,
        }) if !has_tls || settings.metrics_listen.is_some() => {
            let role = Role::Server {
                ignores_shared_client_auth: true,
                connects: false,
            };
            Ok(has_tls
                .then(|| Tls::load(&Keys::of_listener(pairs, METRICS), role))
                .transpose()?
                .map(Arc::new))
        }
        _ => error(format!(
            "{METRICS_PROTOCOL} must be PLAINTEXT or SSL, and SSL needs metrics.listen"
        )),
    }
}

/// Fails for an ignored setting that would restrict logins, and warns of the others.
fn check_ignored(
    pairs: &Pairs,
    settings: &Settings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    const JAAS: &str = "sasl.jaas.config";
    let security = &settings.security;
    for ListenerSecurity { name, sasl, .. } in
        security.clients.values().chain([&security.controller])
    {
        for mechanism in sasl.iter().flat_map(|sasl| sasl.server.mechanisms()) {
            for text in mechanism.ignored_options(&Keys::of_listener(pairs, name)) {
                // Such as unsecuredValidatorRequiredScope, or Strimzi's oauth.custom.claim.check.
                let options = text
                    .split_once("no effect: ")
                    .unwrap_or_default()
                    .1
                    .to_lowercase();
                if ["valid", "check", "require"]
                    .iter()
                    .any(|word| options.contains(word))
                {
                    return error(format!(
                        "listener {name}: {text}. Remove them, and use the keys of docs/security.md#sasl"
                    ));
                }
                warnings.push(format!("listener {name}: {text}"));
            }
        }
    }
    let has_file = Keys::new(pairs).get(JAAS_FILE).is_some();
    for name in pairs.keys() {
        let of_listener = keys::of_listener(name);
        let lacks_mechanism = name == JAAS
            || of_listener
                .is_some_and(|(listener, _)| *name == format!("listener.name.{listener}.{JAAS}"));
        if has_file && lacks_mechanism {
            return error(format!(
                "{name} would have no effect beside the JAAS file: remove it, or write listener.name.NAME.MECHANISM.{JAAS}"
            ));
        }
        if let Some((listener, key)) = of_listener
            && keys::LISTENER_LIMITS.contains(&key)
            && !settings
                .security
                .clients
                .keys()
                .any(|own| own.to_lowercase() == listener)
        {
            warnings.push(format!(
                "{name} has no effect: this node has no client listener {listener}, in lower case"
            ));
        }
    }
    Ok(())
}

/// Fails if a setting would suggest protection that no listener has.
fn check_all_used(
    pairs: &Pairs,
    used: &[Protocol],
    settings: &Settings,
    warnings: &mut Vec<String>,
) -> Result<(), SettingsError> {
    let (has_tls, has_sasl) = (
        used.iter().any(|one| one.has_tls) || settings.security.metrics.is_some(),
        used.iter().any(|one| one.has_sasl),
    );
    let controller = listeners::controller_name(pairs)?;
    let is_own = |name: &str| {
        settings
            .security
            .clients
            .keys()
            .chain(&controller)
            .any(|own| own.eq_ignore_ascii_case(name))
    };
    let asks_for_certificates = Keys::new(pairs)
        .get("ssl.client.auth")
        .is_some_and(|value| !value.eq_ignore_ascii_case("none"));
    let mut secured = settings
        .security
        .clients
        .values()
        .chain([&settings.security.controller])
        .filter_map(|listener| listener.tls.as_ref());
    let is_honoured = used.contains(&Protocol {
        has_tls: true,
        has_sasl: false,
    }) || secured.any(|tls| tls.requires_client_certificate());
    if asks_for_certificates && has_tls && !is_honoured {
        let why = "ssl.client.auth has no effect: as in Kafka, a SASL_SSL listener needs listener.name.NAME.ssl.client.auth";
        if pairs["ssl.client.auth"].eq_ignore_ascii_case("required") {
            return error(format!(
                "{why}. Set that key (Bitnami's KAFKA_TLS_NAME_CLIENT_AUTH) to require certificates, or remove this one (KAFKA_TLS_CLIENT_AUTH)"
            ));
        }
        warnings.push(why.to_owned());
    }
    let protocol_of = |name: &str| match name {
        METRICS => Some(Protocol {
            has_tls: settings.security.metrics.is_some(),
            has_sasl: false,
        }),
        _ if settings.config.is_broker && !is_own(name) => None,
        _ => listeners::protocol(pairs, name).ok(),
    };
    for (name, value) in pairs {
        let (listener, key) = keys::of_listener(name)
            .map_or((None, &**name), |(listener, key)| (Some(listener), key));
        let is_tls = key.starts_with("ssl.");
        if !keys::is_security(key)
            || key == INITIAL_USERS
            || keys::is_harmless(key)
            || key.starts_with("ssl.allow.") && value.eq_ignore_ascii_case("true")
            || listener.is_none() && listing::is_default(key, value)
        {
            continue;
        }
        let protocol = listener.map_or(Some(Protocol { has_tls, has_sasl }), protocol_of);
        let needed = if is_tls {
            "SSL or SASL_SSL"
        } else {
            "SASL_PLAINTEXT or SASL_SSL"
        };
        match (
            protocol.map(|protocol| {
                if is_tls {
                    protocol.has_tls
                } else {
                    protocol.has_sasl
                }
            }),
            listener,
        ) {
            _ if !keys::is_known(key) && (has_tls || has_sasl) => {
                return error(format!(
                    "{name} is not a Kafka 4.4 broker setting: remove it"
                ));
            }
            _ if !keys::is_known(key) => {}
            (_, Some(listener)) if name.chars().any(|c| c.is_ascii_uppercase()) => {
                return error(format!(
                    "{name} would have no effect: write {listener} and the mechanism in lower case"
                ));
            }
            (Some(true), _) => {}
            (_, Some(listener)) => {
                return error(format!(
                    "{name} would have no effect: there is no listener {listener} that uses {needed}"
                ));
            }
            (_, None) => {
                return error(format!(
                    "{name} would have no effect: no listener uses {needed}. Change listeners, or remove the setting"
                ));
            }
        }
    }
    Ok(())
}

fn initial_users(pairs: &Pairs, to: &mut Settings) -> Result<(), SettingsError> {
    let keys = Keys::new(pairs);
    let Some(text) = keys.get(INITIAL_USERS) else {
        return Ok(());
    };
    if !to.is_controller {
        return error(format!(
            "{INITIAL_USERS} would have no effect: set it on the controllers"
        ));
    }
    let users =
        sasl::initial_users(text, settings_seed).map_err(|why| keys.error(INITIAL_USERS, why))?;
    to.config.initial_users = users
        .into_iter()
        .map(|(user, mechanism, credential)| (user.into(), mechanism, credential))
        .collect();
    Ok(())
}
