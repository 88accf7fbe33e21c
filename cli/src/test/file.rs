//! Reads the file of `--config`, and merges it with the command line.
//!
//! The file's top-level keys are the long options, and go through the same parser.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::ops::Range;
use std::path::{Path, PathBuf};

use clap::parser::ValueSource;
use clap::{ArgMatches, Args, Command, FromArgMatches};
use serde::Deserialize;
use toml::{Table, Value};

use super::matcher::Matcher;
use super::options::{FaultKind, Options};
use crate::sandbox::shell_quoted;
use crate::text;

/// The command line, which still shows which options were given.
#[derive(Debug)]
pub(crate) struct Arguments(ArgMatches);

impl FromArgMatches for Arguments {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(matches.clone()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.clone_from(matches);
        Ok(())
    }
}

impl Args for Arguments {
    fn augment_args(command: Command) -> Command {
        Options::augment_args(command)
    }

    fn augment_args_for_update(command: Command) -> Command {
        Options::augment_args_for_update(command)
    }
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct File {
    programs: BTreeMap<String, Program>,
    topics: BTreeMap<String, TopicOptions>,
    #[serde(flatten)]
    options: Table,
}

/// A table `[programs.NAME]`, or the program of the command line.
#[derive(Deserialize, Default, Debug)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Program {
    #[serde(deserialize_with = "words")]
    pub(super) command: Vec<OsString>,
    pub(super) env: BTreeMap<String, String>,
    instances: Option<u8>,
    faults: Option<Vec<FaultKind>>,
    skip_faults: Vec<FaultKind>,
    #[serde(skip)]
    pub(super) name: Option<String>,
    #[serde(skip)]
    pub(super) directory: Option<PathBuf>,
    /// Its instances, among those of all programs.
    #[serde(skip)]
    pub(super) indexes: Range<usize>,
}

/// A table `[topics.NAME]`.
#[derive(Deserialize, Default, Debug)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct TopicOptions {
    pub(super) input: Option<PathBuf>,
    /// True for an input that is written before the program starts, and that needs neither an output nor a commit.
    pub(super) lookup: bool,
    #[serde(rename = "match")]
    pub(super) rule: Option<Matcher>,
    pub(super) schema: Option<String>,
    pub(super) key_schema: Option<String>,
    /// For an output: the inputs whose records it needs. Empty for all.
    pub(super) from: Vec<String>,
}

fn words<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Vec<OsString>, D::Error> {
    let expected = |_| {
        serde::de::Error::custom(r#"expected a list of strings, such as ["python", "billing.py"]"#)
    };
    Ok(Vec::<String>::deserialize(from)
        .map_err(expected)?
        .into_iter()
        .map(OsString::from)
        .collect())
}

impl Program {
    pub(super) fn uses(&self, placeholder: &str) -> bool {
        self.command
            .iter()
            .any(|word| word.to_string_lossy().contains(placeholder))
            || self.env.values().any(|value| value.contains(placeholder))
    }

    pub(super) fn allows(&self, kind: FaultKind) -> bool {
        self.faults.as_ref().is_none_or(|faults| kind.is_in(faults))
            && !kind.is_in(&self.skip_faults)
    }

    /// Returns true if no fault may strike it. It may then be a mock or a database, which does not use Kafka.
    pub(super) fn is_spared(&self) -> bool {
        self.faults
            .as_ref()
            .is_some_and(|faults| faults.iter().all(|kind| *kind == FaultKind::None))
    }

    pub(super) fn title(&self) -> &str {
        self.name.as_deref().unwrap_or("the program")
    }

    fn validate(&self, name: &str) -> Result<(), &'static str> {
        let mut kinds = self.faults.iter().flatten().chain(&self.skip_faults);
        // The name becomes that of a log file.
        if name.is_empty()
            || !name
                .chars()
                .all(|letter| letter.is_alphanumeric() || "-_".contains(letter))
        {
            Err("a name has only letters, digits, - and _")
        } else if self.command.is_empty() {
            Err("command is missing")
        } else if self
            .instances
            .is_some_and(|count| !(1..=16).contains(&count))
        {
            Err("instances must be from 1 to 16")
        } else if kinds.any(|kind| {
            matches!(
                kind,
                FaultKind::AbortedInput | FaultKind::MalformedInput | FaultKind::Broker
            )
        }) {
            Err(
                "faults of the input and of the brokers affect all programs, so choose them at the top of the file",
            )
        } else {
            Ok(())
        }
    }
}

