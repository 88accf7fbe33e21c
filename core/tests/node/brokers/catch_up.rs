//! A follower that is behind: how fast it fetches, and how it rejoins the ISR while writes continue.

use highwater_core::wire::Request as _;
use highwater_core::wire::generated::FetchRequest;

use super::*;
use crate::alone::produce_of;
use crate::waits::{change, follow_with, led};

/// A leader that is alone in its ISR.
struct Busy {
    alone: Alone,
    number: i32,
    log: LogId,
}

impl Busy {
    fn new() -> Self {
        let (mut alone, number) = led();
        change(&mut alone, number, &[ME], None);
        let led = alone
            .node
            .partitions()
            .find(|it| &*it.topic == "both" && it.number == number);
        let log = led.expect("it is hosted").id;
        Self { alone, number, log }
    }

    /// Writes records, and returns the high watermark.
    fn write(&mut self, records: usize) -> Offset {
        for _ in 0..records {
            (self.alone).send(
                9,
                produce_of(NewRecord::default(), -1, 1_000, &[("both", self.number)]),
            );
        }
        self.alone
            .node
            .partition(self.log)
            .expect("it is hosted")
            .hw()
    }

    fn fetch(&mut self, stored: Offset) {
        follow_with(&mut self.alone, ("both", self.number), stored, |row| {
            row.partition_max_bytes = 1_000
        });
    }

    fn time_out(&mut self) {
        self.alone.fire(TimerId::Join(self.log, OTHER));
    }

    /// The follower passes its trial, and the high watermark is held at 2.
    fn held() -> Self {
        let mut this = Self::new();
        for stored in 0..2 {
            assert_eq!(this.write(1), stored + 1);
            this.fetch(stored);
        }
        assert_eq!(this.write(1), 2);
        this
    }
}

#[test]
fn the_high_watermark_waits_for_a_follower_that_keeps_up_until_it_has_joined() {
    let mut busy = Busy::held();
    busy.fetch(2);
    busy.alone.expire();
    assert_eq!(image(&busy.alone, busy.number).isr, [ME, OTHER]);
    busy.fetch(3);
    assert_eq!(busy.write(0), 3);
}

#[test]
fn a_hold_ends_within_a_second_and_is_not_repeated_at_once() {
    let mut busy = Busy::held();
    busy.alone.pass(Duration::from_secs(1));
    busy.alone.expire();
    assert_eq!(busy.write(0), 3);
    for stored in 2..6 {
        busy.fetch(stored);
        assert_eq!(busy.write(1), stored + 2);
    }
}

#[test]
fn a_follower_that_is_too_slow_or_falls_behind_delays_nobody() {
    let mut slow = Busy::new();
    for stored in 0..4 {
        assert_eq!(slow.write(1), stored + 1);
        slow.fetch(stored);
        slow.time_out();
    }
    let mut behind = Busy::new();
    behind.write(1);
    behind.fetch(0);
    behind.write(10);
    behind.fetch(1);
    assert_eq!(behind.write(1), 12);
}

/// Answers each Fetch for records with one large batch, while no fsync completes. Returns how many were sent.
fn fetch_until_blocked(alone: &mut Alone, number: i32, high_watermark: Offset) -> Offset {
    let record = NewRecord {
        value: Some(vec![0; 600_000].into()),
        ..NewRecord::default()
    };
    let large = batch(&[record], Producer::NONE);
    let end = |alone: &Alone| {
        let followed = alone.node.partitions().find(|it| it.following().is_some());
        followed.and_then(|it| it.log()).expect("it is open").end()
    };
    let first = end(alone);
    alone.fire(TimerId::Fetch(OTHER));
    while end(alone) < first + 10 && !alone.node.armed().any(|it| it == TimerId::Backpressure) {
        let part = FetchedPartition {
            batches: vec![check_stored(&large.placed(end(alone), 0)).expect("it is whole")],
            high_watermark,
            ..fetched(alone, number)
        };
        alone.answer_fetch_with(
            OTHER,
            highwater_core::Fetched {
                error_code: 0,
                partitions: vec![part],
            },
        );
    }
    end(alone) - first
}

#[test]
fn a_follower_stops_fetching_until_its_disk_has_stored_and_sooner_outside_the_isr() {
    for (isr, batches) in [(&[OTHER][..], 1), (&[OTHER, ME], 4)] {
        let (mut alone, ..) = controller();
        let number = led_there(&mut alone);
        change(&mut alone, number, isr, None);
        alone.slow = true;
        assert_eq!(fetch_until_blocked(&mut alone, number, 100), batches);
        alone.called.remove(&FetchRequest::API_KEY);
        alone.flush();
        alone.expire();
        assert!(alone.called.contains_key(&FetchRequest::API_KEY));
        // The fsyncs are fast, so the window grows.
        fetch_until_blocked(&mut alone, number, 100);
        alone.flush();
        alone.expire();
        let more = fetch_until_blocked(&mut alone, number, 100);
        assert!(more > batches, "{more} after {batches}");
    }
}

/// Follows two partitions outside their ISRs. Partition 0 has caught up, and has fsynced neither of its two batches. Partition 1 is far
/// behind, and waits for the whole window.
fn copy_beside_busy_partition(mut alone: Alone) -> Alone {
    for number in 0..2 {
        change(&mut alone, number, &[OTHER], Some(OTHER));
    }
    alone.slow = true;
    let epoch = image(&alone, 0).leader_epoch;
    for (number, batches, high_watermark) in [
        (0, vec![placed(0, epoch)], 1),
        (0, vec![placed(1, epoch)], 2),
        (1, vec![], 1_000_000),
    ] {
        let part = FetchedPartition {
            batches,
            high_watermark,
            ..fetched(&alone, number)
        };
        alone.answer_fetch(OTHER, part);
    }
    assert!(is_waiting(&alone));
    alone
}

fn is_waiting(alone: &Alone) -> bool {
    alone.node.armed().any(|it| it == TimerId::Backpressure)
}

#[test]
fn a_partition_that_has_caught_up_and_stays_busy_does_not_hold_up_a_copy() {
    let (mut alone, ..) = controller();
    led_there(&mut alone);
    let mut alone = copy_beside_busy_partition(alone);
    let mut partitions = alone.node.partitions();
    let busy = partitions.find(|it| &*it.topic == "both" && it.number == 0);
    let (log, generation) = busy
        .map(|it| (it.id, it.generation()))
        .expect("it is hosted");
    drop(partitions);
    alone.take(Event::Log(
        log,
        LogEvent::Flushed {
            upto: 1,
            generation,
        },
    ));
    alone.expire();
    assert!(!is_waiting(&alone));
}

#[test]
fn a_late_response_of_the_previous_leader_does_not_end_a_copy() {
    let ((mut alone, ..), previous) = (controller(), BrokerId(3));
    alone.register(previous);
    alone.create_topic("both", 2, 3);
    change(&mut alone, 1, &[previous], Some(previous));
    alone.fire(TimerId::Fetch(previous));
    let (peer, call) = alone.take_call::<FetchRequest>();
    let mut alone = copy_beside_busy_partition(alone);
    alone.expire();
    alone.called.clear();
    let late = highwater_core::Fetched {
        error_code: 0,
        partitions: vec![fetched(&alone, 1)],
    };
    alone.take(Event::Answered(
        peer,
        call,
        highwater_core::Answer::Fetch(late),
    ));
    alone.expire();
    assert!(is_waiting(&alone) || alone.called.contains_key(&FetchRequest::API_KEY));
}
