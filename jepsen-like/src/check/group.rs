//! Committed offsets, delivery guarantees and ownership in the consumer group.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::log::{Index, describe};
use super::{Anomalies, committed_offsets};
use crate::history::{Function, History, Op, Outcome};
use crate::options::Workload;

/// Members only move forward, so a commit or an offset fetch must not fall behind one that had ended.
pub(super) fn regressions(history: &History, found: &mut Anomalies) {
    let ops = || history.ops.iter();
    // A commit with an unknown outcome may still take effect after a later one.
    let late: HashSet<_> = ops()
        .filter(|op| op.f == Function::Commit && op.outcome == Outcome::Unknown)
        .flat_map(|op| &op.offsets)
        .collect();
    let mut by_start: Vec<_> = ops()
        .filter(|op| !committed_offsets(op).is_empty())
        .collect();
    let mut by_end = by_start.clone();
    by_start.sort_by_key(|op| op.start);
    by_end.sort_by_key(|op| op.end);
    let mut ended = by_end.into_iter().peekable();
    let mut highest: HashMap<u32, (i64, &Op)> = HashMap::new();
    for op in by_start {
        while let Some(earlier) = ended.next_if(|earlier| earlier.end < op.start) {
            for &(partition, offset) in &earlier.offsets {
                if highest.get(&partition).is_none_or(|known| known.0 < offset) {
                    highest.insert(partition, (offset, earlier));
                }
            }
        }
        for at @ &(partition, offset) in &op.offsets {
            if let Some(&(before, earlier)) =
                highest.get(&partition).filter(|known| known.0 > offset)
            {
                if !late.contains(at) {
                    found.add("commit-regression", None, &[earlier, op], || format!("the committed offset of partition {partition} went from {before} back to {offset}"));
                }
                // What follows is measured from here, so that one regression counts once.
                highest.insert(partition, (offset, op));
            }
        }
    }
}

/// No record below a committed offset is unprocessed, and none is processed twice, as the workload promises.
pub(super) fn delivery(history: &History, index: &Index, found: &mut Anomalies) {
    let workload = history.header.workload;
    let last = index.final_read.filter(|last| last.is_ok());
    let processed: Vec<(i64, &Op)> = match (workload, last) {
        (Workload::AtLeastOnce | Workload::AtMostOnce, _) => {
            let ops = history.ops.iter().filter(|op| op.f == Function::Process);
            ops.flat_map(|op| op.reads.iter().map(move |read| (read.value, op)))
                .collect()
        }
        // A transaction has processed an input if its output is visible. The output's key names the input.
        (Workload::Txn, Some(last)) => {
            let outputs = last.reads.iter().filter(|read| read.key != 0);
            outputs
                .filter_map(|read| Some((read.key, index.writers.get(&read.value)?.1)))
                .collect()
        }
        _ => return,
    };
    let mut first = HashMap::new();
    for (value, op) in processed {
        if let Some(earlier) = first
            .insert(value, op)
            .filter(|_| workload != Workload::AtLeastOnce)
        {
            found.add("processed-twice", Some(value), &[earlier, op], || {
                format!("value {value} was processed twice")
            });
        }
    }
    if workload == Workload::AtMostOnce {
        return;
    }
    let commits: BTreeMap<_, _> = history
        .ops
        .iter()
        .rev()
        .flat_map(|op| committed_offsets(op).iter().map(move |&at| (at, op)))
        .collect();
    for &(record, witness) in index
        .log
        .values()
        .filter(|(record, _)| !first.contains_key(&record.value))
    {
        let mut beyond = commits.range(
            (record.partition, record.offset.saturating_add(1))..=(record.partition, i64::MAX),
        );
        if let Some((&(_, offset), commit)) = beyond
            .next()
            .filter(|_| index.surviving.contains(&record.value))
        {
            found.add(
                "commit-skip",
                Some(record.value),
                &[witness, commit],
                || {
                    format!(
                        "offset {offset} was committed, but {} was never processed",
                        describe(record)
                    )
                },
            );
        }
    }
}

/// A member owns a partition at least from its assignment to the start of its last accepted commit.
///
/// A paused member that merely believes it is the owner is no anomaly, because its commits are rejected.
pub(super) fn ownership(history: &History, found: &mut Anomalies) {
    let mut assignments: HashMap<u32, &Op> = HashMap::new();
    let mut spans: BTreeMap<_, (&Op, &Op)> = BTreeMap::new();
    for op in &history.ops {
        if op.f == Function::Assigned {
            assignments.insert(op.process, op);
        } else if let Some(&assigned) = assignments
            .get(&op.process)
            .filter(|_| op.f != Function::Committed && !committed_offsets(op).is_empty())
        {
            // The coordinator checks the generation, so a commit confirms the whole assignment.
            spans.extend(
                assigned
                    .offsets
                    .iter()
                    .map(|&(partition, _)| ((partition, assigned.end, op.process), (assigned, op))),
            );
        }
    }
    let mut longest: HashMap<u32, (&Op, &Op)> = HashMap::new();
    for ((partition, since, process), (assigned, commit)) in spans {
        let other = longest.entry(partition).or_insert((assigned, commit));
        if other.0.process != process && since < other.1.start {
            found.add(
                "two-owners",
                None,
                &[other.0, assigned, other.1, commit],
                || {
                    format!(
                        "processes {} and {process} owned partition {partition} at the same time",
                        other.0.process
                    )
                },
            );
        }
        if commit.start > other.1.start {
            *other = (assigned, commit);
        }
    }
}
