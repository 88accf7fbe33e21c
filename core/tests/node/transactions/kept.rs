//! What is kept of transactions: by retention, by compaction, by whoever leads next.

use highwater_core::records::Marker;

use super::*;

#[test]
fn what_a_transaction_wrote_is_not_deleted_before_it_has_ended() {
    let mut alone = node_with(|config| config.segment_bytes = 100);
    let by = writer(&mut alone);
    let start = |alone: &Alone| partition(alone, "t").log().map(|log| log.start());
    alone.pass_until(i64::from(u32::MAX));
    alone.fire(TimerId::Retention);
    assert_eq!(start(&alone), Some(0));
    assert_eq!(end(&mut alone, by, true), 0);
    alone.fire(TimerId::Retention);
    assert_eq!(start(&alone), Some(1));
}

#[test]
fn what_a_transaction_wrote_is_not_compacted_before_it_has_ended() {
    let mut alone = node_with(|config| {
        config.segment_bytes = 100;
        config.cleanup_policy = "compact".into();
    });
    let by = writer(&mut alone);
    let next = Producer { sequence: 1, ..by };
    assert_eq!(produce(&mut alone, next, Some(ID)), 0);
    alone.fire(TimerId::Compaction);
    let id = partition(&alone, "t").id;
    assert!(alone.compactions.iter().all(|(log, _)| *log != id));
}

#[test]
fn who_has_a_transaction_open_is_not_forgotten() {
    let mut alone = node();
    let by = writer(&mut alone);
    (0..2).for_each(|_| alone.fire(TimerId::Producers));
    let next = Producer { sequence: 1, ..by };
    assert_eq!(produce(&mut alone, next, Some(ID)), 0);
}

#[test]
fn who_begins_to_lead_knows_what_was_stable() {
    let mut alone = node();
    alone.register(OTHER);
    alone.create_topic("both", 1, 2);
    alone.makeshift = true;
    alone.elect("both", OTHER.0);
    let by = Producer {
        id: 5,
        epoch: 0,
        sequence: 0,
    };
    let Body::Produce(written) = request(by, Some(ID)) else {
        panic!("a produce");
    };
    let marker = Marker {
        committed: true,
        coordinator_epoch: 0,
    };
    let batches = [
        written.topics[0].partitions[0].batch.clone().expect("one"),
        marker.batch(by.id, by.epoch, Wall(0)),
    ];
    let placed = batches.iter().zip(0..);
    let placed = placed.map(|(batch, offset)| batch.placed(offset, 0));
    copy(&mut alone, "both", placed);
    alone.elect("both", 1);
    assert_eq!(partition(&alone, "both").stable(), 2);
}

#[test]
fn a_coordinator_looks_from_its_start_on_for_what_has_expired() {
    let alone = node();
    for topic in ["__consumer_offsets", "__transaction_state"] {
        let expiry = TimerId::Expiry(partition(&alone, topic).id);
        assert!(alone.node.armed().any(|timer| timer == expiry), "{topic}");
    }
}
