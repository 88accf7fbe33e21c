//! The text trace of one run, with a line for each event. Two processes that run the same seed write the same bytes.

use std::fmt::{self, Arguments};
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, Mutex};

use highwater_io_sim::clock;
use tracing::Subscriber;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::FormatTime;
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::{EnvFilter, Layer};

use crate::library::cluster::lock;

/// The file of a trace, until the run ends.
#[derive(Clone, Debug)]
pub(crate) struct Trace(Arc<Mutex<Option<File>>>);

impl Trace {
    /// Creates the file for one run.
    pub(crate) fn create(path: &Path) -> io::Result<Self> {
        Ok(Self(Arc::new(Mutex::new(Some(File::create(path)?)))))
    }

    /// Returns the layer that adds the nodes' log lines.
    pub(crate) fn layer<S: Subscriber + for<'a> LookupSpan<'a>>(&self) -> impl Layer<S> + use<S> {
        let filter = EnvFilter::new("off,highwater=trace,highwater_core=trace");
        tracing_subscriber::fmt::layer()
            .with_ansi(false)
            .with_timer(Simulated)
            .with_writer(self.clone())
            .with_filter(filter)
    }

    /// Writes a line. It is not buffered, because a run may end in a panic.
    pub(crate) fn line(&self, what: Arguments<'_>) {
        let line = format!("{} {what}\n", now());
        // A trace that cannot be written must not pass for a short one.
        self.clone()
            .write_all(line.as_bytes())
            .expect("the trace can be written");
    }

    /// Ignores further lines. The run's thread cleans up while its result is being reported, and may not finish before the process.
    pub(crate) fn close(&self) {
        *lock(&self.0) = None;
    }
}

impl Write for Trace {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        lock(&self.0)
            .as_mut()
            .map_or(Ok(bytes.len()), |file| file.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl MakeWriter<'_> for Trace {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        self.clone()
    }
}

/// Simulated seconds, to the nanosecond.
fn now() -> String {
    let now = clock::mono();
    format!("{:4}.{:09}", now.as_secs(), now.subsec_nanos())
}

struct Simulated;

impl FormatTime for Simulated {
    fn format_time(&self, w: &mut Writer<'_>) -> fmt::Result {
        w.write_str(&now())
    }
}
