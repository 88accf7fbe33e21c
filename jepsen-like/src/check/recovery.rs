//! Progress after faults are healed.

use std::collections::HashSet;

use super::Anomalies;
use super::log::Index;
use crate::history::{Function, History, Recovery, SECOND};

pub(super) fn check(history: &History, index: &Index, found: &mut Anomalies) {
    let seconds = history.header.recovery / SECOND;
    for fault in &history.faults {
        if let Some(Recovery::Failed(problem)) = &fault.recovery {
            found.add("no-recovery", None, &[], || {
                format!(
                    "{seconds} s after {} on {}: {problem}",
                    fault.kind, fault.detail
                )
            });
        }
    }
    let deadline = history.healed.saturating_add(history.header.recovery);
    let after = || history.ops.iter().filter(|op| op.start >= history.healed);
    let in_time = after().filter(|op| op.end <= deadline);
    let writable: HashSet<_> = in_time
        .flat_map(|op| op.acknowledged())
        .map(|write| write.partition)
        .collect();
    if let Some(partition) =
        (0..history.header.partitions).find(|partition| !writable.contains(partition))
    {
        let attempts: Vec<_> = after()
            .filter(|op| op.writes.iter().any(|write| write.partition == partition))
            .take(3)
            .collect();
        found.add("no-recovery", None, &attempts, || {
            format!("partition {partition} acknowledged no write within {seconds} s of healing")
        });
    }
    for op in after().filter(|op| op.f == Function::Drain && !op.is_ok()) {
        found.add("no-recovery", None, &[op], || {
            let verb = if op.offsets.is_empty() {
                "commit"
            } else {
                "finish"
            };
            format!("the group did not {verb} the last records within {seconds} s")
        });
    }
    if let Some(op) = index.final_read.filter(|op| !op.is_ok()) {
        found.add("no-recovery", None, &[op], || {
            format!("a new consumer did not reach the end of every partition within {seconds} s")
        });
    }
}
