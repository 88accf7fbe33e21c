//! Finds the Kafka requests and responses in a connection's bytes.

use std::collections::BTreeMap;

use highwater_core::wire::frame;
use highwater_io_sim::clock;
use highwater_io_sim::net::{Received, Tap};

use super::{Event, Kind, record};

/// A frame's length, then a request's API key, version and correlation ID.
const HEAD_BYTES: usize = 12;

/// Requests without a response, such as Produce with acks=0, are forgotten beyond this many.
const MAX_PENDING: usize = 1_024;

pub(super) fn tap() -> Box<dyn Tap> {
    Box::new(Connection::default())
}

#[derive(Default, Debug)]
struct Connection {
    requests: Frames,
    responses: Frames,
    /// The API of each request that awaits its response, by correlation ID.
    pending: BTreeMap<i32, &'static str>,
}

/// The frame that one direction is in the middle of.
#[derive(Default, Debug)]
struct Frames {
    head: [u8; HEAD_BYTES],
    received: usize,
}

impl Frames {
    /// Consumes bytes up to the end of the frame. Returns the frame's first bytes and its length once it is complete.
    fn next(&mut self, bytes: &mut &[u8]) -> Option<([u8; HEAD_BYTES], usize)> {
        while !bytes.is_empty() {
            let count = if self.received < HEAD_BYTES {
                self.head[self.received] = bytes[0];
                1
            } else {
                bytes.len().min(self.length() - self.received)
            };
            *bytes = &bytes[count..];
            self.received += count;
            if self.received >= 4 && self.received == self.length() {
                let Self { head, received } = std::mem::take(self);
                return Some((head, received));
            }
        }
        None
    }

    fn length(&self) -> usize {
        4 + int(&self.head, 0) as u32 as usize
    }
}

fn int(head: &[u8; HEAD_BYTES], at: usize) -> i32 {
    i32::from_be_bytes([head[at], head[at + 1], head[at + 2], head[at + 3]])
}

impl Tap for Connection {
    fn received(&mut self, received: Received<'_>) {
        let frames = if received.is_to_server {
            &mut self.requests
        } else {
            &mut self.responses
        };
        let mut bytes = received.bytes;
        while let Some((head, length)) = frames.next(&mut bytes) {
            let (kind, text) = if received.is_to_server {
                let api = frame::api(i16::from_be_bytes([head[4], head[5]]))
                    .map_or("Unknown", |api| api.name);
                if self.pending.len() == MAX_PENDING {
                    self.pending.pop_first();
                }
                self.pending.insert(int(&head, 8), api);
                (Kind::Request, format!("{api} request, {length} bytes"))
            } else {
                let api = self.pending.remove(&int(&head, 4)).unwrap_or("Unknown");
                (Kind::Response, format!("{api} response, {length} bytes"))
            };
            let origin = Some((received.from, received.sent));
            record(|timeline| {
                timeline.push(Event {
                    time: clock::mono(),
                    machine: madsim::plugin::node(),
                    kind,
                    origin,
                    text,
                })
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_found_wherever_the_stream_is_split() {
        let frame = |length: u8| [vec![0, 0, 0, length], vec![length; length.into()]].concat();
        let stream = [frame(20), frame(0), frame(4), frame(8)].concat();
        for size in 1..stream.len() {
            let (mut frames, mut lengths) = (Frames::default(), Vec::new());
            for mut piece in stream.chunks(size) {
                while let Some((_, length)) = frames.next(&mut piece) {
                    lengths.push(length);
                }
            }
            assert_eq!(lengths, [24, 4, 8, 12], "pieces of {size}");
        }
    }
}
