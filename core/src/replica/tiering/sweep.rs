//! Deletes the objects that the metadata does not list: those of expired segments, failed uploads and deleted topics.
//!
//! A leader lists its partition's directory after anything that may leave such an object. The live broker with the lowest id lists the
//! cluster's directory. Both also do it periodically, because an upload can complete long after it was given up.
//!
//! A sweep first writes an [`Unused`] marker, and a later one deletes what has been unused for `remote.log.delete.delay.ms`.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::{Tiering, UploadState, unexpected};
use crate::effect::Effect;
use crate::ids::{Epoch, LogId, Offset};
use crate::image::Image;
use crate::notice::Notice;
use crate::remote::{
    Cause, FOOTER_LEN, ObjectName, RemoteDone, RemoteError, RemoteId, RemoteOp, RemoteResult,
    Scope, TopicDirectory, Unused, UploadId,
};
use crate::replica::Partition;
use crate::replica::table::ReplicaTable;
use crate::time::{TimerId, Wall};
use crate::turn::Turn;

/// The sweeps of this broker. One runs at a time. `None` stands for the cluster's directory.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Sweeps {
    /// These have yet to be passed to the check of the store.
    requested: BTreeSet<Option<LogId>>,
    ready: BTreeSet<Option<LogId>>,
    /// These are requested again when the timer fires.
    failed: BTreeSet<Option<LogId>>,
    /// The search for the next one starts after this one, so that no partition starves.
    last: Option<LogId>,
    running: Option<Running>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Running {
    directory: String,
    /// The listing must have the objects up to this upload, which was decided before it began.
    decided: UploadId,
    /// Other clusters' directories that have objects of the partition. They are listed first, from the last on.
    foreign: Vec<String>,
    /// The uploads whose objects those listings lacked.
    missing: BTreeSet<UploadId>,
}

impl Running {
    fn new(directory: String, decided: UploadId) -> Self {
        Self {
            directory,
            decided,
            foreign: Vec::new(),
            missing: BTreeSet::new(),
        }
    }

    fn next_listing(&self, log: Option<LogId>) -> Effect {
        let directory = self.foreign.last().unwrap_or(&self.directory);
        Effect::Remote(RemoteId::Sweep(log), RemoteOp::List(directory.clone()))
    }

    fn on_foreign_listing(&mut self, image: &Image, partition: &Partition, keys: Vec<String>) {
        let (directory, keys) = (
            self.foreign.pop().unwrap_or_default(),
            BTreeSet::from_iter(keys),
        );
        let objects = image.foreign_objects(partition.topic_id, partition.number);
        let missing = objects.filter(|(key, _)| key.starts_with(&directory) && !keys.contains(key));
        self.missing.extend(missing.map(|(_, upload)| upload));
    }
}

/// Returns the directories of a partition's objects that other clusters have written.
fn foreign_directories(image: &Image, partition: &Partition) -> Vec<String> {
    let objects = image.foreign_objects(partition.topic_id, partition.number);
    let directories = objects.map(|(key, _)| key.trim_end_matches(|c| c != '/').into());
    BTreeSet::<String>::from_iter(directories)
        .into_iter()
        .collect()
}

/// A key that the metadata does not list, with the narrowest and the widest [`Scope`] that includes it.
type Orphan = (String, Scope, Scope);

impl Sweeps {
    pub(super) fn request(&mut self, log: Option<LogId>) {
        self.requested.insert(log);
    }

    /// Requests a sweep of every directory that this broker is responsible for.
    pub(super) fn request_all(&mut self, table: &ReplicaTable) {
        let led = table
            .iter()
            .filter(|partition| partition.tier.is_some() && partition.leading().is_some());
        (self.requested).extend(led.map(|partition| Some(partition.id)).chain([None]));
    }

    /// Lets these sweeps run.
    pub(super) fn release(&mut self, mut logs: BTreeSet<Option<LogId>>) {
        self.ready.append(&mut logs);
    }

    pub(super) fn end_backoff(&mut self) {
        self.requested.append(&mut self.failed);
    }

    fn next(&mut self) -> Option<Option<LogId>> {
        let later = self.ready.range(self.last..).find(|log| **log != self.last);
        self.last = *later.or_else(|| self.ready.first())?;
        self.ready.take(&self.last)
    }
}

