//! Which version of a request is spoken.

use highwater_core::wire::{Message, Request};

use crate::error::Error;

/// The newest version that both speak.
pub(crate) fn version<R: Request>(theirs: Option<(i16, i16)>) -> Result<i16, Error> {
    let common = theirs.and_then(|(min, max)| {
        let newest = newest::<R>().min(max);
        (newest >= min.max(R::MIN_VERSION)).then_some(newest)
    });
    common.ok_or(Error::Versions {
        request: R::NAME,
        theirs,
    })
}

/// The newest version of a request that this client fills in. Later ones of these name topics by their ids, or groups by
/// the dozen, and can do nothing that is asked for here.
fn newest<R: Request>() -> i16 {
    let stable = <R as Message>::MAX_VERSION - i16::from(R::UNSTABLE_LATEST);
    let mine = match R::NAME {
        "FetchRequest" => 12,
        // Later versions of these four opt in to the second transaction protocol (KIP-890).
        "ProduceRequest" => 11,
        "AddPartitionsToTxnRequest" => 3,
        "EndTxnRequest" | "TxnOffsetCommitRequest" => 4,
        "OffsetCommitRequest" => 9,
        "OffsetFetchRequest" => 7,
        "FindCoordinatorRequest" => 3,
        "DeleteTopicsRequest" => 5,
        _ => stable,
    };
    stable.min(mine)
}

#[cfg(test)]
mod tests {
    use highwater_core::wire::generated::{FetchRequest, InitProducerIdRequest};

    use super::*;

    #[test]
    fn the_newest_common_version_is_spoken() {
        assert_eq!(version::<FetchRequest>(Some((0, 18))).expect("common"), 12);
        assert_eq!(version::<FetchRequest>(Some((4, 7))).expect("common"), 7);
        assert_eq!(
            version::<InitProducerIdRequest>(Some((0, 6))).expect("common"),
            5
        );
        assert!(version::<FetchRequest>(Some((13, 18))).is_err());
        assert!(version::<FetchRequest>(Some((0, 3))).is_err());
        assert!(version::<FetchRequest>(None).is_err());
    }
}
