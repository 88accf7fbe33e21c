//! Kafka's file, directory and environment config providers (KIP-297, KIP-632, KIP-887, KIP-993).
//!
//! They apply to the settings that a process starts with, and never to a value from a request. No message contains a secret.

use std::io::Read as _;
use std::path::{Path, PathBuf};

use highwater_security::placeholder::{self, Placeholder, Reference};

use super::{Pairs, error, text};
use crate::config::settings::SettingsError;

pub(super) const PROVIDERS: &str = "config.providers";

const PACKAGE: &str = "org.apache.kafka.common.config.provider.";

/// The largest file that is read as a secret.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// Parts of the names of the settings in which a placeholder must not remain.
const PROTECTIVE: [&str; 8] = [
    "ssl.",
    "sasl.",
    "security.",
    "super.users",
    "access.key",
    ".passwords",
    "broker.password",
    "controller.password",
];

/// Replaces the placeholders in all values, and removes the providers' own keys. `variable` reads the environment.
pub(super) fn resolve(
    pairs: &mut Pairs,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<(), SettingsError> {
    resolve_where(pairs, variable, |_| true)
}

/// As [`resolve`], for a client's file. Other tools share such files, so a key that has no effect here keeps an unresolved placeholder.
pub(super) fn resolve_for_client(
    pairs: &mut Pairs,
    variable: &dyn Fn(&str) -> Option<String>,
) -> Result<(), SettingsError> {
    const USED: [&str; 5] = [
        "ssl.",
        "sasl.",
        "security.",
        "bootstrap.servers",
        "client.id",
    ];
    resolve_where(pairs, variable, |key| {
        USED.iter().any(|prefix| key.starts_with(prefix))
    })
}

fn resolve_where(
    pairs: &mut Pairs,
    variable: &dyn Fn(&str) -> Option<String>,
    is_required: fn(&str) -> bool,
) -> Result<(), SettingsError> {
    let names = pairs.get(PROVIDERS).cloned().unwrap_or_default();
    let prefix = format!("{PROVIDERS}.");
    let providers = Providers {
        names: names
            .split(',')
            .map(str::trim)
            .filter(|name| !name.is_empty())
            .collect(),
        settings: pairs
            .extract_if(.., |key, _| key.starts_with(&prefix))
            .collect(),
        variable,
    };
    for (key, value) in pairs.iter_mut().filter(|(_, value)| value.contains("${")) {
        let expanded = placeholder::expand(value, |found| providers.value(key, found));
        if expanded.is_err() && !is_required(key) {
            continue;
        }
        expanded
            .or_else(|why| error(format!("{key}: {why}")))?
            .trim()
            .clone_into(value);
    }
    Ok(())
}

struct Providers<'a> {
    names: Vec<&'a str>,
    settings: Pairs,
    variable: &'a dyn Fn(&str) -> Option<String>,
}

impl Providers<'_> {
    /// Returns the value of a placeholder in the setting `key`, or `None` if the text is to stay.
    fn value(&self, key: &str, found: Placeholder<'_>) -> Result<Option<String>, String> {
        match found.reference() {
            Some(reference) if self.names.contains(&reference.provider) => {
                let value = self.read(reference);
                value
                    .map(Some)
                    .map_err(|why| format!("cannot resolve ${{{}}}: {why}", found.name))
            }
            // That is a group of the rule's pattern.
            None if key.ends_with("ssl.principal.mapping.rules") => Ok(None),
            // The text may be part of a password, so it is not quoted.
            _ if PROTECTIVE.iter().any(|part| key.contains(part)) => Err(format!(
                "it has a placeholder that no provider in {PROVIDERS} resolves; see docs/security.md#config-providers"
            )),
            _ => Ok(None),
        }
    }

    fn read(
        &self,
        Reference {
            provider,
            path,
            key,
            ..
        }: Reference<'_>,
    ) -> Result<String, String> {
        let name = |suffix: &str| format!("{PROVIDERS}.{provider}.{suffix}");
        let setting = |suffix: &str| {
            self.settings
                .get(&name(suffix))
                .filter(|value| !value.is_empty())
        };
        let read_allowed = |file: &Path| {
            let real = file.canonicalize().map_err(|error| error.to_string())?;
            let is_allowed = setting("param.allowed.paths").is_none_or(|list| {
                let roots = list.split(',').map(|root| PathBuf::from(root.trim()));
                roots
                    .filter_map(|root| root.canonicalize().ok())
                    .any(|root| real.starts_with(root))
            });
            if !is_allowed {
                return Err(format!(
                    "the file is outside {}",
                    name("param.allowed.paths")
                ));
            }
            read_small_file(&real)
        };
        match setting("class").and_then(|class| class.strip_prefix(PACKAGE)) {
            Some("FileConfigProvider") => {
                let entries = text::parse(&text::decode(&read_allowed(Path::new(path))?)?);
                let entries =
                    entries.map_err(|line| format!("line {line} has a malformed escape"))?;
                let entry = entries.into_iter().rfind(|entry| entry.key == key);
                entry
                    .map(|entry| entry.value)
                    .ok_or_else(|| "the file has no such key".to_owned())
            }
            Some("DirectoryConfigProvider") if path.is_empty() || key.contains('/') => {
                Err("expected ${PROVIDER:DIRECTORY:FILE}, where FILE has no slash".to_owned())
            }
            Some("DirectoryConfigProvider") => {
                highwater_security::text::decode(&read_allowed(&Path::new(path).join(key))?)
            }
            Some("EnvVarConfigProvider") if !path.is_empty() => {
                Err("expected ${PROVIDER:VARIABLE}".to_owned())
            }
            Some("EnvVarConfigProvider") => {
                let allowlist = name("param.allowlist.pattern");
                if let Some(pattern) = self.settings.get(&allowlist) {
                    let whole = regex_lite::Regex::new(pattern)
                        .and_then(|_| regex_lite::Regex::new(&format!("^(?:{pattern})$")));
                    if !whole
                        .map_err(|error| format!("{allowlist}: {error}"))?
                        .is_match(key)
                    {
                        return Err(format!("the variable does not match {allowlist}"));
                    }
                }
                (self.variable)(key)
                    .ok_or_else(|| "the variable is not set, or is not UTF-8".to_owned())
            }
            _ => Err(format!(
                "{} must be FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider, after {PACKAGE}",
                name("class")
            )),
        }
    }
}

