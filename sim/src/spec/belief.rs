//! The states of the model that explain all responses so far.
//!
//! A request without a definite response may take effect at any later time: a paused node can still read it, and an uncommitted record
//! returns if its leader is elected again. Such a request is *late*. A driver soon ends an episode that has some, because each makes more
//! responses right.

use super::model::{Facts, State};
use super::request::{Reply, Request};

#[derive(Debug)]
pub(super) struct Belief {
    /// Never empty. The first is the most likely, and requests are drawn from it.
    pub(super) states: Vec<State>,
    pub(super) late: Vec<Request>,
}

impl Belief {
    pub(super) fn new() -> Self {
        Self {
            states: vec![State::default()],
            late: Vec::new(),
        }
    }

    /// Adds the states that can follow through time, the late requests, and the `attempts` of the current one.
    pub(super) fn widen(&mut self, facts: &Facts, attempts: &[Request]) {
        let mut index = 0;
        while let Some(state) = self.states.get(index) {
            let mut next = state.drift(facts);
            for request in self.late.iter().chain(attempts) {
                next.extend(state.step(facts, request, None));
            }
            add_new(&mut self.states, next);
            index += 1;
        }
    }

    /// Returns the states after a definite response. There are none if the response is wrong.
    pub(super) fn after(&self, facts: &Facts, request: &Request, reply: &Reply) -> Vec<State> {
        let mut next = Vec::new();
        for state in &self.states {
            add_new(&mut next, state.step(facts, request, Some(reply)));
        }
        next
    }
}

pub(super) fn add_new<T: PartialEq>(all: &mut Vec<T>, more: Vec<T>) {
    for one in more {
        if !all.contains(&one) {
            all.push(one);
        }
    }
}
