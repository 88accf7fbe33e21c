//! Deletes replicas that a reassignment has moved away, and copies that are left from an earlier assignment.
//!
//! An old copy must never be continued. While the broker had no replica, compaction may have removed the tombstones of keys that the
//! copy still has, and the markers of transactions that are still open in it.
//!
//! Nothing is deleted while the broker replays the metadata log at its start: a replica that moved away long ago may be back.

use alloc::string::String;
use alloc::vec::Vec;

use super::hosting::demand;
use super::partition::folder;
use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::metadata::Image;
use crate::mutant::{self, Mutant};
use crate::output::{Note, Output, SegmentOp};
use crate::turn::Turn;
use crate::wire::Uuid;

impl Replicas {
    /// Deletes this broker's replica of a partition, if it has one.
    pub(super) fn remove_moved(&mut self, turn: &mut Turn<'_>, topic_id: Uuid, number: i32) {
        let Some(id) = self
            .logs
            .get_mut(&topic_id)
            .and_then(|logs| logs.remove(&number))
        else {
            return;
        };
        let partition = self.partition(id);
        let folder = partition.folder();
        if self.logs[&topic_id].is_empty() {
            demand(
                turn,
                topic_id,
                &partition.topic,
                Some(&partition.settings),
                None,
            );
            self.logs.remove(&topic_id);
        }
        self.close(turn, id, ErrorCode::NotLeaderOrFollower);
        turn.note(Note::ReplicaRemoved {
            folder: folder.clone(),
        });
        if !mutant::is(Mutant::MovedReplicaStays) {
            turn.push(Output::Segment(id, SegmentOp::Remove { folder, topic_id }));
        }
        self.maybe_go_on(turn);
    }

    /// Remembers a replica that this broker had at some point of the metadata log that it replays.
    pub(super) fn note_past_replica(&mut self, turn: &Turn<'_>, topic_id: Uuid, number: i32) {
        if turn
            .image
            .partition(topic_id, number)
            .is_some_and(|partition| partition.replicas.contains(&turn.me()))
        {
            self.past_replicas.insert((topic_id, number));
        }
    }

    /// Deletes the replicas that moved away while this broker was down, if all of their new replicas are in the ISR.
    ///
    /// The node quarantines any other directory without a replica. If the metadata was restored from an old copy, or after an unclean
    /// election, that directory may be the only complete one.
    pub(super) fn remove_past_replicas(&mut self, turn: &mut Turn<'_>) {
        let (me, image) = (turn.me(), turn.image);
        for (topic_id, number) in core::mem::take(&mut self.past_replicas) {
            if let Some((name, _)) = image.topic_by_id(topic_id)
                && let Some(partition) = image.partition(topic_id, number)
                && !partition.replicas.contains(&me)
                && partition.leader.is_some()
                && partition.unclean_epoch == 0
                && partition.isr.len() == partition.replicas.len()
            {
                turn.push(Output::Segment(
                    self.next_log(),
                    SegmentOp::Remove {
                        folder: folder(name, number),
                        topic_id,
                    },
                ));
            }
        }
    }

    /// After a metadata snapshot: deletes the replicas that were removed and added again in the commands that it replaces.
    pub(crate) fn remove_outdated(&mut self, turn: &mut Turn<'_>, before: &Image) {
        let (me, image) = (turn.me(), turn.image);
        let added_in = |image: &Image, (topic, number): (Uuid, i32)| {
            let moving = image
                .reassignment(topic, number)
                .filter(|_| image.is_adding(topic, number, me));
            moving.map(|moving| moving.leader_epoch)
        };
        let moving = image.reassignments().map(|(key, _)| key);
        // The new replica cannot be in the ISR, or about to join it: this broker has not fetched in its leader epoch.
        let outdated = Vec::from_iter(moving.filter(|key| {
            added_in(image, *key).is_some_and(|epoch| Some(epoch) != added_in(before, *key))
        }));
        for (topic, number) in outdated {
            self.remove_moved(turn, topic, number);
        }
    }
}

/// Returns the operation that opens a replica. A replica that is being added, and is not in the ISR, starts with an empty log.
///
/// Its directory may be left from before a removal that this broker missed while it was down. It may also be the current copy, which a
/// restart has interrupted. The two cannot be told apart, so the directory is quarantined: the leader could still lose its disk.
pub(super) fn open_operation(
    turn: &Turn<'_>,
    folder: String,
    topic_id: Uuid,
    number: i32,
) -> SegmentOp {
    let (me, image) = (turn.me(), turn.image);
    let is_in_isr = image
        .partition(topic_id, number)
        .is_some_and(|partition| partition.isr.contains(&me));
    if image.is_adding(topic_id, number, me)
        && !is_in_isr
        && !mutant::is(Mutant::AddedReplicaKeepsOldLog)
    {
        return SegmentOp::Refill {
            folder,
            topic_id,
            overruled: false,
        };
    }
    SegmentOp::Open { folder, topic_id }
}
