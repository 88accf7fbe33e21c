//! The effects that report a rollback or a quarantine. A finding precedes the effect that changes its log.

use alloc::format;

use crate::finding::{Cause, Finding, Kind};
use crate::ids::{BrokerId, Offset};
use crate::notice::Notice;
use crate::replica::partition::Partition;
use crate::turn::Turn;
use crate::wire::Str;

impl Partition {
    /// Reports a loss of committed records that no operator has accepted. It begins at `leader_end`, and the offsets below `committed_end`
    /// are known to have been committed. If that leaves no offset, the extent of the loss is unknown.
    pub(super) fn report_rollback(
        &self,
        turn: &mut Turn<'_>,
        cause: Cause,
        leader_end: Offset,
        committed_end: Offset,
    ) {
        let partition = Str::from(self.folder());
        let finding = Finding::new(Kind::RolledBack, partition.clone());
        turn.report(finding.because(cause).at(leader_end..committed_end));
        turn.notice(Notice::LogRolledBack {
            partition,
            leader_end,
            committed_end,
        });
    }
}

/// Reports that a broker's whole directory went back. `partition` shows that, or relies on the broker.
pub(in crate::replica) fn report_broker_rollback(
    turn: &mut Turn<'_>,
    cause: Cause,
    broker: BrokerId,
    partition: Str,
) {
    let finding = Finding::new(Kind::RolledBack, format!("broker.{}", broker.0));
    turn.report(finding.because(cause));
    turn.notice(Notice::BrokerRolledBack { broker, partition });
}

/// Reports why the next effect quarantines a directory.
pub(super) fn report_quarantine(turn: &mut Turn<'_>, cause: Cause, directory: &str) {
    turn.report(Finding::new(Kind::Quarantined, directory).because(cause));
}
