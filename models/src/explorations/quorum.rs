//! How far the metadata quorum is looked at.

use highwater_models::quorum::changes::VoterChanges;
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

/// Three voters and an observer: voters change, and one loses its disk.
pub(super) fn changes(effort: Effort) -> Report {
    let model = VoterChanges {
        founders: 3,
        nodes: 4,
        steps: 3,
        disks: 2,
        cuts: &[0, 1 << 1, 1 << 3],
        weathers: &[Weather::Fair],
        snapshots: false,
    };
    explore("quorum-changes", model, effort)
}

/// A single voter grows, and its log has a membership in which it is the only voter.
pub(super) fn growth(effort: Effort) -> Report {
    change_walks("quorum-growth-walks", 1, false, effort)
}

/// Voter changes, disk replacements and network faults at once, at random.
pub(super) fn changes_walks(effort: Effort) -> Report {
    change_walks("quorum-changes-walks", 3, true, effort)
}

fn change_walks(name: &'static str, founders: i32, snapshots: bool, effort: Effort) -> Report {
    let model = VoterChanges {
        founders,
        nodes: 4,
        steps: 10,
        disks: 2,
        cuts: &[
            0,
            0,
            0,
            1 << 1,
            1 << 2,
            1 << 3,
            1 << 4,
            0b110,
            0b1010,
            0b11000,
        ],
        weathers: &[
            Weather::Fair,
            Weather::Fair,
            Weather::Loses,
            Weather::Reorders,
            Weather::Repeats,
        ],
        snapshots,
    };
    let how = Walks {
        walks: 300,
        depth: model.steps,
        calm: 3,
    };
    walk(name, &model, how, effort)
}
