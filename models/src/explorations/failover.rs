//! The bounds of exactly-once delivery across a failover of the transaction coordinator.

use highwater_models::report::Report;
use highwater_models::transactions::failover::{Bounds, Failover};

use crate::effort::{Effort, explore};

/// The coordinator is fenced while it runs. Until it learns of that, it sends markers and answers the producer.
pub(super) fn deposed(effort: Effort) -> Report {
    let bounds = Bounds {
        transactions: 2,
        aborts: 1,
        ..Bounds::default()
    };
    explore(
        "transactions-failover",
        Failover { bounds, rests: 16 },
        effort,
    )
}

/// The coordinator loses power, and a marker or its response is lost or late, before or after the failover.
pub(super) fn crash(effort: Effort) -> Report {
    let bounds = Bounds {
        transactions: 2,
        aborts: 1,
        breaks: 1,
        crashes: true,
    };
    let model = Failover { bounds, rests: 16 };
    explore("transactions-failover-crash", model, effort)
}
