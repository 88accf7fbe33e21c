//! How far the replicas of a partition are looked at.

use highwater_core::BrokerId;
use highwater_models::replicas::{Begins, Bounds, Replicas};
use highwater_models::report::Report;
use highwater_models::walk::Walks;

use crate::effort::{Effort, explore, walk};

fn plain(name: &'static str, bounds: Bounds, effort: Effort) -> Report {
    look(name, bounds, 256, effort)
}

/// One that looks for dead ends more often: what it asks about is whether something gets stuck.
fn no_dead_ends(name: &'static str, bounds: Bounds, effort: Effort) -> Report {
    look(name, bounds, 16, effort)
}

fn look(name: &'static str, bounds: Bounds, rests: u64, effort: Effort) -> Report {
    let min_in_sync = &[1];
    let model = Replicas {
        bounds,
        begins: Begins::New,
        min_in_sync,
        rests,
    };
    explore(name, model, effort)
}

/// An in-sync set that becomes smaller than what is acknowledged must rest on (KAFKA-15583).
pub(super) fn few(effort: Effort) -> Report {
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
    explore("replicas-few", model, effort)
}

/// Explores with `min.insync.replicas=2`, the default for three replicas. Each of these bounds can take the ISR below it.
fn with_min_isr(name: &'static str, bounds: Bounds, effort: Effort) -> Report {
    let model = Replicas {
        bounds,
        begins: Begins::New,
        min_in_sync: &[2],
        rests: 64,
    };
    explore(name, model, effort)
}

/// Any broker loses power, and the controller fences the leader.
pub(super) fn min_isr_crash(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        crashes: 1,
        elections: 1,
        ..Bounds::default()
    };
    with_min_isr("replicas-min-isr-crash", bounds, effort)
}

/// The leader shrinks the ISR twice and expands it again, while the controller may replace it.
pub(super) fn min_isr_lags(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        lags: 2,
        ..Bounds::default()
    };
    with_min_isr("replicas-min-isr-lags", bounds, effort)
}

/// Two leaders in a row are fenced while they run, and one of them returns.
pub(super) fn min_isr_elections(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 2,
        returns: 1,
        ..Bounds::default()
    };
    with_min_isr("replicas-min-isr-elections", bounds, effort)
}

/// A restarted leader writes another batch at the offset of one that it has lost. A new follower has the lost batch, and may miss the
/// response that tells it to truncate. Then only the leader epoch shows that the logs diverge.
pub(super) fn growing(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        breaks: 1,
        ..Bounds::default()
    };
    after(Begins::Growing, "replicas-growing", bounds, effort)
}

/// A replica moves away and back while the leader is fenced.
pub(super) fn moving(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        moves: 2,
        elections: 1,
        ..Bounds::default()
    };
    plain("replicas-moving", bounds, effort)
}

/// A replica moves away and back while a fetch from its former log is still under way.
pub(super) fn moving_late(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        moves: 2,
        delays: 1,
        ..Bounds::default()
    };
    plain("replicas-moving-late", bounds, effort)
}

/// The quorum refuses what the controller decided, and what it decided on top of that is void.
pub(super) fn refused(effort: Effort) -> Report {
    let bounds = Bounds {
        crashes: 1,
        elections: 1,
        fences: 1,
        refusals: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-refused", bounds, effort)
}

/// Requests for in-sync sets are refused, lost, late or overtaken.
pub(super) fn wishes(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        fences: 1,
        lags: 1,
        breaks: 1,
        refusals: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-wishes", bounds, effort)
}

/// One that begins otherwise than with a new topic.
fn after(begins: Begins, name: &'static str, bounds: Bounds, effort: Effort) -> Report {
    let model = Replicas {
        bounds,
        begins,
        min_in_sync: &[1],
        rests: 16,
    };
    explore(name, model, effort)
}

/// Requests to let a follower in are lost, late or granted unbeknownst.
pub(super) fn let_in(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        breaks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in", bounds, effort)
}

/// The leader holds its high watermark back for a follower, while a timeout may end the hold, and the leader is fenced.
pub(super) fn joining(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 1,
        join_timeouts: 1,
        ..Bounds::default()
    };
    after(Begins::Trailing, "replicas-joining", bounds, effort)
}

/// A broker can write nothing for a while: its log is cut back, opened again, and led on in the same epoch.
pub(super) fn lacks(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        fences: 1,
        lacks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-lacks", bounds, effort)
}

/// Whoever was in sync is down, and an administrator has somebody lead who lacks a batch. Then the other comes back.
pub(super) fn overruled(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        overrules: 1,
        ..Bounds::default()
    };
    after(Begins::Bereft, "replicas-overruled", bounds, effort)
}

/// The same, and the disk of whoever was in sync may have been replaced.
pub(super) fn overruled_replaced(effort: Effort) -> Report {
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
        effort,
    )
}

/// A follower is to be let in while it dies, and its disk is replaced (KIP-903).
pub(super) fn let_in_replaced(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        fences: 1,
        replacements: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in-replaced", bounds, effort)
}

