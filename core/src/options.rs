//! What a node's driver can do. Highwater's own drivers can do everything; one that was written for release 0.3.0 cannot.

use core::num::NonZeroUsize;

use crate::command::{FEATURES, Feature, LATEST_METADATA_VERSION, METADATA_VERSION};
use crate::protocol::{APIS, Api};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Options {
    /// The highest level of [`METADATA_VERSION`]. An effect that a released driver does not know must wait for a level above 3.
    pub(crate) max_metadata_version: i16,
    /// The APIs that the driver decodes.
    pub(crate) apis: &'static [Api],
    /// The driver completes each trim, so DeleteRecords can wait until the new log start offset is on stable storage.
    pub(crate) reports_trims: bool,
    /// The driver creates markers. Otherwise the node checks neither its store nor its objects, and deletes objects without a delay.
    pub(crate) writes_markers: bool,
    /// The driver's wall clock advances, so a consumer group can wait for the end of a series of changes.
    pub(crate) batches_group_changes: bool,
    /// Lowers the internal limits on concurrent reads and on batched work to this number, so that a small test reaches them.
    pub(crate) limit_cap: Option<NonZeroUsize>,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            max_metadata_version: LATEST_METADATA_VERSION,
            apis: APIS,
            reports_trims: true,
            writes_markers: true,
            batches_group_changes: true,
            limit_cap: None,
        }
    }
}

impl Options {
    /// Returns the value of an internal limit that is `shipped` without a cap.
    pub(crate) fn limit(self, shipped: usize) -> usize {
        self.limit_cap.map_or(shipped, |cap| shipped.min(cap.get()))
    }

    /// Returns the features and the levels that this node supports.
    pub(crate) fn features(self) -> impl Iterator<Item = Feature> {
        FEATURES.iter().cloned().map(move |mut feature| {
            if feature.name == METADATA_VERSION {
                feature.levels = *feature.levels.start()..=self.max_metadata_version;
            }
            feature
        })
    }
}
