//! How recent each broker's data directory must be.
//!
//! A snapshot of a running node's volume looks like a crash. So a broker that writes records keeps storing a bookmark, the index of its
//! metadata, and the controller records it once it is durable. A directory with an earlier bookmark is an old copy.

use super::lineage::Lineage;
use super::state::Image;
use crate::command::TAGGED_FIELDS_METADATA_VERSION;
use crate::ids::{BrokerId, MetaIndex};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Bookmark {
    pub(crate) index: MetaIndex,
    /// The broker has registered with another directory or an old copy at `index`, and has reported no bookmark since.
    pub(crate) is_replaced: bool,
    /// The last bookmark of a replaced directory, while a partition may await its return.
    pub(crate) lost: Option<MetaIndex>,
}

impl Lineage {
    /// A partition now awaits the broker's present directory. The bookmark of an earlier lost one would let a snapshot of this one pass.
    pub(super) fn on_last_copy_lost(&mut self, broker: BrokerId) {
        if let Some(known) = self.bookmarks.get_mut(&broker).filter(|it| !it.is_replaced) {
            known.lost = Some(known.index);
        }
    }
}

impl Image {
    pub(super) fn apply_bookmark(&mut self, broker: BrokerId, index: MetaIndex) {
        let lost = self
            .lineage
            .bookmarks
            .get(&broker)
            .and_then(|known| known.lost)
            .filter(|_| {
                let mut partitions = self.topics.values().flat_map(|topic| &topic.partitions);
                partitions.any(|one| one.last_in_sync.is_some_and(|(id, _)| id == broker))
            });
        (self.lineage.bookmarks).insert(
            broker,
            Bookmark {
                index,
                is_replaced: false,
                lost,
            },
        );
    }

    /// A broker has registered with another directory or an old copy.
    pub(super) fn replace_bookmark(&mut self, broker: BrokerId) {
        if self.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION {
            let known = self.lineage.bookmarks.get(&broker);
            let lost = known.and_then(|known| {
                known
                    .lost
                    .or_else(|| (!known.is_replaced).then_some(known.index))
            });
            (self.lineage.bookmarks).insert(
                broker,
                Bookmark {
                    index: self.index,
                    is_replaced: true,
                    lost,
                },
            );
        }
    }

    /// Returns a broker's bookmark, if it is later than `index`.
    pub(crate) fn bookmark_after(&self, broker: BrokerId, index: MetaIndex) -> Option<Bookmark> {
        let bookmark = self.lineage.bookmarks.get(&broker);
        bookmark.copied().filter(|bookmark| bookmark.index > index)
    }

    /// Returns true if a broker's bookmark of `index` has yet to be recorded.
    pub(crate) fn is_new_bookmark(&self, broker: BrokerId, index: MetaIndex) -> bool {
        (1..=self.index.0).contains(&index.0)
            && (self.lineage.bookmarks.get(&broker))
                .is_none_or(|known| known.is_replaced || known.index < index)
    }
}