impl Partition {
    /// Removes the objects that are too short for their batches from a listing, so that they count as missing.
    pub(crate) fn remove_truncated(&self, image: &Image, listing: &mut Vec<(String, u64)>) {
        let objects = (0..).map_while(|at| image.remote_object(self.topic_id, self.number, at));
        let sizes = BTreeMap::from_iter(objects.map(|it| (it.key, u64::from(it.size))));
        listing.retain(|(key, len)| {
            (sizes.get(key)).is_none_or(|size| *len > size + FOOTER_LEN as u64)
        });
    }

    /// Compares a listing of the partition's directory with the metadata. Returns the orphans, and the uploads whose objects are missing.
    fn compare_listing(
        &self,
        image: &Image,
        sweep: &Running,
        keys: &[String],
    ) -> Option<(Vec<Orphan>, BTreeSet<UploadId>)> {
        let (topic_id, number) = (self.topic_id, self.number);
        let (directory, remote) = (
            image.remote_directory(topic_id, number)?,
            image.remote_log(topic_id, number)?,
        );
        if directory != sweep.directory {
            return None;
        }
        let epoch = image.partition(topic_id, number)?.leader_epoch;
        let stored = BTreeMap::from_iter(objects_in(&directory, keys));
        let missing = remote
            .own_objects()
            .filter(|name| name.upload <= sweep.decided && !stored.contains_key(name));
        let missing = BTreeSet::from_iter(missing.map(|name| name.upload));
        let first = remote.first_base();
        let orphan = |(&name, &key): (&ObjectName, &&str)| {
            let (one, below) = (
                Scope::Object(name),
                Scope::Below(name.base.saturating_add(1)),
            );
            match name.base < first {
                true => Some((key.into(), below, Scope::Below(first))),
                // It may have the records of a missing object.
                false => missing.is_empty().then(|| (key.into(), one, one)),
            }
        };
        // The objects that the metadata does not know may be the only copy of the gap's records.
        let is_orphan =
            |(name, _): &(&ObjectName, _)| remote.is_orphan(**name, epoch) && !self.has_gap();
        let orphans = stored.iter().filter(is_orphan).filter_map(orphan).collect();
        Some((orphans, missing))
    }

    /// Returns true if a listing has an object with retained offsets that the metadata does not list, and that this leader is not uploading.
    fn has_unlisted_object(&self, image: &Image, sweep: &Running, keys: &[String]) -> bool {
        let (topic_id, number) = (self.topic_id, self.number);
        let (Some(remote), Some(placed)) = (
            image.remote_log(topic_id, number),
            image.partition(topic_id, number),
        ) else {
            return false;
        };
        let is_uploading =
            (self.tier.as_ref()).is_some_and(|tier| tier.upload != UploadState::Idle);
        let decided_below = if is_uploading {
            placed.leader_epoch
        } else {
            Epoch::MAX
        };
        objects_in(&sweep.directory, keys).any(|(name, _)| {
            name.base >= remote.first_base() && remote.is_orphan(name, decided_below)
        })
    }

    /// Returns the local log's start if a deletion explains the gap below it, given that the store has no other history.
    ///
    /// A deletion may have reached only this replica before the topic was tiered, and another leader may have uploaded from a lower start.
    /// Lost metadata leaves a gap too, but then the gap's objects exist, because a replica has read them before it deleted its copy.
    fn deleted_gap_end(&self, image: &Image, sweep: &Running, keys: &[String]) -> Option<Offset> {
        let (from, to) = (self.remote_end()?, self.leading()?.1.start());
        let is_inside = |(name, _): (ObjectName, _)| (from..to).contains(&name.base);
        let is_deleted = self.has_gap()
            && image.remote_sources(self.topic_id, self.number).is_empty()
            && !objects_in(&sweep.directory, keys).any(is_inside);
        is_deleted.then_some(to)
    }
}

fn objects_in<'a>(
    directory: &str,
    keys: &'a [String],
) -> impl Iterator<Item = (ObjectName, &'a str)> {
    let parse = move |key: &'a String| {
        Some((
            ObjectName::parse(key.strip_prefix(directory)?)?,
            key.as_str(),
        ))
    };
    keys.iter().filter_map(parse)
}

fn orphan_directories(image: &Image, keys: &[String]) -> Vec<Orphan> {
    let orphan = |key: &String| {
        let directory = TopicDirectory::parse(key).filter(|_| image.is_orphan_directory(key))?;
        let scope = Scope::Topic(directory.topic_id, directory.generation);
        Some((key.clone(), scope, scope))
    };
    keys.iter().filter_map(orphan).collect()
}

