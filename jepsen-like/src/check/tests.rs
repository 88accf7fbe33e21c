//! Each test plants an anomaly in a history, beside the closest history that is valid.

use super::planted::{RECOVERED, expect, findings, history, kinds};
use super::{Verdict, check};

const SEND: &str = "1 send ok w0,0,0,1 w0,1,0,2 w0,2,0,3";
const ALL: &str = "r0,0,0,1 r0,1,0,2 r0,2,0,3";

#[test]
fn lost_write() {
    expect("queue", &[SEND], ALL, &[]);
    expect("queue", &[SEND], "r0,0,0,1 r0,2,0,3", &["lost-write"]);
    let found = findings("queue", &[SEND], "r0,0,0,1 r0,2,0,3");
    let example = &found.anomalies.0["lost-write"].examples[0];
    assert_eq!((example.value, &example.lines[..]), (Some(2), &[2, 4][..]));
}

#[test]
fn an_unknown_write_may_be_absent_until_it_is_read() {
    let unknown = "2 send unknown w1,-1,0,4";
    expect("queue", &[SEND, unknown], ALL, &[]);
    expect("queue", &[SEND, unknown], &format!("{ALL} r1,0,0,4"), &[]);
    expect(
        "queue",
        &[SEND, unknown, "3 poll ok r1,0,0,4"],
        ALL,
        &["lost-write"],
    );
    expect(
        "queue",
        &[SEND, "2 send unknown w1,0,0,4 w1,-1,0,5"],
        ALL,
        &["lost-write"],
    );
}

#[test]
fn unseen_write() {
    let found = check(&history(
        "queue",
        &[SEND, RECOVERED, "9 final-read unknown t700 r0,0,0,1"],
    ));
    assert_eq!(kinds(&found), ["no-recovery", "unseen-write"]);
}

#[test]
fn duplicate_inconsistent_and_foreign_records() {
    expect(
        "queue",
        &[SEND],
        &format!("{ALL} r0,3,0,3"),
        &["duplicate-write"],
    );
    expect(
        "queue",
        &[SEND, "2 send ok w0,2,0,4"],
        ALL,
        &["inconsistent-offset", "lost-write"],
    );
    expect(
        "queue",
        &[SEND],
        &format!("{ALL} r0,3,0,77"),
        &["foreign-value"],
    );
    expect(
        "queue",
        &[SEND, "2 send unknown w1,-1,0,4"],
        &format!("{ALL} r0,3,0,4"),
        &["foreign-value"],
    );
}

#[test]
fn order_of_sends() {
    let both = "r0,0,0,2 r0,1,0,1";
    expect(
        "queue",
        &["1 send ok w0,1,0,1", "2 send ok w0,0,0,2"],
        both,
        &[],
    );
    expect(
        "queue",
        &["1 send ok w0,1,0,1", "1 send ok w0,0,0,2"],
        both,
        &["nonmonotonic-send"],
    );
    expect(
        "queue",
        &["1 send ok w0,1,0,1 w0,0,0,2"],
        both,
        &["nonmonotonic-send"],
    );
}

#[test]
fn order_of_polls() {
    let (first, second, third) = (
        "2 poll ok r0,0,0,1",
        "2 poll ok r0,1,0,2",
        "2 poll ok r0,2,0,3",
    );
    expect("queue", &[SEND, first, second, third], ALL, &[]);
    expect("queue", &[SEND, first, third], ALL, &["poll-skip"]);
    expect(
        "queue",
        &[SEND, "2 poll ok r0,0,0,1 r0,2,0,3"],
        ALL,
        &["poll-skip"],
    );
    expect(
        "queue",
        &[SEND, "2 seek ok o0,0", second],
        ALL,
        &["poll-skip"],
    );
    expect("queue", &[SEND, first, "2 seek ok o0,2", third], ALL, &[]);
    expect("queue", &[SEND, second, first], ALL, &["nonmonotonic-poll"]);
    expect(
        "queue",
        &[SEND, second, second],
        ALL,
        &["nonmonotonic-poll"],
    );
    expect(
        "queue",
        &[SEND, second, "2 assigned ok o0,-1", first],
        ALL,
        &[],
    );
}

#[test]
fn aborted_torn_and_precommitted_reads() {
    let with = |survivors| format!("{ALL} {survivors}");
    let (aborted, unknown) = ("2 txn fail w1,0,0,4", "2 txn unknown w1,0,0,4 w1,1,0,5");
    expect("txn", &[SEND, aborted], ALL, &[]);
    expect(
        "txn",
        &[SEND, aborted],
        &with("r1,0,0,4"),
        &["aborted-read"],
    );
    expect(
        "txn",
        &[SEND, aborted, "3 poll ok r1,0,0,4"],
        ALL,
        &["aborted-read"],
    );
    expect("txn", &[SEND, unknown], ALL, &[]);
    expect("txn", &[SEND, unknown], &with("r1,0,0,4 r1,1,0,5"), &[]);
    expect(
        "txn",
        &[SEND, unknown],
        &with("r1,0,0,4"),
        &["torn-transaction"],
    );
    expect(
        "txn",
        &[SEND, "2 txn ok w1,0,0,4 r1,0,0,4"],
        &with("r1,0,0,4"),
        &["precommitted-read"],
    );
    expect("txn", &[SEND, "2 zombie-txn fail w1,0,0,4"], ALL, &[]);
    expect(
        "txn",
        &[SEND, "2 zombie-txn ok w1,0,0,4"],
        &with("r1,0,0,4"),
        &["zombie-commit"],
    );
}

