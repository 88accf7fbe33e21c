//! What a driver can ask a node between two steps.

use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Bound;

use super::Node;
use crate::config::Config;
use crate::coordinator::{Coordinator, Transactions};
use crate::finding::Kind;
use crate::ids::{BrokerId, LogId, Offset, ReadId, ReqId};
use crate::image::Image;
use crate::monitoring::{OffsetSeen, PartitionSeen, ShareSeen, offset_seen};
use crate::quorum::{QuorumMember, QuorumRole};
use crate::read_plan::ReadPlan;
use crate::replica::{Partition, Replicas, Tiering};
use crate::security::Security;
use crate::time::{TimerId, Wall};
use crate::turn::{FetchSessions, Park, Reader, Stage};
use crate::wire::Str;
use crate::{health, monitoring};

impl Node {
    /// True once clients may be let in: registered, every log open or out of use, and every coordinator loaded, for some
    /// clients take a coordinator that is still loading for one that never will be. With more than
    /// [`Config::lazy_open_threshold`] logs, only the coordinators' logs must be open.
    ///
    /// A node without the broker role is ready once it knows the cluster and its active controller.
    pub fn is_serving(&self) -> bool {
        if !self.config.is_broker {
            return self.image.cluster_id.is_some() && self.quorum != QuorumRole::Leaderless;
        }
        self.stage == Stage::Registered
            && self.broker.coordinators.are_ready()
            && self.broker.transactions.are_ready()
            && self.broker.replicas.table().are_ready(&self.image)
    }

    /// Returns true once every log that the broker had at its start is open or out of use.
    pub fn has_opened_logs(&self) -> bool {
        self.stage == Stage::Registered && !self.broker.replicas.table().is_starting()
    }

    /// True once an orderly stop has nothing more to do: nobody is to take over what this broker leads, and everything
    /// appended is on stable storage.
    pub fn is_stopped(&self) -> bool {
        self.stage == Stage::Stopping
            && !self.timers.is_armed(&TimerId::HandOver)
            && !self.timers.is_armed(&TimerId::Yield)
            && self.broker.replicas.table().all_flushed()
    }

    /// The epoch of this run of the broker, if it has nothing to miss once it is stopped: the next run may say so
    /// ([`crate::Boot::stopped_epoch`]). `None` if it never registered, or if a log of it is out of use or has not been
    /// read back: what an earlier run left there need not be on stable storage.
    pub fn stopped_epoch(&self) -> Option<i64> {
        let replicas = &self.broker.replicas;
        let mine = self.image.brokers.get(&self.config.broker)?;
        let is_whole = replicas.offline().next().is_none()
            && replicas.table().are_open()
            && !replicas.table().iter().any(|one| one.is_unverified())
            // The next process would stay eligible, and could not tell that it must not offer this log.
            && self.image.eligible_for(self.config.broker).all(|(topic, number)| {
                let log = replicas.table().local(&self.image, topic, number);
                log.is_ok_and(|log| replicas.table().partition(log).has_kept_its_log())
            });
        (mine.incarnation.0 == self.boot.incarnation && is_whole).then_some(mine.epoch)
    }

