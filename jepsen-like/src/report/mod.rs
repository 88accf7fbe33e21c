//! The verdict as text, and as one self-contained HTML page without scripts.

mod charts;

use std::collections::{BTreeMap, HashSet};

use crate::check::{Anomalies, Findings, Verdict};
use crate::history::{History, Micros, Op, Record, SECOND};
use crate::options::name;

/// Replaces control characters, so that text from a history or a client cannot drive the terminal.
pub(crate) fn printable(text: &str) -> String {
    text.replace(char::is_control, "\u{fffd}")
}

fn escape(text: &str) -> String {
    quick_xml::escape::escape(printable(text)).into_owned()
}

fn seconds(time: Micros) -> f64 {
    time as f64 / SECOND as f64
}

fn verdict(findings: &Findings) -> &'static str {
    match findings.verdict {
        Verdict::Valid => "valid",
        Verdict::Invalid => "invalid",
        Verdict::Unknown => "unknown",
    }
}

fn summary(findings: &Findings) -> String {
    let Findings {
        operations,
        faults,
        acknowledged,
        surviving,
        ..
    } = findings;
    let reason = findings
        .reason
        .map(|reason| format!("{reason}; "))
        .unwrap_or_default();
    format!(
        "{reason}operations: {operations}, faults: {faults}, records acknowledged: {acknowledged}, in the final read: {surviving}"
    )
}

pub(crate) fn text(findings: &Findings) -> String {
    let mut lines = Vec::new();
    for (kind, anomaly) in &findings.anomalies.0 {
        lines.push(format!("{kind}: {}", anomaly.count));
        lines.extend(anomaly.examples.iter().map(|example| {
            let text = printable(&example.text);
            match &example.lines[..] {
                [] => format!("  {text}"),
                lines => format!("  {text} (lines {lines:?})"),
            }
        }));
    }
    lines.extend(
        findings
            .allowed
            .0
            .iter()
            .map(|(kind, anomaly)| format!("{kind} (allowed): {}", anomaly.count)),
    );
    lines.push(format!("{} ({})", verdict(findings), summary(findings)));
    lines.join("\n")
}

fn table(head: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let head: String = head.iter().map(|cell| format!("<th>{cell}</th>")).collect();
    let cells = |row: Vec<String>| {
        row.iter()
            .map(|cell| format!("<td>{}</td>", escape(cell)))
            .collect::<String>()
    };
    let body: String = rows
        .into_iter()
        .map(|row| format!("<tr>{}</tr>", cells(row)))
        .collect();
    format!("<div class=scroll><table><tr>{head}</tr>{body}</table></div>")
}

/// Lists a few records. Of a long list it shows those around `focus`.
fn records(verb: &str, all: &[Record], focus: Option<&Record>) -> String {
    let mut shown: Vec<_> = all.iter().collect();
    if let Some(focus) = focus {
        shown.sort_by_key(|record| {
            (
                record.value != focus.value,
                record.partition != focus.partition,
                record.offset.abs_diff(focus.offset),
            )
        });
    }
    shown.truncate(4);
    shown.sort_by_key(|record| (record.partition, record.offset));
    let mut words: Vec<_> = shown
        .iter()
        .map(|record| format!("p{}@{}={}", record.partition, record.offset, record.value))
        .collect();
    if all.len() > shown.len() {
        words.push(format!("and {} more", all.len() - shown.len()));
    }
    if all.is_empty() {
        String::new()
    } else {
        format!("{verb} {} ", words.join(" "))
    }
}

fn operation(op: &Op, focus: Option<&Record>) -> Vec<String> {
    let offsets: String = op
        .offsets
        .iter()
        .map(|(partition, offset)| format!("p{partition}@{offset} "))
        .collect();
    let word = |value: serde_json::Result<String>| value.unwrap_or_default().replace('"', "");
    vec![
        op.line.to_string(),
        format!("{:.3}–{:.3} s", seconds(op.start), seconds(op.end)),
        op.process.to_string(),
        word(serde_json::to_string(&op.f)),
        word(serde_json::to_string(&op.outcome)),
        [
            &records("wrote", &op.writes, focus),
            &records("read", &op.reads, focus),
            &offsets,
            op.error.as_deref().unwrap_or_default(),
        ]
        .concat(),
    ]
}

