//! Limits how often a recurring [`Notice`] is logged.

use std::time::Duration;

use highwater_core::Notice;

use crate::io::clock;

/// Equal notices are logged at most this often.
const INTERVAL: Duration = Duration::from_secs(30);

/// Limits the lines of one interval, because a peer chooses some of their fields.
const MAX_RECENT: usize = 100;

/// The recurring notices that were logged within the last interval, and when.
#[derive(Debug, Default)]
pub(crate) struct RecentNotices(Vec<(Notice, Duration)>);

impl RecentNotices {
    /// Returns true if the notice is to be logged now.
    pub(crate) fn admit(&mut self, notice: &Notice) -> bool {
        if !notice.is_recurring() {
            return true;
        }
        let now = clock::mono();
        self.0.retain(|(_, at)| now < *at + INTERVAL);
        let is_due = self.0.len() < MAX_RECENT && self.0.iter().all(|(other, _)| other != notice);
        if is_due {
            self.0.push((notice.clone(), now));
        }
        is_due
    }
}
