//! What the seeds of a test have exercised.

use std::collections::BTreeMap;
use std::fmt;

use crate::library::cluster::{Cluster, lock};
use crate::library::timeline::printable;

#[derive(Default, Debug)]
pub(crate) struct Summary {
    seeds: u64,
    /// The random faults that have hit a target.
    pub(crate) faults: u64,
    aimed: u64,
    restarts: u64,
    assignments: u64,
    redeliveries: u64,
    errors: u64,
    /// By code.
    warnings: BTreeMap<&'static str, String>,
}

impl Summary {
    pub(crate) fn of(cluster: &Cluster) -> Self {
        let observer = lock(&cluster.shared.observer);
        let counts = observer.application.counts();
        Self {
            seeds: 1,
            faults: *lock(&cluster.shared.random_faults),
            aimed: observer.struck,
            restarts: counts.restarts,
            assignments: counts.assignments,
            redeliveries: counts.redeliveries,
            errors: counts.errors,
            warnings: observer
                .application
                .warnings()
                .into_iter()
                .map(|warning| (warning.code, warning.message))
                .collect(),
        }
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.seeds += other.seeds;
        self.faults += other.faults;
        self.aimed += other.aimed;
        self.restarts += other.restarts;
        self.assignments += other.assignments;
        self.redeliveries += other.redeliveries;
        self.errors += other.errors;
        self.warnings.extend(other.warnings);
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            seeds,
            faults,
            aimed,
            restarts,
            assignments,
            redeliveries,
            errors,
            warnings,
        } = self;
        write!(
            f,
            "{seeds} seeds passed: {faults} faults ({aimed} aimed), {restarts} restarts, {assignments} assignments, {redeliveries} redeliveries, {errors} error responses"
        )?;
        warnings
            .iter()
            .try_for_each(|(code, message)| write!(f, "\nWarning ({code}): {}", printable(message)))
    }
}
