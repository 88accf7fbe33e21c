//! Asks all coordinators for a listing. A broker lists only what it coordinates at that moment, so the coordinators must be the same
//! before and after.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::ErrorCode;
use highwater_core::coordinator::TRANSACTIONS_TOPIC;
use highwater_core::wire::generated::FindCoordinatorRequest;
use highwater_core::wire::{Request, Str};

use super::cluster::{Cluster, Edge};
use super::error::{Error, Result, check};
use super::groups::BATCHED_FIND_COORDINATOR;

/// Returns names with 248 consecutive Java hash codes. They reach every partition of an internal topic that has no more than that.
fn probe_keys() -> Vec<Str> {
    let key = |number: u8| {
        let [high, low] = [number / 31, number % 31].map(|digit| char::from(b'A' + digit));
        format!("highwater-probe-{high}{low}").into()
    };
    (0..248).map(key).collect()
}

impl Cluster {
    /// Sends a listing request to every coordinator of an internal topic.
    pub(super) async fn ask_coordinators<R: Request>(
        &mut self,
        topic: Str,
        request: &R,
        is_empty: fn(&R::Response) -> bool,
    ) -> Result<Vec<R::Response>> {
        let places = self.places(std::slice::from_ref(&topic));
        if places.is_empty() {
            return self.ask_unlisted(topic, request, is_empty).await;
        }
        // Each leader confirms its epochs.
        self.offsets(&places, Edge::HighWatermark).await?;
        let leaders = places
            .iter()
            .filter_map(|place| Some(self.leader(place)?.broker));
        let leaders = leaders.collect();
        let responses = self.ask_each(&leaders, request).await?;
        self.offsets(&places, Edge::HighWatermark).await?;
        Ok(responses)
    }

    /// Asks every broker, because the topic may exist although Metadata lacks it: managed services and ACLs hide it.
    async fn ask_unlisted<R: Request>(
        &mut self,
        topic: Str,
        request: &R,
        is_empty: fn(&R::Response) -> bool,
    ) -> Result<Vec<R::Response>> {
        let unlisted = [
            ErrorCode::UnknownTopicOrPartition,
            ErrorCode::TopicAuthorizationFailed,
        ]
        .map(ErrorCode::code);
        let rows = self.describe_everywhere(topic.clone()).await?;
        if rows.iter().any(|row| !unlisted.contains(&row.error_code)) {
            return Err(Error::retriable(format!(
                "{} is creating {topic}",
                self.role
            )));
        }
        let mut brokers = BTreeSet::from_iter(self.client.brokers.keys().copied());
        let responses = self.ask_each(&brokers, request).await?;
        // FindCoordinator would create the topic in a cluster that has never needed it.
        if responses.iter().all(is_empty) {
            return Ok(responses);
        }
        let coordinators = self.probe_coordinators(&topic).await?;
        brokers.extend(coordinators.values());
        let responses = self.ask_each(&brokers, request).await?;
        match self.probe_coordinators(&topic).await? == coordinators {
            true => Ok(responses),
            false => Err(Error::retriable(format!(
                "a coordinator of {} has moved",
                self.role
            ))),
        }
    }

    async fn ask_each<R: Request>(
        &mut self,
        brokers: &BTreeSet<i32>,
        request: &R,
    ) -> Result<Vec<R::Response>> {
        let mut responses = Vec::new();
        for broker in brokers {
            responses.push(self.call(Some(*broker), request, None).await?);
        }
        Ok(responses)
    }

    /// Fails unless each partition of a hidden internal topic has a coordinator.
    async fn probe_coordinators(&mut self, topic: &Str) -> Result<BTreeMap<Str, i32>> {
        let request = FindCoordinatorRequest {
            key_type: (*topic == TRANSACTIONS_TOPIC).into(),
            coordinator_keys: probe_keys(),
            ..Default::default()
        };
        let response = self
            .call(None, &request, Some(BATCHED_FIND_COORDINATOR))
            .await?;
        let rows = response.coordinators.into_iter().map(|row| {
            check(row.error_code, None, || {
                format!(
                    "{} hides {topic}, and does not confirm the coordinator of {}",
                    self.role, row.key
                )
            })?;
            Ok((row.key, row.node_id))
        });
        rows.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_probe_keys_reach_every_partition() {
        let hash = |key: &Str| {
            key.bytes().fold(0i32, |hash, byte| {
                hash.wrapping_mul(31).wrapping_add(byte.into())
            })
        };
        for count in [1, 50, 248] {
            let reached = BTreeSet::from_iter(
                probe_keys()
                    .iter()
                    .map(|key| hash(key).unsigned_abs() % count),
            );
            assert_eq!(reached.len(), count as usize);
        }
    }
}
