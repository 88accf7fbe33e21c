//! The sandbox's schedule of faults, which its options or its HTTP API start.

use std::io::{self, Write};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use highwater_io_real::entropy;
use highwater_sandbox::{Error, FaultKind, RunningSchedule, Sandbox, Schedule, Step};

use crate::out::escape;

/// At most one schedule runs at a time.
#[derive(Debug, Default)]
pub(super) struct Faults(Mutex<Option<RunningSchedule>>);

/// Returns the seed and its schedule. `kinds` is `all`, or a list with commas.
pub(super) fn parse(
    kinds: Option<&str>,
    seed: Option<u64>,
    interval: Option<Duration>,
) -> Result<(u64, Schedule), Error> {
    // Short enough to type, and exact as a JSON number.
    let seed = seed.unwrap_or_else(|| entropy::u64() >> 32);
    let mut schedule = Schedule::new(seed);
    if let Some(list) = kinds.filter(|list| *list != "all") {
        let kinds = list.split(',').map(|name| name.trim().parse());
        schedule = schedule.faults(&kinds.collect::<Result<Vec<FaultKind>, _>>()?);
    }
    if let Some(interval) = interval {
        schedule = schedule.interval(interval);
    }
    Ok((seed, schedule))
}

impl Faults {
    /// Starts a schedule, which prints each of its steps to stderr.
    pub(super) fn start(&self, sandbox: &Sandbox, schedule: &Schedule) -> Result<(), Error> {
        let mut running = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if running.is_some() {
            return Err(Error::InvalidState(
                "a schedule is running: stop it first".to_owned(),
            ));
        }
        let began = Instant::now();
        let report = move |step: &Step, result: Result<(), &Error>| {
            let failure = result
                .err()
                .map(|error| format!(" failed: {error}"))
                .unwrap_or_default();
            let line = format!(
                "fault: {}{failure} (at {:.3} s)",
                step.fault,
                began.elapsed().as_secs_f64()
            );
            // eprintln! would panic if stderr is a closed pipe.
            let _ = writeln!(io::stderr(), "{}", escape(&line));
        };
        *running = Some(sandbox.run_schedule(schedule, report)?);
        Ok(())
    }

    /// Stops the schedule and undoes its last fault. Returns the number of its steps, or 0 if none is running.
    pub(super) fn stop(&self) -> Result<usize, Error> {
        let mut running = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        running
            .take()
            .map_or(Ok(0), |schedule| Ok(schedule.stop()?.len()))
    }
}
