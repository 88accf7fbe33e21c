//! Diaries: all that a node does while something happens to it is written down in `diaries/`, with the timers that it arms (`+`, with the
//! milliseconds that are left) and forgets (`-`). To accept changed ones, run with `UPDATE=1` and read the difference.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;

use highwater_core::api::Body;
use highwater_core::records::{Batch, check_stored};
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use highwater_core::{
    BrokerId, ConnId, Event, Fault, FetchedPartition, Lack, LogEvent, LogId, Lost, Offset, Time,
    TimerId,
};

use crate::alone::{
    Alone, by, delete, delete_below, one_batch, produce_batch, produce_of, recovered_from,
};

mod controller;
mod member;

const ME: BrokerId = BrokerId(1);
/// An id as any other.
const OTHER: BrokerId = BrokerId(0);

/// A node that shares the one partition of `both` with another broker.
pub(crate) struct Diary {
    alone: Alone,
    armed: BTreeMap<TimerId, Option<Time>>,
    text: String,
}

impl Diary {
    /// The first page: who leads.
    fn begin(leader: BrokerId) -> Self {
        let mut alone = Alone::with(|config| {
            (config.segment_bytes, config.checkpoint_bytes) = (200, 150);
        });
        alone.register(OTHER);
        alone.create_topic("both", 1, 2);
        alone.makeshift = true;
        for leader in [ME, OTHER, leader] {
            alone.elect("both", leader.0);
        }
        Self::of(alone)
    }

    /// Begins with a node that has lived already.
    pub(crate) fn of(mut alone: Alone) -> Self {
        alone.replies.clear();
        alone.diary = Some(Vec::new());
        let armed = armed(&alone);
        let text = String::new();
        Self { alone, armed, text }
    }

    /// Something happens, a moment after what was written down last: who arms a timer again moves it.
    pub(crate) fn page(&mut self, what: &str, happens: impl FnOnce(&mut Alone)) {
        // Shown if it goes wrong.
        println!("{what}");
        self.alone.pass(Duration::from_millis(1));
        happens(&mut self.alone);
        writeln!(self.text, "# {what}").expect("a string takes it");
        for output in self.alone.diary.replace(Vec::new()).into_iter().flatten() {
            writeln!(self.text, "{output:?}").expect("a string takes it");
        }
        let armed = armed(&self.alone);
        for (timer, at) in &armed {
            if self.armed.get(timer) != Some(at) {
                let left = at.map(|at| {
                    at.as_micros()
                        .saturating_sub(self.alone.now.mono.as_micros())
                });
                let left = left.expect("it is armed") / 1000;
                writeln!(self.text, "+ {timer:?} {left}").expect("a string takes it");
            }
        }
        for timer in self.armed.keys().filter(|timer| !armed.contains_key(timer)) {
            writeln!(self.text, "- {timer:?}").expect("a string takes it");
        }
        self.armed = armed;
        self.text.push('\n');
    }

    /// Compares it with what is written down.
    pub(crate) fn end(self, name: &str) {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/node/diaries");
        crate::answers::compare(&self.text, &format!("{folder}/{name}.txt"));
    }
}

/// The armed timers, and when they are due.
fn armed(alone: &Alone) -> BTreeMap<TimerId, Option<Time>> {
    let node = &alone.node;
    node.armed().map(|id| (id.clone(), node.due(&id))).collect()
}

fn log(alone: &Alone) -> LogId {
    let mut all = alone.node.partitions();
    all.find(|one| &*one.topic == "both")
        .expect("it is here")
        .id
}

/// The batch of one record that lies there in the leader's log.
fn placed(offset: Offset) -> Batch {
    let batch = one_batch(by(offset as i32));
    check_stored(&batch.placed(offset, 0)).expect("it is whole")
}

/// What the leader says in answer to a fetch.
fn says(alone: &mut Alone, change: impl FnOnce(&mut FetchedPartition)) {
    let mut part = FetchedPartition {
        topic_id: alone.node.image().topics["both"].id,
        partition: 0,
        error_code: 0,
        epoch: 0,
        high_watermark: 0,
        log_start: 0,
        compacted_to: None,
        arrivals: Vec::new(),
        diverging: None,
        batches: Vec::new(),
        damaged: false,
    };
    change(&mut part);
    alone.answer_fetch(OTHER, part);
}