/// Reads a small text file.
pub(super) fn read_secret(path: &Path) -> Result<String, String> {
    highwater_security::text::decode(&read_small_file(path)?)
}

/// Reads only a regular file, because a device or a pipe could block the start.
fn read_small_file(path: &Path) -> Result<Vec<u8>, String> {
    if !path
        .metadata()
        .map_err(|error| error.to_string())?
        .is_file()
    {
        return Err("it is not a regular file".to_owned());
    }
    let mut bytes = Vec::new();
    let read = std::fs::File::open(path)
        .and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes));
    if read.map_err(|error| error.to_string())? as u64 > MAX_FILE_BYTES {
        return Err("the file is larger than 1 MiB".to_owned());
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Resolves `value` as that of `key`. Only `allowed/` and the variables `OK_*` may be read.
    fn resolved(directory: &Path, key: &str, value: &str) -> Result<String, String> {
        let mut pairs = Pairs::from([(PROVIDERS.to_owned(), "f, d,e,other".to_owned())]);
        let allowed = directory.join("allowed").display().to_string();
        for (name, class) in [("f", "File"), ("d", "Directory"), ("e", "EnvVar")] {
            pairs.insert(
                format!("{PROVIDERS}.{name}.class"),
                format!("{PACKAGE}{class}ConfigProvider"),
            );
            pairs.insert(
                format!("{PROVIDERS}.{name}.param.allowed.paths"),
                allowed.clone(),
            );
        }
        pairs.insert(
            format!("{PROVIDERS}.e.param.allowlist.pattern"),
            "OK_.|X".to_owned(),
        );
        pairs.insert(key.to_owned(), value.replace("DIR", &allowed));
        resolve(&mut pairs, &|name| {
            (name != "OK_0").then(|| format!("${{e:{name}}}"))
        })
        .map_err(|why| why.0)?;
        assert_eq!(pairs.len(), 2);
        Ok(pairs[key].clone())
    }

    #[test]
    fn a_placeholder_is_resolved_within_the_allow_lists_or_stops_the_start() {
        let temporary = tempfile::tempdir().expect("writable");
        let directory = temporary.path().to_owned();
        std::fs::create_dir_all(directory.join("allowed")).expect("writable");
        for (name, text) in [
            ("allowed/users", "a=old\na=new\n"),
            ("allowed/one", "word\n"),
            ("allowed-not", "a=secret"),
        ] {
            std::fs::write(directory.join(name), text).expect("writable");
        }
        std::fs::write(directory.join("allowed/latin"), b"#\xfc\na=1").expect("writable");
        std::os::unix::fs::symlink("../allowed-not", directory.join("allowed/link"))
            .expect("writable");
        for (key, value, expected) in [
            ("sasl.jaas.config", "<${f:DIR/users:a}>", Ok("<new>")),
            ("ssl.key.password", "${d:DIR:one}", Ok("word")),
            ("broker.rack", "${f:DIR/latin:a}", Ok("1")),
            ("broker.rack", "${d:DIR:latin}", Err("save it as UTF-8")),
            ("broker.rack", "${e:OK_1}", Ok("${e:OK_1}")),
            ("broker.rack", "${unknown:x}", Ok("${unknown:x}")),
            ("ssl.principal.mapping.rules", "${cn}", Ok("${cn}")),
            (
                "ssl.principal.mapping.rules",
                "${file:a:b}",
                Err("no provider"),
            ),
            (
                "listener.name.a.plain.sasl.jaas.config",
                "${secret}",
                Err("no provider"),
            ),
            ("super.users", "User:${env:A}", Err("no provider")),
            ("broker.rack", "${f:DIR/users:b}", Err("no such key")),
            ("broker.rack", "${f:DIR/../allowed-not:a}", Err("outside")),
            ("broker.rack", "${d:DIR:link}", Err("outside")),
            ("broker.rack", "${d:DIR:../allowed-not}", Err("no slash")),
            ("broker.rack", "${d:DIR:.}", Err("not a regular file")),
            ("broker.rack", "${e:OK_12}", Err("does not match")),
            ("broker.rack", "${e:OK_0}", Err("not set")),
            (
                "broker.rack",
                "${other:a}",
                Err("must be FileConfigProvider"),
            ),
        ] {
            match (resolved(&directory, key, value), expected) {
                (Err(why), Err(part)) => assert!(
                    why.starts_with(key) && why.contains(part) && !why.contains("secret"),
                    "{why}"
                ),
                (found, expected) => {
                    assert_eq!(found.as_deref().ok(), expected.ok(), "{value}: {found:?}")
                }
            }
        }
    }

    #[test]
    fn a_client_needs_only_the_placeholders_of_its_own_keys() {
        let is_accepted = |key: &str| {
            let mut pairs = Pairs::from([(key.to_owned(), "${PASSWORD}".to_owned())]);
            resolve_for_client(&mut pairs, &|_| None).is_ok()
        };
        assert!(is_accepted("schema.registry.ssl.truststore.password"));
        assert!(!is_accepted("ssl.truststore.password") && !is_accepted("sasl.jaas.config"));
    }
}
