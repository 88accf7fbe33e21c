//! The settings of a node: flags, `--override`, the environment and the file, in that order of precedence.

use std::net::{IpAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};

use clap::Args;
use highwater::{Properties, Settings, SettingsError};

use crate::image;
use crate::reach::BOOTSTRAP;

const DATA: &str = "highwater-data";

#[derive(Args, Debug)]
pub(super) struct Sources {
    /// Data directory. It is created if it does not exist [default: highwater-data]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Address to listen on for clients. Port 0 chooses a free port.
    #[arg(long, value_name = "HOST:PORT", default_value = BOOTSTRAP)]
    listen: String,
    /// Address to advertise to clients, if it differs from --listen.
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<String>,
    /// When to acknowledge a record: after fsync (sync), or after the write to the page cache (os) [default: sync]
    #[arg(long, value_name = "POLICY", value_parser = ["sync", "os"])]
    flush: Option<String>,
    /// Read settings from a Kafka server.properties file, instead of --data, --listen, --advertise and --flush.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["data", "listen", "advertise", "flush"])]
    pub(super) config: Option<PathBuf>,
    /// Read settings from KAFKA_* and KAFKA_CFG_* variables, as Kafka's container images do: KAFKA_LOG_RETENTION_HOURS sets
    /// log.retention.hours. Variables override the file.
    #[arg(long, conflicts_with_all = ["listen", "advertise"])]
    environment: bool,
    /// Set one broker key. Overrides the file and the environment, and can be repeated.
    #[arg(long = "override", value_name = "KEY=VALUE")]
    overrides: Vec<String>,
}

/// Reads the settings of a node that is not started. Warnings are left to its start.
pub(crate) fn read_stopped(
    config: Option<PathBuf>,
    data: Option<PathBuf>,
    environment: bool,
    overrides: Vec<String>,
) -> Result<Settings, SettingsError> {
    let sources = Sources {
        data,
        listen: BOOTSTRAP.to_owned(),
        advertise: None,
        flush: None,
        config,
        environment,
        overrides,
    };
    sources.read()
}

impl Sources {
    /// Returns true if the user gave only flags.
    pub(super) fn is_flags_only(&self) -> bool {
        self.config.is_none() && !self.environment && self.overrides.is_empty()
    }

    /// Reads and validates the settings, and logs the warnings.
    pub(super) fn read(self) -> Result<Settings, SettingsError> {
        if self.is_flags_only() {
            let mut settings =
                Settings::new(self.data.unwrap_or_else(|| DATA.into()), &self.listen);
            settings.host_name = host_name();
            settings.listeners[0].advertise = self.advertise;
            settings.set_flush(self.flush.as_deref().unwrap_or("sync"))?;
            return Ok(settings);
        }
        let mut properties = self.merge()?;
        resolve_connection_limits(&mut properties)?;
        let (settings, warnings) = properties.into_settings(&host_name())?;
        for warning in warnings {
            tracing::warn!(event = "config_warning", "{warning}");
        }
        check_literal(&settings.data)?;
        Ok(settings)
    }

    fn merge(&self) -> Result<Properties, SettingsError> {
        let mut properties = Properties::default();
        if let Some(file) = &self.config {
            read_file(&mut properties, file)?;
        }
        let has_image_defaults = self
            .config
            .as_ref()
            .is_some_and(|file| image::has_defaults(file, &properties));
        if has_image_defaults {
            image::prepare(&mut properties, read_file)?;
        }
        if self.environment {
            properties.read_environment(std::env::vars_os())?;
        }
        for pair in &self.overrides {
            let (key, value) = pair
                .split_once('=')
                .ok_or_else(|| SettingsError(format!("--override {pair}: expected KEY=VALUE")))?;
            properties.set(key.trim(), value.trim(), "--override");
        }
        if let Some(flush) = &self.flush {
            properties.set("flush", flush, "--flush");
        }
        if let Some(address) = &self.advertise {
            properties.set(
                "advertised.listeners",
                &format!("PLAINTEXT://{address}"),
                "--advertise",
            );
        }
        if let Some(data) = &self.data {
            let data = data
                .to_str()
                .ok_or_else(|| SettingsError("--data: the path is not valid UTF-8".to_owned()))?;
            properties.set("log.dirs", data, "--data");
        }
        if has_image_defaults {
            image::complete(&mut properties)?;
        }
        if image::is_inside() {
            image::protect_metrics(&mut properties);
        }
        if self.environment {
            properties.derive_listeners();
        }
        if self.config.is_none() {
            self.add_defaults(&mut properties);
        }
        Ok(properties)
    }

