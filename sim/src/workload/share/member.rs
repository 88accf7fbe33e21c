//! A member of the share group. It fetches from one of its partitions at a time, and acknowledges in a request of its own.

use std::collections::BTreeMap;

use highwater_core::ErrorCode;
use highwater_core::share::AckType;
use highwater_core::wire::generated::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use highwater_core::wire::generated::share_fetch_request::{
    FetchPartition, FetchTopic, ForgottenTopic,
};
use highwater_core::wire::generated::{
    ShareAcknowledgeRequest, ShareFetchRequest, ShareGroupHeartbeatRequest,
};
use highwater_core::wire::{Str, Uuid};
use highwater_io_sim::clock;

use super::history::Delivery;
use super::{GROUP, Shared};
use crate::client::Client;
use crate::plan::Feature;
use crate::topic::Scan;
use crate::{draw, events};

/// Acquired offsets, each with its record unless compaction has removed it.
type Acquired = Vec<(i64, Option<Delivery>)>;

struct Member<'a> {
    shared: &'a Shared,
    client: Client,
    id: Str,
    epoch: i32,
    assigned: Vec<i32>,
    /// By address: the session's next epoch, and its one partition.
    sessions: BTreeMap<String, (i32, i32)>,
}

/// Runs one process after another in a slot.
pub(crate) async fn run_slot(shared: Shared, slot: u64, client: Client) {
    for incarnation in 0.. {
        let id = format!("member-{slot}-{incarnation}").into();
        let mut member = Member {
            shared: &shared,
            client: client.sibling(),
            id,
            epoch: 0,
            assigned: Vec::new(),
            sessions: BTreeMap::new(),
        };
        let life = async {
            loop {
                member.heartbeat().await;
                let max_ms = if member.poll().await.is_some() {
                    30
                } else {
                    300
                };
                clock::sleep(draw::ms(1..max_ms)).await;
            }
        };
        let death = async {
            clock::sleep(draw::ms(1_000..8_000)).await;
            if shared.calm.is_told() {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            biased;
            () = shared.done.told() => return,
            () = life => {}
            () = death => {}
        }
    }
}

impl Member<'_> {
    fn misbehaves(&self, percent: u64) -> bool {
        !self.shared.calm.is_told() && draw::percent(percent)
    }

    async fn heartbeat(&mut self) {
        let request = ShareGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: self.id.clone(),
            member_epoch: self.epoch,
            rack_id: None,
            subscribed_topic_names: (self.epoch == 0).then(|| vec![self.client.topic.name.clone()]),
        };
        let response = self
            .client
            .call_with_latest_version(&self.client.coordinator(), &request)
            .await;
        match response.map(|response| (ErrorCode::from_code(response.error_code), response)) {
            Ok((Some(ErrorCode::None), response)) => {
                self.epoch = response.member_epoch;
                if let Some(assignment) = response.assignment {
                    self.assigned = assignment
                        .topic_partitions
                        .into_iter()
                        .flat_map(|topic| topic.partitions)
                        .collect();
                }
            }
            Ok((Some(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch), _)) => {
                self.epoch = 0
            }
            _ => _ = self.client.find_coordinator(&GROUP).await,
        }
    }

    /// Fetches once, and acknowledges the result. A session is opened again after any failure.
    async fn poll(&mut self) -> Option<()> {
        let partition = (!self.assigned.is_empty()).then(|| draw::pick(&self.assigned))?;
        let topic = self
            .client
            .describe(&self.client.topic.name.clone())
            .await
            .ok()??;
        let address = topic.leaders.get(partition as usize)?.clone()?;
        let (mut epoch, previous) = self.sessions.remove(&address).unwrap_or((0, partition));
        let deliveries = self
            .fetch(&address, epoch, (topic.id, partition), previous)
            .await?;
        epoch += 1;
        if !deliveries.is_empty() {
            let max_ms = if self.misbehaves(5) {
                2 * u64::from(self.shared.plan.lock_ms)
            } else {
                100
            };
            clock::sleep(draw::ms(0..max_ms)).await;
            self.acknowledge(&address, epoch, (topic.id, partition), &deliveries)
                .await?;
            epoch += 1;
        }
        self.sessions.insert(address, (epoch, partition));
        Some(())
    }

    async fn fetch(
        &mut self,
        address: &str,
        epoch: i32,
        (topic_id, partition): (Uuid, i32),
        previous: i32,
    ) -> Option<Acquired> {
        let request = ShareFetchRequest {
            group_id: Some(GROUP),
            member_id: Some(self.id.clone()),
            share_session_epoch: epoch,
            max_wait_ms: 200,
            min_bytes: 1,
            max_bytes: draw::pick(&[1, 1 << 20]),
            max_records: draw::pick(&[1, 4, 50]),
            share_acquire_mode: draw::pick(&[0, 1]),
            topics: vec![FetchTopic {
                topic_id,
                partitions: vec![FetchPartition {
                    partition_index: partition,
                    ..Default::default()
                }],
            }],
            forgotten_topics_data: Vec::from_iter((previous != partition).then(|| {
                ForgottenTopic {
                    topic_id,
                    partitions: vec![previous],
                }
            })),
            ..Default::default()
        };
        let requested = clock::mono();
        let mut response = self
            .client
            .call_with_latest_version(address, &request)
            .await
            .ok()?;
        let row = response.responses.pop()?.partitions.pop()?;
        let all = self
            .client
            .decode(row.records, 0, None, self.shared.plan.is_read_committed);
        self.client.world.note(format_args!(
            "{} acquires {:?} of partition {partition}, code {}",
            self.id, row.acquired_records, row.error_code
        ));
        let mut deliveries = Vec::new();
        for run in row.acquired_records.iter().filter(|_| row.error_code == 0) {
            let offsets = run.first_offset..run.last_offset + 1;
            let rows = Vec::from_iter(
                all.rows
                    .iter()
                    .copied()
                    .filter(|(at, _)| offsets.contains(at)),
            );
            for offset in offsets.clone() {
                let delivery = rows
                    .iter()
                    .find(|(at, _)| *at == offset)
                    .map(|&(_, record)| Delivery {
                        partition,
                        offset,
                        record,
                        requested,
                        received: clock::mono(),
                    });
                deliveries.push((
                    offset,
                    delivery.inspect(|delivery| {
                        self.shared
                            .history
                            .delivered(&self.client, &self.shared.plan, delivery)
                    }),
                ));
            }
            self.client.on_read(
                partition,
                Scan {
                    offsets,
                    rows,
                    ..all
                },
            );
        }
        Some(deliveries)
    }

    async fn acknowledge(
        &mut self,
        address: &str,
        epoch: i32,
        (topic_id, partition_index): (Uuid, i32),
        acquired: &Acquired,
    ) -> Option<()> {
        let choose = || {
            if self.misbehaves(35) {
                draw::pick(&[AckType::Release, AckType::Release, AckType::Reject])
            } else {
                AckType::Accept
            }
        };
        let mut acks = Vec::new();
        let batches = acquired.iter().map(|(offset, delivery)| {
            let kind = if delivery.is_some() {
                choose()
            } else {
                AckType::Gap
            };
            acks.extend(delivery.as_ref().map(|delivery| (delivery, kind)));
            AcknowledgementBatch {
                first_offset: *offset,
                last_offset: *offset,
                acknowledge_types: vec![kind as i8],
            }
        });
        let request = ShareAcknowledgeRequest {
            group_id: Some(GROUP),
            member_id: Some(self.id.clone()),
            share_session_epoch: epoch,
            is_renew_ack: false,
            topics: vec![AcknowledgeTopic {
                topic_id,
                partitions: vec![AcknowledgePartition {
                    partition_index,
                    acknowledgement_batches: batches.collect(),
                }],
            }],
        };
        let (history, sent) = (&self.shared.history, clock::mono());
        acks.iter()
            .for_each(|(delivery, kind)| history.acknowledging(delivery, *kind));
        let response = self
            .client
            .call_with_latest_version(address, &request)
            .await
            .ok()?;
        let code = response.responses.first()?.partitions.first()?.error_code;
        self.client.world.note(format_args!(
            "{} acknowledges {:?} with code {code}",
            self.id, request.topics[0].partitions
        ));
        for (delivery, kind) in acks.iter().filter(|_| code == 0) {
            events::effect(Feature::ShareGroups);
            history.acknowledged(&self.client.world, &self.shared.plan, delivery, *kind, sent);
        }
        Some(())
    }
}
