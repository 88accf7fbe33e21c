//! The CPU time that seeds take. A search aborts a seed that takes too much, but no event of a seed depends on it.

use std::fmt;
use std::time::Duration;

/// Returns the CPU time of this thread, where Linux tells it. madsim replaces the system's clocks, so it comes from a file.
pub(crate) fn of_thread() -> Option<Duration> {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").ok()?;
    Some(Duration::from_nanos(text.split(' ').next()?.parse().ok()?))
}

/// The time of one seed or many.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct CpuTime {
    pub(crate) total: Duration,
    /// From a seed's first fault until its recovery begins.
    pub(crate) fault_phase: Duration,
    /// The time of the slowest seed, and that seed.
    pub(crate) slowest: (Duration, u64),
}

impl CpuTime {
    pub(crate) fn add(&mut self, other: &Self) {
        self.total += other.total;
        self.fault_phase += other.fault_phase;
        self.slowest = self.slowest.max(other.slowest);
    }
}

impl fmt::Display for CpuTime {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.total.is_zero() {
            return f.write_str("the CPU time is unknown");
        }
        let (percent, (time, seed)) = (
            100.0 * self.fault_phase.div_duration_f64(self.total),
            self.slowest,
        );
        write!(
            f,
            "{percent:.0} % of {:.0?} of CPU time were in the fault phase; the slowest seed, {seed}, took {time:.1?}",
            self.total
        )
    }
}
