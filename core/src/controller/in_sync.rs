//! AlterPartition (KIP-497, KIP-841, KIP-903): a leader asks for another in-sync set. Requests are checked against the
//! partition's epoch, so one that was overtaken by another change is void.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::elections::change;
use super::{Controller, Ruling};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::image::Image;
use crate::mutant;
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::alter_partition_request::PartitionData as Asked;
use crate::wire::generated::alter_partition_response::{PartitionData, TopicData};
use crate::wire::generated::{AlterPartitionRequest, AlterPartitionResponse};

impl Controller {
    pub(crate) fn alter_partition(
        &mut self,
        turn: &mut Turn<'_>,
        request: &AlterPartitionRequest,
    ) -> Ruling<AlterPartitionResponse> {
        let mut response = AlterPartitionResponse::default();
        let leader = BrokerId(request.broker_id);
        if let Err(code) = self.check_broker(turn.image, leader, request.broker_epoch) {
            response.error_code = code.code();
            return (response, None);
        }
        let (mut records, mut seen) = (Vec::new(), BTreeSet::new());
        for topic in &request.topics {
            let mut rows = Vec::with_capacity(topic.partitions.len());
            for asked in &topic.partitions {
                let mut row = PartitionData {
                    partition_index: asked.partition_index,
                    ..PartitionData::default()
                };
                match check_isr(self.planned(turn.image), leader, topic.topic_id, asked) {
                    // The first row may have completed a reassignment, which this check did not see.
                    Ok(_) if !seen.insert((topic.topic_id, asked.partition_index)) => {
                        row.error_code = ErrorCode::InvalidRequest.code()
                    }
                    Ok(isr) => {
                        row.leader_id = leader.0;
                        row.leader_epoch = asked.leader_epoch;
                        row.isr = isr.iter().map(|id| id.0).collect();
                        row.partition_epoch = asked.partition_epoch + 1;
                        let at = (topic.topic_id, asked.partition_index);
                        let image = self.planned(turn.image);
                        let completion = self.complete_reassignment((image, turn.config), at, &isr);
                        records.push(change(at.0, at.1, Some(isr), None));
                        records.extend(completion);
                    }
                    Err(code) => row.error_code = code.code(),
                }
                rows.push(row);
            }
            response.topics.push(TopicData {
                topic_id: topic.topic_id,
                partitions: rows,
                ..TopicData::default()
            });
        }
        (response, self.maybe_propose(turn, records))
    }
}

/// The in-sync set that is granted.
fn check_isr(
    image: &Image,
    leader: BrokerId,
    topic: Uuid,
    asked: &Asked,
) -> Result<Vec<BrokerId>, ErrorCode> {
    let partition = image
        .partition(topic, asked.partition_index)
        .ok_or(ErrorCode::UnknownTopicId)?;
    if partition.leader != Some(leader) || asked.leader_epoch != partition.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    let is_stale = asked.partition_epoch != partition.partition_epoch;
    mutant!(AnyPartitionEpoch => is_stale = false);
    if is_stale {
        return Err(ErrorCode::InvalidUpdateVersion);
    }
    let mut isr: Vec<BrokerId> = Vec::with_capacity(asked.new_isr_with_epochs.len());
    for member in &asked.new_isr_with_epochs {
        let id = BrokerId(member.broker_id);
        if !partition.replicas.contains(&id) || isr.contains(&id) {
            return Err(ErrorCode::InvalidRequest);
        }
        let fits = image.brokers.get(&id).is_some_and(|broker| {
            let same_run = member.broker_epoch == -1 || member.broker_epoch == broker.epoch;
            mutant!(AnyBrokerEpoch => same_run = true);
            let is_fenced = broker.fenced;
            mutant!(I05FencedInSync => is_fenced = false);
            !is_fenced && same_run
        });
        if !fits {
            return Err(ErrorCode::IneligibleReplica);
        }
        isr.push(id);
    }
    if !isr.contains(&leader) {
        return Err(ErrorCode::InvalidRequest);
    }
    Ok(isr)
}
