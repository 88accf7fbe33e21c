//! Model (b): three replicas of one partition, a client that wants its batches on all of them that are in sync, and
//! brokers that lose power, fall silent, lag, or lose their connections, while each learns of changes at its own pace.
//! Does anything acknowledged go away when leaders change, and do the replicas agree on what is committed?
//!
//! All that at once is more than can be explored, so there are several explorations, each with one kind of fault beside
//! changes of leaders; and much happens at once: see [`crate::cluster`]. A client has one batch under way with a broker:
//! another model asks about more.

mod blackout;
mod joining;
mod moves;
mod overruled;
mod properties;
mod readers;
mod rest;
mod world;

use highwater_core::{BrokerId, FlushPolicy, TimerId};
use stateright::{Model, Property};

use crate::disk::PowerCut;
use crate::links::{ALTER_PARTITION, FETCH, Link};
use crate::walk::Walked;
pub use world::World;

const BROKERS: [BrokerId; 3] = [BrokerId(1), BrokerId(2), BrokerId(3)];

/// How far an exploration looks.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Bounds {
    /// Batches that the client sends.
    pub batches: u64,
    /// Batches that it sends again, for no answer came. If there are any, it is one idempotent producer: it sends the next once
    /// it knows that the one before was taken, and always to the latest leader.
    pub repeats: u8,
    /// Power cuts.
    pub crashes: u8,
    /// Leaders that the controller takes for dead: those that are, and those that are merely slow.
    pub elections: u8,
    /// Followers that the controller takes for dead.
    pub fences: u8,
    /// Fenced brokers that are heard of again.
    pub returns: u8,
    /// Followers that lag for so long that their leader wants them out of the in-sync set.
    pub lags: u8,
    /// Connections on which requests begin to take their time: see [`crate::links::Links::quick`].
    pub delays: u8,
    /// Connections that break.
    pub breaks: u8,
    /// Elections by an administrator, who accepts that records are lost (KIP-460). Whoever was in sync is down then.
    pub overrules: u8,
    /// Brokers that can write nothing for a while.
    pub lacks: u8,
    /// Disks that fail.
    pub failures: u8,
    /// Processes that die while a batch that was synced is damaged.
    pub rots: u8,
    /// Times that the power of all goes, and a disk is damaged with it; once at most. Beside it one thing goes wrong, of all that may.
    pub blackouts: u8,
    /// Processes that die, and whose disks are replaced.
    pub replacements: u8,
    /// Proposals of the controller that are refused. If there are any, each takes its time to be committed.
    pub refusals: u8,
    /// Controllers that fall silent, and are replaced; one at most.
    pub depositions: u8,
    /// Brokers that are given a snapshot instead of the commands that they have not applied.
    pub snapshots: u8,
    /// Reassignments to two of the three brokers, and cancellations.
    pub moves: u8,
    /// Trials, holds and backoffs of a joining follower whose time ends.
    pub join_timeouts: u8,
    /// Brokers start with an empty image, as they do before the first snapshot is taken.
    pub replays: bool,
}

/// How things stand when an exploration begins.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Begins {
    /// The topic has just been created.
    New,
    /// The last broker was late, has left the in-sync set, and has caught up: its leader is asking for it. What can go
    /// wrong with that takes many steps from the start.
    Apart,
    /// The last broker is outside the ISR, and trails the high watermark. It is about to pass its trial.
    Trailing,
    /// Records count as stored before they are synced (`flush=os`): followers have synced two batches, their leader has not,
    /// and may lose them with its power. What is left must do.
    Unsynced,
    /// The only one in sync is down, and others have all but the last batch: nobody leads.
    Bereft,
    /// A reassignment is adding followers to the only replica. They have fetched a batch, and are not in the ISR yet. The leader has lost
    /// power, and the batch with it. It will lead again at once, because the controller has no other log to compare its log with.
    Growing,
    /// This broker has a replica, and is the active controller: one power cut takes both. It loses power as a controller does, and not otherwise.
    Governing(BrokerId),
    /// This broker has a replica, and is the next controller, if it runs then.
    Succeeding(BrokerId),
}

/// The model.
#[derive(Clone, Debug)]
pub struct Replicas {
    /// How far it looks.
    pub bounds: Bounds,
    /// How things stand then.
    pub begins: Begins,
    /// `min.insync.replicas`: each starts from a state of its own.
    pub min_in_sync: &'static [usize],
    /// One state in so many is looked at for being a dead end. Most states on the way into one are.
    pub rests: u64,
}

