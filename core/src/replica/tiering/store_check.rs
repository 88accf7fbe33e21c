//! Checks that this broker has the cluster's object store, and that no other history uses the cluster's directory there.
//!
//! A check writes a [`Marker`] with the metadata's present position, and lists the markers. It runs with every tiering timer, and before
//! local segments or objects are deleted. docs/tiered-storage.md explains the rules.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::pins::Pins;
use super::{Tiering, UploadState, unexpected};
use crate::config::Config;
use crate::effect::Effect;
use crate::ids::{LogId, Offset};
use crate::image::{Image, Place, Point};
use crate::mutant;
use crate::notice::Notice;
use crate::probe;
use crate::remote::{
    Marker, Position, RemoteDone, RemoteId, RemoteOp, RemoteResult, TopicDirectory, successor_in,
};
use crate::replica::table::ReplicaTable;
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Uuid;

/// A marker that is ahead of the metadata is another history's once the metadata was confirmed as current this often. The first confirmation
/// may have waited for the metadata, and the second may have been on its way, when the marker was listed.
const CONFIRMATIONS: u8 = 3;

/// A marker from beyond this broker's metadata, which may only lag.
///
/// 1. The controller changes, and the new one commits index 11.
/// 2. Broker 1 applies that, and writes its marker.
/// 3. Broker 2 is still at index 10, and lists the marker. Checks can follow each other at once, so the next one proves nothing.
///
/// The point is kept and not its key, because a running copy keeps replacing its marker.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Suspect {
    point: Point,
    /// How often the metadata has been confirmed as current since.
    confirmations: u8,
}

/// The work that waits for a check.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Waiting {
    /// Logs, each with the offset below which it is to delete its local records.
    pub(super) trims: BTreeMap<LogId, Offset>,
    pub(super) sweeps: BTreeSet<Option<LogId>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct StoreCheck {
    is_requested: bool,
    pub(super) waiting: Waiting,
    /// The work that the running check covers. Later work waits for the next one.
    running: Option<Waiting>,
    /// The next check waits for the timer.
    is_backing_off: bool,
    /// The latest position of this history in the last listing.
    marked: Option<Position>,
    /// The store's ids in the last listing, in order. Brokers that find none at the same time each create one.
    store_ids: Vec<Uuid>,
    /// The store has a topic's directory of this cluster.
    has_topics: bool,
    /// The id that this broker proposes to the controller.
    proposed: Option<Uuid>,
    /// The markers of other histories, and of clusters that read this one's objects.
    others: BTreeSet<String>,
    /// The last listing has a marker from beyond this broker's metadata that is not among `others`.
    has_marker_ahead: bool,
    suspect: Option<Suspect>,
    /// A listing has had no marker of another history, so any other one has started after this one.
    has_been_alone: bool,
    /// The directories, as for a sweep, in which another history has left objects that the metadata does not list.
    pub(super) with_other_objects: BTreeSet<Option<LogId>>,
    /// The last operation found the store unreachable, full or forbidden.
    pub(super) is_failing: bool,
    pub(super) pins: Pins,
}

impl StoreCheck {
    pub(super) fn on_timer(&mut self) {
        (self.is_requested, self.is_backing_off) = (true, false);
    }

    fn confirm(&mut self, times: u8) {
        if let Some(suspect) = &mut self.suspect {
            suspect.confirmations = (suspect.confirmations + times).min(CONFIRMATIONS);
        }
    }

    /// The active controller sends no heartbeats, so its timers stand for them. They give it time to notice that it was deposed, which does
    /// not matter if no other broker writes markers.
    pub(super) fn on_controller_timer(&mut self, image: &Image) {
        self.confirm(if image.brokers.len() == 1 {
            CONFIRMATIONS
        } else {
            1
        });
    }

    pub(super) fn is_cluster_store(&self, image: &Image) -> bool {
        mutant!(AnyStoreIsTrusted => return true);
        (image.store_id()).is_some_and(|id| self.store_ids.contains(&id))
    }

    pub(super) fn has_others(&self) -> bool {
        mutant!(OtherHistoryIgnored => return false);
        !self.others.is_empty()
    }

