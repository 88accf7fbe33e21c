//! What members of a group tell each other by way of their coordinator, in the format that Kafka's own consumers use: who
//! wants which topics, and who gets which partitions.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::wire::generated::consumer_protocol_subscription::TopicPartition;
use highwater_core::wire::generated::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use highwater_core::wire::{Message, Reader, Str, Writer};

/// The version that is written; it precedes the message.
const VERSION: i16 = 0;

/// The first version of a subscription that has the owned partitions and their generation.
const SUBSCRIPTION_VERSION: i16 = 2;

/// Bytes that a decoded message may take.
const BUDGET: usize = 16 << 20;

/// Partitions by topic.
pub type Share = BTreeMap<String, Vec<i32>>;

/// Writes what members tell each other, after its version.
///
/// # Panics
/// If the message says what its first version has no field for.
pub fn encode(message: &impl Message) -> Bytes {
    encode_as(message, VERSION)
}

fn encode_as(message: &impl Message, version: i16) -> Bytes {
    let mut w = Writer::new();
    w.i16(version);
    message
        .encode(&mut w, version)
        .expect("the version has all that is said");
    w.into_parts().0
}

/// Reads what [`encode`] writes; `None` if it makes no sense. Newer versions only add at the end: they are read as the newest
/// that is known.
pub fn decode<M: Message>(bytes: &Bytes) -> Option<M> {
    let reader = &mut Reader::new(bytes.clone(), BUDGET);
    let version = reader.i16().ok()?;
    M::decode(reader, version.min(M::MAX_VERSION)).ok()
}

/// Encodes a subscription. `owned` has the partitions that the member keeps from `generation`.
pub(crate) fn subscription(topics: Vec<Str>, owned: &Share, generation: i32) -> Bytes {
    let owned = owned.iter().map(|(topic, partitions)| TopicPartition {
        topic: topic.as_str().into(),
        partitions: partitions.clone(),
    });
    let subscription = ConsumerProtocolSubscription {
        topics,
        owned_partitions: owned.collect(),
        generation_id: generation,
        ..ConsumerProtocolSubscription::default()
    };
    encode_as(&subscription, SUBSCRIPTION_VERSION)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nonsense_gives_nothing() {
        assert_eq!(share(&Bytes::from_static(b"\xff\xff\x01")), Share::new());
        assert_eq!(share(&Bytes::new()), Share::new());
    }
}
