//! Chooses what a leader uploads. A partition has one upload at a time, which starts where its remote log ends, so objects never overlap
//! although replicas roll their segments at different offsets. When no segment is due, the leader replaces lost objects.

use alloc::boxed::Box;
use alloc::format;
use core::ops::Range;

use super::{Tiering, UploadState, unexpected};
use crate::checkpoint::Checkpoint;
use crate::effect::Effect;
use crate::ids::{LogId, MetaIndex, Offset};
use crate::image::Image;
use crate::log::{Outcomes, Segment, Source};
use crate::mutant;
use crate::probe;
use crate::remote::{
    Cause, ObjectName, RemoteDone, RemoteError, RemoteId, RemoteOp, RemoteResult, Upload, UploadId,
};
use crate::replica::Partition;
use crate::replica::table::ReplicaTable;
use crate::time::Wall;
use crate::turn::Turn;
use crate::wire::generated::RemoteSegmentIndex;
use crate::wire::generated::remote_segment_index::{RemoteConfig, RemoteEpoch};

/// Returns the end of a segment's last batch that is not a hole.
fn data_end(segment: &Segment) -> Offset {
    segment.only_holes_from.unwrap_or(segment.end)
}

/// Returns the id of the upload after `latest`. The first of an epoch is one of 2^30, and depends on this process's random id.
fn next_attempt(latest: UploadId, incarnation: [u8; 16]) -> UploadId {
    let before = match latest.attempt {
        0 => (crc32c::crc32c(&incarnation) >> 2) as i32,
        attempt => attempt,
    };
    UploadId {
        attempt: before + 1,
        ..latest
    }
}

impl Partition {
    /// Returns true if records are missing between the remote and the local log, as after the metadata was restored from an old copy.
    pub(in crate::replica) fn has_gap(&self) -> bool {
        self.remote_end()
            .zip(self.log())
            .is_some_and(|(end, log)| end < log.start())
    }

    /// Returns the segment that is due for upload, and the first offset to upload.
    fn due_upload(&self, now: Wall) -> Option<(&Segment, Offset)> {
        let ((_, log), rules, from) = (
            self.leading()?,
            self.settings.tiering,
            self.next_upload_offset()?,
        );
        let mut later = log
            .segments
            .iter()
            .skip_while(|segment| data_end(segment) <= from.max(segment.base));
        let segment = later
            .next()
            .filter(|segment| segment.id() != log.segments.active().id())?;
        // Below the LSO every transaction is decided, so the object's index can list all that were aborted.
        let stable = self.stable();
        mutant!(UploadBeyondStable => stable = self.hw());
        let is_due = rules.copy_lag.are_exceeded(
            segment.max_timestamp,
            later.map(|one| one.size).sum(),
            now,
        );
        (is_due
            && !rules.is_copy_disabled
            && !self.has_gap()
            && segment.end <= stable.min(self.safe()))
        .then_some((segment, from))
    }

    /// Returns the offsets of the first lost object that the local log has.
    pub(super) fn repairable(&self, image: &Image) -> Option<Range<Offset>> {
        let (log, remote) = (self.log()?, image.remote_log(self.topic_id, self.number)?);
        let mut lost = self
            .lost_objects(image)
            .filter_map(|at| remote.retained(at));
        lost.find(|lost| lost.start >= log.start().max(self.requested_log_start))
    }

    /// Returns the segment and the offsets that replace the start of the [repairable](Self::repairable) object.
    fn due_repair(&self, image: &Image) -> Option<(&Segment, Range<Offset>)> {
        let ((_, log), lost) = (self.leading()?, self.repairable(image)?);
        let segment = log.segments.iter().find(|one| one.end > lost.start)?;
        (segment.id() != log.segments.active().id() && segment.end <= self.safe())
            .then(|| (segment, lost.start..lost.end.min(segment.end)))
    }

    /// Returns the segment and the offsets of the next upload. New segments come first, because a repair may keep failing.
    fn next_upload(&self, image: &Image, now: Wall) -> Option<(&Segment, Range<Offset>)> {
        let new = self.due_upload(now);
        new.map(|(segment, from)| (segment, from..data_end(segment)))
            .or_else(|| self.due_repair(image))
    }

