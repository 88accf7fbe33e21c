//! A read_committed consumer of the keyed topic.

use std::time::Duration;

use highwater_batches::Committed;
use highwater_core::invariant::history::Violation;
use highwater_core::wire::Records;
use highwater_core::{ErrorCode, Offset};
use highwater_io_sim::clock;

use super::history::{Scan, rows};
use super::{NAME, Table, find_leader};
use crate::client::Client;
use crate::draw;
use crate::events::{self, Kind};
use crate::workload::{Signal, batches};

/// How long after the last write every transaction must have ended.
const ENDS: Duration = Duration::from_secs(30);

/// Reads from random offsets until `drain`, then reads the whole topic, and checks all reads.
pub(crate) async fn read(mut client: Client, table: Table, drain: Signal) {
    let mut scans = Vec::new();
    while !drain.is_told() {
        clock::sleep(draw::ms(100..1_500)).await;
        // Half of the reads begin near the end, which is rarely trimmed.
        let end = table.history().acked_end();
        let from = end - draw::skewed(end as u64) as Offset;
        let (scan, _) = scan(&mut client, from, 3).await;
        if scan.offsets.start > 0 && !scan.rows.is_empty() {
            events::cover(Kind::TableReadFromMiddle);
        }
        scans.push(scan);
    }
    let checked = read_table(&mut client, &table).await.and_then(|last| {
        scans.push(last);
        check(&table, &scans)
    });
    if let Err(Violation { property, what }) = checked {
        client.world.violate(property, what);
    }
}

fn check(table: &Table, scans: &[Scan]) -> Result<(), Violation> {
    for scan in scans {
        let compacted = table.history().check_scan(scan)?;
        if compacted.values > 0 {
            events::cover(Kind::TableValueCompacted);
        }
        if compacted.tombstones > 0 {
            events::cover(Kind::TableTombstoneCompacted);
        }
    }
    Ok(())
}

/// Reads the whole topic until that gives the right table. One read is not enough: it can see a value, and then miss its
/// tombstone because compaction removes both meanwhile.
async fn read_table(client: &mut Client, table: &Table) -> Result<Scan, Violation> {
    let deadline = clock::mono() + ENDS;
    loop {
        let (scan, is_complete) = scan(client, 0, usize::MAX).await;
        client.world.got_on();
        let checked = if is_complete {
            table.history().log_start = scan.offsets.start;
            table.history().check_table(scan.offsets.start, &scan.rows)
        } else {
            let what = format!("a read of the table ends at {}", scan.offsets.end);
            Err(Violation {
                property: "hanging-transaction",
                what,
            })
        };
        if checked.is_ok() || clock::mono() > deadline {
            return checked.map(|()| scan);
        }
        clock::sleep(Duration::from_millis(500)).await;
    }
}

/// Reads from `from`, or from the log start if that is later, with at most `fetches` fetches. Also returns whether the
/// read reached the high watermark.
async fn scan(client: &mut Client, from: Offset, fetches: usize) -> (Scan, bool) {
    let mut scan = Scan {
        offsets: from..from,
        ..Scan::default()
    };
    let Some(leader) = find_leader(client).await else {
        return (scan, false);
    };
    if let Ok(Ok(start)) = client.log_start(&leader, &NAME, 0).await {
        scan.offsets = start.max(from)..start.max(from);
    }
    for _ in 0..fetches {
        let next = scan.offsets.end;
        let fetched = client.read_committed(&leader, (&NAME, 0), next).await;
        let Some(data) = fetched
            .ok()
            .filter(|data| data.error_code == ErrorCode::None.code())
        else {
            break;
        };
        let aborted = data.aborted_transactions.into_iter().flatten();
        let mut committed = Committed::new(
            aborted
                .map(|one| (one.producer_id, one.first_offset))
                .collect(),
        );
        if let Some(Records::Inline(bytes)) = data.records {
            for batch in batches::split(bytes).expect("the leader sends intact batches") {
                if committed.shows(&batch) {
                    scan.rows.append(&mut rows(&batch).split_off(&next));
                }
                scan.offsets.end = batch.header().end_offset().max(next);
            }
        }
        if scan.offsets.end == next || scan.offsets.end >= data.high_watermark {
            let is_complete = scan.offsets.end >= data.high_watermark;
            return (scan, is_complete);
        }
    }
    (scan, false)
}
