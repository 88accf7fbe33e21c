//! `highwater mirror`: the commands around the copier of `highwater-client`.

mod access;
mod check;
mod metrics;
mod move_group;
mod promote;
mod rights;
pub(crate) mod selection;
mod status;

use std::collections::BTreeMap;
use std::io::Write;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use highwater_client::Config;
use highwater_client::mirror::{
    self, Cluster, Filter, Mirror, Options, Overrides, Pace, Report, WayBack,
};
use highwater_io_real::process;

use crate::out::{Failure, escape};
use crate::reach::Reach;
use crate::{time, units};
use selection::Selection;

/// How long the same message is not printed again, and how many messages are remembered for that.
const REPEAT_AFTER: Duration = Duration::from_secs(60);
const MAX_REMEMBERED: usize = 1000;

#[derive(Args, Debug)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    reach: Reach,
}

#[derive(Args, Debug)]
struct Source {
    /// The source cluster's bootstrap brokers.
    #[arg(long, value_name = "HOST:PORT,...")]
    source: String,
    /// As --command-config, for the source.
    #[arg(long, value_name = "FILE")]
    source_config: Option<PathBuf>,
}

impl Source {
    fn options(
        &self,
        reach: &Reach,
        topics: Filter,
        groups: Option<Filter>,
    ) -> Result<Options, Failure> {
        Ok(Options {
            source: self.config(reach)?,
            destination: reach.config()?,
            topics,
            groups,
            prefix: String::new(),
            durability: Overrides::default(),
            pace: Pace::default(),
            interval: Duration::from_secs(5),
            fetch_bytes: Cluster::FETCH_BYTES,
            report: reporter(),
        })
    }

    fn config(&self, reach: &Reach) -> Result<Config, Failure> {
        reach
            .other_cluster(&self.source, self.source_config.clone())
            .config()
    }
}

#[derive(Args, Debug)]
struct Link {
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    selection: Selection,
}

impl Link {
    fn options(&self, reach: &Reach) -> Result<Options, Failure> {
        self.source
            .options(reach, self.selection.topics(), self.selection.groups())
    }

    fn open(&self, reach: &Reach) -> Result<Mirror, Failure> {
        Ok(Mirror::new(&self.options(reach)?)?)
    }
}

#[derive(Args, Debug)]
pub(crate) struct Replication {
    /// The replication factor of new topics [default: the higher of the source's and this cluster's default, at most the brokers].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    replicas: Option<i16>,
    /// The min.insync.replicas of new topics [default: the higher of the source's and this cluster's default, as the replicas allow].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(i16).range(1..))]
    min_insync_replicas: Option<i16>,
}

impl Replication {
    pub(crate) fn overrides(&self) -> Overrides {
        Overrides {
            replicas: self.replicas,
            min_isr: self.min_insync_replicas,
        }
    }
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List what would not work in this cluster or is not copied, and the missing rights in both clusters. Exits with 1 if something prevents a move.
    Check(Link),
    /// Copy topics and group offsets into read-only mirrors, until Ctrl-C or SIGTERM.
    Run {
        #[command(flatten)]
        link: Link,
        #[command(flatten)]
        replication: Replication,
        /// Fetch at most this many bytes a second, such as 20MB.
        #[arg(long, value_name = "SIZE", value_parser = rate)]
        max_rate: Option<u64>,
        /// How often to copy group offsets and configs, and to look for new topics.
        #[arg(long, value_name = "DURATION", value_parser = period, default_value = "5s")]
        interval: Duration,
        /// Serve the lag as Prometheus metrics at this address.
        #[arg(long, value_name = "HOST:PORT")]
        metrics: Option<String>,
    },
    /// Show each topic's state, its lag, and the age of its copied group offsets. Exits with 1 if the copier is blocked.
    Status {
        #[command(flatten)]
        link: Link,
        /// Show each partition.
        #[arg(long)]
        partitions: bool,
    },
    /// Compare the committed records of both sides. Exits with 1 if they differ, or if group offsets are blocked.
    Verify(Link),
    /// Add the source's ACLs to this cluster.
    CopyAcls(Source),
    /// Set the source's quotas in this cluster.
    CopyQuotas(Source),
    /// Copy one stopped group's offsets to this cluster, or back to the source.
    MoveGroup(move_group::MoveGroup),
    /// Make mirrors writable. Refuses while anything is missing, or the source is still written to.
    Promote(promote::Promote),
    /// Copy what was written since the promotion back to the source, at equal offsets, until Ctrl-C or SIGTERM.
    Back {
        #[command(flatten)]
        link: Link,
        /// Copy the rest and exit. Refuses while this cluster's topics are still written to.
        #[arg(long)]
        finish: bool,
        /// With --finish: how long nothing may be written or committed.
        #[arg(long, value_name = "DURATION", value_parser = period, default_value = "10s", requires = "finish")]
        quiet_period: Duration,
        /// Fetch at most this many bytes a second, such as 20MB.
        #[arg(long, value_name = "SIZE", value_parser = rate)]
        max_rate: Option<u64>,
    },
    /// Close the way back of promoted topics, so that retention and compaction resume.
    Release(selection::Topics),
}

