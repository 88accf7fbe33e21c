//! Loads a group's delivery state from its coordinator, and writes changes back.
//!
//! A group has one request in flight per broker, which carries every partition that has changed. Requests are numbered. A failed
//! request leaves its blocks dirty, so a request that commits covers all earlier ones.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::admit::MAX_DIRTY_BLOCKS;
use super::block::{decode_progress, encode_progress};
use super::group::Group;
use super::partition::{Phase, RETRY_MS, SharePartition};
use super::{Context, Deliveries};
use crate::error::ErrorCode;
use crate::ids::LogId;
use crate::limit_cap::LimitCap;
use crate::names::{OFFSETS_TOPIC, partition_of};
use crate::probe;
use crate::protocol::{Body, Response};
use crate::time::TimerId;
use crate::turn::{Call, ShareCall};
use crate::wire::generated::ShareStateRequest;
use crate::wire::generated::share_state_request::{ShareBlockWrite, ShareStateWrite};
use crate::wire::generated::share_state_response::ShareStateResult;

/// The backoff after a request has failed as a whole, mostly because the coordinator is moving.
const BACKOFF: Duration = Duration::from_millis(50);

/// A request takes no further partition once it has this many bytes, and a response no further load. Both must stay below
/// `socket.request.max.bytes`, although one partition alone can have 40 MB.
pub(crate) const STATE_BYTES: usize = 1 << 20;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct StateWriter {
    /// The partitions for the next request.
    wanted: BTreeSet<LogId>,
    /// The partitions of the request in flight, with their positions in it and the blocks that it writes.
    sent: Option<BTreeMap<LogId, (usize, Vec<i64>)>>,
    last_sent: u64,
    /// The last request has left out partitions, so its commit does not cover its ticket.
    is_partial: bool,
    /// The request in flight loads a partition, even if that was dropped since.
    has_load: bool,
    /// The number of the last request that has committed.
    pub(super) committed: u64,
    pub(super) is_backing_off: bool,
}

impl StateWriter {
    /// Adds a partition to the next request.
    pub(super) fn request(&mut self, log: LogId) {
        self.wanted.insert(log);
    }

    /// The same. Returns the number that [`Self::committed`] reaches once the partition's present state is stored.
    pub(super) fn ticket(&mut self, log: LogId) -> u64 {
        self.request(log);
        self.last_sent + 1
    }

    pub(super) fn has_work_for(&self, log: LogId) -> bool {
        self.wanted.contains(&log)
            || self
                .sent
                .as_ref()
                .is_some_and(|sent| sent.contains_key(&log))
    }

    /// Returns true if the request in flight has so many of a partition's blocks that admission has stopped until its response.
    pub(super) fn paces_admission(&self, log: LogId, limit_cap: LimitCap) -> bool {
        let sent = self.sent.as_ref().and_then(|sent| sent.get(&log));
        sent.is_some_and(|(_, blocks)| blocks.len() >= limit_cap.limit(MAX_DIRTY_BLOCKS))
    }

    pub(super) fn is_idle(&self) -> bool {
        self.sent.is_none()
    }

    /// Forgets a partition that was dropped, so that a response is not applied to its successor.
    pub(super) fn forget(&mut self, log: LogId) {
        self.wanted.remove(&log);
        if let Some(sent) = &mut self.sent {
            sent.remove(&log);
        }
    }
}

