//! Who leads a partition, and who is in its in-sync set, when brokers come and go. Pure: from an image to the records
//! that change it. A leader is always one of the in-sync set; whoever is not in it may lack acknowledged records.

use alloc::vec::Vec;

use crate::command::Record;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::image::{Image, PartitionImage};
use crate::mutant;
use crate::wire::Uuid;
use crate::wire::generated::broker_heartbeat_request::ElectableLog;
use crate::wire::generated::{LastCopyLostRecord, PartitionChangeRecord};

/// Changes that take `gone` out of all in-sync sets and leaderships. The last of an in-sync set stays in it, without
/// leading: nobody else is known to have every acknowledged record.
pub(super) fn without(image: &Image, gone: BrokerId) -> Vec<Record> {
    changes(image, |partition| {
        let isr = remaining(partition, gone);
        mutant!(FencedStaysInSync => isr = partition.isr.clone());
        let leads = partition.leader == Some(gone);
        let leader = if leads {
            elect(image, partition, &isr, gone)
        } else {
            partition.leader
        };
        (isr, leader, leads)
    })
}

/// Changes for `gone`, which was fenced and is unregistered: it is in sync nowhere any more where others have replicas, not even if it was
/// the last. Partitions remember it with its data folder, for another machine may take its number.
pub(crate) fn unregistered(image: &Image, gone: BrokerId) -> Vec<Record> {
    changes(image, |partition| {
        let isr = bereft(partition, gone);
        mutant!(UnregisteredStaysInSync => isr = partition.isr.clone());
        (isr, partition.leader, false)
    })
}

/// How the run before of a broker ended that registers anew.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Ended {
    /// In an orderly way: nothing that it had is missing.
    Stopped,
    /// It was killed, or lost power. What it had synced is there, if its disk kept it.
    Killed,
    /// Its data directory is another one, an old copy, or newer than the metadata: it is not known to have what the metadata expects.
    Replaced,
}

/// Changes for `returned`, which registers anew, and whether some partition is left without anybody who is known to have
/// all of it. Others who are in sync lead what it led; if there are none, it leads on, under a new epoch, for it may have
/// lost what nobody acknowledged. If it was killed, it leaves the in-sync sets that others are in (KIP-966): it may have
/// acknowledged what it had not synced, and a damaged tail may look like one that was torn. With another data folder it
/// leaves them all, and leads only what nobody else ever held. If that folder is the one that was in sync last, where nobody is any more, it
/// leads again.
pub(super) fn restarted(
    image: &Image,
    (returned, directory): (BrokerId, &[Uuid]),
    ended: Ended,
) -> (Vec<Record>, bool) {
    let mut orphaned = false;
    let crashed = (ended == Ended::Killed).then_some(returned);
    mutant!(RestartedLeadsOn => crashed = None);
    let records = changes_after_crash(image, crashed.as_slice(), |partition| {
        if has_last_copy(partition, returned, directory) {
            return (Vec::from([returned]), Some(returned), true);
        }
        let isr = match ended {
            Ended::Stopped => partition.isr.clone(),
            Ended::Killed => remaining(partition, returned),
            Ended::Replaced => bereft(partition, returned),
        };
        mutant!(EmptyDiskLeads => isr = if ended == Ended::Replaced { remaining(partition, returned) } else { isr });
        mutant!(RestartedLeadsOn => isr = if ended == Ended::Killed { partition.isr.clone() } else { isr });
        orphaned |= isr.is_empty() && !partition.isr.is_empty();
        orphaned |= ended == Ended::Replaced && partition.replicas == [returned];
        let leads = partition.leader == Some(returned);
        let itself = isr.contains(&returned).then_some(returned);
        let leader = match partition.leader {
            Some(other) if !leads => Some(other),
            _ => elect(image, partition, &isr, returned).or(itself),
        };
        mutant!(RestartedLeadsOn => leader = partition.leader.filter(|_| !leads).or(itself));
        mutant!(RestartKeepsEpoch => leads = false);
        (isr, leader, leads || leader != partition.leader)
    });
    (records, orphaned)
}

/// Returns true if a broker's data directory, which has these ids, is the one that had a partition's last complete copy.
fn has_last_copy(partition: &PartitionImage, broker: BrokerId, directory: &[Uuid]) -> bool {
    (partition.last_in_sync).is_some_and(|(id, holder)| id == broker && directory.contains(&holder))
}

/// Returns the records that follow [`restarted`] for [`Ended::Replaced`]. They name `holder` as the directory with the last copy of the
/// partitions that only this broker had in sync, and end the loss of those whose copy is back.
///
/// A directory that `is_newer` than the metadata has lost no partition of which it is the only replica.
pub(super) fn track_last_copies(
    image: &Image,
    (broker, directory): (BrokerId, &[Uuid]),
    holder: Uuid,
    is_newer: bool,
) -> Vec<Record> {
    let mut records = Vec::new();
    for topic in image.topics.values() {
        let partitions = (0..).zip(&topic.partitions);
        for (number, partition) in partitions.filter(|(_, one)| one.isr == [broker]) {
            if has_last_copy(partition, broker, directory) {
                records.push(change(topic.id, number, Some(partition.isr.clone()), None));
            } else if partition.last_in_sync.is_none()
                && !(is_newer && partition.replicas == [broker])
            {
                records.push(Record::LastCopyLost(LastCopyLostRecord {
                    topic_id: topic.id,
                    partition: number,
                    broker_id: broker.0,
                    holder,
                    ..LastCopyLostRecord::default()
                }));
            }
        }
    }
    records
}

