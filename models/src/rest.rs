//! Where a model ends if nothing goes wrong any more, for models in which no timer is needed to get on: their own steps
//! must come to an end, and all must be well there.

use std::hash::Hash;

use crate::shared::fingerprint;
use crate::walk::Walked;

/// One state in so many is run on: that finds what goes round in circles.
const RESTS: u64 = 32;

/// Steps after which a world counts as going round in circles.
const STEPS: usize = 200;

/// False for a dead end. Every state is judged in which nothing but faults can happen, and some of the others.
pub(crate) fn is_no_dead_end<M>(
    model: &M,
    state: &M::State,
    is_well: impl Fn(&M::State) -> bool,
) -> bool
where
    M: Walked<State: Clone + Hash>,
{
    let is_judged = next(model, state).is_none() || fingerprint(state).is_multiple_of(RESTS);
    !is_judged || end(model, state.clone()).is_some_and(|end| is_well(&end))
}

/// Where steps without faults end; none if they do not.
fn end<M: Walked>(model: &M, mut state: M::State) -> Option<M::State> {
    for _ in 0..STEPS {
        match next(model, &state) {
            Some(action) => state = model.next_state(&state, action)?,
            None => return Some(state),
        }
    }
    None
}

/// The last step that is no fault: models name first what a client asks, and one that asks again and again must not
/// keep the disk from its turn.
fn next<M: Walked>(model: &M, state: &M::State) -> Option<M::Action> {
    let mut actions = Vec::new();
    model.actions(state, &mut actions);
    actions.into_iter().rfind(|action| !M::is_fault(action))
}
