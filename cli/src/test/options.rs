//! The options of `highwater test`.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use highwater_testkit::Action;

use super::file::{Program, TopicOptions};
use super::matcher::Matcher;
use crate::out::{Failure, Format};
use crate::sandbox::{setting, topic_or};

/// Enough for each of two instances to have several.
const DEFAULT_PARTITIONS: &str = "4";

/// Longer than any test, and short enough that sums of durations cannot overflow.
const MAX_DURATION: Duration = Duration::from_secs(7 * 24 * 3600);

/// A name, and a number of partitions.
pub(super) type Topic = (String, i32);

/// The topics of one output. A record may be in any of them, and the first must not be empty.
type Alternatives = Vec<Topic>;

#[derive(Args, Debug)]
pub(super) struct Options {
    /// A TOML file with these options, and with several programs or the details of each topic. The command line overrides it.
    #[arg(long, value_name = "FILE")]
    pub(super) config: Option<PathBuf>,
    /// A topic that the program reads. The test writes its input there. It has 4 partitions by default. Repeatable.
    #[arg(long, value_name = "TOPIC[:PARTITIONS]", value_parser = topic)]
    pub(super) reads: Vec<Topic>,
    /// The topic that the program writes, with one record for each input record. If it is repeated, a record may be in any of them.
    #[arg(long, value_name = "TOPIC[:PARTITIONS]", value_parser = topic, required_unless_present_any = ["check", "config"])]
    pub(super) writes: Vec<Topic>,
    /// Another topic that also needs a record for each input record. Commas separate its alternatives. Repeatable.
    #[arg(long, value_name = "TOPIC[:PARTITIONS]", value_parser = alternatives)]
    also_writes: Vec<Alternatives>,
    /// The program joins its inputs: they have the same IDs, and an ID that is in all of them needs one output.
    #[arg(long)]
    pub(super) join: bool,
    /// A shell command that sends requests to the program's {port}, and prints a line with each ID that the program has accepted. If it
    /// has the letter n in braces, it runs again and again with a counter in that place.
    #[arg(long, value_name = "COMMAND")]
    pub(super) load: Option<String>,
    /// The guarantee to check.
    #[arg(long, value_enum, default_value_t, value_name = "GUARANTEE")]
    pub(super) expect: Guarantee,
    /// Also check that the records of each key stay in order. Generated keys then repeat, and records match by json:id.
    #[arg(long)]
    pub(super) ordered: bool,
    /// Number of instances, up to 16. The default is 2 if the command has {instance}, and otherwise 1.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=16))]
    pub(super) instances: Option<u8>,
    /// What identifies a record: key (the default), value, header:NAME or json:FIELD, such as json:order.id.
    #[arg(long = "match", value_name = "RULE")]
    match_rule: Option<Matcher>,
    /// What identifies an output record, if that differs from --match.
    #[arg(long, value_name = "RULE")]
    match_output: Option<Matcher>,
    /// The records of the first input, as JSON Lines. If the file has the letter n in braces, its records repeat with a counter in that place.
    #[arg(long, value_name = "FILE")]
    pub(super) input: Option<PathBuf>,
    /// Register this .avsc, .proto or JSON Schema file for the first input, and encode its values with it.
    #[arg(long, value_name = "FILE")]
    pub(super) schema: Option<String>,
    /// A shell command that judges other effects, such as a database. It exits with 0 if they are right, and with 1 if not. It can use
    /// {input} and {output}, which are files of the records, {topics}, a directory with a file for each topic, and {dir} and {bootstrap}.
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
    /// The kinds of fault to leave out, separated by commas.
    #[arg(
        long,
        value_enum,
        value_name = "LIST",
        value_delimiter = ',',
        hide_possible_values = true
    )]
    skip_faults: Vec<FaultKind>,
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
    #[arg(
        last = true,
        required_unless_present = "config",
        value_name = "PROGRAM"
    )]
    pub(super) command: Vec<OsString>,
    #[arg(skip)]
    pub(super) programs: Vec<Program>,
    #[arg(skip)]
    pub(super) details: BTreeMap<String, TopicOptions>,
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

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, ValueEnum, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum FaultKind {
    /// Every kind but malformed-input.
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
    /// Return retriable and fatal error codes, reject a topic's writes for a while, and expire transactions.
    Errors,
    /// Write aborted transactions to the input.
    AbortedInput,
    /// Kill and partition brokers, and move leaders and coordinators.
    Broker,
    /// Write one record that no program can parse to each input.
    MalformedInput,
}

impl FaultKind {
    pub(super) fn is_in(self, list: &[Self]) -> bool {
        list.contains(&self)
            || !matches!(self, Self::None | Self::MalformedInput) && list.contains(&Self::All)
    }

