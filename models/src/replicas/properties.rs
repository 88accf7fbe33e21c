//! What must hold in each world, and what some must have seen.

use stateright::Property;

use super::world::World;
use super::{Begins, Replicas};
use crate::shared::fingerprint;

/// The properties of an exploration, as its bounds allow.
pub(super) fn of(model: &Replicas) -> Vec<Property<Replicas>> {
    let mut properties = sound();
    if model.begins != Begins::Unsynced {
        properties.extend(durable());
    }
    let bounds = &model.bounds;
    // A disk that lost what it held may rightly leave a partition without a leader.
    if bounds.failures + bounds.rots == 0 {
        properties.push(Property::always(
            "no dead end",
            |model: &Replicas, world: &World| {
                !fingerprint(world).is_multiple_of(model.rests) || world.recovers()
            },
        ));
    }
    if model.begins == Begins::Trailing {
        properties.extend([
            Property::always(
                "a follower that keeps up joins",
                |model: &Replicas, world: &World| {
                    !fingerprint(world).is_multiple_of(model.rests) || world.joins_under_load()
                },
            ),
            Property::sometimes("the high watermark is held", |_, world: &World| {
                world.is_held()
            }),
        ]);
    }
    properties.extend(seen(model));
    properties
}

/// Nothing that was acknowledged goes away.
fn durable() -> Vec<Property<Replicas>> {
    vec![
        Property::always("leader completeness", |_, world: &World| {
            world.leader_is_complete()
        }),
        Property::always("nobody leads with nothing", |_, world: &World| {
            world.the_best_was_elected()
        }),
        Property::always("what was read stays", |_, world: &World| world.reads_stay()),
        Property::always("nothing is read twice", |_, world: &World| {
            world.reads_once()
        }),
        Property::always("no retry is refused", |_, world: &World| {
            world.none_is_out_of_order()
        }),
        Property::always("no end lies below what was read", |_, world: &World| {
            world.ends_stay()
        }),
        Property::always(
            "who is in sync has all that is acknowledged",
            |_, world: &World| world.in_sync_are_complete(),
        ),
        Property::always(
            "replicas agree below the high watermark",
            |_, world: &World| world.replicas_agree(),
        ),
        Property::always(
            "what is acknowledged rests on enough replicas",
            |_, world: &World| world.rests_on_enough(),
        ),
    ]
}

/// Brokers know what is so.
fn sound() -> Vec<Property<Replicas>> {
    vec![
        Property::always("one leader per epoch", |_, world: &World| {
            world.one_leader()
        }),
        Property::always(
            "who knows all that is committed knows the same",
            |_, world: &World| world.cluster.knows_the_same(),
        ),
        Property::always("no log fails by itself", |_, world: &World| {
            world.nothing_failed()
        }),
        Property::always("the nodes are sound", |_, world: &World| {
            world.nodes_are_sound()
        }),
        Property::always("nobody spins", |_, world: &World| !world.cluster.spins),
    ]
}

/// What an exploration that looks nowhere would not see.
fn seen(model: &Replicas) -> Vec<Property<Replicas>> {
    let bounds = &model.bounds;
    let mut seen = Vec::new();
    let elections = bounds.elections + bounds.failures;
    if elections > 0 && bounds.batches > 1 {
        seen.push(Property::sometimes(
            "acknowledged by a second leader",
            |_, world: &World| world.second_leader_acknowledged(),
        ));
    }
    let may_lose_tail = matches!(model.begins, Begins::Unsynced | Begins::Growing);
    if (bounds.elections > 0 && bounds.batches > 1) || may_lose_tail {
        seen.push(Property::sometimes("a log is cut", |_, world: &World| {
            world.was_cut()
        }));
    }
    if bounds.lags > 0 {
        seen.push(Property::sometimes(
            "the in-sync set shrinks and grows back",
            |_, world: &World| world.was_whole_again(),
        ));
    }
    if model.min_in_sync == [2] {
        seen.push(Property::sometimes(
            "a batch waits for an ISR that is below the minimum",
            |_, world: &World| world.is_blocked_by_min_isr(),
        ));
    }
    if bounds.repeats > 0 {
        seen.push(Property::sometimes(
            "a leader recognises a batch that another was sent",
            |_, world: &World| world.recognised,
        ));
    }
    if bounds.blackouts > 0 {
        seen.push(Property::sometimes(
            "a log leads that lacks what was acknowledged",
            |_, world: &World| world.the_shorter_leads(),
        ));
    }
    if bounds.moves > 1 {
        seen.push(Property::sometimes(
            "a replica moves away and back",
            |_, world: &World| world.has_moved_back(),
        ));
    }
    if bounds.replays {
        seen.push(Property::sometimes(
            "a broker is told that it led, while another leads",
            |_, world: &World| world.relives_its_reign(),
        ));
    }
    if bounds.breaks > 0 {
        seen.push(Property::sometimes(
            "a late request arrives",
            |_, world: &World| world.was_late,
        ));
    }
    seen
}
