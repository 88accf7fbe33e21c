//! `one-history`: no replica quarantines its log as that of another history, unless a disaster, lost fsynced bytes or a run
//! without its volume can have caused one.
//!
//! Such a quarantine loses nothing, so no other check sees it. But the replica copies its whole log again, and keeps the former for good.

use highwater_core::finding::Cause;
use highwater_core::{BrokerId, Effect, SegmentOp};

/// Describes the first such quarantine among the effects.
pub(super) fn quarantine_in(me: BrokerId, effects: &[Effect]) -> Option<String> {
    effects.windows(2).find_map(|pair| {
        let [
            Effect::Report(finding),
            Effect::Segment(_, SegmentOp::Refill { overruled, .. }),
        ] = pair
        else {
            return None;
        };
        // An empty log has nothing to compare, so it gives way to a leader that starts earlier. Any other log with this cause is also
        // reported as a rollback, which `healthy` sees.
        (*overruled && finding.cause != Some(Cause::LeaderBehind))
            .then(|| format!("node {me}: {finding:?}"))
    })
}
