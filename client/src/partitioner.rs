//! Chooses a key's partition.

/// How a producer chooses the partition of a key. All producers of a topic must agree, or the records of a key lose their order.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum Partitioner {
    /// The default of Kafka's Java producer, which librdkafka calls `murmur2_random`.
    #[default]
    Java,
    /// `consistent_random`, the default of librdkafka and so of the crate `rdkafka`. An empty key counts as no key.
    Librdkafka,
}

impl Partitioner {
    /// Returns `None` if any partition will do.
    pub(crate) fn partition(self, key: &[u8], count: usize) -> Option<i32> {
        match self {
            Self::Java => Some(partition_of(key, count) as i32),
            Self::Librdkafka if key.is_empty() => None,
            Self::Librdkafka => Some((crc32fast::hash(key) as usize % count) as i32),
        }
    }
}

/// Returns the index of the key's partition among `count` partitions, as Kafka's Java producer chooses it.
///
/// # Panics
/// If `count` is 0.
pub fn partition_of(key: &[u8], count: usize) -> usize {
    (murmur2(key) & 0x7fff_ffff) as usize % count
}

/// The hash by which Kafka's Java clients choose a key's partition: MurmurHash2, with their seed.
fn murmur2(key: &[u8]) -> u32 {
    const M: u32 = 0x5bd1_e995;
    let mut hash = 0x9747_b28c ^ key.len() as u32;
    let (chunks, rest) = key.as_chunks::<4>();
    for chunk in chunks {
        let mut k = u32::from_le_bytes(*chunk).wrapping_mul(M);
        k ^= k >> 24;
        hash = hash.wrapping_mul(M) ^ k.wrapping_mul(M);
    }
    if !rest.is_empty() {
        for (at, byte) in rest.iter().enumerate() {
            hash ^= u32::from(*byte) << (8 * at);
        }
        hash = hash.wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    hash ^ (hash >> 15)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn librdkafka_takes_the_crc_of_a_key_that_is_not_empty() {
        let partition = |key: &str| Partitioner::Librdkafka.partition(key.as_bytes(), 1_000);
        // The check value of CRC-32 is 3,421,780,262.
        assert_eq!([partition("123456789"), partition("")], [Some(262), None]);
    }

    #[test]
    fn keys_hash_as_for_kafkas_java_clients() {
        // From UtilsTest.testMurmur2 of Kafka.
        for (key, hash) in [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a-little-bit-long-string", -985_981_536),
            ("a-little-bit-longer-string", -1_486_304_829),
            (
                "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8",
                -58_897_971,
            ),
            ("abc", 479_470_107),
        ] {
            assert_eq!(murmur2(key.as_bytes()) as i32, hash, "{key}");
        }
    }
}
