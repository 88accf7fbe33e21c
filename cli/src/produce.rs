//! `highwater produce`.

use std::collections::BTreeMap;
use std::io::{BufRead, IsTerminal};

use bytes::Bytes;
use clap::{Args, ValueEnum};
use highwater_batches::{Header, Record};
use highwater_client::{Client, Producer};
use highwater_core::records::Compression;
use serde_json::json;
use tokio::sync::mpsc;

use crate::configs::{Pair, pair};
use crate::out::Failure;
use crate::reach::Reach;
use crate::text::now;

/// Bytes of lines that go out together, at most, unless a single one is longer. Well below `message.max.bytes`.
const TOGETHER: usize = 512 << 10;

/// What a record takes beside its line, roughly.
const OVERHEAD: usize = 32;

/// Lines that are read ahead.
const AHEAD: usize = 10_000;

#[derive(Args, Debug)]
pub(crate) struct Produce {
    #[command(flatten)]
    reach: Reach,
    /// The topic; it is created if the cluster does that by itself.
    topic: String,
    /// What stands between key and value in a line; without it there are no keys.
    #[arg(long, short, value_name = "TEXT")]
    key_separator: Option<String>,
    /// A header for every record.
    #[arg(long, short = 'H', value_name = "NAME=VALUE", value_parser = pair)]
    header: Vec<Pair>,
    /// The partition. Without it keys decide, as they do for Kafka's Java clients; records without a key take turns.
    #[arg(long, short, value_name = "N")]
    partition: Option<i32>,
    /// How records are compressed.
    #[arg(long, short = 'z', value_enum, default_value_t)]
    compression: Codec,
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

/// What is on its way.
struct Lane<'a> {
    command: &'a Produce,
    client: Client,
    producer: Producer,
    partitions: Vec<i32>,
    /// Where the next records without a key go.
    turn: usize,
    stored: u64,
}

pub(crate) async fn produce(command: Produce) -> Result<(), Failure> {
    let mut client = command.reach.client()?;
    // The topic first: who is older than a topic is asked more questions by its brokers.
    client.topic(&command.topic, true).await?;
    let chosen: Vec<i32> = command.partition.into_iter().collect();
    let partitions = client.partitions(&command.topic, &chosen).await?;
    let producer = client.producer().await?;
    if std::io::stdin().is_terminal() {
        eprintln!("each line is a record; Ctrl-D ends");
    }
    let mut lane = Lane {
        command: &command,
        client,
        // Many that write a line each are to fill all partitions.
        turn: usize::try_from(producer.id()).unwrap_or_default(),
        producer,
        partitions,
        stored: 0,
    };
    let mut lines = lines();
    let mut next = lines.recv().await;
    while let Some(first) = next.take() {
        let mut together = vec![first?];
        let mut bytes = together[0].len();
        // What has arrived meanwhile goes with it; nothing is waited for.
        while let Ok(line) = lines.try_recv() {
            bytes += OVERHEAD + line.as_ref().map_or(0, Bytes::len);
            if bytes > TOGETHER {
                next = Some(line);
                break;
            }
            together.push(line?);
        }
        lane.send(&together).await?;
        if next.is_none() {
            next = lines.recv().await;
        }
    }
    let (topic, stored) = (&command.topic, lane.stored);
    let out = &mut command.reach.out();
    out.say(
        &format!("{topic}: {stored} records stored"),
        &json!({"topic": topic, "records": stored}),
    )?;
    out.flush()
}

/// The lines of standard input, read by a thread of their own: it may wait for a person.
fn lines() -> mpsc::Receiver<Result<Bytes, Failure>> {
    let (to, lines) = mpsc::channel(AHEAD);
    std::thread::spawn(move || {
        let mut input = std::io::stdin().lock();
        loop {
            let mut line = Vec::new();
            let read = match input.read_until(b'\n', &mut line) {
                Ok(0) => return,
                Ok(_) => {
                    line.pop_if(|last| *last == b'\n');
                    Ok(line.into())
                }
                Err(error) => Err(Failure::Said(format!("standard input: {error}"))),
            };
            let ends = read.is_err();
            if to.blocking_send(read).is_err() || ends {
                return;
            }
        }
    });
    lines
}

