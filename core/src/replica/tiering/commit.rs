//! Asks the controller to commit uploads and log start offsets. One request is in flight at a time.

use alloc::format;
use alloc::vec::Vec;

use super::UploadState;
use crate::api::Control;
use crate::calls::Call;
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::metadata::{Image, MAX_REMOTE_SEGMENTS, RemoteSegment};
use crate::remote::{Cause, RemoteError};
use crate::replica::{Partition, Replicas};
use crate::turn::Turn;
use crate::wire::generated::AlterRemoteLogsRequest;
use crate::wire::generated::alter_remote_logs_request::RemoteLogChange;

/// The changes in one request, at most.
const MAX_CHANGES: usize = 10_000;

impl Partition {
    /// Returns what this leader wants and the metadata does not have yet.
    fn remote_change(&self, image: &Image) -> Option<RemoteLogChange> {
        self.leading()?;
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
        })
    }
}

impl Replicas {
    /// Has the start of a tiered partition committed. Records are deleted once the metadata has it.
    pub(in crate::replica) fn delete_tiered(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        start: Offset,
    ) {
        if let Some(tier) = &mut self.partition_mut(id).tier {
            tier.requested_start = tier.requested_start.max(start);
        }
        self.advance_tier(turn, id);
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

    pub(super) fn send_remote_logs(&mut self, turn: &mut Turn<'_>) {
        if self.tiering.uncommitted.is_empty() || turn.calls.any(|call| *call == Call::RemoteLogs) {
            return;
        }
        let mut logs = Vec::new();
        while logs.len() < turn.options.limit(MAX_CHANGES)
            && let Some(id) = self.tiering.uncommitted.pop_first()
        {
            logs.extend(
                self.get(id)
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
    pub(crate) fn on_alter_remote_logs(&mut self, turn: &mut Turn<'_>, code: Option<i16>) {
        match code {
            Some(0) => self.send_remote_logs(turn),
            Some(code) if code == ErrorCode::PolicyViolation.code() => {
                let why = format!(
                    "the cluster has reached its limit of {MAX_REMOTE_SEGMENTS} remote segments"
                );
                self.on_remote_failure(
                    turn,
                    "upload",
                    None,
                    RemoteError::new(Cause::Metadata, why),
                );
            }
            _ => self.back_off(turn),
        }
    }
}
