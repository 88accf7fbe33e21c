//! The bounds of each model. `models/bounds.md` lists them with their sizes.

mod consumer_groups;
mod failover;
mod quorum;
mod replicas;
mod share_groups;
mod small;

use highwater_models::groups::{self, Groups};
use highwater_models::offsets::{self, Offsets};
use highwater_models::one_log::{self, OneLog};
use highwater_models::report::Report;
use highwater_models::tiering::Tiering;
use highwater_models::tiering::store_faults::StoreFaults;
use highwater_models::transactions::{self, Transactions};
use highwater_models::twin::Twin;
use highwater_models::walk::Walks;

use crate::effort::{Effort, explore, walk};

/// A model's name, and what explores it.
pub(crate) type Model = (&'static str, fn(Effort) -> Report);

/// Every model.
pub(crate) const MODELS: [Model; 84] = [
    ("one-log-small", small::one_log),
    ("replicas-small", small::replicas),
    ("offsets-small", small::offsets),
    ("groups-small", small::groups),
    ("transactions-small", small::transactions),
    ("share-groups-small", small::share_groups),
    ("quorum-small", small::quorum),
    ("quorum-changes-small", small::quorum_changes),
    ("one-log", one_log),
    ("one-log-walks", one_log_walks),
    ("replicas-crash", replicas::crash),
    ("replicas-elections", replicas::elections),
    ("replicas-in-sync", replicas::in_sync),
    ("replicas-fences", replicas::fences),
    ("replicas-late", replicas::late),
    ("replicas-failures", replicas::failures),
    ("replicas-rot", replicas::rot),
    ("replicas-blackout", replicas::blackout),
    ("replicas-blackout-more", replicas::blackout_more),
    ("replicas-replaced", replicas::replaced),
    ("replicas-few", replicas::few),
    ("replicas-min-isr-crash", replicas::min_isr_crash),
    ("replicas-min-isr-lags", replicas::min_isr_lags),
    ("replicas-min-isr-elections", replicas::min_isr_elections),
    ("replicas-growing", replicas::growing),
    ("replicas-moving", replicas::moving),
    ("replicas-moving-late", replicas::moving_late),
    ("replicas-refused", replicas::refused),
    ("replicas-wishes", replicas::wishes),
    ("replicas-deposed", replicas::deposed),
    ("replicas-governing", replicas::governing),
    ("replicas-governing-follows", replicas::governing_follows),
    ("replicas-succeeding", replicas::succeeding),
    ("replicas-lacks", replicas::lacks),
    ("replicas-overruled", replicas::overruled),
    ("replicas-overruled-replaced", replicas::overruled_replaced),
    ("replicas-let-in", replicas::let_in),
    ("replicas-let-in-replaced", replicas::let_in_replaced),
    ("replicas-let-in-again", replicas::let_in_again),
    ("replicas-joining", replicas::joining),
    ("replicas-snapshots", replicas::snapshots),
    ("replicas-replays", replicas::replays),
    ("replicas-unsynced", replicas::unsynced),
    ("replicas-repeats", replicas::repeats),
    ("replicas-walks", replicas::walks),
    ("offsets", offsets),
    ("offsets-steps", offsets_steps),
    ("offsets-walks", offsets_walks),
    ("groups", groups),
    ("groups-moves", groups_moves),
    ("groups-deaths", groups_deaths),
    ("groups-walks", groups_walks),
    ("streams-groups", consumer_groups::streams),
    ("streams-groups-crash", consumer_groups::streams_crash),
    ("streams-groups-walks", consumer_groups::streams_walks),
    ("consumer-groups", consumer_groups::members),
    ("consumer-groups-crash", consumer_groups::crash),
    ("consumer-groups-deaths", consumer_groups::deaths),
    ("consumer-groups-restarts", consumer_groups::restarts),
    ("consumer-groups-walks", consumer_groups::walks),
    ("transactions", transactions),
    ("transactions-moves", transactions_moves),
    ("transactions-crash", transactions_crash),
    ("transactions-offsets", transactions_offsets),
    ("transactions-forged", transactions_forged),
    ("transactions-failover", failover::deposed),
    ("transactions-failover-crash", failover::crash),
    ("transactions-walks", transactions_walks),
    ("share-groups", share_groups::locks),
    ("share-groups-crash", share_groups::crash),
    ("share-groups-moves", share_groups::moves),
    ("share-groups-walks", share_groups::walks),
    ("tiering", tiering),
    ("tiering-deletion", tiering_deletion),
    ("tiering-store-faults", tiering_store_faults),
    ("tiering-walks", tiering_walks),
    ("twin", twin),
    ("quorum", quorum::forgets),
    ("quorum-frames", quorum::frames),
    ("quorum-snapshots", quorum::snapshots),
    ("quorum-walks", quorum::walks),
    ("quorum-changes", quorum::changes),
    ("quorum-changes-walks", quorum::changes_walks),
    ("quorum-growth-walks", quorum::growth),
];

/// Walks through the models of one node and one client.
const ON_ONE_NODE: Walks = Walks {
    walks: 2_000,
    depth: 120,
    calm: 6,
};

fn one_log(effort: Effort) -> Report {
    let bounds = one_log::Bounds {
        batches: 4,
        in_flight: 3,
        crashes: 2,
        breaks: 2,
        amnesias: 1,
    };
    explore("one-log", OneLog { bounds }, effort)
}

/// More batches than a log remembers of their producer, and power cuts again and again.
fn one_log_walks(effort: Effort) -> Report {
    let bounds = one_log::Bounds {
        batches: 16,
        in_flight: 5,
        crashes: 6,
        breaks: 6,
        amnesias: 1,
    };
    walk("one-log-walks", &OneLog { bounds }, ON_ONE_NODE, effort)
}

fn offsets(effort: Effort) -> Report {
    let bounds = offsets::Bounds {
        records: 2,
        crashes: 1,
        bounces: 1,
        deaths: 1,
        breaks: 1,
        neighbour: false,
    };
    explore("offsets", Offsets { bounds }, effort)
}

/// A coordinator that reads its log in several steps, and loses its partition meanwhile.
fn offsets_steps(effort: Effort) -> Report {
    let bounds = offsets::Bounds {
        records: 1,
        crashes: 1,
        bounces: 2,
        deaths: 1,
        breaks: 0,
        neighbour: true,
    };
    explore("offsets-steps", Offsets { bounds }, effort)
}

/// Many commits, which a coordinator reads back again and again.
fn offsets_walks(effort: Effort) -> Report {
    let bounds = offsets::Bounds {
        records: 6,
        crashes: 4,
        bounces: 4,
        deaths: 4,
        breaks: 4,
        neighbour: true,
    };
    walk("offsets-walks", &Offsets { bounds }, ON_ONE_NODE, effort)
}

/// A group whose members come and go, on a coordinator that does, too.
fn groups(effort: Effort) -> Report {
    let bounds = groups::Bounds {
        commits: 1,
        timeouts: 1,
        replacements: 1,
        leaves: 0,
        deaths: 0,
        breaks: 0,
        bounces: 0,
        crashes: 0,
    };
    explore("groups", Groups { bounds, rests: 8 }, effort)
}

/// A group whose answers are lost, and whose coordinator moves.
fn groups_moves(effort: Effort) -> Report {
    let bounds = groups::Bounds {
        commits: 1,
        timeouts: 0,
        replacements: 0,
        leaves: 0,
        deaths: 0,
        breaks: 1,
        bounces: 1,
        crashes: 1,
    };
    explore("groups-moves", Groups { bounds, rests: 8 }, effort)
}

/// A member dies while its coordinator moves: whoever takes over must notice.
fn groups_deaths(effort: Effort) -> Report {
    let bounds = groups::Bounds {
        commits: 0,
        timeouts: 0,
        replacements: 0,
        leaves: 0,
        deaths: 1,
        breaks: 0,
        bounces: 1,
        crashes: 0,
    };
    explore("groups-deaths", Groups { bounds, rests: 8 }, effort)
}

/// Everything that happens to groups at once, at random.
fn groups_walks(effort: Effort) -> Report {
    let bounds = groups::Bounds {
        commits: 6,
        timeouts: 4,
        replacements: 2,
        leaves: 1,
        deaths: 1,
        breaks: 4,
        bounces: 2,
        crashes: 2,
    };
    let how = Walks {
        walks: 10_000,
        depth: 100,
        calm: 5,
    };
    let model = Groups { bounds, rests: 64 };
    walk("groups-walks", &model, how, effort)
}

/// Producers of transactions that are fenced, take too long, change their minds, and are heard late.
fn transactions(effort: Effort) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        aborts: 1,
        timeouts: 1,
        breaks: 1,
        ..transactions::Bounds::default()
    };
    explore("transactions", Transactions { bounds, rests: 16 }, effort)
}

