//! The log of a leader is cut back and opened again, and it leads on in the same epoch: it must not have forgotten what it knew.

use highwater_core::api::{Reply, Response};
use highwater_core::records::build::NewRecord;
use highwater_core::wire::generated::AlterPartitionRequest;
use highwater_core::{BrokerId, ErrorCode, Event, Lack, LogEvent, MetaEvent, QuorumRole, TimerId};

use crate::alone::{Alone, produce_of, recovered};
use crate::waits::{change, follow};

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);

/// A leader that is alone in sync asks for a follower to be let in. Before it hears what became of that, its log is cut back for
/// want of room or of a descriptor, and it leads on in the same epoch. The follower may be in sync by now, and be elected.
#[test]
fn a_leader_that_had_no_room_remembers_who_may_be_in_sync() {
    for is_cut in [false, true] {
        let mut alone = Alone::new();
        alone.makeshift = true;
        alone.register(OTHER);
        alone.create_topic("both", 2, 2);
        let partitions = alone.node.image().topics["both"].partitions.iter();
        let mut leaders = partitions.map(|partition| partition.leader);
        let number = leaders.position(|leader| leader == Some(ME));
        let number = number.expect("each leads one of them") as i32;
        change(&mut alone, number, &[ME], None);
        // The controller is another broker, which answers nothing in time.
        let controller = OTHER;
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
            controller,
        })));
        follow(&mut alone, number, 0, 0);
        alone.fire(TimerId::InSync);
        alone.take_call::<AlterPartitionRequest>();
        alone.replies.clear();
        let send = |alone: &mut Alone| {
            let produce = produce_of(NewRecord::default(), -1, 1000, &[("both", number)]);
            alone.send(9, produce);
            alone.replies.pop().map(|(_, reply)| {
                let Reply::Body(Response::Produce(answer)) = reply else {
                    panic!("a produce is answered by a produce response");
                };
                answer.responses[0].partition_responses[0].error_code
            })
        };
        if is_cut {
            let log = {
                let mut logs = alone.node.partitions();
                let led = logs.find(|one| &*one.topic == "both" && one.number == number);
                led.expect("it is here").id
            };
            alone.lack = Some(Lack::Descriptors);
            assert!(send(&mut alone).is_some_and(|code| code != 0));
            alone.lack = None;
            alone.take(Event::Log(log, LogEvent::Writable));
        }
        assert_eq!(
            send(&mut alone),
            None,
            "it is acknowledged, and the other, which may be in sync, lacks it (cut: {is_cut})"
        );
    }
}

/// A leader whose session is over answers nobody, unless its followers speak for it. A log that is opened again meanwhile, cut back for
/// want of a descriptor, is led in the same epoch, and is no news of anybody.
#[test]
fn who_may_have_been_deposed_answers_nobody_though_its_log_is_opened_again() {
    for is_cut in [false, true] {
        let mut alone = Alone::new();
        alone.register(OTHER);
        alone.create_topic("both", 2, 2);
        let led = {
            let mut logs = alone.node.partitions();
            let led = logs.find(|one| &*one.topic == "both" && one.leading().is_some());
            let led = led.expect("each leads one of them");
            (led.id, led.number)
        };
        let (log, number) = led;
        let controller = OTHER;
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
            controller,
        })));
        let send = |alone: &mut Alone| {
            let produce = produce_of(NewRecord::default(), 1, 1000, &[("both", number)]);
            let Reply::Body(Response::Produce(answer)) = alone.ask(9, produce) else {
                panic!("a produce is answered by a produce response");
            };
            answer.responses[0].partition_responses[0].error_code
        };
        assert_eq!(send(&mut alone), 0);
        if is_cut {
            alone.lack = Some(Lack::Descriptors);
            assert!(send(&mut alone) != 0);
            alone.lack = None;
        }
        alone.fire(TimerId::OwnSession);
        if is_cut {
            let stored = &alone.stored[&log][0];
            let bytes = stored.batch.placed(stored.base_offset, stored.leader_epoch);
            let opened = LogEvent::Opened(Box::new(recovered(&bytes)));
            alone.take(Event::Log(log, opened));
            alone.take(Event::Log(log, LogEvent::Writable));
        }
        let not_leader = ErrorCode::NotLeaderOrFollower.code();
        assert_eq!(send(&mut alone), not_leader, "cut: {is_cut}");
    }
}
