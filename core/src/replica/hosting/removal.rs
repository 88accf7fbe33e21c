//! Deletes the replicas of deleted topics, those that a reassignment has moved away, and copies from an earlier assignment.
//!
//! An old copy must never be continued. While the broker had no replica, compaction may have removed the tombstones of keys that the
//! copy still has, and the markers of transactions that are still open in it.
//!
//! Nothing is deleted while the broker replays the metadata log at its start: a replica that moved away long ago may be back.

use alloc::vec::Vec;

use super::Replicas;
use super::roles::report_demands;
use crate::error::ErrorCode;
use crate::ids::LogId;
use crate::image::{Image, Topic};
use crate::names::folder;
use crate::notice::Notice;
use crate::replica::history::{Removal, may_delete_past_replica, remove_directory};
use crate::time::TimerId;
use crate::turn::{Change, Turn};
use crate::wire::{Str, Uuid};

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
            remove_directory(turn, id, folder(name, number), topic_id, removal.cause());
        }
        self.maybe_end_hang(turn);
        turn.note_news(Notice::TopicRemoved { name: name.clone() });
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
        let is_interrupted = self.continuity.remove((topic_id, number));
        let kept_for =
            (partition.cause_to_keep_moved(turn, is_interrupted)).or_else(|| removal.cause());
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
        turn.notice(Notice::ReplicaRemoved {
            folder: folder.clone(),
        });
        remove_directory(turn, id, folder, topic_id, kept_for);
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
    /// The node quarantines any other directory without a replica.
    pub(super) fn remove_past_replicas(&mut self, turn: &mut Turn<'_>) {
        let (image, table) = (turn.image, &self.table);
        let past = (self.continuity.partitions()).filter(|key| table.find(key.0, key.1).is_none());
        for (topic_id, number) in Vec::from_iter(past) {
            let is_interrupted = self.continuity.remove((topic_id, number));
            if let Some((name, _)) = image.topic_by_id(topic_id)
                && may_delete_past_replica(turn, (topic_id, number), is_interrupted)
            {
                let log = self.table.next_log();
                remove_directory(turn, log, folder(name, number), topic_id, None);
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
