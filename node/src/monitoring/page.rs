//! `/metrics`: all that is counted, and how partitions and groups are, as OpenMetrics text. docs/reference/metrics.md lists what is on it.

mod cluster;
mod health;
mod remote;
mod share;

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_core::api::Origin;
use highwater_core::finding::Kind;
use highwater_core::observe::{self, ClusterSeen, Condition, LogSeen, PartitionSeen, Status};
use highwater_core::{LogId, Node, Wall};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::text::encode;
use prometheus_client::encoding::{
    DescriptorEncoder, EncodeGaugeValue, EncodeLabel, EncodeLabelSet, LabelSetEncoder,
    MetricEncoder, NoLabelSet,
};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::exemplar::Exemplar;
use prometheus_client::registry::Registry;

use super::View;
use super::format::Format;
use super::http::text;
use super::lag::Lag;
use crate::http::{self, Response, StatusCode};
use crate::io::clock;
use crate::io::disk::{self, Room};
use crate::io::process::{self, Usage};
use crate::telemetry::counts::{BOUNDS, Counts, Times};

/// Partitions that are listed at most, of topics and of groups: anybody can make more of them than a monitoring system can take.
const MOST: usize = 100_000;

/// Partitions that one look asks for.
const PIECE: usize = 512;

/// All that the page says.
#[derive(Debug)]
struct Page {
    node: i32,
    counts: Arc<Counts>,
    sync_times: Arc<Times>,
    room: Option<Room>,
    usage: Option<Usage>,
    descriptors: u64,
    partitions: Vec<PartitionSeen>,
    lags: Vec<Lag>,
    status: Status,
    cluster: ClusterSeen,
    silent_voters: usize,
    /// The count of each kind, and the quarantined bytes.
    findings: (Vec<(Kind, usize)>, Option<u64>),
    defaults: Vec<(&'static str, String)>,
    remote_requests: u64,
    /// The bytes that the scrubber's pass has yet to read, and the seconds that a whole pass takes.
    scrub: Option<(u64, u64)>,
}

impl View {
    /// The page, or why there is none.
    pub(super) async fn metrics(&self, format: Format) -> Response {
        let unavailable = |why: &str| {
            text(
                StatusCode::SERVICE_UNAVAILABLE,
                &format!("metrics are unavailable: {why}"),
            )
        };
        let page = match self.page().await {
            Ok(page) => page,
            Err(error) => return unavailable(&error.to_string()),
        };
        let mut registry = Registry::default();
        registry.register_collector(Box::new(page));
        let mut body = String::new();
        match encode(&mut body, &registry) {
            Ok(()) => http::response(StatusCode::OK, format.media_type(), format.convert(body)),
            Err(error) => unavailable(&error.to_string()),
        }
    }

    async fn page(&self) -> io::Result<Page> {
        Ok(Page {
            node: self.node,
            counts: Arc::clone(&self.counts),
            sync_times: Arc::clone(&self.sync_times),
            partitions: self.partitions().await?,
            lags: self.lags(MOST).await?,
            status: self.look(Node::status).await?,
            cluster: self.look(|node| observe::cluster(node.image())).await?,
            silent_voters: self
                .look(|node| node.silent_voters(Wall(clock::wall_ms())))
                .await?,
            findings: self.look(Node::finding_counts).await?,
            scrub: (self.look(Node::scrub_progress).await?).map(|(remaining, all)| {
                (remaining, all.div_ceil(self.scrub_bytes_per_second.into()))
            }),
            defaults: self.look(Node::defaults).await?,
            room: disk::room(&self.data).await.ok(),
            remote_requests: self.store.as_ref().map_or(0, |store| store.requests()),
            usage: process::usage(),
            descriptors: self.descriptors,
        })
    }

    async fn partitions(&self) -> io::Result<Vec<PartitionSeen>> {
        let mut all: Vec<PartitionSeen> = Vec::new();
        while all.len() < MOST {
            let from = all.last().map_or(LogId(0), |last| LogId(last.log.0 + 1));
            let seen = self.look(move |node| node.partitions_seen(from, PIECE));
            let mut seen = seen.await?;
            if seen.is_empty() {
                break;
            }
            all.append(&mut seen);
        }
        Ok(all)
    }
}

/// Which partition a number is of, and which group's, if it is a group's.
struct Of<'a> {
    group: Option<&'a str>,
    topic: &'a str,
    partition: i32,
}

