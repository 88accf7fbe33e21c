//! Runs that can be saved, shrunk and replayed. Application tests and Highwater's own seeds share all of this.

pub(crate) mod isolate;
pub(crate) mod parallel;
mod report;
mod shrink;

use std::path::Path;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use report::Report;
pub(crate) use report::{Investigation, output_directory};

/// The version of the saved format.
const FORMAT: u32 = 1;

/// How a seed failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// The property that does not hold.
    pub property: String,
    /// The evidence, such as the record that was lost.
    pub what: String,
}

impl Failure {
    /// Returns true if both break the same property. Two panics must also come from the same line.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        let location = |failure: &Self| failure.what.split(": ").next().map(str::to_owned);
        self.property == other.property
            && (self.property != isolate::PANIC || location(self) == location(other))
    }
}

/// Everything that determines a run, apart from the code.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Script<S> {
    format: u32,
    /// The name of the test, or of the workload.
    pub(crate) test: String,
    /// Decides the settings, and the random stream of each machine.
    pub(crate) seed: u64,
    /// Together with `seed`, decides the order of tasks and the network's latencies.
    pub(crate) interleaving: u64,
    /// The list that shrinking shortens.
    pub(crate) steps: Vec<S>,
}

impl<S> Script<S> {
    pub(crate) fn new(test: &str, seed: u64, steps: Vec<S>) -> Self {
        Self {
            format: FORMAT,
            test: test.to_owned(),
            seed,
            interleaving: 0,
            steps,
        }
    }

    pub(crate) fn title(&self) -> String {
        format!("{}, seed {}", self.test, self.seed)
    }
}

/// The part of a saved script that does not depend on the kind of step.
#[derive(Deserialize)]
struct Header {
    format: u32,
}

impl<S: DeserializeOwned> Script<S> {
    pub(crate) fn load(path: &Path) -> Result<Self, String> {
        let load = || {
            let text = std::fs::read_to_string(path).map_err(|error| error.to_string())?;
            let Header { format } =
                serde_json::from_str(&text).map_err(|error| error.to_string())?;
            if format != FORMAT {
                return Err(format!(
                    "it has format {format}, and this version reads format {FORMAT}"
                ));
            }
            serde_json::from_str(&text).map_err(|error| error.to_string())
        };
        load().map_err(|why| {
            format!(
                "cannot replay {}: {}",
                path.display(),
                crate::library::timeline::printable(&why)
            )
        })
    }
}
