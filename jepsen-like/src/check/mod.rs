//! The checkers. They see only the history, and allow both results of an unknown outcome.

mod group;
mod log;
mod order;
#[cfg(test)]
mod planted;
mod recovery;
mod share;
#[cfg(test)]
mod tests;
mod txn;

use std::collections::{BTreeMap, HashSet};

use serde::Serialize;

use crate::history::{Function, History, NO_EFFECT, Op};
use crate::options::Workload;

/// Examples that are kept of each kind of anomaly. All occurrences are counted.
const EXAMPLES: usize = 3;

/// The discriminant is the exit code.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Verdict {
    Valid = 0,
    Invalid = 1,
    Unknown = 2,
}

#[derive(Debug, Serialize)]
pub(crate) struct Example {
    pub text: String,
    /// The value that the example is about, if there is one.
    pub value: Option<i64>,
    /// The lines of the history that prove it.
    pub lines: Vec<usize>,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Anomaly {
    pub count: usize,
    pub examples: Vec<Example>,
}

#[derive(Debug, Default, Serialize)]
pub(crate) struct Anomalies(pub BTreeMap<&'static str, Anomaly>);

impl Anomalies {
    fn add(
        &mut self,
        kind: &'static str,
        value: Option<i64>,
        proof: &[&Op],
        text: impl FnOnce() -> String,
    ) {
        let anomaly = self.0.entry(kind).or_default();
        anomaly.count += 1;
        if anomaly.examples.len() < EXAMPLES {
            let mut lines: Vec<_> = proof.iter().map(|op| op.line).collect();
            lines.dedup();
            anomaly.examples.push(Example {
                text: text(),
                value,
                lines,
            });
        }
    }
}

#[derive(Debug, Serialize)]
pub(crate) struct Findings {
    pub verdict: Verdict,
    /// Why the verdict is unknown.
    pub reason: Option<&'static str>,
    pub operations: usize,
    pub faults: usize,
    pub acknowledged: usize,
    /// Records in the final read.
    pub surviving: usize,
    pub anomalies: Anomalies,
    /// What Kafka's guarantees permit. It does not change the verdict.
    pub allowed: Anomalies,
}

/// Returns the offsets that `op` shows the group to have committed.
pub(crate) fn committed_offsets(op: &Op) -> &[(u32, i64)] {
    let is_commit = op.is_txn() || matches!(op.f, Function::Commit | Function::Committed);
    if is_commit && op.is_ok() {
        &op.offsets
    } else {
        &[]
    }
}

/// Returns why the absence of anomalies in this history proves nothing.
fn why_inconclusive(history: &History, index: &log::Index) -> Option<&'static str> {
    let mut under_test = history
        .ops
        .iter()
        .filter(|op| op.end <= history.healed)
        .flat_map(Op::acknowledged)
        .peekable();
    let effective: HashSet<_> = history
        .faults
        .iter()
        .filter(|fault| !fault.detail.contains(NO_EFFECT))
        .map(|fault| &fault.kind)
        .collect();
    if index.final_read.is_none() {
        Some("the history has no final read")
    } else if under_test.peek().is_none() {
        Some("no write was acknowledged while the workload ran")
    } else if history.header.workload == Workload::Compaction
        && under_test.all(|write| index.surviving.contains(&write.value))
    {
        Some("the broker compacted no record; try a longer --time")
    } else if history.header.workload == Workload::Share
        && !history
            .ops
            .iter()
            .any(|op| op.f == Function::Accept && op.is_ok() && op.end <= history.healed)
    {
        Some("no record was accepted while the workload ran")
    } else if history
        .faults
        .iter()
        .any(|fault| !effective.contains(&fault.kind))
    {
        Some("one kind of fault never took effect; see the schedule in the report")
    } else {
        None
    }
}

pub(crate) fn check(history: &History) -> Findings {
    let (mut anomalies, mut allowed) = (Anomalies::default(), Anomalies::default());
    let index = log::Index::build(history, &mut anomalies);
    log::survival(history, &index, &mut anomalies);
    order::sends(history, &mut anomalies, &mut allowed, &index);
    order::polls(history, &index, &mut anomalies);
    txn::atomicity(history, &index, &mut anomalies);
    txn::cycles(history, &index, &mut anomalies, &mut allowed);
    group::regressions(history, &mut anomalies);
    group::delivery(history, &index, &mut anomalies);
    group::ownership(history, &mut anomalies);
    share::check(history, &index, &mut anomalies, &mut allowed);
    recovery::check(history, &index, &mut anomalies);
    for exit in &history.exits {
        allowed.add("broker-exit", None, &[], || exit.clone());
    }
    let acknowledged = history.ops.iter().flat_map(Op::acknowledged).count();
    let reason = why_inconclusive(history, &index).filter(|_| anomalies.0.is_empty());
    let verdict = match reason {
        Some(_) => Verdict::Unknown,
        None if anomalies.0.is_empty() => Verdict::Valid,
        None => Verdict::Invalid,
    };
    let (operations, faults, surviving) = (
        history.ops.len(),
        history.faults.len(),
        index.surviving.len(),
    );
    Findings {
        verdict,
        reason,
        operations,
        faults,
        acknowledged,
        surviving,
        anomalies,
        allowed,
    }
}