    /// The partitions on this node.
    pub fn partitions(&self) -> impl Iterator<Item = &Partition> + '_ {
        self.broker.replicas.table().iter()
    }

    /// Returns true if a read must return its batches as they are stored. Decompression changes the CRC, by which replicas are
    /// compared.
    pub fn needs_stored_batches(&self, read: ReadId) -> bool {
        self.reader.is_comparison(read)
    }

    /// The coordinators on this node, those that still read their logs among them.
    pub fn coordinators(&self) -> impl Iterator<Item = &Coordinator> + '_ {
        self.broker.coordinators.iter()
    }

    /// The same, of transactions.
    pub fn transactions(&self) -> impl Iterator<Item = &Coordinator<Transactions>> + '_ {
        self.broker.transactions.iter()
    }

    /// Partitions on this node that take in nothing: their logs have failed, or lack something.
    pub fn offline(&self) -> impl Iterator<Item = &Partition> + '_ {
        self.broker.replicas.offline()
    }

    /// How the partitions on this node are, from the one with the log `from` on, at most `most` of them.
    pub fn partitions_seen(&self, from: LogId, most: usize) -> Vec<PartitionSeen> {
        monitoring::partitions(&self.image, self.broker.replicas.table(), from, most)
    }

    /// Where the groups are that this node coordinates: at most `most` partitions, behind the one that `after` tells of.
    pub fn offsets_seen(
        &self,
        now: Wall,
        after: Option<&OffsetSeen>,
        most: usize,
    ) -> Vec<OffsetSeen> {
        let (replicas, coordinators) = (self.broker.replicas.table(), &self.broker.coordinators);
        monitoring::offsets(
            (&self.image, &self.config, now),
            replicas,
            coordinators,
            after,
            most,
        )
    }

    /// How to read the first batch of a log from `from` on that consumers can read, and the partition; `None` if there is
    /// none.
    pub fn unread(&self, log: LogId, from: Offset) -> Option<(&Partition, ReadPlan)> {
        monitoring::unread(self.broker.replicas.table(), log, from)
    }

    /// Returns the level at which a topic's batches are recompressed, or `None` for the codec's default. An
    /// [`Effect::Demand`](crate::effect::Effect::Demand) follows each change.
    pub fn compression_level(&self, topic_id: crate::wire::Uuid) -> Option<i32> {
        let (_, topic) = self.image.topic_by_id(topic_id)?;
        crate::replica::Settings::of(topic, &self.image, &self.config).compression_level
    }

    /// Returns true if the settings and the feature level promise as much for `acks=1` as for `acks=all`.
    pub fn serves_acks_one_as_all(&self) -> bool {
        self.config.acks_one_waits_for_isr && self.image.has_safe_defaults()
    }

    /// Returns this broker's place in the cluster.
    pub fn status(&self) -> monitoring::Status {
        let me = self.config.broker;
        let is_failed_leader = |partition: &&Partition| {
            let placed = self.image.partition(partition.topic_id, partition.number);
            !partition.is_suspended() && placed.is_some_and(|placed| placed.leader == Some(me))
        };
        let (table, tiering) = (self.broker.replicas.table(), self.broker.replicas.tiering());
        monitoring::Status {
            failed_leaders: self.offline().filter(is_failed_leader).count(),
            is_controller: matches!(self.quorum, QuorumRole::Active { .. }),
            is_fenced: self.config.is_broker && !self.image.is_alive(self.config.broker),
            is_session_expired: self.broker.replicas.leading().is_session_expired(),
            short_internal_topics: health::short_internal_topics(&self.image, &self.config).count(),
            lost_replicas: health::lost_replicas(&self.image, &self.broker.replicas).count(),
            lost_objects: Tiering::with_lost_objects(table, &self.image).count(),
            unreadable_objects: table.iter().filter_map(|it| it.read_failure()).count(),
            is_store_failing: tiering.is_store_failing(table),
            has_wrong_store: tiering.has_wrong_store(table, &self.image, &self.config),
            other_histories: tiering.other_histories().count(),
        }
    }

    /// Returns the bytes that the scrubber's pass has yet to read, and those of a whole pass, unless the scrubber is off.
    pub fn scrub_progress(&self) -> Option<(u64, u64)> {
        let replicas = &self.broker.replicas;
        (self.config.scrub_interval_ms > 0)
            .then(|| (replicas.unscrubbed_bytes(), replicas.table().stored_bytes()))
    }

    /// Counts this node's findings of each kind that a node can know, and the bytes of its quarantined directories. What the data directory
    /// shows is left out until the driver has listed it.
    pub fn finding_counts(&self) -> (Vec<(Kind, usize)>, Option<u64>) {
        let (evidence, replicas) = (&self.evidence, &self.broker.replicas);
        let findings = health::Findings {
            image: &self.image,
            config: &self.config,
            evidence,
            clocks: &self.clocks,
            members: &self.members,
            replicas,
        };
        let is_listed = evidence.has_listed_directory;
        let needs_listing = [Kind::RolledBack, Kind::UnrecoveredCopy, Kind::Quarantined];
        let kinds = (Kind::ALL.iter().copied()).filter(|kind| {
            kind.is_reported_by_brokers() && (is_listed || !needs_listing.contains(kind))
        });
        let bytes = is_listed.then(|| evidence.copies.iter().map(|copy| copy.bytes).sum());
        (
            kinds.map(|kind| (kind, findings.of(kind).len())).collect(),
            bytes,
        )
    }

    /// Returns true if the upload of a log is to take corrupt batches as they are, because no other replica can have intact ones.
    pub fn uploads_corrupt_batches(&self, log: LogId) -> bool {
        self.partition(log).is_some_and(|partition| {
            let placed = self.image.partition(partition.topic_id, partition.number);
            partition.is_corrupt() && placed.is_some_and(|placed| placed.replicas.len() == 1)
        })
    }

    /// Returns the defaults that decide durability and retention, which should be equal on all brokers. A controller-only node has none.
    pub fn defaults(&self) -> Vec<(&'static str, String)> {
        if !self.config.is_broker {
            return Vec::new();
        }
        health::defaults(&self.image, &self.config)
    }

    /// Counts the voters that this node, as the active controller, has not heard from lately. It is 0 on any other node.
    pub fn silent_voters(&self, now: Wall) -> usize {
        let max_ms = health::MAX_VOTER_SILENCE_MS.max(self.config.broker_session_timeout_ms.into());
        let is_silent = |member: &&QuorumMember| {
            let heard = self.broker.controller.last_heard(member.id);
            member.is_voter
                && member.id != self.config.broker
                && heard.is_none_or(|(_, at)| now.0 - at > max_ms)
        };
        match self.quorum {
            QuorumRole::Active { .. } => self.members.iter().filter(is_silent).count(),
            QuorumRole::Follows { .. } | QuorumRole::Leaderless => 0,
        }
    }

    /// Returns this broker's replica with this log.
    pub fn partition(&self, log: LogId) -> Option<&Partition> {
        self.broker.replicas.table().get(log)
    }

    /// Returns the settings of a topic that has a replica on this broker.
    pub fn topic_settings(&self, topic_id: crate::wire::Uuid) -> Option<&crate::replica::Settings> {
        self.broker.replicas.table().topic_settings(topic_id)
    }

    /// The metadata that this node has applied.
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// Returns true once the metadata has all changes from before the node's start.
    pub fn has_caught_up(&self) -> bool {
        self.has_caught_up
    }

    /// Returns true if the broker [had run elsewhere](Image::has_run_elsewhere) since it wrote its logs. Valid once it has registered.
    pub fn was_put_back(&self) -> bool {
        self.broker.session.is_put_back
    }

    /// Returns the ACLs, credentials and quotas, or `None` while they may be older than the node's start.
    pub fn security(&self) -> Option<&Security> {
        self.has_caught_up.then_some(&self.image.security)
    }

    /// Returns the voters and observers of the metadata quorum.
    pub fn members(&self) -> &[QuorumMember] {
        &self.members
    }

    /// This broker.
    pub(crate) fn broker_id(&self) -> BrokerId {
        self.config.broker
    }

    /// Who waits, and for what.
    pub(crate) fn park(&self) -> &Park {
        &self.park
    }

    /// Returns the requests that are to be answered later.
    pub(crate) fn parked(&self) -> impl Iterator<Item = ReqId> + '_ {
        self.park.requests()
    }

    /// Checks that no share fetch waits for a record or a read that it could have.
    pub(crate) fn check_share_fetches(&self) -> Result<(), String> {
        (self.broker.shares).check_fetches(&self.park, self.broker.replicas.table(), self.limit_cap)
    }

    pub(crate) fn shares(&self) -> &crate::share::Shares {
        &self.broker.shares
    }

    pub(crate) fn fetch_sessions(&self) -> &FetchSessions {
        &self.fetch_sessions
    }

    pub(crate) fn static_config(&self) -> &Config {
        &self.config
    }

    pub(crate) fn reader(&self) -> &Reader {
        &self.reader
    }

    /// The replicas on this node.
    pub(crate) fn replicas(&self) -> &Replicas {
        &self.broker.replicas
    }

    /// A broker that lives, and that this broker as the active controller would not miss if it died: there is none.
    pub(crate) fn unwatched(&self) -> Option<BrokerId> {
        let is_controller = matches!(self.quorum, QuorumRole::Active { .. });
        let others = self.image.alive().map(|(id, _)| id);
        let mut others = others
            .filter(|id| is_controller && !(self.config.is_broker && *id == self.config.broker));
        others.find(|id| !self.timers.is_armed(&TimerId::BrokerSession(*id)))
    }
}

