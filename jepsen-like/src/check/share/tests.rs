//! Each test plants an anomaly in a history of the `share` workload, beside the closest history that is valid.

use crate::check::planted::{RECOVERED, history, kinds};
use crate::check::{Findings, Verdict, check};
use crate::history::History;

const SEND: &str = "1 send ok w0,0,7,1 w0,1,7,2";
const FIRST: [&str; 2] = ["2 acquire ok o0,0", "2 accept ok o0,0"];
const SECOND: [&str; 2] = ["2 acquire ok o0,1", "2 accept ok o0,1"];

/// Checks `ops` between the send of two records with one key and a final read with `dead_letters`.
fn findings(ops: &[&str], dead_letters: &str, change: impl Fn(&mut History)) -> Findings {
    let last =
        format!("99 final-read ok t700 r0,0,7,1 r0,1,7,2 r0,90,0,90 r1,90,0,91 {dead_letters}");
    let end = [RECOVERED, "97 drain ok t650 o0,1", &last];
    let mut history = history("share", &[&[SEND], ops, &end].concat());
    change(&mut history);
    check(&history)
}

/// Returns the anomalies of a history in which the first record is accepted, and `ops` follow.
fn after_first(ops: &[&str], dead_letters: &str) -> Vec<&'static str> {
    kinds(&findings(&[&FIRST, ops].concat(), dead_letters, |_| {}))
}

fn ordered(ops: &[&str], dead_letters: &str) -> Vec<&'static str> {
    kinds(&findings(ops, dead_letters, |history| {
        history.header.is_ordered_by_key = true;
    }))
}

const NONE: [&str; 0] = [];

#[test]
fn every_record_is_accepted_or_has_a_dead_letter() {
    let both = findings(&[FIRST, SECOND].concat(), "", |_| {});
    assert_eq!(both.verdict, Verdict::Valid);
    assert_eq!(after_first(&[], "d0,1,7,2 d0,1,7,2"), NONE);
    assert_eq!(after_first(&[SECOND[0], "2 accept unknown o0,1"], ""), NONE);
    assert_eq!(after_first(&[], ""), ["unfinished-record"]);
    for last in [
        "2 release ok o0,1",
        "2 accept fail o0,1",
        "2 reject unknown o0,1",
    ] {
        assert_eq!(after_first(&[SECOND[0], last], ""), ["unfinished-record"]);
    }
}

#[test]
fn dead_letters_are_kept_and_match_their_records() {
    let rejected = [SECOND[0], "2 reject ok o0,1"];
    assert_eq!(after_first(&rejected, "d0,1,7,2"), NONE);
    assert_eq!(after_first(&rejected, ""), ["lost-dead-letter"]);
    assert_eq!(
        after_first(&["3 poll ok d0,1,7,2"], ""),
        ["lost-dead-letter"]
    );
    assert_eq!(after_first(&rejected, "d0,1,7,1"), ["wrong-dead-letter"]);
}

#[test]
fn a_record_that_is_finished_twice_is_reported() {
    let conflicts = |last, dead_letters| {
        let ops = [&FIRST[..], &["3 acquire ok o0,1"], &SECOND, &[last]].concat();
        let found = findings(&ops, dead_letters, |_| {});
        assert_eq!(found.verdict, Verdict::Valid);
        found.allowed.0.contains_key("conflicting-outcome")
    };
    assert!(!conflicts("3 accept fail o0,1", ""));
    assert!(conflicts("3 accept ok o0,1", ""));
    assert!(conflicts("3 reject ok o0,1", ""));
    assert!(conflicts("3 accept fail o0,1", "d0,1,7,2"));
}

#[test]
fn no_later_fetch_gets_an_accepted_record() {
    let with = |more: &[&str]| after_first(&[&SECOND, more].concat(), "");
    assert_eq!(with(&["3 acquire ok o0,1"]), ["delivered-after-accept"]);
    assert_eq!(with(&["3 acquire ok t44 o0,1"]), NONE);
    let unconfirmed = [SECOND[0], "2 accept unknown o0,1", SECOND[0], SECOND[1]];
    assert_eq!(after_first(&unconfirmed, ""), NONE);
}

#[test]
fn a_library_may_return_an_old_fetch_but_cannot_hold_its_records() {
    let with = |last| {
        let ops = [FIRST, SECOND, ["3 acquire ok o0,1", last]].concat();
        kinds(&findings(&ops, "", |history| {
            history.ops[5].fetched_after = Some(0);
        }))
    };
    assert_eq!(with("3 accept unknown o0,1"), NONE);
    assert_eq!(with("3 accept ok o0,1"), ["delivered-after-accept"]);
    assert_eq!(with("3 release ok o0,1"), ["delivered-after-accept"]);
}

#[test]
fn a_key_has_one_record_in_flight() {
    assert_eq!(ordered(&[FIRST, SECOND].concat(), ""), NONE);
    for ops in [
        [SECOND, FIRST].concat(),
        vec![FIRST[0], SECOND[0], FIRST[1], SECOND[1]],
        [[FIRST[0], "2 accept unknown o0,0"], SECOND, FIRST].concat(),
    ] {
        assert_eq!(ordered(&ops, ""), ["key-disorder"]);
        assert_eq!(kinds(&findings(&ops, "", |_| {})), NONE);
    }
}

#[test]
fn the_delivery_limit_frees_a_key() {
    let released = [FIRST[0], "2 release ok o0,0"];
    assert_eq!(ordered(&[released, SECOND].concat(), "d0,0,7,1"), NONE);
    assert_eq!(
        ordered(&[released, SECOND, released].concat(), "d0,0,7,1"),
        ["key-disorder"]
    );
}

#[test]
fn a_run_without_a_confirmed_accept_proves_nothing() {
    let found = findings(&[], "d0,0,7,1 d0,1,7,2", |_| {});
    assert_eq!(found.verdict, Verdict::Unknown);
}
