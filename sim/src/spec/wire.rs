//! Sends a request of the model as one of Kafka's, in a random version that has its meaning, and reduces the response to a [`Reply`].

use std::io;

use highwater_batches::Committed;
use highwater_core::ErrorCode;
use highwater_core::invariant::history::Value;
use highwater_core::records::build::Producer;
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, InitProducerIdRequest, JoinGroupRequest,
    OffsetCommitRequest, OffsetDeleteRequest, StreamsGroupHeartbeatRequest, TxnOffsetCommitRequest,
    consumer_group_heartbeat_request as consumer, fetch_response, join_group_request,
    offset_commit_request, offset_delete_request, streams_group_heartbeat_request as streams,
    sync_group_request, txn_offset_commit_request,
};
use highwater_core::wire::{self, Str, Uuid};

use super::model::{Facts, Protocol};
use super::request::{Batch, Fetched, GROUP, Isolation, Member, Records, Reply, Request, Set, has};
use super::{PARTITIONS, TOPIC};
use crate::client::Client;
use crate::client::groups::{Membership, Told};
use crate::client::transactions::Transactional;
use crate::library::draw;
use crate::workload::batches;

/// The time in which a classic member must join a rebalance, and then sync.
pub(super) const REBALANCE_MS: i32 = 150;

/// The time in which another member must revoke a partition. It is longer than any session.
const REVOCATION_MS: i32 = 300_000;

/// What an episode's requests need on the wire.
#[derive(Clone, Debug)]
pub(super) struct Envelope {
    /// The transactional id and the group.
    pub(super) name: Str,
    pub(super) facts: Facts,
    pub(super) topic_id: Uuid,
    pub(super) producer_id: i64,
    pub(super) timeout_ms: i32,
    pub(super) session_ms: i32,
    pub(super) record_bytes: u64,
}

fn reply(code: i16, success: Reply) -> Reply {
    match ErrorCode::from_code(code) {
        Some(ErrorCode::None) => success,
        code => Reply::Rejected(code.unwrap_or(ErrorCode::UnknownServerError)),
    }
}

fn convert<T>(told: Told<T>, success: impl FnOnce(T) -> Reply) -> io::Result<Reply> {
    Ok(told?.map_or_else(|code| reply(code, Reply::Done), success))
}

/// Returns the first error among a response's codes.
fn first_error(mut codes: impl Iterator<Item = i16>) -> Reply {
    reply(codes.find(|code| *code != 0).unwrap_or(0), Reply::Done)
}

fn version(min: u64, max: u64) -> i16 {
    draw::within(min..max + 1) as i16
}