impl EncodeLabelSet for Of<'_> {
    fn encode(&self, to: &mut LabelSetEncoder<'_>) -> fmt::Result {
        if let Some(group) = self.group {
            ("group", group_label(group).as_str()).encode(to.encode_label())?;
        }
        ("topic", self.topic).encode(to.encode_label())?;
        ("partition", self.partition).encode(to.encode_label())
    }
}

/// Escapes the control characters in a group's name, which would otherwise reach a terminal. The encoder escapes only a line feed.
///
/// Each escape begins with a marker, so that no two names share a label, and a name with a backslash stays as it is.
fn group_label(group: &str) -> String {
    const MARKER: char = '\u{241b}';
    let mut label = String::with_capacity(group.len());
    for c in group.chars() {
        if c == MARKER || c.is_control() && c != '\n' {
            label.push(MARKER);
            label.extend(c.escape_default());
        } else {
            label.push(c);
        }
    }
    label
}

/// Writes a gauge with a row for each set of labels.
fn gauges<L: EncodeLabelSet, V: EncodeGaugeValue>(
    to: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    rows: impl Iterator<Item = (L, V)>,
) -> fmt::Result {
    let mut gauge = to.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for (labels, value) in rows {
        gauge.encode_family(&labels)?.encode_gauge(&value)?;
    }
    Ok(())
}

/// Writes a gauge of the whole node.
fn gauge(
    to: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    value: impl EncodeGaugeValue,
) -> fmt::Result {
    let mut gauge = to.encode_descriptor(name, help, None, MetricType::Gauge)?;
    gauge.encode_gauge(&value)
}

/// Writes how long something took.
fn histogram(mut to: MetricEncoder<'_>, times: &Times) -> fmt::Result {
    let (counts, total) = times.read();
    let bounds = BOUNDS.iter().map(|&micros| micros as f64 / 1e6);
    let buckets: Vec<(f64, u64)> = bounds.chain([f64::INFINITY]).zip(counts).collect();
    let none: Option<&HashMap<usize, Exemplar<NoLabelSet, f64>>> = None;
    to.encode_histogram(total.as_secs_f64(), counts.iter().sum(), &buckets, none)
}

impl Collector for Page {
    fn encode(&self, mut to: DescriptorEncoder<'_>) -> fmt::Result {
        let to = &mut to;
        self.process(to)?;
        self.traffic(to)?;
        let help = "Duration of the fsyncs of partition logs.";
        let syncs =
            to.encode_descriptor("highwater_sync_seconds", help, None, MetricType::Histogram)?;
        histogram(syncs, &self.sync_times)?;
        self.cluster(to)?;
        self.health(to)?;
        self.errors(to)?;
        self.topics(to)?;
        self.partitions(to)?;
        self.logs(to)?;
        self.remote(to)?;
        self.share_groups(to)?;
        self.groups(to)
    }
}

impl Page {
    fn process(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let mut info = to.encode_descriptor(
            "highwater",
            "The node's id and version, as labels.",
            None,
            MetricType::Info,
        )?;
        let node = self.node.to_string();
        info.encode_info(&[("version", env!("CARGO_PKG_VERSION")), ("node", &node)])?;
        if let Some(Room { all, free }) = self.room {
            gauge(
                to,
                "highwater_disk_bytes",
                "Size of the file system that holds the data directory.",
                all,
            )?;
            let help = "Free space on the file system that holds the data directory.";
            gauge(to, "highwater_disk_free_bytes", help, free)?;
        }
        let began = self.counts.began_ms as f64 / 1000.0;
        let help = "Start time of the process, in seconds since the Unix epoch.";
        gauge(to, "process_start_time_seconds", help, began)?;
        gauge(
            to,
            "process_max_fds",
            "Maximum number of open file descriptors.",
            self.descriptors,
        )?;
        let Some(usage) = self.usage else {
            return Ok(());
        };
        gauge(
            to,
            "process_open_fds",
            "Number of open file descriptors.",
            usage.descriptors,
        )?;
        let help = "Resident memory of the process.";
        gauge(to, "process_resident_memory_bytes", help, usage.resident)?;
        let help = "User and system CPU time of the process.";
        let mut cpu =
            to.encode_descriptor("process_cpu_seconds", help, None, MetricType::Counter)?;
        cpu.encode_counter::<NoLabelSet, _, f64>(&usage.cpu.as_secs_f64(), None)
    }

