//! Sends the ISR changes of this broker's leaders to the controller (KIP-497).
//!
//! At most one AlterPartition request is in flight, and it carries all changes that were pending when it was sent. Each
//! leader keeps the ISR that it proposes in its [`InSync`].

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::Leading;
use super::isr_state::InSync;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LogId};
use crate::mutant;
use crate::probe;
use crate::protocol::Control;
use crate::replica::table::ReplicaTable;
use crate::time::TimerId;
use crate::turn::{Call, Turn};
use crate::wire::Uuid;
use crate::wire::generated::alter_partition_request::{BrokerState, PartitionData, TopicData};
use crate::wire::generated::{AlterPartitionRequest, AlterPartitionResponse};

/// How long the broker waits before it retries a lost or rejected request.
const BACKOFF: Duration = Duration::from_millis(100);

/// The ISR changes that wait to be sent.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct IsrChanges {
    /// The logs whose leaders have an unsent change.
    unsent: BTreeSet<LogId>,
}

impl IsrChanges {
    /// Queues the ISR change that the leader of `log` proposes. It is sent after this turn.
    pub(super) fn submit(&mut self, turn: &mut Turn<'_>, log: LogId) {
        self.unsent.insert(log);
        turn.arm(TimerId::InSync, Duration::ZERO);
    }

    /// Sends all queued changes, unless a request is in flight.
    fn send(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable) {
        if turn.calls.any(|call| matches!(call, Call::InSync(_))) {
            // The response arms the timer again.
            return;
        }
        let mut topics: BTreeMap<Uuid, Vec<PartitionData>> = BTreeMap::new();
        let mut sent = Vec::new();
        for log in core::mem::take(&mut self.unsent) {
            if let Some((topic, row)) = take_proposal(turn, table, log) {
                topics.entry(topic).or_default().push(row);
                sent.push(log);
            }
        }
        if sent.is_empty() {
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
        let call = Call::InSync(sent.clone());
        if !turn.ask_controller(call, 3, Control::AlterPartition(request)) {
            self.on_lost(turn, table, &sent);
        }
    }

    /// Retries the changes of a request whose outcome is unknown.
    fn on_lost(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable, sent: &[LogId]) {
        probe!(IsrChangeLost);
        mutant!(LostInSyncForgotten => return);
        for &log in sent {
            self.requeue_if(table, log, InSync::on_lost);
        }
        turn.arm(TimerId::InSync, BACKOFF);
    }

    /// Tells the leaders whose changes the controller `rejected`, and schedules the next request. An accepted change takes
    /// effect when it appears in the metadata.
    fn on_response(&mut self, turn: &mut Turn<'_>, table: &mut ReplicaTable, rejected: &[LogId]) {
        let mut is_retry = false;
        for &log in rejected {
            is_retry |= self.requeue_if(table, log, InSync::on_refused);
        }
        if is_retry {
            probe!(IsrChangeRejected);
            turn.arm(TimerId::InSync, BACKOFF);
        } else if !self.unsent.is_empty() {
            turn.arm(TimerId::InSync, Duration::ZERO);
        }
    }

    /// Queues `log` again if this broker still leads it and `update` returns true. Returns true if it did.
    fn requeue_if(
        &mut self,
        table: &mut ReplicaTable,
        log: LogId,
        update: fn(&mut InSync) -> bool,
    ) -> bool {
        let leader = table
            .get_mut(log)
            .and_then(|partition| partition.leader_mut());
        let is_pending = leader.is_some_and(|leader| update(&mut leader.in_sync));
        if is_pending {
            self.unsent.insert(log);
        }
        is_pending
    }
}

/// Returns the ISR that the leader of `log` proposes, and marks the proposal as in flight.
fn take_proposal(
    turn: &Turn<'_>,
    table: &mut ReplicaTable,
    log: LogId,
) -> Option<(Uuid, PartitionData)> {
    let partition = table.get_mut(log)?;
    let (topic, number) = (partition.topic_id, partition.number);
    let leader = partition.leader_mut()?;
    let member = |&id: &BrokerId| BrokerState {
        broker_id: id.0,
        broker_epoch: turn.image.broker_epoch(id).unwrap_or(-1),
        ..BrokerState::default()
    };
    let proposed = leader.in_sync.ask()?.iter().map(member).collect();
    let row = PartitionData {
        partition_index: number,
        leader_epoch: leader.epoch,
        new_isr_with_epochs: proposed,
        partition_epoch: leader.in_sync.partition_epoch,
        ..PartitionData::default()
    };
    Some((topic, row))
}

impl Leading {
    /// Sends the queued ISR changes.
    pub(in crate::replica) fn send_alter_partition(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
    ) {
        self.isr_changes.send(turn, table);
    }

    /// Handles the response to the AlterPartition request for the logs in `sent`. It is `None` if the outcome is unknown.
    pub(in crate::replica) fn on_alter_partition(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        sent: &[LogId],
        response: Option<&AlterPartitionResponse>,
    ) {
        let Some(response) = response.filter(|body| body.error_code == ErrorCode::None.code())
        else {
            return self.isr_changes.on_lost(turn, table, sent);
        };
        let rows = response.topics.iter().flat_map(|topic| {
            let rejected = topic.partitions.iter().filter(|row| row.error_code != 0);
            rejected.map(|row| (topic.topic_id, row.partition_index))
        });
        let rejected = Vec::from_iter(rows.filter_map(|(topic, number)| table.find(topic, number)));
        self.isr_changes.on_response(turn, table, &rejected);
    }
}
