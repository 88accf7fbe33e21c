//! How far the metadata quorum is looked at.

use highwater_models::quorum::{Bounds, Quorum, Weather};
use highwater_models::report::Report;
use highwater_models::walk::Walks;

use crate::effort::{Effort, explore, walk};

const ANY_WEATHER: &[Weather] = &[
    Weather::Fair,
    Weather::Loses,
    Weather::Reorders,
    Weather::Repeats,
    Weather::OneWay,
];

/// Voters lose what they had not stored, or their disks.
pub(super) fn forgets(effort: Effort) -> Report {
    let bounds = Bounds {
        steps: 3,
        forgets: 2,
        replaced: 2,
        weathers: &[Weather::Fair],
        snapshots: false,
    };
    explore("quorum", Quorum { bounds, rests: 16 }, effort)
}

/// Frames are lost, late or twice, or get through one way only: those that bring snapshots, too.
pub(super) fn frames(effort: Effort) -> Report {
    let bounds = Bounds {
        steps: 3,
        forgets: 0,
        replaced: 0,
        weathers: ANY_WEATHER,
        snapshots: true,
    };
    explore("quorum-frames", Quorum { bounds, rests: 8 }, effort)
}

/// A voter starts again from its snapshot, or is sent one for its empty disk.
pub(super) fn snapshots(effort: Effort) -> Report {
    let bounds = Bounds {
        steps: 3,
        forgets: 1,
        replaced: 1,
        weathers: &[Weather::Fair],
        snapshots: true,
    };
    explore("quorum-snapshots", Quorum { bounds, rests: 2 }, effort)
}

/// Everything that happens to voters at once, at random.
pub(super) fn walks(effort: Effort) -> Report {
    let bounds = Bounds {
        steps: 10,
        forgets: 4,
        replaced: 1,
        weathers: ANY_WEATHER,
        snapshots: true,
    };
    let how = Walks {
        walks: 400,
        depth: bounds.steps,
        calm: 3,
    };
    walk("quorum-walks", &Quorum { bounds, rests: 2 }, how, effort)
}
