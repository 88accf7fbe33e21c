//! Elects a replica that is not known to have every committed record, by comparing the replicas' logs (KIP-966).
//!
//! Each heartbeat reports the broker's logs of the partitions that have no working leader. Such logs do not change, so a report holds for
//! its leader epoch.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Ordering;

use super::Controller;
use super::elections::unclean_change;
use crate::command::Record;
use crate::error::{ErrorCode, Reject};
use crate::ids::{BrokerId, Epoch, Offset};
use crate::image::{ElectedEnd, FormerLog, Image, PartitionImage, Recovering, skip_epochs};
use crate::mutant;
use crate::names::folder;
use crate::notice::Notice;
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::ElectedEndRecord;
use crate::wire::generated::broker_heartbeat_request::LeaderlessLog;

const ENABLE: &str = "unclean.leader.election.enable";

/// A topic id and a partition number.
pub(super) type Key = (Uuid, i32);

/// The logs in each broker's last heartbeat.
pub(super) type LogEnds = BTreeMap<BrokerId, BTreeMap<Key, LogEnd>>;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct LogEnd {
    leader_epoch: Epoch,
    /// The leader epoch of the last batch, or -1 for a log without one.
    last_epoch: Epoch,
    offset: Offset,
    high_watermark: Offset,
    start: Offset,
    /// All of it is as durable as the flush policy demands.
    is_stored: bool,
    /// It has been compacted, although its topic no longer is.
    was_compacted: bool,
}

impl LogEnd {
    /// Returns true if this log has all records and deletions of `other`, and more records that no unclean election has discarded.
    pub(super) fn extends(self, other: Self, unclean_epoch: Epoch) -> bool {
        let has_prefix = self.last_epoch == other.last_epoch
            || self.last_epoch > other.last_epoch && self.high_watermark >= other.offset;
        has_prefix
            && self.is_stored
            && self.offset > other.offset
            && self.start >= other.start
            && self.last_epoch >= unclean_epoch
    }

    /// Returns true if `other` lacks records that this log knows to be committed.
    pub(super) fn proves_rollback_of(self, other: Self, unclean_epoch: Epoch) -> bool {
        self.high_watermark > other.offset && self.last_epoch >= unclean_epoch
    }

    /// Compares by epoch first, because a later leader had all that was committed before it.
    pub(super) fn compare(self, other: Self) -> Ordering {
        let has_epochs = self.last_epoch >= 0 && other.last_epoch >= 0;
        match has_epochs {
            true => (self.last_epoch, self.offset).cmp(&(other.last_epoch, other.offset)),
            false => self.offset.cmp(&other.offset),
        }
    }
}

/// What the controller knows of a replica.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Candidate {
    Down,
    Failed,
    /// Its log is still being opened.
    Unreported,
    Open(LogEnd),
}

impl Controller {
    pub(super) fn note_log_ends(&mut self, broker: BrokerId, logs: &[LeaderlessLog]) {
        let entry = |log: &LeaderlessLog| {
            let end = LogEnd {
                leader_epoch: log.leader_epoch,
                last_epoch: log.last_epoch,
                offset: log.end_offset,
                high_watermark: log.high_watermark,
                start: log.start_offset,
                is_stored: log.is_stored,
                was_compacted: log.was_compacted,
            };
            ((log.topic_id, log.partition), end)
        };
        match logs {
            [] => self.log_ends.remove(&broker),
            logs => self
                .log_ends
                .insert(broker, logs.iter().map(entry).collect()),
        };
    }

    pub(super) fn candidates(
        &self,
        image: &Image,
        key: Key,
        partition: &PartitionImage,
    ) -> Vec<(BrokerId, Candidate)> {
        let candidate = |id| match self.log_ends.get(&id).and_then(|logs| logs.get(&key)) {
            _ if !image.is_alive(id) => Candidate::Down,
            Some(end) if end.leader_epoch == partition.leader_epoch => Candidate::Open(*end),
            _ if self.is_offline(id, key.0, key.1) => Candidate::Failed,
            _ => Candidate::Unreported,
        };
        let replicas = partition.replicas.iter();
        replicas.map(|&id| (id, candidate(id))).collect()
    }

