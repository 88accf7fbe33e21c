//! What all coordinators have in common: reading the log back, appending what was decided, and holding replies
//! until it is committed.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::{Context, Effects, Groups};
use crate::config::Config;
use crate::error::{ErrorCode, Fault};
use crate::ids::{Epoch, LogId, Offset, ReadId, ReqId};
use crate::log::Log;
use crate::mutant;
use crate::names::partition_of;
use crate::notice::Notice;
use crate::probe;
use crate::protocol::Response;
use crate::records::build::Producer;
use crate::records::read::StoredRecord;
use crate::records::{Batch, Header, Marker, build, read};
use crate::replica::{ReplicaTable, State};
use crate::time::TimerId;
use crate::turn::{Change, Chunk, Mark, MarkKind, Owner, Parked, Read, Turn};
use crate::wire::{Str, Uuid};

/// What a coordinator keeps. It changes as the records of its partition say, whether they are decided now or read back.
pub(crate) trait Machine: Default {
    /// The topic whose partitions hold such machines.
    const TOPIC: Str;
    /// What is told to who names nothing, if there is no machine for that.
    const NAMELESS: Option<ErrorCode>;

    /// Applies a record that was read back, of a batch with this header.
    fn replay(&mut self, header: &Header, record: &StoredRecord);

    /// A transaction has ended that wrote to the partition, as this marker of its producer says.
    fn on_marker(&mut self, producer: i64, marker: Marker);

    /// The log is read back.
    fn loaded(&mut self, turn: &Turn<'_>, fx: &mut Effects);

    /// One of its timers fires.
    fn on_timer(&mut self, config: &Config, timer: &TimerId, fx: &mut Effects);

    /// Every timer that may be armed, for when the coordinator of `log` goes.
    fn timers(&self, log: LogId) -> Vec<TimerId>;

    /// Returns the owner of the reads that load it in a leader epoch.
    fn reader(epoch: Epoch) -> Owner;

    /// Of whom it knows something else than it would by what its log has `said`, if that is so.
    fn strays(&self, said: &Self) -> Option<Str>;

    /// Applies a batch that is in the log.
    fn heed(&mut self, batch: &Batch) {
        let header = batch.header();
        if let Some(marker) = Marker::of(batch) {
            self.on_marker(header.producer_id, marker);
        } else if !header.is_control() {
            read::Records::of(batch)
                .filter_map(Result::ok)
                .for_each(|record| self.replay(header, &record));
        }
    }
}

/// A replicated state machine over a partition that this broker leads. What it knows is what the partition's records say, so
/// whoever leads the partition next knows the same.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Coordinator<M = Groups> {
    /// The partition.
    pub log: LogId,
    /// The epoch under which this broker leads it.
    pub epoch: Epoch,
    /// Reading the log back; nothing is answered before that is done.
    loading: Option<Loading>,
    /// What is to be done once the log is committed up to an offset: names of what was decided.
    awaited: BTreeMap<Offset, BTreeSet<Str>>,
    /// Its state.
    pub state: M,
}

impl<M> Coordinator<M> {
    /// Returns true once it has loaded its log.
    pub fn has_read(&self) -> bool {
        self.loading.is_none()
    }
}

/// Reading a coordinator's log back.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Loading {
    /// Where the log ended when this broker began to lead it, or behind the last marker that came since.
    end: Offset,
    /// What is read next, if nothing is being read: it is not written yet.
    next: Option<Offset>,
    read: Option<ReadId>,
}

/// The coordinators of one kind on this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Coordinators<M = Groups> {
    /// By the partition that they live in.
    all: BTreeMap<LogId, Coordinator<M>>,
}

impl<M> Default for Coordinators<M> {
    fn default() -> Self {
        Self {
            all: BTreeMap::new(),
        }
    }
}

