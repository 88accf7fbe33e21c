//! Records a run for its HTML timeline and its text trace.
//!
//! Every function does nothing unless the run on this thread is being recorded. None draws a random number or spawns a task, so
//! recording does not change the run.

mod html;
mod log;
mod messages;

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::fmt::Arguments;
use std::time::Duration;

use highwater::NodeEvent;
use highwater_core::Note;
use highwater_io_sim::clock;
use madsim::task::NodeId;
use serde::Serialize;

pub(crate) use log::dispatch;

use crate::replay::Failure;
use crate::replay::isolate::Recording;
use crate::trace::Trace;

/// A timeline keeps the last this many events.
const MAX_EVENTS: usize = 2_000_000;

/// Longer texts are truncated.
const MAX_TEXT_BYTES: usize = 2_000;

thread_local! {
    static TIMELINE: RefCell<Option<Timeline>> = const { RefCell::new(None) };
    static TRACE: RefCell<Option<Trace>> = const { RefCell::new(None) };
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    Node,
    Client,
}

/// Identifies a state that lasts. At most one span with each identity is open.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Span {
    Down(NodeId),
    Paused(NodeId),
    Disk(NodeId),
    /// A link from one machine to another, or all links of a machine if both are the same.
    Link(NodeId, NodeId),
    /// The leadership of a partition.
    Leader(String),
}

/// The numbers are part of the page's data.
#[derive(Clone, Copy, Debug)]
enum Kind {
    Note = 0,
    Warning = 1,
    Request = 2,
    Response = 3,
}

#[derive(Debug)]
struct Event {
    time: Duration,
    machine: NodeId,
    kind: Kind,
    /// The sender of a message, and when it sent the message.
    origin: Option<(NodeId, Duration)>,
    text: String,
}

#[derive(Debug)]
struct Interval {
    span: Span,
    machine: NodeId,
    start: Duration,
    /// `None` if the state lasted until the end of the run.
    end: Option<Duration>,
    text: String,
}

#[derive(Default, Debug)]
pub(crate) struct Timeline {
    lanes: BTreeMap<NodeId, (String, Role)>,
    events: VecDeque<Event>,
    dropped_events: u64,
    intervals: Vec<Interval>,
    /// Indexes into `intervals`.
    open: BTreeMap<Span, usize>,
    /// The injected faults, in words.
    pub(crate) faults: Vec<(Duration, String)>,
    /// The steps that broke the property.
    marks: Vec<(Duration, Option<NodeId>, String)>,
    failure: Option<Failure>,
    end: Duration,
}

impl Timeline {
    fn push(&mut self, mut event: Event) {
        if self.events.len() == MAX_EVENTS {
            self.events.pop_front();
            self.dropped_events += 1;
        }
        event
            .text
            .truncate(event.text.floor_char_boundary(MAX_TEXT_BYTES));
        self.end = event.time;
        self.events.push_back(event);
    }

    fn close(&mut self, span: &Span) {
        if let Some(index) = self.open.remove(span) {
            self.intervals[index].end = Some(clock::mono());
        }
    }
}

fn record(change: impl FnOnce(&mut Timeline)) {
    // Destructors log while the thread ends, or after a panic in `change`.
    let _ = TIMELINE.try_with(|timeline| {
        if let Ok(mut timeline) = timeline.try_borrow_mut()
            && let Some(timeline) = &mut *timeline
        {
            change(timeline);
        }
    });
}

fn trace(text: Arguments<'_>) {
    TRACE.with_borrow(|trace| {
        if let Some(trace) = trace {
            trace.line(text);
        }
    });
}

fn push(machine: NodeId, kind: Kind, text: Arguments<'_>) {
    record(|timeline| {
        timeline.push(Event {
            time: clock::mono(),
            machine,
            kind,
            origin: None,
            text: text.to_string(),
        })
    });
}

/// Starts to record the run on this thread.
pub(crate) fn start(recording: Recording) {
    TRACE.set(recording.trace);
    if recording.timeline {
        TIMELINE.set(Some(Timeline::default()));
        highwater_io_sim::net::tap_connections(messages::tap);
    }
}

