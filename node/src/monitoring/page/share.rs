//! The metrics that only share groups have. Their backlog and its age are in `highwater_group_lag` and `highwater_group_lag_seconds`.

use std::fmt;

use highwater_core::wire::generated::ShareProgress;
use prometheus_client::encoding::{DescriptorEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;

use super::{Of, Page, gauges};

type Family = (&'static str, &'static str, fn(&ShareProgress) -> i64);

const GAUGES: [Family; 3] = [
    (
        "highwater_share_in_flight_records",
        "Records that members of a share group have locked.",
        |progress| progress.in_flight.into(),
    ),
    (
        "highwater_share_delayed_records",
        "Records that wait for their delivery time or their retry backoff.",
        |progress| progress.delayed.into(),
    ),
    (
        "highwater_share_pending_dead_letters",
        "Records whose dead letters have not been written yet.",
        |progress| progress.pending_dead_letters.into(),
    ),
];

const COUNTERS: [Family; 2] = [
    (
        "highwater_share_redeliveries",
        "Deliveries of records that a share group had received before.",
        |progress| progress.redeliveries,
    ),
    (
        "highwater_share_dead_letters",
        "Records that were archived after their dead letters were written.",
        |progress| progress.dead_letters,
    ),
];

impl Page {
    pub(super) fn share_groups(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let rows = |get: fn(&ShareProgress) -> i64| {
            self.lags.iter().filter_map(move |lag| {
                let of = Of {
                    group: Some(&lag.at.group),
                    topic: &lag.at.topic,
                    partition: lag.at.number,
                };
                Some((of, get(lag.share.as_ref()?)))
            })
        };
        for (name, help, get) in GAUGES {
            gauges(to, name, help, rows(get))?;
        }
        for (name, help, get) in COUNTERS {
            let mut counter = to.encode_descriptor(name, help, None, MetricType::Counter)?;
            for (of, count) in rows(get) {
                counter
                    .encode_family(&of)?
                    .encode_counter::<NoLabelSet, _, f64>(&count.max(0).unsigned_abs(), None)?;
            }
        }
        Ok(())
    }
}
