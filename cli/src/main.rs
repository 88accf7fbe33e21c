//! The `highwater` command: a node, and what one types to use it.

mod cluster;
mod configs;
mod consume;
mod dump;
mod groups;
mod internal;
mod out;
mod plan;
mod produce;
mod reach;
mod start;
mod text;
mod topics;

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use clap_complete::Shell;

use out::{Failure, Format, Out};

/// A distributed log that speaks the Kafka protocol.
///
/// Without a command it starts a node. All commands but `start` work with any Kafka cluster.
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
    /// List, describe, create and delete topics.
    #[command(alias = "topic")]
    Topics(topics::Topics),
    /// Store each line of standard input as a record.
    Produce(produce::Produce),
    /// Print the records of a topic.
    Consume(consume::Consume),
    /// Show consumer groups and how far behind they are; reset and delete them.
    #[command(alias = "group")]
    Groups(groups::Groups),
    /// Show and change settings of topics and brokers.
    #[command(alias = "config")]
    Configs(configs::Configs),
    /// Show the brokers, the controller and the metadata quorum.
    #[command(visible_alias = "status")]
    Cluster(cluster::Cluster),
    /// Look into log files, without a cluster.
    #[command(alias = "logs")]
    Log(dump::Log),
    /// Work out disks, network and partitions for a load.
    Plan(plan::Plan),
    /// Print completions for a shell.
    Completions {
        /// The shell.
        shell: Shell,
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
    let done = match Node::asked_for(std::env::args_os()) {
        Some(node) => start::start(node),
        None => run(Cli::parse()),
    };
    match done {
        Ok(()) | Err(Failure::Closed) => ExitCode::SUCCESS,
        Err(Failure::Told) => ExitCode::FAILURE,
        Err(Failure::Said(why)) => {
            eprintln!("highwater: {why}");
            ExitCode::FAILURE
        }
    }
}

fn run(cli: Cli) -> Result<(), Failure> {
    match cli.command {
        None => start::start(cli.start),
        Some(Command::Start(command)) => start::start(command.into()),
        Some(Command::Topics(command)) => reach::run(topics::topics(command)),
        Some(Command::Produce(command)) => reach::run(produce::produce(command)),
        Some(Command::Consume(command)) => reach::run(consume::consume(command)),
        Some(Command::Groups(command)) => reach::run(groups::groups(command)),
        Some(Command::Configs(command)) => reach::run(configs::configs(command)),
        Some(Command::Cluster(command)) => reach::run(cluster::cluster(command)),
        Some(Command::Log(command)) => dump::log(command),
        Some(Command::Plan(command)) => plan::plan(&command),
        Some(Command::Completions { shell }) => completions(shell),
    }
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