/// Returns at most `max` partitions of the share groups that a node coordinates, from the one behind `after` on.
pub fn share_offsets(
    node: &Node,
    now: Wall,
    after: Option<&ShareSeen>,
    max: usize,
) -> Vec<ShareSeen> {
    let (image, replicas) = (node.image(), node.replicas().table());
    let first = after.map_or(LogId(0), |after| after.at.coordinator);
    let groups = node
        .coordinators()
        .filter(|one| one.has_read() && one.log >= first)
        .flat_map(|one| {
            let after = after.filter(|after| after.at.coordinator == one.log);
            let from = after.map_or(Bound::Unbounded, |after| Bound::Included(&after.at.group));
            one.state
                .share_groups
                .range::<Str, _>((from, Bound::Unbounded))
                .map(move |(name, group)| (one.log, name, group))
        });
    let partitions = groups.flat_map(|(log, name, group)| {
        let after = after.filter(|after| after.at.group == *name);
        let from = after.map_or(Bound::Unbounded, |after| {
            Bound::Excluded((after.topic_id, after.at.number))
        });
        group.partitions.range((from, Bound::Unbounded)).filter_map(
            move |(&(topic_id, number), stored)| {
                let progress =
                    Some(stored.progress()).filter(|progress| progress.start_offset >= 0)?;
                let at = offset_seen(
                    image,
                    replicas,
                    (log, name),
                    (image.names.get(&topic_id)?, topic_id, number),
                    progress.start_offset,
                );
                Some(ShareSeen {
                    at,
                    progress,
                    is_paused: group.is_paused_in(
                        image.topic_by_id(topic_id)?.1,
                        image,
                        &node.config,
                        now,
                    ),
                    topic_id,
                })
            },
        )
    });
    partitions.take(max).collect()
}