impl Arguments {
    pub(super) fn resolve(&self) -> Result<Options, String> {
        let mut options = Options::from_arg_matches(&self.0).map_err(|error| error.to_string())?;
        let command = std::mem::take(&mut options.command);
        if let Some(path) = options.config.clone() {
            let absolute = std::path::absolute(&path).map_err(|error| error.to_string())?;
            options = self
                .merge(&text::read(&path)?, absolute.parent().unwrap_or(&absolute))
                .map_err(|why| format!("{}: {why}", path.display()))?;
        }
        match (command.is_empty(), options.programs.is_empty()) {
            (false, true) => options.programs.push(Program {
                command,
                ..Program::default()
            }),
            (true, false) => {}
            _ => {
                return Err(
                    "name the program either after --, or in the file as [programs.NAME]"
                        .to_owned(),
                );
            }
        }
        let mut end = 0;
        for program in &mut options.programs {
            let count = match self.is_given("instances") {
                _ if program.is_spared() => program.instances,
                true => options.instances,
                false => program.instances.or(options.instances),
            };
            let count = count.unwrap_or_else(|| 1 + u8::from(program.uses("{instance}")));
            program.indexes = end..end + usize::from(count);
            end = program.indexes.end;
        }
        if let Some((first, _)) = options.reads.first() {
            let details = options.details.entry(first.clone()).or_default();
            details.input = options.input.clone().or_else(|| details.input.take());
            details.schema = options.schema.clone().or_else(|| details.schema.take());
        }
        Ok(options)
    }

    fn is_given(&self, id: &str) -> bool {
        self.0.value_source(id) == Some(ValueSource::CommandLine)
    }

    /// Returns the options of a file in `directory`, overridden by those of the command line.
    fn merge(&self, content: &str, directory: &Path) -> Result<Options, String> {
        let file: File = toml::from_str(content).map_err(|error| {
            let before = content
                .bytes()
                .take(error.span().map_or(0, |span| span.start));
            format!(
                "line {}: {}",
                1 + before.filter(|byte| *byte == b'\n').count(),
                error.message()
            )
        })?;
        let mut options = self.parse(&file.options, directory)?;
        for (name, program) in file.programs {
            program
                .validate(&name)
                .map_err(|why| format!("programs.{name}: {why}"))?;
            options.programs.push(Program {
                name: Some(name),
                directory: Some(directory.to_owned()),
                ..program
            });
        }
        for (name, mut topic) in file.topics {
            validate_topic(&options, &name, &topic)
                .map_err(|why| format!("topics.{name}: {why}"))?;
            topic.input = topic.input.map(|path| directory.join(path));
            for path in topic.schema.iter_mut().chain(&mut topic.key_schema) {
                *path = directory.join(&path).display().to_string();
            }
            options.details.insert(name, topic);
        }
        Ok(options)
    }

    fn parse(&self, table: &Table, directory: &Path) -> Result<Options, String> {
        let parser = Options::augment_args(Command::new("test")).no_binary_name(true);
        let flags = BTreeMap::from_iter(
            parser
                .get_arguments()
                .filter_map(|flag| Some((flag.get_long()?, flag))),
        );
        if let Some(key) = table
            .keys()
            .find(|key| *key == "config" || !flags.contains_key(key.as_str()))
        {
            let known = flags
                .keys()
                .copied()
                .filter(|name| name != key)
                .chain(["programs", "topics"]);
            let hint = match key.as_str() {
                "command" | "env" => "; it belongs under [programs.NAME]".to_owned(),
                _ => text::suggest(key, known),
            };
            return Err(format!("unknown key {key}{hint}"));
        }
        let mut words = Vec::new();
        for (name, flag) in flags {
            let id = flag.get_id().as_str();
            let values = match table.get(name) {
                _ if self.is_given(id) => self
                    .0
                    .get_raw(id)
                    .into_iter()
                    .flatten()
                    .map(OsString::from)
                    .collect(),
                Some(value) => values(name, value, directory)?,
                None => Vec::new(),
            };
            for value in values {
                match value.to_str() {
                    _ if flag.get_action().takes_values() => {
                        words.push(OsString::from_iter([format!("--{name}=").into(), value]))
                    }
                    Some("true") => words.push(format!("--{name}").into()),
                    Some("false") => {}
                    _ => return Err(format!("{name} must be true or false")),
                }
            }
        }
        parser
            .try_get_matches_from(words)
            .and_then(|matches| Options::from_arg_matches(&matches))
            .map_err(|error| {
                let text = error.to_string();
                let lines = text
                    .trim_start_matches("error: ")
                    .lines()
                    .take_while(|line| !line.is_empty());
                Vec::from_iter(lines.map(str::trim)).join(" ")
            })
    }
}

