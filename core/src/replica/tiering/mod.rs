//! A replica's part of tiered storage. The leader uploads a segment, has the controller commit it, and only then deletes it locally.
//! Followers delete what their leader has. Each replica first finds the object in the store.
//!
//! The remote log in the metadata is the only truth. A leader compares it with what it wants, and repeats its request until they agree,
//! so no response and no state of an earlier leader is needed.

mod commit;
mod failed_read;
mod pins;
mod restart;
mod retention;
mod rules;
mod store_check;
mod sweep;
mod upload;
mod verify;

use alloc::collections::{BTreeSet, VecDeque};
use alloc::string::String;
use core::time::Duration;

use super::partition::Partition;
use super::table::ReplicaTable;
use crate::ids::{LogId, MetaIndex, Offset};
use crate::image::{Delta, Image};
use crate::mutant;
use crate::notice::Notice;
use crate::remote::{Cause, RemoteError, RemoteRead, RemoteSegment, UploadId};
use crate::time::TimerId;
use crate::turn::{Change, Turn};

pub use rules::TieringRules;
pub(crate) use rules::{is_compacted, is_set};

/// The first retry after a failure comes after this long. The wait then doubles, up to `remote.log.manager.task.interval.ms`.
const MIN_BACKOFF_MS: u32 = 500;

/// A tiered partition on this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Tier {
    generation: MetaIndex,
    /// Copies of the remote log's start and size, and of its end if it has segments.
    start: Offset,
    size: u64,
    end: Option<Offset>,
    /// The partition's leader epoch, and this broker's latest attempt in it.
    latest: UploadId,
    upload: UploadState,
    /// The start that this leader wants committed.
    requested_start: Offset,
    /// The replica waits for the checkpoint at the remote log's end, or for the retry of that read.
    restart: restart::Restart,
    /// Where the local log is to start, once the objects below are verified.
    local_start: Offset,
    verification: verify::Verification,
    /// The last upload found the store unreachable, full or forbidden. A check of the store may pass all the same.
    has_failed_upload: bool,
    /// The uploads whose objects the last sweep did not find, or found truncated.
    missing: BTreeSet<UploadId>,
    /// The upload whose object the last verification found missing or corrupt.
    unreadable: Option<UploadId>,
    failed_read: Option<failed_read::FailedRead>,
}

/// How far the latest upload has come.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
enum UploadState {
    /// There is none, or the metadata has decided it.
    #[default]
    Idle,
    Queued,
    Running {
        base: Offset,
    },
    /// The object is complete, and waits for its commit.
    Uploaded {
        base: Offset,
        segment: RemoteSegment,
    },
    /// The next attempt waits for the timer.
    Failed,
}

/// The work of all tiered partitions on this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Tiering {
    /// Logs with an upload that is due, in the order in which they get a turn.
    queue: VecDeque<LogId>,
    running_uploads: u32,
    /// Logs that may have a change for the controller.
    uncommitted: BTreeSet<LogId>,
    /// The logs that have failed to read an object. Some may have been repaired or deleted since.
    once_unreadable: BTreeSet<LogId>,
    sweeps: sweep::Sweeps,
    check: store_check::StoreCheck,
    /// The wait before the last retry, or 0 if nothing has failed since the timer last fired.
    backoff_ms: u32,
    has_failed: bool,
}

impl Partition {
    /// Returns the log start offset: the first offset that consumers can read, from either tier.
    pub fn start(&self) -> Offset {
        let local = self.log().map_or(0, |log| log.start());
        let Some(tier) = &self.tier else {
            return local;
        };
        let has_objects = tier.end.is_some();
        mutant!(LogStartIsLocalStart => has_objects = false);
        if has_objects {
            tier.start
        } else {
            tier.start.max(local)
        }
    }

    /// Returns the offset after the last remote segment, if there is one.
    pub fn remote_end(&self) -> Option<Offset> {
        self.tier.as_ref()?.end
    }

    /// Returns the offset from which the next upload starts, if the topic is tiered.
    pub(crate) fn next_upload_offset(&self) -> Option<Offset> {
        Some(
            self.tier
                .as_ref()?
                .end
                .unwrap_or_else(|| self.start().max(self.requested_log_start)),
        )
    }

    pub(crate) fn tiered_sizes(&self) -> Option<TieredSizes> {
        let (log, from) = (self.log()?, self.next_upload_offset()?);
        let sealed_end = log.segments.active().base;
        Some(TieredSizes {
            remote_bytes: self.tier.as_ref()?.size,
            upload_lag_bytes: log.segments.bytes_between(
                from.max(log.oldest()),
                sealed_end,
                u64::MAX,
            ),
        })
    }

