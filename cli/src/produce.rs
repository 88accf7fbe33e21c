//! `highwater produce`.

mod input;
mod json_array;
mod layout;
mod lines;
mod read_ahead;
mod schemas;
mod sender;

use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use clap::{Args, ValueEnum};
use highwater_client::Acks;
use highwater_core::records::Compression;
use highwater_io_real::process;
use serde_json::json;

use crate::configs::pair;
use crate::ops::configs::Pair;
use crate::out::Failure;
use crate::reach::Reach;
use crate::{text, time};
use sender::Sender;

#[derive(Args, Debug)]
pub(crate) struct Produce {
    #[command(flatten)]
    pub(crate) reach: Reach,
    /// The topic. It is created if the cluster has auto.create.topics.enable=true.
    topic: String,
    #[command(flatten)]
    input: Input,
    /// Write to this partition. By default a key's hash chooses the partition, as in Kafka's Java producer, and records without a
    /// key are spread over all partitions.
    #[arg(long, short, value_name = "N")]
    partition: Option<i32>,
    /// Ignore the "partition" field of JSON input, to copy into a topic with another partition count.
    #[arg(long)]
    repartition: bool,
    /// Compression codec.
    #[arg(long, short = 'z', value_enum, default_value_t, value_name = "CODEC")]
    compression: Codec,
    /// Acknowledgements to wait for. Only `all` is idempotent: with 1 a retry can duplicate records, and with 0 errors go unnoticed.
    #[arg(long, value_name = "all|1|0", value_parser = acks, default_value = "all", allow_negative_numbers = true)]
    acks: Acks,
    /// Write the whole input in one transaction. It is committed at the end of the input, and aborted on an error or Ctrl-C.
    #[arg(long, value_name = "ID")]
    transactional_id: Option<String>,
    /// How long the transaction may stay open before the coordinator aborts it.
    #[arg(long, value_name = "DURATION", value_parser = time::duration, default_value = "5m", requires = "transactional_id")]
    transaction_timeout: Duration,
    #[command(flatten)]
    schemas: schemas::Schemas,
}

/// The options that turn bytes into records.
#[derive(Args, Clone, Debug)]
struct Input {
    /// Input format.
    #[arg(
        long = "input",
        short = 'i',
        visible_alias = "input-format",
        value_enum,
        default_value_t,
        value_name = "FORMAT"
    )]
    format: InputFormat,
    /// Read this file instead of standard input. Can be repeated.
    #[arg(long, value_name = "FILE")]
    file: Vec<PathBuf>,
    /// Split each line into key and value at the first occurrence of this text. Escapes such as \t work. Blank lines are skipped.
    #[arg(long, short, value_name = "TEXT", value_parser = text::separator)]
    key_separator: Option<Bytes>,
    /// Use this key for every record.
    #[arg(long, value_name = "TEXT", conflicts_with = "key_separator")]
    key: Option<String>,
    /// Add a header to every record. Can be repeated. For headers that differ by record, use --input json.
    #[arg(long, short = 'H', value_name = "NAME=VALUE", value_parser = pair)]
    header: Vec<Pair>,
    /// Write an empty value as null: a tombstone, which deletes its key from a compacted topic.
    #[arg(long, short = 'Z')]
    tombstone: bool,
    /// Write a key or value that equals this text as null. A null value is a tombstone.
    #[arg(long, value_name = "TEXT")]
    null_marker: Option<String>,
    /// Use this timestamp for every record, such as 2026-12-17T09:30:00Z or @1797499800000 [default: the current time].
    #[arg(long, value_name = "TIME", value_parser = timestamp)]
    timestamp: Option<i64>,
    /// Split the input at this text, such as \0, and keep all other bytes. By default a line ends at LF or CRLF.
    #[arg(long, short = 'D', value_name = "TEXT", value_parser = text::separator)]
    delimiter: Option<Bytes>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
enum InputFormat {
    /// Each line is a record.
    #[default]
    #[value(alias = "text")]
    Lines,
    /// JSON objects, as `consume --output json` prints them. Keeps keys, values, headers, timestamps and partitions.
    Json,
    /// Each file, or all of standard input, is one record.
    #[value(alias = "binary")]
    Raw,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
enum Codec {
    #[default]
    None,
    Gzip,
    Snappy,
    Lz4,
    Zstd,
}

impl From<Codec> for Compression {
    fn from(codec: Codec) -> Self {
        match codec {
            Codec::None => Self::None,
            Codec::Gzip => Self::Gzip,
            Codec::Snappy => Self::Snappy,
            Codec::Lz4 => Self::Lz4,
            Codec::Zstd => Self::Zstd,
        }
    }
}

pub(crate) fn acks(text: &str) -> Result<Acks, String> {
    match text {
        "all" | "-1" => Ok(Acks::All),
        "1" => Ok(Acks::Leader),
        "0" => Ok(Acks::None),
        _ => Err("write all, 1 or 0".to_owned()),
    }
}

fn timestamp(text: &str) -> Result<i64, String> {
    match text.parse::<i64>() {
        Ok(_) => time::epoch(text),
        Err(_) => time::instant(text),
    }
}

impl Produce {
    /// Rejects combinations in which an option would have no effect.
    fn check(&self) -> Result<(), Failure> {
        let input = &self.input;
        let problem = if input.format != InputFormat::Lines
            && (input.key_separator.is_some() || input.delimiter.is_some())
        {
            "--key-separator and --delimiter apply only to --input lines"
        } else if [&input.key_separator, &input.delimiter]
            .into_iter()
            .flatten()
            .any(Bytes::is_empty)
        {
            "--key-separator and --delimiter cannot be empty"
        } else if self.transactional_id.is_some() && self.acks != Acks::All {
            "a transaction requires --acks all"
        } else {
            return Ok(());
        };
        Err(Failure::Said(problem.to_owned()))
    }
}

/// Writes the input, and returns the number of records.
pub(crate) async fn send(command: &Produce) -> Result<u64, Failure> {
    command.check()?;
    // Before the topic is created, so that a mistyped file name changes nothing.
    let sources = input::open(&command.input)?;
    let encoders = command
        .schemas
        .encoders(&command.topic, &command.reach)
        .map_err(Failure::Said)?;
    let mut sender = Sender::connect(command).await?;
    let records = input::read(command.input.clone(), sources, encoders)?;
    let sent = match command.transactional_id {
        None => sender.send_all(records).await,
        Some(_) => tokio::select! {
            biased;
            () = process::terminated() => Err("interrupted".to_owned()),
            sent = sender.send_all(records) => sent,
        },
    };
    sender.finish(sent).await
}

pub(crate) async fn produce(command: Produce) -> Result<(), Failure> {
    let (topic, count) = (&command.topic, send(&command).await?);
    let verb = if command.acks == Acks::None {
        "sent without acknowledgement"
    } else {
        "stored"
    };
    let out = &mut command.reach.out();
    out.say(
        &format!("{topic}: {count} records {verb}"),
        &json!({"topic": topic, "records": count}),
    )?;
    out.flush()
}
