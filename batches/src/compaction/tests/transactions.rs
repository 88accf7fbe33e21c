//! What compaction keeps of transactions: their markers, and of those that were aborted nothing else.

use highwater_core::records::Marker;
use highwater_core::records::build::{NewRecord, transactional};

use super::*;

/// A record with this key in the transaction of a producer.
fn write_in(world: &mut World, producer: i64, key: u8) {
    write_key_in(world, producer, &[key]);
}

fn write_key_in(world: &mut World, producer: i64, key: &[u8]) {
    let record = NewRecord {
        key: Some(Bytes::copy_from_slice(key)),
        value: Some(vec![0; 100].into()),
        timestamp: world.now,
    };
    let by = Producer {
        id: producer,
        epoch: 0,
        sequence: 0,
    };
    world.write(&transactional(&[record], by), 0);
}

/// The transaction of a producer ends.
fn end(world: &mut World, producer: i64, committed: bool) {
    let marker = Marker {
        committed,
        coordinator_epoch: 0,
    };
    let end = world.log.end() + 1;
    world.write(&marker.batch(producer, 0, Wall(world.now)), 0);
    world.log.transactions.settle(end, end);
}

/// Compacts, and tells what is left: producer, offset, and whether it is a marker.
pub(super) fn compacted(world: &mut World) -> Vec<(i64, Offset, bool)> {
    compacted_or_given_up(world, true)
}

/// The same, if the compaction may be given up once all is rewritten.
fn compacted_or_given_up(world: &mut World, ends: bool) -> Vec<(i64, Offset, bool)> {
    let (log_end, now) = (world.log.end(), Wall(world.now));
    let safe = world.log.transactions.stable(log_end);
    if let Some(plan) = world.log.compaction(&RULES, safe, now, true) {
        let content = |id| Bytes::from(world.files[&id].clone());
        let (made, upto) = in_memory(&plan, 100 * KEY_BYTES, content);
        for (gone, segment, bytes) in made {
            assert!(
                world.log.replace(&gone, &segment, &[]),
                "it takes their place"
            );
            gone.iter().for_each(|id| drop(world.files.remove(id)));
            world.files.insert(segment.id(), bytes.into());
        }
        let upto = upto.filter(|_| ends);
        upto.map(|upto| world.log.on_compacted(upto));
    }
    let left = world
        .batches()
        .into_iter()
        .filter(|one| one.header().count > 0);
    let left = left.map(|one| *one.header());
    let left = left.map(|one| (one.producer_id, one.base_offset, one.is_control()));
    left.collect()
}

#[test]
fn what_was_aborted_supersedes_nothing_and_goes() {
    let mut world = World::new();
    write_in(&mut world, 1, 7);
    end(&mut world, 1, true);
    write_in(&mut world, 2, 7);
    end(&mut world, 2, false);
    (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    let left = compacted(&mut world);
    assert_eq!(left[..3], [(1, 0, false), (1, 1, true), (2, 3, true)]);
    // Nobody has anything to pass over.
    assert_eq!(world.log.transactions.aborted(0, 100), []);
    assert_eq!(world.reopen(None).transactions.aborted(0, 100), []);
}

#[test]
fn a_marker_stays_as_long_as_what_it_is_about_and_a_while_longer() {
    let mut world = World::new();
    for key in [7, 8] {
        write_in(&mut world, 1, key);
        end(&mut world, 1, true);
    }
    let fill = |world: &mut World| {
        (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    };
    fill(&mut world);
    let markers = |world: &mut World| {
        let left = compacted(world).into_iter();
        let markers = left.filter(|(_, _, is_marker)| *is_marker);
        markers.map(|(_, offset, _)| offset).collect::<Vec<_>>()
    };
    assert_eq!(markers(&mut world), [1, 3]);
    // The first record is superseded, and the last marker says where its producer is.
    write_in(&mut world, 2, 7);
    end(&mut world, 2, true);
    let second = world.log.end() - 1;
    fill(&mut world);
    assert_eq!(markers(&mut world), [1, 3, second]);
    world.now += 100;
    fill(&mut world);
    assert_eq!(markers(&mut world), [3, second]);
}

#[test]
fn the_marker_of_an_aborted_transaction_stays_while_readers_are_told_of_that() {
    let mut world = World::new();
    write_in(&mut world, 1, 7);
    end(&mut world, 1, false);
    write_in(&mut world, 1, 8);
    end(&mut world, 1, true);
    (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    for _ in 0..2 {
        let left = compacted_or_given_up(&mut world, false);
        assert_eq!(left[..2], [(1, 1, true), (1, 2, false)]);
        assert_eq!(world.log.transactions.aborted(0, 100).len(), 1);
        world.now += 100;
    }
    // Nobody is told of it any more once one has come to its end, and the next may take the marker.
    compacted(&mut world);
    (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    assert_eq!(compacted(&mut world)[0], (1, 2, false));
}

#[test]
fn a_marker_stays_though_what_it_is_about_lies_in_another_segment() {
    let mut world = World::new();
    write_in(&mut world, 1, 7);
    // More than are put together.
    (10..20).for_each(|key| write_in(&mut world, 2, key));
    end(&mut world, 1, true);
    end(&mut world, 2, true);
    // Where the producer is, another marker says.
    write_in(&mut world, 1, 8);
    end(&mut world, 1, true);
    for _ in 0..3 {
        (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
        let left = compacted(&mut world);
        assert_eq!((left[0], left[11]), ((1, 0, false), (1, 11, true)));
        world.now += 100;
    }
}

/// The key of a marker that commits is the number 1, as Kafka's `IntegerSerializer` writes it.
#[test]
fn markers_and_records_with_the_same_key_do_not_supersede_each_other() {
    let mut world = World::new();
    write_key_in(&mut world, 1, &[0, 0, 0, 1]);
    end(&mut world, 1, true);
    world.log.seal();
    assert_eq!(compacted(&mut world), [(1, 0, false), (1, 1, true)]);
    write_key_in(&mut world, 1, &[0, 0, 0, 1]);
    end(&mut world, 1, true);
    world.log.seal();
    let left = compacted(&mut world);
    assert_eq!(left, [(1, 1, true), (1, 2, false), (1, 3, true)]);
}

#[test]
fn markers_that_are_about_nothing_go_together_but_for_the_last_of_their_producer() {
    let mut world = World::new();
    for _ in 0..4 {
        write_in(&mut world, 1, 7);
        end(&mut world, 1, true);
    }
    for _ in 0..2 {
        world.append(&[(7, false)], -1, Compression::None, 0);
        world.log.seal();
        compacted(&mut world);
        world.now += 100;
    }
    assert_eq!(compacted(&mut world), [(1, 7, true), (-1, 9, false)]);
}

/// A follower copies the first segment whole, and may lead before it has trimmed that.
#[test]
fn an_aborted_record_below_the_log_start_is_still_known_as_aborted() {
    let mut world = World::new();
    write_in(&mut world, 2, 7);
    end(&mut world, 2, false);
    assert_eq!(world.log.begin_at(2), []);
    (0..20).for_each(|_| world.append(&[(0, false)], -1, Compression::None, 0));
    assert_eq!(compacted(&mut world)[0], (2, 1, true));
}
