//! Atomicity and isolation of transactions, as `read_committed` consumers see them.

use std::collections::HashMap;

use super::Anomalies;
use super::log::{Index, describe};
use crate::history::{Function, History, Op, Outcome};

pub(super) fn atomicity(history: &History, index: &Index, found: &mut Anomalies) {
    for op in &history.ops {
        if op.f == Function::ZombieTxn && op.is_ok() {
            found.add("zombie-commit", None, &[op], || {
                "a producer committed after its successor was initialised".into()
            });
        }
        if !op.is_txn() && op.outcome != Outcome::Fail {
            continue;
        }
        for &(read, reader) in op
            .writes
            .iter()
            .filter_map(|write| index.readers.get(&write.value))
        {
            if op.outcome == Outcome::Fail {
                found.add("aborted-read", Some(read.value), &[op, reader], || {
                    format!(
                        "{} was read, but its write failed or was aborted",
                        describe(read)
                    )
                });
            }
        }
        for read in op.reads.iter().filter(|read| {
            index
                .writers
                .get(&read.value)
                .is_some_and(|writer| writer.1.line == op.line)
        }) {
            found.add("precommitted-read", Some(read.value), &[op], || {
                format!(
                    "a transaction read its own {} before it ended",
                    describe(read)
                )
            });
        }
        let Some(last) = index.final_read.filter(|last| last.is_ok()) else {
            continue;
        };
        let write_that = |survives| {
            op.writes
                .iter()
                .find(|write| index.surviving.contains(&write.value) == survives)
        };
        if let (Some(kept), Some(gone)) = (write_that(true), write_that(false)) {
            found.add("torn-transaction", Some(gone.value), &[op, last], || {
                format!(
                    "the final read has value {} of a transaction, but not value {}",
                    kept.value, gone.value
                )
            });
        }
    }
}

/// Looks for cycles of write-read dependencies (G1c) and of write-write dependencies (G0).
///
/// Kafka does not isolate writers from each other, so G0 is allowed, and G1c leaves those edges out.
pub(super) fn cycles(
    history: &History,
    index: &Index,
    found: &mut Anomalies,
    allowed: &mut Anomalies,
) {
    let txns: Vec<&Op> = history
        .ops
        .iter()
        .filter(|op| op.is_txn() && op.outcome != Outcome::Fail)
        .collect();
    let by_line: HashMap<_, _> = txns
        .iter()
        .enumerate()
        .map(|(number, op)| (op.line, number))
        .collect();
    if txns.is_empty() {
        return;
    }
    let writer = |value| by_line.get(&index.writers.get(&value)?.1.line).copied();
    let mut reads = vec![Vec::new(); txns.len()];
    for (reader, op) in txns.iter().enumerate() {
        for from in op.reads.iter().filter_map(|read| writer(read.value)) {
            reads[from].push(reader);
        }
    }
    let mut writes = vec![Vec::new(); txns.len()];
    let mut previous: HashMap<u32, usize> = HashMap::new();
    for (record, _) in index.log.values() {
        if let Some(to) = writer(record.value)
            && let Some(from) = previous.insert(record.partition, to)
        {
            writes[from].push(to);
        }
    }
    for (edges, into, kind, relation) in [
        (reads, found, "G1c", "read a record of"),
        (writes, allowed, "G0", "wrote after"),
    ] {
        find_cycles(&edges, |cycle| {
            let proof: Vec<_> = cycle.iter().take(8).map(|&number| txns[number]).collect();
            into.add(kind, None, &proof, || {
                format!(
                    "each of {} transactions {relation} the previous one, in a cycle",
                    cycle.len()
                )
            });
        });
    }
}

/// Reports one cycle per back edge of a depth-first search. It is iterative because paths are long.
fn find_cycles(edges: &[Vec<usize>], mut report: impl FnMut(&[usize])) {
    let mut next_edge = vec![0; edges.len()];
    let mut is_visited = vec![false; edges.len()];
    let mut depth_on_path = vec![None; edges.len()];
    let mut path = Vec::new();
    for root in 0..edges.len() {
        if !is_visited[root] {
            path.push(root);
        }
        while let Some(&node) = path.last() {
            is_visited[node] = true;
            depth_on_path[node] = Some(path.len() - 1);
            let Some(&next) = edges[node].get(next_edge[node]) else {
                depth_on_path[node] = None;
                path.pop();
                continue;
            };
            next_edge[node] += 1;
            match depth_on_path[next] {
                Some(depth) if next != node => report(&path[depth..]),
                None if !is_visited[next] => path.push(next),
                _ => {}
            }
        }
    }
}