/// Changes for brokers that were all killed, and register anew at once. They leave the in-sync sets that anybody else is in. Where nobody is, none
/// of them is better than another, and all stay: who led leads on under a new epoch, and finds out who has most (`replica/leading/isr.rs`).
pub(super) fn killed_together(image: &Image, killed: &[BrokerId]) -> Vec<Record> {
    changes_after_crash(image, killed, |partition| {
        let rest = partition.isr.iter().copied();
        let rest: Vec<BrokerId> = rest.filter(|id| !killed.contains(id)).collect();
        let led = partition.leader.filter(|id| killed.contains(id));
        if rest.is_empty() {
            return (partition.isr.clone(), partition.leader, led.is_some());
        }
        let leader = led.map_or(partition.leader, |gone| {
            elect(image, partition, &rest, gone)
        });
        (rest, leader, led.is_some())
    })
}

/// Changes for `back`, which was fenced and did not restart: it leads what nobody else could.
pub(super) fn unfenced(image: &Image, back: BrokerId) -> Vec<Record> {
    changes(image, |partition| {
        let may_lead = partition.leader.is_none() && partition.isr.contains(&back);
        mutant!(UnfencedNeverLeads => may_lead = false);
        let leader = if may_lead {
            Some(back)
        } else {
            partition.leader
        };
        (partition.isr.clone(), leader, may_lead)
    })
}

/// Changes that hand over what `leaving` leads to others of the in-sync sets: it stops in an orderly way.
pub(super) fn handed_over(image: &Image, leaving: BrokerId) -> Vec<Record> {
    changes(image, |partition| {
        let isr = remaining(partition, leaving);
        let next = elect(image, partition, &isr, leaving);
        match (partition.leader == Some(leaving), next) {
            (true, Some(next)) => (isr, Some(next), true),
            (false, _) if partition.leader.is_some() => (isr, partition.leader, false),
            _ => (partition.isr.clone(), partition.leader, false),
        }
    })
}

/// Changes for `holder`, whose disk failed under these partitions: it leaves their in-sync sets, and others lead. Where
/// it is the only one in sync nothing changes: nobody else is known to have every acknowledged record.
pub(super) fn offline(
    image: &Image,
    holder: BrokerId,
    partitions: impl Iterator<Item = (Uuid, i32)>,
) -> Vec<Record> {
    let mut records = Vec::new();
    for (topic, number) in partitions {
        let Some(partition) = image.partition(topic, number) else {
            continue;
        };
        let isr = remaining(partition, holder);
        mutant!(HandOverOutOfSync => isr = {let others = partition.replicas.iter().copied();
            others
                .filter(|id| *id != holder && image.is_alive(*id))
                .collect()});
        if !partition.isr.contains(&holder) || isr == partition.isr || isr.is_empty() {
            continue;
        }
        let leads = partition.leader == Some(holder);
        let leader = leads.then(|| elect(image, partition, &isr, holder));
        records.push(change(topic, number, Some(isr), leader));
    }
    records
}

/// Returns the changes that make `broker` the leader of the leaderless partitions for which it is eligible (KIP-966).
///
/// Only the broker knows that it has not lost its log since it left the ISR, so it must offer each one for the present partition epoch.
pub(super) fn elect_eligible(
    image: &Image,
    broker: BrokerId,
    offered: &[ElectableLog],
) -> Vec<Record> {
    let is_valid = |log: &&ElectableLog| {
        // The comparison elects the last member if it has more, which keeps its `acks=1` records.
        let last_member = image.unverified_member((log.topic_id, log.partition));
        if last_member.is_some_and(|id| image.is_alive(id)) {
            return false;
        }
        let partition = image.partition(log.topic_id, log.partition);
        partition.is_some_and(|partition| {
            partition.leader.is_none() && partition.partition_epoch == log.partition_epoch
        }) && image
            .eligible_leaders(log.topic_id, log.partition)
            .contains(&broker)
    };
    let elect = |log: &ElectableLog| {
        change(
            log.topic_id,
            log.partition,
            Some(Vec::from([broker])),
            Some(Some(broker)),
        )
    };
    offered.iter().filter(is_valid).map(elect).collect()
}

