//! Clients that come from one executable specification.
//!
//! [`model`] has Kafka's rules for logs, producers, transactions, offsets and groups, and none of the core's code. A [`Driver`] draws
//! requests from the model's state, right ones and wrong ones, and sends them to the cluster one at a time.
//!
//! A driver works in *episodes*. Each has its own transactional id, idempotent producer and group, which keeps its model small. All
//! episodes write to one topic, so their transactions interleave, and each model judges only its own batches.
//!
//! | Property | What must hold |
//! | --- | --- |
//! | `spec-produce`, `spec-transaction`, `spec-read`, `spec-offsets`, `spec-group` | The model allows each definite response. |
//! | `spec-ends` | Once the cluster is healthy, each request gets a definite response, each abandoned transaction is aborted, and each member that is silent or never syncs is removed. |

mod belief;
mod driver;
mod model;
mod request;
mod route;
mod script;
mod wire;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater_core::wire::Str;

pub(crate) use driver::Driver;

/// The name of the topic. The names of the groups and transactional ids begin with it.
pub(crate) const TOPIC: Str = Str::from_static("spec");

const PARTITIONS: usize = 2;

/// An offset for each partition of the topic.
type Offsets = [i64; PARTITIONS];

/// What the drivers of a seed have in common.
#[derive(Clone, Debug, Default)]
pub(crate) struct Shared(Arc<Mutex<Common>>);

#[derive(Debug, Default)]
struct Common {
    /// The greatest offsets at which a batch was acknowledged.
    acked: Offsets,
    /// By driver: `acked` when its current episode began. No record from there on is deleted, so no producer in use is forgotten.
    floors: BTreeMap<u64, Offsets>,
    /// DeleteRecords may have moved the log start offsets this far.
    starts: Offsets,
    transactions: u64,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Common> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number of transactions whose commit was acknowledged.
    pub(crate) fn committed_transactions(&self) -> u64 {
        self.lock().transactions
    }
}
