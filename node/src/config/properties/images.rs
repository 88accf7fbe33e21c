//! Translates the TLS and user variables that the start scripts of the Apache, Confluent and Bitnami images interpret.
//!
//! They arrive as keys, by the naming rule in [`super::environment`]. A Kafka key that is set itself takes precedence. Bitnami's
//! default passwords are public, so they do not apply.

use std::path::Path;

use highwater_security::{Keys, Protocol};

use super::environment::JAAS_FILE;
use super::providers::read_secret;
use super::{Pairs, cluster, error, keys, listeners};
use crate::config::settings::SettingsError;

const SECRETS: &str = "/etc/kafka/secrets";

/// Bitnami's script copies the first directory to the second.
const BITNAMI_CONFIG: [&str; 2] = ["/bitnami/kafka/config", "/opt/bitnami/kafka/config"];

const MECHANISMS: &str = "sasl.enabled.mechanisms";
const BITNAMI_MECHANISMS: &str = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";

const MODULES: &str = "org.apache.kafka.common.security";

/// `is_bitnamis` is true if other variables show that the file is written for Bitnami's image.
pub(super) fn translate(pairs: &mut Pairs, is_bitnamis: bool) -> Result<(), SettingsError> {
    let all = listeners::with_protocols(pairs);
    restore_underscores(pairs, &all);
    let bitnami_path = |name| {
        let [mounted, copied] = BITNAMI_CONFIG.map(|directory| Path::new(directory).join(name));
        if mounted.exists() { mounted } else { copied }
    };
    if all.iter().any(|(_, protocol)| protocol.has_tls) {
        secret_files(pairs, Path::new(SECRETS))?;
        bitnami_tls(pairs, &all, &bitnami_path("certs"), is_bitnamis)?;
    }
    if all.iter().any(|(_, protocol)| protocol.has_sasl) {
        bitnami_users(pairs, &all)?;
        bitnami_jaas_file(pairs, &bitnami_path("kafka_jaas.conf"));
    }
    Ok(())
}

/// Renames `listener.name.sasl.ssl.KEY` to `listener.name.sasl_ssl.KEY`. Bitnami's variables have one underscore there.
fn restore_underscores(pairs: &mut Pairs, all: &[(String, Protocol)]) {
    for (name, _) in all.iter().filter(|(name, _)| name.contains('_')) {
        let dotted = format!("listener.name.{}.", name.replace('_', "."));
        for key in Vec::from_iter(pairs.keys().cloned()) {
            let Some(rest) = key.strip_prefix(&dotted) else {
                continue;
            };
            let renamed = format!("listener.name.{name}.{rest}");
            // The prefix also fits the ssl.* keys of a listener named SASL.
            if keys::of_listener(&renamed).is_some_and(|(_, key)| keys::is_known(key))
                && !pairs.contains_key(&renamed)
                && let Some(value) = pairs.remove(&key)
            {
                pairs.insert(renamed, value);
            }
        }
    }
}

/// Bitnami's image passes this file to Java. The entries that it generates from the user variables take precedence.
fn bitnami_jaas_file(pairs: &mut Pairs, file: &Path) {
    let is_replaced_by_file = |key: &String| {
        let listener = keys::of_listener(key).map(|(name, _)| format!("listener.name.{name}."));
        key.strip_prefix(&listener.unwrap_or_default()) == Some("sasl.jaas.config")
    };
    if file.is_file()
        && !pairs.keys().any(is_replaced_by_file)
        && set_default(pairs, JAAS_FILE, file.display().to_string())
    {
        set_default(pairs, MECHANISMS, BITNAMI_MECHANISMS);
    }
}

fn take(pairs: &mut Pairs, key: &str) -> Option<String> {
    pairs.remove(key).filter(|value| !value.is_empty())
}

/// Sets a key unless it is set. Returns true if it was not.
fn set_default(pairs: &mut Pairs, key: &str, value: impl Into<String>) -> bool {
    !pairs.contains_key(key) && pairs.insert(key.to_owned(), value.into()).is_none()
}

