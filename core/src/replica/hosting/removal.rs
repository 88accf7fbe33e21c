//! Deletes the replicas of deleted topics, those that a reassignment has moved away, and copies from an earlier assignment.
//!
//! An old copy must never be continued. While the broker had no replica, compaction may have removed the tombstones of keys that the
//! copy still has, and the markers of transactions that are still open in it.
//!
//! Nothing is deleted while the broker replays the metadata log at its start: a replica that moved away long ago may be back.

use alloc::string::String;
use alloc::vec::Vec;

use super::Replicas;
use super::roles::report_demands;
use crate::effect::{Effect, SegmentOp};
use crate::error::{ErrorCode, Fault};
use crate::ids::LogId;
use crate::image::{Image, Topic};
use crate::log::Log;
use crate::mutant;
use crate::names::folder;
use crate::note::Note;
use crate::replica::State;
use crate::time::TimerId;
use crate::turn::{Change, Turn};
use crate::wire::{Str, Uuid};

/// Why the metadata no longer has a replica of this broker. Only the first case lets the broker delete it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Removal {
    /// A command in this node's own history has removed it.
    Recorded,
    /// A snapshot lacks it, and is not known to continue this node's history.
    Absent,
    /// It has moved away, but may have the last copy of a lost object, or of committed records that the leader lacks.
    LastCopy,
}

impl Removal {
    /// Classifies what a snapshot lacks of the image `before` it.
    pub(crate) fn by_snapshot(turn: &Turn<'_>, before: &Image) -> Self {
        match turn.image.descends_from(before) {
            true => Self::Recorded,
            false => Self::Absent,
        }
    }

    /// Deletes or quarantines a replica's directory. The core removes a directory nowhere else.
    fn apply(self, turn: &mut Turn<'_>, log: LogId, folder: String, topic_id: Uuid) {
        let can_quarantine = turn.can_quarantine();
        turn.push(match self {
            Self::Absent | Self::LastCopy if can_quarantine => Effect::Quarantine { log, folder },
            _ => Effect::Segment(log, SegmentOp::Remove { folder, topic_id }),
        });
    }
}

impl Replicas {
    /// Removes the replicas of a deleted topic. During the replay of old metadata, an earlier process may have left their directories.
    pub(crate) fn remove_topic(
        &mut self,
        turn: &mut Turn<'_>,
        name: &Str,
        topic: &Topic,
        removal: Removal,
    ) {
        report_demands(
            turn,
            topic.id,
            name,
            self.table.topic_settings(topic.id),
            None,
        );
        let (me, topic_id) = (turn.me(), topic.id);
        for (number, partition) in (0..).zip(&topic.partitions) {
            self.continuity.remove((topic_id, number));
            let id = match self.table.find(topic_id, number) {
                Some(id) => id,
                None if partition.replicas.contains(&me) => self.table.next_log(),
                None => continue,
            };
            self.close(turn, id, ErrorCode::UnknownTopicOrPartition);
            removal.apply(turn, id, folder(name, number), topic_id);
        }
        self.maybe_end_hang(turn);
        turn.note_news(Note::TopicRemoved { name: name.clone() });
    }

    /// Removes this broker's replica of a partition, if it has one.
    pub(super) fn remove_moved(
        &mut self,
        turn: &mut Turn<'_>,
        topic_id: Uuid,
        number: i32,
        removal: Removal,
    ) {
        let Some(id) = self.table.find(topic_id, number) else {
            return;
        };
        let partition = self.table.partition(id);
        let folder = partition.folder();
        let unclean_epoch =
            (turn.image.partition(topic_id, number)).map_or(0, |it| it.unclean_epoch);
        let is_older = |log: &Log| log.last_epoch().is_some_and(|epoch| epoch < unclean_epoch);
        let may_be_overruled = unclean_epoch > 0 && partition.log().is_none_or(is_older);
        let has_diverged = matches!(partition.state(), State::Failed(Fault::Diverged { .. }));
        // A fenced broker may be catching up with old metadata, and cannot know what has become of the leader since.
        let is_late = !turn.image.is_alive(turn.me());
        let may_diverge = self.continuity.remove((topic_id, number)) || has_diverged || is_late;
        let removal = match may_be_overruled || may_diverge || partition.has_last_copy(turn.image) {
            true => Removal::LastCopy,
            false => removal,
        };
        if self.table.logs_of(topic_id).all(|other| other == id) {
            report_demands(
                turn,
                topic_id,
                &partition.topic,
                Some(&partition.settings),
                None,
            );
        }
        self.close(turn, id, ErrorCode::NotLeaderOrFollower);
        turn.note(Note::ReplicaRemoved {
            folder: folder.clone(),
        });
        mutant!(MovedReplicaStays => return self.maybe_end_hang(turn));
        removal.apply(turn, id, folder, topic_id);
        self.maybe_end_hang(turn);
    }

