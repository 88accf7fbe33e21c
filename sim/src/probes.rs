//! Counts the [probes](highwater_core::probe) that a seed reaches, and tells the nemesis of the one that it aims at.

use std::cell::RefCell;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use highwater_core::probe::Probe;
use highwater_io_sim::shadow;
use madsim::task::NodeId;
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use crate::events;
use crate::plan::Fault;

/// A fault that strikes a node just after it has reached a probe. As text it is `PROBE:FAULT`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub(crate) struct Aim {
    pub(crate) probe: Probe,
    pub(crate) fault: Fault,
}

impl Aim {
    /// A crash, a partition, and a shutdown, which hands the node's partitions to other leaders.
    pub(crate) const FAULTS: [Fault; 3] = [Fault::PowerCut, Fault::Partition, Fault::Terminate];
}

impl fmt::Display for Aim {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}:{:?}", self.probe, self.fault)
    }
}

impl FromStr for Aim {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let of_probe = |&probe: &Probe| Self::FAULTS.map(|fault| Self { probe, fault });
        let mut all = Probe::ALL.iter().flat_map(of_probe);
        all.find(|aim| aim.to_string() == text).ok_or_else(|| {
            format!(
                "expected PROBE:FAULT, with a probe of core/src/probe.rs and one of {:?}",
                Self::FAULTS
            )
        })
    }
}

impl From<Aim> for String {
    fn from(aim: Aim) -> Self {
        aim.to_string()
    }
}

impl TryFrom<String> for Aim {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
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

#[derive(Default)]
struct State {
    /// 1 for each probe that was reached.
    reached: PerProbe,
    awaited: Option<Probe>,
    reached_on: Option<NodeId>,
    notify: Arc<Notify>,
}

thread_local! {
    static STATE: RefCell<Option<State>> = const { RefCell::new(None) };
}

/// Starts to observe the probes on this thread.
pub(crate) fn observe() {
    STATE.set(Some(State::default()));
    highwater_core::probe::observe(|probe| {
        STATE.with_borrow_mut(|state| {
            let Some(state) = state.as_mut().filter(|_| !shadow::is_active()) else {
                return;
            };
            let node = madsim::plugin::node();
            state.reached.0[probe as usize] = 1;
            if state.awaited == Some(probe) && !events::is_ignored(node) {
                (state.awaited, state.reached_on) = (None, Some(node));
                state.notify.notify_one();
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

/// Waits until a node reaches a probe, and returns that node.
pub(crate) async fn next(probe: Probe) -> NodeId {
    let notify = with_state(|state| {
        (state.awaited, state.reached_on) = (Some(probe), None);
        Arc::clone(&state.notify)
    });
    loop {
        notify.notified().await;
        if let Some(node) = with_state(|state| state.reached_on) {
            return node;
        }
    }
}