/// Returns the values of an option as they would be on the command line.
fn values(name: &str, value: &Value, directory: &Path) -> Result<Vec<OsString>, String> {
    let list = value
        .as_array()
        .map_or_else(|| std::slice::from_ref(value), Vec::as_slice);
    if list.is_empty() && name == "faults" {
        return Ok(vec!["none".into()]);
    }
    let convert = |value: &Value| {
        Ok(match (name, value) {
            ("input" | "schema" | "out", Value::String(path)) => directory.join(path).into(),
            ("check" | "load", Value::String(script)) => format!(
                "cd {} || exit 126; {script}",
                shell_quoted(&directory.to_string_lossy())
            )
            .into(),
            (_, Value::String(text)) => text.into(),
            (_, Value::Integer(number)) => number.to_string().into(),
            ("join" | "ordered", Value::Boolean(flag)) => flag.to_string().into(),
            _ => {
                return Err(format!(
                    "{name} cannot be of the type {}: write a string as for --{name}, or a list of them",
                    value.type_str()
                ));
            }
        })
    };
    list.iter().map(convert).collect()
}

fn validate_topic(options: &Options, name: &str, topic: &TopicOptions) -> Result<(), &'static str> {
    if options.topics().all(|(other, _)| other != name) {
        Err("it is not in reads, writes, also-writes or topic")
    } else if !options.is_input(name) && (topic.input.is_some() || topic.lookup) {
        Err("input and lookup apply only to a topic in reads")
    } else if !topic.from.is_empty() && options.outputs().all(|topics| topics[0].0 != name) {
        Err("from applies only to the first topic of writes, or of an entry in also-writes")
    } else if !topic.from.iter().all(|input| options.is_input(input)) {
        Err("from must name topics in reads")
    } else {
        Ok(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::test) fn arguments(line: &str) -> Arguments {
        let parser = Arguments::augment_args(Command::new("test")).no_binary_name(true);
        Arguments(parser.try_get_matches_from(line.split(' ')).unwrap())
    }

    #[test]
    fn the_command_line_overrides_the_file() {
        let file =
            "reads = ['a', 'b:2']\njoin = true\nseed = 1\nfaults = 'kill'\ninput = 'in.jsonl'";
        let options = arguments("--config x --seed 2 --faults all")
            .merge(file, Path::new("/team"))
            .unwrap();
        assert_eq!(options.reads, [("a".to_owned(), 4), ("b".to_owned(), 2)]);
        assert!(
            options.join
                && options.has_fault(FaultKind::Pause)
                && !options.has_fault(FaultKind::MalformedInput)
        );
        assert_eq!(
            (options.seed, options.input),
            (Some(2), Some("/team/in.jsonl".into()))
        );
    }

    #[test]
    fn mistakes_are_named() {
        for (file, expected) in [
            ("raeds = 'a'", "did you mean 'reads'"),
            ("expect = 'twice'", "exactly-once"),
            ("check = true", "boolean"),
            ("[programs.a]\ncommand = 'x y'", "line 2: expected a list"),
            (
                "[programs.a]\ncommand = ['x']\nreads = 'a'",
                "line 3: unknown field `reads`",
            ),
            ("[programs.'../a']\ncommand = ['x']", "only letters"),
            ("[topics.a]", "not in reads"),
        ] {
            let error = arguments("--config x")
                .merge(file, Path::new("/"))
                .unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }
}