/// What a sweep does about a listing.
#[derive(PartialEq, Eq, Debug, Default)]
struct Plan {
    delete: Vec<String>,
    /// The first marker that an orphan lacks.
    mark: Option<String>,
}

fn plan(directory: &str, keys: &[String], orphans: Vec<Orphan>, now: Wall, delay_ms: i64) -> Plan {
    let (mut plan, mut due, mut pending) = (Plan::default(), BTreeSet::new(), BTreeSet::new());
    for key in keys {
        let Some(marker) = key.strip_prefix(directory).and_then(Unused::parse) else {
            continue;
        };
        let age_ms = now.0.saturating_sub(marker.since);
        if age_ms.saturating_abs() < delay_ms {
            pending.insert(marker.scope);
            continue;
        }
        // A marker from far in the future is replaced, because it would never become due.
        due.extend(Some(marker.scope).filter(|_| age_ms >= 0));
        plan.delete.push(key.clone());
    }
    let includes = |markers: &BTreeSet<Scope>, scope: Scope| match scope {
        Scope::Below(_) => matches!(markers.range(scope..).next(), Some(Scope::Below(_))),
        _ => markers.contains(&scope),
    };
    for (key, narrowest, scope) in orphans {
        if delay_ms == 0 || includes(&due, narrowest) {
            plan.delete.push(key);
        } else if plan.mark.is_none() && !includes(&pending, narrowest) {
            let since = now.0;
            plan.mark = Some(format!("{directory}{}", Unused { since, scope }));
        }
    }
    plan
}

impl Tiering {
    pub(in crate::replica) fn on_sweep_timer(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        turn.arm(
            TimerId::RemoteSweep,
            Duration::from_millis(turn.config.remote_sweep_interval_ms.into()),
        );
        self.sweeps.request_all(table);
        self.renew_pins(turn);
        if self.check.has_others() {
            self.advance_history(turn);
        }
        self.start_sweep(turn, table);
    }

    /// A read has found an object missing. A sweep finds all that are, unless one already has.
    pub(in crate::replica) fn on_object_missing(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        id: LogId,
    ) {
        let tier = table.get(id).and_then(|partition| partition.tier.as_ref());
        if tier.is_some_and(|tier| tier.missing.is_empty()) && turn.config.has_remote_storage {
            self.sweeps.failed.insert(Some(id));
            self.back_off(turn);
        }
    }

    pub(super) fn start_sweep(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        let image = turn.image;
        self.check.waiting.sweeps.append(&mut self.sweeps.requested);
        self.start_store_check(turn);
        while self.sweeps.running.is_none()
            && turn.config.has_remote_storage
            && let Some(log) = self.sweeps.next()
        {
            let running = match log {
                Some(log) => table.get(log).and_then(|partition| {
                    let (topic_id, number) = (partition.topic_id, partition.number);
                    let decided = image.remote_log(topic_id, number)?.decided();
                    Some(Running {
                        foreign: foreign_directories(image, partition),
                        ..Running::new(image.remote_directory(topic_id, number)?, decided)
                    })
                }),
                None => image
                    .cluster_id
                    .filter(|_| image.alive().next().is_some_and(|(id, _)| id == turn.me()))
                    .map(|id| Running::new(format!("{id}/"), UploadId::default())),
            };
            if let Some(running) = running {
                turn.push(running.next_listing(log));
                self.sweeps.running = Some(running);
            }
        }
    }

    /// Handles the listing or the deletion of a sweep.
    pub(in crate::replica) fn on_sweep_step(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        log: Option<LogId>,
        result: RemoteResult,
    ) {
        let Some(mut sweep) = self.sweeps.running.take() else {
            return;
        };
        match result {
            // Only an open log can tell whether there is a gap.
            Ok(RemoteDone::Listed(_))
                if log
                    .and_then(|log| table.get(log))
                    .is_some_and(|partition| partition.log().is_none()) =>
            {
                self.sweeps.failed.insert(log);
            }
            Ok(RemoteDone::Listed(keys)) if !sweep.foreign.is_empty() => {
                if let Some(partition) = log.and_then(|log| table.get(log)) {
                    sweep.on_foreign_listing(turn.image, partition, keys);
                    turn.push(sweep.next_listing(log));
                    self.sweeps.running = Some(sweep);
                    return;
                }
            }
            Ok(RemoteDone::Listed(keys)) => {
                if let Some(step) = self.on_listing(turn, table, log, &sweep, &keys) {
                    self.sweeps.running = Some(sweep);
                    return turn.push(step);
                }
            }
            Ok(RemoteDone::Deleted) => {}
            failed => {
                // The others would fail in the same way.
                let sweeps = &mut self.sweeps;
                let ready = core::mem::take(&mut sweeps.ready);
                sweeps.failed.extend(ready.into_iter().chain([log]));
                self.on_remote_failure(
                    turn,
                    table,
                    "sweep",
                    log,
                    failed.err().unwrap_or_else(unexpected),
                );
            }
        }
        self.start_sweep(turn, table);
    }

