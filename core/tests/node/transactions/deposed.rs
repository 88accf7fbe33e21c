//! A coordinator answers a repeated request only after a new write is committed, which a deposed coordinator cannot achieve.
//!
//! A producer that keeps its epoch sends the same requests in every transaction:
//!
//! 1. Broker 1 coordinates transaction A, and is deposed without learning of it.
//! 2. The producer commits A at broker 2.
//! 3. Stale metadata leads it back to broker 1, with a request of transaction B that looks like a retry from A.

use super::*;

/// Returns true if the node answers while its log cannot commit anything.
fn answers_without_a_commit(alone: &Alone, request: Body) -> bool {
    let mut alone = alone.clone();
    alone.slow = true;
    let id = alone.send(2, request);
    alone.replies.iter().any(|(replied, _)| *replied == id)
}

/// The producer would write B's records before A's marker arrives, which commits them even if B aborts.
#[test]
fn a_repeated_add_partitions_to_txn_waits_for_a_commit() {
    let mut alone = node();
    let producer = writer(&mut alone);
    let request = add_request(producer, &[("t", 0)]);
    assert!(!answers_without_a_commit(&alone, request));
    assert_eq!(add(&mut alone, producer), 0);
}

/// The producer would take B for ended, while it is still open at broker 2.
#[test]
fn a_repeated_end_txn_waits_for_a_commit() {
    for committed in [true, false] {
        let mut alone = node();
        let producer = writer(&mut alone);
        assert_eq!(end(&mut alone, producer, committed), 0);
        let request = end_request(producer, committed);
        assert!(!answers_without_a_commit(&alone, request));
        assert_eq!(end(&mut alone, producer, committed), 0);
    }
}
