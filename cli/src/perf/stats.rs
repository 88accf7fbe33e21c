//! Counters and histograms, and how they are printed.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::time::Duration;

use hdrhistogram::Histogram;
use highwater_io_real::{clock, process};
use serde_json::{Value, json};

use crate::out::{Failure, Out, escape, warn};
use crate::units;

const PERCENTILES: [(&str, f64); 5] = [
    ("p50", 0.5),
    ("p90", 0.9),
    ("p99", 0.99),
    ("p99.9", 0.999),
    ("max", 1.0),
];

/// The results of `perf produce`. Counts are in batches, and times in microseconds.
pub(super) struct Stats {
    /// Acknowledged, or written with acks=0. Includes the warm-up.
    pub(super) total: u64,
    /// The part of `total` after the warm-up.
    pub(super) measured: u64,
    /// Scheduled and not yet sent.
    pub(super) unsent: u64,
    /// By error code. Includes the warm-up.
    pub(super) failed: BTreeMap<i16, u64>,
    /// Responses with a `throttle_time_ms`.
    pub(super) throttled: u64,
    pub(super) leader_changes: u64,
    latency: Histogram<u64>,
    send_delay: Histogram<u64>,
    round_trip: Histogram<u64>,
}

impl Stats {
    pub(super) fn new(scheduled: u64) -> Self {
        let histogram = || Histogram::new(3).expect("3 significant digits are supported");
        Self {
            total: 0,
            measured: 0,
            unsent: scheduled,
            failed: BTreeMap::new(),
            throttled: 0,
            leader_changes: 0,
            latency: histogram(),
            send_delay: histogram(),
            round_trip: histogram(),
        }
    }

    pub(super) fn count(&mut self, batches: u64, is_measured: bool) {
        self.total += batches;
        if is_measured {
            self.measured += batches;
        }
    }

    pub(super) fn fail(&mut self, code: i16, batches: u64) {
        if batches > 0 {
            *self.failed.entry(code).or_default() += batches;
        }
    }

    /// Records the times of one batch. `due` is `None` without a schedule.
    pub(super) fn time(&mut self, due: Option<Duration>, sent: Duration, acknowledged: Duration) {
        let record = |histogram: &mut Histogram<u64>, time: Duration| {
            histogram
                .record(time.as_micros() as u64)
                .expect("the histogram grows as needed");
        };
        record(&mut self.round_trip, acknowledged - sent);
        if let Some(due) = due {
            record(&mut self.latency, acknowledged - due);
            record(&mut self.send_delay, sent - due);
        }
    }

    /// Adds the percentiles to `summary`, as null where there are no samples, and prints it.
    pub(super) fn print(
        &self,
        out: &mut Out,
        text: &str,
        mut summary: Value,
    ) -> Result<(), Failure> {
        let mut rows = Vec::new();
        for (name, histogram) in [
            ("latency", &self.latency),
            ("send_delay", &self.send_delay),
            ("round_trip", &self.round_trip),
        ] {
            let mut row = Value::Null;
            if !histogram.is_empty() {
                for (key, quantile) in PERCENTILES {
                    row[key] = json!(histogram.value_at_quantile(quantile) as f64 / 1e3);
                }
            }
            summary[format!("{name}_ms")] = row.clone();
            if !row.is_null() {
                row["ms"] = json!(name);
                rows.push(row);
            }
        }
        out.say(text, &summary)?;
        if !out.is_json() && !rows.is_empty() {
            let mut columns = vec!["ms"];
            columns.extend(PERCENTILES.map(|(key, _)| key));
            out.line("")?;
            out.rows(&columns, &rows)?;
        }
        out.flush()
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Throughput {
    pub(super) records: u64,
    /// The size of the record batches, with their headers.
    pub(super) bytes: u64,
    pub(super) time: Duration,
}

impl Throughput {
    fn per_second(&self, amount: u64) -> u64 {
        match self.time.is_zero() {
            true => 0,
            false => (amount as f64 / self.time.as_secs_f64()).round() as u64,
        }
    }

    pub(super) fn rates(&self) -> String {
        let bytes = units::bytes(self.per_second(self.bytes).into());
        format!("{} records/s, {bytes}/s", self.per_second(self.records))
    }

    /// Returns the result as text and as JSON, and warns if the generator limited it.
    pub(super) fn summary(&self, topic: &str, verb: &str, cpu: &Cpu) -> (String, Value) {
        let (records, seconds, cores) = (self.records, self.time.as_secs_f64(), cpu.cores());
        let mut text = format!(
            "{topic}: {records} records {verb} in {seconds:.2} s: {}",
            self.rates()
        );
        if let Some(cores) = cores {
            text += &format!(" (generator CPU {:.0}%)", cores * 100.0);
            if cores > 0.9 {
                warn(
                    "the generator was busy all the time and may have limited the result: run several at once",
                );
            }
        }
        let json = json!({
            "topic": topic,
            "records": records,
            "bytes": self.bytes,
            "seconds": seconds,
            "records_per_second": self.per_second(records),
            "bytes_per_second": self.per_second(self.bytes),
            "generator_cpu_cores": cores,
        });
        (text, json)
    }
}

/// Measures the CPU use of this process.
pub(super) struct Cpu {
    since: Duration,
    used: Option<Duration>,
}

impl Cpu {
    pub(super) fn start() -> Self {
        Self {
            since: clock::mono(),
            used: process::usage().map(|usage| usage.cpu),
        }
    }

    fn cores(&self) -> Option<f64> {
        let used = process::usage()?.cpu.saturating_sub(self.used?);
        Some(used.div_duration_f64(clock::mono() - self.since))
    }
}

/// Prints the throughput once a second, forever. `sample` returns the records and bytes so far, and a suffix for the line.
pub(super) async fn show_progress(sample: impl Fn() -> (u64, u64, String)) {
    let start = clock::mono();
    let mut last = (0, 0, start);
    for second in 1.. {
        clock::sleep_until(start + Duration::from_secs(second)).await;
        let ((records, bytes, suffix), now) = (sample(), clock::mono());
        let interval = Throughput {
            records: records - last.0,
            bytes: bytes - last.1,
            time: now - last.2,
        };
        progress(&format!("{second:>4} s  {}{suffix}", interval.rates()));
        last = (records, bytes, now);
    }
}

pub(super) fn progress(text: &str) {
    // A closed stderr must not stop the run.
    let _ = writeln!(io::stderr(), "{}", escape(text));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latency_includes_the_wait_before_the_send() {
        let [due, sent, acknowledged] = [100, 1100, 1300].map(Duration::from_micros);
        let mut stats = Stats::new(0);
        stats.time(Some(due), sent, acknowledged);
        assert_eq!(
            [&stats.latency, &stats.send_delay, &stats.round_trip].map(Histogram::max),
            [1200, 1000, 200]
        );
    }
}
