//! The bounds of the model of share groups (KIP-932).

use highwater_models::report::Report;
use highwater_models::share_groups::{Bounds, ShareGroups};
use highwater_models::walk::Walks;

use crate::effort::{Effort, explore, walk};

/// Locks that expire, and connections that break.
pub(super) fn locks(effort: Effort) -> Report {
    let bounds = Bounds {
        fetches: 4,
        ticks: 1,
        breaks: 1,
        ..Bounds::default()
    };
    explore(
        "share-groups",
        ShareGroups {
            bounds,
            drain_sample: 32,
        },
        effort,
    )
}

/// A power cut at any step.
pub(super) fn crash(effort: Effort) -> Report {
    let bounds = Bounds {
        fetches: 3,
        crashes: 1,
        ..Bounds::default()
    };
    explore(
        "share-groups-crash",
        ShareGroups {
            bounds,
            drain_sample: 32,
        },
        effort,
    )
}

/// The partition's leader or the coordinator moves at any step.
pub(super) fn moves(effort: Effort) -> Report {
    let bounds = Bounds {
        fetches: 3,
        bounces: 1,
        ..Bounds::default()
    };
    explore(
        "share-groups-moves",
        ShareGroups {
            bounds,
            drain_sample: 32,
        },
        effort,
    )
}

/// All events together, at random.
pub(super) fn walks(effort: Effort) -> Report {
    let bounds = Bounds {
        fetches: 12,
        ticks: 4,
        breaks: 3,
        bounces: 3,
        crashes: 2,
    };
    let how = Walks {
        walks: 2_000,
        depth: 100,
        calm: 5,
    };
    walk(
        "share-groups-walks",
        &ShareGroups {
            bounds,
            drain_sample: 64,
        },
        how,
        effort,
    )
}
