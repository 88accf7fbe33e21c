//! Decides which of the copied commits a cut keeps, so that each transaction is whole or absent.
//!
//! The partitions of a cut end at slightly different moments, and the markers of one transaction arrive at different moments too. So a pass
//! reads the high watermarks twice. The first are the *boundary*. It then waits for the markers of all committed transactions, and reads
//! the ends. A transaction with a marker below the boundary is therefore whole below the ends, and so are its producer's earlier ones.
//! The cut keeps those, and turns the markers of all others into aborts. It then also leaves out the records beyond the boundary that are in no
//! transaction, because they may be the output of a consumer that has read one of those others.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use highwater_core::mirror::COPIED_PRODUCER;
use highwater_core::records::{CommitNumber, Header, Marker, check_stored};
use highwater_core::{Offset, mutant};

use super::manifest::{Excluded, Manifest};
use crate::mirror::{Offsets, Place, headers};

/// A commit marker that ends a transaction with records in its partition.
#[derive(Clone, Copy, Debug)]
struct Commit {
    first: Offset,
    marker: Offset,
    epoch: i16,
    number: Option<CommitNumber>,
    /// The marker has a later epoch than its records, so no earlier transaction has a marker in that epoch (KIP-890).
    is_bumped: bool,
    is_kept: bool,
}

impl Commit {
    /// Returns true if this marker is of a later transaction than `other`, which the same producer has in another partition.
    /// It is unknown for a producer that keeps its epoch, unless Highwater has numbered the commits.
    fn is_after(&self, other: &Self) -> Option<bool> {
        if self.epoch != other.epoch || self.is_bumped {
            return Some(self.epoch > other.epoch);
        }
        Some(self.number?.is_after(other.number?))
    }
}

/// One producer's transactions in one partition.
#[derive(Default)]
struct Series {
    commits: Vec<Commit>,
    /// The epoch of the last batch of records.
    epoch: Option<i16>,
}

/// The commits that a run has copied since its cut began.
#[derive(Default)]
pub(super) struct Commits {
    producers: BTreeMap<i64, BTreeMap<Place, Series>>,
    /// `None` in a pass that reads the high watermarks only once.
    boundary: Option<Offsets>,
    /// The earliest boundary that a producer has.
    first_boundary: Option<Offsets>,
    /// The producers that need another boundary. The others keep an earlier one. `None` stands for all producers.
    undecided: Option<BTreeSet<i64>>,
}

fn is_below(boundary: Option<&Offsets>, place: &Place, offset: Offset) -> bool {
    boundary.is_none_or(|all| all.get(place).is_some_and(|end| offset < *end))
}

impl Commits {
    /// Returns true if the next pass needs a boundary.
    pub(super) fn has_any(&self) -> bool {
        let mut all = self.producers.values().flat_map(BTreeMap::values);
        all.any(|series| !series.commits.is_empty())
    }

    pub(super) fn set_boundary(&mut self, boundary: Option<Offsets>) {
        let exists = |place: &Place| boundary.as_ref().is_none_or(|all| all.contains_key(place));
        for partitions in self.producers.values_mut() {
            partitions.retain(|place, _| exists(place));
        }
        self.boundary = boundary;
    }

    /// Drops the earlier boundaries. That is necessary if the copy lacks records, whose successors or output may be beyond them.
    pub(super) fn reconsider(&mut self) {
        self.undecided = None;
    }

    /// Forgets a partition that is copied from its start.
    pub(super) fn restart(&mut self, place: &Place) {
        for partitions in self.producers.values_mut() {
            if partitions.remove(place).is_some() {
                self.undecided = None;
            }
        }
    }

