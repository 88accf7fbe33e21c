//! Kafka's flags, exit codes and output, for the tools that health checks, set-up services and tutorials call.
//!
//! The container image links their names to this binary (`deploy/kafka-layout`). See docs/containers.md#commands.

mod cluster;
mod consumer;
mod groups;
mod producer;
mod properties;
mod topics;

use std::ffi::OsString;
use std::path::Path;

use clap::error::ErrorKind;
use clap::{Args, Command, Parser};
use highwater_client::Client;

use crate::out::{Failure, Format, Out, escape};
use crate::reach::{self, Reach};

/// Kafka's `default.api.timeout.ms`. Set-up services rely on it to wait for the broker.
const TIMEOUT_SECONDS: u32 = 60;

/// Runs the tool that `words[0]` names, if it names one.
pub(crate) fn run(words: &[OsString]) -> Option<Result<(), Failure>> {
    let (program, words) = words.split_first()?;
    let name = Path::new(program).file_name()?.to_str()?;
    let call = Call { name, words };
    Some(match name.strip_suffix(".sh").unwrap_or(name) {
        "kafka-topics" => call.run("topics", topics::topics),
        "kafka-broker-api-versions" => call.run("cluster", cluster::api_versions),
        "kafka-cluster" => call.run("cluster", cluster::cluster_id),
        "cub" => call.run("cluster health", cluster::kafka_ready),
        "kafka-console-producer" => call.run("produce", producer::produce),
        "kafka-console-consumer" => call.run("consume", consumer::consume),
        "kafka-consumer-groups" => call.run("groups", groups::groups),
        _ => return None,
    })
}

struct Call<'a> {
    name: &'a str,
    words: &'a [OsString],
}

impl Call<'_> {
    /// `own` is the `highwater` command that has the options which this tool lacks.
    fn run<A: Parser>(
        &self,
        own: &str,
        tool: impl AsyncFnOnce(A, &mut Out) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let hint = format!(
            "This image has only a part of Kafka's {}. For other tasks, see `highwater {own} --help`.",
            self.name
        );
        // Kafka's parser also accepts abbreviations, and long options with one dash.
        let command = A::command()
            .bin_name(self.name)
            .no_binary_name(true)
            .infer_long_args(true)
            .after_help(&hint);
        let words = Vec::from_iter(self.words.iter().map(|word| {
            let name = word
                .to_str()
                .and_then(|word| word.strip_prefix('-')?.split('=').next());
            let is_long = name.is_some()
                && command
                    .get_arguments()
                    .any(|option| option.get_long() == name);
            OsString::from_iter([if is_long { "-" } else { "" }.as_ref(), word.as_os_str()])
        }));
        let arguments = match command
            .try_get_matches_from(words)
            .and_then(|matches| A::from_arg_matches(&matches))
        {
            Ok(arguments) => arguments,
            Err(error) if error.kind() == ErrorKind::DisplayHelp => error.exit(),
            Err(error) => {
                return Err(Failure::Said(format!(
                    "{}. {hint}",
                    escape(&summary(&error))
                )));
            }
        };
        let mut out = Out::new(Format::Text);
        let (result, flushed) = (reach::run(tool(arguments, &mut out)), out.flush());
        result.and(flushed).map_err(Failure::escaped)
    }
}

/// Returns the first paragraph of a usage error, on one line.
fn summary(error: &clap::Error) -> String {
    let text = error.to_string();
    let lines = text.trim_start_matches("error: ").lines().map(str::trim);
    Vec::from_iter(lines.take_while(|line| !line.is_empty())).join(" ")
}

#[derive(Args, Debug)]
struct Connection {
    /// The brokers to connect to.
    #[arg(long, short, alias = "broker-list", value_name = "HOST:PORT,...")]
    bootstrap_server: String,
    /// A properties file with the client's security settings.
    #[arg(long, short, value_name = "FILE")]
    command_config: Option<String>,
}

impl Connection {
    /// Returns the arguments of one of our own commands: this connection's, and then `words`.
    fn arguments<A: Args>(&self, timeout_seconds: u32, words: &[String]) -> Result<A, Failure> {
        // Java resolves an empty host to this machine.
        let host = if self.bootstrap_server.starts_with(':') {
            "localhost"
        } else {
            ""
        };
        let mut all = vec![
            format!("--bootstrap={host}{}", self.bootstrap_server),
            format!("--timeout={timeout_seconds}"),
        ];
        all.extend(
            self.command_config
                .iter()
                .map(|file| format!("--command-config={file}")),
        );
        all.extend_from_slice(words);
        let matches = A::augment_args(Command::new("highwater").no_binary_name(true))
            .try_get_matches_from(all);
        matches
            .and_then(|matches| A::from_arg_matches(&matches))
            .map_err(|error| Failure::Said(summary(&error)))
    }

    fn client(&self, timeout_seconds: u32) -> Result<Client, Failure> {
        self.arguments::<Reach>(timeout_seconds, &[])?.client()
    }
}

/// Returns the words for one of our own commands: the flags that have a value, and then the positional arguments.
fn words<'a>(
    flags: impl IntoIterator<Item = (&'a str, Option<&'a str>)>,
    arguments: impl IntoIterator<Item = String>,
) -> Vec<String> {
    let flags = flags
        .into_iter()
        .filter_map(|(flag, value)| Some(format!("--{flag}={}", value?)));
    flags.chain(["--".to_owned()]).chain(arguments).collect()
}
