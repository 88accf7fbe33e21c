//! Consumers that fetch from a follower in their rack (KIP-392).

use super::check_epoch;
use crate::config::Config;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Offset};
use crate::image::Image;
use crate::replica::{Partition, Replicas, divergence};
use crate::wire::generated::fetch_request::FetchPartition;

/// A consumer that has named its rack.
#[derive(Clone, Copy)]
pub(super) struct RackConsumer<'a> {
    image: &'a Image,
    config: &'a Config,
    rack: &'a str,
    is_session_expired: bool,
}

impl<'a> RackConsumer<'a> {
    pub(super) fn new(
        image: &'a Image,
        config: &'a Config,
        replicas: &Replicas,
        rack: &'a str,
    ) -> Option<Self> {
        let is_session_expired = replicas.leading().is_session_expired();
        (!rack.is_empty()).then_some(Self {
            image,
            config,
            rack,
            is_session_expired,
        })
    }

    /// Returns the follower that should serve this consumer instead of the leader: the most advanced ISR member in its rack.
    pub(super) fn preferred_replica(
        self,
        partition: &Partition,
        offset: Offset,
    ) -> Option<BrokerId> {
        let (leader, _) = partition.leading()?;
        if !self.config.rack_aware_fetch || self.config.rack.as_deref() == Some(self.rack) {
            return None;
        }
        let is_in_rack = |id: &&BrokerId| {
            self.image
                .brokers
                .get(id)
                .is_some_and(|broker| !broker.fenced && broker.rack.as_deref() == Some(self.rack))
        };
        let followers = leader
            .in_sync
            .members
            .iter()
            .filter(is_in_rack)
            .filter_map(|id| Some((leader.progress(*id)?, *id)));
        let best = followers
            .filter(|(at, _)| (at.start..=at.written).contains(&offset))
            .max_by_key(|(at, _)| at.written);
        best.map(|(_, id)| id)
    }

    /// Checks that this broker may serve the consumer as a follower.
    ///
    /// Each error sends the consumer back to the leader, which alone can tell where its offset has diverged. An offset outside the log
    /// gets Kafka's error, because older Java clients leave a follower for no other.
    pub(super) fn check_follower(
        self,
        partition: &Partition,
        asked: &FetchPartition,
    ) -> Result<(), ErrorCode> {
        let (follower, log) = partition
            .following()
            .ok_or_else(|| partition.unavailable())?;
        check_epoch(asked.current_leader_epoch, follower.epoch)?;
        let placed = self.image.partition(partition.topic_id, partition.number);
        // An unverified follower serves too, because it stays so until the next produce, and the leader keeps redirecting to it.
        let is_current = placed.is_some_and(|placed| placed.isr.contains(&self.config.broker))
            && !self.is_session_expired;
        if !is_current || divergence(log, asked).is_some() {
            return Err(ErrorCode::NotLeaderOrFollower);
        }
        (log.start().max(partition.start())..=log.end())
            .contains(&asked.fetch_offset)
            .then_some(())
            .ok_or(ErrorCode::OffsetOutOfRange)
    }
}
