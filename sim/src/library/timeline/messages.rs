//! Adds the Kafka requests and responses of each connection to the timeline.

use std::cell::RefCell;

use highwater_io_sim::clock;
use highwater_io_sim::net::{Received, Tap};
use highwater_testkit::{Conversation, Direction, Topics};

use super::{Kind, lane, record};

thread_local! {
    static TOPICS: RefCell<Topics> = RefCell::default();
}

pub(super) fn tap() -> Box<dyn Tap> {
    Box::new(Connection::default())
}

#[derive(Default, Debug)]
struct Connection(Conversation);

impl Tap for Connection {
    fn received(&mut self, received: Received<'_>) {
        let (direction, kind) = match received.is_to_server {
            true => (Direction::ToBroker, Kind::Request),
            false => (Direction::ToClient, Kind::Response),
        };
        let origin = Some((lane(received.from), received.sent));
        for text in
            TOPICS.with_borrow_mut(|topics| self.0.describe(direction, received.bytes, topics))
        {
            record(|timeline| {
                timeline.push(
                    clock::mono(),
                    lane(madsim::plugin::node()),
                    kind,
                    origin,
                    text,
                )
            });
        }
    }
}
