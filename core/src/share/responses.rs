//! Builds the responses to ShareFetch and ShareAcknowledge.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ReqId};
use crate::protocol::{FetchReply, Reply, Response, by_topic};
use crate::turn::Turn;
use crate::wire::generated::{
    ShareAcknowledgeResponse, ShareFetchResponse, share_acknowledge_response as ack,
    share_fetch_response as fetch,
};
use crate::wire::{Records, Str, Uuid};

/// The part of a response that is about one partition.
pub(super) struct ShareRow {
    pub(super) key: (Uuid, i32),
    pub(super) error: ErrorCode,
    pub(super) ack_error: ErrorCode,
    pub(super) records: Option<(Records, Vec<fetch::AcquiredRecords>)>,
}

/// Returns the response that rejects a whole ShareFetch, or a whole ShareAcknowledge.
pub(crate) fn share_refused(
    is_fetch: bool,
    code: ErrorCode,
    error_message: Option<Str>,
) -> Response {
    let error_code = code.code();
    if is_fetch {
        Response::ShareFetch(ShareFetchResponse {
            error_code,
            error_message,
            ..Default::default()
        })
    } else {
        Response::ShareAcknowledge(ShareAcknowledgeResponse {
            error_code,
            error_message,
            ..Default::default()
        })
    }
}

/// Finds the leaders that a response points to (KIP-951).
struct Leaders<'a, 't> {
    turn: &'a Turn<'t>,
    listener: u16,
    named: BTreeSet<BrokerId>,
}

impl Leaders<'_, '_> {
    /// Returns the id and the epoch of a row's leader if that is another broker, and otherwise -1 for both.
    fn of(&mut self, row: &ShareRow) -> (i32, i32) {
        let has_moved = [row.error, row.ack_error].contains(&ErrorCode::NotLeaderOrFollower);
        let placed = self
            .turn
            .image
            .partition(row.key.0, row.key.1)
            .filter(|_| has_moved);
        let Some((leader, epoch)) = placed
            .and_then(|placed| Some((placed.leader?, placed.leader_epoch)))
            .filter(|(leader, _)| *leader != self.turn.me())
        else {
            return (-1, -1);
        };
        self.named.insert(leader);
        (leader.0, epoch)
    }

    fn endpoints<T>(&self, endpoint: fn(i32, Str, i32, Option<Str>) -> T) -> Vec<T> {
        let known = self.named.iter().filter_map(|&id| {
            Some((
                id,
                self.turn.endpoint(id, self.listener)?,
                self.turn.image.brokers.get(&id)?,
            ))
        });
        known
            .map(|(id, at, broker)| {
                endpoint(id.0, at.host.clone(), at.port.into(), broker.rack.clone())
            })
            .collect()
    }
}

/// Answers a ShareFetch. `rows` are in the order of their keys, and their records refer to the plans of `reply`.
pub(super) fn reply_share_fetch(
    turn: &mut Turn<'_>,
    id: ReqId,
    listener: u16,
    lock_ms: i32,
    rows: Vec<ShareRow>,
    mut reply: FetchReply<ShareFetchResponse>,
) {
    let mut leaders = Leaders {
        turn,
        listener,
        named: BTreeSet::new(),
    };
    let rows = rows.into_iter().map(|row| {
        let (leader_id, leader_epoch) = leaders.of(&row);
        let (records, acquired_records) = row
            .records
            .unwrap_or((Records::Inline(Bytes::new()), Vec::new()));
        let data = fetch::PartitionData {
            partition_index: row.key.1,
            error_code: row.error.code(),
            acknowledge_error_code: row.ack_error.code(),
            current_leader: fetch::LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
            },
            records: Some(records),
            acquired_records,
            ..Default::default()
        };
        (row.key.0, data)
    });
    reply.response = ShareFetchResponse {
        acquisition_lock_timeout_ms: lock_ms,
        responses: by_topic(rows)
            .into_iter()
            .map(
                |(topic_id, partitions)| fetch::ShareFetchableTopicResponse {
                    topic_id,
                    partitions,
                },
            )
            .collect(),
        node_endpoints: leaders.endpoints(|node_id, host, port, rack| fetch::NodeEndpoint {
            node_id,
            host,
            port,
            rack,
        }),
        ..Default::default()
    };
    turn.push(Effect::Reply(id, Reply::ShareFetch(reply)));
}

/// Answers a ShareAcknowledge. `rows` are in the order of their keys.
pub(super) fn reply_share_acknowledge(
    turn: &mut Turn<'_>,
    id: ReqId,
    listener: u16,
    lock_ms: i32,
    rows: &[ShareRow],
) {
    let mut leaders = Leaders {
        turn,
        listener,
        named: BTreeSet::new(),
    };
    let rows = rows.iter().map(|row| {
        let (leader_id, leader_epoch) = leaders.of(row);
        let current_leader = ack::LeaderIdAndEpoch {
            leader_id,
            leader_epoch,
        };
        (
            row.key.0,
            ack::PartitionData {
                partition_index: row.key.1,
                error_code: row.ack_error.code(),
                error_message: None,
                current_leader,
            },
        )
    });
    let response = ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: lock_ms,
        responses: by_topic(rows)
            .into_iter()
            .map(
                |(topic_id, partitions)| ack::ShareAcknowledgeTopicResponse {
                    topic_id,
                    partitions,
                },
            )
            .collect(),
        node_endpoints: leaders.endpoints(|node_id, host, port, rack| ack::NodeEndpoint {
            node_id,
            host,
            port,
            rack,
        }),
        ..Default::default()
    };
    turn.reply(id, Response::ShareAcknowledge(response));
}
