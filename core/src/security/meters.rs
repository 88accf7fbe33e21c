//! Measures clients against their quotas, with one token bucket per quota.

use alloc::collections::BTreeMap;
use core::time::Duration;

use super::{MAX_ENTRIES, Quota};

/// The longest throttle: what `throttle_time_ms` can express.
const MAX_THROTTLE: Duration = Duration::from_millis(i32::MAX as u64);

/// How often full buckets are removed.
const PURGE_INTERVAL: Duration = Duration::from_secs(10);

/// The buckets that are not full. Time is the caller's, from any fixed origin.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Meters {
    /// When each bucket will be full again.
    full_at: BTreeMap<Quota, Duration>,
    next_purge: Duration,
}

impl Meters {
    /// Takes `amount` from the quota's bucket, which holds `burst` at the quota's rate. Returns how long the client must wait.
    ///
    /// The bucket can go into debt, so a request that is larger than the bucket is delayed and not refused forever (KAFKA-9677).
    pub fn charge(
        &mut self,
        quota: &Quota,
        amount: f64,
        now: Duration,
        burst: Duration,
    ) -> Duration {
        if now >= self.next_purge {
            self.full_at.retain(|_, full_at| *full_at > now);
            self.next_purge = now + PURGE_INTERVAL;
        }
        // Clients choose their ids, so beyond a limit they share a bucket.
        let is_tracked = self.full_at.len() < MAX_ENTRIES || self.full_at.contains_key(quota);
        let bucket = if is_tracked {
            quota.clone()
        } else {
            Quota::shared(quota.kind(), quota.rate())
        };
        let full_at = self.full_at.entry(bucket).or_default();
        let cost = Duration::try_from_secs_f64(amount / quota.rate()).unwrap_or(MAX_THROTTLE);
        let debt = full_at
            .saturating_sub(now)
            .saturating_add(cost)
            .min(MAX_THROTTLE);
        *full_at = now + debt;
        debt.saturating_sub(burst)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::security::QuotaKind;

    #[test]
    fn a_client_waits_for_what_exceeds_the_burst() {
        let (quota, mut meters) = (Quota::shared(QuotaKind::Fetch, 100.0), Meters::default());
        let mut charge = |amount, now| {
            meters
                .charge(
                    &quota,
                    amount,
                    Duration::from_secs(now),
                    Duration::from_secs(10),
                )
                .as_secs()
        };
        assert_eq!(
            [
                charge(1_000.0, 0),
                charge(300.0, 0),
                charge(0.0, 2),
                charge(0.0, 3)
            ],
            [0, 3, 1, 0]
        );
        // KAFKA-9677: more than the bucket holds, and afterwards the client can go on.
        assert_eq!([charge(5_000.0, 100), charge(0.0, 140)], [40, 0]);
    }
}
