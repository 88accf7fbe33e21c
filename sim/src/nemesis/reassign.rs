//! Moves partitions. The replication factor stays the same, because the checks of durability and recovery depend on it.

use std::time::Duration;

use highwater_core::wire::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    AlterPartitionReassignmentsRequest, IncrementalAlterConfigsRequest,
};
use highwater_io_sim::clock;

use super::Nemesis;
use crate::client::Client;
use crate::library::{draw, timeline};
use crate::rest;
use crate::world::OFFSETS;

impl Nemesis<'_> {
    /// Sends a few requests for one partition, and does not wait for the moves: the next faults hit them.
    pub(super) async fn reassign(&self) {
        if draw::percent(40) {
            self.throttle().await;
        }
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
            let mut client = self.administrator();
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

    /// Sets the replication throttle of all leaders, of all new replicas, or of all replicas outside the ISR, for the rest of the seed.
    async fn throttle(&self) {
        let name = format!(
            "{}.replication.throttled.rate",
            draw::pick(&["leader", "follower", "catchup"])
        );
        let rate = draw::pick(&["200000", "2000000"]);
        timeline::note(format_args!("set {name}={rate}"));
        let config = AlterableConfig {
            name: name.into(),
            config_operation: 0,
            value: Some(rate.into()),
        };
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: 4,
                resource_name: "".into(),
                configs: vec![config],
            }],
            validate_only: false,
        };
        let mut client = self.administrator();
        let sent = self
            .asker()
            .spawn(async move { client.call(&request).await.is_ok() });
        sent.await.expect("no fault hits a client's machine");
    }

    fn administrator(&self) -> Client {
        rest::client(
            &self.world,
            "administrator".to_owned(),
            &self.all(),
            Duration::from_secs(1),
        )
    }
}
