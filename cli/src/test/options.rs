//! The options of `highwater test`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use highwater_testkit::Action;

use super::matcher::Matcher;
use crate::out::{Failure, Format};
use crate::sandbox::{setting, topic_or};

/// Enough for each of two instances to have several.
const DEFAULT_PARTITIONS: &str = "4";

/// Longer than any test, and short enough that sums of durations cannot overflow.
const MAX_DURATION: Duration = Duration::from_secs(7 * 24 * 3600);

#[derive(Args, Debug)]
pub(crate) struct Options {
    /// The topic that the program reads. The test writes its input there. It has 4 partitions by default.
    #[arg(long, value_name = "TOPIC[:PARTITIONS]", value_parser = topic)]
    pub(super) reads: Option<(String, i32)>,
    /// The topic that the program writes, with one record for each input record. If it is repeated, a record may be in any of them.
    #[arg(long, value_name = "TOPIC[:PARTITIONS]", value_parser = topic, required_unless_present = "check")]
    pub(super) writes: Vec<(String, i32)>,
    /// The guarantee to check.
    #[arg(long, value_enum, default_value_t, value_name = "GUARANTEE")]
    pub(super) expect: Guarantee,
    /// Also check that the records of each key stay in order. Generated keys then repeat, and records match by json:id.
    #[arg(long)]
    pub(super) ordered: bool,
    /// Number of instances, up to 16. The default is 2 if the command has {instance}, and otherwise 1.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=16))]
    instances: Option<u8>,
    /// What identifies a record: key (the default), value, header:NAME or json:FIELD, such as json:order.id.
    #[arg(long = "match", value_name = "RULE")]
    match_rule: Option<Matcher>,
    /// What identifies an output record, if that differs from --match.
    #[arg(long, value_name = "RULE")]
    match_output: Option<Matcher>,
    /// Input records, as JSON Lines. If the file has the letter n in braces, its records repeat with a counter in that place.
    #[arg(long, value_name = "FILE")]
    pub(super) input: Option<PathBuf>,
    /// A shell command that judges other effects, such as a database. It exits with 0 if they are right, and with 1 if not. It can use
    /// {input} and {output}, which are files of the records, and {dir} and {bootstrap}.
    #[arg(long, value_name = "COMMAND")]
    pub(super) check: Option<String>,
    /// Create another topic. Repeatable.
    #[arg(long, value_name = "TOPIC[:PARTITIONS]", value_parser = topic)]
    topic: Vec<(String, i32)>,
    /// Set a broker setting, by its key in server.properties. Repeatable.
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    pub(super) set: Vec<(String, String)>,
    /// The kinds of fault, separated by commas.
    #[arg(
        long,
        value_enum,
        value_name = "LIST",
        value_delimiter = ',',
        default_value = "all"
    )]
    faults: Vec<FaultKind>,
    /// The minimum time for faults. The faults that find most bugs always run, even if they take longer.
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = duration)]
    pub(super) duration: Duration,
    /// How long the program must be idle, before and after a restart, until a missing record counts as lost. It grows on a slow machine.
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = duration)]
    pub(super) quiet_time: Duration,
    /// How long to wait for a program that does not connect or makes no progress, and for the check.
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = duration)]
    pub(super) timeout: Duration,
    /// The seed for the order and the details of the faults. By default it is random, and is printed.
    #[arg(long, value_name = "N")]
    pub(super) seed: Option<u64>,
    /// The directory for report.json, junit.xml, timeline.html and the program's output. By default it is a new temporary
    /// directory, which is kept unless the program passes.
    #[arg(long, value_name = "DIRECTORY")]
    pub(super) out: Option<PathBuf>,
    /// Output format.
    #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
    pub(super) output: Format,
    /// The program and its arguments. {bootstrap} becomes the brokers' addresses, {instance} the instance's number, and {dir} a
    /// directory that the instances share.
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    pub(super) command: Vec<OsString>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
#[expect(
    clippy::enum_variant_names,
    reason = "these are the names of the guarantees"
)]
pub(super) enum Guarantee {
    /// No record is lost.
    #[default]
    AtLeastOnce,
    /// No record is duplicated.
    AtMostOnce,
    /// No record is lost or duplicated.
    ExactlyOnce,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, ValueEnum)]