/// What transactions write to, and what coordinates them, has no leader for a while.
fn transactions_moves(effort: Effort) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        bounces: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-moves", model, effort)
}

/// Power is cut at any point of a transaction.
fn transactions_crash(effort: Effort) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        crashes: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-crash", model, effort)
}

/// The group's offsets are committed in transactions and outside of them.
fn transactions_offsets(effort: Effort) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        overtakes: 1,
        bounces: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-offsets", model, effort)
}

/// Somebody ends transactions that are not theirs.
fn transactions_forged(effort: Effort) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        aborts: 1,
        forgeries: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-forged", model, effort)
}

/// Everything that happens to transactions at once, at random.
fn transactions_walks(effort: Effort) -> Report {
    let bounds = transactions::Bounds {
        transactions: 5,
        aborts: 2,
        timeouts: 2,
        breaks: 3,
        bounces: 3,
        crashes: 2,
        overtakes: 2,
        forgeries: 1,
    };
    let how = Walks {
        walks: 4_000,
        depth: 120,
        calm: 5,
    };
    let model = Transactions { bounds, rests: 16 };
    walk("transactions-walks", &model, how, effort)
}

/// An upload that times out and is repeated, and a leader change.
fn tiering(effort: Effort) -> Report {
    let model = Tiering {
        timeouts: 1,
        ticks: 1,
        sweeps: 0,
        deletions: 0,
    };
    explore("tiering", model, effort)
}

/// An upload, a leader change, a sweep and DeleteRecords.
fn tiering_deletion(effort: Effort) -> Report {
    let model = Tiering {
        timeouts: 0,
        ticks: 0,
        sweeps: 1,
        deletions: 1,
    };
    explore("tiering-deletion", model, effort)
}

/// An upload that the store loses, or a broker with another store.
fn tiering_store_faults(effort: Effort) -> Report {
    explore(
        "tiering-store-faults",
        StoreFaults {
            ticks: 3,
            faults: 1,
        },
        effort,
    )
}

/// A copy of a broker registers, while the broker's connections are reset, its session expires, or it ends.
fn twin(effort: Effort) -> Report {
    explore(
        "twin",
        Twin {
            attempts: 5,
            heartbeats: 3,
            resets: 2,
        },
        effort,
    )
}

fn tiering_walks(effort: Effort) -> Report {
    let model = Tiering {
        timeouts: 2,
        ticks: 3,
        sweeps: 2,
        deletions: 1,
    };
    walk("tiering-walks", &model, ON_ONE_NODE, effort)
}
