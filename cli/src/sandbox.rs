//! `highwater sandbox`: a throwaway cluster in this process.

mod command;
pub(crate) mod registry;
mod routes;
mod schedule;

use std::ffi::OsString;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use clap::{ArgGroup, Args};
use highwater_io_real::{net, process, task};
use highwater_sandbox::{Error, Sandbox, Schedule};
use serde_json::json;

use crate::console::{Console, Embedded};
use crate::out::{Failure, Format, Out, warn};
use crate::sandbox_api;
pub(crate) use command::{Variables, say, shell_quoted};
use schedule::Faults;

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("schedule").multiple(true)))]
pub(crate) struct Options {
    /// Number of nodes, from 1 to 7.
    #[arg(long, value_name = "N", default_value_t = 3)]
    nodes: i32,
    /// Create a topic. Repeatable. Without a number it has one partition.
    #[arg(long, value_name = "NAME:PARTITIONS", value_parser = topic)]
    topic: Vec<(String, i32)>,
    /// Set a broker setting on all nodes, by its key in server.properties. Repeatable.
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    set: Vec<(String, String)>,
    /// Port of node 1 for clients. The other nodes use the following ports. By default the kernel picks free ports.
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Port of the HTTP API. By default the kernel picks a free port.
    #[arg(long, value_name = "PORT")]
    api_port: Option<u16>,
    /// Port of the schema registry. By default the kernel picks a free port.
    #[arg(long, value_name = "PORT")]
    registry_port: Option<u16>,
    /// Inject faults on a schedule: all, or a comma-separated list of kill, partition, isolate, delay, move-leader, move-coordinator,
    /// drop-produce and drop-commit.
    #[arg(long, value_name = "LIST", group = "schedule")]
    faults: Option<String>,
    /// The seed of the schedule. By default it is random, and is printed. Without --faults it implies --faults all.
    #[arg(long, value_name = "N", group = "schedule")]
    seed: Option<u64>,
    /// Mean pause between two steps of the schedule, such as 500ms. The default is 3s.
    #[arg(long, value_name = "DURATION", requires = "schedule", value_parser = crate::time::duration)]
    fault_interval: Option<Duration>,
    #[command(flatten)]
    console: Embedded,
    /// Output format.
    #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
    output: Format,
    /// Run this command beside the sandbox, and exit with its exit code. {bootstrap}, {registry} and {api} become the addresses, which
    /// are also in KAFKA_BOOTSTRAP_SERVERS, SCHEMA_REGISTRY_URL and HIGHWATER_API.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

fn topic(text: &str) -> Result<(String, i32), String> {
    topic_or(text, "1")
}

/// Parses `NAME:PARTITIONS`, or a name alone, which gets the default number of partitions.
pub(crate) fn topic_or(text: &str, default: &str) -> Result<(String, i32), String> {
    let (name, partitions) = text.split_once(':').unwrap_or((text, default));
    let partitions = partitions
        .parse()
        .map_err(|_| "expected NAME:PARTITIONS, such as orders:3")?;
    Ok((name.to_owned(), partitions))
}

pub(crate) fn setting(text: &str) -> Result<(String, String), String> {
    let (key, value) = text
        .split_once('=')
        .ok_or("expected KEY=VALUE, such as min.insync.replicas=2")?;
    Ok((key.trim().to_owned(), value.trim().to_owned()))
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::Said(error.to_string())
    }
}

impl Options {
    /// Returns the seed and the schedule, if faults were asked for.
    fn schedule(&self) -> Result<Option<(u64, Schedule)>, Error> {
        if self.faults.is_none() && self.seed.is_none() {
            return Ok(None);
        }
        schedule::parse(self.faults.as_deref(), self.seed, self.fault_interval).map(Some)
    }

    fn start(&self) -> Result<Sandbox, Error> {
        let mut builder = Sandbox::builder()
            .nodes(self.nodes)
            .port(self.port.unwrap_or(0));
        for (key, value) in &self.set {
            builder = builder.set(key, value);
        }
        for (name, partitions) in &self.topic {
            builder = builder.topic(name, *partitions);
        }
        builder.start()
    }
}

