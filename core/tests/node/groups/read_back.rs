//! A coordinator reads its log back, and that changes meanwhile.

use highwater_core::wire::generated::ConfigRecord;
use highwater_core::{Effect, Offset};

use super::*;

/// Why it is not told where the group is.
fn refusal(alone: &mut Alone) -> i16 {
    let request = OffsetFetchRequest {
        group_id: GROUP,
        ..OffsetFetchRequest::default()
    };
    let Reply::Body(Response::OffsetFetch(answer)) = alone.ask(5, Body::OffsetFetch(request))
    else {
        panic!("an answer of the same kind");
    };
    answer.error_code
}

/// Its log is read back while what is old in it goes: `cleanup.policy` has `delete`, too.
#[test]
fn a_coordinator_comes_to_the_end_of_a_log_that_is_trimmed_meanwhile() {
    let mut alone = Alone::with(|config| {
        config.offsets_partitions = 1;
        config.offsets_segment_bytes = Some(1 << 20);
    });
    alone.create_topic("wide", PARTITIONS, 1);
    let find = FindCoordinatorRequest {
        key: GROUP,
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    for (name, value) in [
        ("cleanup.policy", "compact,delete"),
        ("retention.bytes", "1"),
    ] {
        alone.learn_of(Record::Config(ConfigRecord {
            resource_type: 2,
            resource: "__consumer_offsets".into(),
            name: name.into(),
            value: Some(value.into()),
            ..ConfigRecord::default()
        }));
    }
    for _ in 0..4 {
        assert_eq!(commit(&mut alone, PARTITIONS, 3000), [0]);
    }
    let starts = |alone: &Alone| -> Vec<(Offset, usize)> {
        let logs = alone.node.partitions();
        let logs = logs.filter(|one| &*one.topic == "__consumer_offsets");
        let logs = logs.filter_map(Partition::log);
        logs.map(|log| (log.start(), log.segments.iter().count()))
            .collect()
    };
    let before = starts(&alone);
    // Another epoch begins, and the log is read.
    alone.reads_late = true;
    alone.elect("__consumer_offsets", 1);
    alone.fire(TimerId::Retention);
    let after = starts(&alone);
    assert!(
        before[0].1 > 1 && after[0].0 > before[0].0,
        "{before:?}, {after:?}"
    );
    alone.reads_late = false;
    alone.give_read();
    // COORDINATOR_LOAD_IN_PROGRESS, though nothing is being read any more.
    assert_eq!(refusal(&mut alone), 0);
}

#[test]
fn a_coordinator_whose_log_is_being_opened_is_worth_waiting_for() {
    let mut alone = Alone::with(|config| config.offsets_partitions = 1);
    alone.unread = true;
    let find = FindCoordinatorRequest {
        key: GROUP,
        ..FindCoordinatorRequest::default()
    };
    alone.send(1, Body::FindCoordinator(find));
    assert_eq!(
        refusal(&mut alone),
        ErrorCode::CoordinatorLoadInProgress.code()
    );
}

/// Another epoch begins, and its log is read: what a disk says that finds nothing there.
fn reign(alone: &mut Alone) -> Event {
    (alone.reads_late, alone.diary) = (true, Some(Vec::new()));
    alone.elect("__consumer_offsets", 1);
    alone.reads_late = false;
    let mut done = alone.diary.take().into_iter().flatten();
    let nothing = done.find_map(|output| match output {
        Effect::Read(read, _) => Some(Event::Read(read, Bytes::new())),
        _ => None,
    });
    nothing.expect("it reads")
}

#[test]
fn who_cannot_read_its_log_back_is_no_coordinator() {
    let mut alone = coordinator();
    commit(&mut alone, 1, 0);
    let nothing = reign(&mut alone);
    alone.take(nothing);
    assert_eq!(refusal(&mut alone), ErrorCode::NotCoordinator.code());
}

#[test]
fn what_was_read_for_a_former_coordinator_is_nothing_to_the_next() {
    let mut alone = coordinator();
    commit(&mut alone, 1, 0);
    let late = reign(&mut alone);
    reign(&mut alone);
    alone.take(late);
    alone.give_read();
    assert_eq!(committed(&mut alone), 7);
}

#[test]
fn a_load_waits_for_a_slot() {
    let mut alone = coordinator();
    commit(&mut alone, 1, 0);
    // Each load has a read outstanding, which keeps its slot although the next epoch cancels it.
    alone.reads_late = true;
    for _ in 0..20 {
        alone.elect("__consumer_offsets", 1);
    }
    assert_eq!(alone.read.len(), 16);
    alone.reads_late = false;
    alone.give_read();
    assert_eq!(committed(&mut alone), 7);
}
