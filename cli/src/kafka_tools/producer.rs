//! `kafka-console-producer`.

use clap::Parser;

use super::properties::{self, Properties};
use super::{Connection, TIMEOUT_SECONDS};
use crate::configs::pair;
use crate::ops::configs::Pair;
use crate::out::{Failure, Out};
use crate::produce::{self, Produce};

/// Write each line of standard input to a topic.
#[derive(Parser, Debug)]
#[command(mut_arg("command_config", |option| option.alias("producer.config")))]
pub(super) struct Options {
    #[command(flatten)]
    connection: Connection,
    /// The topic.
    #[arg(long)]
    topic: String,
    /// parse.key, key.separator or null.marker. Can be repeated.
    #[arg(long, visible_alias = "reader-property", value_name = "NAME=VALUE", value_parser = pair)]
    property: Vec<Pair>,
    /// A setting of the client: acks, compression.type, client.id, or one for security. Can be repeated.
    #[arg(long, visible_alias = "command-property", value_name = "NAME=VALUE", value_parser = pair)]
    producer_property: Vec<Pair>,
    /// The acknowledgements to wait for.
    #[arg(long, value_name = "all|1|0", allow_negative_numbers = true)]
    request_required_acks: Option<String>,
    /// The compression codec. Without a value, gzip.
    #[arg(long, value_name = "CODEC", num_args = 0..=1, default_missing_value = "gzip")]
    compression_codec: Option<String>,
    /// No effect: records are always written in order, and an error always fails the command.
    #[arg(long = "sync")]
    _sync: bool,
    /// No effect.
    #[arg(long = "batch-size", value_name = "BYTES")]
    _batch_size: Option<u32>,
    /// No effect: a line is sent at once.
    #[arg(long = "timeout", value_name = "MS")]
    _linger: Option<u32>,
}

pub(super) async fn produce(options: Options, _: &mut Out) -> Result<(), Failure> {
    let config = properties::of_client(
        &options.connection,
        options.producer_property,
        &["acks", "compression.type"],
    )?;
    let mut reader = Properties::new(options.property);
    // Kafka takes the separator literally.
    let separator = reader.take_or("key.separator", "\t").replace('\\', r"\\");
    let (has_key, null) = (
        reader.take_flag("parse.key", false),
        reader.take("null.marker"),
    );
    reader.finish("produce")?;
    let flags = [
        ("key-separator", has_key.then_some(&*separator)),
        ("null-marker", null.as_deref()),
        (
            "acks",
            options
                .request_required_acks
                .as_deref()
                .or_else(|| config.get("acks")),
        ),
        (
            "compression",
            options
                .compression_codec
                .as_deref()
                .or_else(|| config.get("compression.type")),
        ),
    ];
    let words = super::words(flags, [options.topic]);
    let mut command: Produce = options.connection.arguments(TIMEOUT_SECONDS, &words)?;
    command.reach.set_command_config(config);
    produce::send(&command).await.map(drop)
}
