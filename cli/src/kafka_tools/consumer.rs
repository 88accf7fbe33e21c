//! `kafka-console-consumer`.

use std::cell::Cell;
use std::io::Write;
use std::time::Duration;

use clap::{ArgGroup, Parser};
use highwater_client::Client;
use highwater_core::ErrorCode;

use super::properties::{self, Properties};
use super::{Connection, TIMEOUT_SECONDS, topics};
use crate::configs::pair;
use crate::consume::front::{Column, Deserializer, Front, KafkaFormat};
use crate::consume::{self, Consume};
use crate::ops::configs::{self, Kind, Pair};
use crate::ops::topics::{every, name};
use crate::out::{Failure, Out, warn};
use crate::reach::{ConfigFile, Reach};

const APPLIED: [&str; 4] = [
    "group.id",
    "auto.offset.reset",
    "isolation.level",
    "enable.auto.commit",
];

/// The first lookup of a missing topic ends after this long, so that the user learns of it.
const TOPIC_WAIT: Duration = Duration::from_secs(2);

/// Print the records of a topic, until Ctrl-C.
#[derive(Parser, Debug)]
#[command(mut_arg("command_config", |option| option.alias("consumer.config")))]
#[command(group = ArgGroup::new("source").required(true))]
pub(super) struct Options {
    #[command(flatten)]
    connection: Connection,
    /// The topic.
    #[arg(long, group = "source")]
    topic: Option<String>,
    /// Read the topics that match this regular expression at the start.
    #[arg(long, alias = "whitelist", value_name = "REGEX", group = "source")]
    include: Option<String>,
    /// Start at the first record, unless the group has an offset. The default is the end.
    #[arg(long, conflicts_with = "offset")]
    from_beginning: bool,
    /// Join this consumer group, and commit offsets.
    #[arg(long, conflicts_with = "partition")]
    group: Option<String>,
    /// Read only this partition.
    #[arg(long, conflicts_with = "include")]
    partition: Option<String>,
    /// Where to start in --partition: an offset, earliest or latest.
    #[arg(long, requires = "partition")]
    offset: Option<String>,
    /// Stop after this many records.
    #[arg(long, value_name = "N", allow_negative_numbers = true)]
    max_messages: Option<i64>,
    /// Stop after this long without a record.
    #[arg(long, value_name = "MS", allow_negative_numbers = true)]
    timeout_ms: Option<i32>,
    /// read_committed or read_uncommitted, which is the default.
    #[arg(long, value_name = "LEVEL")]
    isolation_level: Option<String>,
    /// print.key, print.value, print.timestamp, print.partition, print.offset, print.headers, key.separator, line.separator,
    /// headers.separator, null.literal, key.deserializer or value.deserializer. Can be repeated.
    #[arg(long, visible_alias = "formatter-property", value_name = "NAME=VALUE", value_parser = pair)]
    property: Vec<Pair>,
    /// A setting of the client: group.id, auto.offset.reset, isolation.level, enable.auto.commit, client.id, or one for security. Can be
    /// repeated.
    #[arg(long, visible_alias = "command-property", value_name = "NAME=VALUE", value_parser = pair)]
    consumer_property: Vec<Pair>,
    /// Kafka's deserializer for strings, byte arrays, integers or longs.
    #[arg(long, value_name = "CLASS")]
    key_deserializer: Option<String>,
    /// As --key-deserializer.
    #[arg(long, value_name = "CLASS")]
    value_deserializer: Option<String>,
    /// Only the default.
    #[arg(long = "formatter", value_name = "CLASS")]
    #[arg(value_parser = ["org.apache.kafka.tools.consumer.DefaultMessageFormatter", "kafka.tools.DefaultMessageFormatter"])]
    _formatter: Option<String>,
}

pub(super) async fn consume(options: Options, _: &mut Out) -> Result<(), Failure> {
    let config = properties::of_client(
        &options.connection,
        options.consumer_property.clone(),
        &APPLIED,
    )?;
    let (mut format, start) = (options.format()?, options.start(&config)?);
    let idle_timeout = options
        .timeout_ms
        .and_then(|ms| ms.try_into().ok())
        .map(Duration::from_millis);
    let mut reach: Reach = options.connection.arguments(TIMEOUT_SECONDS, &[])?;
    reach.set_command_config(config.clone());
    let client = &mut reach.client()?;
    let (topics, is_new) = options.topics(client, idle_timeout).await?;
    for topic in topics
        .iter()
        .filter(|_| format.columns.contains(&Column::Timestamp))
    {
        // The records do not show the type, and the user may have no right to the configs.
        let settings = configs::read(client, Kind::Topic, topic, true)
            .await
            .unwrap_or_default();
        if settings.iter().any(|one| {
            one.name == "message.timestamp.type" && one.value.as_deref() == Some("LogAppendTime")
        }) {
            format.append_time_topics.insert(topic.clone());
        }
    }
    let count = options
        .max_messages
        .filter(|count| *count >= 0)
        .map(|count| count.to_string());
    let isolation = options
        .isolation_level
        .as_deref()
        .or_else(|| config.get("isolation.level"));
    let group = config
        .get("group.id")
        .filter(|_| options.partition.is_none());
    let flags = [
        // All records of a topic that the command has waited for are new.
        (
            "from",
            Some(if is_new && start == "latest" {
                "earliest"
            } else {
                start
            }),
        ),
        ("group", options.group.as_deref().or(group)),
        ("partition", options.partition.as_deref()),
        ("count", count.as_deref()),
        ("isolation-level", isolation.or(Some("read_uncommitted"))),
    ];
    let mut words = super::words(flags, topics);
    words.insert(0, "--follow".to_owned());
    let mut command: Consume = options.connection.arguments(TIMEOUT_SECONDS, &words)?;
    command.front = Some(Front {
        format: format.into(),
        idle_timeout,
        commits: !config
            .get("enable.auto.commit")
            .is_some_and(|value| value.eq_ignore_ascii_case("false")),
        printed: Cell::new(0),
    });
    command.reach = reach;
    let done = consume::run(&command).await;
    let count = command.front.map_or(0, |front| front.printed.get());
    let _ = writeln!(std::io::stderr(), "Processed a total of {count} messages");
    done
}

