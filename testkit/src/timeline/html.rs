//! Writes a timeline as one self-contained HTML page.
//!
//! The events are in compressed chunks. The page inflates a chunk only to show it, so its size hardly affects the time to open it.

use std::collections::BTreeMap;
use std::io::Write as _;
use std::time::Duration;

use base64::Engine as _;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};

use super::{Event, Role, Span, Timeline};
use crate::printable;

const CHUNK_EVENTS: usize = 4_096;

impl<L: Copy + Ord> Timeline<L> {
    /// Returns the page. `clock` says what kind of time the run took, such as "virtual time".
    pub fn to_html(&self, title: &str, clock: &str) -> String {
        let (lanes, lane_of) = self.lanes();
        let spans = self.intervals.iter().map(|interval| {
            let kind = match interval.span {
                Span::Down(_) => "down",
                Span::Paused(_) => "paused",
                Span::Disk(_) => "disk",
                Span::Link(..) => "network",
                Span::Leader(_) => "leader",
            };
            let end = interval.end.unwrap_or(self.end);
            json!({"lane": lane_of[&interval.lane], "kind": kind, "start": micros(interval.start), "end": micros(end), "text": interval.text})
        });
        let marks = self.marks.iter().map(|(time, machine, text)| {
            json!({"time": micros(*time), "lane": machine.and_then(|machine| lane_of.get(&machine)), "text": text})
        });
        let faults = self
            .faults
            .iter()
            .map(|(time, text)| json!({"time": micros(*time), "text": text}));
        let events = Vec::from_iter(&self.events);
        let chunks = events
            .chunks(CHUNK_EVENTS)
            .map(|chunk| encode(chunk, &lane_of));
        let data = json!({
            "title": title,
            "clock": clock,
            "heading": self.verdict.as_ref().map(|(heading, _)| heading),
            "what": self.verdict.as_ref().map(|(_, what)| what),
            "focus": self.focus,
            "end": micros(self.end),
            "events": events.len(),
            "dropped": self.dropped_events,
            "lanes": lanes,
            "spans": Value::from_iter(spans),
            "marks": Value::from_iter(marks),
            "faults": Value::from_iter(faults),
            "chunks": Value::from_iter(chunks),
        });
        // Inside a script element, only `<` can end the element or begin a comment.
        let data = data.to_string().replace('<', "\\u003c");
        include_str!("page.html")
            .replace("/*SCRIPT*/", include_str!("page.js"))
            .replace("/*DATA*/", &data)
    }

    /// Returns a lane for each machine that did anything, nodes first, and the index of each machine's lane.
    fn lanes(&self) -> (Vec<Value>, BTreeMap<L, usize>) {
        let in_events = self.events.iter().flat_map(|event| {
            [
                event.lane,
                event.origin.map_or(event.lane, |(from, _)| from),
            ]
        });
        let mut lane_of = BTreeMap::new();
        for machine in in_events.chain(self.intervals.iter().map(|interval| interval.lane)) {
            lane_of.insert(machine, 0);
        }
        let lane = |machine: &L| {
            self.lanes
                .get(machine)
                .map_or(("simulator", Role::Client), |(name, role)| (name, *role))
        };
        let mut machines = Vec::from_iter(lane_of.keys().copied());
        machines.sort_by_key(|machine| {
            (
                lane(machine).1 != Role::Node,
                !self.lanes.contains_key(machine),
            )
        });
        lane_of.extend(
            machines
                .iter()
                .enumerate()
                .map(|(index, machine)| (*machine, index)),
        );
        let lanes = machines
            .iter()
            .map(lane)
            .map(|(name, role)| json!({"name": name, "role": if role == Role::Node { "node" } else { "client" }}));
        (lanes.collect(), lane_of)
    }
}

fn micros(time: Duration) -> u64 {
    time.as_micros() as u64
}

/// Each line is `TIME LANE KIND SENDER FLIGHT_TIME TEXT`, with times in microseconds.
fn encode<L: Copy + Ord>(events: &[&Event<L>], lane_of: &BTreeMap<L, usize>) -> Value {
    let mut lines = Vec::new();
    for event in events {
        let (from, sent) = event.origin.unwrap_or((event.lane, event.time));
        let (time, lane, kind, flight) = (
            micros(event.time),
            lane_of[&event.lane],
            event.kind as u8,
            micros(event.time.saturating_sub(sent)),
        );
        writeln!(
            lines,
            "{time} {lane} {kind} {} {flight} {}",
            lane_of[&from],
            printable(&event.text)
        )
        .expect("a vector accepts bytes");
    }
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    let compressed = encoder
        .write_all(&lines)
        .and_then(|()| encoder.finish())
        .expect("a vector accepts bytes");
    json!({
        "start": micros(events[0].time),
        "end": micros(events[events.len() - 1].time),
        "data": base64::engine::general_purpose::STANDARD.encode(compressed),
    })
}
