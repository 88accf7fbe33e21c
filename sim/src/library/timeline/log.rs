//! Copies the log lines of nodes and of the application to the timeline.

use std::fmt::{self, Write as _};

use tracing::field::Field;
use tracing::{Dispatch, Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::layer::{Context, SubscriberExt};

use super::{Kind, push};
use crate::library::replay::isolate::Recording;
use crate::library::trace::Trace;

/// Returns the subscriber for a simulation's thread, or `None` to leave the process's own subscriber in effect.
pub(crate) fn dispatch(recording: &Recording) -> Option<Dispatch> {
    if !recording.timeline && recording.trace.is_none() {
        return None;
    }
    let noisy = ["madsim", "openraft"].map(|target| (target, LevelFilter::OFF));
    let lines = Lines.with_filter(Targets::new().with_default(Level::INFO).with_targets(noisy));
    let trace = recording.trace.as_ref().map(Trace::layer);
    Some(Dispatch::new(
        tracing_subscriber::registry().with(lines).with(trace),
    ))
}

struct Lines;

impl<S: Subscriber> Layer<S> for Lines {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if !super::is_recording() || !highwater_io_sim::is_simulation() {
            return;
        }
        let (mut message, mut fields) = (String::new(), String::new());
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            let _ = match field.name() {
                "message" => write!(message, "{value:?}"),
                name => write!(fields, " {name}={value:?}"),
            };
        });
        let kind = if *event.metadata().level() <= Level::WARN {
            Kind::Warning
        } else {
            Kind::Note
        };
        push(
            madsim::plugin::node(),
            kind,
            format_args!("{message}{fields}"),
        );
    }
}
