//! Tells members which `application.server` has the state of which partitions, for interactive queries.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::group::{StreamsGroup, Task};
use super::layout::Layout;
use super::topology::{Topology, inputs};
use crate::coordinator::Effects;
use crate::wire::Str;
use crate::wire::generated::streams_group_heartbeat_response::{
    Endpoint, EndpointToPartitions, TopicPartition,
};

impl StreamsGroup {
    /// Returns the number that identifies the current result of [`Self::partitions_by_endpoint`].
    ///
    /// It is an offset of the coordinator's log. A counter would start again after a failover, and a member with an outdated map
    /// could then have the current number.
    pub(super) fn endpoint_epoch(&mut self, fx: &Effects) -> i32 {
        let end = (fx.end as usize).wrapping_add(fx.records.len());
        let epoch = &mut self.transient.endpoint_epoch;
        *epoch.get_or_insert(end as i32 & i32::MAX)
    }

    /// Returns one row for each endpoint, with the input partitions of the tasks of all its threads.
    pub(super) fn partitions_by_endpoint(
        &self,
        topology: &Topology,
        layout: &Layout,
    ) -> Vec<EndpointToPartitions> {
        let mut by_endpoint: BTreeMap<&(Str, u16), [Vec<&Task>; 2]> = BTreeMap::new();
        for (id, member) in &self.stored.members {
            if let Some(endpoint) = &member.endpoint {
                let [active, standby] = by_endpoint.entry(endpoint).or_default();
                let held = &self.assignment(id).assigned;
                active.extend(held.active.keys());
                standby.extend(&held.standby);
            }
        }
        let rows = by_endpoint.into_iter();
        let rows = rows.map(|((host, port), [active, standby])| EndpointToPartitions {
            user_endpoint: Endpoint {
                host: host.clone(),
                port: *port,
            },
            active_partitions: partitions(active, topology, layout),
            standby_partitions: partitions(standby, topology, layout),
        });
        rows.collect()
    }
}

fn partitions(mut tasks: Vec<&Task>, topology: &Topology, layout: &Layout) -> Vec<TopicPartition> {
    tasks.sort_unstable();
    let mut rows = Vec::new();
    for tasks in tasks.chunk_by(|a, b| a.0 == b.0) {
        let subtopology = topology.subtopology(&tasks[0].0);
        for topic in subtopology.into_iter().flat_map(inputs) {
            // A topic can have fewer partitions than its subtopology has tasks.
            let count = layout.counts.get(topic).copied().unwrap_or(0);
            let numbers = tasks.iter().map(|(_, number)| *number);
            let partitions = Vec::from_iter(numbers.take_while(|number| *number < count));
            if !partitions.is_empty() {
                let topic = topic.clone();
                rows.push(TopicPartition { topic, partitions });
            }
        }
    }
    rows
}
