//! The feature levels of a cluster.

use core::ops::RangeInclusive;

use super::state::Image;
use crate::command::METADATA_VERSION;

impl Image {
    /// Returns the cluster's level of [`METADATA_VERSION`].
    pub fn metadata_version(&self) -> i16 {
        self.features.get(METADATA_VERSION).copied().unwrap_or(0)
    }

    /// True if a broker that knows each feature at the levels that `known` says can read what this cluster writes.
    pub(crate) fn is_readable(&self, known: impl Fn(&str) -> Option<RangeInclusive<i16>>) -> bool {
        let mut features = self.features.iter();
        features.all(|(name, level)| known(name).is_some_and(|levels| levels.contains(level)))
    }
}
