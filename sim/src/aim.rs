//! Tells the nemesis when a node takes a step, so that a fault can follow at once.
//!
//! The kind of a step is its event together with the kinds of its effects. A [probe](highwater_core::probe) and a frame of the quorum
//! are steps too. Each kind is about equally likely to be chosen, so rare steps get far more than their share of the faults.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::mem::discriminant;

use highwater::audit::Step;
use highwater_core::probe::Probe;
use highwater_core::{Effect, Event};
use highwater_io_sim::entropy::{self, Stream};
use highwater_io_sim::shadow;
use madsim::task::NodeId;
use tokio::sync::oneshot;

use crate::events;

/// What a step must do to be chosen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wanted {
    Any,
    Message,
    DiskAccess,
}

/// A number for each probe.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PerProbe(pub(crate) [u64; Probe::ALL.len()]);

impl Default for PerProbe {
    fn default() -> Self {
        Self([0; Probe::ALL.len()])
    }
}

impl PerProbe {
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Probe, u64)> {
        Probe::ALL.iter().copied().zip(self.0)
    }

    pub(crate) fn add(&mut self, other: &Self) {
        (self.0.iter_mut().zip(other.0)).for_each(|(count, more)| *count += more);
    }
}

struct Waiter {
    wanted: Wanted,
    stream: Stream,
    act: Box<dyn FnOnce(NodeId)>,
    chosen: oneshot::Sender<NodeId>,
}

#[derive(Default)]
struct State {
    /// 1 for each probe that was reached.
    reached: PerProbe,
    /// The kind of the event that a node is handling.
    event: u64,
    /// How often each kind of step has occurred.
    counts: BTreeMap<u64, u64>,
    waiter: Option<Waiter>,
}

thread_local! {
    static STATE: RefCell<Option<State>> = const { RefCell::new(None) };
}

/// Starts to observe the nodes on this thread.
pub(crate) fn observe() {
    STATE.set(Some(State::default()));
    highwater_core::probe::observe(|probe| {
        STATE.with_borrow_mut(|state| {
            if let Some(state) = state.as_mut().filter(|_| !shadow::is_active()) {
                state.reached.0[probe as usize] = 1;
                state.on_step(probe as u64, |_| true);
            }
        });
    });
}

fn with_state<T>(with: impl FnOnce(&mut State) -> T) -> T {
    STATE.with_borrow_mut(|state| with(state.get_or_insert_default()))
}

/// Returns 1 for each probe that the seed has reached so far.
pub(crate) fn reached() -> PerProbe {
    with_state(|state| state.reached)
}

/// Waits for a random step, and returns its node. `act` runs before that node carries out the step's effects.
pub(crate) async fn next(wanted: Wanted, act: impl FnOnce(NodeId) + 'static) -> NodeId {
    let (chosen, node) = oneshot::channel();
    let waiter = Waiter {
        wanted,
        stream: Stream::new(entropy::u64(), 0),
        act: Box::new(act),
        chosen,
    };
    with_state(|state| state.waiter = Some(waiter));
    node.await
        .expect("the nemesis waits for one step at a time")
}

pub(crate) fn on_step(step: Step<'_>) {
    match step {
        Step::Event(_, Event::TimersDue) => with_state(|state| state.event = 0),
        Step::Event(_, event) => with_state(|state| state.event = kind_of_event(event)),
        Step::Effects(_, []) | Step::FrameReceived(..) => {}
        Step::Effects(_, effects) => with_state(|state| {
            // A set, so that neither the order nor the number of the effects makes another kind.
            let set = (effects.iter()).fold(0, |set, it| set | 1 << (kind_of_effect(it) % 64));
            let does = |wanted| effects.iter().any(|it| activity(it) == wanted);
            state.on_step(state.event ^ set, does);
        }),
        Step::FrameSent(_, frame) => with_state(|state| {
            state.on_step(hash(frame.len() / 8 % 16), |it| it == Wanted::Message);
        }),
    }
}

impl State {
    fn on_step(&mut self, kind: u64, does: impl Fn(Wanted) -> bool) {
        let count = self.counts.entry(kind).or_default();
        *count += 1;
        let is_chosen = |waiter: &mut Waiter| {
            (waiter.wanted == Wanted::Any || does(waiter.wanted))
                && waiter.stream.next_u64().is_multiple_of(*count + 2)
                && !events::is_ignored(madsim::plugin::node())
        };
        if let Some(waiter) = self.waiter.take_if(is_chosen) {
            let node = madsim::plugin::node();
            if waiter.chosen.send(node).is_ok() {
                (waiter.act)(node);
            }
        }
    }
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

fn kind_of_event(event: &Event) -> u64 {
    let kind = discriminant(event);
    match event {
        Event::Request(_, request) => hash((kind, discriminant(&request.body))),
        Event::Answered(_, _, answer) => hash((kind, discriminant(answer))),
        Event::Log(_, event) => hash((kind, discriminant(event))),
        Event::Meta(event) => hash((kind, discriminant(event))),
        Event::Lost(lost) => hash((kind, discriminant(lost))),
        _ => hash(kind),
    }
}

fn kind_of_effect(effect: &Effect) -> u64 {
    let kind = discriminant(effect);
    match effect {
        Effect::Call(_, _, request) => hash((kind, discriminant(&request.body))),
        Effect::Segment(_, operation) => hash((kind, discriminant(operation))),
        Effect::Notice(notice) => hash((kind, discriminant(notice))),
        _ => hash(kind),
    }
}

fn activity(effect: &Effect) -> Wanted {
    match effect {
        Effect::Reply(..) | Effect::Call(..) => Wanted::Message,
        Effect::Notice(_) | Effect::Close(_) | Effect::Remote(..) => Wanted::Any,
        _ => Wanted::DiskAccess,
    }
}
