//! A keyed topic where features meet: transactions, compaction, tombstones, retention and DeleteRecords.
//!
//! Several producers share its one partition. A read_committed consumer reads it from random offsets, and an
//! administrator trims it and changes its cleanup policy. `history` checks what the consumer reads, and `replicas`
//! checks every replica at the end.

mod history;
mod reader;
mod replicas;
mod writer;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater_core::wire::Str;
use highwater_io_sim::clock;

use history::History;
pub(crate) use reader::read;
pub(crate) use replicas::check_replicas;
pub(crate) use writer::Writer;

use super::Signal;
use crate::client::Client;
use crate::draw;
use crate::events::{self, Kind};
use crate::world::TABLE;

const NAME: Str = Str::from_static(TABLE);
const POLICIES: [&str; 3] = ["compact", "compact,delete", "delete"];

/// What a seed does with the keyed topic.
#[derive(Clone, Debug)]
pub(crate) struct TablePlan {
    pub(crate) writers: u64,
    /// The first `cleanup.policy`.
    policy: &'static str,
    changes_policy: bool,
    retention_bytes: &'static str,
    /// Whether the administrator calls DeleteRecords.
    trims: bool,
    /// A quiet partition has one producer, which sends one record at a time and pauses after an error. It is trimmed to
    /// its end, so that a follower's log can end exactly at the leader's log start.
    pub(crate) is_quiet: bool,
}

impl TablePlan {
    pub(crate) fn draw() -> Self {
        let is_quiet = draw::percent(50);
        Self {
            writers: if is_quiet { 1 } else { draw::within(1..4) },
            policy: if is_quiet {
                draw::pick(&POLICIES[1..])
            } else {
                draw::pick(&[POLICIES[0], POLICIES[0], POLICIES[1], POLICIES[2]])
            },
            changes_policy: !is_quiet && draw::percent(30),
            retention_bytes: draw::pick(&["-1", "-1", "-1", "4000"]),
            trims: is_quiet || draw::percent(30),
            is_quiet,
        }
    }
}

/// The history that all clients of the keyed topic share.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table(Arc<Mutex<History>>);

impl Table {
    fn history(&self) -> MutexGuard<'_, History> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the address of the partition's leader, as a random node reports it after a backoff.
async fn find_leader(client: &mut Client) -> Option<String> {
    clock::sleep(draw::ms(1..100)).await;
    client.describe(&NAME).await.ok()??.leaders.pop()?
}

/// Creates the topic. Then trims it and changes its policy until `finish`.
pub(crate) async fn administer(
    mut client: Client,
    table: Table,
    (plan, replication_factor): (TablePlan, i16),
    finish: Signal,
) {
    while find_leader(&mut client).await.is_none() {
        let _ = client.create(&NAME, 1, replication_factor).await;
    }
    set(&mut client, "retention.bytes", plan.retention_bytes).await;
    set_policy(&mut client, &table, plan.policy).await;
    while !finish.is_told() {
        clock::sleep(draw::ms(100..if plan.is_quiet { 400 } else { 3_000 })).await;
        if plan.changes_policy {
            set_policy(&mut client, &table, draw::pick(&POLICIES)).await;
            events::cover(Kind::TablePolicyChanged);
        }
        if plan.trims
            && let Some(leader) = find_leader(&mut client).await
        {
            // -1 stands for the high watermark, which may lie within an open transaction.
            let end = table.history().acked_end();
            let offset = if plan.is_quiet {
                -1
            } else {
                draw::below(end as u64) as i64
            };
            if let Ok((0, 1..)) = client.delete_below(&leader, &NAME, 0, offset).await {
                events::cover(Kind::TableTrimmed);
            }
        }
    }
}

async fn set_policy(client: &mut Client, table: &Table, policy: &'static str) {
    table.history().may_be_compacted |= policy.contains("compact");
    set(client, "cleanup.policy", policy).await;
}

async fn set(client: &mut Client, key: &'static str, value: &'static str) {
    while !matches!(
        client.configure(NAME, key.into(), value.into()).await,
        Ok(true)
    ) {
        find_leader(client).await;
    }
}