    /// Takes the next batches of a partition. `open` are the transactions before them, as in [`super::Log::open`].
    pub(super) fn add(&mut self, place: &Place, open: &BTreeMap<i64, Offset>, batches: &Bytes) {
        let mut open = open.clone();
        // No coordinator completes the transactions in a mirror. They stay as they are in the cluster.
        let is_own = |header: &Header| header.producer_id < COPIED_PRODUCER;
        for (header, bytes) in
            headers(batches).filter(|(it, _)| it.is_transactional() && is_own(it))
        {
            let (producer, epoch) = (header.producer_id, header.producer_epoch);
            let partitions = self.producers.entry(producer).or_default();
            let series = partitions.entry(place.clone()).or_default();
            if !header.is_control() {
                open.entry(producer | COPIED_PRODUCER)
                    .or_insert(header.base_offset);
                series.epoch = Some(epoch);
                continue;
            }
            let marker = check_stored(&batches.slice_ref(bytes)).and_then(|it| Marker::of(&it));
            let first = open.remove(&(producer | COPIED_PRODUCER));
            let Some(first) = first.filter(|_| marker.is_some_and(|it| it.committed)) else {
                continue;
            };
            // Only the last commit below the boundary is compared, so a long copy takes no more memory.
            if self.undecided.is_none()
                && is_below(self.boundary.as_ref(), place, header.base_offset)
            {
                series.commits.clear();
            }
            series.commits.push(Commit {
                first,
                marker: header.base_offset,
                epoch,
                number: CommitNumber::decode(header.base_sequence),
                is_bumped: series.epoch.is_some_and(|before| before < epoch),
                is_kept: false,
            });
        }
    }

    /// Call it when a pass has reached its ends. Returns a producer that needs another boundary, if there is one.
    pub(super) fn decide(&mut self) -> Option<i64> {
        let (boundary, mut undecided) = (self.boundary.as_ref(), BTreeSet::new());
        for (producer, partitions) in &mut self.producers {
            let is_due = self
                .undecided
                .as_ref()
                .is_none_or(|it| it.contains(producer));
            if is_due && !decide(partitions, boundary) {
                undecided.insert(*producer);
            }
        }
        if self.undecided.is_none() {
            self.first_boundary = boundary.cloned();
        }
        let first = undecided.first().copied();
        self.undecided = boundary.map(|_| undecided);
        first
    }

    /// Stores what a restore leaves out.
    pub(super) fn add_to(&self, manifest: &mut Manifest) {
        let mut excluded = self.excluded();
        let boundary = self
            .first_boundary
            .as_ref()
            .filter(|_| !excluded.is_empty());
        for place in Vec::from_iter(manifest.logs().map(|(place, _)| place)) {
            let log = manifest.log_mut(&place).expect("it was just listed");
            log.excluded = excluded.remove(&place).unwrap_or_default();
            let plain_end = boundary.map(|all| all.get(&place).copied().unwrap_or(0));
            log.plain_end = plain_end.filter(|end| *end < log.end);
        }
        manifest.has_decided_commits = true;
    }

    /// Returns the transactions that a restore aborts in a partition, although their commit markers were copied.
    fn excluded(&self) -> BTreeMap<Place, Vec<Excluded>> {
        let mut excluded = BTreeMap::<_, Vec<_>>::new();
        mutant!(BackupSplitsTransactions => return excluded);
        for (place, series) in self.producers.values().flatten() {
            for &Commit { first, marker, .. } in series.commits.iter().filter(|it| !it.is_kept) {
                excluded
                    .entry(place.clone())
                    .or_default()
                    .push(Excluded { marker, first });
            }
        }
        excluded.values_mut().for_each(|all| all.sort_unstable());
        excluded
    }
}

/// Marks the commits of one producer that the cut keeps. Returns false if that is a guess.
fn decide(partitions: &mut BTreeMap<Place, Series>, boundary: Option<&Offsets>) -> bool {
    let last_below = Vec::from_iter(partitions.iter().filter_map(|(place, series)| {
        let mut commits = series.commits.iter();
        let last = commits.rfind(|it| is_below(boundary, place, it.marker))?;
        Some((place.clone(), *last))
    }));
    let mut is_certain = boundary.is_some() || last_below.is_empty();
    for (place, series) in partitions {
        for commit in &mut series.commits {
            let others = last_below.iter().filter(|(other, _)| other != place);
            let orders = others.map(|(_, other)| commit.is_after(other));
            let is_kept = is_below(boundary, place, commit.marker)
                || orders.clone().any(|it| it == Some(false));
            is_certain &= is_kept || orders.clone().all(|it| it.is_some());
            commit.is_kept = is_kept;
        }
    }
    is_certain
}

