//! The internal topics, and the names of partitions' directories.

use alloc::format;
use alloc::string::String;

use crate::wire::Str;

/// The topic whose partitions hold groups and their offsets.
pub const OFFSETS_TOPIC: Str = Str::from_static("__consumer_offsets");

/// The topic whose partitions hold transactions.
pub const TRANSACTIONS_TOPIC: Str = Str::from_static("__transaction_state");

/// True for the topics that only coordinators write to.
pub(crate) fn is_internal(topic: &str) -> bool {
    *topic == *OFFSETS_TOPIC || *topic == *TRANSACTIONS_TOPIC
}

/// The partition that coordinates `name`, a group's or a transaction's: Kafka's rule, which is Java's string hash without
/// its sign.
pub fn partition_of(name: &str, partitions: usize) -> i32 {
    let hash = name.encode_utf16().fold(0i32, |hash, unit| {
        hash.wrapping_mul(31).wrapping_add(i32::from(unit))
    });
    (hash & i32::MAX) % partitions.max(1) as i32
}

/// Returns the name of a partition's directory, as in Kafka. A file in it has the id of the topic, because names can be reused.
pub fn folder(topic: &Str, number: i32) -> String {
    format!("{topic}-{number}")
}

#[cfg(test)]
mod tests {
    use super::partition_of;

    #[test]
    fn a_group_lies_where_kafka_puts_it() {
        // "abc".hashCode() is 96354, "polygenelubricants".hashCode() is -2^31.
        assert_eq!(partition_of("abc", 50), 96354 % 50);
        assert_eq!(partition_of("polygenelubricants", 50), 0);
    }
}
