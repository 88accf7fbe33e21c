//! The former names of public methods.

use super::partition::Partition;
use crate::ids::Gen;

impl Partition {
    /// The former name of [`Self::is_corrupt`].
    #[deprecated(note = "renamed to `is_corrupt`")]
    pub fn is_rotten(&self) -> bool {
        self.is_corrupt()
    }

    /// The former name of [`Self::close_for_truncation`].
    #[deprecated(note = "renamed to `close_for_truncation`")]
    pub fn close_for_cut(&mut self) -> Gen {
        self.close_for_truncation()
    }

    /// The former name of [`Self::quarantine`].
    #[deprecated(note = "renamed to `quarantine`")]
    pub fn refill(&mut self) -> bool {
        self.quarantine()
    }
}
