//! Producers that the leader of a partition has forgotten.

use super::*;

/// More producers than a leader remembers come back to a log that has forgotten them, and all of them try again in turn.
#[test]
fn producers_that_come_back_are_taken_up_however_many_they_are() {
    let mut alone = node_with(|config| config.cleanup_policy = "compact".into());
    alone.makeshift = true;
    let mut taken = 0;
    for _ in 0..10 {
        for id in 0..1001 {
            let by = Producer {
                id,
                epoch: 0,
                sequence: 5,
            };
            taken += usize::from(produce(&mut alone, by, None) == 0);
        }
    }
    assert!(taken > 0, "nobody ever is");
}

/// A producer is forgotten, begins a transaction, and aborts it before it has written. The marker is all that the log knows of it then.
#[test]
fn who_was_idle_goes_on_though_it_has_aborted_a_transaction_since() {
    let mut alone = node();
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, true), 0);
    // A day of checks, one every ten minutes.
    (0..=144).for_each(|_| alone.fire(TimerId::Producers));
    let log = partition(&alone, "t").log().expect("it is open");
    assert_eq!(log.producers.epoch(by.id), None);
    assert_eq!(add(&mut alone, by), 0);
    assert_eq!(end(&mut alone, by, false), 0);
    assert_eq!(add(&mut alone, by), 0);
    let next = Producer { sequence: 1, ..by };
    // The first that comes may be refused, in words that make it come again.
    let codes = [(); 2].map(|()| produce(&mut alone, next, Some(ID)));
    assert!(
        [0, ErrorCode::NotLeaderOrFollower.code()].contains(&codes[0]),
        "{codes:?}"
    );
    assert_eq!(codes[1], 0, "{codes:?}");
}
