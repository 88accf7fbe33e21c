//! `highwater perf`: a load generator that needs little CPU itself.

mod consume;
mod lane;
mod produce;
mod router;
mod run;
mod schedule;
mod stats;
mod timer;

use clap::{Args, Subcommand};

use crate::out::Failure;
use crate::reach::Reach;
use crate::units;

#[derive(Args, Debug)]
pub(crate) struct Perf {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Write generated records to a topic, and print throughput and latency percentiles.
    ///
    /// Encodes one batch and replays it to each partition's leader, from one thread. The records have random values, no keys, and the
    /// timestamp of the start. They are not compressed or idempotent, and they stay in the topic.
    ///
    /// With --rate, batches follow a fixed schedule. `latency` runs from a batch's scheduled time to its acknowledgement, so a stall
    /// counts against every batch that it delays. It is the sum of `send_delay`, until the write begins, and `round_trip`. The send
    /// delay includes waits for --in-flight or for a leader, and the generator's own wake-up time, which is a fraction of a
    /// millisecond unless its machine is busy. Without --rate there is no schedule, and only `round_trip` is reported.
    ///
    /// A failed batch is counted by error code and is not sent again. After a retriable error the run continues with the partition's
    /// current leader. Any other error ends the run, as does Ctrl-C. The exit status is 1 if a batch failed, or if the schedule is
    /// still incomplete --timeout after its end.
    Produce(produce::Options),
    /// Read a topic from its start to its current end, and print the throughput.
    ///
    /// Counts records from batch headers, without decompressing or decoding them. The count includes aborted records, and reading
    /// stops at the first open transaction. Joins no group.
    Consume(consume::Options),
}

pub(crate) async fn perf(perf: Perf) -> Result<(), Failure> {
    match perf.command {
        Command::Produce(options) => produce::produce(&perf.reach, options).await,
        Command::Consume(options) => consume::consume(&perf.reach, &options).await,
    }
}

/// Parses a count from 1 to `MAX`.
fn up_to<const MAX: u64>(text: &str) -> Result<u64, String> {
    match units::count(text)? {
        count if (1..=MAX).contains(&count) => Ok(count),
        _ => Err(format!("must be from 1 to {MAX}")),
    }
}