#[cfg(test)]
mod tests {
    use highwater_core::Wall;
    use highwater_core::records::build::{NewRecord, Producer, batch, with_header};
    use highwater_core::records::{HEADER_LEN, TRANSACTIONAL};

    use super::*;

    #[derive(Clone, Copy, PartialEq)]
    enum Protocol {
        Numbered,
        Bumped,
        Plain,
    }

    fn place(partition: i32) -> Place {
        Place("t".into(), partition)
    }

    /// Copies producer 7's transaction `number`, which has the offsets `2 * number` and `2 * number + 1` in each partition.
    fn copy(commits: &mut Commits, protocol: Protocol, partition: i32, number: i16) {
        let is_bumped = i16::from(protocol == Protocol::Bumped);
        let (epoch, first) = (number * is_bumped, Offset::from(number) * 2);
        let record = NewRecord {
            key: None,
            value: None,
            timestamp: 0,
        };
        let plain = batch(
            &[record],
            Producer {
                id: 7,
                epoch,
                sequence: 0,
            },
        );
        let header = Header {
            attributes: TRANSACTIONAL,
            ..*plain.header()
        };
        let records = with_header(&header, &plain.bytes()[HEADER_LEN..]);
        let number = (protocol == Protocol::Numbered).then(|| CommitNumber::at(first));
        let marker = Marker {
            committed: true,
            coordinator_epoch: 0,
        };
        let marker = marker.numbered_batch(7, epoch + is_bumped, number, Wall(0));
        let batches = [records.placed(first, 0), marker.placed(first + 1, 0)].concat();
        commits.add(&place(partition), &BTreeMap::new(), &batches.into());
    }

    fn set_boundary(commits: &mut Commits, offsets: [Offset; 2]) {
        commits.set_boundary(Some((0..).map(place).zip(offsets).collect()));
    }

    /// Partition 0 has two markers below the boundary, and partition 1 has none. Both have three below their ends.
    fn skewed(protocol: Protocol) -> Commits {
        let mut commits = Commits::default();
        set_boundary(&mut commits, [4, 1]);
        for (partition, number) in [(0, 0), (0, 1), (0, 2), (1, 0), (1, 1), (1, 2)] {
            copy(&mut commits, protocol, partition, number);
        }
        commits
    }

    fn excluded(commits: &Commits) -> Vec<(i32, Offset)> {
        let all = commits.excluded().into_iter();
        all.flat_map(|(place, all)| all.into_iter().map(move |it| (place.1, it.marker)))
            .collect()
    }

    #[test]
    fn a_commit_below_the_boundary_keeps_its_transaction_and_the_earlier_ones_everywhere() {
        for protocol in [Protocol::Numbered, Protocol::Bumped] {
            let mut commits = skewed(protocol);
            assert_eq!(commits.decide(), None);
            assert_eq!(excluded(&commits), [(0, 5), (1, 5)]);
        }
    }

    #[test]
    fn markers_that_cannot_be_matched_need_a_boundary_with_none_beyond_it() {
        let mut commits = skewed(Protocol::Plain);
        assert_eq!(commits.decide(), Some(7));
        set_boundary(&mut commits, [6, 6]);
        assert_eq!(commits.decide(), None);
        assert_eq!(excluded(&commits), []);

        // Another producer needs a further pass.
        set_boundary(&mut commits, [8, 6]);
        copy(&mut commits, Protocol::Plain, 0, 3);
        assert_eq!(commits.decide(), None);
        assert_eq!(excluded(&commits), [(0, 7)]);

        // That pass has met compacted offsets, whose successors may be in this transaction.
        commits.reconsider();
        copy(&mut commits, Protocol::Plain, 1, 3);
        assert_eq!(commits.decide(), Some(7));
    }

    #[test]
    fn a_pass_without_a_boundary_decides_no_commit() {
        let mut commits = Commits::default();
        assert_eq!((commits.has_any(), commits.decide()), (false, None));
        copy(&mut commits, Protocol::Numbered, 0, 0);
        assert_eq!((commits.has_any(), commits.decide()), (true, Some(7)));
    }
}