impl Options {
    fn start<'a>(&'a self, config: &'a ConfigFile) -> Result<&'a str, Failure> {
        match (&self.offset, config.get("auto.offset.reset")) {
            (Some(offset), _) => Ok(offset),
            _ if self.from_beginning => Ok("earliest"),
            (_, None) => Ok("latest"),
            (_, Some(reset @ ("earliest" | "latest"))) => Ok(reset),
            _ => Err(Failure::Said(
                "auto.offset.reset must be earliest or latest in this image".to_owned(),
            )),
        }
    }

    /// Returns the topics, and whether the command has had to create the topic or wait for it, as Kafka's consumer does.
    async fn topics(
        &self,
        client: &mut Client,
        timeout: Option<Duration>,
    ) -> Result<(Vec<String>, bool), Failure> {
        let Some(topic) = &self.topic else {
            let given = self.include.as_deref().unwrap_or_default();
            let (pattern, all) = (topics::pattern(given)?, every(client).await?);
            let names = all.iter().filter(|one| !one.is_internal).map(name);
            let names = Vec::from_iter(
                names
                    .filter(|name| pattern.is_match(name))
                    .map(str::to_owned),
            );
            if names.is_empty() {
                return Err(Failure::Said(format!(
                    "no topic matches {given}; create the topics first"
                )));
            }
            return Ok((names, false));
        };
        let is_missing = |error: &highwater_client::Error| {
            error.code() == Some(ErrorCode::UnknownTopicOrPartition.code())
        };
        match client.topic(topic, false).await {
            Err(error) if is_missing(&error) => {}
            found => return Ok(found.map(|_| (vec![topic.clone()], false))?),
        }
        client.set_retry_timeout(TOPIC_WAIT);
        if client.topic(topic, true).await.is_err() {
            warn(&format!("waiting for topic {topic}, which does not exist"));
            client.set_retry_timeout(timeout.unwrap_or(Duration::MAX));
            client.topic(topic, true).await?;
        }
        Ok((vec![topic.clone()], true))
    }

    fn format(&self) -> Result<KafkaFormat, Failure> {
        let mut given = Properties::new(self.property.clone());
        let key = deserializer(
            given
                .take("key.deserializer")
                .or_else(|| self.key_deserializer.clone()),
        )?;
        let value = deserializer(
            given
                .take("value.deserializer")
                .or_else(|| self.value_deserializer.clone()),
        )?;
        let columns = [
            ("print.timestamp", Column::Timestamp),
            ("print.partition", Column::Partition),
            ("print.offset", Column::Offset),
            ("print.headers", Column::Headers),
            ("print.key", Column::Key(key)),
            ("print.value", Column::Value(value)),
        ];
        let columns = columns
            .into_iter()
            .filter(|(name, _)| given.take_flag(name, *name == "print.value"));
        let format = KafkaFormat {
            columns: columns.map(|(_, column)| column).collect(),
            column_separator: given.take_or("key.separator", "\t"),
            line_separator: given.take_or("line.separator", "\n"),
            header_separator: given.take_or("headers.separator", ","),
            null: given.take_or("null.literal", "null"),
            append_time_topics: [].into(),
        };
        // Tutorials pass the producer's property to both tools.
        given.take("parse.key");
        given.finish("consume").map(|()| format)
    }
}

fn deserializer(class: Option<String>) -> Result<Deserializer, Failure> {
    let Some(class) = class else {
        return Ok(Deserializer::Text);
    };
    match class
        .trim()
        .strip_prefix("org.apache.kafka.common.serialization.")
    {
        Some("StringDeserializer" | "ByteArrayDeserializer") => Ok(Deserializer::Text),
        Some("IntegerDeserializer") => Ok(Deserializer::Integer),
        Some("LongDeserializer") => Ok(Deserializer::Long),
        _ => Err(Failure::Said(format!(
            "this image has no {class}; for Avro, Protobuf and JSON Schema, see `highwater consume --help`"
        ))),
    }
}
