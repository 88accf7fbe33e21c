//! Checks that every replica of the keyed topic would serve the right table if it became leader.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::Path;

use bytes::Bytes;
use highwater_core::invariant::history::Violation;
use highwater_core::records::Marker;
use madsim::runtime::Handle;

use super::Table;
use super::history::{Rows, rows};
use crate::cluster::{DATA, Machine};
use crate::workload::batches;
use crate::world::{TABLE, World};
use crate::{copies, inside, rest};

/// Reports a replica that keeps a transaction open, or whose files give a wrong table. Retries for a while, because
/// followers lag and compaction replaces files.
pub(crate) async fn check_replicas(world: &World, table: &Table, nodes: &[&Machine]) {
    let property = Cell::new("");
    let checked = rest::comes_about(async || {
        for node in nodes {
            check(table, node).await.map_err(|violation| {
                property.set(violation.property);
                format!("broker {}: {}", node.broker, violation.what)
            })?;
        }
        Ok(())
    });
    if let Err(what) = checked.await {
        world.violate(property.get(), what);
    }
}

async fn check(table: &Table, node: &Machine) -> Result<(), Violation> {
    let hanging = |what| Violation {
        property: "hanging-transaction",
        what,
    };
    let cores = inside::look(&[node]).await.map_err(hanging)?;
    let Some(replica) = cores[0]
        .partitions()
        .find(|replica| *replica.topic == *TABLE)
    else {
        return Ok(());
    };
    let (lso, hw) = (replica.stable(), replica.hw());
    // The LSO is never below the log start, so it does not show a transaction whose records are all deleted.
    let log = replica.log();
    if lso < hw || log.is_none_or(|log| log.transactions.stable(hw) < hw) {
        return Err(hanging(format!(
            "a transaction stays open: LSO {lso}, high watermark {hw}"
        )));
    }
    let directory = Path::new(DATA).join(replica.folder());
    let machine = Handle::current()
        .get_node(node.id())
        .expect("the node runs");
    let files = machine.spawn(async move { copies::segments(&directory).await });
    let (first, bytes) = files.await.expect("the node runs");
    let history = table.history();
    let start = history.log_start.max(first);
    let rows = committed_rows(bytes)
        .map_err(|what| Violation {
            property: "corrupt-batch",
            what,
        })?
        .split_off(&start);
    history.check_table(start, &rows)
}

/// Returns the rows that a read_committed consumer gets from a log. The next marker of a producer decides its rows.
fn committed_rows(log: Bytes) -> Result<Rows, String> {
    let mut committed = Rows::new();
    let mut open: BTreeMap<i64, Rows> = BTreeMap::new();
    for batch in batches::split(log)? {
        let header = batch.header();
        if let Some(marker) = Marker::of(&batch) {
            let decided = open.remove(&header.producer_id);
            committed.extend(decided.filter(|_| marker.committed).unwrap_or_default());
        } else if header.is_transactional() {
            open.entry(header.producer_id)
                .or_default()
                .extend(rows(&batch));
        } else {
            committed.extend(rows(&batch));
        }
    }
    Ok(committed)
}
