//! ShareFetch and ShareAcknowledge, from their arrival to their response.
//!
//! A request applies its acknowledgements at once. A fetch then waits for records, for at most its `max_wait_ms`. The response is sent
//! when the coordinator has committed both. If that takes too long, the acquisition is undone, and the acknowledgements get an error
//! although they may still be committed.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;
use core::time::Duration;

use super::group::Group;
use super::partition::SharePartition;
use super::responses::{ShareRow, reply_share_acknowledge, reply_share_fetch, share_refused};
use super::sessions::CLOSE;
use super::{AckType, Context};
use crate::error::ErrorCode;
use crate::ids::{Offset, ReqId};
use crate::mutant;
use crate::probe;
use crate::protocol::FetchReply;
use crate::replica::Partition;
use crate::time::TimerId;
use crate::turn::{Acquisition, FetchLimits, Holder, Parked, Row, Waiting};
use crate::wire::generated::ShareFetchResponse;
use crate::wire::{Records, Str, Uuid};

/// A ShareFetch or a ShareAcknowledge.
pub(crate) struct ShareRequest<'a> {
    pub(crate) id: ReqId,
    /// The listener whose addresses the client can use.
    pub(crate) listener: u16,
    pub(crate) group: &'a Str,
    pub(crate) member: &'a Str,
    pub(crate) epoch: i32,
    pub(crate) partitions: Vec<SharedPartition>,
    pub(crate) forgotten: Vec<(Uuid, i32)>,
    /// `None` for a ShareAcknowledge.
    pub(crate) fetch: Option<FetchLimits>,
    /// Whether the client may read a topic.
    pub(crate) may_read: &'a dyn Fn(&str) -> bool,
}

/// A partition that a request names.
pub(crate) struct SharedPartition {
    pub(crate) key: (Uuid, i32),
    /// The acknowledgements in offset order, or why they are invalid.
    pub(crate) acks: Result<Vec<(Range<Offset>, AckType)>, ErrorCode>,
}

impl Waiting {
    /// Returns true if the response could still have records.
    pub(super) fn may_deliver(&self) -> bool {
        !self.logs.is_empty() || self.rows.values().any(|row| row.acquisition.is_some())
    }
}

impl Group {
    pub(super) fn on_request(&mut self, cx: &mut Context<'_, '_>, request: ShareRequest<'_>) {
        let id = request.id;
        let holder = match self.enter_session(cx, &request) {
            Ok(holder) => holder,
            Err(code) => {
                return cx
                    .turn
                    .reply(id, share_refused(request.fetch.is_some(), code, None));
            }
        };
        let mut waiting = Waiting {
            group: self.name.clone(),
            holder,
            listener: request.listener,
            fetch: request.fetch,
            logs: Arc::default(),
            rows: BTreeMap::new(),
        };
        for named in &request.partitions {
            let row = waiting.rows.entry(named.key).or_default();
            match self.acknowledge(cx, &request, holder, named) {
                Ok(ticket) => row.ack_ticket = row.ack_ticket.max(ticket),
                Err(code) => row.ack_error = Some(code),
            }
        }
        if request.epoch == CLOSE {
            self.close_session(cx, request.member);
        } else if request.fetch.is_some_and(|limits| limits.max_records > 0) {
            self.end_fetches_of(cx, holder);
            self.attach(cx, &request, &mut waiting);
        }
        let max_wait = request
            .fetch
            .filter(|_| !waiting.logs.is_empty())
            .map(|limits| limits.max_wait);
        self.requests.insert(id);
        cx.turn.park.put(id, Parked::Share(Box::new(waiting)));
        let Some(max_wait) = max_wait else {
            return self.await_commit(cx, id);
        };
        let arrival = self.next_number();
        self.fetching.insert(holder, (arrival, id));
        cx.turn.arm(TimerId::Park(id), max_wait);
    }

