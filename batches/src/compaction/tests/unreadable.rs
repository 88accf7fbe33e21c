//! Batches that compaction cannot read: a topic takes any that are compressed as long as it demands nothing of them.

use super::transactions::compacted;
use super::*;

/// Batches that begin with a value of key 1: one says that it has more records than it has, and one cannot be unpacked here.
fn unreadable() -> [Batch; 2] {
    let record = Record {
        key: Some(vec![1].into()),
        value: Some(vec![1].into()),
        ..Record::default()
    };
    let whole = batch(&[record], Producer::NONE, Compression::Gzip);
    let header = Header::parse(&whole).expect("it is whole");
    let miscounted = Header {
        count: 2,
        last_offset_delta: 1,
        ..header
    };
    [miscounted, header.with_compression(Compression::Zstd)]
        .map(|header| with_header(&header, &whole[HEADER_LEN..]))
}

/// Consumers may be able to read it: one that unpacks to more than a broker looks inside of, for example.
#[test]
fn what_cannot_be_read_stays_and_so_do_the_deletions_behind_it() {
    for batch in unreadable() {
        let mut world = World::new();
        world.write(&batch, 0);
        // More than are put together.
        (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
        let deletion = world.log.end();
        world.append(&[(1, true)], -1, Compression::None, 0);
        for _ in 0..3 {
            world.append(&[(2, false)], -1, Compression::None, 0);
            world.log.seal();
            let left = compacted(&mut world);
            assert_eq!(world.batches()[0].header().crc, batch.header().crc);
            assert!(left.contains(&(-1, deletion, false)), "a key came back");
            world.now += 100;
        }
    }
}

#[test]
fn a_compaction_reports_a_batch_that_it_cannot_decode() {
    for batch in unreadable() {
        let mut world = World::new();
        world.write(&batch, 0);
        world.log.seal();
        let end = world.log.end();
        let plan = world.log.compaction(&RULES, end, Wall(0), true).unwrap();
        let keys = Keys::new(&plan, &[0; 16], 1024);
        // A batch beyond the learned keys is not read either, but the log does not count as compacted there.
        for (upto, expected) in [(end, true), (0, false)] {
            let mut stayed = Stayed::default();
            Rewrite::new(&plan, (&keys, upto), &mut stayed, &plan.sources).take(&batch);
            assert_eq!(stayed.has_undecoded(), expected);
        }
    }
}
