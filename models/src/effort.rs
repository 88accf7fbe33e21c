//! How closely a model is looked at.

use std::fmt::Debug;
use std::hash::Hash;

use highwater_models::report::{self, Report};
use highwater_models::walk::{self, Walked, Walks};

/// How closely a model is looked at.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Effort {
    /// As far as its bounds go, with so many threads.
    Full(usize),
    /// The same, when a violation is expected.
    Shortest(usize),
    /// A few walks, of which no examples are expected.
    Glance,
    /// Explores nothing, and prints the bounds.
    Describe,
}

const GLANCE: Walks = Walks {
    walks: 64,
    depth: 100,
    calm: 5,
};

/// See [`report::explore`].
pub(crate) fn explore<M>(name: &'static str, model: M, effort: Effort) -> Report
where
    M: Walked + Debug + Clone + Send + Sync + 'static,
    M::State: Hash + Send + Sync + PartialEq + Debug + Clone,
    M::Action: Debug + PartialEq + Clone,
{
    match effort {
        Effort::Full(threads) => report::exhaust(name, model, threads),
        Effort::Shortest(threads) => report::explore(name, model, threads),
        Effort::Glance => walk(name, &model, GLANCE, effort),
        Effort::Describe => describe(name, 0, &model),
    }
}

/// See [`walk::walk`].
pub(crate) fn walk<M>(name: &'static str, model: &M, how: Walks, effort: Effort) -> Report
where
    M: Walked<State: Clone, Action: Clone + Debug> + Debug + Sync,
{
    match effort {
        Effort::Full(threads) | Effort::Shortest(threads) => walk::walk(name, model, how, threads),
        Effort::Glance => {
            let walks = GLANCE.walks;
            let mut report = walk::walk(name, model, Walks { walks, ..how }, 2);
            // No steps lead to an example that is missing.
            report.broken.retain(|(_, steps)| !steps.is_empty());
            report
        }
        Effort::Describe => describe(name, how.walks, model),
    }
}

fn describe(name: &'static str, walks: u64, model: &impl Debug) -> Report {
    println!("{name}\t{walks}\t{model:?}");
    Report {
        model: name,
        states: 0,
        depth: 0,
        seconds: 0,
        broken: Vec::new(),
    }
}
