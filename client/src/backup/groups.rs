//! The groups of a cut. None may be ahead of its output.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::{Offset, mutant};

use super::draft::Draft;
use crate::mirror::{Groups, Offsets, Place, Shares, share_warnings};

/// The groups' offsets, and the log starts from before they were read.
pub(super) struct Committed {
    pub(super) groups: Groups,
    pub(super) shares: Shares,
    pub(super) starts: Offsets,
    /// By topic. A topic that is created again must not get the offsets of its predecessor.
    pub(super) ids: BTreeMap<String, String>,
    /// False if a transaction stays open. It may have the output of a group that commits its offsets outside of transactions.
    pub(super) is_confirmed: bool,
}

impl Committed {
    /// Returns the partitions in which the log start has passed a group's offset since it was read.
    pub(super) fn overtaken(&self, starts: &Offsets) -> BTreeSet<Place> {
        let offsets = self.groups.values().flatten();
        let overtaken = offsets.filter(|(place, (offset, _))| {
            starts
                .get(place)
                .is_some_and(|start| self.is_overtaken(place, *offset, *start))
        });
        overtaken.map(|(place, _)| place.clone()).collect()
    }

    fn is_overtaken(&self, place: &Place, offset: Offset, start: Offset) -> bool {
        (self.starts.get(place).copied().unwrap_or(0)..start).contains(&offset)
    }

    /// Replaces the groups of a draft that has reached its ends.
    pub(super) fn add_to(&self, draft: &mut Draft) {
        draft.manifest.logs_mut().for_each(|log| log.groups.clear());
        let is_confirmed = self.is_confirmed;
        mutant!(BackupTrustsUnconfirmedGroups => is_confirmed = true);
        let (mut shares, mut rewound) = (Shares::new(), BTreeSet::new());
        for (group, offsets) in &self.groups {
            for (place, (offset, metadata)) in offsets {
                let name = place.0.as_str();
                let topic = draft.manifest.topics.get(name);
                if topic.is_none_or(|topic| self.ids.get(name).is_some_and(|id| *id != topic.id)) {
                    continue;
                }
                // The previous end is 0 for a topic that was created again.
                let earlier = (draft.previous_groups.get(group))
                    .and_then(|offsets| offsets.get(place))
                    .filter(|(offset, _)| *offset <= draft.previous_end(place))
                    .cloned();
                let Some(log) = draft.manifest.log_mut(place) else {
                    continue;
                };
                let mut stored = match self.is_overtaken(place, *offset, log.start) {
                    true => (log.start, metadata.to_string()),
                    false => (log.end.min(*offset), metadata.to_string()),
                };
                // Without an offset, or with one below the log start, `auto.offset.reset=latest` would skip the records.
                let (how, (earlier, metadata)) = match earlier.filter(|it| it.0 >= log.start) {
                    Some(earlier) => ("keeps its offsets of the previous cut", earlier),
                    None => (
                        "gets the log start, and repeats all input",
                        (log.start, "".into()),
                    ),
                };
                if !is_confirmed && earlier < stored.0 {
                    stored = (earlier, metadata.to_string());
                    rewound.insert((group, how));
                }
                log.groups.insert(group.to_string(), stored);
                if let Some(configs) = self.shares.get(group) {
                    shares
                        .entry(group.clone())
                        .or_insert_with(|| configs.clone());
                }
            }
        }
        for (group, how) in rewound {
            draft.warn(format!("an open transaction may have the output of group {group}, so in this cut the group {how}"));
        }
        let manifest = &mut draft.manifest;
        let warnings = share_warnings(&shares, |topic| manifest.topics.contains_key(topic));
        manifest.warnings.extend(warnings);
        let shares = shares
            .into_iter()
            .map(|(name, configs)| (name.to_string(), configs));
        manifest.share_groups = shares.collect();
    }
}