/// The change that lets the preferred replica of a partition lead: the first of them.
///
/// # Errors
/// Why it does not.
pub(crate) fn elect_preferred(
    image: &Image,
    topic: Uuid,
    number: i32,
) -> Result<Record, ErrorCode> {
    let partition = image.partition(topic, number);
    let partition = partition.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let preferred = partition.replicas.first().copied();
    if partition.leader == preferred {
        return Err(ErrorCode::ElectionNotNeeded);
    }
    let can_lead = |id: &BrokerId| partition.isr.contains(id) && image.is_alive(*id);
    let preferred =
        preferred.filter(|id| can_lead(id) && image.unverified_member((topic, number)).is_none());
    let preferred = preferred.ok_or(ErrorCode::PreferredLeaderNotAvailable)?;
    Ok(change(topic, number, None, Some(Some(preferred))))
}

/// Returns the change that makes `leader` the leader and only ISR member, although it may lack acknowledged records.
pub(super) fn unclean_change((topic, number): (Uuid, i32), leader: BrokerId) -> Record {
    let isr = Vec::from([leader]);
    Record::PartitionChange(PartitionChangeRecord {
        unclean: true,
        ..changed(topic, number, Some(isr), Some(Some(leader)))
    })
}

/// The in-sync set without `gone`, unless that would leave nobody.
fn remaining(partition: &PartitionImage, gone: BrokerId) -> Vec<BrokerId> {
    let rest = partition.isr.iter().copied().filter(|id| *id != gone);
    let rest: Vec<BrokerId> = rest.collect();
    if rest.is_empty() {
        partition.isr.clone()
    } else {
        rest
    }
}

/// The in-sync set without `gone`, of whose data nothing is left: that may be nobody. Where nobody else ever held any, it stays.
fn bereft(partition: &PartitionImage, gone: BrokerId) -> Vec<BrokerId> {
    if partition.replicas.iter().all(|id| *id == gone) {
        return partition.isr.clone();
    }
    let rest = partition.isr.iter().copied();
    rest.filter(|id| *id != gone).collect()
}

/// The first replica, in the order of preference, that is in sync, alive and not `gone`.
fn elect(
    image: &Image,
    partition: &PartitionImage,
    isr: &[BrokerId],
    gone: BrokerId,
) -> Option<BrokerId> {
    let eligible = |id: &BrokerId| {
        let in_sync = isr.contains(id);
        mutant!(ElectOutOfSync => in_sync = true);
        let is_alive = image.is_alive(*id);
        mutant!(ElectFenced => is_alive = true);
        *id != gone && in_sync && is_alive
    };
    partition.replicas.iter().copied().find(eligible)
}

/// A record for each partition whose in-sync set or leader `decide` changes: it says the set, the leader, and whether
/// the leader is new.
fn changes(
    image: &Image,
    decide: impl FnMut(&PartitionImage) -> (Vec<BrokerId>, Option<BrokerId>, bool),
) -> Vec<Record> {
    changes_after_crash(image, &[], decide)
}

/// As [`changes`], for brokers that register after they have `crashed`. A last ISR member that awaits a comparison of its log
/// (`last_known.rs`) is not elected.
fn changes_after_crash(
    image: &Image,
    crashed: &[BrokerId],
    mut decide: impl FnMut(&PartitionImage) -> (Vec<BrokerId>, Option<BrokerId>, bool),
) -> Vec<Record> {
    let mut records = Vec::new();
    for topic in image.topics.values() {
        for (number, partition) in topic.partitions.iter().enumerate() {
            let (isr, mut leader, mut new_leader) = decide(partition);
            let key = (topic.id, number as i32);
            let is_unverified = |id: BrokerId| {
                let may_have_lost_records =
                    crashed.contains(&id) && !image.compared_after_crash(key).is_empty();
                mutant!(LastMemberUncompared => may_have_lost_records = false);
                image.unverified_member(key) == Some(id) || may_have_lost_records
            };
            if leader.is_some_and(|id| partition.isr == [id] && is_unverified(id)) {
                (leader, new_leader) = (None, partition.leader.is_some());
            }
            let isr = (isr != partition.isr).then_some(isr);
            if isr.is_some() || new_leader {
                records.push(change(
                    topic.id,
                    number as i32,
                    isr,
                    new_leader.then_some(leader),
                ));
            }
        }
    }
    records
}

/// The record that changes a partition's in-sync set, its leader, or both.
pub(super) fn change(
    topic_id: Uuid,
    partition: i32,
    isr: Option<Vec<BrokerId>>,
    leader: Option<Option<BrokerId>>,
) -> Record {
    Record::PartitionChange(changed(topic_id, partition, isr, leader))
}

fn changed(
    topic_id: Uuid,
    partition: i32,
    isr: Option<Vec<BrokerId>>,
    leader: Option<Option<BrokerId>>,
) -> PartitionChangeRecord {
    PartitionChangeRecord {
        topic_id,
        partition,
        isr: isr.map(|isr| isr.iter().map(|id| id.0).collect()),
        new_leader: leader.is_some(),
        leader: leader.flatten().map_or(-1, |id| id.0),
        ..PartitionChangeRecord::default()
    }
}

#[cfg(test)]
mod tests;