    /// Returns the records that elect the live replica with the most complete log (KIP-460), and a description of what that loses.
    ///
    /// A leader whose log has failed counts as none, if another replica works. For a partition that has restarted empty, the change
    /// only records that the operator accepts the loss.
    ///
    /// # Errors
    /// If no election is needed, no replica is alive, or a live one has yet to report its log.
    pub(crate) fn plan_unclean(
        &self,
        image: &Image,
        key: Key,
        is_dry_run: bool,
    ) -> Result<(Vec<Record>, String), Reject> {
        let plain = |code| Reject::new(code, String::new());
        let partition = image.partition(key.0, key.1);
        let partition = partition.ok_or_else(|| plain(ErrorCode::UnknownTopicOrPartition))?;
        let works = |id: BrokerId| !self.is_offline(id, key.0, key.1);
        if let Some(leader) = partition.leader {
            if partition.has_restarted_empty() {
                let text = format!("broker {leader} keeps its log, and the earlier one stays lost");
                return Ok((election(image, key, partition, leader, &[]), text));
            }
            // Another ISR member is about to take over, and nothing is lost then.
            let has_working_member = partition.isr.iter().any(|id| works(*id));
            if has_working_member {
                return Err(plain(ErrorCode::ElectionNotNeeded));
            }
        }
        let candidates = self.candidates(image, key, partition);
        if let Some((id, _)) = candidates.iter().find(|one| one.1 == Candidate::Unreported) {
            let why = format!("broker {id} has not reported its log yet: try again");
            // Only our own command asks for a dry run, and it waits for this code. Kafka's tools know the other.
            let code = match is_dry_run {
                true => ErrorCode::BrokerNotAvailable,
                false => ErrorCode::EligibleLeadersNotAvailable,
            };
            return Err(Reject::new(code, why));
        }
        let leader = self.best(image, key, partition, &candidates);
        let leader = leader.ok_or_else(|| plain(ErrorCode::EligibleLeadersNotAvailable))?;
        let end = kept_end(image, key, leader, &candidates);
        let records = election(image, key, partition, leader, &candidates);
        Ok((records, describe((leader, end), partition, &candidates)))
    }

    fn best(
        &self,
        image: &Image,
        key: Key,
        partition: &PartitionImage,
        candidates: &[(BrokerId, Candidate)],
    ) -> Option<BrokerId> {
        let replaced = partition.last_in_sync.map(|(id, _)| id);
        mutant!(UncleanElectsEmpty => replaced = None);
        // Decides between equal logs, and between logs that are not known.
        let doubts = |&(id, candidate): &(BrokerId, Candidate)| {
            (
                replaced == Some(id),
                candidate == Candidate::Failed || self.is_corrupt(id, key),
                matches!(candidate, Candidate::Open(end) if end.was_compacted),
                !image.eligible_leaders(key.0, key.1).contains(&id),
                image.is_adding(key.0, key.1, id),
            )
        };
        let possible = candidates.iter().filter(|(id, candidate)| {
            *candidate != Candidate::Down
                && (partition.leader.is_none() || !self.is_offline(*id, key.0, key.1))
        });
        let best = possible.min_by(|one, other| {
            let by_log = match (one.1, other.1) {
                (Candidate::Open(one), Candidate::Open(other)) => other.compare(one),
                _ => Ordering::Equal,
            };
            mutant!(UncleanElectsEmpty => by_log = Ordering::Equal);
            by_log.then_with(|| doubts(one).cmp(&doubts(other)))
        });
        best.map(|(id, _)| *id)
    }

