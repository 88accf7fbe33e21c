//! How far each model is looked at: as far as a few tens of seconds go.

mod quorum;

use highwater_core::BrokerId;
use highwater_models::groups::{self, Groups};
use highwater_models::offsets::{self, Offsets};
use highwater_models::one_log::{self, OneLog};
use highwater_models::replicas::{Begins, Bounds, Replicas};
use highwater_models::report::{Report, explore};
use highwater_models::transactions::{self, Transactions};
use highwater_models::walk::{Walks, walk};

/// A model's name, and what explores it with so many threads.
pub(crate) type Model = (&'static str, fn(usize) -> Report);

/// Every model.
pub(crate) const MODELS: [Model; 46] = [
    ("one-log", one_log),
    ("one-log-walks", one_log_walks),
    ("replicas-crash", replicas_crash),
    ("replicas-elections", replicas_elections),
    ("replicas-in-sync", replicas_in_sync),
    ("replicas-fences", replicas_fences),
    ("replicas-late", replicas_late),
    ("replicas-failures", replicas_failures),
    ("replicas-rot", replicas_rot),
    ("replicas-blackout", replicas_blackout),
    ("replicas-blackout-more", replicas_blackout_more),
    ("replicas-replaced", replicas_replaced),
    ("replicas-few", replicas_few),
    ("replicas-refused", replicas_refused),
    ("replicas-wishes", replicas_wishes),
    ("replicas-deposed", replicas_deposed),
    ("replicas-governing", replicas_governing),
    ("replicas-governing-follows", replicas_governing_follows),
    ("replicas-lacks", replicas_lacks),
    ("replicas-overruled", replicas_overruled),
    ("replicas-overruled-replaced", replicas_overruled_replaced),
    ("replicas-let-in", replicas_let_in),
    ("replicas-let-in-replaced", replicas_let_in_replaced),
    ("replicas-let-in-again", replicas_let_in_again),
    ("replicas-snapshots", replicas_snapshots),
    ("replicas-replays", replicas_replays),
    ("replicas-unsynced", replicas_unsynced),
    ("replicas-repeats", replicas_repeats),
    ("replicas-walks", replicas_walks),
    ("offsets", offsets),
    ("offsets-steps", offsets_steps),
    ("offsets-walks", offsets_walks),
    ("groups", groups),
    ("groups-moves", groups_moves),
    ("groups-deaths", groups_deaths),
    ("groups-walks", groups_walks),
    ("transactions", transactions),
    ("transactions-moves", transactions_moves),
    ("transactions-crash", transactions_crash),
    ("transactions-offsets", transactions_offsets),
    ("transactions-forged", transactions_forged),
    ("transactions-walks", transactions_walks),
    ("quorum", quorum::forgets),
    ("quorum-frames", quorum::frames),
    ("quorum-snapshots", quorum::snapshots),
    ("quorum-walks", quorum::walks),
];

/// Walks through the models of one node and one client.
const ON_ONE_NODE: Walks = Walks {
    walks: 2_000,
    depth: 120,
    calm: 6,
};

fn one_log(threads: usize) -> Report {
    let bounds = one_log::Bounds {
        batches: 4,
        in_flight: 3,
        crashes: 2,
        breaks: 2,
        amnesias: 1,
    };
    explore("one-log", OneLog { bounds }, threads)
}

/// More batches than a log remembers of their producer, and power cuts again and again.
fn one_log_walks(threads: usize) -> Report {
    let bounds = one_log::Bounds {
        batches: 16,
        in_flight: 5,
        crashes: 6,
        breaks: 6,
        amnesias: 1,
    };
    walk("one-log-walks", &OneLog { bounds }, ON_ONE_NODE, threads)
}

fn replicas(name: &'static str, bounds: Bounds, threads: usize) -> Report {
    look(name, bounds, 256, threads)
}

/// One that looks for dead ends more often: what it asks about is whether something gets stuck.
fn no_dead_ends(name: &'static str, bounds: Bounds, threads: usize) -> Report {
    look(name, bounds, 16, threads)
}

fn look(name: &'static str, bounds: Bounds, rests: u64, threads: usize) -> Report {
    let min_in_sync = &[1];
    let model = Replicas {
        bounds,
        begins: Begins::New,
        min_in_sync,
        rests,
    };
    explore(name, model, threads)
}

/// An in-sync set that becomes smaller than what is acknowledged must rest on (KAFKA-15583).
fn replicas_few(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        crashes: 1,
        fences: 2,
        ..Bounds::default()
    };
    let model = Replicas {
        bounds,
        begins: Begins::New,
        min_in_sync: &[1, 2],
        rests: 64,
    };
    explore("replicas-few", model, threads)
}

