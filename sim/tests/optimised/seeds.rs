//! Whole clusters under crashes, partitions and disk faults, on a fixed set of seeds.
//!
//! Mutants that take minutes to catch are left to the lane `mutants`.

use crate::command::{check_caught, check_passes, pass, simulate};

/// Checks that `workload` passes under crashes and partitions, that it did the work that `counter`
/// counts, and that it fails `property` when `mutant` is enabled.
fn check_guarantee(workload: &str, counter: &str, mutant: &str, property: &str) {
    check_passes(workload, counter, 10);
    check_caught(workload, mutant, property);
}

/// A group that commits after processing processes every acknowledged record.
#[test]
fn at_least_once_under_crashes_and_partitions() {
    check_guarantee(
        "at-least-once",
        "commits",
        "CommittedOffsetTooHigh",
        "at-least-once",
    );
}

/// A group that commits before processing processes no record twice.
#[test]
fn at_most_once_under_crashes_and_partitions() {
    // A broker that loses a commit fails `commit-regression` first, so the mutant is in the consumer.
    check_guarantee(
        "at-most-once",
        "commits",
        "CommitOrderSwapped",
        "at-most-once",
    );
}

/// A read_committed consumer gets every record of a committed transaction once, and none of an
/// aborted one. The group's offsets move with the transaction.
#[test]
fn exactly_once_under_crashes_and_partitions() {
    check_guarantee("exactly-once", "transactions", "IndexNotRead", "spec-read");
}

/// From 200 seeds on, the simulator fails if a kind of fault or of event never occurred.
#[test]
fn short_seeds_pass_and_cover_every_fault_and_event() {
    assert_eq!(pass("--short --seeds 300")["seeds"], 300);
}

/// The long lane continues from there.
#[test]
fn full_seeds_pass_with_the_features_that_they_draw() {
    assert_eq!(pass("--seeds 4")["seeds"], 4);
}

#[test]
fn a_consumer_group_has_one_owner_for_each_partition_and_converges() {
    let totals = pass("--workload consumer-protocol --seeds 6");
    assert!(
        totals["rebalances"] > 6 && totals["commits"] > 6,
        "{totals:?}"
    );
    check_caught(
        "consumer-protocol",
        "ConsumerAssignedBeforeRevoked",
        "one-holder",
    );
}

#[test]
fn a_share_group_finishes_each_record_once() {
    let totals = pass("--workload share --seeds 4");
    assert!(totals["commits"] > 40, "{totals:?}");
    check_caught(
        "share",
        "ShareArchivedWithoutDeadLetter",
        "share-record-ends",
    );
}

#[test]
fn a_streams_group_has_one_owner_for_each_task_and_converges() {
    let totals = pass("--workload streams-protocol --seeds 3");
    assert!(
        totals["rebalances"] > 3 && totals["commits"] > 3,
        "{totals:?}"
    );
    check_caught(
        "streams-protocol",
        "StreamsAssignedBeforeRevoked",
        "one-holder",
    );
}

#[test]
fn what_an_intact_node_knew_to_be_committed_outlives_a_disaster() {
    let totals = pass("--short --disaster --seeds 6");
    assert!(
        totals["disasters"] > 2 && totals["disaster_evidence"] > 10,
        "{totals:?}"
    );
}

#[test]
fn the_canary_mutant_is_caught() {
    let report = simulate("--short --seeds 20 --mutant AckBeforeAppend");
    assert!(report.contains("caught by"), "{report}");
}

#[test]
fn a_timeout_that_slow_machines_exceed_fails_the_seed() {
    for mutant in [
        "LateRaftResponseIgnored",
        "NoElectionBackoff",
        "SlowDiskCountsAsHung",
        "LookupWithinConnectTimeout",
    ] {
        check_caught("slow", mutant, "slow-world");
    }
}

#[test]
fn a_follower_rejoins_under_a_load_that_never_pauses_and_delays_no_other_partition() {
    assert_eq!(pass("--workload catch-up --seeds 12")["seeds"], 12);
    check_caught("catch-up", "FetchOutrunsDisk", "keeps-writing");
    check_caught("catch-up", "JoinNeedsPause", "rejoins");
    check_caught("catch-up", "HoldWithoutTrial", "keeps-writing");
}

#[test]
fn state_that_expires_early_fails_the_seed() {
    check_caught("expiry", "BusyExpire", "expires-early");
    check_caught("expiry", "ExpireInUse", "expires-early");
}

/// Shows that the events of real nodes reach the data-loss check.
#[test]
fn a_node_that_reports_lost_data_fails_the_seed() {
    check_caught("topics", "AnewWithinBatch", "said-lost");
}

#[test]
fn an_orphan_in_the_object_store_fails_the_seed() {
    check_caught("tiered", "SweepKeepsOrphans", "orphan");
}

#[test]
fn a_replay_of_a_stale_or_torn_journal_frame_fails_the_seed() {
    check_caught("journal", "JournalReadsTornFrames", "panic");
    check_caught("journal", "JournalReadsStaleFrames", "panic");
}

#[test]
fn a_reassignment_that_completes_early_fails_the_seed() {
    check_caught("reassign", "ReassignmentCompletesEarly", "move-completes");
}

#[test]
fn an_application_moves_to_mirrors_and_back() {
    assert_eq!(pass("--workload mirror --seeds 6")["seeds"], 6);
    check_caught("mirror", "OffsetsCopiedBeforeCut", "mirror-cut");
    check_caught(
        "mirror",
        "PromotionLeavesTransactionsOpen",
        "mirror-hanging",
    );
    check_caught("mirror", "SourceDivergenceUnchecked", "mirror-diverged");
    check_caught("mirror", "WayBackCommitsAborted", "mirror-back");
    check_caught("mirror", "WayBackSkipsLastOffsets", "mirror-back");
}

#[test]
fn a_bug_that_needs_another_request_shape_fails_the_seed() {
    check_caught("table", "LaterTopicsNotAwaited", "acked-durable");
}

#[test]
fn backups_are_restored_whole_after_an_expiry() {
    assert_eq!(pass("--workload backup --seeds 6")["seeds"], 6);
    check_caught("backup", "ExpiryKeepsOnlyLatest", "backup-intact");
    check_caught("backup", "BackupSplitsTransactions", "backup-whole");
}
