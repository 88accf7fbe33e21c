//! `highwater consume`.

mod batches;
pub(crate) mod front;
mod pipe;
mod printer;
mod range;
mod reader;
mod rebalance;
mod share;
mod template;

use bytes::Bytes;
use clap::{Args, ValueEnum};
use highwater_client::{Client, Error, Isolation, When};
use highwater_io_real::process;

use crate::out::Failure;
use crate::position::{POSITION, Position, position};
use crate::reach::Reach;
use crate::schema::{DecodeOptions, Filter};
use crate::text;
use reader::Reader;
use template::Template;

#[derive(Args, Debug)]
pub(crate) struct Consume {
    #[command(flatten)]
    pub(crate) reach: Reach,
    /// The topics to read.
    #[arg(required = true, value_name = "TOPIC", value_delimiter = ',')]
    topics: Vec<String>,
    /// Where to start: an offset, a time such as 2026-12-17T09:30:00Z or @1797499800000, or an age such as 15m. A group's committed
    /// offsets take precedence [default: start].
    #[arg(long, visible_alias = "offset", value_name = POSITION, value_parser = position, allow_hyphen_values = true)]
    from: Option<Position>,
    /// Start at the log start offset. This is the default.
    #[arg(long, conflicts_with = "from")]
    from_beginning: bool,
    /// Start at the last N records of each partition.
    #[arg(long, visible_alias = "tail", value_name = "N", conflicts_with_all = ["from", "from_beginning", "group"])]
    last: Option<usize>,
    /// Stop before this offset or time in each partition.
    #[arg(long, visible_alias = "to", value_name = POSITION, value_parser = position, allow_hyphen_values = true)]
    until: Option<Position>,
    /// Read only these partitions, such as 0,1.
    #[arg(
        long,
        short,
        alias = "partitions",
        value_name = "N",
        value_delimiter = ',',
        conflicts_with = "group"
    )]
    partition: Vec<i32>,
    /// Stop after this many records.
    #[arg(long, short = 'n', visible_alias = "max-messages", value_name = "N")]
    count: Option<u64>,
    /// Wait for new records until Ctrl-C. By default the command stops at the current end of the log.
    #[arg(long, short)]
    follow: bool,
    /// Join this consumer group, and commit offsets. A record in a pipe is committed once the reader has taken it.
    #[arg(long, short, value_name = "NAME")]
    group: Option<String>,
    /// Join this share group, and accept each record once it is printed, or taken from the pipe. The group's configs decide where it starts and its isolation
    /// level. Without --follow, stop when the group has nothing more to deliver now.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["group", "from", "from_beginning", "last", "until", "partition", "isolation_level"])]
    share: Option<String>,
    /// Whether to read the records of open and aborted transactions.
    #[arg(
        long,
        visible_alias = "isolation",
        value_enum,
        default_value_t,
        value_name = "LEVEL",
        ignore_case = true
    )]
    isolation_level: IsolationLevel,
    /// Print the key and this text before each value. Escapes such as \t work.
    #[arg(long, short, value_name = "TEXT", value_parser = text::separator)]
    key_separator: Option<Bytes>,
    /// Print each record with a format string, such as '%p:%o %k=%v\n'. Fields: %t topic, %p partition, %o offset, %k key, %v or %s
    /// value, %K key length, %V or %S value length, %h headers, %T or %d timestamp in milliseconds, %D timestamp as a date, %% a
    /// percent sign.
    #[arg(long, value_name = "TEXT", value_parser = Template::parse, conflicts_with = "key_separator")]
    format: Option<Template>,
    /// Print this text for a null key or value. By default a tombstone looks like an empty value.
    #[arg(long, value_name = "TEXT")]
    null_marker: Option<String>,
    /// Print only records whose JSON meets this condition, such as 'customer.id = 7' or '@key != a'. The operators are = != < <= > >=.
    /// Can be repeated.
    #[arg(long = "where", visible_alias = "filter", value_name = "CONDITION", value_parser = Filter::parse, conflicts_with_all = ["group", "share"])]
    filters: Vec<Filter>,
    #[command(flatten)]
    schemas: DecodeOptions,
    #[arg(skip)]
    pub(crate) front: Option<front::Front>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, ValueEnum)]
enum IsolationLevel {
    /// Read up to the last stable offset (LSO), and skip aborted transactions.
    #[default]
    #[value(name = "read_committed", alias = "read-committed")]
    ReadCommitted,
    /// Read every record up to the high watermark.
    #[value(name = "read_uncommitted", alias = "read-uncommitted")]
    ReadUncommitted,
}

impl Consume {
    fn isolation(&self) -> Isolation {
        match self.isolation_level {
            IsolationLevel::ReadCommitted => Isolation::ReadCommitted,
            IsolationLevel::ReadUncommitted => Isolation::ReadUncommitted,
        }
    }

    /// Returns the end of what the isolation level allows to read.
    fn readable_end(&self) -> When {
        match self.isolation_level {
            IsolationLevel::ReadCommitted => When::Stable,
            IsolationLevel::ReadUncommitted => When::End,
        }
    }
}

/// Returns at the second signal. The first makes the command finish.
async fn interrupted() {
    process::terminated().await;
    pipe::stop_waiting_soon();
    process::terminated_again().await;
}

/// Fails if the group's coordinator cannot be reached, because a join would keep trying for minutes.
async fn reach_coordinator(client: &mut Client, group: &str) -> Result<(), Error> {
    match client.committed(group).await {
        Err(error @ Error::Unreachable { .. }) => Err(error),
        _ => Ok(()),
    }
}

/// A closed output is no error, and must not hide a failure of the last commit.
fn unless_closed(read: Result<(), Failure>) -> Result<(), Failure> {
    match read {
        Err(Failure::Closed) => Ok(()),
        other => other,
    }
}

pub(crate) async fn consume(mut command: Consume) -> Result<(), Failure> {
    command.topics.sort();
    command.topics.dedup();
    run(&command).await
}

/// The topics must be distinct.
pub(crate) async fn run(command: &Consume) -> Result<(), Failure> {
    if command.topics.iter().any(|topic| topic.contains('%')) {
        return Err(Failure::Said("a topic name cannot contain '%'; -f means --follow, and a format string needs --format".to_owned()));
    }
    if let Some(group) = &command.share {
        return share::consume(command, group).await;
    }
    let mut reader = Reader::new(command)?;
    let work = async {
        let read = reader.run().await;
        reader.printer.warn_of_unseen_fields();
        let closed = reader.close().await;
        unless_closed(read).and(closed)
    };
    let why = match command.group {
        Some(_) => {
            "interrupted before offsets were committed; the group will read the last records again"
        }
        None => "interrupted before the last records were printed",
    };
    tokio::select! {
        biased;
        () = interrupted() => Err(Failure::Said(why.to_owned())),
        done = work => done,
    }
}