impl<M: Machine> Coordinators<M> {
    /// All of them, those that still read their logs included.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Coordinator<M>> + '_ {
        self.all.values()
    }

    /// The one in this partition.
    pub(super) fn get(&self, log: LogId) -> Option<&Coordinator<M>> {
        self.all.get(&log)
    }

    /// Those that have read their logs.
    pub(crate) fn ready(&self) -> impl Iterator<Item = &Coordinator<M>> + '_ {
        self.iter().filter(|one| one.has_read())
    }

    /// True if all have read their logs.
    pub(crate) fn are_ready(&self) -> bool {
        self.iter().all(Coordinator::has_read)
    }

    /// Returns true if a listing would be complete: each partition that the metadata has this broker lead has a loaded coordinator.
    /// A failed log does not count, because it would block all listings until an operator acts, and is reported as offline.
    pub(crate) fn can_list(&self, turn: &Turn<'_>, replicas: &ReplicaTable) -> bool {
        let is_covered = |log: LogId| {
            self.all.contains_key(&log)
                || matches!(replicas.partition(log).state(), State::Failed(_))
        };
        self.are_ready()
            && turn.image.topics.get(&M::TOPIC).is_none_or(|topic| {
                let mut led = (0..)
                    .zip(&topic.partitions)
                    .filter(|(_, one)| one.leader == Some(turn.me()));
                led.all(|(number, _)| {
                    replicas
                        .local(turn.image, topic.id, number)
                        .is_ok_and(is_covered)
                })
            })
    }

    /// This broker answers as the leader of `log`. If that is a partition of the topic, its coordinator is built from it.
    pub(crate) fn start(&mut self, turn: &mut Turn<'_>, replicas: &mut ReplicaTable, log: LogId) {
        let Some(partition) = replicas.get(log) else {
            return;
        };
        let takes_in = if M::TOPIC == super::TRANSACTIONS_TOPIC {
            partition.takes_urgent()
        } else {
            !partition.is_suspended()
        };
        let Some((leader, state)) = partition
            .serving()
            .filter(|_| partition.topic == M::TOPIC && takes_in)
        else {
            return;
        };
        let (start, end, epoch) = (state.start(), state.end(), leader.epoch);
        let folder = partition.folder();
        turn.notice(Notice::CoordinatorLoads { folder });
        self.stop(turn, log);
        let coordinator = Coordinator {
            log,
            epoch,
            loading: Some(Loading {
                end,
                next: None,
                read: None,
            }),
            awaited: BTreeMap::new(),
            state: M::default(),
        };
        self.all.insert(log, coordinator);
        self.load_from(turn, replicas, log, start);
    }

    /// This broker does not lead `log` any more, or its log failed: what its coordinator knew may never have
    /// been committed. Whoever waits is sent away.
    pub(crate) fn stop(&mut self, turn: &mut Turn<'_>, log: LogId) {
        let Some(coordinator) = self.all.remove(&log) else {
            return;
        };
        // What these reads bring is of this reign: the next begins at the log's start.
        let read = coordinator
            .loading
            .as_ref()
            .and_then(|loading| loading.read);
        mutant!(LoadOfAnEarlierReign => read = None);
        probe!(CoordinatorLoadCancelled if read.is_some());
        if let Some(read) = read {
            turn.reader.release(read);
        }
        for timer in coordinator.state.timers(log) {
            turn.timers.disarm(&timer);
        }
        mutant!(WaitersForgotten => return);
        for id in turn.park.needing_leader(log) {
            if let Some(Parked::Member { .. }) = turn.park.peek(id)
                && let Some(Parked::Member { refusal, .. }) = turn.unpark(id)
            {
                turn.reply(id, refusal);
            }
        }
    }

    fn load_from(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        log: LogId,
        from: Offset,
    ) {
        let Some(Coordinator {
            epoch,
            loading: Some(loading),
            ..
        }) = self.all.get_mut(&log)
        else {
            return;
        };
        let state = replicas.partition(log).log();
        let from = state.map_or(from, |state| state.go_on(from));
        let (owner, limit) = (M::reader(*epoch), loading.end);
        loading.read = replicas.read(
            turn,
            Read {
                owner,
                log,
                from,
                limit,
            },
        );
        match loading.read {
            Some(_) => {}
            // The rest was appended when this broker still followed, and is on its way to the disk.
            None if from < loading.end => {
                mutant!(LoadWhatIsWritten => return self.loaded(turn, replicas, log));
                probe!(CoordinatorAwaitsWrite);
                loading.next = Some(from);
            }
            None => self.loaded(turn, replicas, log),
        }
    }

    /// The log is read back.
    fn loaded(&mut self, turn: &mut Turn<'_>, replicas: &mut ReplicaTable, log: LogId) {
        let mut fx = effects(turn, replicas, log);
        if let Some(coordinator) = self.all.get_mut(&log) {
            coordinator.loading = None;
            coordinator.state.loaded(turn, &mut fx);
        }
        self.carry_out(turn, replicas, fx);
        turn.settled(log);
    }

    fn loading_mut(&mut self, log: LogId) -> Option<&mut Loading> {
        self.all.get_mut(&log)?.loading.as_mut()
    }

    /// More of a coordinator's log can be read.
    pub(crate) fn load_on(&mut self, turn: &mut Turn<'_>, replicas: &mut ReplicaTable, log: LogId) {
        let next = self
            .loading_mut(log)
            .and_then(|loading| loading.next.take());
        if let Some(next) = next {
            self.load_from(turn, replicas, log, next);
        }
    }

    /// Applies batches that were read for the load in `epoch`.
    ///
    /// # Errors
    /// The fault with which the log must fail.
    pub(crate) fn on_chunk(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        epoch: Epoch,
        chunk: &Chunk,
    ) -> Result<(), Fault> {
        let Read { log, from, .. } = chunk.read;
        let coordinator = self.all.get_mut(&log);
        let Some(coordinator) = coordinator.filter(|one| one.loading.is_some()) else {
            return Ok(());
        };
        assert_eq!(
            epoch, coordinator.epoch,
            "a coordinator is given what was read in another leader epoch"
        );
        let Some((segment, position)) = chunk.position else {
            // The log has changed while the read waited for a slot.
            if replicas.get(log).is_some() {
                self.load_from(turn, replicas, log, from);
            }
            return Ok(());
        };
        let mut next = None;
        for batch in chunk.batches() {
            next = Some(batch.header().end_offset());
            coordinator.state.heed(&batch);
        }
        mutant!(LoadOneChunk => next = next.map(|_| Offset::MAX));
        match next {
            Some(next) => self.load_from(turn, replicas, log, next),
            // It was compacted before it could be opened: what is left of it is elsewhere.
            None if !replicas.has_segment(log, segment) => {
                self.load_from(turn, replicas, log, from)
            }
            // Nothing where something must be: the log is damaged, and half a state is worse than none.
            None => {
                let segment = segment.base;
                return Err(Fault::Damaged { segment, position });
            }
        }
        Ok(())
    }

    /// The coordinator of `name`, a group's or whatever else, if it is here and has read its log.
    ///
    /// # Errors
    /// Why it cannot be asked here, or now.
    pub(crate) fn of(
        &self,
        turn: &Turn<'_>,
        replicas: &ReplicaTable,
        name: &str,
    ) -> Result<&Coordinator<M>, ErrorCode> {
        if let Some(code) = M::NAMELESS.filter(|_| name.is_empty()) {
            return Err(code);
        }
        if turn.is_stopping() {
            return Err(ErrorCode::NotCoordinator);
        }
        let topic = turn.image.topics.get(&M::TOPIC);
        let topic = topic.ok_or(ErrorCode::CoordinatorNotAvailable)?;
        let number = partition_of(name, topic.partitions.len());
        let log = replicas
            .local(turn.image, topic.id, number)
            .map_err(|_| ErrorCode::NotCoordinator)?;
        match self.all.get(&log) {
            Some(one) => {
                let is_loaded = one.has_read();
                mutant!(AnswerWhileLoading => is_loaded = true);
                is_loaded
                    .then_some(one)
                    .ok_or(ErrorCode::CoordinatorLoadInProgress)
            }
            None if replicas.partition(log).is_opening()
                || replicas.partition(log).awaits_followers() =>
            {
                Err(ErrorCode::CoordinatorLoadInProgress)
            }
            None => Err(ErrorCode::NotCoordinator),
        }
    }

    /// Lets the coordinator of `name` decide, and does what it wants done.
    ///
    /// # Errors
    /// Why it cannot.
    pub(crate) fn decide(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        name: &str,
        decide: impl FnOnce(&mut M, &mut Effects),
    ) -> Result<(), ErrorCode> {
        let log = self.of(turn, replicas, name)?.log;
        self.decide_in(turn, replicas, log, decide);
        Ok(())
    }

    /// Whether as many replicas of the coordinator of `name` are in sync as its topic demands (`min.insync.replicas`). What is decided with fewer is
    /// not committed, and whoever asks for anything in that log would wait for it.
    ///
    /// # Errors
    /// If they are too few, or it cannot be asked.
    pub(crate) fn check_in_sync(
        &self,
        turn: &Turn<'_>,
        replicas: &ReplicaTable,
        name: &str,
    ) -> Result<(), ErrorCode> {
        let partition = replicas.partition(self.of(turn, replicas, name)?.log);
        let is_under_min_isr = partition.is_under_min_isr();
        mutant!(CommitWithTooFew => is_under_min_isr = false);
        if is_under_min_isr {
            return Err(ErrorCode::CoordinatorNotAvailable);
        }
        Ok(())
    }

    /// Lets the coordinator in this log decide, if it is here and has read it.
    pub(crate) fn decide_in(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        log: LogId,
        decide: impl FnOnce(&mut M, &mut Effects),
    ) {
        let coordinator = self.all.get_mut(&log).filter(|one| one.has_read());
        // It may go with its topic, and not know yet.
        if let Some(coordinator) = coordinator.filter(|_| replicas.get(log).is_some()) {
            let mut fx = effects(turn, replicas, log);
            decide(&mut coordinator.state, &mut fx);
            self.carry_out(turn, replicas, fx);
        }
    }

    /// A transaction has ended that wrote to `log`: its marker ends at `end`.
    pub(crate) fn on_marker(&mut self, log: LogId, producer: i64, marker: Marker, end: Offset) {
        let Some(coordinator) = self.all.get_mut(&log) else {
            return;
        };
        match &mut coordinator.loading {
            None => coordinator.state.on_marker(producer, marker),
            // What it ends may not be read back yet: it is to come to the marker behind that.
            Some(loading) => {
                mutant!(MarkerPassedWhileLoading => end = loading.end);
                probe!(MarkerWhileLoading);
                loading.end = end;
            }
        }
    }

    /// What was decided, and is to be carried out now that the log is committed so far.
    pub(crate) fn take_committed(&mut self, log: LogId, hw: Offset) -> BTreeSet<Str> {
        let Some(coordinator) = self.all.get_mut(&log) else {
            return BTreeSet::new();
        };
        let later = coordinator.awaited.split_off(&(hw + 1));
        let due = core::mem::replace(&mut coordinator.awaited, later);
        due.into_values().flatten().collect()
    }

    /// A timer of a coordinator.
    pub(crate) fn on_timer(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        log: LogId,
        timer: &TimerId,
    ) {
        if turn.is_stopping() {
            // Nothing more is appended; whoever leads next arms its own timers.
            return;
        }
        let config = turn.config;
        self.decide_in(turn, replicas, log, |state, fx| {
            state.on_timer(config, timer, fx);
        });
    }

    /// Appends what was decided, and answers: at once, or once it is committed.
    fn carry_out(&mut self, turn: &mut Turn<'_>, replicas: &mut ReplicaTable, fx: Effects) {
        let log = fx.log;
        for note in fx.notes {
            turn.notice(note);
        }
        for (timer, span) in fx.timers {
            match span {
                Some(span) => turn.arm(timer, span),
                None => _ = turn.timers.disarm(&timer),
            }
        }
        let mut records = &fx.records[..];
        while !records.is_empty() {
            let (now, later) = records.split_at(build::fitting(records, fx.max_bytes));
            let batch = if fx.by == Producer::NONE {
                build::batch(now, fx.by)
            } else {
                build::transactional(now, fx.by)
            };
            replicas.appender(log).append(turn, batch);
            records = later;
        }
        for (id, refusal) in fx.waiting {
            turn.park.put(id, Parked::Member { log, refusal });
        }
        for (id, response) in fx.now {
            turn.park.take(id);
            turn.reply(id, response);
        }
        for (id, response) in fx.committed {
            turn.park.take(id);
            reply_committed(turn, replicas, id, [log].into(), response);
        }
        let end = replicas.partition(log).log().map_or(0, Log::end);
        if let Some(coordinator) = self.all.get_mut(&log)
            && !fx.awaited.is_empty()
        {
            coordinator
                .awaited
                .entry(end)
                .or_default()
                .extend(fx.awaited);
            turn.tell(log, Change::Decided);
        }
    }
}