/// `KAFKA_SSL_*_FILENAME` and `KAFKA_SSL_*_CREDENTIALS` name files in `directory`.
fn secret_files(pairs: &mut Pairs, directory: &Path) -> Result<(), SettingsError> {
    for (store, secrets) in [
        ("keystore", &["keystore", "key"][..]),
        ("truststore", &["truststore"]),
    ] {
        let is_in_directory = take(pairs, &format!("ssl.{store}.filename")).is_some_and(|name| {
            set_default(
                pairs,
                &format!("ssl.{store}.location"),
                directory.join(name).display().to_string(),
            )
        });
        for secret in secrets {
            let (key, password) = (
                format!("ssl.{secret}.credentials"),
                format!("ssl.{secret}.password"),
            );
            let Some(name) = take(pairs, &key).filter(|_| !pairs.contains_key(&password)) else {
                continue;
            };
            let file = directory.join(name);
            match read_secret(&file) {
                Ok(text) => _ = set_default(pairs, &password, text.trim()),
                Err(why) if is_in_directory => {
                    return error(format!("{key}: {}: {why}", file.display()));
                }
                // A file that an image has generated keeps these keys beside the real ones.
                Err(_) => {}
            }
        }
    }
    Ok(())
}

fn bitnami_tls(
    pairs: &mut Pairs,
    all: &[(String, Protocol)],
    directory: &Path,
    is_bitnamis: bool,
) -> Result<(), SettingsError> {
    for (name, _) in all.iter().filter(|(_, protocol)| protocol.has_tls) {
        if let Some(value) = take(
            pairs,
            &format!("tls.{}.client.auth", name.replace('_', ".")),
        ) {
            set_default(
                pairs,
                &format!("listener.name.{name}.ssl.client.auth"),
                value,
            );
        }
    }
    let given = [
        "tls.type",
        "tls.client.auth",
        "tls.truststore.file",
        "certificate.password",
    ]
    .map(|key| take(pairs, key));
    let selects_stores = given.iter().any(Option::is_some);
    if !selects_stores && !is_bitnamis {
        return Ok(());
    }
    let [kind, client_auth, trust_store, password] = given;
    let is_pem = kind.is_some_and(|kind| kind.eq_ignore_ascii_case("PEM"));
    let path = |name: &str| directory.join(name).display().to_string();
    let other = pairs.get("ssl.client.auth");
    if client_auth.as_deref() == Some("required")
        && other.is_some_and(|other| !other.eq_ignore_ascii_case("required"))
    {
        return error("tls.client.auth=required would be ignored, because ssl.client.auth has another value: remove one of them".to_owned());
    }
    // The key has no effect on a SASL_SSL listener.
    let mut plain = all
        .iter()
        .filter(|(_, protocol)| protocol.has_tls && !protocol.has_sasl);
    let default = plain.clone().next().map(|_| "required");
    let is_set_here = (client_auth.as_deref().or(default))
        .is_some_and(|value| set_default(pairs, "ssl.client.auth", value));
    if !selects_stores && !directory.join("kafka.truststore.jks").exists() {
        let lacks_trust = |name: &str| {
            let own = Keys::of_listener(pairs, name);
            own.get("ssl.client.auth") == Some("required")
                && own
                    .get("ssl.truststore.location")
                    .or_else(|| own.get("ssl.truststore.certificates"))
                    .is_none()
        };
        if is_set_here && let Some((name, _)) = plain.find(|(name, _)| lacks_trust(name)) {
            return error(format!(
                "as in Bitnami's image, the listener {name} requires client certificates, but it has no trust store: set \
                 KAFKA_CFG_SSL_TRUSTSTORE_LOCATION, or KAFKA_CFG_SSL_CLIENT_AUTH=none"
            ));
        }
    } else if !pairs.contains_key("ssl.truststore.certificates") {
        let default = if is_pem {
            "kafka.truststore.pem"
        } else {
            "kafka.truststore.jks"
        };
        set_default(
            pairs,
            "ssl.truststore.location",
            path(trust_store.as_deref().unwrap_or(default)),
        );
    }
    let has_key_store =
        pairs.contains_key("ssl.keystore.location") || pairs.contains_key("ssl.keystore.key");
    if is_pem && !has_key_store {
        for (key, name) in [
            ("key", "kafka.keystore.key"),
            ("certificate.chain", "kafka.keystore.pem"),
        ] {
            let text = read_secret(&directory.join(name))
                .or_else(|why| error(format!("tls.type: {}: {why}", path(name))))?;
            set_default(pairs, &format!("ssl.keystore.{key}"), text);
        }
    } else if !has_key_store && (selects_stores || directory.join("kafka.keystore.jks").exists()) {
        set_default(pairs, "ssl.keystore.location", path("kafka.keystore.jks"));
    }
    for (secret, password) in ["key", "keystore", "truststore"]
        .into_iter()
        .zip(password.iter().cycle())
    {
        set_default(pairs, &format!("ssl.{secret}.password"), password);
    }
    Ok(())
}

