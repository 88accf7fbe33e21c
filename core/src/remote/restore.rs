//! Finds a partition's log among its objects, without the metadata that listed them.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::segment::RemoteSegment;
use crate::ids::Offset;

/// Returns the last run of consecutive segments and its base offset, given the base offset and entry of each object.
///
/// An orphan has only committed records too, but may end elsewhere than the object that replaced it. The latest upload at an offset is
/// the one that the next upload continued. Objects before a gap are left out: retention was deleting them.
pub fn chain(
    objects: impl IntoIterator<Item = (Offset, RemoteSegment)>,
) -> Option<(Offset, Vec<RemoteSegment>)> {
    let mut latest: BTreeMap<Offset, RemoteSegment> = BTreeMap::new();
    for (base, segment) in objects {
        let kept = latest.entry(base).or_insert(segment);
        if segment.upload > kept.upload {
            *kept = segment;
        }
    }
    let mut chain: Option<(Offset, Vec<RemoteSegment>)> = None;
    for (base, segment) in latest {
        match &mut chain {
            Some((_, segments)) if segments.last().is_some_and(|last| last.end == base) => {
                segments.push(segment)
            }
            _ => chain = Some((base, Vec::from([segment]))),
        }
    }
    chain
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::segment::UploadId;

    #[test]
    fn orphans_and_objects_before_a_gap_are_left_out() {
        let object = |base, end, epoch| {
            (
                base,
                RemoteSegment {
                    end,
                    max_timestamp: 0,
                    size: 1,
                    last_epoch: 0,
                    upload: UploadId { epoch, attempt: 1 },
                },
            )
        };
        let objects = [
            object(0, 5, 0),
            object(10, 20, 0),
            object(20, 28, 1),
            object(20, 30, 0),
            object(28, 40, 1),
        ];
        let (base, segments) = chain(objects).unwrap();
        assert_eq!(
            (base, Vec::from_iter(segments.iter().map(|one| one.end))),
            (10, Vec::from([20, 28, 40]))
        );
        assert_eq!(chain([]), None);
    }
}