/// Runs a sandbox until the process gets SIGINT, SIGTERM or SIGHUP, or until its command has ended.
pub(crate) fn sandbox(options: Options) -> Result<(), Failure> {
    let (seed, schedule) = options.schedule()?.unzip();
    let console = process::run(options.console.bind()).map_err(Failure::Said)?;
    let sandbox = Arc::new(options.start()?);
    sandbox.warnings().iter().for_each(|warning| warn(warning));
    let faults = Arc::new(Faults::default());
    if let Some(schedule) = &schedule {
        faults.start(&sandbox, schedule)?;
    }
    let code = process::run(async {
        // `terminated` comes first, so that its handlers are installed before the addresses are printed.
        let ended = tokio::select! {
            biased;
            () = process::terminated(), if options.command.is_empty() => Ok(0),
            ended = serve(&options, &sandbox, &faults, seed, console) => ended,
        };
        // A step of the schedule may be waiting for the cluster, so a second signal skips this. The data is removed either way.
        tokio::select! {
            biased;
            () = process::terminated_again() => {}
            () = task::compute(move || drop((sandbox, faults))) => {}
        }
        ended
    })?;
    if code != 0 {
        std::process::exit(code);
    }
    Ok(())
}

/// Prints the addresses, and serves the HTTP API, the schema registry and the console until a listener breaks or the command ends.
/// Returns the command's exit code.
async fn serve(
    options: &Options,
    sandbox: &Arc<Sandbox>,
    faults: &Arc<Faults>,
    seed: Option<u64>,
    mut console: Option<Console>,
) -> Result<i32, Failure> {
    let failed = |error| Failure::Said(format!("cannot serve the HTTP API: {error}"));
    let (address, listener) = listen(options.api_port).await.map_err(failed)?;
    let registry_failed =
        |error| Failure::Said(format!("cannot serve the schema registry: {error}"));
    let (registry_address, registry) = listen(options.registry_port)
        .await
        .map_err(registry_failed)?;
    let registry_url = format!("http://{registry_address}");
    if let Some(console) = &mut console {
        console.use_registry(&registry_url).map_err(Failure::Said)?;
    }
    let (target, faults) = (Arc::clone(sandbox), Arc::clone(faults));
    let handler: sandbox_api::Handler =
        Arc::new(move |request| routes::respond(&target, &faults, request));
    let console = console
        .map(|console| console.listen(&sandbox.bootstrap_servers(), Some(Arc::clone(&handler))));
    let console = console.transpose().map_err(Failure::Said)?;
    let url = console.as_ref().map(|console| console.url.clone());
    let url = url.as_deref();
    let work = async {
        if options.command.is_empty() {
            announce(
                Out::new(options.output),
                sandbox,
                address,
                &registry_url,
                url,
                seed,
            )?;
            return std::future::pending().await;
        }
        // Standard output belongs to the command.
        let lines = [
            url.map(|url| format!("console    {url}")),
            seed.map(|seed| format!("seed       {seed}")),
        ];
        lines.iter().flatten().for_each(|line| command::say(line));
        let variables = Variables::new(&sandbox.bootstrap_servers(), &registry_url).with(
            "{api}",
            "HIGHWATER_API",
            format!("http://{address}"),
        );
        Ok(command::run(variables.command(&options.command)).await)
    };
    tokio::select! {
        biased;
        code = work => code,
        error = sandbox_api::serve(listener, handler) => Err(failed(error)),
        error = registry::serve(registry, Arc::default()) => Err(registry_failed(error)),
        Some(why) = async { Some(console?.serve().await) } => Err(Failure::Said(why)),
    }
}

pub(crate) async fn listen(port: Option<u16>) -> std::io::Result<(SocketAddr, net::Listener)> {
    let bound = net::bind(&format!("127.0.0.1:{}", port.unwrap_or(0))).await?;
    Ok((bound.local_addr()?, bound.listen()?))
}

fn announce(
    mut out: Out,
    sandbox: &Sandbox,
    api: SocketAddr,
    registry: &str,
    console: Option<&str>,
    seed: Option<u64>,
) -> Result<(), Failure> {
    let (bootstrap, api) = (sandbox.bootstrap_servers(), format!("http://{api}"));
    let directory = sandbox.directory().to_string_lossy();
    if out.is_json() {
        out.json(
            &json!({"bootstrap": bootstrap, "api": api, "registry": registry, "console": console,
            "directory": directory, "seed": seed}),
        )?;
    } else {
        out.text(&format!("bootstrap  {bootstrap}"))?;
        out.text(&format!("api        {api}"))?;
        out.text(&format!("directory  {directory}"))?;
        if let Some(console) = console {
            out.text(&format!("console    {console}"))?;
        }
        if let Some(seed) = seed {
            out.text(&format!("seed       {seed}"))?;
        }
        out.text(&format!("registry   {registry}"))?;
    }
    out.flush()
}
