//! Everything that seeds leave out, or do not check. `docs/internals/limits.md` states the limits of the product.
//!
//! A failing seed is never a reason to add a row. A row that names a check makes that check blind, and a run counts how often.

use std::cell::Cell;
use std::fmt;

/// The checks of delivery, offsets and ownership. A run fails if one is blind in more than [`MAX_BLIND_PERCENT`] of its occasions.
const GUARDED: [&str; 15] = [
    "acked-durable",
    "acked-survive",
    "commit-regression",
    "deleted-stay-deleted",
    "duplicate",
    "fencing",
    "final checks",
    "hw-regression",
    "log-start",
    "one-holder",
    "share-finished",
    "share-one-holder",
    "spec-group",
    "spec-produce",
    "time-lookup",
];

const MAX_BLIND_PERCENT: f64 = 10.0;

macro_rules! exclusions {
    ($($name:ident $(in $check:literal)?: $reason:literal,)+) => {
        #[derive(Clone, Copy, Debug)]
        pub(crate) enum Exclusion {
            $(#[doc = $reason] $name,)+
        }

        /// Each row, with its check if it has one.
        const ROWS: &[(Exclusion, &[&str])] = &[$((Exclusion::$name, &[$($check)?]),)+];
    };
}

exclusions! {
    PowerLossWithoutFsync: "With `flush=os` no power is cut and no fsync fails, because acknowledged records may be only in memory.",
    LossOfLastCopy: "A disk is corrupted or replaced only while another ISR member has each of its logs, and all other voters are healthy. With a `replica.lag.time.max.ms` under 2 s that can change at any moment, so those seeds damage no disk.",
    VoterRolledBack: "A voter gets an old copy of its disk only once the other voters have a controller, because it has forgotten what it acknowledged.",
    LeaderAloneInIsr: "A partition does not fail over if a short `replica.lag.time.max.ms` has left its leader as the only ISR member.",
    LongFlushTimeout: "Clients wait for a hung disk for as long as `log.flush.timeout.ms` and `replica.lag.time.max.ms` allow.",
    MajorityOfUnknownVoters: "A node stays away only if the others are a majority of every set of voters that may be in force.",
    DeadNodeIsNeeded: "A node stays dead only if the others meet `min.insync.replicas`, and are enough for the topics still to be created.",
    ExpiryWithWrongClocks: "Seeds in which state expires after seconds have at most one wrong clock, and none on a single node. With one, state may expire early by the delay of a heartbeat.",
    DelayWithWrongClocks: "A delayed record may come early by the error of the leader's clock, and waits until that clock reaches its time.",
    TieringAfterCompaction: "A topic that has been compacted is not tiered later, because its replicas may disagree on dropped tombstones.",
    GrowthUnderStreamsState: "A Streams group has no changelog if its topic grows, because Kafka requires equal partition counts.",

    AckWithoutFsync in "acked-durable": "With `flush=os` an acknowledgement promises no fsync.",
    UnseenSuccessor in "acked-survive": "Compaction may drop a row for an unacknowledged one, which is deleted before any client reads it.",
    DeposedCoordinator in "commit-regression": "A coordinator that has been replaced does not know its successor's commits.",
    LateCommit in "commit-regression": "A commit without a response may take effect after a later one of the same member.",
    DeletionOnTooFewReplicas in "deleted-stay-deleted": "Deleted records may reappear if the ISR was below its minimum at the deletion, or a disk loses the log start.",
    RetryAcrossEmptyStart in "duplicate": "A replica that starts after a deleted batch cannot recognise its retry.",
    UnwatchedPartition in "electable": "Only the first partitions of a topic are watched, because the check runs after every turn.",
    UncheckedConfirmation in "fencing": "A deposed coordinator confirms its last generation, and one that is loading confirms every heartbeat, as Kafka's does.",
    NoRecovery in "final checks": "A seed that ends with a disaster, or at a limit, never comes to rest.",
    InjectedLoss: "The health check rightly reports a node that has lost fsynced bytes, or has run without its volume.",
    InjectedState: "It also rightly reports dead nodes, wrong clocks, unreadable segments, and groups that commit counters or whose records were deleted.",
    HealthWarning: "A warning does not fail the health check.",
    UnknownEpoch in "hw-regression": "An old request has no leader epoch, and its broker has had an election meanwhile. A new leader's high watermark may lag.",
    UnknownRetention in "log-start": "The topic's model cannot tell where retention by size moves the log start.",
    RepeatedMarker in "mirror-back": "The way back stops at a marker that a new coordinator has repeated.",
    LateMembershipRequest in "one-holder": "A request that a member has given up on may still arrive, and release partitions in its name.",
    SetBackReplica: "A quarantine may be right if a replica of its partition has lost fsynced bytes, or has run without its volume.",
    UnregisteredBroker: "A broker that returns after it was unregistered cannot tell whether it has run on another directory, so it quarantines what it would truncate.",
    RecoverySampled in "recoverable": "A busy seed recovers a copy of the disk only as often as its time allows.",
    UnknownShareReset in "share-finished": "After a reset with an unknown outcome, any record of the partition may come again, or never.",
    LockInterrupted in "share-one-holder": "An election, an expired lease or a reset ends the locks of a partition.",
    UnknownGeneration in "spec-group": "After a JoinGroup or SyncGroup without a response, the model allows any member and generation until the next join.",
    UnverifiedWrite in "spec-produce": "A broker may verify a transactional write with a deposed coordinator, so a rejection is wrong only if it lasts.",
    SupersededMatch in "time-lookup": "Compaction may have removed each record that the lookup has passed.",
}

/// For each row: how often it was considered, and how often it applied.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counts([(u64, u64); ROWS.len()]);

thread_local! {
    static COUNTS: [Cell<(u64, u64)>; ROWS.len()] = const { [const { Cell::new((0, 0)) }; ROWS.len()] };
}

impl Exclusion {
    /// Counts an occasion, and returns `condition`. Join the rows of one check with `||`, so that the first sees every occasion.
    pub(crate) fn applies_if(self, condition: bool) -> bool {
        let count = |(all, applied)| (all + 1, applied + u64::from(condition));
        COUNTS.with(|counts| counts[self as usize].update(count));
        condition
    }
}

impl Default for Counts {
    fn default() -> Self {
        Self([(0, 0); ROWS.len()])
    }
}

impl Counts {
    /// Returns the counts of the seed that runs on this thread.
    pub(crate) fn of_seed() -> Self {
        Self(COUNTS.with(|counts| counts.each_ref().map(Cell::get)))
    }

    pub(crate) fn add(&mut self, other: &Self) {
        for (own, (all, applied)) in self.0.iter_mut().zip(other.0) {
            *own = (own.0 + all, own.1 + applied);
        }
    }

    /// Returns the percentage of a check's occasions in which it was blind, or `None` if it had none.
    fn blind_percent(&self, check: &str) -> Option<f64> {
        let rows = (ROWS.iter().zip(self.0)).filter(|((_, checks), _)| checks.contains(&check));
        let (all, applied) = rows.fold((0, 0), |sum, (_, row)| (row.0.max(sum.0), sum.1 + row.1));
        (all > 0).then(|| 100.0 * applied as f64 / all as f64)
    }

    /// Describes each guarded check that was blind too often, or never ran.
    pub(crate) fn too_blind(&self) -> impl Iterator<Item = String> {
        GUARDED
            .iter()
            .filter_map(|check| match self.blind_percent(check) {
                Some(..=MAX_BLIND_PERCENT) => None,
                Some(percent) => Some(format!(
                    "{check} was blind in {percent:.1} % of its occasions"
                )),
                None => Some(format!("{check} had no occasion")),
            })
    }
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for ((row, checks), (all, applied)) in ROWS.iter().zip(self.0) {
            write!(f, "\n{applied:>8}  of {all} times, {row:?} applied")?;
            for check in *checks {
                match self.blind_percent(check) {
                    Some(percent) => write!(f, "; {check} was blind in {percent:.1} %")?,
                    None => write!(f, "; {check} had no occasion")?,
                }
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rows_of_a_check_add_up_and_fail_a_run_above_a_tenth() {
        let read = |is_deposed, is_late| {
            _ = Exclusion::DeposedCoordinator.applies_if(is_deposed)
                || Exclusion::LateCommit.applies_if(is_late);
            let all = Vec::from_iter(Counts::of_seed().too_blind());
            assert!(all.contains(&"one-holder had no occasion".to_owned()));
            Vec::from_iter(
                all.into_iter()
                    .filter(|it| it.starts_with("commit-regression")),
            )
        };
        (0..9).for_each(|_| _ = read(false, false));
        assert!(read(true, false).is_empty());
        assert_eq!(
            read(false, true),
            ["commit-regression was blind in 18.2 % of its occasions"]
        );
        assert!(
            GUARDED
                .iter()
                .all(|check| ROWS.iter().any(|(_, checks)| checks.contains(check)))
        );
    }
}