    /// Returns the sweep's next operation, if it has one.
    fn on_listing(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        log: Option<LogId>,
        sweep: &Running,
        keys: &[String],
    ) -> Option<Effect> {
        let orphans = match log {
            Some(log) => {
                let (orphans, mut missing) =
                    table.get(log)?.compare_listing(turn.image, sweep, keys)?;
                missing.extend(&sweep.missing);
                self.on_missing(turn, table, log, missing);
                orphans
            }
            None => orphan_directories(turn.image, keys),
        };
        if self.check.may_be_behind() {
            let has_other_objects = match log {
                Some(log) => table
                    .partition(log)
                    .has_unlisted_object(turn.image, sweep, keys),
                None => keys.iter().any(|key| turn.image.is_unknown_directory(key)),
            };
            if has_other_objects {
                self.check.with_other_objects.insert(log);
            }
        }
        let (check, sweeps) = (&self.check, &mut self.sweeps);
        if check.may_have_others() {
            if !check.has_others() {
                sweeps.failed.insert(log);
            }
            return None;
        }
        if let Some(id) = log
            && let Some(start) = table.partition(id).deleted_gap_end(turn.image, sweep, keys)
        {
            let partition = table.partition(id).folder().into();
            turn.notice(Notice::DeletionCompleted { partition, start });
            table.partition_mut(id).request_remote_start(start);
            self.uncommitted.insert(id);
            self.send_remote_logs(turn, table);
            return None;
        }
        let delay_ms = turn.config.remote_delete_delay_ms;
        let now = turn.now.wall;
        let Plan { delete, mark } = plan(&sweep.directory, keys, orphans, now, delay_ms);
        if delete.is_empty() {
            return Some(Effect::CreateMarker(RemoteId::Sweep(log), mark?));
        }
        if mark.is_some() {
            self.sweeps.request(log);
        }
        Some(Effect::Remote(
            RemoteId::Sweep(log),
            RemoteOp::Delete(delete),
        ))
    }

    fn on_missing(
        &self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
        missing: BTreeSet<UploadId>,
    ) {
        let partition = table.partition_mut(id);
        if !missing.is_empty() {
            let (topic_id, number) = (partition.topic_id, partition.number);
            let first = (turn.image.remote_log(topic_id, number))
                .and_then(|log| (log.segments().iter()).position(|it| missing.contains(&it.upload)))
                .and_then(|at| turn.image.remote_object(topic_id, number, at));
            let first = first.map(|object| object.key).unwrap_or_default();
            let why = format!(
                "{} objects that the metadata lists are gone or truncated, such as {first}",
                missing.len()
            );
            let error = RemoteError::new(Cause::Missing, why);
            super::report_failure(turn, "sweep", partition.folder(), error);
        }
        if let Some(tier) = &mut partition.tier {
            tier.missing = missing;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_orphan_is_deleted_once_its_marker_is_old_enough() {
        let sweep = |keys: &[&str], now| {
            let keys = Vec::from_iter(keys.iter().map(|key| format!("d/{key}")));
            let orphans = [0, 10].map(|base| {
                (
                    format!("d/{base}"),
                    Scope::Below(base + 1),
                    Scope::Below(20),
                )
            });
            let plan = plan("d/", &keys, orphans.into(), Wall(now), 100);
            (plan.delete.join(" "), plan.mark.unwrap_or_default())
        };
        for (keys, now, delete, mark) in [
            (&[][..], 5, "", "d/unused.5.below.20"),
            (&["unused.5.below.20"], 104, "", ""),
            (
                &["unused.5.below.20"],
                105,
                "d/unused.5.below.20 d/0 d/10",
                "",
            ),
            (
                &["unused.5.below.10", "unused.50.below.20"],
                105,
                "d/unused.5.below.10 d/0",
                "",
            ),
            (
                &["unused.900.below.20"],
                5,
                "d/unused.900.below.20",
                "d/unused.5.below.20",
            ),
        ] {
            assert_eq!(sweep(keys, now), (delete.into(), mark.into()), "{keys:?}");
        }
    }
}
