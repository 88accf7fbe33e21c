//! Exhausts one bound of every model, and samples the others. `cargo test-optimised` runs these tests, and `ci/test --long models`
//! runs all bounds in full.

mod command;

use command::{exhaust, models};

macro_rules! exhaustive {
    ($($test:ident: $bound:literal, $mutant:literal;)+) => {
        const EXHAUSTED: &[&str] = &[$($bound),+];
        $(
            #[test]
            fn $test() {
                exhaust($bound, $mutant);
            }
        )+
    };
}

exhaustive! {
    one_log: "one-log-small", "AckBeforeAppend";
    replicas: "replicas-small", "ElectOutOfSync";
    offsets: "offsets-small", "CommitBeforeHighWatermark";
    groups: "groups-small", "CommitOfAnybody";
    consumer_groups: "consumer-groups", "ConsumerAssignedBeforeRevoked";
    streams_groups: "streams-groups", "StreamsAssignedBeforeRevoked";
    share_groups: "share-groups-small", "ShareLockIgnored";
    transactions: "transactions-small", "T12StableBeyondFirst";
    tiering: "tiering", "LocalDeleteBeforeCommit";
    lost_upload: "tiering-store-faults", "ObjectNotVerified";
    wrong_store: "tiering-store-faults", "AnyStoreIsTrusted";
    twin: "twin", "TwinDisplacesBroker";
    quorum: "quorum-small", "F07VoteBeforeStore";
    quorum_changes: "quorum-changes-small", "VoteWithoutJournal";
}

/// A bound's name starts with the name of its model.
#[test]
fn every_model_has_an_exhausted_bound() {
    for bound in models(&["--list"]).lines() {
        let is_of_model =
            |exhausted: &&str| bound.starts_with(exhausted.trim_end_matches("-small"));
        assert!(EXHAUSTED.iter().any(is_of_model), "{bound}");
    }
}

#[test]
fn a_few_walks_through_each_bound_violate_nothing() {
    let count = models(&["--list"]).lines().count();
    let report = models(&["--glance"]);
    let summary = format!("models: explored={count} left_out=0 failed=0 ");
    assert!(count > 0 && report.contains(&summary), "{report}");
}