    /// Returns the elections that need no operator, among the partitions that `broker` has just reported.
    ///
    /// - After `highwater recover`, a partition gets a leader once all its replicas have reported, unless every complete one has lost its
    ///   directory or was rolled back.
    /// - With `unclean.leader.election.enable`, it gets one once all live replicas have. That config may be outdated, so it does not
    ///   apply to a recovery's election, or while a node reports later metadata.
    pub(super) fn elect_compared(&self, turn: &mut Turn<'_>, broker: BrokerId) -> Vec<Record> {
        let (image, config) = (self.planned(turn.image), turn.config);
        let has_later_metadata = turn.later_metadata_nodes().next().is_some();
        let elect = |&key: &Key| {
            let (name, topic) = image.topic_by_id(key.0)?;
            let partition = image.partition(key.0, key.1)?;
            let is_recovered = image.recovering(key).is_some_and(|known| {
                let candidates = self.candidates(image, key, partition);
                !known.complete.is_empty()
                    && can_recover(known, partition.unclean_epoch, &candidates)
            });
            let is_enabled = !has_later_metadata
                && image.recovering(key).is_none()
                && image
                    .dynamic(config.broker, &topic.configs, ENABLE)
                    .map_or(config.unclean_leader_election, |value| {
                        value.eq_ignore_ascii_case("true")
                    });
            let needs_no_loss = image
                .unverified_member(key)
                .is_some_and(|id| image.is_alive(id));
            if !(is_recovered || is_enabled) || partition.has_restarted_empty() || needs_no_loss {
                return None;
            }
            let (records, outcome) = self.plan_unclean(image, key, false).ok()?;
            if !is_recovered {
                turn.notice(Notice::UncleanElection {
                    partition: folder(name, key.1).into(),
                    outcome: outcome.into(),
                });
            }
            Some(records)
        };
        let reported = self.log_ends.get(&broker).into_iter();
        reported
            .flat_map(BTreeMap::keys)
            .filter_map(elect)
            .flatten()
            .collect()
    }
}

/// Returns true if all replicas have reported their logs, and nothing shows that the complete ones were all rolled back.
fn can_recover(
    known: &Recovering,
    unclean_epoch: Epoch,
    candidates: &[(BrokerId, Candidate)],
) -> bool {
    let open = |&(id, candidate): &(BrokerId, Candidate)| match candidate {
        Candidate::Open(end) => Some((id, end)),
        _ => None,
    };
    let Some(logs) = candidates.iter().map(open).collect::<Option<Vec<_>>>() else {
        return false;
    };
    // If a log is newer than the metadata, other replicas may have been the complete ones.
    let is_current = |former: &FormerLog| {
        logs.iter()
            .all(|(_, end)| end.last_epoch <= former.leader_epoch)
    };
    known.former.filter(is_current).is_none_or(|former| {
        // An unclean election may have discarded what was committed before it.
        let kept = logs
            .iter()
            .filter(|(_, end)| end.last_epoch >= unclean_epoch);
        let committed = kept
            .map(|(_, end)| end.high_watermark)
            .fold(former.min_end, Offset::max);
        logs.iter()
            .any(|(id, end)| known.complete.contains(id) && end.offset >= committed)
    })
}

/// Returns the records that elect `leader`. They say where its log ends, which tells the accepted loss from a later rollback.
fn election(
    image: &Image,
    key: Key,
    partition: &PartitionImage,
    leader: BrokerId,
    candidates: &[(BrokerId, Candidate)],
) -> Vec<Record> {
    let mut records = Vec::from([unclean_change(key, leader)]);
    mutant!(UncleanJoinsInSync => if let Record::PartitionChange(change) = &mut records[0] {
        change.isr = Some(partition.isr.iter().chain([&leader]).map(|id| id.0).collect());
    });
    let end = kept_end(image, key, leader, candidates).unwrap_or_default();
    let raised_epoch = candidates
        .iter()
        .filter_map(|(_, candidate)| match candidate {
            Candidate::Open(log)
                if log.last_epoch > partition.leader_epoch
                    && log.last_epoch <= image.max_log_epoch(key, partition) =>
            {
                Some(skip_epochs(partition.leader_epoch + 1, log.last_epoch))
            }
            _ => None,
        });
    let raised_epoch = raised_epoch.max().unwrap_or(0);
    if end != image.elected_end(key) || raised_epoch > 0 {
        records.push(Record::ElectedEnd(ElectedEndRecord {
            topic_id: key.0,
            partition: key.1,
            end_offset: end.offset,
            last_epoch: end.last_epoch.unwrap_or(-1),
            was_compacted: end.was_compacted,
            raised_epoch,
            ..ElectedEndRecord::default()
        }));
    }
    records
}

