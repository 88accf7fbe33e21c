//! Draws another version for one request. A client also draws its usual version of most APIs when it first connects.

use std::ops::RangeInclusive;

use highwater_core::wire::generated::*;
use highwater_core::wire::{Reader, Request, Writer};

use crate::library::draw;

/// Within each range, a request means the same and its response has all that the workloads read.
const EQUIVALENT: &[(i16, RangeInclusive<i16>)] = &[
    (ProduceRequest::API_KEY, 3..=6),
    // 7 allows zstd, and 12 adds the partition to the transaction (KIP-890).
    (ProduceRequest::API_KEY, 7..=11),
    (FetchRequest::API_KEY, 11..=12),
    (FetchRequest::API_KEY, 13..=18),
    (MetadataRequest::API_KEY, 10..=13),
    (OffsetCommitRequest::API_KEY, 2..=8),
    (OffsetFetchRequest::API_KEY, 8..=9),
    (InitProducerIdRequest::API_KEY, 0..=5),
    (AddPartitionsToTxnRequest::API_KEY, 0..=3),
    (AddOffsetsToTxnRequest::API_KEY, 0..=4),
    // Version 5 of these two belongs to KIP-890.
    (EndTxnRequest::API_KEY, 0..=4),
    (TxnOffsetCommitRequest::API_KEY, 0..=4),
    (ConsumerGroupHeartbeatRequest::API_KEY, 0..=1),
    (ShareFetchRequest::API_KEY, 1..=2),
    (ShareAcknowledgeRequest::API_KEY, 1..=2),
];

/// Returns a version that is equivalent to `version`, and has all fields that the request sets.
pub(super) fn draw<R: Request + PartialEq>(request: &R, version: i16) -> i16 {
    let mut ranges = EQUIVALENT.iter().filter(|(key, _)| *key == R::API_KEY);
    let Some((_, range)) = ranges.find(|(_, range)| range.contains(&version)) else {
        return version;
    };
    let other = draw::pick(&Vec::from_iter(range.clone()));
    if is_expressible(request, other) {
        other
    } else {
        version
    }
}

/// Encoding alone does not show this, because it drops ignorable fields.
fn is_expressible<R: Request + PartialEq>(request: &R, version: i16) -> bool {
    let mut writer = Writer::new();
    request.encode(&mut writer, version).is_ok()
        && R::decode(&mut Reader::new(writer.into_parts().0, 64 << 20), version)
            .is_ok_and(|decoded| decoded == *request)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_that_would_drop_a_field_is_not_used() {
        let request = FetchRequest {
            rack_id: "rack-1".into(),
            ..Default::default()
        };
        assert_eq!(
            [10, 11].map(|it| is_expressible(&request, it)),
            [false, true]
        );
    }
}