    fn traffic(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let sides = [("clients", Origin::Client), ("brokers", Origin::Broker)];
        let sides = sides.map(|(from, origin)| (from, self.counts.of(origin)));
        let open = sides.iter().map(|(from, traffic)| {
            // One that ends between the two looks must not make it less than none.
            let closed = traffic.closed.load(Ordering::Relaxed);
            let opened = traffic.opened.load(Ordering::Relaxed);
            ([("from", *from)], opened.saturating_sub(closed))
        });
        gauges(to, "highwater_connections", "Open connections.", open)?;
        let counters = [
            ("highwater_connections_opened", "Accepted connections.", 0),
            ("highwater_received_bytes", "Bytes received in requests.", 1),
            ("highwater_sent_bytes", "Bytes sent in responses.", 2),
        ];
        for (name, help, which) in counters {
            let mut counter = to.encode_descriptor(name, help, None, MetricType::Counter)?;
            for (from, traffic) in sides {
                let count = [&traffic.opened, &traffic.received, &traffic.sent][which];
                let count = count.load(Ordering::Relaxed);
                let of = [("from", from)];
                let mut row = counter.encode_family(&of)?;
                row.encode_counter::<NoLabelSet, _, f64>(&count, None)?;
            }
        }
        let help = "Time from the arrival of a request until its response was sent. Includes long-poll waits.";
        let name = "highwater_request_seconds";
        let mut requests = to.encode_descriptor(name, help, None, MetricType::Histogram)?;
        for (from, traffic) in sides {
            let asked = |times: &Times| times.read().0.iter().any(|&count| count > 0);
            for (api, times) in traffic.apis().filter(|(_, times)| asked(times)) {
                histogram(
                    requests.encode_family(&[("api", api), ("from", from)])?,
                    times,
                )?;
            }
        }
        Ok(())
    }

    fn partitions(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let mut conditions = BTreeMap::from([
            ("leads", 0_u64),
            ("follows", 0),
            ("waits", 0),
            ("opening", 0),
            ("suspended", 0),
            ("failed", 0),
        ]);
        for partition in &self.partitions {
            let condition = match partition.condition {
                Condition::Leads => "leads",
                Condition::Follows => "follows",
                Condition::Waits => "waits",
                Condition::Opening => "opening",
                Condition::Suspended => "suspended",
                Condition::Failed => "failed",
            };
            *conditions.entry(condition).or_default() += 1;
        }
        let help = "Replicas on this broker, by condition: leads, follows, waits (no leader), opening, suspended (rejects writes for now) or failed (offline).";
        let rows = conditions
            .into_iter()
            .map(|(name, count)| ([("condition", name)], count));
        gauges(to, "highwater_partitions", help, rows)?;
        let count =
            |which: fn(&&PartitionSeen) -> bool| self.partitions.iter().filter(which).count();
        let lacking = count(|partition| partition.led.is_some() && partition.is_lacking);
        let help =
            "Partitions that this broker leads and whose ISR is smaller than their replica set.";
        gauge(to, "highwater_partitions_under_replicated", help, lacking)?;
        let help =
            "Partitions that this broker leads and whose ISR is smaller than min.insync.replicas.";
        let under_min_isr = count(|partition| partition.is_under_min_isr);
        gauge(
            to,
            "highwater_partitions_under_min_isr",
            help,
            under_min_isr,
        )?;
        let help = "Replicas on this broker that are online although the scrubber or a fetch found corruption in them.";
        let rotten = count(|partition| partition.is_rotten);
        gauge(to, "highwater_partitions_rotten", help, rotten)?;
        if let Some((remaining, seconds)) = self.scrub {
            let help =
                "Bytes that the scrubber has yet to read in its current pass, or 0 between passes.";
            gauge(to, "highwater_scrub_remaining_bytes", help, remaining)?;
            let help = "The shortest time in which the scrubber reads all logs of this broker, at log.scrub.bytes.per.second.";
            gauge(to, "highwater_scrub_pass_seconds", help, seconds)?;
        }
        let help = "Partitions that have a replica on this broker and no leader.";
        let leaderless = count(|partition| partition.is_leaderless);
        gauge(to, "highwater_partitions_leaderless", help, leaderless)
    }

