//! The names under which the health check reports findings. Each is a heading of `docs/troubleshooting.md`, and scripts match on them.

use highwater_core::finding::Kind;

/// The worst first: what loses more records the longer it lasts, what is lost, what is unavailable, and what is at risk.
const FAILURES: [(&str, &[Kind]); 26] = [
    ("nodes that went back in time", &[Kind::WentBack]),
    ("a later history in the object store", &[Kind::LaterHistory]),
    ("suspended retention and compaction", &[Kind::LaterMetadata]),
    (
        "unrecovered replicas",
        &[Kind::RolledBack, Kind::UnrecoveredCopy],
    ),
    ("lost replicas", &[Kind::LostReplica]),
    ("lost objects", &[Kind::LostObject]),
    ("unrecovered objects", &[Kind::UnrecoveredObjects]),
    ("groups beyond the log end", &[Kind::GroupBeyondEnd]),
    // A producer cannot be fenced while its transaction hangs.
    ("hanging transactions", &[Kind::HangingTransaction]),
    ("rolled-back producers", &[Kind::RolledBackProducer]),
    ("no active controller", &[Kind::NoController]),
    ("offline partitions", &[Kind::OfflinePartition]),
    ("the wrong object store", &[Kind::WrongStore]),
    ("a failing object store", &[Kind::FailingStore]),
    ("unreadable objects", &[Kind::UnreadableObject]),
    ("failed replicas", &[Kind::FailedReplica]),
    ("suspended replicas", &[Kind::SuspendedReplica]),
    ("corrupt replicas", &[Kind::CorruptReplica]),
    ("nodes of another cluster", &[Kind::ForeignNode]),
    ("groups before the log start", &[Kind::GroupBeforeStart]),
    ("wrong clocks", &[Kind::WrongClock]),
    ("dead brokers", &[Kind::DeadBroker]),
    ("unreachable brokers", &[Kind::UnreachableBroker]),
    ("silent voters", &[Kind::SilentVoter]),
    ("under-replicated partitions", &[Kind::UnderReplicated]),
    (
        "internal topics with too few replicas",
        &[Kind::ShortInternalTopic],
    ),
];

/// These do not fail the check, because an ordinary day has them: every rolling change of a default makes the defaults differ.
const WARNINGS: [(&str, &[Kind]); 6] = [
    ("other histories in the object store", &[Kind::OtherHistory]),
    ("skipped records", &[Kind::SkippedRecords]),
    ("delayed retention", &[Kind::DelayedRetention]),
    ("differing defaults", &[Kind::DifferingDefault]),
    ("quarantined copies", &[Kind::Quarantined]),
    ("stale leader epochs", &[Kind::StaleGroupEpoch]),
];

/// A worse problem is less.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Problem {
    rank: usize,
    pub name: &'static str,
}

impl Problem {
    pub fn of(kind: Kind) -> Self {
        let mut rows = FAILURES.iter().chain(&WARNINGS).enumerate();
        let (rank, (name, _)) = (rows.find(|(_, row)| row.1.contains(&kind)))
            .expect("a test finds a row for each kind");
        Self { rank, name }
    }

    pub fn is_warning(self) -> bool {
        self.rank >= FAILURES.len()
    }

    /// Returns the address of its heading in the manual.
    pub fn manual(self) -> String {
        format!("docs/troubleshooting.md#{}", self.name.replace(' ', "-"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_has_a_problem() {
        assert_eq!(
            Kind::ALL
                .iter()
                .filter(|kind| Problem::of(**kind).is_warning())
                .count(),
            WARNINGS.len()
        );
    }
}
