//! The bounds of the model of consumer groups (KIP-848), and of Streams groups (KIP-1071).

use highwater_models::consumer_groups::{Bounds, ConsumerGroups};
use highwater_models::report::Report;
use highwater_models::walk::Walks;

use crate::effort::{Effort, explore, walk};

fn within(name: &'static str, bounds: Bounds, effort: Effort) -> Report {
    let model = ConsumerGroups {
        bounds,
        convergence_sample: 32,
        is_streams: name.starts_with("streams"),
    };
    explore(name, model, effort)
}

/// Members that time out and commit late.
pub(super) fn members(effort: Effort) -> Report {
    let bounds = Bounds {
        commits: 1,
        timeouts: 1,
        ..Bounds::default()
    };
    within("consumer-groups", bounds, effort)
}

/// Lost responses, and a coordinator that crashes.
pub(super) fn crash(effort: Effort) -> Report {
    let bounds = Bounds {
        commits: 1,
        breaks: 1,
        crashes: 1,
        ..Bounds::default()
    };
    within("consumer-groups-crash", bounds, effort)
}

/// A member dies while the coordinator moves.
pub(super) fn deaths(effort: Effort) -> Report {
    let bounds = Bounds {
        deaths: 1,
        breaks: 1,
        bounces: 1,
        ..Bounds::default()
    };
    within("consumer-groups-deaths", bounds, effort)
}

/// Members that leave and restart, and commit late.
pub(super) fn restarts(effort: Effort) -> Report {
    let bounds = Bounds {
        commits: 1,
        restarts: 1,
        ..Bounds::default()
    };
    within("consumer-groups-restarts", bounds, effort)
}

/// All events together, at random.
pub(super) fn walks(effort: Effort) -> Report {
    at_random("consumer-groups-walks", effort)
}

fn at_random(name: &'static str, effort: Effort) -> Report {
    let bounds = Bounds {
        commits: 4,
        timeouts: 3,
        restarts: 3,
        deaths: 1,
        breaks: 4,
        bounces: 2,
        crashes: 2,
    };
    let how = Walks {
        walks: 2_000,
        depth: 100,
        calm: 5,
    };
    let model = ConsumerGroups {
        bounds,
        convergence_sample: 64,
        is_streams: name.starts_with("streams"),
    };
    walk(name, &model, how, effort)
}

/// Stream threads that restart, one of them in the other's process, and commit late.
pub(super) fn streams(effort: Effort) -> Report {
    let bounds = Bounds {
        commits: 1,
        restarts: 1,
        ..Bounds::default()
    };
    within("streams-groups", bounds, effort)
}

/// A stream thread dies while the coordinator crashes.
pub(super) fn streams_crash(effort: Effort) -> Report {
    let bounds = Bounds {
        deaths: 1,
        crashes: 1,
        ..Bounds::default()
    };
    within("streams-groups-crash", bounds, effort)
}

/// All events together in a Streams group, at random.
pub(super) fn streams_walks(effort: Effort) -> Report {
    at_random("streams-groups-walks", effort)
}