/// What may happen next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// The client sends its next batch to a broker that takes itself for the leader, and owes it no answer.
    Send(BrokerId),
    /// It sends its last batch again.
    Repeat(BrokerId),
    /// A broker applies all that is committed.
    Learn(BrokerId),
    /// A broker that started with an empty image applies the next command.
    Replay(BrokerId),
    /// A broker was away for so long that it is given a snapshot of what is committed.
    Restore(BrokerId),
    /// The next request of a connection arrives, if it takes its time.
    Request(Link),
    /// The next answers of a connection arrive.
    Answers(Link),
    /// A sync completes.
    Flush(BrokerId),
    /// Power is cut, between two batches.
    Crash(BrokerId, PowerCut),
    /// A broker starts.
    Start(BrokerId),
    /// The controller takes a broker for dead.
    Fence(BrokerId),
    /// A broker that is fenced is heard of.
    Heartbeat(BrokerId),
    /// A leader's lag timer for a follower fires twice, and finds it where it was.
    Lag(BrokerId, BrokerId),
    /// A leader's timer for a joining follower fires.
    JoinTimeout(BrokerId, TimerId),
    /// A broker can write nothing from now on.
    Lack(BrokerId),
    /// It can again.
    Relieve(BrokerId),
    /// A broker's disk fails.
    Fail(BrokerId),
    /// A broker's process dies, and the last batch that it has synced is damaged. That it was committed is noted, or not.
    Rot(BrokerId, bool),
    /// The power of all goes, and a broker's log is damaged in the same way.
    Blackout(BrokerId, bool),
    /// A broker that was put off asks again to be registered.
    Register(BrokerId),
    /// A broker's process dies, and its disk is replaced.
    Replace(BrokerId),
    /// Requests on a connection begin to take their time.
    Delay(Link),
    /// A connection breaks; what was sent on it arrives late, or never.
    Break(Link, bool),
    /// The next request of a connection that has broken arrives.
    Late(Link),
    /// The controller's earliest proposal is committed.
    Commit,
    /// The controller's earliest proposal is refused.
    Refuse,
    /// The controller falls silent, and another is elected.
    Depose,
    /// An administrator has somebody lead who may lack records.
    Overrule,
    /// An administrator moves the partition to the other two brokers, or cancels its reassignment.
    MoveOff(Option<BrokerId>),
}

impl Replicas {
    /// What the client may send.
    fn sends(&self, world: &World, actions: &mut Vec<Action>) {
        let left = &world.left;
        if self.bounds.repeats > 0 {
            let all_taken = world.acked.len() as u64 == world.sent;
            let leader = world.leader().into_iter();
            if all_taken && left.batches > 0 {
                actions.extend(leader.map(Action::Send));
            } else if !all_taken && left.repeats > 0 {
                actions.extend(leader.map(Action::Repeat));
            }
        } else if left.batches > 0 {
            let idle = |id: &BrokerId| !world.unanswered.values().any(|other| other == id);
            let leading = world.leading().into_iter().map(|(_, id)| id);
            actions.extend(leading.filter(idle).map(Action::Send));
        }
    }

