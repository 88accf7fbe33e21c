//! `highwater cluster moves`: lists, cancels and waits for reassignments.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use clap::Args;
use highwater_client::{Client, Topic};
use serde_json::json;

use crate::ops::moves::{Move, Order, list, submit};
use crate::ops::stalls::{Stalls, WINDOW};
use crate::ops::topics;
use crate::out::{Failure, Out, escape, to_rows};
use crate::units;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// How often progress is printed if stderr is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

/// The controller adds default replicas in batches, and starts each after a heartbeat of every broker, which takes 100 ms by default.
const BATCH_GAP: Duration = Duration::from_secs(1);

const BAR_WIDTH: usize = 20;

#[derive(Args, Debug)]
pub(super) struct Moves {
    /// Show progress until no reassignment is left.
    #[arg(long)]
    wait: bool,
    /// Cancel them all. Each partition returns to the replicas that it had.
    #[arg(long, conflicts_with = "wait")]
    cancel: bool,
}

pub(super) async fn run(
    client: &mut Client,
    out: &mut Out,
    command: &Moves,
) -> Result<(), Failure> {
    if command.wait {
        wait(client, &[]).await?;
    }
    let topics = topics::every(client).await?;
    let mut moves = list(client, &topics).await?;
    if !command.cancel && moves.iter().any(|one| one.is_progress_unknown) {
        let (mut stalls, began) = (Stalls::default(), Instant::now());
        stalls.explain(&mut moves, Duration::ZERO);
        highwater_client::sleep(WINDOW).await;
        let topics = topics::every(client).await?;
        moves = list(client, &topics).await?;
        stalls.explain(&mut moves, began.elapsed());
    }
    if command.cancel {
        submit(
            client,
            &Vec::from_iter(
                moves
                    .iter()
                    .map(|one| (one.topic.clone(), one.partition, None)),
            ),
        )
        .await?;
        out.say(
            &format!("cancelled {} reassignments", moves.len()),
            &json!({"cancelled": moves.len()}),
        )?;
        if !moves.is_empty() && !out.is_json() {
            out.line("a broker that was being decommissioned stays cordoned until: highwater configs unset broker ID cordoned.log.dirs")?;
        }
    } else if moves.is_empty() {
        out.say("no reassignment is in progress", &json!([]))?;
    } else {
        let columns = [
            "topic",
            "partition",
            "replicas",
            "adding",
            "removing",
            "bytes_left",
            "stuck",
        ];
        let mut rows = to_rows(&moves);
        for (one, row) in moves.iter().zip(&mut rows) {
            if one.is_size_unknown && !out.is_json() {
                row["bytes_left"] = "unknown".into();
            }
            if one.is_progress_unknown && !out.is_json() {
                row["stuck"] = "unknown".into();
            }
        }
        out.rows(&columns, &rows)?;
    }
    out.flush()
}

/// Shows progress on stderr until no reassignment is left. Fails if a partition of `orders` ends up with other replicas.
pub(super) async fn wait(client: &mut Client, orders: &[Order]) -> Result<(), Failure> {
    let is_terminal = std::io::stderr().is_terminal();
    let (mut most_bytes, mut printed, mut idle_since) = (0, None::<Instant>, Instant::now());
    let (mut stalls, began) = (Stalls::default(), Instant::now());
    loop {
        let topics = topics::every(client).await?;
        let mut moves = list(client, &topics).await?;
        stalls.explain(&mut moves, began.elapsed());
        if moves.is_empty() {
            let undone = orders.iter().find(|order| !is_done(&topics, order));
            if undone.is_none() && (!orders.is_empty() || idle_since.elapsed() >= BATCH_GAP) {
                break;
            }
            // The broker's metadata can lag behind the controller's for a moment.
            if let Some((topic, number, _)) = undone.filter(|_| idle_since.elapsed() > LOG_INTERVAL)
            {
                return Err(Failure::Said(format!(
                    "{topic}-{number} did not get its planned replicas: its reassignment was cancelled or changed"
                )));
            }
        } else {
            idle_since = Instant::now();
            most_bytes = most_bytes.max(moves.iter().map(|one| one.bytes_left).sum());
            if is_terminal {
                eprint!("\r\x1b[K{}", progress(&moves, most_bytes));
                printed = Some(Instant::now());
            } else if printed.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
                eprintln!("{}", progress(&moves, most_bytes));
                printed = Some(Instant::now());
            }
        }
        highwater_client::sleep(POLL_INTERVAL).await;
    }
    if is_terminal && printed.is_some() {
        eprint!("\r\x1b[K");
    }
    Ok(())
}

/// A partition whose topic was deleted counts as done.
fn is_done(topics: &[Topic], (name, number, target): &Order) -> bool {
    let topic = topics
        .binary_search_by(|topic| topics::name(topic).cmp(name))
        .ok()
        .map(|index| &topics[index]);
    let partition = topic.and_then(|topic| topic.partitions.get(*number as usize));
    partition.is_none_or(|partition| Some(&partition.replica_nodes) == target.as_ref())
}

fn progress(moves: &[Move], most_bytes: u64) -> String {
    let left: u64 = moves.iter().map(|one| one.bytes_left).sum();
    let done = (BAR_WIDTH as u128 * u128::from(most_bytes - left) / u128::from(most_bytes.max(1)))
        as usize;
    let mut line = format!(
        "[{:<BAR_WIDTH$}] {} partitions, {} left",
        "#".repeat(done),
        moves.len(),
        units::bytes(left.into())
    );
    if moves.iter().any(|one| one.is_size_unknown) {
        line = format!("{} partitions, an unknown size left", moves.len());
    }
    if let Some((one, why)) = moves
        .iter()
        .find_map(|one| Some((one, one.stuck.as_ref()?)))
    {
        line += &format!("; {}-{} is stuck: {why}", escape(&one.topic), one.partition);
    }
    line
}
