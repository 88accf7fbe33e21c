//! Bounds that `cargo test-optimised` exhausts in seconds, for the models whose other bounds take longer.

use highwater_models::quorum::changes::VoterChanges;
use highwater_models::quorum::{self, Quorum, Weather};
use highwater_models::replicas::{self, Begins, Replicas};
use highwater_models::report::Report;
use highwater_models::{groups, offsets, one_log, share_groups, transactions};

use crate::effort::{Effort, explore};

pub(super) fn one_log(effort: Effort) -> Report {
    let bounds = one_log::Bounds {
        batches: 3,
        in_flight: 2,
        crashes: 1,
        breaks: 1,
        amnesias: 1,
    };
    explore("one-log-small", one_log::OneLog { bounds }, effort)
}

pub(super) fn replicas(effort: Effort) -> Report {
    let model = Replicas {
        bounds: replicas::Bounds {
            batches: 1,
            crashes: 1,
            elections: 1,
            ..replicas::Bounds::default()
        },
        begins: Begins::New,
        min_in_sync: &[1],
        rests: 64,
    };
    explore("replicas-small", model, effort)
}

pub(super) fn offsets(effort: Effort) -> Report {
    let bounds = offsets::Bounds {
        records: 2,
        crashes: 1,
        bounces: 1,
        deaths: 1,
        breaks: 0,
        neighbour: false,
    };
    explore("offsets-small", offsets::Offsets { bounds }, effort)
}

pub(super) fn groups(effort: Effort) -> Report {
    let bounds = groups::Bounds {
        commits: 1,
        timeouts: 1,
        replacements: 0,
        leaves: 0,
        deaths: 0,
        breaks: 0,
        bounces: 0,
        crashes: 0,
    };
    explore("groups-small", groups::Groups { bounds, rests: 8 }, effort)
}

pub(super) fn transactions(effort: Effort) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        aborts: 1,
        ..transactions::Bounds::default()
    };
    let model = transactions::Transactions { bounds, rests: 16 };
    explore("transactions-small", model, effort)
}

pub(super) fn share_groups(effort: Effort) -> Report {
    let model = share_groups::ShareGroups {
        bounds: share_groups::Bounds {
            fetches: 3,
            ticks: 1,
            ..share_groups::Bounds::default()
        },
        drain_sample: 32,
    };
    explore("share-groups-small", model, effort)
}

pub(super) fn quorum(effort: Effort) -> Report {
    let bounds = quorum::Bounds {
        steps: 3,
        forgets: 1,
        replaced: 0,
        weathers: &[Weather::Fair],
        snapshots: false,
    };
    explore("quorum-small", Quorum { bounds, rests: 16 }, effort)
}

pub(super) fn quorum_changes(effort: Effort) -> Report {
    let model = VoterChanges {
        founders: 3,
        nodes: 4,
        steps: 2,
        disks: 1,
        cuts: &[0, 1 << 1, 1 << 3],
        weathers: &[Weather::Fair],
        snapshots: false,
    };
    explore("quorum-changes-small", model, effort)
}
