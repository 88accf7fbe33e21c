//! The offsets of many topics or groups in few requests, for tools that watch a whole cluster.

use std::collections::BTreeMap;

use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_core::wire::generated::offset_fetch_response::OffsetFetchResponseGroup;
use highwater_core::wire::generated::{ListOffsetsRequest, OffsetFetchRequest};

use crate::client::{Client, Whom};
use crate::commit::Committed;
use crate::error::Error;
use crate::offsets::{self, When};
use crate::routing::Route;
use crate::topics::Topic;

/// The first version of OffsetFetch that takes several groups (KIP-709).
const BATCHED_OFFSET_FETCH: i16 = 8;

/// The `timestamp` of ListOffsets that selects the record with the highest timestamp, and its first version (KIP-734).
const MAX_TIMESTAMP: i64 = -3;
const MAX_TIMESTAMP_VERSION: i16 = 7;

const GROUPS_PER_REQUEST: usize = 500;

impl Client {
    /// Returns the offset of `when` in each partition of `topics` that `broker` leads. A partition with an error is left out.
    ///
    /// # Errors
    /// If the broker does not respond.
    pub async fn offsets_on_broker(
        &mut self,
        broker: i32,
        topics: &[Topic],
        when: When,
    ) -> Result<Committed, Error> {
        let mut request = ListOffsetsRequest {
            topics: Vec::new(),
            ..offsets::request("", &[], when)
        };
        for topic in topics {
            let led = topic
                .partitions
                .iter()
                .filter(|one| one.leader_id == broker);
            let led = Vec::from_iter(led.map(|one| one.partition_index));
            if let (Some(name), false) = (&topic.name, led.is_empty()) {
                let one = offsets::request(name, &led, when);
                request.topics.extend(one.topics);
            }
        }
        if request.topics.is_empty() {
            return Ok(Committed::new());
        }
        let response = self.once(Whom::Broker(broker), &request).await?;
        let topics = response.topics.into_iter().map(|topic| {
            let known = topic.partitions.iter().filter(|one| one.error_code == 0);
            let offsets = known.map(|one| (one.partition_index, one.offset));
            (topic.name.to_string(), offsets.collect())
        });
        Ok(topics.collect())
    }

    /// Returns the highest timestamp in each of these partitions. It leaves out those whose leader does not report one.
    #[doc(hidden)]
    pub async fn max_timestamps(&mut self, topic: &str, partitions: &[i32]) -> BTreeMap<i32, i64> {
        let mut found = BTreeMap::new();
        for (address, led) in self.by_leader(topic, partitions).await.0 {
            let is_supported = self.reach(&address).await.is_ok()
                && self.links[&address].supports::<ListOffsetsRequest>(MAX_TIMESTAMP_VERSION);
            let request = offsets::request(topic, &led, When::At(MAX_TIMESTAMP));
            if is_supported
                && let Ok(pending) = self.send(&address, &request).await
                && let Ok(response) = self.answer(&address, pending, self.patience).await
            {
                let rows = response.topics.iter().flat_map(|topic| &topic.partitions);
                let known = rows.filter(|row| row.error_code == 0 && row.timestamp >= 0);
                found.extend(known.map(|row| (row.partition_index, row.timestamp)));
            }
        }
        found
    }

    /// Returns the committed offsets of groups that `broker` coordinates, by group. A group with an error is left out.
    ///
    /// # Errors
    /// If the broker does not respond.
    pub async fn committed_on_broker(
        &mut self,
        broker: i32,
        groups: &[&str],
    ) -> Result<BTreeMap<String, Committed>, Error> {
        self.committed_with_rows(broker, groups, |_| ()).await
    }

    /// As [`Self::committed_on_broker`], and passes each group's part of a batched response to `on_group`.
    #[doc(hidden)]
    pub async fn committed_with_rows(
        &mut self,
        broker: i32,
        groups: &[&str],
        mut on_group: impl FnMut(&OffsetFetchResponseGroup),
    ) -> Result<BTreeMap<String, Committed>, Error> {
        let address = self.find(Route::To(Whom::Broker(broker))).await?;
        self.reach(&address).await?;
        let link = self.links.get(&address);
        let mut found = BTreeMap::new();
        if !link.is_some_and(|link| link.supports::<OffsetFetchRequest>(BATCHED_OFFSET_FETCH)) {
            for group in groups {
                match self.committed(group).await {
                    Ok(offsets) => drop(found.insert((*group).to_owned(), offsets)),
                    Err(Error::Refused { .. }) => {}
                    Err(error) => return Err(error),
                }
            }
            return Ok(found);
        }
        for groups in groups.chunks(GROUPS_PER_REQUEST) {
            let groups = groups.iter().map(|group| OffsetFetchRequestGroup {
                group_id: (*group).into(),
                topics: None,
                ..OffsetFetchRequestGroup::default()
            });
            let request = OffsetFetchRequest {
                groups: groups.collect(),
                ..OffsetFetchRequest::default()
            };
            let version = Some(BATCHED_OFFSET_FETCH);
            let pending = self.send_in(&address, &request, version).await?;
            let response = self.answer(&address, pending, self.patience).await?;
            for group in response.groups.iter().filter(|one| one.error_code == 0) {
                on_group(group);
                found.insert(group.group_id.to_string(), committed(group));
            }
        }
        Ok(found)
    }
}

fn committed(group: &OffsetFetchResponseGroup) -> Committed {
    let topics = group.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter();
        let set = partitions.filter(|one| one.error_code == 0 && one.committed_offset >= 0);
        let offsets = set.map(|one| (one.partition_index, one.committed_offset));
        (topic.name.to_string(), offsets.collect())
    });
    topics.collect()
}