fn period(text: &str) -> Result<Duration, String> {
    let period = time::duration(text)?;
    let allowed = Duration::from_millis(100)..=Duration::from_secs(3600);
    allowed
        .contains(&period)
        .then_some(period)
        .ok_or_else(|| "must be from 100ms to 1h".to_owned())
}

pub(crate) fn rate(text: &str) -> Result<u64, String> {
    match units::size(text)? {
        ..1000 => Err("must be at least 1KB; write a rate such as 20MB".to_owned()),
        rate => Ok(rate),
    }
}

impl From<mirror::Error> for Failure {
    fn from(error: mirror::Error) -> Self {
        Self::Said(error.to_string())
    }
}

/// Prints a line of progress to stderr.
pub(crate) fn progress(text: &str) {
    // A closed stderr must not stop the command.
    let _ = writeln!(
        std::io::stderr(),
        "{} {}",
        time::moment(time::now()),
        escape(text)
    );
}

/// Returns a function that prints progress, and repeats a line at most once a minute.
pub(crate) fn reporter() -> Report {
    let printed = Mutex::new(BTreeMap::<String, Instant>::new());
    Arc::new(move |text| {
        let mut printed = printed.lock().expect("printing does not panic");
        if printed
            .get(text)
            .is_none_or(|at| at.elapsed() >= REPEAT_AFTER)
        {
            if printed.len() == MAX_REMEMBERED {
                printed.clear();
            }
            printed.insert(text.to_owned(), Instant::now());
            progress(text);
        }
    })
}

async fn until_terminated<T>(
    copier: impl Future<Output = mirror::Result<T>>,
) -> Result<(), Failure> {
    tokio::select! {
        biased;
        () = process::terminated() => Ok(()),
        result = Box::pin(copier) => Ok(result.map(drop)?),
    }
}

async fn run(
    options: &Options,
    selection: &Selection,
    metrics: Option<&str>,
) -> Result<(), Failure> {
    let (page, mut source) = (metrics::serve(metrics).await?, Mirror::new(options)?.source);
    let on_status = |status| page.update(status);
    // A hidden topic must not keep a restarted copier from the others. The copier itself reports a source that is down.
    let warnings = async {
        if source.refresh().await.is_ok() {
            selection.warn_of_omissions(&mut source).await;
        }
        drop(source);
        std::future::pending().await
    };
    tokio::select! {
        biased;
        result = until_terminated(mirror::run(options, &on_status)) => result,
        never = Box::pin(warnings) => never,
    }
}

pub(crate) async fn mirror(Arguments { command, reach }: Arguments) -> Result<(), Failure> {
    let out = &mut reach.out();
    let result = match command {
        Command::Check(link) => check::check(link.open(&reach)?, &link.selection, out).await,
        Command::Run {
            link,
            replication,
            max_rate,
            interval,
            metrics,
        } => {
            let options = Options {
                durability: replication.overrides(),
                pace: Pace::new(max_rate),
                interval,
                ..link.options(&reach)?
            };
            run(&options, &link.selection, metrics.as_deref()).await
        }
        Command::Status { link, partitions } => {
            status::status(link.open(&reach)?, &link.selection, partitions, out).await
        }
        Command::Verify(link) => status::verify(link.open(&reach)?, &link.selection, out).await,
        Command::CopyAcls(source) => {
            access::copy_acls(
                &mut source.config(&reach)?.client()?,
                &mut reach.client()?,
                out,
            )
            .await
        }
        Command::CopyQuotas(source) => {
            access::copy_quotas(
                &mut source.config(&reach)?.client()?,
                &mut reach.client()?,
                out,
            )
            .await
        }
        Command::MoveGroup(command) => move_group::move_group(&reach, command, out).await,
        Command::Promote(command) => promote::promote(&reach, command, out).await,
        Command::Back {
            link,
            finish,
            quiet_period,
            max_rate,
        } => {
            let options = Options {
                pace: Pace::new(max_rate),
                ..link.options(&reach)?
            };
            let mut way = WayBack::new(&options).await?;
            match finish {
                true => promote::finish_way_back(way, quiet_period, out).await,
                false => {
                    until_terminated(async { way.run().await.map_err(promote::with_advice) }).await
                }
            }
        }
        Command::Release(topics) => promote::release(&reach, &topics, out).await,
    };
    let flushed = out.flush();
    result.and(flushed)
}
