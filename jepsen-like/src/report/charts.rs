//! The report's SVG charts. Their size does not grow with the number of operations.

use std::collections::BTreeSet;

use super::{escape, seconds};
use crate::history::{Function, History, Micros, Outcome, SECOND};

const LEFT: f64 = 60.0;
const WIDTH: f64 = 880.0;
const TOP: f64 = 20.0;
const HEIGHT: f64 = 150.0;

fn x(history: &History, time: Micros) -> f64 {
    LEFT + WIDTH * (time as f64 / history.end.max(1) as f64).min(1.0)
}

fn y(fraction: f64) -> f64 {
    TOP + HEIGHT * (1.0 - fraction.clamp(0.0, 1.0))
}

/// Returns the least of 1, 2, 5, 10, 20, ... that is at least `value`.
fn round_up(value: u64) -> u64 {
    (0..19)
        .flat_map(|power| [1, 2, 5].map(|digit| digit * 10_u64.pow(power)))
        .find(|&step| step >= value)
        .unwrap_or(value)
}

/// Draws the shaded faults, the axes and the legend around `marks`. `labels` run from bottom to top.
fn frame(history: &History, labels: &[String], marks: &str, legend: &[(&str, &str)]) -> String {
    let mut svg = String::from("<svg viewBox='0 0 960 195' role=img>");
    for fault in &history.faults {
        let (from, kind) = (x(history, fault.start), escape(&fault.kind));
        let width = (x(history, fault.end) - from).max(1.0);
        svg += &format!(
            "<rect class=fault x={from:.1} y={TOP} width={width:.1} height={HEIGHT}><title>{kind}: {}</title></rect>",
            escape(&fault.detail)
        );
        if history.faults.len() <= 14 {
            svg += &format!(
                "<text x={:.1} y=14 text-anchor=middle>{kind}</text>",
                from + width / 2.0
            );
        }
    }
    for (number, label) in labels.iter().enumerate() {
        let y = y(number as f64 / (labels.len() - 1) as f64);
        svg += &format!(
            "<path class=grid d='M{LEFT} {y:.1}h{WIDTH}'/><text x=54 y={:.1} text-anchor=end>{label}</text>",
            y + 4.0
        );
    }
    for second in (0..=history.end / SECOND).step_by(round_up(history.end / SECOND / 10) as usize) {
        svg += &format!(
            "<text x={:.1} y=188 text-anchor=middle>{second} s</text>",
            x(history, second * SECOND)
        );
    }
    let legend: String = legend
        .iter()
        .map(|(class, label)| format!("<span><i class={class}>●</i> {label}</span>"))
        .collect();
    format!("{svg}{marks}</svg><p class=legend>{legend}<span><i class=fault>■</i> fault</span></p>")
}

pub(super) fn latency(history: &History) -> String {
    let mut marks = String::new();
    for (outcome, class) in [
        (Outcome::Ok, "ok"),
        (Outcome::Fail, "failed"),
        (Outcome::Unknown, "open"),
    ] {
        let ops = history
            .ops
            .iter()
            .filter(|op| op.outcome == outcome && !op.writes.is_empty());
        // A logarithmic scale from 0.1 ms to 100 s, with one dot per pixel.
        let dots: BTreeSet<_> = ops
            .map(|op| {
                (
                    x(history, op.start) as u32,
                    y((seconds(op.end - op.start).log10() + 4.0) / 6.0) as u32,
                )
            })
            .collect();
        let path: String = dots.iter().map(|(x, y)| format!("M{x} {y}h0")).collect();
        marks += &format!("<path class='dots {class}' d='{path}'/>");
    }
    let labels = ["0.1 ms", "1 ms", "10 ms", "100 ms", "1 s", "10 s", "100 s"].map(String::from);
    frame(
        history,
        &labels,
        &marks,
        &[
            ("ok", "ok"),
            ("failed", "failed or aborted"),
            ("open", "unknown"),
        ],
    )
}

pub(super) fn throughput(history: &History) -> String {
    let bucket_seconds = round_up(history.end / SECOND / 300);
    let bucket = bucket_seconds * SECOND;
    let mut series = [(); 2].map(|()| vec![0; (history.end / bucket) as usize + 1]);
    for op in history
        .ops
        .iter()
        .filter(|op| !matches!(op.f, Function::FinalRead | Function::Process))
    {
        let at = (op.end.min(history.end) / bucket) as usize;
        series[0][at] += op.reads.len() as u64;
        series[1][at] += op.acknowledged().count() as u64;
    }
    let step = round_up(
        series
            .iter()
            .flatten()
            .max()
            .unwrap_or(&0)
            .div_ceil(4 * bucket_seconds),
    );
    let mut marks = String::new();
    for (counts, class) in series.iter().zip(["read", "ok"]) {
        let point = |(at, &count): (u64, &u64)| {
            format!(
                "{:.1},{:.1} ",
                x(history, (at * bucket).saturating_add(bucket / 2)),
                y(count as f64 / (4 * step * bucket_seconds) as f64)
            )
        };
        marks += &format!(
            "<polyline class={class} points='{}'/>",
            (0..).zip(counts).map(point).collect::<String>()
        );
    }
    let labels = [0, 1, 2, 3, 4].map(|line| format!("{}/s", line * step));
    frame(
        history,
        &labels,
        &marks,
        &[("ok", "records acknowledged"), ("read", "records read")],
    )
}