impl Coordinators {
    /// Lets the coordinator of `group` decide on what a member asks, or who wants to be one. A group without a name has none: there are
    /// only the offsets of consumers that were given no group, as in Kafka.
    ///
    /// # Errors
    /// Why it cannot.
    pub(crate) fn decide_for_member(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        group: &str,
        decide: impl FnOnce(&mut Groups, &mut Effects),
    ) -> Result<(), ErrorCode> {
        if group.is_empty() {
            return Err(ErrorCode::InvalidGroupId);
        }
        self.decide(turn, replicas, group, decide)
    }

    /// Topics were created, which share groups may be waiting for.
    pub(crate) fn on_new_topics(&mut self, turn: &mut Turn<'_>, replicas: &mut ReplicaTable) {
        let context = Context::of(turn);
        let waiting = self
            .ready()
            .filter(|it| !it.state.share_groups.is_empty() && !turn.is_stopping());
        for log in Vec::from_iter(waiting.map(|it| it.log)) {
            self.decide_in(turn, replicas, log, |groups, fx| {
                groups.on_new_topics(context, fx)
            });
        }
    }

    /// These topics are gone, and with them where groups were in them.
    pub(crate) fn forget_topics(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        topics: &BTreeSet<Uuid>,
    ) {
        if topics.is_empty() || turn.is_stopping() {
            return;
        }
        let logs: Vec<LogId> = self.all.keys().copied().collect();
        for log in logs {
            self.decide_in(turn, replicas, log, |groups, fx| {
                groups.forget_topics(|id| topics.contains(id), fx);
            });
        }
    }
}

