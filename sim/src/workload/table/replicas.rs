//! Checks that every replica of a drawn topic would serve the right records if it became leader.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::invariant::history::Violation;
use highwater_core::records::Marker;
use highwater_core::replica::Partition;
use madsim::runtime::Handle;

use crate::library::cluster::{DATA, Machine};
use crate::topic::{Row, Rows, Scan, Topic};
use crate::workload::batches;
use crate::world::World;
use crate::{copies, inside, rest};

/// Reports a replica that keeps a transaction open, or whose files give a wrong table. Retries for a while, because
/// followers lag and compaction replaces files.
pub(crate) async fn check_replicas(world: &World, nodes: &[&Machine]) {
    let property = Cell::new("rests");
    let checked = rest::comes_about(async || {
        for (node, core) in nodes.iter().zip(inside::look(nodes).await?) {
            for topic in world.topics.iter() {
                for replica in core
                    .partitions()
                    .filter(|replica| replica.topic == topic.name)
                {
                    check(topic, node, replica).await.map_err(|violation| {
                        property.set(violation.property);
                        format!(
                            "broker {}: {}: {}",
                            node.broker,
                            replica.folder(),
                            violation.what
                        )
                    })?;
                }
            }
        }
        Ok(())
    });
    if let Err(what) = checked.await {
        world.violate(property.get(), what);
    }
}

async fn check(topic: &Topic, node: &Machine, replica: &Partition) -> Result<(), Violation> {
    let hanging = |what| Violation {
        property: "hanging-transaction",
        what,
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
    let start = replica.start().max(first);
    let scan = scan_files(bytes, start..hw).map_err(|what| Violation {
        property: "corrupt-batch",
        what,
    })?;
    let mut contents = topic.contents();
    contents.check_start(replica.number, replica.start())?;
    contents.check_final(replica.number, &scan)?;
    contents.on_read(replica.number, scan)
}

/// Returns what a read_committed consumer gets of `offsets` from a log's files. The next marker of a producer decides its rows.
///
/// The broker may still be appending requests without acknowledgement, so the files can end before or after `offsets`.
fn scan_files(log: Bytes, offsets: Range<Offset>) -> Result<Scan, String> {
    let (mut committed, mut end) = (Rows::new(), offsets.start);
    let mut open: BTreeMap<i64, Rows> = BTreeMap::new();
    for batch in batches::split(log)? {
        let header = batch.header();
        end = end.max(header.end_offset());
        if let Some(marker) = Marker::of(&batch) {
            let decided = open.remove(&header.producer_id);
            committed.extend(decided.filter(|_| marker.committed).unwrap_or_default());
        } else if header.is_transactional() {
            open.entry(header.producer_id)
                .or_default()
                .extend(Row::decode(&batch)?);
        } else {
            committed.extend(Row::decode(&batch)?);
        }
    }
    let offsets = offsets.start..end.min(offsets.end);
    committed.retain(|(offset, _)| offsets.contains(offset));
    committed.sort_by_key(|(offset, _)| *offset);
    Ok(Scan {
        offsets,
        rows: committed,
        is_read_committed: true,
    })
}

#[cfg(test)]
mod tests {
    use highwater_core::invariant::history::Value;
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;

    use super::*;

    #[test]
    fn a_scan_covers_only_what_is_both_committed_and_in_the_files() {
        madsim::runtime::Runtime::new().block_on(async {
            let rows = [0, 1, 2].map(|number| {
                Row::draw(
                    Value {
                        producer: 0,
                        number,
                    },
                    10,
                )
            });
            let log = Row::encode(&rows, Producer::NONE, Compression::None, false);
            for (hw, end) in [(5, 3), (2, 2)] {
                let scan = scan_files(log.clone(), 0..hw).unwrap();
                assert_eq!((scan.rows.len() as i64, scan.offsets), (end, 0..end));
            }
        });
    }
}