impl Envelope {
    /// Sends a request to `address`, which is also the client's coordinator.
    pub(super) async fn send(
        &self,
        client: &mut Client,
        address: &str,
        request: &Request,
    ) -> io::Result<Reply> {
        let (name, done) = (&self.name, |()| Reply::Done);
        match *request {
            Request::Init(epoch) => {
                let request = InitProducerIdRequest {
                    transactional_id: Some(name.clone()),
                    transaction_timeout_ms: self.timeout_ms,
                    producer_id: epoch.map_or(-1, |_| self.producer_id),
                    producer_epoch: epoch.unwrap_or(-1),
                    ..Default::default()
                };
                let it = client.call_as(address, &request, version(3, 5)).await?;
                let producer = Reply::Producer(it.producer_id, it.producer_epoch);
                Ok(reply(it.error_code, producer))
            }
            Request::Add(epoch, GROUP) => {
                convert(client.add_offsets(&self.by(epoch), name).await, done)
            }
            Request::Add(epoch, partition) => {
                let (by, place) = (self.by(epoch), (&TOPIC, partition as i32));
                convert(client.add_only(&by, place).await, done)
            }
            Request::End(epoch, commits) => {
                let ended = client.end_transaction(&self.by(epoch), commits).await;
                convert(ended, |next| match self.facts.is_v2 {
                    true => Reply::Producer(next.id, next.epoch),
                    false => Reply::Done,
                })
            }
            Request::Produce(partition, batch) => {
                let by = batch.is_transactional.then(|| self.by(batch.epoch));
                let (place, bytes) = ((&TOPIC, partition as i32), self.encode(batch));
                let pending = client
                    .send_batch(by.as_ref(), place, address, bytes)
                    .await?;
                convert(client.batch_acked(address, pending).await, Reply::Offset)
            }
            Request::Fetch(partition, from, level) => {
                let limits = (draw::pick(&[0, 20, 150]), draw::pick(&[1, 1_000, 20_000]));
                let place = (&TOPIC, partition as i32);
                let row = client
                    .read(address, place, from, level as i8, limits)
                    .await?;
                decode(row, from, level).map_err(|what| {
                    client.world.violate("corrupt-batch", what.clone());
                    io::Error::other(what)
                })
            }
            Request::List(partition, time, level) => {
                let place = (&TOPIC, partition as i32);
                let row = client
                    .list_offset(address, place, time, level as i8)
                    .await?;
                Ok(reply(
                    row.error_code,
                    Reply::Found(row.offset, row.timestamp),
                ))
            }
            Request::DeleteRecords(partition, below) => {
                let deleted = client
                    .delete_below(address, &TOPIC, partition as i32, below)
                    .await;
                deleted.map(|(code, start)| reply(code, Reply::Offset(start)))
            }
            Request::Commit(partition, offset, ref member, epoch) => {
                (self.commit(client, (partition as i32, offset), member, epoch)).await
            }
            Request::FetchOffset(partition, is_stable) => {
                let place = (&TOPIC, partition as i32);
                convert(
                    client.fetch_offset(name, place, is_stable).await,
                    Reply::Offset,
                )
            }
            Request::DeleteOffset(partition) => {
                let row = offset_delete_request::OffsetDeleteRequestPartition {
                    partition_index: partition as i32,
                };
                let request = OffsetDeleteRequest {
                    group_id: name.clone(),
                    topics: vec![offset_delete_request::OffsetDeleteRequestTopic {
                        name: TOPIC,
                        partitions: vec![row],
                    }],
                };
                let it = client.call_at(address, &request).await?;
                let rows = it.topics.iter().flat_map(|topic| &topic.partitions);
                Ok(reply(
                    it.error_code,
                    first_error(rows.map(|row| row.error_code)),
                ))
            }
            Request::DeleteGroup => {
                let groups_names = vec![name.clone()];
                let it = (client.call_at(address, &DeleteGroupsRequest { groups_names })).await?;
                Ok(first_error(it.results.iter().map(|row| row.error_code)))
            }
            Request::Join(ref id) => self.join(client, address, id).await,
            Request::Sync(ref member) => {
                let row = sync_group_request::SyncGroupRequestAssignment {
                    member_id: member.0.clone(),
                    assignment: member.1.to_be_bytes().to_vec().into(),
                };
                let it = client
                    .call_at(address, &self.membership(member).sync(vec![row]))
                    .await?;
                let assigned = it.assignment[..].try_into().map_or(-1, i32::from_be_bytes);
                Ok(reply(it.error_code, Reply::Offset(assigned.into())))
            }
            Request::Heartbeat(ref member) => {
                convert(client.heartbeat(&self.membership(member)).await, done)
            }
            Request::Leave(ref id) => {
                let me = self.membership(&Member(id.clone(), -1));
                convert(client.leave_group(&me).await, done)
            }
            Request::Reconcile(ref member, owned) => self.reconcile(client, member, owned).await,
        }
    }

    fn by(&self, epoch: i16) -> Transactional {
        let (id, sequence) = (self.producer_id, 0);
        Transactional {
            id: self.name.clone(),
            me: Producer {
                id,
                epoch,
                sequence,
            },
            modern: self.facts.is_v2,
        }
    }

    fn membership(&self, member: &Member) -> Membership {
        Membership {
            group: self.name.clone(),
            id: member.0.clone(),
            generation: member.1,
            ..Membership::default()
        }
    }

    fn encode(&self, batch: Batch) -> bytes::Bytes {
        let value = |number| Value {
            producer: 0,
            number,
        };
        let values = Vec::from_iter((0..batch.count as u64).map(value));
        let (mut by, time) = (
            self.by(batch.epoch).me,
            batch.timestamp(self.facts.base_timestamp),
        );
        by.sequence = batch.sequence;
        if batch.is_transactional {
            return batches::transactional(&values, self.record_bytes, by, time);
        }
        by.id = self.facts.idempotent_id;
        batches::build(&values, self.record_bytes, by, time)
    }

