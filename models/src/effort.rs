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
}

const GLANCE: Walks = Walks {
    walks: 64,
    depth: 100,
    calm: 5,
};

/// See [`report::explore`].
pub(crate) fn explore<M>(name: &'static str, model: M, effort: Effort) -> Report
where
    M: Walked + Clone + Send + Sync + 'static,
    M::State: Hash + Send + Sync + PartialEq + Debug + Clone,
    M::Action: Debug + PartialEq + Clone,
{
    match effort {
        Effort::Full(threads) => report::exhaust(name, model, threads),
        Effort::Shortest(threads) => report::explore(name, model, threads),
        Effort::Glance => walk(name, &model, GLANCE, effort),
    }
}

/// See [`walk::walk`].
pub(crate) fn walk<M>(name: &'static str, model: &M, how: Walks, effort: Effort) -> Report
where
    M: Walked<State: Clone, Action: Clone + Debug> + Sync,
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
    }
}