    /// Applies the acknowledgements for one partition. Returns the write that stores them, or 0 if there are none.
    fn acknowledge(
        &mut self,
        cx: &Context<'_, '_>,
        request: &ShareRequest<'_>,
        holder: Holder,
        named: &SharedPartition,
    ) -> Result<u64, ErrorCode> {
        let acks = named.acks.as_ref().map_err(|code| *code)?;
        if acks.is_empty() {
            return Ok(0);
        }
        let replica = served_replica(cx, request, named.key)?;
        if !self.config.may_renew && acks.iter().any(|(_, kind)| *kind == AckType::Renew) {
            return Err(ErrorCode::InvalidRecordState);
        }
        let partition = self
            .partitions
            .get_mut(&replica.id)
            .filter(|partition| partition.deliveries().is_some());
        let deliveries = &mut partition.ok_or(ErrorCode::InvalidRecordState)?.deliveries;
        deliveries.acknowledge(holder, acks, &self.config.policy, cx.now)?;
        self.touch(replica.id);
        Ok(self.writer.ticket(replica.id))
    }

    /// Makes a fetch wait for each partition of its session that this broker leads, and gives the others an error.
    fn attach(
        &mut self,
        cx: &mut Context<'_, '_>,
        request: &ShareRequest<'_>,
        waiting: &mut Waiting,
    ) {
        let Some(session) = self.sessions.get(request.member) else {
            return;
        };
        if let Some(logs) = &session.attached {
            waiting.logs = logs.clone();
            for log in self.active_among(&waiting.logs) {
                self.touch(log);
            }
            return;
        }
        let mut logs = Vec::new();
        for key in Vec::from_iter(session.partitions.iter().copied()) {
            let replica = match served_replica(cx, request, key) {
                Ok(replica) => replica,
                Err(code) => {
                    waiting.rows.entry(key).or_default().error = Some(code);
                    continue;
                }
            };
            let partition = self.partitions.entry(replica.id).or_insert_with(|| {
                cx.index.partitions.insert((replica.id, self.name.clone()));
                SharePartition::new(
                    replica,
                    replica.serving().map_or(-1, |(leader, _)| leader.epoch),
                )
            });
            if partition.sessions.insert(waiting.holder) && partition.deliveries().is_some() {
                // Only a write reveals that the group's offsets have been reset since the load.
                self.writer.request(replica.id);
            }
            logs.push(replica.id);
            self.touch(replica.id);
        }
        logs.sort_unstable();
        waiting.logs = logs.into();
        if let Some(session) = self.sessions.get_mut(request.member) {
            let has_all = waiting.logs.len() == session.partitions.len();
            session.attached = has_all.then(|| waiting.logs.clone());
        }
    }

    /// Ends a request's wait for records. It is answered once its changes are committed.
    pub(super) fn await_commit(&mut self, cx: &mut Context<'_, '_>, id: ReqId) {
        let Some(waiting) = cx.turn.park.share_mut(id) else {
            return;
        };
        if !waiting.logs.is_empty() {
            self.fetching.remove(&waiting.holder);
            self.report_lost_objects(waiting);
            waiting.logs = Arc::default();
        }
        if !self.respond_if_done(cx, id) {
            // A lock must not expire, and so count as a delivery, before its record has been sent.
            let timeout = u64::from(cx.turn.config.offsets_commit_timeout_ms)
                .min(self.config.policy.lock_ms as u64 / 2);
            cx.turn
                .arm(TimerId::Park(id), Duration::from_millis(timeout));
        }
    }

    /// Adds an error for each of a fetch's partitions whose next records are lost. A loss does not end the wait, so members do not spin.
    fn report_lost_objects(&mut self, waiting: &mut Waiting) {
        for log in self.active_among(&waiting.logs) {
            if let Some(partition) = self.partitions.get_mut(&log)
                && core::mem::take(&mut partition.has_unreported_loss)
            {
                let key = (partition.topic_id, partition.number);
                let row = waiting.rows.entry(key).or_default();
                // Clients drop the records of a row that has an error.
                if row.acquisition.is_none() {
                    row.error.get_or_insert(ErrorCode::UnknownServerError);
                }
            }
        }
    }