    /// Plans a read from the object store, or returns `None` if the records from `from` on that have `min_timestamp` are all local.
    pub(crate) fn plan_remote_read(
        &self,
        image: &Image,
        from: Offset,
        min_timestamp: Option<i64>,
    ) -> Option<RemoteRead> {
        let (remote, local_start) = (
            image.remote_log(self.topic_id, self.number)?,
            self.log()?.start(),
        );
        let (segments, first) = (remote.segments(), remote.find(from.max(remote.start())));
        let is_needed = |at: &usize| if *at == first { from } else { segments[*at - 1].end } < local_start;
        let has_time =
            |at: &usize| min_timestamp.is_none_or(|time| segments[*at].max_timestamp >= time);
        let at = (first..segments.len())
            .take_while(is_needed)
            .find(has_time)?;
        let object = |at| image.remote_object(self.topic_id, self.number, at);
        Some(RemoteRead {
            object: object(at)?,
            next: object(at + 1).filter(|_| segments[at].end < local_start),
            from,
            min_timestamp,
        })
    }
}

impl Tiering {
    /// Starts the timers, if this broker has an object store.
    pub(super) fn start(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        if turn.config.has_remote_storage {
            arm_timer(turn);
            self.on_sweep_timer(turn, table);
        }
    }

    /// Copies a partition's remote log from the metadata.
    pub(super) fn load(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable, id: LogId) {
        let (image, partition) = (turn.image, table.partition_mut(id));
        let (topic_id, number, start) = (partition.topic_id, partition.number, partition.start());
        let (Some(remote), Some(generation), Some(placed)) = (
            image.remote_log(topic_id, number),
            image.remote_generation(topic_id),
            image.partition(topic_id, number),
        ) else {
            if partition.tier.take().is_some() {
                turn.tell(id, Change::Trimmed);
            }
            return;
        };
        let (folder, epoch) = (partition.folder(), placed.leader_epoch);
        let is_new = partition
            .tier
            .as_ref()
            .is_none_or(|tier| (tier.generation, tier.latest.epoch) != (generation, epoch));
        let tier = partition.tier.get_or_insert_default();
        if is_new {
            **tier = Tier {
                generation,
                latest: UploadId { epoch, attempt: 0 },
                restart: tier.restart,
                unreadable: tier.unreadable.filter(|_| tier.generation == generation),
                failed_read: tier.failed_read.filter(|_| tier.generation == generation),
                ..Tier::default()
            };
        }
        tier.latest = tier.latest.max(remote.decided());
        let mut may_have_orphans = is_new || remote.start() > tier.start && tier.end.is_some();
        if let UploadState::Uploaded { base, segment } = tier.upload
            && segment.upload <= remote.decided()
        {
            tier.upload = UploadState::Idle;
            if remote.segments().get(remote.find(segment.end - 1)) == Some(&segment) {
                turn.notice(Notice::SegmentUploaded {
                    folder,
                    base,
                    end: segment.end,
                    bytes: segment.size,
                });
            } else {
                may_have_orphans = true;
            }
        }
        (tier.start, tier.size, tier.end) = (
            remote.start(),
            remote.size(),
            remote.segments().last().map(|last| last.end),
        );
        if is_new || partition.start() != start {
            turn.tell(id, Change::Trimmed);
        }
        if placed.leader == Some(turn.me()) {
            // This broker may have no object store. Its uploads then fail, and say so.
            if !turn.timers.is_armed(&TimerId::Tiering) {
                arm_timer(turn);
            }
            if may_have_orphans {
                self.sweeps.request(Some(id));
            }
            if is_new {
                self.pin_sources(turn, table, id);
            }
        }
    }

    /// Applies a command's changes of remote logs.
    pub(super) fn on_remote_logs(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        delta: &Delta,
    ) {
        for &(topic_id, number) in &delta.remote_logs {
            if let Some(id) = table.find(topic_id, number) {
                self.load(turn, table, id);
                self.advance(turn, table, id);
            }
        }
        if delta.has_dropped_remote_logs && turn.is_registered() {
            self.sweeps.request(None);
            self.start_sweep(turn, table);
        }
    }

