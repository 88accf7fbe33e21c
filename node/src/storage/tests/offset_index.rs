//! Reads through the index file of a sealed segment.

use highwater_core::Gen;
use highwater_core::log::{IndexEntry, OffsetIndex};

use super::rig::{FOLDER, ID, Owner};
use super::*;
use crate::io::process;

/// The segment's bounds cannot show that a file with the same bounds has other batches.
#[test]
fn a_read_uses_only_the_entries_that_its_segment_confirms() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.fill().await;
        let segment = owner.log.segments.iter().next().expect("a segment").clone();
        let (offset, first) = owner.known().batches[0].clone();
        let path = data
            .join(FOLDER)
            .join(crate::storage::offset_index::file_name(segment.id()));
        let file = owner.logs.file(ID, segment.id()).expect("an open log");
        let boundary = first.len() as u64;
        for (generation, position, near) in [(0, boundary, boundary), (1, boundary + 1, 0)] {
            let entry = IndexEntry {
                offset,
                position,
                max_timestamp_before: 0,
            };
            put(&path, &OffsetIndex(vec![entry]).encode(&segment)).await;
            let index = owner
                .logs
                .index_file_of(ID, Gen(generation), &segment)
                .expect("an open log");
            let mut plan = owner.log.plan(ID, offset, segment.end, 1).expect("records");
            let file = file.open().await.expect("a segment");
            index
                .seek(&mut plan, None, None, file)
                .await
                .expect("a segment");
            assert_eq!(plan.near, near);
        }
    });
}