    pub(super) fn on_deadline(&mut self, cx: &mut Context<'_, '_>, id: ReqId) {
        if cx
            .turn
            .park
            .share(id)
            .is_some_and(|waiting| !waiting.logs.is_empty())
        {
            self.acquire(cx, id);
            return self.await_commit(cx, id);
        }
        self.cancel_acquisitions(cx, id);
        for row in cx
            .turn
            .park
            .share_mut(id)
            .into_iter()
            .flat_map(|waiting| waiting.rows.values_mut())
        {
            row.fail_uncommitted_acks(self.writer.committed, ErrorCode::CoordinatorNotAvailable);
        }
        self.respond_if_done(cx, id);
    }

    /// Ends a session's earlier fetches without records, because the member no longer waits for them.
    pub(super) fn end_fetches_of(&mut self, cx: &mut Context<'_, '_>, holder: Holder) {
        let is_own_fetch = |id: &ReqId| {
            (cx.turn.park.share(*id)).is_some_and(|one| one.holder == holder && one.fetch.is_some())
        };
        for id in Vec::from_iter(self.requests.iter().copied().filter(is_own_fetch)) {
            self.end_fetch(cx, id);
        }
    }

    /// Ends a request without records. Its acknowledgements stand.
    pub(super) fn end_fetch(&mut self, cx: &mut Context<'_, '_>, id: ReqId) {
        self.cancel_acquisitions(cx, id);
        self.await_commit(cx, id);
    }

    fn cancel_acquisitions(&mut self, cx: &mut Context<'_, '_>, id: ReqId) {
        let Some(waiting) = cx.turn.park.share_mut(id) else {
            return;
        };
        let holder = waiting.holder;
        for acquisition in Vec::from_iter(
            waiting
                .rows
                .values_mut()
                .filter_map(|row| row.acquisition.take()),
        ) {
            self.cancel(cx, holder, &acquisition);
        }
    }

    fn cancel(&mut self, cx: &Context<'_, '_>, holder: Holder, acquisition: &Acquisition) {
        if let Some(partition) = self.partitions.get_mut(&acquisition.log) {
            probe!(ShareAcquisitionCancelled);
            partition
                .deliveries
                .cancel(holder, &acquisition.records, cx.now);
            self.touch(acquisition.log);
        }
    }

    /// Takes back the records of a request that has left the table without a response.
    pub(super) fn forget_request(&mut self, cx: &Context<'_, '_>, id: ReqId, waiting: &Waiting) {
        self.requests.remove(&id);
        if !waiting.logs.is_empty() {
            self.fetching.remove(&waiting.holder);
        }
        for acquisition in waiting
            .rows
            .values()
            .filter_map(|row| row.acquisition.as_ref())
        {
            self.cancel(cx, waiting.holder, acquisition);
        }
    }

    pub(super) fn on_partition_dropped(
        &mut self,
        cx: &mut Context<'_, '_>,
        id: ReqId,
        partition: &SharePartition,
        code: ErrorCode,
    ) {
        let key = (partition.topic_id, partition.number);
        let Some(waiting) = cx.turn.park.share_mut(id) else {
            return;
        };
        let is_fetching = partition.sessions.contains(&waiting.holder)
            && waiting.logs.binary_search(&partition.log).is_ok();
        if !is_fetching && !waiting.rows.contains_key(&key) {
            return;
        }
        let row = waiting.rows.entry(key).or_default();
        row.fail_uncommitted_acks(self.writer.committed, ErrorCode::NotLeaderOrFollower);
        if row.acquisition.take().is_some() || is_fetching {
            row.error = Some(code);
        }
        if is_fetching {
            self.await_commit(cx, id);
        } else {
            self.respond_if_done(cx, id);
        }
    }