    /// Returns true if the last listing had no marker of another history.
    pub(super) fn is_only_history(&self) -> bool {
        self.has_been_alone
            && !self.has_marker_ahead
            && !self.others.iter().any(|key| is_history(key))
    }

    /// Returns true if another history uses the directory, and may have done so before this process started.
    pub(super) fn may_be_behind(&self) -> bool {
        !self.has_been_alone && self.others.iter().any(|key| is_history(key))
    }

    /// Returns true if the cluster's directory must be listed while the metadata has no store, so that no sweep runs.
    fn needs_survey(&self, image: &Image) -> bool {
        image.has_own_objects() && !self.has_topics
            || self.may_be_behind() && self.with_other_objects.is_empty()
    }

    pub(super) fn may_have_others(&self) -> bool {
        mutant!(OtherHistoryIgnored => return false);
        self.has_others() || self.has_marker_ahead
    }
}

impl Tiering {
    /// Records that this broker has all metadata that the controller had when it answered a heartbeat.
    pub(in crate::replica) fn on_metadata_confirmed(&mut self) {
        self.check.confirm(1);
    }

    /// Returns the id of the store that this broker has, if it has seen one.
    pub(crate) fn store_id(&self, image: &Image) -> Option<Uuid> {
        let ids = &self.check.store_ids;
        let of_cluster = image.store_id().filter(|id| ids.contains(id));
        of_cluster.or_else(|| ids.first().copied())
    }

    /// Returns true if this broker has another store than the cluster, or than the one with the objects of an earlier release.
    /// That includes a broker with tiered replicas and no store.
    pub(crate) fn has_wrong_store(
        &self,
        table: &ReplicaTable,
        image: &Image,
        config: &Config,
    ) -> bool {
        let check = &self.check;
        if !config.has_remote_storage {
            return table.iter().any(|partition| partition.tier.is_some());
        }
        !check.store_ids.is_empty()
            && image.has_tiered_topics()
            && !check.is_cluster_store(image)
            && (image.store_id().is_some() || !check.has_topics && image.has_own_objects())
    }

    pub(crate) fn is_store_failing(&self, table: &ReplicaTable) -> bool {
        let mut tiers = table.iter().filter_map(|partition| partition.tier.as_ref());
        self.check.is_failing
            || tiers.any(|tier| tier.has_failed_upload && tier.upload != UploadState::Idle)
    }

    /// Returns the keys of the markers that stop the deletion of objects.
    pub(crate) fn other_histories(&self) -> impl Iterator<Item = &String> {
        self.check.others.iter()
    }