/// The same, and the request is lost.
pub(super) fn let_in_again(effort: Effort) -> Report {
    let bounds = Bounds {
        fences: 1,
        replacements: 1,
        breaks: 1,
        ..Bounds::default()
    };
    after(Begins::Apart, "replicas-let-in-again", bounds, effort)
}

/// An idempotent producer does not know what became of its batches, and sends them to whoever leads next.
pub(super) fn repeats(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        repeats: 2,
        elections: 1,
        returns: 1,
        ..Bounds::default()
    };
    plain("replicas-repeats", bounds, effort)
}

/// Logs are cut below what they took for certain, for a leader has lost what it had not synced (`flush=os`).
pub(super) fn unsynced(effort: Effort) -> Report {
    let bounds = Bounds {
        crashes: 1,
        fences: 2,
        ..Bounds::default()
    };
    after(Begins::Unsynced, "replicas-unsynced", bounds, effort)
}

/// Brokers learn what was decided from a snapshot.
pub(super) fn snapshots(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 1,
        returns: 1,
        snapshots: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-snapshots", bounds, effort)
}

/// A broker starts with an empty image, and is told what was while others go on.
pub(super) fn replays(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        crashes: 1,
        elections: 1,
        replays: true,
        ..Bounds::default()
    };
    no_dead_ends("replicas-replays", bounds, effort)
}

/// Everything at once, at random: more than can be explored.
pub(super) fn walks(effort: Effort) -> Report {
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
    walk("replicas-walks", &model, how, effort)
}

/// The controller falls silent, and another goes on.
pub(super) fn deposed(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        crashes: 1,
        lags: 1,
        depositions: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-deposed", bounds, effort)
}

/// The controller goes, and with it the leader.
pub(super) fn governing(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        depositions: 1,
        ..Bounds::default()
    };
    let begins = Begins::Governing(BrokerId(1));
    after(begins, "replicas-governing", bounds, effort)
}

/// The controller goes, and with it a follower, who comes back and may lead.
pub(super) fn governing_follows(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        depositions: 1,
        ..Bounds::default()
    };
    let begins = Begins::Governing(BrokerId(2));
    after(begins, "replicas-governing-follows", bounds, effort)
}

/// The next controller leads the partition, and its disk may have been replaced just before.
pub(super) fn succeeding(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        depositions: 1,
        replacements: 1,
        ..Bounds::default()
    };
    let model = Replicas {
        bounds,
        begins: Begins::Succeeding(BrokerId(1)),
        min_in_sync: &[1],
        // A dead end has so few states here that a sample can miss all of them.
        rests: 1,
    };
    explore("replicas-succeeding", model, effort)
}

/// Whatever survives a power cut, it is enough to go on with.
pub(super) fn crash(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        crashes: 1,
        elections: 1,
        ..Bounds::default()
    };
    plain("replicas-crash", bounds, effort)
}

/// Leaders that are merely slow go on for a while, and come back.
pub(super) fn elections(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 2,
        returns: 1,
        ..Bounds::default()
    };
    plain("replicas-elections", bounds, effort)
}

/// The in-sync set shrinks and grows while its leader writes, and is replaced.
pub(super) fn in_sync(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 1,
        lags: 1,
        ..Bounds::default()
    };
    plain("replicas-in-sync", bounds, effort)
}

/// The leader and the controller change the in-sync set at the same time.
pub(super) fn fences(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 1,
        returns: 1,
        lags: 1,
        ..Bounds::default()
    };
    plain("replicas-fences", bounds, effort)
}

/// What a follower said arrives when it is no longer so.
pub(super) fn late(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        elections: 1,
        delays: 1,
        breaks: 1,
        ..Bounds::default()
    };
    plain("replicas-late", bounds, effort)
}

/// Leaders whose disks fail hand over to who is in sync.
pub(super) fn failures(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        lags: 1,
        failures: 1,
        ..Bounds::default()
    };
    plain("replicas-failures", bounds, effort)
}

/// Nothing that was acknowledged is lost with what one disk loses: a byte of what it had synced.
pub(super) fn rot(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        fences: 2,
        rots: 1,
        ..Bounds::default()
    };
    plain("replicas-rot", bounds, effort)
}

/// Nor is it if all go down with that disk, and come back in any order.
pub(super) fn blackout(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 2,
        blackouts: 1,
        ..Bounds::default()
    };
    no_dead_ends("replicas-blackout", bounds, effort)
}

/// And one of them comes too late, or lags, or goes down once more.
pub(super) fn blackout_more(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        blackouts: 1,
        crashes: 1,
        elections: 1,
        fences: 1,
        lags: 1,
        ..Bounds::default()
    };
    plain("replicas-blackout-more", bounds, effort)
}

/// A replaced disk takes nothing with it that another holds.
pub(super) fn replaced(effort: Effort) -> Report {
    let bounds = Bounds {
        batches: 1,
        elections: 1,
        fences: 2,
        replacements: 1,
        ..Bounds::default()
    };
    plain("replicas-replaced", bounds, effort)
}
