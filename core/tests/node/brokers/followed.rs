//! What a follower takes of its leader's log, and what it deletes of its own.

use highwater_core::log::Log;
use highwater_core::records::build::{hole, transactional};
use highwater_core::wire::Request as _;
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::{
    DescribeProducersRequest, FetchRequest, PartitionChangeRecord,
};
use highwater_core::{Answer, Effect, Fault, Fetched, FlushPolicy, LogEvent, Notice};

use super::*;
use crate::alone::{delete, produce_of};
use crate::waits::{change, follow_with};

/// This broker follows a partition, and is given these batches of it.
fn given(alone: &mut Alone, number: i32, batches: Vec<Batch>, log_start: Offset) {
    let high_watermark = batches.last().expect("some").header().end_offset();
    let part = FetchedPartition {
        batches,
        high_watermark,
        log_start,
        ..fetched(alone, number)
    };
    alone.answer_fetch(OTHER, part);
}

fn log(alone: &Alone, number: i32) -> &Log {
    let mut all = alone.node.partitions();
    let followed = all.find(|p| &*p.topic == "both" && p.number == number);
    let log = followed.and_then(|partition| partition.log());
    log.expect("it is open")
}

/// After a crash there would be a gap.
#[test]
fn a_follower_deletes_nothing_that_it_has_not_stored() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    alone.slow = true;
    given(&mut alone, number, vec![placed(0, 0)], 1);
    assert_eq!(log(&alone, number).start(), 0);
    alone.flush();
    assert_eq!(log(&alone, number).start(), 1);
}

/// Its leader has begun another segment, and a follower hears nothing of that.
#[test]
fn a_follower_gives_back_the_room_of_all_that_is_deleted() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 1);
    assert_eq!(alone.trimmed, []);
    alone.fire(TimerId::Retention);
    let gone: Vec<Offset> = alone.trimmed.iter().map(|(_, base)| *base).collect();
    assert_eq!(gone, [0]);
    given(&mut alone, number, vec![placed(1, 0)], 1);
    assert_eq!(
        (log(&alone, number).start(), log(&alone, number).end()),
        (1, 2)
    );
}

#[test]
fn a_follower_takes_the_rest_of_what_its_leader_has_emptied_since() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 0);
    given(&mut alone, number, vec![hole(0, 4, 0)], 0);
    assert_eq!(log(&alone, number).end(), 5);
    // Nothing else is taken for emptied: neither what lies before a hole, nor records.
    let two = batch(
        &[NewRecord::default(), NewRecord::default()],
        Producer::NONE,
    );
    let two = check_stored(&two.placed(4, 0)).expect("it is whole");
    for unfit in [hole(6, 9, 0), hole(0, 4, 0), hole(0, 2, 0), two] {
        given(&mut alone, number, vec![unfit], 0);
        assert_eq!(log(&alone, number).end(), 5);
    }
}

/// It was away for long, and what it has yet to fetch is deleted.
#[test]
fn a_follower_begins_anew_where_its_leader_begins() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 0);
    let gone = FetchedPartition {
        error_code: ErrorCode::OffsetOutOfRange.code(),
        log_start: 7,
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, gone);
    let log = log(&alone, number);
    assert_eq!((log.start(), log.end()), (7, 7));
    // It may lead next.
    let mut all = alone.node.partitions();
    assert!(all.any(|partition| partition.number == number && partition.hw() == 7));
}

/// It wrote more than was committed, and was away while all before that was deleted.
#[test]
fn a_follower_goes_on_with_a_leader_that_knows_none_of_its_epochs() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let more = FetchedPartition {
        batches: vec![placed(0, 0), placed(1, 0)],
        high_watermark: 1,
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, more);
    let parts = FetchedPartition {
        diverging: Some((-1, 1)),
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, parts);
    assert_eq!((alone.node.offline().count(), alone.cuts.len()), (0, 1));
}

#[test]
fn what_was_true_in_an_earlier_epoch_is_not_believed() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 0);
    let parts = FetchedPartition {
        epoch: image(&alone, number).leader_epoch - 1,
        diverging: Some((-1, 0)),
        ..fetched(&alone, number)
    };
    let fetched = Fetched {
        error_code: 0,
        partitions: vec![parts],
    };
    alone.answer_fetch_with(OTHER, fetched);
    assert_eq!((alone.cuts.len(), log(&alone, number).end()), (0, 1));
}

/// However many others there are.
#[test]
fn a_follower_names_again_what_it_was_told_of_and_all_if_its_leader_forgot() {
    let (mut alone, ..) = controller();
    alone.create_topic("both", 6, 2);
    alone.fire(TimerId::Fetch(OTHER));
    let all = alone.fetched.clone();
    assert_eq!(all.len(), 3);
    let one = fetched(&alone, all[1]);
    alone.answer_fetch(OTHER, one);
    assert_eq!(alone.fetched, [all[1]]);
    let forgot = Fetched {
        error_code: ErrorCode::FetchSessionIdNotFound.code(),
        partitions: vec![],
    };
    alone.answer_fetch_with(OTHER, forgot);
    alone.fire(TimerId::Fetch(OTHER));
    assert_eq!(alone.fetched, all);
}