    /// Returns `behind` if the store has objects of another history, or a successor, from before this process, as after a restore from a
    /// backup. Returns `original` if this process has seen the other history appear.
    pub(crate) fn history_order(&self) -> Option<&'static str> {
        let check = &self.check;
        match check.has_been_alone {
            true => check.has_others().then_some("original"),
            false => {
                let is_replaced = check.others.iter().any(|key| successor_in(key).is_some());
                let has_other_objects =
                    check.may_be_behind() && !check.with_other_objects.is_empty();
                (is_replaced || has_other_objects).then_some("behind")
            }
        }
    }

    /// Returns the store that this broker's heartbeats propose as the cluster's.
    pub(crate) fn proposed_store(&self, image: &Image) -> Option<Uuid> {
        let check = &self.check;
        check.proposed.filter(|_| !check.is_cluster_store(image))
    }

    pub(super) fn start_store_check(&mut self, turn: &mut Turn<'_>) {
        let check = &mut self.check;
        let is_due = check.is_requested || check.waiting != Waiting::default();
        let is_idle = check.running.is_none() && !check.is_backing_off;
        let Some(cluster_id) =
            (turn.image.cluster_id).filter(|_| turn.config.has_remote_storage && is_due && is_idle)
        else {
            return;
        };
        check.is_requested = false;
        check.running = Some(core::mem::take(&mut check.waiting));
        // Google Cloud Storage and R2 allow one write per second to a key, so each broker has its own.
        let missing = turn.image.position().filter(|at| check.marked != Some(*at));
        let key = missing.map(|at| Marker::History(at, Some(turn.me())).key(cluster_id));
        turn.push(match key {
            Some(key) => Effect::CreateMarker(RemoteId::Check, key),
            None => Effect::Remote(
                RemoteId::Check,
                RemoteOp::List(Marker::directory(cluster_id)),
            ),
        });
    }

    /// Handles a listing of the markers.
    pub(in crate::replica) fn on_store_listed(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        result: RemoteResult,
    ) {
        let (image, check) = (turn.image, &mut self.check);
        let Ok(RemoteDone::Listed(keys)) = result else {
            return self.fail_store_check(turn, table, result);
        };
        let cluster_id = image.cluster_id.unwrap_or_default();
        check.is_failing = false;
        let (had_others, was_behind) = (check.has_others(), check.may_be_behind());
        let superseded = check.read_markers(image, keys);
        if check.has_others() && !had_others {
            self.advance_history(turn);
        }
        if self.check.may_be_behind() && !was_behind {
            self.sweeps.request_all(table);
        }
        let check = &self.check;
        if !superseded.is_empty() {
            turn.push(Effect::Remote(
                RemoteId::Prune,
                RemoteOp::Delete(superseded),
            ));
        }
        if check.store_ids.is_empty() {
            let key = Marker::Store(turn.next_id()).key(cluster_id);
            turn.push(Effect::CreateMarker(RemoteId::NameStore, key));
        } else if image.store_id().is_none() && check.needs_survey(image) {
            let directory = format!("{cluster_id}/");
            turn.push(Effect::Remote(RemoteId::Survey, RemoteOp::List(directory)));
        } else {
            self.end_store_check(turn, table);
        }
    }

    /// Handles the listing that follows the creation of a store id, or that looks for objects of an earlier release or a later history.
    pub(in crate::replica) fn on_store_examined(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        result: RemoteResult,
    ) {
        let check = &mut self.check;
        let Ok(RemoteDone::Listed(keys)) = result else {
            return self.fail_store_check(turn, table, result);
        };
        check.has_topics |= keys.iter().any(|key| TopicDirectory::parse(key).is_some());
        if check.may_be_behind() && keys.iter().any(|key| turn.image.is_unknown_directory(key)) {
            check.with_other_objects.insert(None);
        }
        if check.store_ids.is_empty() {
            check.store_ids = store_ids(&keys);
        }
        self.end_store_check(turn, table);
    }

    fn fail_store_check(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        result: RemoteResult,
    ) {
        probe!(StoreCheckFailed);
        self.check.marked = None;
        self.postpone_checked_work();
        let error = result.err().unwrap_or_else(unexpected);
        self.on_remote_failure(turn, table, "check", None, error);
        // A missing bucket counts too.
        self.check.is_failing = true;
    }

    fn postpone_checked_work(&mut self) {
        let check = &mut self.check;
        let mut covered = check.running.take().unwrap_or_default();
        covered.trims.append(&mut check.waiting.trims);
        covered.sweeps.append(&mut check.waiting.sweeps);
        (check.waiting, check.is_backing_off) = (covered, true);
    }

    fn end_store_check(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable) {
        let (image, check) = (turn.image, &mut self.check);
        let is_cluster_store = check.is_cluster_store(image);
        let is_unbound = match image.store_id() {
            // Inherited objects are in that store too.
            Some(_) => image.remote_segment_count() == 0,
            None => check.has_topics || !image.has_own_objects(),
        };
        let may_adopt = !is_cluster_store && image.has_used_store() && is_unbound;
        check.proposed = check.store_ids.first().copied().filter(|_| may_adopt);
        if check.proposed.is_some() && !turn.timers.is_armed(&TimerId::Heartbeat) {
            turn.arm(TimerId::Heartbeat, core::time::Duration::ZERO);
        }
        if let Some(marker) = check.others.first() {
            turn.notice(Notice::OtherHistory {
                marker: marker.as_str().into(),
            });
        }
        if is_cluster_store {
            let covered = check.running.take().unwrap_or_default();
            self.sweeps.release(covered.sweeps);
            for (id, start) in covered.trims {
                self.verify_objects(turn, table, id, start);
            }
        } else {
            self.postpone_checked_work();
        }
        if let Some(found) = self
            .store_id(image)
            .filter(|_| self.has_wrong_store(table, image, turn.config))
        {
            let expected = image.store_id().map(|id| id.to_string());
            turn.notice(Notice::WrongStore {
                expected: expected.unwrap_or_default().into(),
                found: found.to_string().into(),
            });
        }
        self.start_work(turn, table);
    }

    /// Resumes the work that waited for the controller, or for the operator, to name this broker's store as the cluster's.
    pub(in crate::replica) fn on_store_id(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
    ) {
        if self.check.is_cluster_store(turn.image) {
            self.check.is_backing_off = false;
            self.start_work(turn, table);
        }
    }
}