impl Group {
    pub(super) fn send_state(&mut self, cx: &mut Context<'_, '_>) {
        let writer = &mut self.writer;
        if writer.wanted.is_empty() || writer.sent.is_some() || writer.is_backing_off {
            return;
        }
        let topic = cx.turn.image.topics.get(&OFFSETS_TOPIC);
        let coordinator = topic.and_then(|topic| {
            topic
                .partitions
                .get(partition_of(&self.name, topic.partitions.len()) as usize)?
                .leader
        });
        let Some(coordinator) = coordinator else {
            return self.back_off(cx);
        };
        writer.last_sent += 1;
        let (mut rows, mut sent, mut bytes) = (Vec::new(), BTreeMap::new(), 0);
        while bytes < STATE_BYTES
            && let Some(log) = writer.wanted.pop_first()
        {
            let Some(partition) = self.partitions.get_mut(&log) else {
                continue;
            };
            let mut row = state_row(partition, writer.last_sent as i64);
            row.lost_loads = cx.turn.calls.lost_share_loads;
            writer.has_load |= partition.phase == Phase::Loading;
            bytes += row
                .blocks
                .iter()
                .map(|block| block.records.len())
                .sum::<usize>();
            sent.insert(
                log,
                (
                    rows.len(),
                    row.blocks.iter().map(|block| block.index).collect(),
                ),
            );
            rows.push(row);
        }
        (writer.sent, writer.is_partial) = (Some(sent), !writer.wanted.is_empty());
        let request = ShareStateRequest {
            group_id: self.name.clone(),
            partitions: rows,
        };
        cx.turn.ask(
            coordinator,
            Call::Share(self.name.clone(), ShareCall::State),
            0,
            Body::ShareState(request),
        );
    }

    fn back_off(&mut self, cx: &mut Context<'_, '_>) {
        self.writer.is_backing_off = true;
        cx.turn.arm(TimerId::ShareGroup(self.name.clone()), BACKOFF);
    }

    pub(super) fn on_state_response(
        &mut self,
        cx: &mut Context<'_, '_>,
        response: Option<Response>,
    ) {
        if core::mem::take(&mut self.writer.has_load) && response.is_none() {
            cx.turn.calls.lost_share_loads += 1;
        }
        let results = match response {
            Some(Response::ShareState(response)) if response.error_code == 0 => {
                Some(response.partitions)
            }
            _ => None,
        };
        for (log, (position, blocks)) in self.writer.sent.take().unwrap_or_default() {
            self.touch(log);
            let Some(partition) = self.partitions.get_mut(&log) else {
                continue;
            };
            match results.as_ref().and_then(|results| results.get(position)) {
                Some(result) if partition.phase == Phase::Loading => {
                    self.on_loaded(cx, log, result)
                }
                Some(result) if result.error_code == 0 => {}
                // Another leader has loaded the state, or an administrator has reset it. The next fetch loads it again.
                Some(_) => {
                    probe!(ShareStateFenced);
                    self.drop_partition(cx, log, ErrorCode::None);
                }
                None if partition.phase == Phase::Loading => {}
                None => {
                    probe!(ShareStateWriteFailed);
                    partition.deliveries.mark_dirty(blocks);
                    self.writer.request(log);
                }
            }
        }
        if results.is_none() {
            return self.back_off(cx);
        }
        if !self.writer.is_partial {
            self.writer.committed = self.writer.last_sent;
        }
        for id in self.requests.clone() {
            self.respond_if_done(cx, id);
        }
    }

    fn on_loaded(&mut self, cx: &Context<'_, '_>, log: LogId, result: &ShareStateResult) {
        let Some(partition) = self.partitions.get_mut(&log) else {
            return;
        };
        let progress = decode_progress(&result.progress).filter(|_| result.error_code == 0);
        let Some(progress) = progress else {
            partition.retry_at = Some(cx.now.mono + RETRY_MS);
            return;
        };
        (partition.token, partition.deliveries) = (result.token, Deliveries::resume(&progress));
        partition.stored_blocks = (result.blocks.iter())
            .map(|block| (block.index, block.records.clone()))
            .collect();
        partition.phase = Phase::Restoring {
            start: progress.start_offset,
        };
    }
}

fn state_row(partition: &mut SharePartition, sequence: i64) -> ShareStateWrite {
    let mut row = ShareStateWrite {
        topic_id: partition.topic_id,
        partition: partition.number,
        leader_epoch: partition.leader_epoch,
        token: partition.token,
        sequence,
        ..ShareStateWrite::default()
    };
    if partition.phase != Phase::Loading {
        row.progress = encode_progress(&partition.deliveries.progress());
        let blocks = partition.deliveries.take_dirty().into_iter();
        row.blocks = blocks
            .map(|(index, records)| ShareBlockWrite { index, records })
            .collect();
    }
    row
}