/// Returns the names and passwords in two lists, whose separators are commas, semicolons or spaces.
fn accounts(
    pairs: &mut Pairs,
    names_key: &str,
    passwords_key: &str,
) -> Result<Vec<(String, String)>, SettingsError> {
    let is_list = names_key.ends_with('s');
    let [names, passwords] = [names_key, passwords_key].map(|key| {
        let text = take(pairs, key).unwrap_or_default();
        let items = text.split(|c| is_list && matches!(c, ',' | ';' | ' '));
        Vec::from_iter(items.filter(|item| !item.is_empty()).map(str::to_owned))
    });
    if names.len() != passwords.len() {
        return error(format!(
            "{names_key} and {passwords_key} must have one password for each user"
        ));
    }
    Ok(names.into_iter().zip(passwords).collect())
}

fn bitnami_users(pairs: &mut Pairs, all: &[(String, Protocol)]) -> Result<(), SettingsError> {
    // Generated entries have the longest prefix, and would override the operator's own.
    let has_own_entry = |pairs: &Pairs, name: &str| {
        Keys::of_listener(pairs, name)
            .get("sasl.jaas.config")
            .is_some()
            || pairs.contains_key(JAAS_FILE)
    };
    let generated = Vec::from_iter(
        all.iter()
            .filter(|(name, protocol)| protocol.has_sasl && !has_own_entry(pairs, name)),
    );
    if generated.is_empty() {
        return Ok(());
    }
    let clients = accounts(pairs, "client.users", "client.passwords")?;
    let brokers = accounts(pairs, "inter.broker.user", "inter.broker.password")?;
    let controllers = accounts(pairs, "controller.user", "controller.password")?;
    if clients.is_empty() && brokers.is_empty() && controllers.is_empty() {
        return Ok(());
    }
    pairs.remove("client.listener.name");
    set_default(pairs, MECHANISMS, BITNAMI_MECHANISMS);
    let quote = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
    let option = |(name, password): &(String, String)| {
        format!(" {}={}", quote(&format!("user_{name}")), quote(password))
    };
    let controller = listeners::controller_name(pairs)?
        .unwrap_or_default()
        .to_lowercase();
    let internal = pairs
        .get("inter.broker.listener.name")
        .map_or_else(|| "internal".to_owned(), |name| name.to_lowercase());
    for (name, _) in generated {
        let prefix = format!("listener.name.{name}");
        if *name != controller {
            let users = clients
                .iter()
                .chain(brokers.iter().filter(|_| *name == internal));
            let options = String::from_iter(users.map(option));
            let entry = format!("{MODULES}.plain.PlainLoginModule required{options};");
            set_default(pairs, &format!("{prefix}.plain.sasl.jaas.config"), entry);
        } else if let Some((user, password)) = controllers.first()
            && let Some(mechanism) = pairs.get("sasl.mechanism.controller.protocol").cloned()
        {
            let module = if mechanism.eq_ignore_ascii_case("PLAIN") {
                "plain.Plain"
            } else {
                "scram.Scram"
            };
            let entry = format!(
                "{MODULES}.{module}LoginModule required username={} password={};",
                quote(user),
                quote(password)
            );
            set_default(
                pairs,
                &format!("{prefix}.{}.sasl.jaas.config", mechanism.to_lowercase()),
                entry,
            );
            set_default(pairs, &format!("{prefix}.{MECHANISMS}"), mechanism);
        }
    }
    let scram = pairs[MECHANISMS]
        .split(',')
        .map(str::trim)
        .filter(|name| name.starts_with("SCRAM"));
    let users = scram.flat_map(|mechanism| {
        clients
            .iter()
            .map(move |(name, password)| format!("{mechanism}=[name={name},password={password}]"))
    });
    let users = Vec::from_iter(users).join(",");
    if !users.is_empty() && cluster::roles(pairs)?.1 {
        set_default(pairs, "sasl.scram.initial.users", users);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use highwater_security::jaas;

    use super::*;

    fn pairs(lines: &[&str]) -> Pairs {
        let split = lines.iter().filter_map(|line| line.split_once('='));
        split
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .collect()
    }

    #[test]
    fn file_names_are_resolved_in_the_secrets_directory() {
        let temporary = tempfile::tempdir().expect("writable");
        let directory = temporary.path().to_owned();
        std::fs::write(directory.join("creds"), "word\n").expect("writable");
        let mut given = pairs(&[
            "ssl.keystore.filename=a.jks",
            "ssl.keystore.credentials=creds",
        ]);
        secret_files(&mut given, &directory).expect("the file exists");
        let location = format!("ssl.keystore.location={}/a.jks", directory.display());
        assert_eq!(given, pairs(&[&location, "ssl.keystore.password=word"]));
        let missing = [
            "ssl.keystore.filename=a.jks",
            "ssl.key.credentials=none",
            "ssl.keystore.location=/a",
        ];
        assert!(secret_files(&mut pairs(&missing[..2]), &directory).is_err());
        assert_eq!(secret_files(&mut pairs(&missing), &directory), Ok(()));
    }

    #[test]
    fn bitnamis_ssl_listeners_require_client_certificates() {
        let client_auth = |lines: &[&str], is_bitnamis| {
            let mut given = pairs(lines);
            translate(&mut given, is_bitnamis)
                .map(|()| given.remove("ssl.client.auth").unwrap_or_default())
        };
        let (ssl, trust) = ("listeners=SSL://:1", "ssl.truststore.location=/a");
        assert_eq!(client_auth(&[ssl, trust], true).unwrap(), "required");
        assert_eq!(client_auth(&[ssl, trust], false).unwrap(), "");
        assert_eq!(
            client_auth(&[ssl, "ssl.client.auth=none"], true).unwrap(),
            "none"
        );
        assert_eq!(
            client_auth(&["listeners=SASL_SSL://:1", "tls.type=JKS"], true).unwrap(),
            ""
        );
        assert!(
            client_auth(&[ssl], true)
                .unwrap_err()
                .0
                .contains("CLIENT_AUTH=none")
        );
    }

    #[test]
    fn a_demand_for_client_certificates_is_never_overridden() {
        let mut given = pairs(&[
            "listeners=SSL://:1",
            "tls.client.auth=required",
            "ssl.client.auth=none",
        ]);
        assert!(
            translate(&mut given, true)
                .unwrap_err()
                .0
                .contains("remove one")
        );
    }

    #[test]
    fn a_mounted_jaas_file_replaces_no_other_entry() {
        let file = tempfile::NamedTempFile::new().expect("writable");
        for (line, is_read) in [
            ("listener.name.a.plain.sasl.jaas.config=x", true),
            ("listener.name.a.sasl.jaas.config=x", false),
            ("sasl.jaas.config=x", false),
        ] {
            let mut given = pairs(&[line]);
            bitnami_jaas_file(&mut given, file.path());
            assert_eq!(given.contains_key(JAAS_FILE), is_read, "{line}");
        }
    }

    #[test]
    fn bitnamis_users_reach_only_their_listeners() {
        let mut given = pairs(&[
            "listeners=CLIENT://:1,CONTROLLER://:2",
            "controller.listener.names=CONTROLLER",
            "listener.security.protocol.map=CLIENT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "sasl.mechanism.controller.protocol=PLAIN",
            "client.users=a,b",
            r#"client.passwords=p"\;q"#,
            "controller.user=c",
            "controller.password=r,s",
        ]);
        translate(&mut given, true).expect("valid");
        let options = |listener: &str| {
            let entries =
                jaas::parse(&given[&format!("listener.name.{listener}.plain.sasl.jaas.config")])
                    .expect("valid");
            Vec::from_iter(
                entries[0]
                    .options
                    .iter()
                    .map(|(name, value)| format!("{name}={}", value.expose())),
            )
        };
        assert_eq!(options("client"), [r#"user_a=p"\"#, "user_b=q"]);
        assert_eq!(options("controller"), ["password=r,s", "username=c"]);
        assert!(given["sasl.scram.initial.users"].ends_with("SCRAM-SHA-512=[name=b,password=q]"));
        given.insert("client.users".to_owned(), "user".to_owned());
        assert!(
            translate(&mut given, true).is_err(),
            "there is no default password"
        );
    }
}