    /// Answers a request, and returns true, if it waits neither for records nor for a commit.
    pub(super) fn respond_if_done(&mut self, cx: &mut Context<'_, '_>, id: ReqId) -> bool {
        let committed = self.writer.committed;
        mutant!(ShareResponseBeforeCommit => committed = u64::MAX);
        let is_stored = |row: &Row| {
            row.ack_ticket
                .max(row.acquisition.as_ref().map_or(0, |one| one.ticket))
                <= committed
        };
        let is_done =
            cx.turn.park.share(id).is_some_and(|waiting| {
                waiting.logs.is_empty() && waiting.rows.values().all(is_stored)
            });
        if is_done && let Some(Parked::Share(waiting)) = cx.turn.unpark(id) {
            self.requests.remove(&id);
            self.respond(cx, id, *waiting);
        }
        is_done
    }

    fn respond(&mut self, cx: &mut Context<'_, '_>, id: ReqId, waiting: Waiting) {
        let mut reply = FetchReply {
            response: ShareFetchResponse::default(),
            plans: Vec::new(),
            max_bytes: u32::MAX,
        };
        let mut rows = Vec::with_capacity(waiting.rows.len());
        for (key, row) in waiting.rows {
            let records = row.acquisition.and_then(|acquisition| {
                let batches = acquisition.batches(cx, &mut reply);
                if batches.is_none() {
                    self.cancel(cx, waiting.holder, &acquisition);
                }
                Some((batches?, acquisition.records))
            });
            let or_none = |code: Option<ErrorCode>| code.unwrap_or(ErrorCode::None);
            rows.push(ShareRow {
                key,
                error: or_none(row.error),
                ack_error: or_none(row.ack_error),
                records,
            });
        }
        let lock_ms = self.config.policy.lock_ms as i32;
        if waiting.fetch.is_some() {
            reply_share_fetch(cx.turn, id, waiting.listener, lock_ms, rows, reply);
        } else {
            reply_share_acknowledge(cx.turn, id, waiting.listener, lock_ms, &rows);
        }
    }
}

impl Row {
    fn fail_uncommitted_acks(&mut self, committed: u64, code: ErrorCode) {
        if core::mem::take(&mut self.ack_ticket) > committed {
            probe!(ShareAcknowledgementUncommitted);
            self.ack_error = Some(code);
        }
    }
}

impl Acquisition {
    /// Returns the batches with the acquired records, as bytes or as a new plan in `reply`. `None` if they have left the local log.
    fn batches(
        &self,
        cx: &Context<'_, '_>,
        reply: &mut FetchReply<ShareFetchResponse>,
    ) -> Option<Records> {
        if let Some(bytes) = &self.batches {
            return Some(Records::Inline(bytes.clone()));
        }
        let (first, last) = (
            self.records.first()?.first_offset,
            self.records.last()?.last_offset,
        );
        let plan = cx.replicas.get(self.log)?.log()?.plan_for_consumer(
            self.log,
            first,
            last + 1,
            u32::MAX,
        )?;
        reply.plans.push(plan);
        Some(Records::External {
            token: reply.plans.len() as u32 - 1,
            len: 0,
        })
    }
}

/// Returns the replica of a partition that this broker leads and the client may read.
fn served_replica<'a>(
    cx: &Context<'a, '_>,
    request: &ShareRequest<'_>,
    (topic, number): (Uuid, i32),
) -> Result<&'a Partition, ErrorCode> {
    let name = cx
        .turn
        .image
        .names
        .get(&topic)
        .ok_or(ErrorCode::UnknownTopicId)?;
    if !(request.may_read)(name) {
        return Err(ErrorCode::TopicAuthorizationFailed);
    }
    let replica = cx
        .replicas
        .partition(cx.replicas.local(cx.turn.image, topic, number)?);
    // Share consumers treat most other codes as fatal.
    replica
        .serving()
        .map(|_| replica)
        .ok_or(ErrorCode::NotLeaderOrFollower)
}
