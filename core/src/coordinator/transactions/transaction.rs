//! One transactional id: its producer, and the transaction that it is in. The states are Kafka's.

use alloc::collections::BTreeSet;
use core::time::Duration;

use super::last_commit::LastCommit;
use super::overlap::Overlap;
use super::{LAST_EPOCH, TopicPartition, records};
use crate::coordinator::Effects;
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::records::CommitNumber;
use crate::time::{TimerId, Wall};
use crate::wire::Str;

/// How far a transaction is. The numbers are those in Kafka's records.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Phase {
    /// Its producer has written nothing yet.
    Empty = 0,
    /// It writes to partitions.
    Ongoing = 1,
    /// What it wrote counts, and each partition is told so.
    PrepareCommit = 2,
    /// What it wrote does not count, and each partition is told so.
    PrepareAbort = 3,
    /// It was committed, and all know.
    CompleteCommit = 4,
    /// It was aborted, and all know.
    CompleteAbort = 5,
}

impl Phase {
    const ALL: [Self; 6] = [
        Self::Empty,
        Self::Ongoing,
        Self::PrepareCommit,
        Self::PrepareAbort,
        Self::CompleteCommit,
        Self::CompleteAbort,
    ];

    /// The phase of this number.
    pub(super) fn numbered(number: i8) -> Option<Self> {
        let mut all = Self::ALL.into_iter();
        all.find(|phase| *phase as i8 == number)
    }

    /// The phase of this name.
    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|phase| phase.name() == name)
    }

    /// Kafka's name of the state.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::PrepareCommit => "PrepareCommit",
            Self::PrepareAbort => "PrepareAbort",
            Self::CompleteCommit => "CompleteCommit",
            Self::CompleteAbort => "CompleteAbort",
        }
    }
}

/// What is known of a transactional id.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Transaction {
    /// Id of the producer that writes under it.
    pub producer: i64,
    /// Its epoch: of an earlier one nothing is taken any more.
    pub epoch: i16,
    /// The epoch that it had before, if it was given another and need not have heard.
    pub(super) before: Option<i16>,
    /// How long a transaction may take (`transaction.timeout.ms` of the producer).
    pub timeout_ms: i32,
    /// How far it is.
    pub phase: Phase,
    /// The partitions that it writes to; once its end is decided, those that may not know yet.
    pub places: BTreeSet<TopicPartition>,
    /// Its markers have a later epoch than what it wrote: what is written in that epoch is never of it (KIP-890).
    pub(super) bumped: bool,
    /// Set while the markers of a commit without a bumped epoch are being written.
    pub(super) commit_number: Option<CommitNumber>,
    /// While it is ending: the offset after its last prepare record.
    pub(super) prepare_end: Offset,
    pub(super) overlap: Overlap,
    /// The producer that goes on once it has ended, for there is no epoch left.
    pub(super) next: Option<i64>,
    /// The producer that went on as this one, if it need not have heard.
    pub(super) previous: Option<i64>,
    /// When it began.
    pub started: Option<Wall>,
    /// When this changed last.
    pub updated: Wall,
    pub(super) last_commit: LastCommit,
}

impl Transaction {
    /// A producer that has written nothing.
    pub(super) fn new(producer: i64, timeout_ms: i32) -> Self {
        Self {
            producer,
            epoch: 0,
            before: None,
            timeout_ms,
            phase: Phase::Empty,
            places: BTreeSet::new(),
            bumped: false,
            commit_number: None,
            prepare_end: 0,
            overlap: Overlap::default(),
            next: None,
            previous: None,
            last_commit: LastCommit::default(),
            started: None,
            updated: Wall(-1),
        }
    }

    /// True if its end is decided, and not known to all partitions yet.
    pub fn is_ending(&self) -> bool {
        matches!(self.phase, Phase::PrepareCommit | Phase::PrepareAbort)
    }

    /// True if this is its producer, or was until a moment ago.
    pub(super) fn is_or_was(&self, producer: i64, epoch: i16) -> bool {
        let same = epoch == self.epoch || Some(epoch) == self.before;
        producer == self.producer && same || self.was(producer, epoch)
    }

    /// True if this producer had no epoch left, and went on as the one that it is now.
    fn was(&self, producer: i64, epoch: i16) -> bool {
        self.previous == Some(producer) && epoch == LAST_EPOCH && self.epoch == 0
    }

    /// Its producer has no epoch left, and goes on as another, which it need not hear at once.
    pub(super) fn become_another(&mut self, next: i64) {
        self.previous = Some(self.producer);
        (self.producer, self.epoch) = (next, 0);
    }

    /// What of it is written: not which partitions know of its end, nor who had its epoch before.
    pub(super) fn as_written(&self) -> Self {
        let mut written = self.clone();
        written.before = None;
        written.overlap = Overlap::loaded(written.overlap.partitions);
        if self.is_ending() {
            written.places.clear();
        }
        written
    }

    /// Has its state written.
    pub(super) fn write(&mut self, id: &Str, fx: &mut Effects) {
        self.updated = fx.wall;
        self.track_commit();
        let mut record = records::state(id, self, fx.wall);
        // The positions of the markers are only evidence, and must not keep a commit from completing.
        if self.completes_commit() && !fx.fits(core::slice::from_ref(&record)) {
            self.last_commit.markers.clear();
            record = records::state(id, self, fx.wall);
        }
        fx.records.push(record);
    }

    /// It writes to these partitions, too. If nothing was open, a transaction begins.
    pub(super) fn add(
        &mut self,
        id: &Str,
        places: BTreeSet<TopicPartition>,
        fx: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let begins = self.phase != Phase::Ongoing;
        let mut after = self.clone();
        after.places.extend(places);
        after.on_added();
        (after.phase, after.updated) = (Phase::Ongoing, fx.wall);
        if begins {
            after.started = Some(fx.wall);
        }
        let record = records::state(id, &after, fx.wall);
        if !fx.fits(core::slice::from_ref(&record)) {
            return Err(ErrorCode::MessageTooLarge);
        }
        fx.records.push(record);
        *self = after;
        if begins {
            self.await_end(id, fx);
        }
        Ok(())
    }

    /// It may take so long from when it began, and no longer.
    pub(super) fn await_end(&self, id: &Str, fx: &mut Effects) {
        let began = self.started.unwrap_or(fx.wall).0;
        let end = began.saturating_add(self.timeout_ms.into());
        let left = end
            .saturating_sub(fx.wall.0)
            .clamp(0, self.timeout_ms.into());
        let (log, id) = (fx.log, id.detach());
        let left = Duration::from_millis(left.unsigned_abs());
        fx.arm(TimerId::Transaction { log, id }, left);
    }

    /// Who writes under the id next.
    pub(super) fn goes_on_as(&self) -> (i64, i16) {
        let next = self.next.map(|next| (next, 0));
        next.unwrap_or((self.producer, self.epoch))
    }

    /// True if this is who writes under the id next, and the transaction before is still ending.
    pub(super) fn is_next(&self, producer: i64, epoch: i16) -> bool {
        self.is_ending() && self.goes_on_as() == (producer, epoch)
    }

    /// True if this producer has ended its transaction, and need not have heard how it goes on.
    pub(super) fn has_gone_on(&self, producer: i64, epoch: i16) -> bool {
        let in_epoch = self.producer == producer && self.bumped && self.epoch - 1 == epoch;
        in_epoch || self.was(producer, epoch)
    }
}
