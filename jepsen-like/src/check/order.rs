//! The order in which one client process wrote and read each partition.

use std::collections::HashMap;

use super::Anomalies;
use super::log::{Index, Sighting, describe};
use crate::history::{Function, History, Op};
use crate::options::Workload;

pub(super) fn sends(
    history: &History,
    found: &mut Anomalies,
    allowed: &mut Anomalies,
    index: &Index,
) {
    let mut previous: HashMap<_, Sighting> = HashMap::new();
    for op in &history.ops {
        for write in op.acknowledged() {
            let Some((before, before_op)) =
                previous.insert((op.process, write.partition), (write, op))
            else {
                continue;
            };
            let text = |what| {
                format!(
                    "{} {what} offset {}, which the producer wrote before it",
                    describe(write),
                    before.offset
                )
            };
            if write.offset <= before.offset {
                found.add(
                    "nonmonotonic-send",
                    Some(write.value),
                    &[before_op, op],
                    || text("does not follow"),
                );
            } else if op.is_txn() && before_op.line == op.line {
                // Kafka interleaves the records of concurrent transactions.
                if index
                    .log
                    .range((write.partition, before.offset + 1)..(write.partition, write.offset))
                    .next()
                    .is_some()
                {
                    allowed.add("send-skip", Some(write.value), &[op], || {
                        text("is separated by other records from")
                    });
                }
            }
        }
    }
}

pub(super) fn polls(history: &History, index: &Index, found: &mut Anomalies) {
    // By process and partition: the lowest offset that may come next, and the operation that set it.
    let mut positions: HashMap<u32, HashMap<u32, (i64, &Op)>> = HashMap::new();
    let is_compacted = history.header.workload == Workload::Compaction;
    for op in history
        .ops
        .iter()
        .filter(|op| op.f != Function::Process && !op.is_share())
    {
        let positions = positions.entry(op.process).or_default();
        match op.f {
            Function::Seek if op.is_ok() => positions.extend(
                op.offsets
                    .iter()
                    .map(|&(partition, offset)| (partition, (offset, op))),
            ),
            Function::Seek | Function::Assigned => positions.clear(),
            _ => {}
        }
        for read in &op.reads {
            let Some((position, before)) =
                positions.insert(read.partition, (read.offset.saturating_add(1), op))
            else {
                continue;
            };
            if read.offset < position {
                found.add("nonmonotonic-poll", Some(read.value), &[before, op], || {
                    format!(
                        "the consumer was at offset {position}, and got {}",
                        describe(read)
                    )
                });
            } else if read.offset > position && !is_compacted {
                // Markers and aborted records leave gaps, so only a known record proves a skip.
                let mut between = index
                    .log
                    .range((read.partition, position)..(read.partition, read.offset));
                if let Some((_, &(skipped, witness))) =
                    between.find(|(_, (record, _))| index.surviving.contains(&record.value))
                {
                    found.add(
                        "poll-skip",
                        Some(skipped.value),
                        &[before, op, witness],
                        || {
                            format!(
                                "the consumer went from offset {position} to {}, past {}",
                                read.offset,
                                describe(skipped)
                            )
                        },
                    );
                }
            }
        }
    }
}