    fn plan_upload(&self, image: &Image, id: UploadId, now: Wall) -> Option<Upload> {
        let ((segment, offsets), log) = (self.next_upload(image, now)?, self.log()?);
        let ((_, topic), base, end) = (
            image.topic_by_id(self.topic_id)?,
            offsets.start,
            offsets.end,
        );
        let mut epochs = log.epochs.clone();
        epochs.begin_at(base);
        epochs.truncate(end);
        let index = RemoteSegmentIndex {
            key: format!(
                "{}{}",
                image.remote_directory(self.topic_id, self.number)?,
                ObjectName { base, upload: id }
            )
            .into(),
            base_offset: base,
            end_offset: end,
            epochs: epochs
                .iter()
                .map(|(epoch, start_offset)| RemoteEpoch {
                    epoch,
                    start_offset,
                })
                .collect(),
            checkpoint: Checkpoint::continuing(log, end)
                .with_outcomes(Outcomes::spanning(log, end))
                .to_bytes(),
            topic: self.topic.clone(),
            partition_count: topic.partitions.len() as i32,
            configs: topic
                .configs
                .iter()
                .map(|(name, value)| RemoteConfig {
                    name: name.clone(),
                    value: value.clone(),
                })
                .collect(),
            ..RemoteSegmentIndex::default()
        };
        Some(Upload {
            log: self.id,
            source: Source {
                id: segment.id(),
                end: segment.end,
                size: segment.size,
            },
            id,
            index,
            aborted: log.transactions.aborted(base, end),
            indexed: log.transactions.indexed(base, end),
        })
    }
}

impl Tiering {
    pub(super) fn queue_upload(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
    ) {
        let partition = table.partition_mut(id);
        let (is_due, has_gap) = (
            partition.next_upload(turn.image, turn.now.wall).is_some(),
            partition.has_gap(),
        );
        let Some(tier) = partition
            .tier
            .as_mut()
            .filter(|tier| tier.upload == UploadState::Idle)
        else {
            return;
        };
        if has_gap {
            tier.upload = UploadState::Failed;
            let why = "the local log starts after the last object that the metadata lists, so uploads have stopped";
            self.on_remote_failure(
                turn,
                table,
                "upload",
                Some(id),
                RemoteError::new(Cause::Metadata, why),
            );
        } else if is_due {
            tier.upload = UploadState::Queued;
            self.queue.push_back(id);
        }
    }

    pub(super) fn start_uploads(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable) {
        if turn.config.has_remote_storage && !self.check.is_cluster_store(turn.image) {
            return;
        }
        while self.running_uploads < turn.config.remote_max_uploads
            && let Some(id) = self.queue.pop_front()
        {
            let Some(tier) = table
                .get(id)
                .and_then(|partition| partition.tier.as_ref())
                .filter(|tier| tier.upload == UploadState::Queued)
            else {
                continue;
            };
            let attempt = next_attempt(tier.latest, turn.boot.incarnation);
            let partition = table.partition_mut(id);
            let upload = partition.plan_upload(turn.image, attempt, turn.now.wall);
            let tier = partition.tier.as_mut().expect("it was queued");
            tier.upload = UploadState::Idle;
            if let Some(upload) = upload {
                (tier.latest, tier.upload) = (
                    attempt,
                    UploadState::Running {
                        base: upload.index.base_offset,
                    },
                );
                let generation = tier.generation;
                self.running_uploads += 1;
                turn.push(Effect::Remote(
                    RemoteId::Upload(id, generation, attempt),
                    RemoteOp::Upload(Box::new(upload)),
                ));
            }
        }
    }

    /// Handles the end of an upload.
    pub(in crate::replica) fn on_uploaded(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        attempt: (MetaIndex, UploadId),
        result: RemoteResult,
    ) {
        self.running_uploads -= 1;
        let tier = table
            .get_mut(id)
            .and_then(|partition| partition.tier.as_mut());
        probe!(UploadOfFormerLeader if tier.as_ref().is_none_or(|tier| (tier.generation, tier.latest) != attempt));
        // Otherwise the leader has changed or the topic is gone, and a sweep finds the object.
        if let Some(tier) = tier.filter(|tier| (tier.generation, tier.latest) == attempt)
            && let UploadState::Running { base } = tier.upload
        {
            tier.has_failed_upload = result
                .as_ref()
                .is_err_and(|error| super::is_outage(error.cause));
            match result {
                Ok(RemoteDone::Uploaded(segment)) => {
                    tier.upload = UploadState::Uploaded { base, segment }
                }
                failed => {
                    probe!(UploadFailed);
                    tier.upload = UploadState::Failed;
                    self.on_remote_failure(
                        turn,
                        table,
                        "upload",
                        Some(id),
                        failed.err().unwrap_or_else(unexpected),
                    );
                }
            }
            self.plan(turn, table, id);
        }
        self.start_work(turn, table);
    }
}
