//! How far the replicas of a partition are looked at.

use highwater_core::BrokerId;
use highwater_models::replicas::{Begins, Bounds, Replicas};
use highwater_models::report::{Report, explore};
use highwater_models::walk::{Walks, walk};

fn plain(name: &'static str, bounds: Bounds, threads: usize) -> Report {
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
pub(super) fn few(threads: usize) -> Report {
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
pub(super) fn refused(threads: usize) -> Report {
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
pub(super) fn wishes(threads: usize) -> Report {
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
pub(super) fn let_in(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        breaks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in", bounds, threads)
}

/// A broker can write nothing for a while: its log is cut back, opened again, and led on in the same epoch.
pub(super) fn lacks(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        fences: 1,
        lacks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-lacks", bounds, threads)
}

/// Whoever was in sync is down, and an administrator has somebody lead who lacks a batch. Then the other comes back.
pub(super) fn overruled(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        overrules: 1,
        ..Bounds::default()
    };
    after(Begins::Bereft, "replicas-overruled", bounds, threads)
}

/// The same, and the disk of whoever was in sync may have been replaced.
pub(super) fn overruled_replaced(threads: usize) -> Report {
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
pub(super) fn let_in_replaced(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        fences: 1,
        replacements: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in-replaced", bounds, threads)
}

/// The same, and the request is lost.
pub(super) fn let_in_again(threads: usize) -> Report {
    let bounds = Bounds {
        fences: 1,
        replacements: 1,
        breaks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in-again", bounds, threads)
}

/// An idempotent producer does not know what became of its batches, and sends them to whoever leads next.
pub(super) fn repeats(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        repeats: 2,
        elections: 1,
        returns: 1,
        ..Bounds::default()
    };
    plain("replicas-repeats", bounds, threads)
}

/// Logs are cut below what they took for certain, for a leader has lost what it had not synced (`flush=os`).
pub(super) fn unsynced(threads: usize) -> Report {
    let bounds = Bounds {
        crashes: 1,
        fences: 2,
        ..Bounds::default()
    };
    after(Begins::Unsynced, "replicas-unsynced", bounds, threads)
}

/// Brokers learn what was decided from a snapshot.
pub(super) fn snapshots(threads: usize) -> Report {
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
pub(super) fn replays(threads: usize) -> Report {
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
pub(super) fn walks(threads: usize) -> Report {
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
pub(super) fn deposed(threads: usize) -> Report {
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
pub(super) fn governing(threads: usize) -> Report {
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
pub(super) fn governing_follows(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        depositions: 1,
        ..Bounds::default()
    };
    let begins = Begins::Governing(BrokerId(2));
    after(begins, "replicas-governing-follows", bounds, threads)
}

/// The next controller leads the partition, and its disk may have been replaced just before.
pub(super) fn succeeding(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        depositions: 1,
        replacements: 1,
        ..Bounds::default()
    };
    let begins = Begins::Succeeding(BrokerId(1));
    after(begins, "replicas-succeeding", bounds, threads)
}

/// Whatever survives a power cut, it is enough to go on with.
pub(super) fn crash(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        crashes: 1,
        elections: 1,
        ..Bounds::default()
    };
    plain("replicas-crash", bounds, threads)
}

/// Leaders that are merely slow go on for a while, and come back.
pub(super) fn elections(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 2,
        returns: 1,
        ..Bounds::default()
    };
    plain("replicas-elections", bounds, threads)
}

/// The in-sync set shrinks and grows while its leader writes, and is replaced.
pub(super) fn in_sync(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 1,
        lags: 1,
        ..Bounds::default()
    };
    plain("replicas-in-sync", bounds, threads)
}

/// The leader and the controller change the in-sync set at the same time.
pub(super) fn fences(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 1,
        returns: 1,
        lags: 1,
        ..Bounds::default()
    };
    plain("replicas-fences", bounds, threads)
}

/// What a follower said arrives when it is no longer so.
pub(super) fn late(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 1,
        delays: 1,
        breaks: 1,
        ..Bounds::default()
    };
    plain("replicas-late", bounds, threads)
}

/// Leaders whose disks fail hand over to who is in sync.
pub(super) fn failures(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        lags: 1,
        failures: 1,
        ..Bounds::default()
    };
    plain("replicas-failures", bounds, threads)
}

/// Nothing that was acknowledged is lost with what one disk loses: a byte of what it had synced.
pub(super) fn rot(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        fences: 2,
        rots: 1,
        ..Bounds::default()
    };
    plain("replicas-rot", bounds, threads)
}

/// Nor is it if all go down with that disk, and come back in any order.
pub(super) fn blackout(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 2,
        blackouts: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-blackout", bounds, threads)
}

/// And one of them comes too late, or lags, or goes down once more.
pub(super) fn blackout_more(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        blackouts: 1,
        crashes: 1,
        elections: 1,
        fences: 1,
        lags: 1,
        ..Bounds::default()
    };
    plain("replicas-blackout-more", bounds, threads)
}

/// A replaced disk takes nothing with it that another holds.
pub(super) fn replaced(threads: usize) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 2,
        replacements: 1,
        ..Bounds::default()
    };
    plain("replicas-replaced", bounds, threads)
}