    pub(super) fn of(action: Action) -> Self {
        match action {
            Action::Kill
            | Action::StallWrites
            | Action::StallOneWrite
            | Action::KillAtEarlyCommit => Self::Kill,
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

pub(super) fn has_topic(topics: &[Topic], topic: &str) -> bool {
    topics.iter().any(|(name, _)| name == topic)
}

fn topic(text: &str) -> Result<(String, i32), String> {
    topic_or(text, DEFAULT_PARTITIONS)
}

fn alternatives(text: &str) -> Result<Alternatives, String> {
    text.split(',').map(|one| topic(one.trim())).collect()
}

fn duration(text: &str) -> Result<Duration, String> {
    Some(crate::time::duration(text)?)
        .filter(|duration| *duration <= MAX_DURATION)
        .ok_or_else(|| "the maximum is 7 days".to_owned())
}

impl Options {
    pub(super) fn validate(&self) -> Result<(), Failure> {
        let invalid = |why: &str| Err(Failure::Said(why.to_owned()));
        if self.writes.is_empty() && (self.check.is_none() || !self.also_writes.is_empty()) {
            return invalid(
                "name the program's first output with --writes, or judge it with --check alone",
            );
        }
        if self.load.is_some() && self.servers().count() > 1 {
            return invalid(
                "several programs have {port}: keep it for the one that gets --load, and let the others read HIGHWATER_PORT",
            );
        }
        if self.join && self.inputs().count() < 2 {
            return invalid("--join needs two or more --reads");
        }
        if self.reads.is_empty()
            && (self.schema.is_some() || self.has_fault(FaultKind::MalformedInput))
        {
            return invalid("--schema and malformed-input need --reads");
        }
        if self.load.is_some() && self.reads.is_empty() && (self.input.is_some() || self.ordered) {
            return invalid("with --load, --input and --ordered need --reads");
        }
        if !self.reads.is_empty() && self.inputs().count() == 0 {
            return invalid("one input must not be a lookup table");
        }
        let mut names = BTreeSet::new();
        if let Some((name, _)) = self
            .reads
            .iter()
            .find(|(name, _)| !names.insert(name) || self.is_output(name))
        {
            return invalid(&format!("the input {name} is named twice"));
        }
        if self.is_source() && self.writes.is_empty() {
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

    /// Returns the topics to create, each once.
    pub(super) fn topics(&self) -> impl Iterator<Item = &Topic> {
        let mut names = BTreeSet::new();
        let all = self
            .reads
            .iter()
            .chain(self.outputs().flatten())
            .chain(&self.topic);
        all.filter(move |(name, _)| names.insert(name))
    }

    /// Returns the inputs that the program must process, which lookup tables are not.
    pub(super) fn inputs(&self) -> impl Iterator<Item = &Topic> {
        self.reads.iter().filter(|(name, _)| !self.is_lookup(name))
    }

    pub(super) fn is_lookup(&self, topic: &str) -> bool {
        self.details
            .get(topic)
            .is_some_and(|details| details.lookup)
    }

    /// Returns the outputs that are all required.
    pub(super) fn outputs(&self) -> impl Iterator<Item = &Alternatives> {
        [&self.writes]
            .into_iter()
            .chain(&self.also_writes)
            .filter(|topics| !topics.is_empty())
    }

    pub(super) fn is_input(&self, topic: &str) -> bool {
        has_topic(&self.reads, topic)
    }

    pub(super) fn is_output(&self, topic: &str) -> bool {
        self.outputs().any(|topics| has_topic(topics, topic))
    }

    /// Returns true if the test gives the program no work, so that the program may finish by itself.
    pub(super) fn is_source(&self) -> bool {
        self.reads.is_empty() && self.load.is_none()
    }

    /// Returns the number of instances of all programs.
    pub(super) fn instances(&self) -> usize {
        self.programs
            .last()
            .map_or(0, |program| program.indexes.end)
    }

    /// Returns the programs that could get the load. One without faults counts only if no other has `{port}`, because it may be a mock.
    pub(super) fn servers(&self) -> impl Iterator<Item = &Program> {
        let servers = self
            .programs
            .iter()
            .filter(|program| program.uses("{port}"));
        let are_all_spared = servers.clone().all(Program::is_spared);
        servers.filter(move |program| are_all_spared || !program.is_spared())
    }

    pub(super) fn program_of(&self, instance: usize) -> &Program {
        &self.programs[self
            .programs
            .partition_point(|program| program.indexes.end <= instance)]
    }

    pub(super) fn instance_name(&self, instance: usize) -> String {
        let program = self.program_of(instance);
        format!(
            "{} {}",
            program.name.as_deref().unwrap_or("instance"),
            instance - program.indexes.start + 1
        )
    }

    pub(super) fn has_fault(&self, kind: FaultKind) -> bool {
        kind.is_in(&self.faults) && !self.skips(kind)
    }

    pub(super) fn skips(&self, kind: FaultKind) -> bool {
        kind.is_in(&self.skip_faults)
    }

    /// Returns the kinds of fault that are wanted, or else those that are not.
    pub(super) fn fault_kinds(&self, is_wanted: bool) -> impl Iterator<Item = FaultKind> {
        let kinds = FaultKind::value_variants().iter().copied();
        kinds.filter(move |kind| *kind > FaultKind::None && self.has_fault(*kind) == is_wanted)
    }

    /// Returns true if the user has asked that aborted records have no effect.
    pub(super) fn forbids_aborted(&self) -> bool {
        self.expect == Guarantee::ExactlyOnce
            || self.check.is_some() && self.faults.contains(&FaultKind::AbortedInput)
    }

    /// Returns what identifies the records of a topic.
    pub(super) fn matcher(&self, topic: &str) -> Matcher {
        match self
            .details
            .get(topic)
            .and_then(|details| details.rule.clone())
        {
            Some(rule) => rule,
            None if self.is_input(topic) => self.input_matcher(),
            None => self.output_matcher(),
        }
    }

    /// Returns true if the user has chosen what identifies the records of an output.
    pub(super) fn has_matcher(&self, topic: &str) -> bool {
        self.match_rule.is_some()
            || self.match_output.is_some()
            || self
                .details
                .get(topic)
                .is_some_and(|details| details.rule.is_some())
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