fn anomalies(title: &str, history: &History, anomalies: &Anomalies, is_open: bool) -> String {
    let mut html = if anomalies.0.is_empty() {
        String::new()
    } else {
        format!("<h2>{title}</h2>")
    };
    for (number, (kind, anomaly)) in anomalies.0.iter().enumerate() {
        let open = if is_open && number < 3 { " open" } else { "" };
        html += &format!(
            "<details{open}><summary><b>{kind}</b> × {}</summary>",
            anomaly.count
        );
        for example in &anomaly.examples {
            let find = |line: &usize| {
                history
                    .ops
                    .binary_search_by_key(line, |op| op.line)
                    .ok()
                    .map(|at| &history.ops[at])
            };
            let proof: Vec<_> = example.lines.iter().filter_map(find).collect();
            let focus = proof
                .iter()
                .flat_map(|op| op.writes.iter().chain(&op.reads))
                .find(|record| Some(record.value) == example.value);
            html += &format!("<p>{}</p>", escape(&example.text));
            if !proof.is_empty() {
                let head = [
                    "Line",
                    "Time",
                    "Process",
                    "Operation",
                    "Outcome",
                    "Records (partition@offset=value)",
                ];
                html += &table(&head, proof.iter().map(|op| operation(op, focus)));
            }
        }
        html += "</details>";
    }
    html
}

/// For each kind of fault: in how many of its seconds a write was acknowledged, and how soon after healing.
fn availability(history: &History) -> String {
    let mut acks: Vec<_> = history
        .ops
        .iter()
        .filter(|op| op.acknowledged().next().is_some())
        .map(|op| op.end)
        .collect();
    acks.sort_unstable();
    let mut kinds: BTreeMap<&str, (u64, u64, u64, Option<Micros>)> = BTreeMap::new();
    for fault in &history.faults {
        let (first, last) = (
            acks.partition_point(|&time| time < fault.start),
            acks.partition_point(|&time| time < fault.end),
        );
        let served: HashSet<_> = acks[first..last]
            .iter()
            .map(|time| (time - fault.start) / SECOND)
            .collect();
        let (count, up, total, slowest) = kinds.entry(&fault.kind).or_insert((0, 0, 0, Some(0)));
        *count += 1;
        *up += served.len() as u64;
        *total += (fault.end - fault.start).div_ceil(SECOND);
        *slowest = slowest
            .zip(acks.get(last))
            .map(|(slowest, next)| slowest.max(next - fault.end));
    }
    let rows = kinds
        .into_iter()
        .map(|(kind, (count, up, total, slowest))| {
            let wait =
                slowest.map_or_else(|| "never".into(), |time| format!("{:.1} s", seconds(time)));
            vec![
                kind.into(),
                count.to_string(),
                format!("{up} of {total} ({}%)", 100 * up / total.max(1)),
                wait,
            ]
        });
    let each = history.faults.iter().map(|fault| {
        vec![
            format!("{:.1}–{:.1} s", seconds(fault.start), seconds(fault.end)),
            fault.kind.clone(),
            fault.detail.clone(),
        ]
    });
    format!(
        "<h2>Availability per fault</h2>{}<details><summary>Schedule</summary>{}</details>",
        table(
            &[
                "Fault",
                "Times",
                "Seconds with an acknowledged write",
                "Longest wait for a write after healing"
            ],
            rows
        ),
        table(&["Time", "Fault", "Where"], each)
    )
}

pub(crate) fn html(history: &History, findings: &Findings) -> String {
    let (verdict, workload) = (verdict(findings), name(&history.header.workload));
    let about: String = history
        .header
        .about
        .iter()
        .map(|(key, value)| {
            format!(
                "<div><dt>{}</dt><dd>{}</dd></div>",
                escape(key),
                escape(value)
            )
        })
        .collect();
    let kinds: Vec<_> = findings
        .anomalies
        .0
        .iter()
        .map(|(kind, anomaly)| format!("{kind} × {}", anomaly.count))
        .collect();
    [
        "<!doctype html><html lang=en><meta charset=utf-8><meta name=viewport content='width=device-width'>".into(),
        format!("<title>{verdict}: {workload}</title><style>{}</style>", include_str!("style.css")),
        format!("<h1><span class={verdict}>{verdict}</span> {workload}</h1><p><b>{}</b></p>", kinds.join(", ")),
        format!("<p>{}</p><dl>{about}</dl>", summary(findings)),
        format!("<h2>Latency of sends and transactions</h2>{}", charts::latency(history)),
        format!("<h2>Throughput</h2>{}", charts::throughput(history)),
        if history.faults.is_empty() { String::new() } else { availability(history) },
        anomalies("Anomalies", history, &findings.anomalies, true),
        anomalies("Allowed by Kafka's guarantees", history, &findings.allowed, false),
    ]
    .join("\n")
}