    /// Drops a replica from memory, and fails the requests that wait for it with `code`.
    fn close(&mut self, turn: &mut Turn<'_>, id: LogId, code: ErrorCode) {
        if self.table.get(id).is_none() {
            return;
        }
        self.resign(turn, id, code);
        self.table.remove(id);
        self.disk_health.on_removed(id);
        self.leaderless.remove(&id);
        self.comparisons.on_removed(id);
        turn.timers.disarm(&TimerId::Flush(id));
        // Requests may wait for the log to open.
        turn.tell(id, Change::Settled);
    }

    /// Deletes the replicas that moved away while this broker was down, if all of their new replicas are in the ISR.
    ///
    /// The node quarantines any other directory without a replica. If the metadata or the leader was restored from an old copy, or after an
    /// unclean election, that directory may be the only complete one. That of a tiered partition may have the last copy of a lost object.
    pub(super) fn remove_past_replicas(&mut self, turn: &mut Turn<'_>) {
        let (image, table) = (turn.image, &self.table);
        let past = (self.continuity.partitions()).filter(|key| table.find(key.0, key.1).is_none());
        for (topic_id, number) in Vec::from_iter(past) {
            let may_diverge = self.continuity.remove((topic_id, number)) && turn.can_quarantine();
            if let Some((name, _)) = image.topic_by_id(topic_id)
                && let Some(partition) = image.partition(topic_id, number)
                && !may_diverge
                && partition.leader.is_some()
                && partition.unclean_epoch == 0
                && (image.remote_log(topic_id, number)).is_none_or(|log| log.segments().is_empty())
                && partition.isr.len() == partition.replicas.len()
            {
                Removal::Recorded.apply(
                    turn,
                    self.table.next_log(),
                    folder(name, number),
                    topic_id,
                );
            }
        }
    }

    /// After a metadata snapshot: removes the replicas that it lacks, and those that were removed and added again in the commands that it
    /// replaces.
    pub(crate) fn remove_outdated(&mut self, turn: &mut Turn<'_>, before: &Image) {
        let (me, image, removal) = (turn.me(), turn.image, Removal::by_snapshot(turn, before));
        let added_in = |image: &Image, (topic, number): (Uuid, i32)| {
            let moving = image
                .reassignment(topic, number)
                .filter(|_| image.is_adding(topic, number, me));
            moving.map(|moving| moving.leader_epoch)
        };
        let moving = image.reassignments().map(|(key, _)| key);
        // The new replica cannot be in the ISR, or about to join it: this broker has not fetched in its leader epoch.
        let mut outdated = Vec::from_iter(moving.filter(|key| {
            added_in(image, *key).is_some_and(|epoch| Some(epoch) != added_in(before, *key))
        }));
        if removal == Removal::Absent {
            // A change of roles would delete these.
            let own = self.table.iter().map(|one| (one.topic_id, one.number));
            outdated.extend(own.filter(|&(topic, number)| {
                (image.partition(topic, number)).is_none_or(|placed| !placed.replicas.contains(&me))
            }));
        }
        for (topic, number) in outdated {
            if let Some(placed) = image.partition(topic, number) {
                (self.continuity).observe((me, image.term), (topic, number), placed, true);
            }
            self.remove_moved(turn, topic, number, removal);
        }
    }
}

/// Returns the operation that opens a replica. A replica that is being added starts with an empty log, unless the metadata counts on it.
///
/// Its directory may be left from before a removal that this broker missed while it was down. It may also be the current copy, which a
/// restart has interrupted. The two cannot be told apart, so the directory is quarantined: the leader could still lose its disk.
/// If the leader `may_lack_records` already, the directory counts as overruled, which a node never deletes.
pub(super) fn open_operation(
    turn: &Turn<'_>,
    folder: String,
    topic_id: Uuid,
    number: i32,
    may_lack_records: bool,
) -> SegmentOp {
    let (me, image) = (turn.me(), turn.image);
    let is_in_isr = image
        .partition(topic_id, number)
        .is_some_and(|partition| partition.isr.contains(&me));
    let is_eligible = (image.complete_outside_isr((topic_id, number))).any(|id| id == me);
    let starts_empty = image.is_adding(topic_id, number, me) && !is_in_isr && !is_eligible;
    mutant!(AddedReplicaKeepsOldLog => starts_empty = false);
    if starts_empty {
        return SegmentOp::Refill {
            folder,
            topic_id,
            overruled: may_lack_records && turn.can_quarantine(),
        };
    }
    SegmentOp::Open { folder, topic_id }
}