/// The quorum refuses what the controller decided, and what it decided on top of that is void.
fn replicas_refused(threads: usize) -> Report {
    let bounds = Bounds {
        crashes: 1,
        elections: 1,
        fences: 1,
        refusals: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-refused", bounds, threads)
}

/// Requests for in-sync sets are refused, lost, late or overtaken.
fn replicas_wishes(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        fences: 1,
        lags: 1,
        breaks: 1,
        refusals: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-wishes", bounds, threads)
}

/// One that begins otherwise than with a new topic.
fn after(begins: Begins, name: &'static str, bounds: Bounds, threads: usize) -> Report {
    let model = Replicas {
        bounds,
        begins,
        min_in_sync: &[1],
        rests: 16,
    };
    explore(name, model, threads)
}

/// Requests to let a follower in are lost, late or granted unbeknownst.
fn replicas_let_in(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        breaks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in", bounds, threads)
}

/// A broker can write nothing for a while: its log is cut back, opened again, and led on in the same epoch.
fn replicas_lacks(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        fences: 1,
        lacks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-lacks", bounds, threads)
}

/// Whoever was in sync is down, and an administrator has somebody lead who lacks a batch. Then the other comes back.
fn replicas_overruled(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        overrules: 1,
        ..Bounds::default()
    };
    after(Begins::Bereft, "replicas-overruled", bounds, threads)
}

/// The same, and the disk of whoever was in sync may have been replaced.
fn replicas_overruled_replaced(threads: usize) -> Report {
    let bounds = Bounds {
        elections: 1,
        overrules: 1,
        replacements: 1,
        ..Bounds::default()
    };
    after(
        Begins::Bereft,
        "replicas-overruled-replaced",
        bounds,
        threads,
    )
}

/// A follower is to be let in while it dies, and its disk is replaced (KIP-903).
fn replicas_let_in_replaced(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        fences: 1,
        replacements: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in-replaced", bounds, threads)
}

/// The same, and the request is lost.
fn replicas_let_in_again(threads: usize) -> Report {
    let bounds = Bounds {
        fences: 1,
        replacements: 1,
        breaks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in-again", bounds, threads)
}

/// An idempotent producer does not know what became of its batches, and sends them to whoever leads next.
fn replicas_repeats(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        repeats: 2,
        elections: 1,
        returns: 1,
        ..Bounds::default()
    };
    replicas("replicas-repeats", bounds, threads)
}

/// Logs are cut below what they took for certain, for a leader has lost what it had not synced (`flush=os`).
fn replicas_unsynced(threads: usize) -> Report {
    let bounds = Bounds {
        crashes: 1,
        fences: 2,
        ..Bounds::default()
    };
    after(Begins::Unsynced, "replicas-unsynced", bounds, threads)
}

/// Brokers learn what was decided from a snapshot.
fn replicas_snapshots(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 1,
        returns: 1,
        snapshots: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-snapshots", bounds, threads)
}

/// A broker starts with an empty image, and is told what was while others go on.
fn replicas_replays(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        crashes: 1,
        elections: 1,
        replays: true,
        ..Bounds::default()
    };
    no_dead_ends("replicas-replays", bounds, threads)
}

/// Everything at once, at random: more than can be explored.
fn replicas_walks(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 6,
        crashes: 3,
        elections: 4,
        fences: 4,
        returns: 6,
        lags: 4,
        delays: 2,
        breaks: 4,
        lacks: 2,
        refusals: 3,
        depositions: 1,
        replacements: 1,
        ..Bounds::default()
    };
    let model = Replicas {
        bounds,
        begins: Begins::New,
        min_in_sync: &[1, 2],
        rests: 64,
    };
    let how = Walks {
        walks: 8000,
        depth: 150,
        calm: 5,
    };
    walk("replicas-walks", &model, how, threads)
}

/// The controller falls silent, and another goes on.
fn replicas_deposed(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        crashes: 1,
        lags: 1,
        depositions: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-deposed", bounds, threads)
}

/// The controller goes, and with it the leader.
fn replicas_governing(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        depositions: 1,
        ..Bounds::default()
    };
    let begins = Begins::Governing(BrokerId(1));
    after(begins, "replicas-governing", bounds, threads)
}

/// The controller goes, and with it a follower, who comes back and may lead.
fn replicas_governing_follows(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        depositions: 1,
        ..Bounds::default()
    };
    let begins = Begins::Governing(BrokerId(2));
    after(begins, "replicas-governing-follows", bounds, threads)
}

/// Whatever survives a power cut, it is enough to go on with.
fn replicas_crash(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        crashes: 1,
        elections: 1,
        ..Bounds::default()
    };
    replicas("replicas-crash", bounds, threads)
}

/// Leaders that are merely slow go on for a while, and come back.
fn replicas_elections(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 2,
        returns: 1,
        ..Bounds::default()
    };
    replicas("replicas-elections", bounds, threads)
}

