//! Leaders ask the controller for other in-sync sets: one request is under way at a time, with all that is wanted.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use super::replicas::Replicas;
use crate::api::Control;
use crate::calls::Call;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LogId};
use crate::mutant::{self, Mutant};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::alter_partition_request::{BrokerState, PartitionData, TopicData};
use crate::wire::generated::{AlterPartitionRequest, AlterPartitionResponse};

/// How long a leader waits before it asks again, when an answer was lost.
const BACKOFF: Duration = Duration::from_millis(100);

impl Replicas {
    /// The leader of `log` has a wish: the controller is asked once this turn is over.
    pub(super) fn wish(&mut self, turn: &mut Turn<'_>, log: LogId) {
        self.wishes.insert(log);
        turn.arm(TimerId::InSync, Duration::ZERO);
    }

    /// Asks the controller for all in-sync sets that are wanted.
    pub(crate) fn ask_for_wishes(&mut self, turn: &mut Turn<'_>) {
        if turn.calls.any(|call| matches!(call, Call::InSync(_))) {
            // The answer arms the timer again.
            return;
        }
        let mut topics: BTreeMap<Uuid, Vec<PartitionData>> = BTreeMap::new();
        let mut asked = Vec::new();
        for log in core::mem::take(&mut self.wishes) {
            if let Some((topic, row)) = self.ask_for(turn, log) {
                topics.entry(topic).or_default().push(row);
                asked.push(log);
            }
        }
        if asked.is_empty() {
            return;
        }
        let topics = topics.into_iter().map(|(topic_id, partitions)| TopicData {
            topic_id,
            partitions,
            ..TopicData::default()
        });
        let request = AlterPartitionRequest {
            broker_id: turn.me().0,
            broker_epoch: turn.own_epoch(),
            topics: topics.collect(),
            ..AlterPartitionRequest::default()
        };
        let call = Call::InSync(asked.clone());
        if !turn.ask_controller(call, 3, Control::AlterPartition(request)) {
            self.on_wishes_lost(turn, &asked);
        }
    }

    /// What the leader of `log` wants, which counts as asked for from now on.
    fn ask_for(&mut self, turn: &Turn<'_>, log: LogId) -> Option<(Uuid, PartitionData)> {
        let partition = self.partitions.get_mut(log.index())?.as_mut()?;
        let (topic, number) = (partition.topic_id, partition.number);
        let leader = partition.leader_mut()?;
        let member = |&id: &BrokerId| BrokerState {
            broker_id: id.0,
            broker_epoch: turn.image.broker_epoch(id).unwrap_or(-1),
            ..BrokerState::default()
        };
        let wanted = leader.in_sync.ask()?.iter().map(member).collect();
        let row = PartitionData {
            partition_index: number,
            leader_epoch: leader.epoch,
            new_isr_with_epochs: wanted,
            partition_epoch: leader.in_sync.partition_epoch,
            ..PartitionData::default()
        };
        Some((topic, row))
    }

    /// Nobody can tell what became of a request.
    pub(crate) fn on_wishes_lost(&mut self, turn: &mut Turn<'_>, asked: &[LogId]) {
        if mutant::is(Mutant::LostInSyncForgotten) {
            return;
        }
        for &log in asked {
            self.ask_again_if(log, |leader| leader.in_sync.on_lost());
        }
        turn.arm(TimerId::InSync, BACKOFF);
    }

    /// The controller answered. What it granted shows in the metadata; what it refused is asked for again when there
    /// is reason to.
    pub(crate) fn on_wishes(
        &mut self,
        turn: &mut Turn<'_>,
        asked: &[LogId],
        answer: &AlterPartitionResponse,
    ) {
        if answer.error_code != ErrorCode::None.code() {
            return self.on_wishes_lost(turn, asked);
        }
        let rows = answer.topics.iter().flat_map(|topic| {
            let refused = topic.partitions.iter().filter(|row| row.error_code != 0);
            refused.map(|row| (topic.topic_id, row.partition_index))
        });
        let mut again = false;
        for (topic, number) in rows {
            if let Ok(log) = self.local(turn.image, topic, number) {
                again |= self.ask_again_if(log, |leader| leader.in_sync.on_refused());
            }
        }
        if again {
            turn.arm(TimerId::InSync, BACKOFF);
        } else if !self.wishes.is_empty() {
            turn.arm(TimerId::InSync, Duration::ZERO);
        }
    }

    fn ask_again_if(&mut self, log: LogId, is_wanted: impl Fn(&mut super::Leader) -> bool) -> bool {
        let partition = self.partitions.get_mut(log.index());
        let partition = partition.and_then(Option::as_mut);
        let leader = partition.and_then(|partition| partition.leader_mut());
        let again = leader.is_some_and(is_wanted);
        if again {
            self.wishes.insert(log);
        }
        again
    }
}