#[test]
fn an_answer_that_crosses_with_a_fetch_of_other_logs_is_followed_at_once() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    alone.fire(TimerId::Fetch(OTHER));
    let first = alone.called.remove(&FetchRequest::API_KEY);
    let (peer, call) = first.expect("it has asked");
    let part = FetchedPartition {
        epoch: image(&alone, number).leader_epoch,
        ..fetched(&alone, number)
    };
    alone.create_topic("other", 2, 2);
    alone.fire(TimerId::Fetch(OTHER));
    assert!(alone.called.contains_key(&FetchRequest::API_KEY));
    alone.fetched.clear();
    let told = Fetched {
        error_code: 0,
        partitions: vec![part],
    };
    alone.take(Event::Answered(peer, call, Answer::Fetch(told)));
    assert_eq!(alone.fetched, [number]);
}

/// The first may be an answer that came late.
#[test]
fn people_are_told_once_that_a_leader_keeps_sending_what_is_damaged() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let is_told = |note: &&Notice| matches!(note, Notice::LeaderDamaged { .. });
    for told in [0, 1, 1] {
        let damaged = FetchedPartition {
            damaged: true,
            ..fetched(&alone, number)
        };
        alone.answer_fetch(OTHER, damaged);
        assert_eq!(alone.noted.iter().filter(is_told).count(), told);
    }
}

#[test]
fn the_epochs_of_a_followers_log_never_fall() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    change(&mut alone, number, &[ME, OTHER], Some(OTHER));
    given(&mut alone, number, vec![placed(0, 1), placed(1, 0)], 0);
    assert_eq!(log(&alone, number).end(), 1);
}

/// It may lead next.
#[test]
fn a_follower_takes_no_more_for_committed_than_it_has() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let first = FetchedPartition {
        batches: vec![placed(0, 0)],
        high_watermark: 5,
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, first);
    assert_eq!(alone.node.partitions().map(|one| one.hw()).max(), Some(1));
}

/// Its leader has yet to hear that these records are to go.
#[test]
fn a_follower_that_has_deleted_more_than_its_leader_keeps_its_log() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 1);
    given(&mut alone, number, vec![placed(1, 0)], 0);
    assert_eq!(log(&alone, number).end(), 2);
}

/// What is too old is for its leader to say, whose clock may be another.
#[test]
fn a_follower_deletes_nothing_of_its_own_accord() {
    let mut alone = Alone::with(|config| config.retention_ms = 1);
    alone.register(OTHER);
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 0);
    alone.now.wall.0 += 1000;
    alone.fire(TimerId::Retention);
    assert_eq!(log(&alone, number).start(), 0);
}

#[test]
fn a_follower_asks_for_a_new_log_of_a_leader_that_it_follows_already() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    alone.expire();
    change(&mut alone, 1 - number, &[ME, OTHER], Some(OTHER));
    alone.expire();
    assert_eq!(alone.fetched, [1 - number]);
}

#[test]
fn a_follower_asks_no_more_for_a_topic_that_is_gone() {
    let (mut alone, ..) = controller();
    alone.create_topic("other", 2, 2);
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 0);
    // It has yet to tell what it has stored, and to ask in the new epoch.
    let mut due = alone.clone();
    change(&mut due, number, &[ME, OTHER], Some(OTHER));
    for mut alone in [alone, due] {
        alone.ask(5, delete("both"));
        assert!(alone.node.partitions().all(|one| &*one.topic != "both"));
        alone.fetched.clear();
        alone.pass(Duration::from_millis(100));
        alone.expire();
        assert_eq!(alone.fetched, []);
    }
}

#[test]
fn a_follower_that_waits_for_no_sync_tells_what_is_written() {
    let mut alone = Alone::with(|config| config.flush = FlushPolicy::Os);
    alone.register(OTHER);
    let number = led_there(&mut alone);
    alone.slow = true;
    given(&mut alone, number, vec![placed(0, 0)], 0);
    alone.fetched.clear();
    alone.fire(TimerId::Stored(OTHER));
    assert_eq!(alone.fetched, [number]);
}

#[test]
fn a_follower_asks_again_once_its_sync_has_ended() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    alone.slow = true;
    given(&mut alone, number, vec![placed(0, 0)], 0);
    alone.fire(TimerId::Syncs);
    given(&mut alone, number, vec![placed(1, 0)], 0);
    assert_eq!(log(&alone, number).end(), 1, "it takes nothing meanwhile");
    alone.flush();
    given(&mut alone, number, vec![placed(1, 0)], 0);
    assert_eq!(log(&alone, number).end(), 2);
}

#[test]
fn who_has_begun_anew_stays_in_sync_once_it_has_all_that_is_committed() {
    for (high_watermark, stays) in [(2, false), (1, true)] {
        let (mut alone, ..) = controller();
        let (id, number) = led_here(&mut alone);
        let damaged = Fault::Damaged {
            segment: 0,
            position: 0,
        };
        alone.take(Event::Log(id, LogEvent::Failed(damaged)));
        alone.fire(TimerId::Heartbeat);
        let first = FetchedPartition {
            batches: vec![placed(0, 0)],
            high_watermark,
            ..fetched(&alone, number)
        };
        alone.answer_fetch(OTHER, first);
        change(&mut alone, number, &[ME, OTHER], None);
        alone.fire(TimerId::Heartbeat);
        assert_eq!(image(&alone, number).isr.contains(&ME), stays);
    }
}

