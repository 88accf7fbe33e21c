//! Asks the controller to commit uploads and log start offsets. One request is in flight at a time.

use alloc::format;
use alloc::vec::Vec;

use super::{Tiering, UploadState};
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::image::{Image, MAX_REMOTE_SEGMENTS};
use crate::protocol::Control;
use crate::remote::{Cause, RemoteError, RemoteSegment};
use crate::replica::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::{Call, Turn};
use crate::wire::generated::AlterRemoteLogsRequest;
use crate::wire::generated::alter_remote_logs_request::RemoteLogChange;

/// The changes in one request, at most.
const MAX_CHANGES: usize = 10_000;

impl Partition {
    pub(super) fn request_remote_start(&mut self, start: Offset) {
        if let Some(tier) = &mut self.tier {
            tier.requested_start = tier.requested_start.max(start);
        }
    }

    /// Returns what this leader wants and the metadata does not have yet.
    fn remote_change(&self, image: &Image) -> Option<RemoteLogChange> {
        let (_, log) = self.leading()?;
        let (tier, remote) = (
            self.tier.as_ref()?,
            image.remote_log(self.topic_id, self.number)?,
        );
        let (attempt, base_offset, segment) = match tier.upload {
            _ if tier.latest <= remote.decided() => (0, 0, None),
            UploadState::Uploaded { base, segment } => (tier.latest.attempt, base, Some(segment)),
            // A failed upload may have left an object, and no later one will decide it.
            UploadState::Idle => (tier.latest.attempt, 0, None),
            UploadState::Queued | UploadState::Running { .. } | UploadState::Failed => (0, 0, None),
        };
        (attempt > 0 || tier.requested_start > remote.start()).then(|| RemoteLogChange {
            topic_id: self.topic_id,
            generation: tier.generation.0 as i64,
            partition: self.number,
            leader_epoch: tier.latest.epoch,
            start_offset: tier.requested_start,
            attempt,
            base_offset,
            segment: RemoteSegment::pack(segment.as_slice()),
            arrival_ms: segment
                .map_or(-1, |it| log.segments.arrival_between(base_offset, it.end).0),
        })
    }
}

impl Tiering {
    /// Has the start of a tiered partition committed. Records are deleted once the metadata has it.
    pub(in crate::replica) fn delete_records(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        start: Offset,
    ) {
        table.partition_mut(id).request_remote_start(start);
        self.advance(turn, table, id);
    }

    /// Has the controller commit an empty command. An idle cluster is otherwise still at a position that its copy descends from, so the
    /// copy would not notice it.
    pub(super) fn advance_history(&self, turn: &mut Turn<'_>) {
        let request = AlterRemoteLogsRequest {
            broker_id: turn.me().0,
            broker_epoch: turn.own_epoch(),
            logs: Vec::new(),
        };
        if !turn.calls.any(|call| *call == Call::RemoteLogs) {
            turn.ask_controller(Call::RemoteLogs, 0, Control::AlterRemoteLogs(request));
        }
    }

    pub(super) fn send_remote_logs(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        if self.uncommitted.is_empty() || turn.calls.any(|call| *call == Call::RemoteLogs) {
            return;
        }
        let mut logs = Vec::new();
        while logs.len() < turn.limit_cap.limit(MAX_CHANGES)
            && let Some(id) = self.uncommitted.pop_first()
        {
            logs.extend(
                table
                    .get(id)
                    .and_then(|partition| partition.remote_change(turn.image)),
            );
        }
        let is_needed = !logs.is_empty();
        let request = AlterRemoteLogsRequest {
            broker_id: turn.me().0,
            broker_epoch: turn.own_epoch(),
            logs,
        };
        if is_needed && !turn.ask_controller(Call::RemoteLogs, 0, Control::AlterRemoteLogs(request))
        {
            self.back_off(turn);
        }
    }

    /// Handles the controller's error code, or `None` if the call was lost. The timer repeats whatever was not committed.
    pub(in crate::replica) fn on_alter_remote_logs(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        code: Option<i16>,
    ) {
        match code {
            Some(0) => self.send_remote_logs(turn, table),
            Some(code) if code == ErrorCode::PolicyViolation.code() => {
                let why = format!(
                    "the cluster has reached its limit of {MAX_REMOTE_SEGMENTS} remote segments"
                );
                self.on_remote_failure(
                    turn,
                    table,
                    "upload",
                    None,
                    RemoteError::new(Cause::Metadata, why),
                );
            }
            _ => self.back_off(turn),
        }
    }
}
