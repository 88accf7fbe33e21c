//! A producer that writes each of its transactions to two partitions and says where a group is, one thing after another.

use bytes::Bytes;
use highwater_core::ErrorCode;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic, Response};
use highwater_core::invariant::transactions::Fate;
use highwater_core::records::build::{NewRecord, Producer, transactional};
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest,
    TxnOffsetCommitRequest,
};
use highwater_core::wire::{Str, Uuid};

use super::{GROUP, ID, OFFSETS, TOPICS, TRANSACTION_STATE};

/// What a producer is told whose transaction is over, or another's.
const OVER: [ErrorCode; 5] = [
    ErrorCode::ProducerFenced,
    ErrorCode::InvalidProducerEpoch,
    ErrorCode::InvalidTxnState,
    ErrorCode::InvalidProducerIdMapping,
    ErrorCode::TransactionAbortable,
];

/// A request, and its version.
pub(super) type Asks = (i16, Body);

/// What a producer is doing.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Doing {
    /// It wants the right to write.
    Joining,
    /// It has it, and has not begun a transaction.
    Idle,
    /// It tells its coordinator that it writes to a partition.
    Adding(usize),
    /// It writes to a partition.
    Writing(usize),
    /// It tells its coordinator that it commits an offset.
    AddingOffset,
    /// It commits an offset.
    Committing,
    /// It ends its transaction: that counts, or does not.
    Ending(bool),
    /// It was fenced, and is heard no more.
    Gone,
}

/// A producer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Client {
    /// It leaves it to brokers to tell its coordinator what it writes to, and goes on in another epoch after each
    /// transaction (KIP-890).
    modern: bool,
    pub(super) doing: Doing,
    /// It has asked for that, and was not answered.
    pub(super) waits: bool,
    /// It has asked for that before, and does not know what became of it.
    unsure: bool,
    /// Its id and epoch.
    me: (i64, i16),
    /// The next sequence number in each partition.
    sequences: [i32; TOPICS.len()],
    /// The number of its transaction.
    pub(super) number: usize,
}

impl Client {
    pub(super) fn new(modern: bool) -> Self {
        Self {
            modern,
            doing: Doing::Joining,
            waits: false,
            unsure: false,
            me: (-1, -1),
            sequences: [0; TOPICS.len()],
            number: 0,
        }
    }

    /// Returns its producer id, or -1 while it has none.
    pub(super) fn producer_id(&self) -> i64 {
        self.me.0
    }

    /// It goes on as this producer.
    fn becomes(&mut self, me: (i64, i16)) {
        *self = Self {
            doing: Doing::Idle,
            me,
            ..Self::new(self.modern)
        };
    }

    /// True if it may yet commit an offset in the transaction that it is in.
    pub(super) fn moves_group(&self) -> bool {
        match self.doing {
            Doing::Joining | Doing::Idle | Doing::Ending(_) | Doing::Gone => false,
            Doing::Adding(_) | Doing::Writing(_) | Doing::AddingOffset | Doing::Committing => true,
        }
    }

    /// It begins a transaction.
    pub(super) fn begin(&mut self, number: usize) {
        self.number = number;
        self.doing = self.to(0);
    }

    /// How it begins to write to a partition.
    fn to(&self, partition: usize) -> Doing {
        if self.modern {
            Doing::Writing(partition)
        } else {
            Doing::Adding(partition)
        }
    }

    /// It changes its mind; false if there is nothing to abort, or if it may be too late. Clients of old that do not know whether a batch was taken do
    /// not know their next sequence number, either, and would have to begin anew (KIP-360).
    pub(super) fn abort(&mut self) -> bool {
        let may = match self.doing {
            Doing::Joining | Doing::Idle | Doing::Gone => false,
            Doing::Ending(_) => !self.unsure,
            _ => self.modern || !self.unsure,
        };
        if may {
            (self.doing, self.unsure) = (Doing::Ending(false), false);
        }
        may
    }

    /// Nobody will answer. What was asked may be done all the same, now or later. Clients of old cannot tell that from what they ask next:
    /// they begin anew, under an epoch that makes it void.
    pub(super) fn lose(&mut self) {
        if !std::mem::take(&mut self.waits) {
            return;
        }
        if self.modern {
            self.unsure = true;
        } else {
            *self = Self::new(false);
        }
    }

    /// Hears an answer; what it knows of its transaction's end then, if that is news.
    pub(super) fn hear(&mut self, answer: &Response) -> Option<Fate> {
        self.waits = false;
        let (code, given) = told(answer);
        if OVER.iter().any(|one| one.code() == code) {
            let refused = self.doing == Doing::Ending(true) && !self.unsure;
            *self = Self {
                doing: Doing::Gone,
                ..Self::new(self.modern)
            };
            return refused.then_some(Fate::Abandoned);
        }
        if code != 0 {
            // It asks again. What it was refused may be done all the same.
            self.unsure = true;
            return None;
        }
        self.unsure = false;
        match self.doing {
            Doing::Joining => self.becomes(given),
            Doing::Adding(partition) => self.doing = Doing::Writing(partition),
            Doing::Writing(partition) => {
                self.sequences[partition] += 1;
                self.doing = match partition + 1 {
                    next if next < TOPICS.len() => self.to(next),
                    _ if self.modern => Doing::Committing,
                    _ => Doing::AddingOffset,
                };
            }
            Doing::AddingOffset => self.doing = Doing::Committing,
            Doing::Committing => self.doing = Doing::Ending(true),
            Doing::Ending(commit) => {
                if self.modern {
                    self.becomes(given);
                } else {
                    (self.doing, self.number) = (Doing::Idle, 0);
                }
                return commit.then_some(Fate::Committed);
            }
            Doing::Idle | Doing::Gone => {}
        }
        None
    }