pub(super) enum FaultKind {
    /// Every kind.
    All,
    /// No faults.
    None,
    /// Kill an instance.
    Kill,
    /// Freeze an instance until it has lost its partitions.
    Pause,
    /// Stop an instance with SIGTERM.
    Sigterm,
    /// Lose a response.
    LoseResponse,
    /// Delay a response.
    Delay,
    /// Return retriable and fatal error codes, and expire transactions.
    Errors,
    /// Write aborted transactions to the input.
    AbortedInput,
    /// Kill and partition brokers, and move leaders and coordinators.
    Broker,
}

impl FaultKind {
    pub(super) fn of(action: Action) -> Self {
        match action {
            Action::Kill | Action::StallWrites => Self::Kill,
            Action::Pause => Self::Pause,
            Action::Terminate | Action::Rescale => Self::Sigterm,
            Action::LoseResponse => Self::LoseResponse,
            Action::DelayResponse => Self::Delay,
            Action::LoseUnreplicated => Self::Broker,
            _ => Self::Errors,
        }
    }
}

/// Returns a value's name on the command line.
pub(super) fn name_of(value: &impl ValueEnum) -> String {
    value
        .to_possible_value()
        .map(|value| value.get_name().to_owned())
        .unwrap_or_default()
}

fn topic(text: &str) -> Result<(String, i32), String> {
    topic_or(text, DEFAULT_PARTITIONS)
}

fn duration(text: &str) -> Result<Duration, String> {
    Some(crate::time::duration(text)?)
        .filter(|duration| *duration <= MAX_DURATION)
        .ok_or_else(|| "the maximum is 7 days".to_owned())
}

impl Options {
    pub(super) fn validate(&self) -> Result<(), Failure> {
        let invalid = |why: &str| Err(Failure::Said(why.to_owned()));
        if self.reads.is_none() && self.writes.is_empty() {
            return invalid("name the program's topics with --reads, --writes or both");
        }
        if self.ordered && self.writes.is_empty() {
            return invalid(
                "--ordered needs --writes; check the order of other effects with --check",
            );
        }
        if self.faults.contains(&FaultKind::None) && self.faults.len() > 1 {
            return invalid("--faults none cannot be combined with other kinds");
        }
        Ok(())
    }

    pub(super) fn topics(&self) -> impl Iterator<Item = &(String, i32)> {
        self.reads.iter().chain(&self.writes).chain(&self.topic)
    }

    pub(super) fn instances(&self) -> usize {
        let has_placeholder = self
            .command
            .iter()
            .any(|word| word.to_string_lossy().contains("{instance}"));
        self.instances
            .map_or(if has_placeholder { 2 } else { 1 }, usize::from)
    }

    pub(super) fn has_fault(&self, kind: FaultKind) -> bool {
        self.faults.contains(&kind)
            || (kind != FaultKind::None && self.faults.contains(&FaultKind::All))
    }

    /// Returns true if a kind of fault is wanted that the report lists.
    pub(super) fn has_listed_faults(&self) -> bool {
        self.faults
            .iter()
            .any(|kind| !matches!(kind, FaultKind::None | FaultKind::AbortedInput))
    }

    pub(super) fn input_matcher(&self) -> Matcher {
        let default = || {
            if self.ordered {
                Matcher::Json("id".to_owned())
            } else {
                Matcher::Key
            }
        };
        self.match_rule.clone().unwrap_or_else(default)
    }

    pub(super) fn output_matcher(&self) -> Matcher {
        self.match_output
            .clone()
            .unwrap_or_else(|| self.input_matcher())
    }
}