/// The in-sync set shrinks and grows while its leader writes, and is replaced.
fn replicas_in_sync(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 1,
        lags: 1,
        ..Bounds::default()
    };
    replicas("replicas-in-sync", bounds, threads)
}

/// The leader and the controller change the in-sync set at the same time.
fn replicas_fences(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 1,
        returns: 1,
        lags: 1,
        ..Bounds::default()
    };
    replicas("replicas-fences", bounds, threads)
}

/// What a follower said arrives when it is no longer so.
fn replicas_late(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 1,
        delays: 1,
        breaks: 1,
        ..Bounds::default()
    };
    replicas("replicas-late", bounds, threads)
}

/// Leaders whose disks fail hand over to who is in sync.
fn replicas_failures(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        lags: 1,
        failures: 1,
        ..Bounds::default()
    };
    replicas("replicas-failures", bounds, threads)
}

/// Nothing that was acknowledged is lost with what one disk loses: a byte of what it had synced.
fn replicas_rot(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        fences: 2,
        rots: 1,
        ..Bounds::default()
    };
    replicas("replicas-rot", bounds, threads)
}

/// Nor is it if all go down with that disk, and come back in any order.
fn replicas_blackout(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        blackouts: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-blackout", bounds, threads)
}

/// And one of them comes too late, or lags, or goes down once more.
fn replicas_blackout_more(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        blackouts: 1,
        crashes: 1,
        elections: 1,
        fences: 1,
        lags: 1,
        ..Bounds::default()
    };
    replicas("replicas-blackout-more", bounds, threads)
}

/// A replaced disk takes nothing with it that another holds.
fn replicas_replaced(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 2,
        replacements: 1,
        ..Bounds::default()
    };
    replicas("replicas-replaced", bounds, threads)
}

fn offsets(threads: usize) -> Report {
    let bounds = offsets::Bounds {
        records: 2,
        crashes: 1,
        bounces: 1,
        deaths: 1,
        breaks: 1,
        neighbour: false,
    };
    explore("offsets", Offsets { bounds }, threads)
}

/// A coordinator that reads its log in several steps, and loses its partition meanwhile.
fn offsets_steps(threads: usize) -> Report {
    let bounds = offsets::Bounds {
        records: 1,
        crashes: 1,
        bounces: 2,
        deaths: 1,
        breaks: 0,
        neighbour: true,
    };
    explore("offsets-steps", Offsets { bounds }, threads)
}

/// Many commits, which a coordinator reads back again and again.
fn offsets_walks(threads: usize) -> Report {
    let bounds = offsets::Bounds {
        records: 6,
        crashes: 4,
        bounces: 4,
        deaths: 4,
        breaks: 4,
        neighbour: true,
    };
    walk("offsets-walks", &Offsets { bounds }, ON_ONE_NODE, threads)
}

/// A group whose members come and go, on a coordinator that does, too.
fn groups(threads: usize) -> Report {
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
    explore("groups", Groups { bounds, rests: 8 }, threads)
}

/// A group whose answers are lost, and whose coordinator moves.
fn groups_moves(threads: usize) -> Report {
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
    explore("groups-moves", Groups { bounds, rests: 8 }, threads)
}

/// A member dies while its coordinator moves: whoever takes over must notice.
fn groups_deaths(threads: usize) -> Report {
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
    explore("groups-deaths", Groups { bounds, rests: 8 }, threads)
}

/// Everything that happens to groups at once, at random.
fn groups_walks(threads: usize) -> Report {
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
    walk("groups-walks", &model, how, threads)
}

/// Producers of transactions that are fenced, take too long, change their minds, and are heard late.
fn transactions(threads: usize) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        aborts: 1,
        timeouts: 1,
        breaks: 1,
        ..transactions::Bounds::default()
    };
    explore("transactions", Transactions { bounds, rests: 16 }, threads)
}

/// What transactions write to, and what coordinates them, has no leader for a while.
fn transactions_moves(threads: usize) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        bounces: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-moves", model, threads)
}

/// Power is cut at any point of a transaction.
fn transactions_crash(threads: usize) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        crashes: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-crash", model, threads)
}

/// The group's offsets are committed in transactions and outside of them.
fn transactions_offsets(threads: usize) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        overtakes: 1,
        bounces: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-offsets", model, threads)
}

/// Somebody ends transactions that are not theirs.
fn transactions_forged(threads: usize) -> Report {
    let bounds = transactions::Bounds {
        transactions: 2,
        aborts: 1,
        forgeries: 1,
        ..transactions::Bounds::default()
    };
    let model = Transactions { bounds, rests: 16 };
    explore("transactions-forged", model, threads)
}

/// Everything that happens to transactions at once, at random.
fn transactions_walks(threads: usize) -> Report {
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
    walk("transactions-walks", &model, how, threads)
}