#[test]
fn a_follower_and_what_becomes_of_it() {
    let mut diary = Diary::begin(OTHER);
    diary.page(
        "its leader has two records, and one is committed",
        |alone| {
            says(alone, |part| {
                (part.batches, part.high_watermark) = (vec![placed(0), placed(1)], 1);
            });
        },
    );
    diary.page("both are committed", |alone| {
        says(alone, |part| part.high_watermark = 2);
    });
    diary.page("a third comes, and the disk is slow", |alone| {
        alone.slow = true;
        says(alone, |part| {
            (part.batches, part.high_watermark) = (vec![placed(2)], 2);
        });
    });
    diary.page("it is on stable storage", |alone| {
        alone.slow = false;
        alone.flush();
    });
    diary.page("the leader hears of it", |alone| {
        // It holds the fetch before this one.
        let held = alone.called.clone();
        alone.fire(TimerId::Stored(OTHER));
        alone.called = held;
    });
    diary.page("the first records are deleted", |alone| {
        says(alone, |part| {
            (part.high_watermark, part.log_start) = (3, 2);
        });
    });
    diary.page("the leader refuses", |alone| {
        says(alone, |part| part.error_code = 6);
    });
    diary.page("it is asked again, and does not answer", |alone| {
        alone.fire(TimerId::Fetch(OTHER));
        let (peer, call) = alone.take_call::<FetchRequest>();
        alone.take(Event::Lost(Lost::Call(peer, call)));
    });
    diary.page(
        "the records of a batch that is damaged on its way",
        |alone| {
            says(alone, |part| part.damaged = true);
        },
    );
    diary.page("two more come", |alone| {
        says(alone, |part| {
            (part.batches, part.high_watermark) = (vec![placed(3), placed(4)], 3);
        });
    });
    diary.page("the leader has had no more than four", |alone| {
        says(alone, |part| {
            (part.diverging, part.high_watermark) = (Some((0, 4)), 3);
        });
    });
    diary.page("the log is cut", |alone| {
        let left = [placed(2), placed(3)].map(|batch| batch.bytes().clone());
        let recovered = recovered_from(2, &left.concat().into());
        let id = log(alone);
        alone.take(Event::Log(id, LogEvent::Opened(Box::new(recovered))));
    });
    diary.page("its disk is full", |alone| {
        alone.lack = Some(Lack::Room);
        says(alone, |part| {
            (part.batches, part.high_watermark, part.log_start) = (vec![placed(4)], 4, 2);
        });
    });
    diary.page("there is room again", |alone| {
        alone.lack = None;
        let id = log(alone);
        alone.take(Event::Log(id, LogEvent::Writable));
    });
    diary.page("it is to lead", |alone| alone.elect("both", ME.0));
    diary.page("another leads", |alone| alone.elect("both", OTHER.0));
    diary.page("nobody does", |alone| alone.elect("both", -1));
    diary.page("the topic goes", |alone| {
        alone.ask(5, delete("both"));
    });
    diary.end("follower");
}

/// The follower asks from the end of its log, and has stored all of it.
fn follow(alone: &mut Alone, end: Offset) {
    follow_with(alone, end, |_| {});
}

