//! What members of a group tell each other by way of their coordinator, in the format that Kafka's own consumers use: who
//! wants which topics, and who gets which partitions.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::wire::generated::consumer_protocol_assignment::TopicPartition;
use highwater_core::wire::generated::join_group_response::JoinGroupResponseMember;
use highwater_core::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use highwater_core::wire::generated::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use highwater_core::wire::{Message, Reader, Str, Writer};

/// The assignor that all of Kafka's clients know: each topic's partitions are dealt out in runs.
pub(crate) const ASSIGNOR: &str = "range";

/// The version that is written; it precedes the message.
const VERSION: i16 = 0;

/// Bytes that a decoded message may take.
const BUDGET: usize = 16 << 20;

/// Partitions by topic.
pub type Share = BTreeMap<String, Vec<i32>>;

/// Writes what members tell each other, after its version.
///
/// # Panics
/// If the message says what its first version has no field for.
pub fn encode(message: &impl Message) -> Bytes {
    let mut w = Writer::new();
    w.i16(VERSION);
    message
        .encode(&mut w, VERSION)
        .expect("version 0 has all that is said");
    w.into_parts().0
}

/// Reads what [`encode`] writes; `None` if it makes no sense. Newer versions only add at the end: they are read as the newest
/// that is known.
pub fn decode<M: Message>(bytes: &Bytes) -> Option<M> {
    let reader = &mut Reader::new(bytes.clone(), BUDGET);
    let version = reader.i16().ok()?;
    M::decode(reader, version.min(M::MAX_VERSION)).ok()
}

pub(crate) fn subscription(topics: &[String]) -> Bytes {
    encode(&ConsumerProtocolSubscription {
        topics: topics.iter().map(|topic| topic.as_str().into()).collect(),
        ..ConsumerProtocolSubscription::default()
    })
}

/// The topics that a member wants. Who cannot be understood wants none.
pub(crate) fn wanted(member: &JoinGroupResponseMember) -> Vec<Str> {
    let told: Option<ConsumerProtocolSubscription> = decode(&member.metadata);
    told.map_or_else(Vec::new, |told| told.topics)
}

/// What a member was given, as the coordinator keeps it: empty if it got nothing, or cannot be understood.
pub fn share(assignment: &Bytes) -> Share {
    let told: Option<ConsumerProtocolAssignment> = decode(assignment);
    let topics = told.map_or_else(Vec::new, |told| told.assigned_partitions);
    let topics = topics
        .into_iter()
        .map(|one| (one.topic.to_string(), one.partitions));
    topics.collect()
}

/// Deals out the partitions of all topics that somebody wants; `counts` says how many each has.
pub(crate) fn deal(
    members: &[JoinGroupResponseMember],
    counts: &BTreeMap<Str, i32>,
) -> Vec<SyncGroupRequestAssignment> {
    let mut shares: BTreeMap<&Str, Vec<TopicPartition>> = BTreeMap::new();
    for (topic, count) in counts {
        // In the order of their ids, so that whoever deals comes to the same.
        let mut takers: Vec<&Str> = Vec::new();
        takers.extend(
            members
                .iter()
                .filter(|one| wanted(one).contains(topic))
                .map(|one| &one.member_id),
        );
        takers.sort();
        let (each, more) = (
            count / takers.len().max(1) as i32,
            count % takers.len().max(1) as i32,
        );
        let mut next = 0;
        for (at, taker) in takers.into_iter().enumerate() {
            let end = next + each + i32::from((at as i32) < more);
            let run = TopicPartition {
                topic: topic.clone(),
                partitions: (next..end).collect(),
            };
            shares.entry(taker).or_default().push(run);
            next = end;
        }
    }
    let assignments = members.iter().map(|member| SyncGroupRequestAssignment {
        member_id: member.member_id.clone(),
        assignment: encode(&ConsumerProtocolAssignment {
            assigned_partitions: shares.remove(&member.member_id).unwrap_or_default(),
            user_data: None,
        }),
    });
    assignments.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: &str, topic: &str) -> JoinGroupResponseMember {
        JoinGroupResponseMember {
            member_id: id.into(),
            metadata: subscription(&[topic.to_owned()]),
            ..JoinGroupResponseMember::default()
        }
    }

    #[test]
    fn partitions_are_dealt_out_in_runs_to_those_who_want_them() {
        let members = [member("b", "x"), member("a", "x"), member("c", "y")];
        let counts = BTreeMap::from([("x".into(), 5), ("y".into(), 1)]);
        let dealt = deal(&members, &counts);
        let got = |id: &str| {
            let one = dealt.iter().find(|one| one.member_id == id);
            share(&one.expect("everybody is told").assignment)
        };
        assert_eq!(got("a"), Share::from([("x".to_owned(), vec![0, 1, 2])]));
        assert_eq!(got("b"), Share::from([("x".to_owned(), vec![3, 4])]));
        assert_eq!(got("c"), Share::from([("y".to_owned(), vec![0])]));
    }

    #[test]
    fn nonsense_gives_nothing() {
        assert_eq!(share(&Bytes::from_static(b"\xff\xff\x01")), Share::new());
        assert_eq!(share(&Bytes::new()), Share::new());
    }
}
