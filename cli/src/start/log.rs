//! The log on stderr. Whoever logs never waits for whoever reads it: a terminal that stands still, a full pipe or a hanging disk
//! must not stop a node. Lines that are not taken in time are dropped, and counted.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::mem::take;
use std::panic::PanicHookInfo;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use clap::ValueEnum;
use highwater_core::wire::Str;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, reload};

use crate::out::escape_json;

/// Bytes of lines that may wait to be taken.
const WAITING: usize = 1 << 20;

/// How long the end of the process waits for the last lines to be taken.
const PATIENCE: Duration = Duration::from_secs(1);

/// What the names of modules that log begin with.
const MODULES: [&str; 2] = ["highwater", "openraft"];

/// Who reads the log.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum LogFormat {
    /// Plain text.
    Human,
    /// One JSON object per line.
    Json,
}

/// The way to stderr.
#[derive(Clone, Debug, Default)]
pub(super) struct Log(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    lines: Mutex<Lines>,
    /// Told when there are lines.
    some: Condvar,
    /// Told when they are taken.
    none: Condvar,
}

#[derive(Debug, Default)]
struct Lines {
    text: Vec<u8>,
    /// Some are on their way out.
    writing: bool,
    /// How many found no room.
    dropped: u64,
}

/// Applies before `--log`. What the Raft library says of each of its messages is of use only on request.
const QUIET_LIBRARIES: &str = "openraft=error,object_store=error";

/// The logger that stands for a directive without a module.
const ROOT: &str = "root";

/// Returns the directives for a valid `--log`, by logger. A filter for spans is no logger.
pub(super) fn loggers(asked: &str) -> BTreeMap<Str, Option<Str>> {
    let mut loggers =
        BTreeMap::from([(ROOT.into(), Some("OFF".into())), (MODULES[0].into(), None)]);
    for directive in directives(asked).split(',') {
        let (name, level) = match directive.split_once('=') {
            _ if directive.is_empty() || directive.contains('[') => continue,
            Some(pair) => pair,
            None if directive.parse::<LevelFilter>().is_ok() => (ROOT, directive),
            None => (directive, "trace"),
        };
        loggers.insert(name.into(), Some(level.to_uppercase().into()));
    }
    loggers
}

fn directives(asked: &str) -> String {
    // Python and syslog call the level `warning`.
    match asked.eq_ignore_ascii_case("warning") {
        true => format!("{QUIET_LIBRARIES},warn"),
        false => format!("{QUIET_LIBRARIES},{asked}"),
    }
}

/// Returns the filter of `--log` with the levels that were set at run time. Of two directives for one module, the later counts.
fn changed_filter(asked: &str, levels: &BTreeMap<Str, Str>) -> EnvFilter {
    let changes = levels.iter().map(|(name, level)| match name.as_str() {
        ROOT => format!(",{level}"),
        module => format!(",{module}={level}"),
    });
    EnvFilter::new(directives(asked) + &String::from_iter(changes))
}

/// What is to be logged: a level, or a filter of the `tracing` crate.
///
/// # Errors
/// What is wrong with it.
fn filter(asked: &str) -> Result<EnvFilter, String> {
    let directives = directives(asked);
    let asked = &directives[QUIET_LIBRARIES.len()..];
    // A word that is no level is a module to `tracing`, which then logs nothing but that: of a slip of the pen, nothing at all.
    let is_known = |word: &str| {
        let module = MODULES.iter().any(|module| word.starts_with(module));
        module || word.contains(['=', '[']) || word.parse::<LevelFilter>().is_ok()
    };
    let mut words = asked.split(',').filter(|word| !word.is_empty()).peekable();
    if words.peek().is_none() || !words.all(is_known) {
        return Err(
            "expected error, warn, info, debug, trace or off, or a filter such as highwater=debug"
                .to_owned(),
        );
    }
    EnvFilter::try_new(directives.as_str()).map_err(|error| error.to_string())
}

impl Lines {
    /// Whether some are not out yet.
    fn are_left(&self) -> bool {
        self.writing || !self.text.is_empty()
    }
}

impl Log {
    /// Sends what is logged to stderr from now on, and the last words of a panic.
    ///
    /// # Errors
    /// As [`filter`].
    pub(super) fn start(asked: String, format: LogFormat) -> Result<Self, String> {
        let (filter, handle) = reload::Layer::new(filter(&asked)?);
        let log = Self::to(io::stderr());
        let (subscriber, writer) = (tracing_subscriber::registry().with(filter), log.clone());
        let lines = tracing_subscriber::fmt::layer().with_ansi(false);
        match format {
            LogFormat::Human => subscriber
                .with(lines.with_writer(move || writer.clone()))
                .init(),
            LogFormat::Json => {
                let lines = lines.with_writer(move || EscapedJson(writer.clone()));
                subscriber.with(lines.json().flatten_event(true)).init();
            }
        }
        highwater::APPLY_LOG_LEVELS.get_or_init(|| {
            // This fails only without the subscriber, which lasts as long as the process.
            Box::new(move |levels| _ = handle.reload(changed_filter(&asked, levels)))
        });
        let last = log.clone();
        std::panic::set_hook(Box::new(move |panic| last.panicked(panic)));
        Ok(log)
    }