/// Returns the partitions that groups subscribe to without a committed offset, as if that were 0, and the `after` for the next call.
///
/// It stops after the group with which it has looked at `effort` groups and partitions, and returns at most `max` partitions.
pub fn uncommitted(
    node: &Node,
    after: Option<&(LogId, Str)>,
    mut effort: usize,
    max: usize,
) -> (Vec<OffsetSeen>, Option<(LogId, Str)>) {
    let (image, replicas, mut found) = (node.image(), node.replicas().table(), Vec::new());
    let first = after.map_or(LogId(0), |after| after.0);
    for one in node
        .coordinators()
        .filter(|one| one.has_read() && one.log >= first)
    {
        let mut previous = after
            .filter(|after| after.0 == one.log)
            .map(|after| &after.1);
        while let Some((group, topics)) = one.state.next_subscription(previous) {
            let offsets = one.state.offsets.get(group);
            for name in &topics {
                let Some(topic) = image.topics.get(name) else {
                    continue;
                };
                let is_missing = |number: &i32| {
                    let committed =
                        offsets.and_then(|offsets| offsets.get(&(name.clone(), *number)));
                    committed.is_none_or(|committed| !committed.is_position(image))
                };
                let numbers = (0..topic.partitions.len() as i32).filter(is_missing);
                for number in numbers.take(max - found.len()) {
                    let partition = (name, topic.id, number);
                    found.push(offset_seen(image, replicas, (one.log, group), partition, 0));
                }
                effort = effort.saturating_sub(topic.partitions.len());
            }
            if effort <= 1 {
                return (found, Some((one.log, group.clone())));
            }
            (effort, previous) = (effort - 1, Some(group));
        }
    }
    (found, None)
}

/// Returns a group's first unread offset and an estimate of that record's timestamp, if the record is in the object store and not in a log
/// on this broker.
pub fn unread_remote(node: &Node, at: &OffsetSeen) -> Option<(Offset, Option<i64>)> {
    let remote = node
        .image()
        .remote_log(node.image().topics.get(&at.topic)?.id, at.number)?;
    let first = at.committed.max(remote.start());
    let local = at.replica.and_then(|(log, _)| node.partition(log)?.log());
    (first < remote.end() && local.is_none_or(|log| first < log.start()))
        .then(|| (first, remote.estimate_timestamp(first)))
}
