//! `highwater start`: a node in this process.

mod environment;
mod log;

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use highwater::{Settings, SettingsError};
use highwater_core::FlushPolicy;

use crate::out::Failure;
use crate::reach::BOOTSTRAP;
use log::{Log, LogFormat};

#[derive(Args, Debug)]
pub(crate) struct Start {
    /// Folder for the data; created if it is missing.
    #[arg(long, value_name = "DIR", default_value = "highwater-data")]
    data: PathBuf,
    /// Address to listen on. Port 0 lets the system choose.
    #[arg(long, value_name = "HOST:PORT", default_value = BOOTSTRAP)]
    listen: String,
    /// Address that clients are told, if they must use another one.
    #[arg(long, value_name = "HOST:PORT")]
    advertise: Option<String>,
    /// When a record counts as stored: once synced, or once the operating system has it.
    #[arg(long, value_name = "POLICY", default_value = "sync", value_parser = ["sync", "os"])]
    flush: String,
    /// Kafka's server.properties, in place of the options above: there it is flush=os.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["data", "listen", "advertise", "flush"])]
    config: Option<PathBuf>,
    /// Take settings from the environment, too, as Kafka's images do: KAFKA_LOG_RETENTION_HOURS is log.retention.hours. They
    /// overrule the file.
    #[arg(long, conflicts_with_all = ["data", "listen", "advertise", "flush"])]
    environment: bool,
    /// What is logged to stderr: error, warn, info, debug or trace, or a filter such as highwater=debug.
    #[arg(long, value_name = "FILTER", default_value = "info")]
    log: String,
    /// Whether people read the log, or programs.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    log_format: LogFormat,
    /// Address at which operators get /metrics, /health and /ready over HTTP. Nowhere unless it is given, or metrics.listen is set.
    #[arg(long, value_name = "HOST:PORT")]
    metrics: Option<String>,
    /// The known-wrong behaviour to bring to life, so that a check of real nodes can be shown to fail.
    #[cfg(any(mutant, debug_assertions))]
    #[arg(long, value_name = "NAME", hide = true)]
    mutant: Option<String>,
}

/// Runs a node until it is told to stop.
pub(crate) fn start(start: Start) -> Result<(), Failure> {
    let filter = log::filter(&start.log)
        .map_err(|why| Failure::Said(format!("--log {}: {why}", start.log)))?;
    let mut log = Log::start(filter, start.log_format);
    let ended = run(start);
    log.finish();
    // By the same way: the end of a node is not to wait for a reader, either.
    ended.map_err(|why| {
        log.last_words(&format!("highwater: {why}"));
        Failure::Told
    })
}

fn run(start: Start) -> Result<(), String> {
    #[cfg(any(mutant, debug_assertions))]
    mutate(start.mutant.as_deref())?;
    // Who has written a file knows what to do next.
    let is_first_steps = start.config.is_none() && !start.environment;
    let metrics = start.metrics.clone();
    let mut settings = settings(start).map_err(|error| error.to_string())?;
    settings.metrics_listen = metrics.or(settings.metrics_listen);
    let (data, flush) = (settings.data.clone(), settings.config.flush);
    let ready = move |addresses: &str| {
        welcome(&data, flush);
        if is_first_steps {
            hint(addresses);
        }
        ready(addresses);
    };
    let ended = highwater_io_real::process::run(highwater::run(settings, ready));
    ended.map_err(|error| error.to_string())
}

fn settings(start: Start) -> Result<Settings, SettingsError> {
    if start.config.is_none() && !start.environment {
        let mut settings = Settings::new(start.data, &start.listen);
        settings.host_name = host_name();
        settings.listeners[0].advertise = start.advertise;
        settings.set_flush(&start.flush)?;
        return Ok(settings);
    }
    let source = match &start.config {
        Some(file) => file.display().to_string(),
        None => "environment".to_owned(),
    };
    let named = |error: &dyn std::fmt::Display| SettingsError(format!("{source}: {error}"));
    let mut text = match &start.config {
        Some(file) => std::fs::read_to_string(file).map_err(|error| named(&error))?,
        None => String::new(),
    };
    if start.environment {
        let mut lines = environment::lines(std::env::vars());
        if start.config.is_none() {
            // What a node needs, and has without a file as well.
            let said = |key: &str| lines.iter().any(|line| line.starts_with(key));
            let data = (!said("log.dir")).then(|| format!("log.dirs={}", start.data.display()));
            let listen =
                (!said("listeners=")).then(|| format!("listeners=PLAINTEXT://{}", start.listen));
            lines.extend(data.into_iter().chain(listen));
        }
        text = format!("{text}\n{}\n", lines.join("\n"));
    }
    let (settings, warnings) =
        Settings::from_properties(&text, &host_name()).map_err(|error| named(&error))?;
    for warning in warnings {
        tracing::warn!(event = "config_warning", "{source}: {warning}");
    }
    Ok(settings)
}

/// The name of this machine, as others may know it.
fn host_name() -> String {
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let hosts = std::fs::read_to_string("/etc/hosts").unwrap_or_default();
    match name.trim() {
        "" => "localhost".to_owned(),
        name => in_full(name, &hosts).to_owned(),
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

/// Says where the data is, and what it survives.
fn welcome(data: &Path, flush: FlushPolicy) {
    let data = data.canonicalize().unwrap_or_else(|_| data.to_owned());
    let survives = match flush {
        FlushPolicy::Sync => "what is acknowledged is on stable storage",
        FlushPolicy::Os => "a power cut may take what was acknowledged last",
    };
    tracing::info!(
        event = "data_directory",
        "data is kept in {}; {survives}",
        data.display()
    );
}

/// Says what to type next.
fn hint(addresses: &str) {
    let address = addresses.split(',').next().unwrap_or(addresses);
    let at = match address {
        BOOTSTRAP => String::new(),
        address => format!(" --bootstrap {address}"),
    };
    tracing::info!(
        event = "usage_hint",
        "next, in another terminal: highwater produce greetings{at}"
    );
}

fn ready(addresses: &str) {
    let mut out = std::io::stdout();
    // Nobody may be listening; that is no reason to stop.
    let _ = writeln!(out, "ready {addresses}").and_then(|()| out.flush());
}

#[cfg(any(mutant, debug_assertions))]
fn mutate(name: Option<&str>) -> Result<(), String> {
    use highwater_core::mutant::{Mutant, select};
    let Some(name) = name else {
        return Ok(());
    };
    let chosen = Mutant::ALL
        .iter()
        .copied()
        .find(|mutant| format!("{mutant:?}") == name)
        .ok_or_else(|| format!("--mutant {name}: there is no such mutant"))?;
    select(Some(chosen));
    Ok(())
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
}
