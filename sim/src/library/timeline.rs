//! Records a run for its HTML timeline and its text trace.
//!
//! Every function does nothing unless the run on this thread is being recorded. None draws a random number or spawns a task, so
//! recording does not change the run.

mod log;
mod messages;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::time::Duration;

use highwater::NodeEvent;
use highwater_core::Notice;
use highwater_io_sim::clock;
pub(crate) use highwater_testkit::printable;
use highwater_testkit::timeline::Kind;
pub(crate) use highwater_testkit::timeline::Role;
use madsim::task::NodeId;

pub(crate) use log::dispatch;

use crate::library::replay::Failure;
use crate::library::replay::isolate::Recording;
use crate::library::trace::Trace;

pub(crate) type Timeline = highwater_testkit::timeline::Timeline<NodeId>;
pub(crate) type Span = highwater_testkit::timeline::Span<NodeId>;

thread_local! {
    static TIMELINE: RefCell<Option<Timeline>> = const { RefCell::new(None) };
    static TRACE: RefCell<Option<Trace>> = const { RefCell::new(None) };
    /// A process starts again on a new node of madsim, but keeps the lane of its first one.
    static FIRST_NODES: RefCell<BTreeMap<NodeId, NodeId>> = const { RefCell::new(BTreeMap::new()) };
}

fn lane(machine: NodeId) -> NodeId {
    FIRST_NODES
        .try_with(|nodes| nodes.borrow().get(&machine).copied())
        .ok()
        .flatten()
        .unwrap_or(machine)
}

pub(crate) fn continue_lane(first: NodeId, machine: NodeId) {
    record(|_| FIRST_NODES.with_borrow_mut(|nodes| _ = nodes.insert(machine, first)));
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
    record(|timeline| timeline.push(clock::mono(), lane(machine), kind, None, text.to_string()));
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
    let heading = failure.map(|failure| format!("Failed: {}", failure.property));
    let verdict = heading
        .as_deref()
        .zip(failure.map(|failure| failure.what.as_str()));
    timeline.finish(
        if is_running {
            clock::mono()
        } else {
            Duration::ZERO
        },
        verdict,
    );
    Some(timeline)
}

pub(crate) fn add_lane(machine: NodeId, name: &str, role: Role) {
    record(|timeline| timeline.add_lane(machine, name, role));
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
    record(|timeline| timeline.add_fault(clock::mono(), words));
}

/// Marks what the current machine is doing now as the step that broke a property.
pub(crate) fn mark(text: &str) {
    record(|timeline| {
        timeline.mark(
            clock::mono(),
            Some(lane(madsim::plugin::node())),
            text.to_owned(),
        )
    });
}

/// Chooses the record whose story the report and the timeline show.
pub(crate) fn focus(id: &[u8]) {
    record(|timeline| timeline.focus(id));
}

/// Adds a line to a record's story.
pub(crate) fn tell(machine: NodeId, id: &[u8], text: Arguments<'_>) {
    if is_recording() {
        push(
            machine,
            Kind::Note,
            format_args!("{} {text}", highwater_testkit::quoted(id)),
        );
    }
}

/// Marks the time of a record's timestamp, if that lies within the run.
pub(crate) fn mark_at_timestamp(timestamp_ms: i64, text: String) {
    let age = u64::try_from(clock::wall_ms().saturating_sub(timestamp_ms)).ok();
    if let Some(time) = age.and_then(|age| clock::mono().checked_sub(Duration::from_millis(age))) {
        record(|timeline| timeline.mark(time, None, text));
    }
}

/// Opens a span on a machine's lane. This closes an open span with the same identity.
pub(crate) fn begin(machine: NodeId, span: Span, text: &str) {
    trace(format_args!("[{machine}] begin {span:?}: {text}"));
    if matches!(span, Span::Down(_)) {
        end_leadership(machine);
    }
    record(|timeline| timeline.begin(clock::mono(), lane(machine), span, text));
}

pub(crate) fn end(span: &Span) {
    trace(format_args!("end {span:?}"));
    record(|timeline| timeline.end(clock::mono(), span));
}

pub(crate) fn end_leadership(machine: NodeId) {
    record(|timeline| timeline.end_leadership(clock::mono(), machine));
}

pub(crate) fn on_node_event(event: NodeEvent<'_>) {
    if let NodeEvent::Core(Notice::LeaderStarted { folder, .. }) = event {
        begin(madsim::plugin::node(), Span::Leader(folder.clone()), folder);
    }
}
