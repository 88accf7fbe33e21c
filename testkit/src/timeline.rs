//! The events of a run, for one HTML page.

mod html;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// A timeline keeps the last this many events.
const MAX_EVENTS: usize = 2_000_000;

/// Longer texts are truncated.
const MAX_TEXT_BYTES: usize = 2_000;

/// What a lane stands for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Role {
    /// A broker.
    Node,
    /// A process of the application, or of the test.
    Client,
}

/// Identifies a state that lasts. At most one span with each identity is open. `L` identifies a lane.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Span<L> {
    /// A process does not run.
    Down(L),
    /// A process is frozen.
    Paused(L),
    /// A disk is faulty.
    Disk(L),
    /// A link from one machine to another is cut, or all links of a machine if both are the same.
    Link(L, L),
    /// The leadership of a partition.
    Leader(String),
}

/// What an event is. The numbers are part of the page's data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Kind {
    /// A line of text.
    Note = 0,
    /// A line of text that stands out.
    Warning = 1,
    /// A request arrives.
    Request = 2,
    /// A response arrives.
    Response = 3,
}

#[derive(Debug)]
struct Event<L> {
    time: Duration,
    lane: L,
    kind: Kind,
    /// The sender of a message, and when it sent the message.
    origin: Option<(L, Duration)>,
    text: String,
}

#[derive(Debug)]
struct Interval<L> {
    span: Span<L>,
    lane: L,
    start: Duration,
    /// `None` if the state lasted until the end of the run.
    end: Option<Duration>,
    text: String,
}

/// A run's events. Times count from the start of the run, and `L` identifies a lane.
#[derive(Debug)]
pub struct Timeline<L> {
    lanes: BTreeMap<L, (String, Role)>,
    events: VecDeque<Event<L>>,
    dropped_events: u64,
    intervals: Vec<Interval<L>>,
    /// Indexes into `intervals`.
    open: BTreeMap<Span<L>, usize>,
    faults: Vec<(Duration, String)>,
    /// The steps that broke the property.
    marks: Vec<(Duration, Option<L>, String)>,
    /// The heading, and the text below it.
    verdict: Option<(String, String)>,
    /// The quoted ID of the record whose story the page shows first.
    focus: Option<String>,
    end: Duration,
}

impl<L> Default for Timeline<L> {
    fn default() -> Self {
        Self {
            lanes: BTreeMap::new(),
            events: VecDeque::new(),
            dropped_events: 0,
            intervals: Vec::new(),
            open: BTreeMap::new(),
            faults: Vec::new(),
            marks: Vec::new(),
            verdict: None,
            focus: None,
            end: Duration::ZERO,
        }
    }
}

impl<L: Copy + Ord> Timeline<L> {
    /// Names a lane.
    pub fn add_lane(&mut self, lane: L, name: &str, role: Role) {
        self.lanes.insert(lane, (name.to_owned(), role));
    }

    /// Adds an event. A message has an origin: its sender, and when it was sent. A line of a record's story begins with the
    /// record's [quoted](crate::quoted) ID.
    pub fn push(
        &mut self,
        time: Duration,
        lane: L,
        kind: Kind,
        origin: Option<(L, Duration)>,
        mut text: String,
    ) {
        if self.events.len() == MAX_EVENTS {
            self.events.pop_front();
            self.dropped_events += 1;
        }
        text.truncate(text.floor_char_boundary(MAX_TEXT_BYTES));
        self.end = time;
        self.events.push_back(Event {
            time,
            lane,
            kind,
            origin,
            text,
        });
    }

    /// Opens a span on a lane. This closes an open span with the same identity.
    pub fn begin(&mut self, time: Duration, lane: L, span: Span<L>, text: &str) {
        self.end(time, &span);
        self.open.insert(span.clone(), self.intervals.len());
        self.intervals.push(Interval {
            span,
            lane,
            start: time,
            end: None,
            text: text.to_owned(),
        });
    }

    /// Closes a span, if it is open.
    pub fn end(&mut self, time: Duration, span: &Span<L>) {
        if let Some(index) = self.open.remove(span) {
            self.intervals[index].end = Some(time);
        }
    }

    /// Closes the leaderships on a lane.
    pub fn end_leadership(&mut self, time: Duration, lane: L) {
        let is_led = |span: &Span<L>, index: &mut usize| {
            matches!(span, Span::Leader(_)) && self.intervals[*index].lane == lane
        };
        for (_, index) in Vec::from_iter(self.open.extract_if(.., is_led)) {
            self.intervals[index].end = Some(time);
        }
    }

    /// Adds an injected fault to the list.
    pub fn add_fault(&mut self, time: Duration, words: String) {
        self.faults.push((time, words));
    }

    /// Returns the injected faults, in words.
    pub fn faults(&self) -> &[(Duration, String)] {
        &self.faults
    }

    /// Marks a step that broke the property. The page opens at the first one.
    pub fn mark(&mut self, time: Duration, lane: Option<L>, text: String) {
        self.marks.push((time, lane, text));
    }

    /// Chooses the record whose story the page shows first.
    pub fn focus(&mut self, id: &[u8]) {
        self.focus = Some(crate::quoted(id));
    }

    /// Ends the run. `verdict` is the page's heading and the text below it, or `None` if the run has passed.
    ///
    /// If no record was chosen, the story is that of a record which the text names. If no step was marked, it is that story's last.
    pub fn finish(&mut self, time: Duration, verdict: Option<(&str, &str)>) {
        self.end = self.end.max(time);
        let Some((heading, text)) = verdict else {
            return;
        };
        self.verdict = Some((heading.to_owned(), text.to_owned()));
        if self.focus.is_none() {
            let words =
                text.split(|letter: char| letter.is_whitespace() || "\"',:()[]{}".contains(letter));
            let ids = Vec::from_iter(
                words
                    .filter(|word| !word.is_empty())
                    .take(100)
                    .map(|word| format!("\"{word}\" ")),
            );
            let is_told =
                |id: &&String| self.events.iter().any(|event| event.text.starts_with(*id));
            self.focus = ids.iter().find(is_told).map(|id| id.trim_end().to_owned());
        }
        if self.marks.is_empty() {
            let last = self
                .focused()
                .next_back()
                .map(|event| (event.time, Some(event.lane)));
            let (time, lane) = last.unwrap_or((self.end, None));
            self.marks.push((time, lane, heading.to_owned()));
        }
    }

    fn focused(&self) -> impl DoubleEndedIterator<Item = &Event<L>> {
        self.events.iter().filter(|event| {
            self.focus
                .as_ref()
                .is_some_and(|id| event.text.starts_with(id))
        })
    }

    /// Returns the story of the chosen record, with the faults that struck meanwhile or ended it.
    pub fn story(&self) -> Vec<(Duration, String)> {
        let mut lines =
            Vec::from_iter(self.focused().map(|event| (event.time, event.text.clone())));
        if let (Some(&(first, _)), Some(&(last, _))) = (lines.first(), lines.last()) {
            let end = last + Duration::from_millis(500);
            // A fault that lasts can have begun before the record was produced.
            let latest = self
                .faults
                .iter()
                .map(|(time, _)| *time)
                .rfind(|time| *time <= end);
            let period = first.min(latest.unwrap_or(first))..=end;
            lines.extend(
                self.faults
                    .iter()
                    .filter(|(time, _)| period.contains(time))
                    .map(|(time, words)| (*time, format!("fault: {words}"))),
            );
        }
        lines.sort_by_key(|(time, _)| *time);
        lines
    }
}