fn is_history(key: &str) -> bool {
    matches!(
        Marker::parse(key),
        Some(Marker::History(..) | Marker::Successor(_))
    )
}

fn store_ids(keys: &[String]) -> Vec<Uuid> {
    let id = |key: &String| match Marker::parse(key)? {
        Marker::Store(id) => Some(id),
        _ => None,
    };
    keys.iter().filter_map(id).collect()
}

impl StoreCheck {
    /// Processes a listing of the markers. Returns those of this history that precede its latest one.
    fn read_markers(&mut self, image: &Image, keys: Vec<String>) -> Vec<String> {
        self.store_ids = store_ids(&keys);
        let (mut own, mut others, mut ahead) = (Vec::new(), BTreeSet::new(), Vec::new());
        for key in keys {
            let Some((point, writer)) = Point::of_marker(&key) else {
                if let Some(Marker::Reader(_) | Marker::Successor(_)) = Marker::parse(&key) {
                    others.insert(key);
                }
                continue;
            };
            match image.place(point) {
                // Age does not clear a marker that is known to be another history's.
                Place::Forgotten if self.others.contains(&key) => _ = others.insert(key),
                Place::Own | Place::Forgotten => own.push((point.at, writer, key)),
                Place::Foreign if point.at.index > image.index => ahead.push((point, key)),
                Place::Foreign | Place::Inherited => _ = others.insert(key),
            }
        }
        others.extend(self.judge_markers_ahead(image, ahead));
        let is_wrong_store = image.store_id().is_some() && !self.is_cluster_store(image);
        self.has_been_alone |=
            !is_wrong_store && !self.has_marker_ahead && !others.iter().any(|key| is_history(key));
        self.others = others;
        // Of two markers at one position, every broker keeps the same. It has a broker's id if either has.
        own.sort_by_key(|(at, writer, _)| (at.index, *writer));
        self.marked = own.pop().map(|(at, ..)| at);
        own.into_iter().map(|(.., key)| key).collect()
    }

    /// Returns those of the markers from beyond the image that are another history's. The rest only stop deletions until the next check.
    fn judge_markers_ahead(&mut self, image: &Image, ahead: Vec<(Point, String)>) -> Vec<String> {
        let (lagging, suspected): (Vec<_>, Vec<_>) =
            (ahead.into_iter()).partition(|(point, _)| point.is_in_latest_run_of(image));
        let earlier = self.suspect.filter(|it| {
            image.place(it.point) == Place::Foreign && !it.point.is_in_latest_run_of(image)
        });
        let is_proven = earlier.is_some_and(|it| {
            it.confirmations >= CONFIRMATIONS || it.point.at.index <= image.index
        });
        let latest = suspected
            .iter()
            .map(|(point, _)| *point)
            .max_by_key(|point| point.at.index);
        if is_proven
            || self
                .others
                .iter()
                .any(|key| Point::of_marker(key).is_some())
        {
            (self.suspect, self.has_marker_ahead) = (None, !lagging.is_empty());
            return suspected.into_iter().map(|(_, key)| key).collect();
        }
        self.has_marker_ahead = latest.is_some() || !lagging.is_empty();
        self.suspect = latest.map(|point| {
            earlier.unwrap_or(Suspect {
                point,
                confirmations: 0,
            })
        });
        Vec::new()
    }
}

#[cfg(test)]
mod tests;
