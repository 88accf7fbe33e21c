//! A short notation for the histories of the checkers' tests.

use super::{Findings, Verdict, check};
use crate::history::History;

/// Builds a history of two partitions from lines of `PROCESS FUNCTION OUTCOME ARGUMENT...`.
///
/// An argument is `w` (write), `r` (read) or `d` (dead letter) and `PARTITION,OFFSET,KEY,VALUE`, or `o` and
/// `PARTITION,OFFSET`. Operations run one after another, except that `t` gives another start.
pub(super) fn history(workload: &str, ops: &[&str]) -> History {
    let mut lines = vec![format!(
        r#"{{"start":{{"format":1,"workload":"{workload}","partitions":2,"recovery":1000}}}}"#
    )];
    for (number, op) in ops.iter().enumerate() {
        let words: Vec<_> = op.split(' ').collect();
        let list = |tag| {
            words[3..]
                .iter()
                .filter_map(|word| word.strip_prefix(tag))
                .map(|item| format!("[{item}]"))
                .collect::<Vec<_>>()
                .join(",")
        };
        let start = words[3..]
            .iter()
            .find_map(|word| word.strip_prefix('t'))
            .map_or(number * 10, |time| time.parse().unwrap());
        lines.push(format!(
            r#"{{"op":{{"process":{},"f":"{}","outcome":"{}","start":{start},"end":{},"writes":[{}],"reads":[{}],"offsets":[{}],"dead_letters":[{}]}}}}"#,
            words[0], words[1], words[2], start.max(number * 10) + 5, list('w'), list('r'), list('o'), list('d')
        ));
    }
    lines.extend([r#"{"healed":500}"#.into(), r#"{"end":9000}"#.into()]);
    History::parse(lines.join("\n").as_bytes()).unwrap()
}

pub(super) const RECOVERED: &str = "98 send ok t600 w0,90,0,90 w1,90,0,91";

/// Checks `ops`, followed by a recovery and a complete final read that returns `survivors`.
pub(super) fn findings(workload: &str, ops: &[&str], survivors: &str) -> Findings {
    let last = format!("99 final-read ok t700 {survivors} r0,90,0,90 r1,90,0,91");
    check(&history(workload, &[ops, &[RECOVERED, &last]].concat()))
}

pub(super) fn kinds(findings: &Findings) -> Vec<&'static str> {
    findings.anomalies.0.keys().copied().collect()
}

#[track_caller]
pub(super) fn expect(workload: &str, ops: &[&str], survivors: &str, expected: &[&str]) {
    let findings = findings(workload, ops, survivors);
    assert_eq!(kinds(&findings), expected);
    assert_eq!(
        findings.verdict,
        if expected.is_empty() {
            Verdict::Valid
        } else {
            Verdict::Invalid
        }
    );
}
