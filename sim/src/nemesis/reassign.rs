//! Moves partitions. The replication factor stays the same, because the checks of durability and recovery depend on it.

use std::time::Duration;

use highwater_core::wire::generated::AlterPartitionReassignmentsRequest;
use highwater_core::wire::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use highwater_io_sim::clock;

use super::Nemesis;
use crate::world::OFFSETS;
use crate::{draw, rest, timeline};

impl Nemesis<'_> {
    /// Sends a few requests for one partition, and does not wait for the moves: the next faults hit them.
    pub(super) async fn reassign(&self) {
        let drawn = self.world.draw_topic();
        let (topic, partitions, factor) = match draw::below(8) {
            0 => (
                OFFSETS.into(),
                self.plan.offsets_partitions,
                self.plan.offsets_replication_factor,
            ),
            1 => (
                "__transaction_state".into(),
                self.plan.transactions_partitions,
                self.plan.offsets_replication_factor,
            ),
            _ => (
                drawn.name.clone(),
                drawn.partition_count(),
                self.plan.replication_factor,
            ),
        };
        let partition_index = draw::below(partitions as u64) as i32;
        for _ in 0..draw::within(1..4) {
            let (topic, mut brokers) =
                (topic.clone(), Vec::from_iter(1..=self.plan.brokers as i32));
            let pick = |_| brokers.swap_remove(draw::below(brokers.len() as u64) as usize);
            let replicas = draw::percent(85).then(|| (0..factor).map(pick).collect());
            let partitions = vec![ReassignablePartition {
                partition_index,
                replicas: replicas.clone(),
            }];
            let request = AlterPartitionReassignmentsRequest {
                topics: vec![ReassignableTopic {
                    name: topic.clone(),
                    partitions,
                }],
                timeout_ms: 1_000,
                ..AlterPartitionReassignmentsRequest::default()
            };
            let mut client = rest::client(
                &self.world,
                "administrator".to_owned(),
                &self.all(),
                Duration::from_secs(1),
            );
            let sent = self.asker().spawn(async move {
                let response = client.call(&request).await;
                let codes = response.map(|response| {
                    (
                        response.error_code,
                        response.responses[0].partitions[0].error_code,
                    )
                });
                timeline::note(format_args!(
                    "reassign {topic}-{partition_index} to {replicas:?}: {codes:?}"
                ));
            });
            sent.await.expect("no fault hits a client's machine");
            clock::sleep(draw::ms(1..draw::pick(&[20, 300, 1_500]))).await;
        }
    }
}