impl Lane<'_> {
    async fn send(&mut self, lines: &[Bytes]) -> Result<(), Failure> {
        let mut batches: BTreeMap<i32, Vec<Record>> = BTreeMap::new();
        let time = now();
        for line in lines {
            let record = self.record(line, time)?;
            let count = self.partitions.len();
            let at = match &record.key {
                Some(key) => (murmur2(key) & 0x7fff_ffff) as usize % count,
                None => self.turn % count,
            };
            batches.entry(self.partitions[at]).or_default().push(record);
        }
        self.turn = self.turn.wrapping_add(1);
        let codec = self.command.compression.into();
        for (partition, records) in batches {
            let at = (self.command.topic.as_str(), partition);
            let stored = self
                .client
                .produce(&mut self.producer, at, &records, codec)
                .await;
            if let Err(error) = stored {
                return Err(Failure::Said(format!(
                    "{error}; {} records were stored before, and the next {} were not acknowledged",
                    self.stored,
                    records.len()
                )));
            }
            self.stored += records.len() as u64;
        }
        Ok(())
    }

    fn record(&self, line: &Bytes, timestamp: i64) -> Result<Record, Failure> {
        let (key, value) = match &self.command.key_separator {
            None => (None, line.clone()),
            Some(separator) => {
                let (key, value) = split(line, separator.as_bytes()).ok_or_else(|| {
                    let line = String::from_utf8_lossy(line);
                    let stored = self.stored;
                    Failure::Said(format!(
                        "no '{separator}' in the line '{line}'; {stored} records were stored before"
                    ))
                })?;
                (Some(key), value)
            }
        };
        let headers = self.command.header.iter().map(|(name, value)| Header {
            name: name.clone().into(),
            value: Some(value.clone().into()),
        });
        Ok(Record {
            offset: 0,
            timestamp,
            key,
            value: Some(value),
            headers: headers.collect(),
        })
    }
}

/// What stands before and after the first separator.
fn split(line: &Bytes, separator: &[u8]) -> Option<(Bytes, Bytes)> {
    if separator.is_empty() {
        return None;
    }
    let at = line
        .windows(separator.len())
        .position(|window| window == separator)?;
    Some((line.slice(..at), line.slice(at + separator.len()..)))
}

/// The hash by which Kafka's Java clients choose a key's partition: MurmurHash2, with their seed.
fn murmur2(key: &[u8]) -> u32 {
    const M: u32 = 0x5bd1_e995;
    let mut hash = 0x9747_b28c ^ key.len() as u32;
    let (chunks, rest) = key.as_chunks::<4>();
    for chunk in chunks {
        let mut k = u32::from_le_bytes(*chunk).wrapping_mul(M);
        k ^= k >> 24;
        hash = hash.wrapping_mul(M) ^ k.wrapping_mul(M);
    }
    if !rest.is_empty() {
        for (at, byte) in rest.iter().enumerate() {
            hash ^= u32::from(*byte) << (8 * at);
        }
        hash = hash.wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    hash ^ (hash >> 15)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_hash_as_for_kafkas_java_clients() {
        // From UtilsTest.testMurmur2 of Kafka.
        for (key, hash) in [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a-little-bit-long-string", -985_981_536),
            ("a-little-bit-longer-string", -1_486_304_829),
            (
                "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8",
                -58_897_971,
            ),
            ("abc", 479_470_107),
        ] {
            assert_eq!(murmur2(key.as_bytes()) as i32, hash, "{key}");
        }
    }

    #[test]
    fn lines_are_split_at_the_first_separator() {
        let split = |line: &'static str, by: &str| split(&line.into(), by.as_bytes());
        assert_eq!(split("k::v::w", "::"), Some(("k".into(), "v::w".into())));
        assert_eq!(split(":v", ":"), Some(("".into(), "v".into())));
        assert_eq!(split("k", ":"), None);
    }
}
