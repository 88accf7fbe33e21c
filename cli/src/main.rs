//! The `highwater` command: a node, and what one types to use it.

mod acls;
mod backup;
mod cluster;
mod configs;
mod console;
mod consume;
mod dump;
mod groups;
mod image;
mod internal;
mod kafka_tools;
mod mirror;
mod ops;
mod out;
mod perf;
mod plan;
mod position;
mod produce;
mod queues;
mod quotas;
mod reach;
mod record_json;
mod recover;
#[cfg(test)]
mod reference;
mod sandbox;
mod sandbox_api;
mod schema;
mod start;
mod test;
mod text;
mod time;
mod topics;
mod transactions;
mod units;
mod users;
mod web;

use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use clap_complete::Shell;

use out::{Failure, Format, Out};

/// A distributed log that speaks the Kafka protocol.
///
/// Without a command, starts a node. The client commands work with any Kafka cluster. Their connection options, such as
/// `-b HOST:PORT` and `--command-config FILE`, can come before or after the command.
#[derive(Parser, Debug)]
#[command(version = concat!(env!("CARGO_PKG_VERSION"), " (commit ", env!("HIGHWATER_COMMIT"), ")"), args_conflicts_with_subcommands = true)]
struct Cli {
    #[command(subcommand)]
    command: Option<Command>,
    #[command(flatten)]
    start: start::Start,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Start a node (the default). Once clients can connect, it prints `ready HOST:PORT`.
    Start(start::StartCommand),
    /// Start a throwaway cluster on loopback for tests, and inject faults into it.
    ///
    /// Prints the bootstrap address, and the address of an HTTP API that injects faults. Runs until Ctrl-C or SIGTERM, and then
    /// deletes the cluster's data. See docs/sandbox.md.
    Sandbox(sandbox::Options),
    /// Run a program under faults, and check that it neither loses nor duplicates records.
    ///
    /// Starts a throwaway cluster, feeds records, and kills, pauses and restarts the program at its own requests. The exit code is 0
    /// if the program passes, 1 for a violation, and 2 if the result is unknown. See docs/test-command.md.
    Test(Box<test::Arguments>),
    /// Serve a web console for a cluster.
    ///
    /// Prints its URL, and runs until Ctrl-C or SIGTERM. See docs/console.md.
    Console(console::Options),
    /// List, describe, create and delete topics, delete records, and elect leaders.
    #[command(alias = "topic")]
    Topics(topics::Topics),
    /// Write records to a topic, from standard input or files.
    Produce(produce::Produce),
    /// Print the records of one or more topics.
    Consume(consume::Consume),
    /// Show consumer, share and Streams groups and their lag, reset their offsets, delete them, and redrive dead letters.
    #[command(alias = "group")]
    Groups(groups::Groups),
    /// Create work queues, inspect and purge them, and redrive their dead letters.
    ///
    /// A queue is a topic and a share group of one name, and the dead-letter topic dlq.NAME. See docs/queues.md.
    #[command(alias = "queue")]
    Queues(queues::Queues),
    /// Show and change the configs of topics, brokers and groups.
    #[command(alias = "config")]
    Configs(configs::Configs),
    /// Show the brokers, the controller and the metadata quorum, or check the cluster's health.
    #[command(visible_alias = "status")]
    Cluster(cluster::Cluster),
    /// Inspect transactions and producers, and abort hanging transactions.
    #[command(aliases = ["transaction", "txn"])]
    Transactions(transactions::Transactions),
    /// List, add and remove ACLs.
    #[command(alias = "acl")]
    Acls(acls::Acls),
    /// List, create and delete SCRAM users.
    #[command(alias = "user")]
    Users(users::Users),
    /// List, set and remove quotas.
    #[command(alias = "quota")]
    Quotas(quotas::Quotas),
    /// Copy topics from Kafka or Highwater at equal offsets, move to the copies, and move back.
    ///
    /// The common options name the Highwater cluster with the mirrors, and --source the other. See docs/moving-from-kafka.md.
    Mirror(mirror::Arguments),
    /// Back up a running Highwater or Kafka cluster to an object store or a directory.
    ///
    /// See docs/backup.md.
    Backup(backup::Arguments),
    /// Restore topics and group offsets from a cut of `highwater backup`, at their original offsets.
    Restore(backup::restore::Restore),
    /// Measure the throughput and latency of a cluster.
    Perf(perf::Perf),
    /// Inspect log segments on disk, without a running cluster.
    #[command(alias = "logs")]
    Log(dump::Log),
    /// Recover a cluster that has lost its quorum, or restore an offline copy of its data directories.
    ///
    /// Run it with all nodes stopped: first on the controller with the most complete metadata, then with --join on every other node.
    /// Metadata changes that this controller lacks are LOST. See docs/disaster-recovery.md#the-quorum-is-lost.
    Recover(recover::Recover),
    /// Estimate the disk space, network bandwidth and partitions that a workload needs.
    Plan(plan::Plan),
    /// Print a shell completion script.
    Completions {
        /// The shell to generate the script for.
        shell: Shell,
    },
    /// Print the version of this binary.
    Version {
        /// Output format.
        #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
        output: Format,
    },
}

/// A node alone: most of what runs under this name, and for longest.
#[derive(Parser, Debug)]
struct Node {
    #[command(flatten)]
    start: start::Start,
}

impl Node {
    /// The options of a node, if `words` ask for one and nothing else. To describe all commands first would leave a running
    /// node larger than it needs to be.
    fn asked_for(words: impl Iterator<Item = OsString>) -> Option<start::Start> {
        let words = words
            .enumerate()
            .filter(|(at, word)| *at != 1 || word != "start");
        let node = Self::try_parse_from(words.map(|(_, word)| word));
        node.ok().map(|node| node.start)
    }
}

