//! The shapes of requests to a partition's leader. The model of its topic checks what an added row writes or reads.

use highwater_core::ErrorCode;
use highwater_core::invariant::history::Value;
use highwater_core::records::Compression;
use highwater_core::records::build::Producer;
use highwater_core::wire::Records;
use highwater_core::wire::generated::delete_records_request::DeleteRecordsPartition;
use highwater_core::wire::generated::fetch_request::{FetchPartition, ForgottenTopic};
use highwater_core::wire::generated::list_offsets_request::ListOffsetsPartition;
use highwater_core::wire::generated::produce_request::PartitionProduceData;
use highwater_core::wire::generated::{
    DeleteRecordsRequest, FetchRequest, ListOffsetsRequest, ProduceRequest, ShareFetchRequest,
};

use super::rows::{Entry, Freedom, Layout, Other, use_ids};
use super::{Destination, Restore, Shape};
use crate::client::Client;
use crate::client::named::{EARLIEST, FETCH_IDS, LATEST, PRODUCE_IDS, WHOLE};
use crate::library::draw;
use crate::topic::Row;

/// Added records come from producers that no workload has.
const FIRST_PRODUCER: u64 = 1 << 40;

impl Destination<'_> {
    /// Returns a client that reports to the model of the partition's topic, if the partition exists.
    fn reporter(&self, other: &Other) -> Option<Client> {
        Some(Client {
            topic: other.topic.clone()?,
            ..self.client.sibling()
        })
    }

    /// Sometimes moves a request from the last version with topic names to `first_with_ids`. Returns true if it does.
    fn switch_to_ids<E: Entry>(&mut self, entries: &mut [E], first_with_ids: i16) -> bool {
        let switches = *self.version + 1 == first_with_ids
            && draw::percent(50)
            && use_ids(&self.client.world, entries);
        *self.version += i16::from(switches);
        switches
    }
}

/// Gives a workload that has named a topic the error that it expects.
fn name_error(code: &mut i16) {
    if *code == ErrorCode::UnknownTopicId.code() {
        *code = ErrorCode::UnknownTopicOrPartition.code();
    }
}

impl Shape for ProduceRequest {
    fn vary(&mut self, mut to: Destination<'_>) -> Restore<Self> {
        let has_switched = to.switch_to_ids(&mut self.topic_data, PRODUCE_IDS);
        let mut others = to.draw_others(*to.version >= PRODUCE_IDS);
        // The final checks need all writers to have ended, and a quiet topic has one producer.
        let world = &to.client.world;
        others.retain(|other| {
            (other.topic.as_ref()).is_none_or(|topic| !topic.is_quiet && !world.is_eased())
        });
        let freedom = Freedom {
            repeats: false,
            splits: true,
        };
        let layout = Layout::vary(&mut self.topic_data, freedom, others, |other| {
            let id = Value {
                producer: FIRST_PRODUCER + world.next_probe(),
                number: 0,
            };
            let (rows, reporter) = ([Row::draw(id, 100)], to.reporter(other));
            if let Some(topic) = &other.topic {
                let (name, partition) = (&topic.name, other.partition());
                world.note(format_args!("adds {rows:?} for {name}-{partition}"));
            }
            let batch = match &reporter {
                Some(client) => client.batch(other.partition(), &rows, Producer::NONE, None),
                None => Row::encode(&rows, Producer::NONE, Compression::None, false),
            };
            let row = PartitionProduceData {
                index: other.partition(),
                records: Some(Records::Inline(batch)),
            };
            Some((row, (reporter, id)))
        });
        let is_durable = self.acks == -1;
        Box::new(move |response| {
            layout.check(&mut response.responses)?;
            for ((reporter, id), row) in layout.restore(&mut response.responses) {
                match reporter {
                    _ if row.error_code != 0 => {}
                    Some(client) if is_durable => client.on_ack(row.index, row.base_offset, &[id]),
                    Some(_) => {}
                    None => return Err(format!("a partition that does not exist has {row:?}")),
                }
            }
            let rows = response.responses.iter_mut().flat_map(Entry::rows);
            rows.filter(|_| has_switched)
                .for_each(|row| name_error(&mut row.error_code));
            Ok(())
        })
    }
}

/// Continues a session with topic IDs if it has names, or the reverse, as Kafka's Java consumer does when one of its topics is deleted.
/// A broker that accepted this could serve none of the session's partitions.
fn change_topic_naming(request: &mut FetchRequest, version: &mut i16) -> Restore<FetchRequest> {
    *version = FETCH_IDS - i16::from(*version >= FETCH_IDS);
    request.topics.clear();
    request.forgotten_topics_data.clear();
    Box::new(|response| match response.error_code {
        0 => Err("a session has changed between topic names and IDs".to_owned()),
        _ => Ok(()),
    })
}

