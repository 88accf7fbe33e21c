//! Translates the TLS and user variables that the start scripts of the Apache, Confluent and Bitnami images interpret.
//!
//! They arrive as keys, by the naming rule in [`super::environment`]. A Kafka key that is set itself takes precedence. Bitnami's
//! default passwords are public, so they do not apply.

use std::path::Path;

use highwater_security::{Keys, Protocol};

use super::providers::read_secret;
use super::{Pairs, cluster, error, listeners};
use crate::config::settings::SettingsError;

const SECRETS: &str = "/etc/kafka/secrets";

/// Bitnami's script copies the first directory to the second.
const BITNAMI_CERTIFICATES: [&str; 2] = [
    "/bitnami/kafka/config/certs",
    "/opt/bitnami/kafka/config/certs",
];

const MODULES: &str = "org.apache.kafka.common.security";

pub(super) fn translate(pairs: &mut Pairs) -> Result<(), SettingsError> {
    let all = listeners::with_protocols(pairs);
    if all.iter().any(|(_, protocol)| protocol.has_tls) {
        secret_files(pairs, Path::new(SECRETS))?;
        let [mounted, copied] = BITNAMI_CERTIFICATES.map(Path::new);
        bitnami_tls(pairs, &all, if mounted.is_dir() { mounted } else { copied })?;
    }
    if all.iter().any(|(_, protocol)| protocol.has_sasl) {
        bitnami_users(pairs, &all)?;
    }
    Ok(())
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
    if given.iter().all(Option::is_none) {
        return Ok(());
    }
    let [kind, client_auth, trust_store, password] = given;
    let is_pem = kind.is_some_and(|kind| kind.eq_ignore_ascii_case("PEM"));
    let path = |name: &str| directory.join(name).display().to_string();
    set_default(
        pairs,
        "ssl.client.auth",
        client_auth.as_deref().unwrap_or("required"),
    );
    if !pairs.contains_key("ssl.truststore.certificates") {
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
    } else if !has_key_store {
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
    const MECHANISMS: &str = "sasl.enabled.mechanisms";
    // Generated entries have the longest prefix, and would override the operator's own.
    let has_own_entry = |pairs: &Pairs, name: &str| {
        Keys::of_listener(pairs, name)
            .get("sasl.jaas.config")
            .is_some()
            || pairs.contains_key(super::environment::JAAS_FILE)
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
    set_default(pairs, MECHANISMS, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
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
        translate(&mut given).expect("valid");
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
            translate(&mut given).is_err(),
            "there is no default password"
        );
    }
}
