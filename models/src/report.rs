//! Running a model and saying what came of it, in one line.

use std::hash::Hash;
use std::time::Instant;

use stateright::{Checker, CheckerBuilder, Expectation, HasDiscoveries, Model};

/// What an exploration found.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// The model's name.
    pub model: &'static str,
    /// Distinct states.
    pub states: usize,
    /// Greatest number of steps from the start.
    pub depth: usize,
    /// Seconds that it took.
    pub seconds: u64,
    /// Properties that do not hold, with the steps that show it, and examples that were not found.
    pub broken: Vec<(String, Vec<String>)>,
}

/// An exploration fails once it has generated this many states, repeats included. Its bounds are then too wide to end.
const MAX_STATES: usize = 20_000_000;

/// Explores `model` breadth first, in full or until a property is broken. That gives the shortest steps to a violation.
pub fn explore<M>(name: &'static str, model: M, threads: usize) -> Report
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Send + Sync + PartialEq + std::fmt::Debug + Clone,
    M::Action: std::fmt::Debug + PartialEq + Clone,
{
    let began = Instant::now();
    report(name, &builder(model, threads).spawn_bfs().join(), began)
}

/// As [`explore`], for a model that is expected to pass. It goes depth first, which keeps only a few states in memory, and repeats the
/// search breadth first if a property is broken.
pub fn exhaust<M>(name: &'static str, model: M, threads: usize) -> Report
where
    M: Model + Clone + Send + Sync + 'static,
    M::State: Hash + Send + Sync + PartialEq + std::fmt::Debug + Clone,
    M::Action: std::fmt::Debug + PartialEq + Clone,
{
    let began = Instant::now();
    let checker = builder(model.clone(), threads).spawn_dfs().join();
    let first = report(name, &checker, began);
    if first.broken.iter().all(|(_, steps)| steps.is_empty()) {
        return first;
    }
    // The failure stands, even if the second search should miss it.
    Some(explore(name, model, threads))
        .filter(|shortest| !shortest.broken.is_empty())
        .unwrap_or(first)
}

fn builder<M>(model: M, threads: usize) -> CheckerBuilder<M>
where
    M: Model<State: Hash + Send + Sync> + Send + Sync + 'static,
{
    model
        .checker()
        .threads(threads)
        .target_state_count(MAX_STATES)
        .finish_when(HasDiscoveries::AnyFailures)
}

fn report<M>(name: &'static str, checker: &impl Checker<M>, began: Instant) -> Report
where
    M: Model<State: Hash + Clone + PartialEq, Action: std::fmt::Debug + Clone + PartialEq>,
{
    let mut broken = Vec::new();
    for property in checker.model().properties() {
        let found = checker.discovery(property.name);
        match (property.expectation, found) {
            (Expectation::Sometimes, None) => broken.push(never(property.name)),
            (Expectation::Sometimes, Some(_)) | (_, None) => {}
            (_, Some(path)) => {
                broken.push((property.name.to_owned(), told(path.into_actions())));
            }
        }
    }
    if checker.state_count() >= MAX_STATES {
        let what = format!("the exploration does not end within {MAX_STATES} states");
        broken.push((what, Vec::new()));
    }
    // An exploration that stops at a violation has not looked for all examples.
    if broken.iter().any(|(_, steps)| !steps.is_empty()) {
        broken.retain(|(_, steps)| !steps.is_empty());
    }
    Report {
        model: name,
        states: checker.unique_state_count(),
        depth: checker.max_depth(),
        seconds: began.elapsed().as_secs(),
        broken,
    }
}

/// An example that was not found.
pub(crate) fn never(property: &str) -> (String, Vec<String>) {
    (format!("'{property}' never happens"), Vec::new())
}

/// Steps as they are printed.
pub(crate) fn told<A: std::fmt::Debug>(steps: Vec<A>) -> Vec<String> {
    let told = steps.into_iter().map(|step| format!("{step:?}"));
    told.collect()
}