fn effects(turn: &Turn<'_>, replicas: &ReplicaTable, log: LogId) -> Effects {
    let partition = replicas.partition(log);
    let max_bytes = partition.settings.max_message_bytes as usize;
    let end = partition.log().map_or(0, Log::end);
    Effects {
        expiry_time: turn.expiry_time(),
        ..Effects::new(log, turn.write_time(), end, max_bytes)
    }
}

/// Replies once everything that the logs hold now is committed.
pub(crate) fn reply_committed(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    id: ReqId,
    logs: BTreeSet<LogId>,
    response: Response,
) {
    let mark = |log: LogId| {
        let partition = replicas.partition(log);
        let end = partition.log()?.end();
        (end > partition.hw()).then_some(Mark {
            log,
            kind: MarkKind::Committed,
            end,
        })
    };
    let marks: BTreeSet<Mark> = logs.into_iter().filter_map(mark).collect();
    let is_committed = marks.is_empty();
    mutant!(CommitBeforeHighWatermark => is_committed = true);
    if is_committed {
        return turn.reply(id, response);
    }
    let timeout = Duration::from_millis(turn.config.offsets_commit_timeout_ms.into());
    let parked = Parked::Marked {
        marks,
        response,
        late: ErrorCode::CoordinatorNotAvailable,
        moved: ErrorCode::NotCoordinator,
    };
    turn.park_for(id, parked, timeout);
}