    /// What may happen to a broker, and what it may do.
    fn actions_of(&self, world: &World, id: BrokerId, actions: &mut Vec<Action>) {
        let (rig, left) = (world.cluster.rig(id), &world.left);
        let alive = world.cluster.image().is_alive(id);
        let fences = if world.partition().leader == Some(id) {
            left.elections
        } else {
            left.fences
        };
        // Damage that nothing tells of is survived by what others hold, so they must not go as well.
        let damaged = left.rots < self.bounds.rots;
        if alive && fences > 0 && !damaged {
            actions.push(Action::Fence(id));
        }
        if left.blackouts > 0 {
            actions.extend([true, false].map(|marked| Action::Blackout(id, marked)));
        }
        let Some(node) = &rig.node else {
            actions.push(Action::Start(id));
            return;
        };
        if world.blacked_out.is_some() && node.partitions().next().is_none() {
            actions.push(Action::Register(id));
        }
        if alive && world.partition().leader.is_none() && world.partition().isr == [id] {
            actions.push(Action::Heartbeat(id));
        }
        if left.crashes > 0 {
            let whole = rig.power_cuts().into_iter().filter(|cut| !cut.torn);
            actions.extend(whole.map(|cut| Action::Crash(id, cut)));
        }
        if !alive && left.returns > 0 && node.armed().any(|timer| timer == TimerId::Heartbeat) {
            actions.push(Action::Heartbeat(id));
        }
        if left.rots > 0 {
            let in_sync = &world.partition().isr;
            actions.push(Action::Rot(id, true));
            if *in_sync != [id] {
                actions.push(Action::Rot(id, false));
            }
        }
        if left.replacements > 0 && id != world.cluster.controller() {
            actions.push(Action::Replace(id));
        }
        if left.failures > 0 {
            actions.push(Action::Fail(id));
        }
        if rig.lack.is_some() {
            actions.push(Action::Relieve(id));
        } else if left.lacks > 0 {
            actions.push(Action::Lack(id));
        }
        if left.join_timeouts > 0 {
            let joins = node.armed().filter(|it| matches!(it, TimerId::Join(..)));
            actions.extend(joins.map(|timer| Action::JoinTimeout(id, timer)));
        }
        if left.lags > 0 {
            let lag = |timer| match timer {
                TimerId::Lag(follower) => Some(Action::Lag(id, follower)),
                _ => None,
            };
            actions.extend(node.armed().filter_map(lag));
        }
    }
}

impl Model for Replicas {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        let worlds = self.min_in_sync.iter();
        let begun = |min: &usize| match self.begins {
            Begins::New => World::new(self.bounds, *min, FlushPolicy::Sync),
            Begins::Apart => World::apart(self.bounds, *min),
            Begins::Trailing => World::trailing(self.bounds, *min),
            Begins::Unsynced => World::unsynced(self.bounds, *min),
            Begins::Bereft => World::bereft(self.bounds, *min),
            Begins::Growing => World::growing(self.bounds, *min),
            Begins::Governing(id) => World::governing(id, self.bounds, *min),
            Begins::Succeeding(id) => World::succeeding(id, self.bounds, *min),
        };
        worlds.map(begun).collect()
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let (cluster, left) = (&world.cluster, &world.left);
        self.sends(world, actions);
        actions.extend(cluster.behind().map(|id| {
            if cluster.is_replaying(id) {
                Action::Replay(id)
            } else {
                Action::Learn(id)
            }
        }));
        if left.snapshots > 0 {
            actions.extend(cluster.behind().map(Action::Restore));
        }
        actions.extend(cluster.links.waiting().map(Action::Request));
        actions.extend(cluster.links.answered().map(Action::Answers));
        actions.extend(cluster.unflushed().map(Action::Flush));
        actions.extend(cluster.links.late().into_iter().map(Action::Late));
        if cluster.held() > 0 {
            actions.push(Action::Commit);
            if left.refusals > 0 {
                actions.push(Action::Refuse);
            }
        }
        if left.depositions > 0 && cluster.has_successor() {
            actions.push(Action::Depose);
        }
        if left.overrules > 0 && world.nobody_is_left() {
            actions.push(Action::Overrule);
        }
        if left.moves > 0 {
            actions.extend(world.possible_moves().map(Action::MoveOff));
        }
        for id in BROKERS {
            self.actions_of(world, id, actions);
        }
        if left.delays > 0 {
            let quick = |link: &Link| link.2 == FETCH && !cluster.links.is_slow(*link);
            actions.extend(cluster.links.busy().filter(quick).map(Action::Delay));
        }
        if left.breaks > 0 {
            for link in cluster.links.busy() {
                actions.push(Action::Break(link, false));
                if cluster.links.is_pending(link) {
                    actions.push(Action::Break(link, true));
                }
            }
        }
    }

    fn next_state(&self, last: &World, action: Action) -> Option<World> {
        let mut world = last.clone();
        let (cluster, left) = (&mut world.cluster, &mut world.left);
        match action {
            Action::Send(id) => {
                left.batches -= 1;
                world.send(id);
            }
            Action::Repeat(id) => {
                left.repeats -= 1;
                world.send_last(id);
            }
            Action::Learn(id) => cluster.learn(id),
            Action::Replay(id) => cluster.replay(id),
            Action::Request(link) => cluster.deliver_request(link),
            Action::Answers(link) => cluster.deliver_answers(link),
            Action::Flush(id) => cluster.flush(id),
            Action::Start(id) => world.start(id),
            // After a crash of the last ISR member, the wait for fenced replicas ends, and the live ones report their logs.
            Action::Heartbeat(member) if cluster.image().is_alive(member) => {
                let (alive, fenced): (Vec<_>, Vec<_>) = BROKERS
                    .into_iter()
                    .partition(|id| cluster.image().is_alive(*id));
                let controller = cluster.controller();
                let waits = fenced
                    .into_iter()
                    .map(|id| (controller, TimerId::BrokerSession(id)));
                for (id, timer) in waits.chain(alive.into_iter().map(|id| (id, TimerId::Heartbeat)))
                {
                    if cluster
                        .rig(id)
                        .node
                        .as_ref()
                        .is_some_and(|node| node.due(&timer).is_some())
                    {
                        cluster.fire(id, timer);
                    }
                }
            }
            Action::Heartbeat(id) => {
                left.returns -= 1;
                cluster.fire(id, TimerId::Heartbeat);
            }
            Action::Register(id) => cluster.fire(id, TimerId::Heartbeat),
            Action::Late(link) => {
                cluster.deliver_late(link);
                world.was_late = true;
            }
            Action::Commit => cluster.commit(),
            Action::MoveOff(id) => {
                left.moves -= 1;
                world.move_off(id);
            }
            Action::Relieve(id) => cluster.relieve(id),
            Action::Blackout(damaged, marked) => {
                left.blackouts -= 1;
                world.black_out(damaged, marked);
            }
            fault => {
                go_wrong(&mut world, fault)?;
                if self.bounds.blackouts > 0 {
                    world.spare_the_rest();
                }
            }
        }
        world.observe();
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        properties::of(self)
    }
}