pub(crate) fn is_recording() -> bool {
    let mut is_recording = false;
    record(|_| is_recording = true);
    is_recording
}

/// Stops recording, and returns the timeline if there is one.
pub(crate) fn finish(failure: Option<&Failure>) -> Option<Timeline> {
    let is_running = highwater_io_sim::is_simulation();
    if let (Some(Failure { property, what }), true) = (failure, is_running) {
        trace(format_args!("FAILED {property}: {what}"));
    }
    if let Some(trace) = TRACE.take() {
        trace.close();
    }
    let mut timeline = TIMELINE.with(|timeline| timeline.try_borrow_mut().ok()?.take())?;
    if is_running {
        timeline.end = clock::mono();
    }
    if let Some(failure) = failure.filter(|_| timeline.marks.is_empty()) {
        timeline
            .marks
            .push((timeline.end, None, failure.property.clone()));
    }
    timeline.failure = failure.cloned();
    Some(timeline)
}

pub(crate) fn add_lane(machine: NodeId, name: &str, role: Role) {
    record(|timeline| drop(timeline.lanes.insert(machine, (name.to_owned(), role))));
}

/// Records an event of the current machine.
pub(crate) fn note(text: Arguments<'_>) {
    note_on(madsim::plugin::node(), text);
}

pub(crate) fn note_on(machine: NodeId, text: Arguments<'_>) {
    trace(format_args!("[{machine}] {text}"));
    push(machine, Kind::Note, text);
}

pub(crate) fn warning(text: Arguments<'_>) {
    let machine = madsim::plugin::node();
    trace(format_args!("[{machine}] {text}"));
    push(machine, Kind::Warning, text);
}

/// Adds a fault to the list that the report prints.
pub(crate) fn fault(words: String) {
    warning(format_args!("fault: {words}"));
    record(|timeline| timeline.faults.push((clock::mono(), words)));
}

/// Marks what the current machine is doing now as the step that broke a property.
pub(crate) fn mark(text: &str) {
    record(|timeline| {
        timeline
            .marks
            .push((clock::mono(), Some(madsim::plugin::node()), text.to_owned()))
    });
}

/// Marks the time of a record's timestamp, if that lies within the run.
pub(crate) fn mark_at_timestamp(timestamp_ms: i64, text: String) {
    let age = u64::try_from(clock::wall_ms().saturating_sub(timestamp_ms)).ok();
    if let Some(time) = age.and_then(|age| clock::mono().checked_sub(Duration::from_millis(age))) {
        record(|timeline| timeline.marks.push((time, None, text)));
    }
}

/// Opens a span on a machine's lane. This closes an open span with the same identity.
pub(crate) fn begin(machine: NodeId, span: Span, text: &str) {
    trace(format_args!("[{machine}] begin {span:?}: {text}"));
    if matches!(span, Span::Down(_)) {
        end_leadership(machine);
    }
    record(|timeline| {
        timeline.close(&span);
        timeline.open.insert(span.clone(), timeline.intervals.len());
        timeline.intervals.push(Interval {
            span,
            machine,
            start: clock::mono(),
            end: None,
            text: text.to_owned(),
        });
    });
}

pub(crate) fn end(span: &Span) {
    trace(format_args!("end {span:?}"));
    record(|timeline| timeline.close(span));
}

pub(crate) fn end_leadership(machine: NodeId) {
    record(|timeline| {
        let is_led = |span: &Span, index: usize| {
            matches!(span, Span::Leader(_)) && timeline.intervals[index].machine == machine
        };
        let led = timeline
            .open
            .iter()
            .filter(|(span, index)| is_led(span, **index));
        for span in Vec::from_iter(led.map(|(span, _)| span.clone())) {
            timeline.close(&span);
        }
    });
}

pub(crate) fn on_node_event(event: NodeEvent<'_>) {
    if let NodeEvent::Core(Note::LeaderStarted { folder, .. }) = event {
        begin(madsim::plugin::node(), Span::Leader(folder.clone()), folder);
    }
}

/// Escapes control characters, so that a user's text cannot control a terminal or span several lines.
pub(crate) fn printable(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if character.is_control() {
            escaped.extend(character.escape_debug());
        } else {
            escaped.push(character);
        }
    }
    escaped
}
