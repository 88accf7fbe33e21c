//! `highwater start`: a node in this process.

mod log;
mod permissions;
pub(crate) mod settings;

use std::io::Write;
use std::path::{Path, PathBuf};

use clap::Args;
use highwater_core::FlushPolicy;
use highwater_io_real::task;

use crate::console::{Console, Embedded};
use crate::image;
use crate::out::Failure;
use crate::reach::BOOTSTRAP;
use log::{Log, LogFormat};

#[derive(Args, Debug)]
pub(crate) struct Start {
    #[command(flatten)]
    sources: settings::Sources,
    /// Validate the settings, print their warnings, and exit without starting the node.
    #[arg(long)]
    check: bool,
    /// Log level for stderr: error, warn, info, debug, trace or off, or a filter such as highwater=debug.
    #[arg(long, value_name = "FILTER", default_value = "info")]
    log: String,
    /// Format of log lines.
    #[arg(long, value_name = "FORMAT", default_value = "human")]
    log_format: LogFormat,
    /// Serve /metrics, /health and /ready over HTTP at this address. Overrides metrics.listen. Off by default.
    #[arg(long, value_name = "HOST:PORT")]
    metrics: Option<String>,
    #[command(flatten)]
    console: Embedded,
    /// The known-wrong behaviour to bring to life, so that a check of real nodes can be shown to fail.
    #[cfg(any(mutant, all(highwater_workspace, debug_assertions)))]
    #[arg(long, value_name = "NAME", hide = true)]
    mutant: Option<String>,
}

/// The arguments after `start`. Without that word a file name could not be told from a misspelled command.
#[derive(Args, Debug)]
pub(crate) struct StartCommand {
    /// A Kafka server.properties file. The same as --config.
    #[arg(value_name = "FILE", conflicts_with_all = ["config", "data", "listen", "advertise", "flush"])]
    file: Option<PathBuf>,
    #[command(flatten)]
    start: Start,
}

impl From<StartCommand> for Start {
    fn from(StartCommand { file, mut start }: StartCommand) -> Self {
        start.sources.config = start.sources.config.or(file);
        start
    }
}

/// Runs a node until it is told to stop.
pub(crate) fn start(start: Start) -> Result<(), Failure> {
    let mut log = Log::start(start.log.clone(), start.log_format)
        .map_err(|why| Failure::Said(format!("--log {}: {why}", start.log)))?;
    let is_json = start.log_format == LogFormat::Json;
    let ended = run(start);
    log.finish();
    // The error goes through the log's queue, so that a blocked stderr cannot keep the process alive.
    ended.map_err(|why| {
        if is_json && tracing::enabled!(tracing::Level::ERROR) {
            tracing::error!(event = "node_failed", "{why}");
            log.finish();
        } else {
            // Each line is one refusal.
            log.last_words(&format!(
                "highwater: {}",
                why.replace('\n', "\nhighwater: ")
            ));
        }
        Failure::Told
    })
}

fn run(start: Start) -> Result<(), String> {
    #[cfg(any(mutant, all(highwater_workspace, debug_assertions)))]
    mutate(start.mutant.as_deref())?;
    // Who has written a file knows what to do next.
    let is_first_steps = start.sources.is_flags_only();
    let mut settings = start.sources.read().map_err(|error| error.to_string())?;
    settings.metrics_listen = start.metrics.or(settings.metrics_listen);
    settings.config.loggers = log::loggers(&start.log);
    if image::is_inside() {
        image::check_mounts(&mut settings);
    }
    if start.console.is_enabled() && !settings.config.is_broker {
        return Err(
            "--console needs the broker role, because the console is a client of this node"
                .to_owned(),
        );
    }
    if let (true, Some(first)) = (start.console.is_enabled(), settings.listeners.first()) {
        start
            .console
            .check(settings.security.protocol(&first.name))?;
    }
    if start.check {
        for listener in &settings.listeners {
            settings
                .advertised(listener, 0)
                .map_err(|error| error.to_string())?;
        }
        highwater_io_real::process::run(highwater::preflight(&settings))
            .map_err(|error| error.to_string())?;
        let _ = writeln!(std::io::stdout(), "the settings are valid");
        return Ok(());
    }
    highwater_io_real::process::reap_orphans();
    highwater_io_real::process::hide_new_files_from_others();
    let (data, flush) = (settings.data.clone(), settings.config.flush);
    // Binding first reports a bad option before the node has joined its cluster.
    let console = match start.console.is_enabled() {
        true => highwater_io_real::process::run(start.console.bind())?,
        false => None,
    };
    let listener = settings.listeners.first();
    let advertised = listener.and_then(|listener| settings.advertised(listener, 0).ok());
    let node_id = settings.config.broker.0;
    let ready = |addresses: &str| {
        welcome(&data, flush);
        if let Some(console) = console {
            serve_console(console, &first_listener(addresses, advertised));
        }
        if is_first_steps {
            hint(addresses);
        }
        ready(addresses);
        if image::is_inside() {
            image::announce_start(node_id);
        }
    };
    let ended = highwater_io_real::process::run(highwater::run(settings, ready));
    ended.map_err(|error| permissions::explain(&error, &data))
}

/// Returns the address at which clients reach the first listener. Its certificate has the advertised host, and not the bound one.
fn first_listener(bound: &str, advertised: Option<(String, u16)>) -> String {
    let bound = bound.split(',').next().unwrap_or(bound);
    let Some(((host, port), (_, bound_port))) = advertised.zip(bound.rsplit_once(':')) else {
        return bound.to_owned();
    };
    let host = if host.contains(':') {
        format!("[{host}]")
    } else {
        host
    };
    match port {
        0 => format!("{host}:{bound_port}"),
        port => format!("{host}:{port}"),
    }
}

/// Serves the console on a thread of its own, so that a search cannot delay the node. The node goes on if the console fails.
fn serve_console(console: Console, bootstrap: &str) {
    let bootstrap = bootstrap.to_owned();
    task::spawn_pinned("console", || async move {
        let why = match console.listen(&bootstrap, None) {
            Ok(console) => {
                tracing::info!(
                    event = "console_started",
                    url = console.url,
                    "serving the web console"
                );
                console.serve().await
            }
            Err(why) => why,
        };
        tracing::error!(event = "console_failed", "{why}");
    });
}

/// Says where the data is, and what it survives.
fn welcome(data: &Path, flush: FlushPolicy) {
    let data = data.canonicalize().unwrap_or_else(|_| data.to_owned());
    let survives = match flush {
        FlushPolicy::Sync => "records are fsynced before they are acknowledged",
        FlushPolicy::Os => "flush=os, so a power loss can lose the last acknowledged records",
    };
    tracing::info!(
        event = "data_directory",
        "data directory is {}; {survives}",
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
        "to write records, run this in another terminal: highwater produce greetings{at}"
    );
}

fn ready(addresses: &str) {
    let mut out = std::io::stdout();
    // Nobody may be listening; that is no reason to stop.
    let _ = writeln!(out, "ready {addresses}").and_then(|()| out.flush());
}

#[cfg(any(mutant, all(highwater_workspace, debug_assertions)))]
fn mutate(name: Option<&str>) -> Result<(), String> {
    let Some(name) = name else {
        return Ok(());
    };
    highwater_core::mutant::select_named(name)
        .ok_or_else(|| format!("--mutant {name}: there is no such mutant"))
}