/// What goes wrong; none if nothing did.
fn go_wrong(world: &mut World, fault: Action) -> Option<()> {
    if fault == Action::Overrule {
        world.left.overrules -= 1;
        world.overrule();
        return Some(());
    }
    let leader = world.partition().leader;
    let (cluster, left) = (&mut world.cluster, &mut world.left);
    let controller = cluster.controller();
    match fault {
        Action::Crash(id, cut) => {
            left.crashes -= 1;
            cluster.crash(id, cut);
        }
        Action::Fence(id) => {
            if leader == Some(id) {
                left.elections -= 1;
            } else {
                left.fences -= 1;
            }
            cluster.fire(controller, TimerId::BrokerSession(id));
        }
        Action::Lag(id, follower) => {
            left.lags -= 1;
            cluster.fire(id, TimerId::Lag(follower));
            cluster.fire(id, TimerId::Lag(follower));
            let asks = cluster.links.is_pending((id, controller, ALTER_PARTITION));
            // If it does not ask, its follower does not lag.
            return asks.then_some(());
        }
        Action::JoinTimeout(id, timer) => {
            left.join_timeouts -= 1;
            cluster.fire(id, timer);
        }
        Action::Restore(id) => {
            left.snapshots -= 1;
            cluster.restore(id);
        }
        Action::Rot(id, marked) => {
            left.rots -= 1;
            cluster.rot(id, marked);
        }
        Action::Replace(id) => {
            left.replacements -= 1;
            cluster.replace(id);
        }
        Action::Lack(id) => {
            left.lacks -= 1;
            cluster.lack(id);
        }
        Action::Fail(id) => {
            left.failures -= 1;
            cluster.fail(id);
        }
        Action::Delay(link) => {
            left.delays -= 1;
            cluster.links.slow_down(link);
        }
        Action::Break(link, late) => {
            left.breaks -= 1;
            cluster.break_link(link, late);
        }
        Action::Refuse => {
            left.refusals -= 1;
            cluster.refuse();
        }
        Action::Depose => {
            left.depositions -= 1;
            cluster.depose();
        }
        other => unreachable!("{other:?} is no fault"),
    }
    Some(())
}

impl Walked for Replicas {
    fn is_fault(action: &Action) -> bool {
        !matches!(
            action,
            Action::Send(_)
                | Action::Repeat(_)
                | Action::Learn(_)
                | Action::Replay(_)
                | Action::Request(_)
                | Action::Answers(_)
                | Action::Flush(_)
                | Action::Start(_)
                | Action::Heartbeat(_)
                | Action::Register(_)
                | Action::Late(_)
                | Action::Commit
                | Action::Relieve(_)
        )
    }
}

#[cfg(test)]
mod tests;
