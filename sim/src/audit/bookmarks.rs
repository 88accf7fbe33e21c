//! The metadata never has a later bookmark than its broker's disk, unless that disk was replaced.

use std::collections::BTreeSet;
use std::path::Path;

use highwater_core::{BrokerId, Effect, Notice};

use super::{Checked, require};

#[derive(Default)]
pub(super) struct Bookmarks {
    replaced: BTreeSet<BrokerId>,
}

impl Bookmarks {
    pub(super) fn on_corrupted(&mut self, broker: BrokerId, path: &Path) {
        self.replaced
            .extend((path == Path::new("/")).then_some(broker));
    }

    pub(super) fn on_effect(&self, me: BrokerId, effect: &Effect) -> Checked {
        let is_reported = matches!(effect, Effect::Notice(Notice::BrokerRolledBack { broker, .. }) if *broker == me);
        require(
            !is_reported || self.replaced.contains(&me),
            "bookmark-stored",
            || "the broker wrongly reports its own disk as an old copy".to_owned(),
        )
    }
}