    /// Starts the timer again, and lets the failed sweeps and checks of the store retry.
    pub(super) fn end_backoff(&mut self, turn: &mut Turn<'_>) {
        arm_timer(turn);
        if !core::mem::take(&mut self.has_failed) {
            self.backoff_ms = 0;
        }
        self.sweeps.end_backoff();
        self.check.on_timer();
        if turn.is_controller() {
            self.check.on_controller_timer(turn.image);
        }
    }

    /// Retries what has failed for one partition, and applies its retention if this broker leads it.
    pub(super) fn retry_partition(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
    ) {
        if let Some(tier) = &mut table.partition_mut(id).tier {
            if tier.upload == UploadState::Failed {
                tier.upload = UploadState::Idle;
            }
            if tier.verification == verify::Verification::Failed {
                tier.verification = verify::Verification::Idle;
            }
        }
        failed_read::recheck(turn, table, id);
        self.pin_sources(turn, table, id);
        table.partition_mut(id).expire_tiered(turn);
        self.plan(turn, table, id);
    }

    /// Takes the next steps for one partition.
    pub(super) fn advance(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable, id: LogId) {
        if table.partition(id).tier.is_some() {
            self.plan(turn, table, id);
            self.start_work(turn, table);
        }
    }

    fn plan(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable, id: LogId) {
        if table.partition(id).leading().is_some() {
            self.expire_local(turn, table, id);
            self.queue_upload(turn, table, id);
            self.uncommitted.insert(id);
        }
        self.request_verification(turn, table, id);
        table.files(id).advance_log_start(turn);
    }

    pub(super) fn start_work(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable) {
        if !turn.is_stopping() {
            self.start_uploads(turn, table);
            self.send_remote_logs(turn, table);
            self.start_sweep(turn, table);
        }
    }

    /// Reports a failed operation, and schedules the retry.
    fn on_remote_failure(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        operation: &'static str,
        log: Option<LogId>,
        error: RemoteError,
    ) {
        let folder = log
            .and_then(|log| table.get(log))
            .map_or_else(String::new, Partition::folder);
        self.check.is_failing |= is_outage(error.cause);
        report_failure(turn, operation, folder, error);
        self.schedule_retry(turn);
    }

    /// Returns true if a read has failed because of the store, and not because of its object. The timer then fires after a backoff.
    pub(super) fn maybe_retry(&mut self, turn: &mut Turn<'_>, cause: Cause) -> bool {
        let is_retried = turn.config.has_remote_storage
            && (is_outage(cause)
                || cause == Cause::Archived
                || self.may_be_wrong_store(turn.image));
        if is_retried {
            self.schedule_retry(turn);
        }
        is_retried
    }

    fn may_be_wrong_store(&self, image: &Image) -> bool {
        image.store_id().is_some() && !self.check.is_cluster_store(image)
    }

    fn schedule_retry(&mut self, turn: &mut Turn<'_>) {
        // This broker may have no object store, and so no timer yet.
        if !turn.timers.is_armed(&TimerId::Tiering) {
            arm_timer(turn);
        }
        self.back_off(turn);
    }

    fn back_off(&mut self, turn: &mut Turn<'_>) {
        if !core::mem::replace(&mut self.has_failed, true) {
            self.backoff_ms = self
                .backoff_ms
                .saturating_mul(2)
                .max(MIN_BACKOFF_MS)
                .min(turn.config.remote_task_interval_ms);
            turn.timers.hasten(
                TimerId::Tiering,
                turn.now
                    .mono
                    .after(Duration::from_millis(self.backoff_ms.into())),
            );
        }
    }
}

fn is_outage(cause: Cause) -> bool {
    matches!(cause, Cause::Unavailable | Cause::Denied | Cause::Full)
}

fn report_failure(
    turn: &mut Turn<'_>,
    operation: &'static str,
    folder: String,
    error: RemoteError,
) {
    turn.notice(Notice::RemoteFailed {
        operation,
        folder,
        error,
    });
}

fn arm_timer(turn: &mut Turn<'_>) {
    turn.arm(
        TimerId::Tiering,
        Duration::from_millis(turn.config.remote_task_interval_ms.into()),
    );
}

/// Returns the error for a result of the wrong kind, which only a faulty driver gives.
fn unexpected() -> RemoteError {
    RemoteError::new(Cause::Unavailable, "unexpected result")
}

/// The sizes of a tiered partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TieredSizes {
    /// The bytes of batches in the object store.
    pub remote_bytes: u64,
    /// The bytes of sealed segments that are not uploaded yet.
    pub upload_lag_bytes: u64,
}