fn main() -> ExitCode {
    let words = image::with_default_arguments(Vec::from_iter(std::env::args_os()));
    let done =
        kafka_tools::run(&words).unwrap_or_else(|| match Node::asked_for(words.iter().cloned()) {
            Some(node) => start::start(node),
            None => exec_other_program(&words).and_then(|()| run(parse(words))),
        });
    match done {
        Ok(()) | Err(Failure::Closed) => ExitCode::SUCCESS,
        Err(Failure::Told) => ExitCode::FAILURE,
        Err(Failure::Unknown) => ExitCode::from(2),
        Err(Failure::Said(why)) => {
            // eprintln! would panic if stderr is a closed pipe.
            let _ = writeln!(std::io::stderr(), "highwater: {why}");
            ExitCode::FAILURE
        }
    }
}

/// In the image, whose entry point is this binary, runs a command such as `sh -c ...`. Our own commands, such as `test`, take precedence.
fn exec_other_program(words: &[OsString]) -> Result<(), Failure> {
    if let Some(why) = image::redpanda::refusal(words) {
        return Err(Failure::Said(why).escaped());
    }
    match words.get(1).and_then(|word| word.to_str()) {
        Some(word)
            if !word.starts_with('-')
                && image::is_inside()
                && Cli::command().find_subcommand(word).is_none() =>
        {
            image::exec(word, &words[2..]).map_err(|error| {
                Failure::Said(format!("cannot run {}: {error}", out::escape(word)))
            })
        }
        _ => Ok(()),
    }
}

/// Parses the command line, or exits with a usage error.
fn parse(words: Vec<OsString>) -> Cli {
    let words = reach::move_options_after_command(words);
    Cli::try_parse_from(&words).unwrap_or_else(|error| {
        // clap quotes arguments verbatim, so take the message from a second attempt with control characters escaped.
        let escaped = words.iter().map(|word| match word.to_str() {
            Some(word) => out::escape(word).into_owned().into(),
            None => word.clone(),
        });
        Cli::try_parse_from(escaped).err().unwrap_or(error).exit()
    })
}

fn run(cli: Cli) -> Result<(), Failure> {
    // A node does this itself, and the other two wait for children of their own.
    if !matches!(
        cli.command,
        None | Some(Command::Start(_) | Command::Sandbox(_) | Command::Test(_))
    ) {
        highwater_io_real::process::reap_orphans();
    }
    let done = match cli.command {
        None => return start::start(cli.start),
        Some(Command::Start(command)) => return start::start(command.into()),
        Some(Command::Sandbox(options)) => sandbox::sandbox(options),
        Some(Command::Test(options)) => test::test(*options),
        Some(Command::Console(options)) => reach::run(console::console(options)),
        Some(Command::Topics(command)) => reach::run(topics::topics(command)),
        Some(Command::Produce(command)) => reach::run(produce::produce(command)),
        Some(Command::Consume(command)) => reach::run(consume::consume(command)),
        Some(Command::Groups(command)) => reach::run(groups::groups(command)),
        Some(Command::Queues(command)) => reach::run(queues::queues(command)),
        Some(Command::Configs(command)) => reach::run(configs::configs(command)),
        Some(Command::Cluster(command)) => reach::run(cluster::cluster(command)),
        Some(Command::Acls(command)) => reach::run(acls::acls(command)),
        Some(Command::Users(command)) => reach::run(users::users(command)),
        Some(Command::Quotas(command)) => reach::run(quotas::quotas(command)),
        Some(Command::Mirror(command)) => reach::run(mirror::mirror(command)),
        Some(Command::Backup(command)) => reach::run(backup::backup(command)),
        Some(Command::Restore(command)) => reach::run(backup::restore::restore(command)),
        Some(Command::Perf(command)) => reach::run(perf::perf(command)),
        Some(Command::Log(command)) => dump::log(command),
        Some(Command::Recover(command)) => recover::recover(command),
        Some(Command::Plan(command)) => plan::plan(&command),
        Some(Command::Completions { shell }) => completions(shell),
        Some(Command::Transactions(command)) => reach::run(transactions::transactions(command)),
        Some(Command::Version { output }) => version(output),
    };
    done.map_err(Failure::escaped)
}

fn version(format: Format) -> Result<(), Failure> {
    let json = serde_json::json!({"version": env!("CARGO_PKG_VERSION"), "commit": env!("HIGHWATER_COMMIT")});
    let mut out = Out::new(format);
    out.say(Cli::command().render_version().trim_end(), &json)?;
    out.flush()
}

fn completions(shell: Shell) -> Result<(), Failure> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut Cli::command(), "highwater", &mut script);
    let mut out = Out::new(Format::Text);
    out.line(script)?;
    out.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_commands_do_not_contradict_each_other() {
        Cli::command().debug_assert();
    }

    #[test]
    fn without_a_command_a_node_starts() {
        let cli = Cli::try_parse_from(["highwater", "--data", "x"]).expect("options of start");
        assert!(cli.command.is_none());
        assert!(Cli::try_parse_from(["highwater", "--data", "x", "topics", "list"]).is_err());
    }

    #[test]
    fn a_node_is_told_from_other_commands() {
        let asked = |words: &str| Node::asked_for(words.split(' ').map(OsString::from)).is_some();
        assert!(
            asked("highwater") && asked("highwater start") && asked("highwater start --data start")
        );
        assert!(
            !asked("highwater topics list")
                && !asked("highwater start start")
                && !asked("highwater --help")
        );
    }
}