#[test]
fn a_follower_that_is_refused_keeps_what_its_leader_has_not_deleted() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    given(&mut alone, number, vec![placed(0, 0)], 0);
    let refused = FetchedPartition {
        error_code: ErrorCode::OffsetOutOfRange.code(),
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, refused);
    assert_eq!((alone.cuts.len(), log(&alone, number).end()), (0, 1));
    let asks = alone.called.contains_key(&FetchRequest::API_KEY);
    assert!(!asks, "it would be told the same at once");
}

#[test]
fn a_follower_names_each_partition_under_its_own_topic() {
    let (mut alone, ..) = controller();
    for name in ["both", "other"] {
        alone.create_topic(name, 2, 2);
    }
    alone.diary = Some(Vec::new());
    alone.fire(TimerId::Fetch(OTHER));
    let mut named = Vec::new();
    for output in alone.diary.iter().flatten() {
        if let Effect::Call(_, _, request) = output
            && let Body::Fetch(fetch) = &request.body
        {
            let names = &alone.node.image().names;
            named.extend(fetch.topics.iter().map(|one| &*names[&one.topic_id]));
        }
    }
    named.sort_unstable();
    assert_eq!(named, ["both", "other"]);
}

/// The leader cannot compare the tail with anything, and the transaction's marker is deleted.
#[test]
fn a_follower_whose_tail_ends_at_the_log_start_drops_its_open_transactions() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let producer = Producer {
        id: 7,
        epoch: 0,
        sequence: 0,
    };
    let open = transactional(&[NewRecord::default()], producer).placed(0, 0);
    let tail = FetchedPartition {
        batches: vec![check_stored(&open).expect("it is whole")],
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, tail);
    assert_eq!(log(&alone, number).transactions.stable(1), 0);
    // The second response is a late duplicate, which must not truncate again.
    for _ in 0..2 {
        let out_of_range = FetchedPartition {
            error_code: ErrorCode::OffsetOutOfRange.code(),
            log_start: 1,
            ..fetched(&alone, number)
        };
        alone.answer_fetch(OTHER, out_of_range);
    }
    let log = log(&alone, number);
    assert_eq!(
        (log.start(), log.end(), log.transactions.stable(1)),
        (1, 1, 1)
    );
    assert_eq!(alone.cuts.len(), 1);
}

#[test]
fn a_follower_describes_its_producers() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let producer = Producer {
        id: 7,
        epoch: 0,
        sequence: 0,
    };
    let bytes = batch(&[NewRecord::default()], producer).placed(0, 0);
    given(
        &mut alone,
        number,
        vec![check_stored(&bytes).expect("it is whole")],
        0,
    );
    let topics = vec![TopicRequest {
        name: "both".into(),
        partition_indexes: vec![number],
    }];
    let reply = alone.ask(
        0,
        Body::DescribeProducers(DescribeProducersRequest { topics }),
    );
    let Reply::Body(Response::DescribeProducers(response)) = reply else {
        panic!("not a DescribeProducers response: {reply:?}");
    };
    let row = &response.topics[0].partitions[0];
    assert_eq!(
        (row.error_code, row.active_producers[0].producer_id),
        (0, 7)
    );
}

#[test]
fn a_leader_does_not_admit_a_tail_that_it_cannot_verify() {
    let mut alone = Alone::with(|config| config.retention_ms = 0);
    alone.register(OTHER);
    let (_, number) = led_here(&mut alone);
    alone.learn_of(Record::PartitionChange(PartitionChangeRecord {
        topic_id: alone.node.image().topics["both"].id,
        partition: number,
        isr: Some(vec![ME.0]),
        new_leader: true,
        leader: ME.0,
        ..PartitionChangeRecord::default()
    }));
    alone.ask(
        9,
        produce_of(NewRecord::default(), 1, 1000, &[("both", number)]),
    );
    alone.pass_until(1);
    alone.confirm_clock(OTHER);
    alone.fire(TimerId::Retention);
    assert_eq!(log(&alone, number).oldest(), 1);
    // The follower's last record is of the former epoch 0, of the current epoch 1, or it has none.
    for (last_epoch, is_admitted) in [(0, false), (1, true), (-1, true)] {
        let mut alone = alone.clone();
        let code = follow_with(&mut alone, ("both", number), 1, |asked| {
            (asked.last_fetched_epoch, asked.log_start_offset) = (last_epoch, 1);
        });
        // Sends the AlterPartition request, if there is one.
        alone.expire();
        let is_out_of_range = code == Some(ErrorCode::OffsetOutOfRange.code());
        assert_eq!(is_out_of_range, !is_admitted, "epoch {last_epoch}");
        assert_eq!(image(&alone, number).isr.contains(&OTHER), is_admitted);
    }
}