    fn to(mut out: impl Write + Send + 'static) -> Self {
        let log = Self::default();
        let lines = log.clone();
        let write = move || {
            loop {
                let (text, dropped) = lines.next();
                // Nobody is left who could be told.
                let _ = out.write_all(&text).and_then(|()| out.flush());
                lines.written();
                if dropped > 0 {
                    tracing::warn!(
                        event = "stderr_lines_dropped",
                        lines = dropped,
                        "dropped log lines because stderr was not read fast enough"
                    );
                }
            }
        };
        let thread = thread::Builder::new().name("log".to_owned());
        thread.spawn(write).expect("the machine gives a thread");
        log
    }

    fn lines(&self) -> MutexGuard<'_, Lines> {
        self.0.lines.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for lines, and takes them; and how many were dropped before.
    fn next(&self) -> (Vec<u8>, u64) {
        let nothing = |lines: &mut Lines| lines.text.is_empty();
        let lines = self.0.some.wait_while(self.lines(), nothing);
        let mut lines = lines.unwrap_or_else(PoisonError::into_inner);
        lines.writing = true;
        (take(&mut lines.text), take(&mut lines.dropped))
    }

    fn written(&self) {
        self.lines().writing = false;
        self.0.none.notify_all();
    }

    /// The process ends: waits until all is taken, but not for ever.
    pub(super) fn finish(&self) {
        let left = |lines: &mut Lines| lines.are_left();
        let _ = self.0.none.wait_timeout_while(self.lines(), PATIENCE, left);
    }

    /// The process ends for this reason.
    pub(super) fn last_words(&mut self, why: &str) {
        let _ = writeln!(self, "{why}");
        self.finish();
    }

    fn panicked(&self, panic: &PanicHookInfo<'_>) {
        static REFUSED_THREADS: AtomicU64 = AtomicU64::new(0);
        if highwater_io_real::task::is_refused_thread(panic.payload()) {
            let total = REFUSED_THREADS.fetch_add(1, Ordering::Relaxed) + 1;
            if total.is_power_of_two() {
                tracing::warn!(
                    event = "thread_refused",
                    total,
                    "the machine has refused a thread, so the node is slower; raise the limit of processes"
                );
            }
            return;
        }
        let thread = thread::current();
        let name = thread.name().unwrap_or("unnamed");
        let trace = std::backtrace::Backtrace::capture();
        let why = format!("thread '{name}' {panic}\n{trace}");
        self.clone().last_words(&why);
    }
}

/// Each write is a line, or some.
impl Write for Log {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut lines = self.lines();
        if lines.text.len() + line.len() > WAITING {
            lines.dropped += 1;
        } else {
            lines.text.extend_from_slice(line);
            self.0.some.notify_one();
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Escapes the control characters that a JSON line may still have.
struct EscapedJson(Log);

impl Write for EscapedJson {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.0
            .write_all(escape_json(&String::from_utf8_lossy(line)).as_bytes())?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn a_slip_of_the_pen_does_not_silence_the_log() {
        for slip in ["verbose", "info,verbose", "", ",", "highwater=loud"] {
            assert!(filter(slip).is_err(), "{slip}");
        }
        let why = filter("verbose").expect_err("it is no level");
        assert!(why.contains("error, warn, info, debug, trace"), "{why}");
        for good in [
            "info",
            "warning",
            "WARN",
            "off",
            "highwater",
            "highwater_core::replica",
            "warn,highwater=debug",
            "info,[conn{id}]=trace",
        ] {
            assert!(filter(good).is_ok(), "{good}");
        }
    }

    /// Takes lines only when it is let.
    struct Slow {
        let_in: mpsc::Receiver<()>,
        taken: Arc<Mutex<Vec<u8>>>,
    }

    impl Write for Slow {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.let_in.recv().map_err(io::Error::other)?;
            self.taken
                .lock()
                .expect("no panic")
                .extend_from_slice(bytes);
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn who_logs_does_not_wait_and_what_was_taken_in_comes_out() {
        let (lets, let_in) = mpsc::channel();
        let taken = Arc::new(Mutex::new(Vec::new()));
        let out = Slow {
            let_in,
            taken: Arc::clone(&taken),
        };
        let mut log = Log::to(out);
        let line = [b'x'; 1024];
        // Far more than fits: it returns all the same.
        for _ in 0..4 * WAITING / line.len() {
            log.write_all(&line).expect("it takes all");
        }
        log.finish();
        assert!(log.lines().are_left(), "the end is not held up by them");
        for _ in 0..3 {
            lets.send(()).expect("it listens");
        }
        while log.lines().are_left() {
            log.finish();
        }
        // The others were dropped.
        let len = taken.lock().expect("no panic").len();
        assert!((WAITING..=2 * WAITING).contains(&len), "{len}");
    }
}