    /// Of partitions that this broker leads: each has one leader, so nothing is told twice.
    fn logs(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        type Get = fn(&LogSeen) -> i64;
        let families: [(&str, &str, Get); 5] = [
            (
                "highwater_partition_start_offset",
                "Log start offset: the first offset that consumers can read.",
                |log| log.start,
            ),
            (
                "highwater_partition_end_offset",
                "Log end offset: the offset of the next record to be appended.",
                |log| log.end,
            ),
            (
                "highwater_partition_high_watermark",
                "High watermark: records below this offset are committed, and consumers can read them.",
                |log| log.hw,
            ),
            (
                "highwater_partition_last_stable_offset",
                "Last stable offset (LSO): read_committed consumers read up to this offset.",
                |log| log.stable,
            ),
            (
                "highwater_partition_bytes",
                "Size of the partition's log.",
                |log| log.bytes as i64,
            ),
        ];
        for (name, help, get) in families {
            let led = self.partitions.iter().filter_map(|partition| {
                let of = Of {
                    group: None,
                    topic: &partition.topic,
                    partition: partition.number,
                };
                Some((of, get(partition.led.as_ref()?)))
            });
            gauges(to, name, help, led)?;
        }
        Ok(())
    }

    /// Of groups that this broker coordinates: each has one coordinator.
    fn groups(&self, to: &mut DescriptorEncoder<'_>) -> fmt::Result {
        let rows = || {
            self.lags.iter().map(|lag| {
                let of = Of {
                    group: Some(&lag.at.group),
                    topic: &lag.at.topic,
                    partition: lag.at.number,
                };
                (of, lag)
            })
        };
        let help = "The group's committed offset.";
        let committed =
            rows().filter_map(|(of, lag)| lag.has_commit.then_some((of, lag.at.committed)));
        gauges(to, "highwater_group_offset", help, committed)?;
        let help = "Offsets from the group's committed offset, or the log start if that is later or there is no commit, to the high watermark.";
        let records = rows().filter_map(|(of, lag)| Some((of, lag.records?)));
        gauges(to, "highwater_group_lag", help, records)?;
        let help = "Offsets that were deleted before the group had read them. It is absent if there are none.";
        let deleted = rows()
            .filter(|(_, lag)| lag.has_commit && (lag.share.is_none() || lag.is_paused))
            .filter_map(|(of, lag)| {
                let count =
                    highwater_core::finding::deleted_unread(lag.at.committed, lag.at.log_start?);
                (count > 0).then_some((of, count))
            });
        gauges(to, "highwater_group_deleted_records", help, deleted)?;
        let help = "Age of the oldest record batch that the group has not consumed, or 0 if there is none.";
        let seconds = rows().filter_map(|(of, lag)| Some((of, lag.seconds?)));
        gauges(to, "highwater_group_lag_seconds", help, seconds)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::group_label;

    #[test]
    fn different_groups_have_different_labels() {
        let names = [
            "\t",
            r"\t",
            &group_label("\t"),
            "\x1b",
            r"\u{1b}",
            "\u{241b}",
            "\u{241b}\t",
        ];
        let labels = BTreeSet::from(names.map(group_label));
        assert_eq!(labels.len(), names.len());
        assert!(!labels.iter().any(|label| label.contains(char::is_control)));
        assert_eq!(group_label(r"domain\team"), r"domain\team");
    }
}