    async fn commit(
        &self,
        client: &mut Client,
        (partition_index, committed_offset): (i32, i64),
        member: &Member,
        epoch: Option<i16>,
    ) -> io::Result<Reply> {
        let address = client.coordinator();
        let Some(producer_epoch) = epoch else {
            let request = OffsetCommitRequest {
                group_id: self.name.clone(),
                member_id: member.0.clone(),
                generation_id_or_member_epoch: member.1,
                topics: vec![offset_commit_request::OffsetCommitRequestTopic {
                    name: TOPIC,
                    partitions: vec![offset_commit_request::OffsetCommitRequestPartition {
                        partition_index,
                        committed_offset,
                        ..Default::default()
                    }],
                    ..Default::default()
                }],
                ..Default::default()
            };
            let min = if self.facts.protocol == Protocol::Classic {
                2
            } else {
                9
            };
            let it = client.call_as(&address, &request, version(min, 9)).await?;
            let rows = it.topics.iter().flat_map(|topic| &topic.partitions);
            return Ok(first_error(rows.map(|row| row.error_code)));
        };
        let request = TxnOffsetCommitRequest {
            transactional_id: self.name.clone(),
            group_id: self.name.clone(),
            producer_id: self.producer_id,
            producer_epoch,
            member_id: member.0.clone(),
            generation_id_or_member_epoch: member.1,
            topics: vec![txn_offset_commit_request::TxnOffsetCommitRequestTopic {
                name: TOPIC,
                partitions: vec![txn_offset_commit_request::TxnOffsetCommitRequestPartition {
                    partition_index,
                    committed_offset,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        };
        let version = if self.facts.is_v2 { 5 } else { version(3, 4) };
        let it = client.call_as(&address, &request, version).await?;
        let rows = it.topics.iter().flat_map(|topic| &topic.partitions);
        Ok(first_error(rows.map(|row| row.error_code)))
    }

    async fn join(&self, client: &mut Client, address: &str, id: &Str) -> io::Result<Reply> {
        let request = JoinGroupRequest {
            group_id: self.name.clone(),
            session_timeout_ms: self.session_ms,
            rebalance_timeout_ms: REBALANCE_MS,
            member_id: id.clone(),
            protocol_type: TOPIC,
            protocols: vec![join_group_request::JoinGroupRequestProtocol {
                name: TOPIC,
                ..Default::default()
            }],
            ..Default::default()
        };
        let it = client.call_as(address, &request, version(4, 9)).await?;
        if it.error_code == ErrorCode::MemberIdRequired.code() {
            return Ok(Reply::Named(it.member_id));
        }
        let is_alone = it.leader == *id && it.members.len() == 1;
        Ok(reply(
            it.error_code,
            Reply::Joined(it.generation_id, is_alone),
        ))
    }

    async fn reconcile(
        &self,
        client: &mut Client,
        member: &Member,
        owned: Set,
    ) -> io::Result<Reply> {
        let partitions = (0..PARTITIONS as i32).filter(|it| has(owned, *it as usize));
        let owned = (owned != 0).then(|| Vec::from_iter(partitions));
        let (code, epoch, assigned): (_, _, Vec<_>) = if self.facts.protocol == Protocol::Consumer {
            let topic_id = self.topic_id;
            let owned = owned.map(|partitions| consumer::TopicPartitions {
                topic_id,
                partitions,
            });
            let request = ConsumerGroupHeartbeatRequest {
                group_id: self.name.clone(),
                member_id: member.0.clone(),
                member_epoch: member.1,
                rebalance_timeout_ms: REVOCATION_MS,
                subscribed_topic_names: Some(vec![TOPIC]),
                topic_partitions: Some(Vec::from_iter(owned)),
                ..Default::default()
            };
            let it = client.consumer_heartbeat(&request).await?;
            let rows = it.assignment.into_iter().flat_map(|it| it.topic_partitions);
            (
                it.error_code,
                it.member_epoch,
                rows.flat_map(|row| row.partitions).collect(),
            )
        } else {
            let subtopology = streams::Subtopology {
                subtopology_id: TOPIC,
                source_topics: vec![TOPIC],
                ..Default::default()
            };
            let owned = owned.map(|partitions| streams::TaskIds {
                subtopology_id: TOPIC,
                partitions,
            });
            let request = StreamsGroupHeartbeatRequest {
                group_id: self.name.clone(),
                member_id: member.0.clone(),
                member_epoch: member.1,
                process_id: Some(member.0.clone()),
                rebalance_timeout_ms: REVOCATION_MS,
                topology: (member.1 == 0).then(|| streams::Topology {
                    epoch: 0,
                    subtopologies: vec![subtopology],
                }),
                active_tasks: Some(Vec::from_iter(owned)),
                standby_tasks: Some(Vec::new()),
                warmup_tasks: Some(Vec::new()),
                ..Default::default()
            };
            let it = client.streams_heartbeat(&request).await?;
            let rows = it.active_tasks.into_iter().flatten();
            (
                it.error_code,
                it.member_epoch,
                rows.flat_map(|row| row.partitions).collect(),
            )
        };
        let assigned = assigned
            .iter()
            .fold(0, |set, partition| set | (1 << partition));
        Ok(match member.1 {
            -1 => reply(code, Reply::Done),
            _ => reply(code, Reply::Assigned(epoch, assigned)),
        })
    }
}

fn decode(
    row: fetch_response::PartitionData,
    from: i64,
    level: Isolation,
) -> Result<Reply, String> {
    let aborted = row.aborted_transactions.into_iter().flatten();
    let mut committed = Committed::new(
        aborted
            .map(|it| (it.producer_id, it.first_offset))
            .collect(),
    );
    let mut records = Records {
        batches: Vec::new(),
        end: from,
        last_stable_offset: row.last_stable_offset,
        high_watermark: row.high_watermark,
    };
    if let Some(wire::Records::Inline(bytes)) = row.records {
        for batch in batches::split(bytes)? {
            let header = batch.header();
            let is_visible = committed.shows(&batch) || level == Isolation::Uncommitted;
            records.end = header.end_offset();
            records
                .batches
                .extend((!header.is_control()).then(|| Fetched {
                    producer_id: header.producer_id,
                    batch: Batch {
                        is_transactional: header.is_transactional(),
                        epoch: header.producer_epoch,
                        sequence: header.base_sequence,
                        count: header.count,
                    },
                    offset: header.base_offset,
                    is_visible,
                }));
        }
    }
    Ok(reply(row.error_code, Reply::Records(records)))
}