/// The same, with a changed request.
fn follow_with(alone: &mut Alone, end: Offset, change: impl FnOnce(&mut FetchRequest)) {
    let image = alone.node.image();
    let epoch = image.broker_epoch(OTHER).expect("it is registered");
    let topic = &image.topics["both"];
    let part = FetchPartition {
        current_leader_epoch: topic.partitions[0].leader_epoch,
        fetch_offset: end,
        flushed_end: end,
        last_fetched_epoch: -1,
        log_start_offset: 0,
        partition_max_bytes: 1000,
        ..FetchPartition::default()
    };
    let mut request = FetchRequest {
        replica_state: ReplicaState {
            replica_id: OTHER.0,
            replica_epoch: epoch,
            ..ReplicaState::default()
        },
        max_wait_ms: 500,
        min_bytes: 1,
        max_bytes: 1000,
        topics: vec![FetchTopic {
            topic_id: topic.id,
            partitions: vec![part],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    };
    change(&mut request);
    alone.send_as_broker(17, Body::Fetch(request));
}

/// A client writes a record that all who are in sync are to have.
fn write(alone: &mut Alone) {
    alone.send(9, produce_of(Default::default(), -1, 1000, &[("both", 0)]));
}

#[test]
fn a_leader_and_what_becomes_of_it() {
    let mut diary = Diary::begin(ME);
    diary.page("a client writes", write);
    diary.page("the follower has nothing", |alone| follow(alone, 0));
    diary.page("it has stored it", |alone| follow(alone, 1));
    diary.page("a client writes more", write);
    diary.page("a client that gives it no time", |alone| {
        let request = produce_of(Default::default(), -1, -1, &[("both", 0)]);
        let id = alone.send(9, request);
        alone.fire(TimerId::Park(id));
    });
    diary.page("a producer sends a batch twice", |alone| {
        for _ in 0..2 {
            let Body::Produce(mut request) = produce_batch(one_batch(by(0))) else {
                panic!("it writes");
            };
            request.topics[0].name = "both".into();
            alone.send(9, Body::Produce(request));
        }
    });
    diary.page("it goes away", |alone| {
        alone.take(Event::Lost(Lost::Connection(ConnId(1))));
    });
    diary.page("the follower is late", |alone| {
        alone.fire(TimerId::Lag(OTHER));
        alone.fire(TimerId::Lag(OTHER));
    });
    diary.page("it is to be let go", |alone| alone.fire(TimerId::InSync));
    diary.page("it has all again", |alone| follow(alone, 4));
    diary.page("it is to be let in", |alone| alone.fire(TimerId::InSync));
    diary.page("it asks again", |alone| follow(alone, 4));
    diary.page("it tells what it has meanwhile", |alone| {
        follow_with(alone, 4, |request| {
            request.max_wait_ms = 0;
            request.topics[0].partitions[0].partition_max_bytes = 0;
        });
    });
    diary.page("it has another past", |alone| {
        follow_with(alone, 4, |request| {
            request.topics[0].partitions[0].last_fetched_epoch = 9;
        });
    });
    diary.page("an earlier run of it asks", |alone| {
        follow_with(alone, 3, |request| {
            request.replica_state.replica_epoch -= 1;
        });
    });
    diary.page("it asks once more", |alone| follow(alone, 4));
    diary.page("the disk is slow", |alone| {
        alone.slow = true;
        write(alone);
    });
    diary.page("it hangs", |alone| {
        let id = log(alone);
        alone.fire(TimerId::Flush(id));
    });
    diary.page("it goes on", |alone| {
        alone.slow = false;
        alone.flush();
    });
    diary.page("more than a segment takes", |alone| {
        (0..4).for_each(|_| write(alone));
    });
    diary.page("the follower has that, too", |alone| follow(alone, 9));
    diary.page("the first record is deleted", |alone| {
        alone.send(2, delete_below("both", 0, 1));
    });
    diary.page("that takes too long", |alone| {
        let id = alone.send(2, delete_below("both", 0, 2));
        alone.fire(TimerId::Park(id));
    });
    diary.page("who has nothing begins where files do", |alone| {
        follow(alone, 0);
    });
    diary.page("it has all again", |alone| follow(alone, 9));
    diary.page("the others are too old", |alone| {
        alone.now.wall.0 = 1 << 40;
        alone.confirm_clock(OTHER);
        alone.fire(TimerId::Retention);
    });
    diary.page("the follower is not heard of", |alone| {
        alone.fire(TimerId::BrokerSession(OTHER));
    });
    diary.page("a client writes", write);
    diary.page("the disk fails", |alone| {
        let id = log(alone);
        alone.take(Event::Log(id, LogEvent::Failed(Fault::Io)));
    });
    diary.page("the controller hears of it", |alone| {
        alone.fire(TimerId::Heartbeat);
    });
    diary.end("leader");
}