    /// What commits the transaction that it is in, as if it had this epoch.
    pub(super) fn forged(&self, epoch: i16) -> Option<Asks> {
        let later = Self {
            doing: Doing::Ending(true),
            me: (self.me.0, epoch),
            ..self.clone()
        };
        self.moves_group().then(|| later.next()).flatten()
    }

    /// Returns the topic whose leader gets its next request.
    pub(super) fn destination(&self) -> &'static str {
        match self.doing {
            Doing::Writing(partition) => TOPICS[partition],
            Doing::Committing => OFFSETS,
            _ => TRANSACTION_STATE,
        }
    }

    /// What it asks next.
    pub(super) fn next(&self) -> Option<Asks> {
        let (producer_id, producer_epoch) = self.me;
        let of_version = |old, new| if self.modern { new } else { old };
        let asks = match self.doing {
            Doing::Joining => {
                let request = InitProducerIdRequest {
                    transactional_id: Some(ID),
                    transaction_timeout_ms: 1000,
                    ..InitProducerIdRequest::default()
                };
                (4, Body::InitProducerId(request))
            }
            Doing::Adding(partition) => {
                let request = AddPartitionsToTxnRequest {
                    v3_and_below_transactional_id: ID,
                    v3_and_below_producer_id: producer_id,
                    v3_and_below_producer_epoch: producer_epoch,
                    v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                        name: Str::from_static(TOPICS[partition]),
                        partitions: vec![0],
                        ..AddPartitionsToTxnTopic::default()
                    }],
                    ..AddPartitionsToTxnRequest::default()
                };
                (3, Body::AddPartitionsToTxn(request))
            }
            Doing::Writing(partition) => (of_version(11, 12), self.produce(partition)),
            Doing::AddingOffset => {
                let request = AddOffsetsToTxnRequest {
                    transactional_id: ID,
                    producer_id,
                    producer_epoch,
                    group_id: GROUP,
                    ..AddOffsetsToTxnRequest::default()
                };
                (3, Body::AddOffsetsToTxn(request))
            }
            Doing::Committing => {
                let row = TxnOffsetCommitRequestPartition {
                    committed_offset: self.number as i64,
                    ..TxnOffsetCommitRequestPartition::default()
                };
                let request = TxnOffsetCommitRequest {
                    transactional_id: ID,
                    group_id: GROUP,
                    producer_id,
                    producer_epoch,
                    topics: vec![TxnOffsetCommitRequestTopic {
                        name: Str::from_static(TOPICS[0]),
                        partitions: vec![row],
                        ..TxnOffsetCommitRequestTopic::default()
                    }],
                    ..TxnOffsetCommitRequest::default()
                };
                (of_version(3, 5), Body::TxnOffsetCommit(request))
            }
            Doing::Ending(committed) => {
                let request = EndTxnRequest {
                    transactional_id: ID,
                    producer_id,
                    producer_epoch,
                    committed,
                    ..EndTxnRequest::default()
                };
                (of_version(3, 5), Body::EndTxn(request))
            }
            Doing::Idle | Doing::Gone => return None,
        };
        Some(asks)
    }

    /// Writes a record that says which transaction it is of.
    fn produce(&self, partition: usize) -> Body {
        let record = NewRecord {
            value: Some(Bytes::copy_from_slice(&[self.number as u8])),
            ..NewRecord::default()
        };
        let (id, epoch) = self.me;
        let by = Producer {
            id,
            epoch,
            sequence: self.sequences[partition],
        };
        let row = ProducePartition {
            index: 0,
            batch: Ok(transactional(&[record], by)),
        };
        Body::Produce(Produce {
            acks: -1,
            timeout_ms: 1000,
            transactional_id: Some(ID),
            topics: vec![ProduceTopic {
                name: Str::from_static(TOPICS[partition]),
                id: Uuid::ZERO,
                partitions: vec![row],
            }],
        })
    }
}

/// The code of an answer, and who its producer is then, if it says that.
fn told(answer: &Response) -> (i16, (i64, i16)) {
    let code = match answer {
        Response::InitProducerId(told) => {
            return (told.error_code, (told.producer_id, told.producer_epoch));
        }
        Response::EndTxn(told) => {
            return (told.error_code, (told.producer_id, told.producer_epoch));
        }
        Response::AddPartitionsToTxn(told) => {
            let topic = &told.results_by_topic_v3_and_below[0];
            topic.results_by_partition[0].partition_error_code
        }
        Response::Produce(told) => told.responses[0].partition_responses[0].error_code,
        Response::AddOffsetsToTxn(told) => told.error_code,
        Response::TxnOffsetCommit(told) => told.topics[0].partitions[0].error_code,
        other => unreachable!("nobody asked for {other:?}"),
    };
    (code, (-1, -1))
}