impl Shape for FetchRequest {
    fn vary(&mut self, mut to: Destination<'_>) -> Restore<Self> {
        let (has_session, is_incremental) = (self.session_epoch >= 0, self.session_epoch > 0);
        if is_incremental && draw::percent(3) {
            return change_topic_naming(self, to.version);
        }
        let has_switched = !has_session && to.switch_to_ids(&mut self.topics, FETCH_IDS);
        let mut others = to.draw_others(*to.version >= FETCH_IDS);
        if has_session {
            // The workload tracks what the session has of its own topic.
            let own = &to.client.topic.name;
            others.retain(|other| other.topic.as_ref().is_some_and(|it| it.name != *own));
        }
        // An added row may leave the workload's row empty: it uses up a size limit or a quota, or ends the wait for a remote read.
        if self.max_bytes == WHOLE {
            others.clear();
        }
        let freedom = Freedom {
            repeats: true,
            splits: true,
        };
        let layout = Layout::vary(&mut self.topics, freedom, others, |other| {
            let partition = other.partition();
            let end =
                (other.topic.as_ref()).map_or(0, |it| it.high_watermarks().greatest(partition));
            let row = FetchPartition {
                partition,
                fetch_offset: end - draw::skewed(end as u64) as i64,
                partition_max_bytes: draw::pick(&[1, 500, 5_000]),
                ..FetchPartition::default()
            };
            let memo = (to.reporter(other), row.fetch_offset);
            Some((row, memo))
        });
        if has_session {
            let (sessions, added) = (&mut to.client.shapes.in_session, layout.added());
            let added = Vec::from_iter(added.cloned());
            let earlier = sessions.remove(to.address).filter(|_| is_incremental);
            let gone = (earlier.into_iter().flatten()).filter(|place| !added.contains(place));
            (self.forgotten_topics_data)
                .extend(gone.map(|(key, partition)| ForgottenTopic::new(key, vec![partition])));
            sessions.extend((!added.is_empty()).then(|| (to.address.to_owned(), added)));
        }
        self.max_bytes = self.max_bytes.min(draw::pick(&[1, 300, 3_000, i32::MAX]));
        let is_read_committed = self.isolation_level == 1;
        Box::new(move |response| {
            if response.error_code == 0 && response.throttle_time_ms == 0 && !is_incremental {
                layout.check(&mut response.responses)?;
            }
            for ((reporter, from), row) in layout.restore(&mut response.responses) {
                let Some(client) = reporter.filter(|_| row.error_code == 0) else {
                    continue;
                };
                let aborted = row.aborted_transactions;
                let scan = client.decode(row.records, from, aborted, is_read_committed);
                client.on_read(row.partition_index, scan);
            }
            let rows = response.responses.iter_mut().flat_map(Entry::rows);
            rows.filter(|_| has_switched)
                .for_each(|row| name_error(&mut row.error_code));
            Ok(())
        })
    }
}

impl Shape for ListOffsetsRequest {
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self> {
        let others = to.draw_others(false);
        let layout = Layout::vary(&mut self.topics, Freedom::default(), others, |other| {
            let time = (other.topic.as_ref()).and_then(|it| it.contents().draw_timestamp());
            let row = ListOffsetsPartition {
                partition_index: other.partition(),
                current_leader_epoch: -1,
                timestamp: draw::pick(&[EARLIEST, LATEST, time.unwrap_or(0)]),
            };
            let memo = (to.reporter(other), row.timestamp);
            Some((row, memo))
        });
        Box::new(move |response| {
            layout.check(&mut response.topics)?;
            for ((reporter, time), row) in layout.restore(&mut response.topics) {
                let Some(client) = reporter.filter(|_| row.error_code == 0) else {
                    continue;
                };
                let (partition, contents) = (row.partition_index, client.topic.contents());
                let found = (row.offset >= 0).then_some((row.timestamp, row.offset));
                client.check(match time {
                    EARLIEST => contents.check_start(partition, row.offset),
                    LATEST => Ok(()),
                    _ => contents.check_search(partition, 0, time, found),
                });
            }
            Ok(())
        })
    }
}

impl Shape for DeleteRecordsRequest {
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self> {
        let others = to.draw_others(false);
        // An added row must delete nothing, which the readers check.
        let layout = Layout::vary(&mut self.topics, Freedom::default(), others, |other| {
            let row = DeleteRecordsPartition {
                partition_index: other.partition(),
                offset: 0,
            };
            Some((row, ()))
        });
        Box::new(move |response| layout.restore_rows(&mut response.topics, true))
    }
}

impl Shape for ShareFetchRequest {
    /// Only the order varies, because an added partition would lock records.
    fn vary(&mut self, _: Destination<'_>) -> Restore<Self> {
        for topic in &mut self.topics {
            draw::shuffle(&mut topic.partitions);
        }
        self.batch_size = draw::pick(&[0, 1, 10]);
        Box::new(|_| Ok(()))
    }
}
