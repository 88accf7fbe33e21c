//! `highwater perf consume`.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use futures_util::future::try_join_all;
use highwater_client::{Client, When};
use highwater_core::Offset;
use highwater_core::records::Header;
use highwater_io_real::{clock, process};

use super::stats::{Cpu, Throughput, show_progress};
use super::up_to;
use crate::out::Failure;
use crate::reach::Reach;

/// The fetch's `max_wait_ms`. It applies only if a leader has nothing to return.
const MAX_WAIT: Duration = Duration::from_millis(500);

#[derive(Args, Debug)]
pub(super) struct Options {
    /// The topic.
    topic: String,
    /// Connections to each leader, with one fetch in flight on each. The partitions are divided among them.
    #[arg(long, value_name = "N", value_parser = up_to::<1000>, default_value = "1")]
    connections: u64,
}

/// Records and bytes.
type Totals = Cell<(u64, u64)>;

pub(super) async fn consume(reach: &Reach, options: &Options) -> Result<(), Failure> {
    // Raises the limit on open files, for many connections.
    process::descriptors();
    let (topic, totals) = (&options.topic, Totals::default());
    let partitions = reach.client()?.partitions(topic, &[]).await?;
    let mut readers = Vec::new();
    for first in 0..partitions.len().min(options.connections as usize) {
        let share = partitions[first..]
            .iter()
            .step_by(options.connections as usize);
        let share: Vec<i32> = share.copied().collect();
        // These requests also open the connections before the clock starts.
        let mut client = reach.client()?;
        let starts = client.offsets(topic, &share, When::Start).await?;
        let ends = client.offsets(topic, &share, When::Stable).await?;
        readers.push(read(
            client,
            topic,
            (starts, ends),
            reach.timeout(),
            &totals,
        ));
    }
    let (start, cpu) = (clock::mono(), Cpu::start());
    tokio::select! {
        biased;
        () = process::terminated() => {}
        () = show_progress(|| (totals.get().0, totals.get().1, String::new())) => {}
        read = try_join_all(readers) => drop(read?),
    }
    let ((records, bytes), time) = (totals.get(), clock::mono() - start);
    let (text, summary) = Throughput {
        records,
        bytes,
        time,
    }
    .summary(topic, "fetched", &cpu);
    let mut out = reach.out();
    out.say(&text, &summary)?;
    out.flush()
}

async fn read(
    mut client: Client,
    topic: &str,
    (mut positions, ends): (BTreeMap<i32, Offset>, BTreeMap<i32, Offset>),
    timeout: Duration,
    totals: &Totals,
) -> Result<(), Failure> {
    let mut advanced_at = clock::mono();
    loop {
        positions.retain(|partition, position| *position < ends[partition]);
        let Some((partition, position)) = positions.first_key_value() else {
            return Ok(());
        };
        if clock::mono() - advanced_at > timeout {
            return Err(Failure::Said(format!(
                "{topic}-{partition}: no readable batch at offset {position}: the log may have been truncated, or have an old format"
            )));
        }
        for fetched in client.fetch(topic, &positions, MAX_WAIT).await? {
            let Some(position) = positions.get_mut(&fetched.partition) else {
                continue;
            };
            let mut rest = &fetched.batches[..];
            // The last batch may be incomplete. The next fetch returns all of it.
            while let Some(header) = Header::parse(rest)
                && header.magic == 2
                && header.base_offset < ends[&fetched.partition]
                && let Some(after) = rest.get(header.len as usize..)
            {
                let count = if header.is_control() {
                    0
                } else {
                    header.count.max(0)
                };
                totals.update(|(records, bytes)| {
                    (records + count as u64, bytes + u64::from(header.len))
                });
                (*position, rest, advanced_at) = (header.end_offset(), after, clock::mono());
            }
        }
    }
}
