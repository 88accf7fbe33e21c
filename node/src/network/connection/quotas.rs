//! Applies a client's quotas to its connection and its requests.

use std::io;
use std::net::IpAddr;
use std::sync::atomic::Ordering;
use std::time::Duration;

use highwater_core::api::{Body, Request};
use highwater_core::security::{Quota, QuotaKind};

use super::Entrance;
use crate::io::clock;
use crate::network::security::{Charge, Policy};

/// The quota that a fetch's records are charged to.
#[derive(Debug)]
pub(super) struct FetchQuota {
    quota: Quota,
    /// At the moment when the request arrived.
    was_exceeded: bool,
}

impl FetchQuota {
    /// Charges for the records of the response. `was_refused` says that the connection's previous fetch lost its records to the quota.
    pub(super) fn charge(
        &self,
        policy: &Policy,
        bytes: u64,
        can_refuse: bool,
        was_refused: bool,
    ) -> Charge {
        // A fetch that waits for `min_bytes` would otherwise always find the quota used up by a faster consumer.
        let has_turn = was_refused && !self.was_exceeded;
        policy.charge_fetch(&self.quota, bytes, can_refuse && !has_turn)
    }
}

/// Charges for a request of `len` bytes, and limits the size of a fetch. Returns the throttle, and the quota for the response's records.
pub(super) fn on_request(
    policy: &Policy,
    request: &mut Request,
    len: u64,
    arrived: Duration,
) -> (Duration, Option<Box<FetchQuota>>) {
    let quota = |kind| policy.quota(kind, &request.client);
    let limit = |max_bytes: &mut i32, allowed: fn(&Policy, &Quota) -> i32| {
        let quota = quota(QuotaKind::Fetch)?;
        *max_bytes = allowed(policy, &quota).min(*max_bytes);
        let was_exceeded = policy.is_exceeded(&quota);
        Some(Box::new(FetchQuota {
            quota,
            was_exceeded,
        }))
    };
    let (for_bytes, fetch_quota) = match &mut request.body {
        Body::Produce(_) => (
            quota(QuotaKind::Produce).map(|quota| policy.charge(&quota, len)),
            None,
        ),
        Body::Fetch(fetch) => (None, limit(&mut fetch.max_bytes, Policy::max_fetch_bytes)),
        Body::ShareFetch(fetch) => (
            None,
            limit(&mut fetch.max_bytes, Policy::max_share_fetch_bytes),
        ),
        _ => (None, None),
    };
    let for_time = quota(QuotaKind::Request).map(|quota| policy.charge_time(&quota, arrived));
    (for_bytes.max(for_time).unwrap_or_default(), fetch_quota)
}

/// Waits for the `connection_creation_rate` of a client on the controller listener, which is known to be a client only after its login.
///
/// # Errors
/// If the connection is to be closed instead.
pub(super) async fn pace_connection(entrance: &Entrance, address: IpAddr) -> io::Result<()> {
    let delay = entrance.policy.connection_delay(address);
    if delay != Some(Duration::ZERO) {
        entrance.counts.throttles.fetch_add(1, Ordering::Relaxed);
        clock::sleep(
            delay.ok_or_else(|| io::Error::other("connection_creation_rate is exceeded"))?,
        )
        .await;
    }
    Ok(())
}