/// Returns where the partition's log ends once `leader` is elected. A leader that lacks uploaded records continues after them.
fn kept_end(
    image: &Image,
    key: Key,
    leader: BrokerId,
    candidates: &[(BrokerId, Candidate)],
) -> Option<ElectedEnd> {
    let local = candidates.iter().find_map(|candidate| match *candidate {
        (id, Candidate::Open(end)) if id == leader => Some(end),
        _ => None,
    })?;
    let Some(remote) = image.remote_log(key.0, key.1) else {
        return Some(ElectedEnd::new(
            local.offset,
            local.last_epoch,
            local.was_compacted,
        ));
    };
    let remote_epoch = remote.segments().last().map_or(-1, |last| last.last_epoch);
    Some(
        match local.offset < remote.end() || (0..remote_epoch).contains(&local.last_epoch) {
            true => ElectedEnd::new(remote.end(), remote_epoch, false),
            false => ElectedEnd::new(local.offset, local.last_epoch, local.was_compacted),
        },
    )
}

/// Says which replica is elected, and which others may have records that it lacks.
fn describe(
    (leader, end): (BrokerId, Option<ElectedEnd>),
    partition: &PartitionImage,
    candidates: &[(BrokerId, Candidate)],
) -> String {
    let state = |&(id, candidate): &(BrokerId, Candidate)| {
        let state = match candidate {
            Candidate::Down => "is down".into(),
            Candidate::Failed => "has a failed log".into(),
            Candidate::Unreported => "has not reported its log".into(),
            Candidate::Open(end) if end.last_epoch < 0 => "has no records".into(),
            Candidate::Open(end) => {
                format!("ends at offset {} in epoch {}", end.offset, end.last_epoch)
            }
        };
        format!("broker {id} {state}")
    };
    let are_all_known = partition.last_in_sync.is_none()
        && (candidates.iter()).all(|(_, candidate)| matches!(candidate, Candidate::Open(_)));
    let loss = match end.map(|end| end.offset) {
        Some(end) if are_all_known => format!("no replica has records from offset {end} on"),
        Some(end) => format!("any acknowledged records from offset {end} on are lost"),
        None => String::from("any acknowledged records that it lacks are lost"),
    };
    let states = Vec::from_iter(candidates.iter().map(state)).join(", ");
    let has_other_history = |(_, candidate): &(BrokerId, Candidate)| match (candidate, end) {
        (Candidate::Open(other), Some(kept)) => {
            other.last_epoch >= 0 && other.high_watermark > kept.offset
        }
        _ => false,
    };
    let loss = match candidates.iter().find(|one| has_other_history(one)) {
        Some((id, _)) => {
            format!("committed records of broker {id} are lost, from where their logs diverge")
        }
        None => loss,
    };
    format!("broker {leader} leads, and {loss} ({states})")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recovery_waits_only_if_committed_records_lie_beyond_the_whole_isr() {
        let log = |(last_epoch, offset, high_watermark)| {
            Candidate::Open(LogEnd {
                leader_epoch: 100_000,
                last_epoch,
                offset,
                high_watermark,
                start: 0,
                is_stored: true,
                was_compacted: false,
            })
        };
        for (case, min_end, other, expected) in [
            ("level", 10, (5, 10, 10), true),
            ("uploaded", 11, (5, 10, 10), false),
            ("committed", 0, (4, 20, 11), false),
            ("an uncommitted tail", 0, (4, 20, 10), true),
            ("discarded by an unclean election", 0, (2, 20, 20), true),
            ("newer than the metadata", 0, (6, 20, 20), true),
        ] {
            let known = Recovering {
                complete: Vec::from([BrokerId(1)]),
                former: Some(FormerLog {
                    leader_epoch: 5,
                    min_end,
                }),
            };
            let candidates = [(BrokerId(1), log((4, 10, 0))), (BrokerId(2), log(other))];
            assert_eq!(can_recover(&known, 3, &candidates), expected, "{case}");
        }
    }
}