    /// Adds the defaults of a node that has no file.
    fn add_defaults(&self, properties: &mut Properties) {
        if properties
            .get("log.dirs")
            .or_else(|| properties.get("log.dir"))
            .is_none()
        {
            properties.set("log.dirs", DATA, "--data");
        }
        if properties.get("listeners").is_none() {
            properties.set(
                "listeners",
                &format!("PLAINTEXT://{}", self.listen),
                "--listen",
            );
            if self.environment {
                tracing::warn!(
                    event = "config_warning",
                    "KAFKA_LISTENERS is not set: listening on {BOOTSTRAP}, which other hosts and containers cannot reach"
                );
            }
        }
    }
}

fn read_file(properties: &mut Properties, file: &Path) -> Result<(), SettingsError> {
    let name = file.display().to_string();
    let bytes = std::fs::read(file).map_err(|error| SettingsError(format!("{name}: {error}")))?;
    properties.read_file(&name, &bytes)
}

/// Replaces host names in `max.connections.per.ip.overrides` by their addresses. Kafka also resolves them once, at the start.
fn resolve_connection_limits(properties: &mut Properties) -> Result<(), SettingsError> {
    let key = "max.connections.per.ip.overrides";
    let list = properties.get(key).unwrap_or_default().to_owned();
    let (mut entries, mut has_names) = (Vec::new(), false);
    for entry in list.split(',').map(str::trim) {
        match entry.split_once(':') {
            Some((host, limit))
                if host.parse::<IpAddr>().is_err() && limit.parse::<u32>().is_ok() =>
            {
                let found = (host, 0).to_socket_addrs();
                let found = found.map_err(|error| {
                    SettingsError(format!("{key}: cannot resolve '{host}': {error}"))
                })?;
                entries.extend(found.map(|address| format!("{}:{limit}", address.ip())));
                has_names = true;
            }
            _ => entries.push(entry.to_owned()),
        }
    }
    if has_names {
        properties.set(key, &entries.join(","), "after resolving host names");
    }
    Ok(())
}

/// Rejects a new data directory whose name has shell syntax. Otherwise the node would start as an empty cluster.
fn check_literal(data: &Path) -> Result<(), SettingsError> {
    let name = data.to_string_lossy();
    let has_syntax =
        name.starts_with(['"', '\'', '“', '~', '$']) || name.contains("${") || name.contains(" #");
    if has_syntax && !data.exists() {
        return Err(SettingsError(format!(
            "log.dirs={name}: quotes, comments, ~ and variables are not interpreted in a value. Write the plain path, or create \
             the directory if this name is intended"
        )));
    }
    Ok(())
}

/// The name of this machine, as others may know it.
fn host_name() -> String {
    let hosts = std::fs::read_to_string("/etc/hosts").unwrap_or_default();
    match highwater_io_real::process::host_name() {
        None => "localhost".to_owned(),
        Some(name) => in_full(&name, &hosts).to_owned(),
    }
}

/// The name in full: the first of those that hosts(5) gives the same address, as `hostname --fqdn` and Kafka tell it. Other machines may not know
/// the short one: in Kubernetes they do not.
fn in_full<'a>(name: &'a str, hosts: &'a str) -> &'a str {
    let lines = hosts
        .lines()
        .map(|line| line.split('#').next().unwrap_or(line));
    let mut names = lines.map(|line| line.split_whitespace().skip(1));
    let found = names.find(|names| names.clone().any(|one| one == name));
    let first = found.and_then(|mut names| names.next());
    first
        .filter(|first| !first.starts_with("localhost"))
        .unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_called_by_its_name_in_full() {
        let hosts =
            "127.0.0.1 localhost me\n# 10.0.0.9 other a\n10.0.0.1\ta.b.c a # it\n10.0.0.2 d";
        for (name, full) in [("a", "a.b.c"), ("d", "d"), ("me", "me"), ("it", "it")] {
            assert_eq!(in_full(name, hosts), full);
        }
    }

    #[test]
    fn a_new_directory_with_shell_syntax_is_rejected() {
        for name in ["\"data\"", "data # here", "~/data", "${DATA}/x", "/a/${B}"] {
            assert!(check_literal(Path::new(name)).is_err(), "{name}");
        }
        assert_eq!(check_literal(Path::new("/no/such data#1")), Ok(()));
    }

    #[test]
    fn host_names_in_connection_limits_are_resolved() {
        let (mut properties, key) = (Properties::default(), "max.connections.per.ip.overrides");
        properties.set(key, "localhost:2, ::2:3", "test");
        resolve_connection_limits(&mut properties).expect("localhost resolves");
        let resolved = properties.get(key).expect("it is set");
        assert!(
            resolved.contains("127.0.0.1:2") && resolved.ends_with(",::2:3"),
            "{resolved}"
        );
    }
}