#[test]
fn dependency_cycles() {
    let (first, second, both) = (
        "1 txn ok w0,0,0,1",
        "2 txn ok w1,0,0,2 r0,0,0,1",
        "r0,0,0,1 r1,0,0,2",
    );
    expect("txn", &[first, second], both, &[]);
    expect(
        "txn",
        &[&format!("{first} r1,0,0,2"), second],
        both,
        &["G1c"],
    );

    let allowed = |ops: &[&str], survivors| {
        let found = findings("txn", ops, survivors);
        assert_eq!(found.verdict, Verdict::Valid);
        found.allowed.0.into_keys().collect::<Vec<_>>()
    };
    assert_eq!(
        allowed(&["1 txn ok w0,0,0,1 w0,2,0,3", "2 txn ok w0,1,0,2"], ALL),
        ["G0", "send-skip"]
    );
    assert!(allowed(&["1 txn ok w0,0,0,1 w0,1,0,2", "2 txn ok w0,2,0,3"], ALL).is_empty());
}

#[test]
fn commit_regression() {
    let check =
        |ops: &[&str], expected| expect("at-most-once", &[&[SEND], ops].concat(), ALL, expected);
    check(&["2 commit ok o0,2", "3 committed ok o0,2"], &[]);
    check(
        &["2 commit ok o0,2", "3 committed ok o0,-1"],
        &["commit-regression"],
    );
    check(
        &["2 commit ok o0,2", "3 commit ok o0,1"],
        &["commit-regression"],
    );
    check(&["2 commit ok o0,2", "3 committed ok t12 o0,-1"], &[]);
    check(&["2 commit unknown o0,2", "3 committed ok o0,-1"], &[]);
    check(
        &[
            "3 commit unknown o0,1",
            "2 commit ok o0,2",
            "4 committed ok o0,1",
        ],
        &[],
    );
}

#[test]
fn delivery_guarantees() {
    let (process, commit) = ("2 process ok r0,0,0,1", "2 commit ok o0,2");
    expect(
        "at-least-once",
        &[SEND, process, process, "2 commit ok o0,1"],
        ALL,
        &[],
    );
    expect(
        "at-least-once",
        &[SEND, process, commit],
        ALL,
        &["commit-skip"],
    );
    expect("at-most-once", &[SEND, commit, process], ALL, &[]);
    expect(
        "at-most-once",
        &[SEND, commit, process, process],
        ALL,
        &["processed-twice"],
    );

    let (copy, once) = ("2 txn ok w1,0,1,4 o0,1", format!("{ALL} r1,0,1,4"));
    expect("txn", &[SEND, copy, "3 txn fail w1,2,1,5 o0,1"], &once, &[]);
    expect(
        "txn",
        &[SEND, copy, "3 txn ok w1,2,1,5 o0,1"],
        &format!("{once} r1,2,1,5"),
        &["processed-twice"],
    );
    expect(
        "txn",
        &[SEND, copy, "3 committed ok o0,2"],
        &once,
        &["commit-skip"],
    );
}

#[test]
fn two_owners() {
    let check = |ops: &[&str], expected| {
        expect(
            "at-most-once",
            &[&[SEND, "2 assigned ok o0,-1"], ops].concat(),
            ALL,
            expected,
        )
    };
    check(
        &[
            "3 assigned ok o0,-1",
            "2 commit ok o0,1",
            "3 commit ok o0,2",
        ],
        &["two-owners"],
    );
    check(
        &[
            "3 assigned ok o0,-1",
            "2 commit fail o0,1",
            "3 commit ok o0,2",
        ],
        &[],
    );
    check(
        &[
            "2 commit ok o0,1",
            "3 assigned ok o0,-1",
            "3 commit ok o0,2",
        ],
        &[],
    );
    check(
        &[
            "3 assigned ok o1,-1",
            "2 commit ok o0,1",
            "3 commit ok o1,0",
        ],
        &[],
    );
}

#[test]
fn compaction() {
    let (values, deleted) = ("1 send ok w0,0,7,1 w0,1,7,2", "1 send ok w0,2,7,-3");
    expect("compaction", &[values], "r0,1,7,2", &[]);
    expect("compaction", &[values], "r0,0,7,1", &["lost-write"]);
    expect("compaction", &[values], "", &["lost-write"]);
    expect(
        "compaction",
        &[values, "1 send unknown w0,-1,7,-3"],
        "",
        &[],
    );
    expect("compaction", &[values, deleted], "r0,1,7,2 r0,2,7,-3", &[]);
    expect("compaction", &[values, deleted], "", &[]);
    expect(
        "compaction",
        &[values, deleted],
        "r0,1,7,2",
        &["resurrected-key"],
    );
}

#[test]
fn recovery() {
    let last = format!("99 final-read ok t3000 {ALL} r0,90,0,90 r1,90,0,91");
    let found = |ops: &[&str]| {
        kinds(&check(&history(
            "at-most-once",
            &[&[SEND], ops, &[&last]].concat(),
        )))
    };
    assert!(found(&[RECOVERED, "2 drain ok t700"]).is_empty());
    assert_eq!(found(&[RECOVERED, "2 drain fail t700"]), ["no-recovery"]);
    assert_eq!(
        found(&[&RECOVERED.replace("t600", "t1600")]),
        ["no-recovery"]
    );
}

#[test]
fn a_history_that_proves_nothing_is_unknown() {
    assert_eq!(
        check(&history("queue", &[SEND, RECOVERED])).verdict,
        Verdict::Unknown
    );
    assert_eq!(findings("queue", &[], "").verdict, Verdict::Unknown);
}

#[test]
fn a_compaction_run_in_which_nothing_was_compacted_is_unknown() {
    let found = findings(
        "compaction",
        &["1 send ok w0,0,7,1 w0,1,7,2"],
        "r0,0,7,1 r0,1,7,2",
    );
    assert_eq!(found.verdict, Verdict::Unknown);
}
