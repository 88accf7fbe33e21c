//! Commits whose fsyncs are in flight together.

use highwater_io_sim::{entropy, fault};
use madsim::task::NodeId;

use super::pipeline::Many;
use super::rig::{ID, options};
use super::*;
use crate::storage::recover::recover;

const LOGS: u32 = 5;

/// The size of a record that takes the direct lane.
const LARGE: u64 = crate::storage::journal::LARGE_BATCH_BYTES as u64;

/// Returns logs whose lanes have seen that fsyncs take `sync_ms`.
async fn on_slow_disk(data: &Path, sync_ms: std::ops::Range<u64>) -> Many {
    let options = Options {
        open_files: 1000,
        ..options(data)
    };
    let mut many = Many::open_with(options, LOGS, 1 << 20).await;
    ail(|disk| disk.sync_ms = sync_ms);
    for len in [1; 8].into_iter().chain([LARGE; 2]) {
        many.append(ID, len).await;
        many.flushed().await;
    }
    many
}

/// Appends to each log, `gap` apart. Returns how long each append has waited, in the order of the acknowledgements, as soon as there are
/// `count` of them.
async fn staggered(many: &mut Many, gap: Duration, count: usize) -> Vec<(LogId, Duration)> {
    let (began, mut sent, mut waits) = (clock::mono(), 0, Vec::new());
    while waits.len() < count {
        let pause = (began + gap * sent).saturating_sub(clock::mono());
        tokio::select! {
            biased;
            outcomes = many.next() => waits.extend(outcomes.iter().filter_map(|outcome| match outcome {
                Outcome::Log(id, LogEvent::Flushed { .. }) => Some((*id, clock::mono() - began - gap * id.0)),
                Outcome::Log(_, LogEvent::Failed(_)) => panic!("only the journal fails"),
                _ => None,
            })),
            () = clock::sleep(pause), if sent < LOGS => {
                many.append(LogId(sent), 100).await;
                sent += 1;
            }
        }
    }
    waits
}

#[test]
fn an_append_waits_for_one_fsync() {
    on_disks(1, async |_, data| {
        let mut many = on_slow_disk(data, 1000..1001).await;
        let waits = staggered(&mut many, Duration::from_millis(130), LOGS as usize).await;
        assert!(
            waits.iter().all(|(_, wait)| wait.as_millis() < 1300),
            "{waits:?}"
        );
    });
}

#[test]
fn commits_end_in_the_order_of_their_frames() {
    on_disks(8, async |_, data| {
        let mut many = on_slow_disk(data, 10..400).await;
        let waits = staggered(&mut many, Duration::from_millis(40), LOGS as usize).await;
        assert!(waits.is_sorted_by_key(|(id, _)| *id), "{waits:?}");
    });
}

#[test]
fn no_commit_is_acknowledged_whose_frame_or_an_earlier_one_has_failed() {
    on_disks(300, async |node, data| {
        let mut many = on_slow_disk(data, 10..100).await;
        // A delayed open lets an fsync fail before the next commit has its descriptor.
        ail(|disk| {
            (disk.sync_ms, disk.delay_per_million, disk.delay_ms) = (10..100, 200_000, 1..30)
        });
        let count = 1 + entropy::u64() as usize % 3;
        let waits = tokio::select! {
            biased;
            never = fail_one_fsync(node) => never,
            waits = staggered(&mut many, Duration::from_millis(15), count) => waits,
        };
        let ends = many.ends.clone();
        lose_power(node, data, many).await;
        for (id, _) in waits {
            assert_eq!(
                recovered_end(data, id).await,
                ends[id.0 as usize].0,
                "{id:?}"
            );
        }
    });
}

async fn fail_one_fsync<T>(node: NodeId) -> T {
    clock::sleep(Duration::from_millis(entropy::u64() % 80)).await;
    let (knobs, mut failing) = (fault::disk(node), fault::disk(node));
    failing.sync_fail_per_million = 1_000_000;
    fault::set_disk(node, failing);
    while fault::disk_counts(node).failed_syncs == 0 {
        clock::sleep(Duration::from_micros(100)).await;
    }
    fault::set_disk(node, knobs);
    std::future::pending().await
}

/// Ends the engine with a power loss, and replays the journal.
async fn lose_power(node: NodeId, data: &Path, many: Many) {
    // The journal's tasks would go on after the power loss, and fsync the segments.
    ail(|disk| disk.hung_syncs = true);
    fault::lose_unsynced(node);
    let image = fault::copy_disk(node);
    drop(many);
    heal();
    clock::sleep(Duration::from_secs(60)).await;
    fault::restore_disk(node, &image);
    crate::storage::journal::replay(data, 1000)
        .await
        .expect("a readable journal");
}

async fn recovered_end(data: &Path, id: LogId) -> Offset {
    let opened = recover(data.join(format!("t-{}", id.0)), None, 1 << 20, || ()).await;
    let log = opened.expect("a directory").expect("a log");
    log.recovered.segments.end()
}

/// Appends records of these sizes to one log, `gap` apart, until `count` are acknowledged or the log fails. Returns how long each has waited.
async fn pipelined(many: &mut Many, lens: [u64; 5], gap: Duration, count: usize) -> Vec<Duration> {
    let (began, first, mut sent, mut waits) = (clock::mono(), many.ends[0].0, 0, Vec::new());
    while waits.len() < count {
        let pause = (began + gap * sent as u32).saturating_sub(clock::mono());
        tokio::select! {
            biased;
            outcomes = many.next() => for outcome in outcomes {
                match outcome {
                    Outcome::Log(_, LogEvent::Flushed { upto, .. }) => while first + (waits.len() as Offset) < upto {
                        waits.push(clock::mono() - began - gap * waits.len() as u32);
                    },
                    Outcome::Log(_, LogEvent::Failed(_)) => return waits,
                    _ => {}
                }
            },
            () = clock::sleep(pause), if sent < lens.len() => {
                many.append(ID, lens[sent]).await;
                sent += 1;
            }
        }
    }
    waits
}

#[test]
fn appends_to_one_log_wait_for_one_fsync_in_either_lane() {
    for lens in [[1; 5], [LARGE; 5], [1, LARGE, 1, LARGE, LARGE]] {
        on_disks(1, async move |_, data| {
            let mut many = on_slow_disk(data, 1000..1001).await;
            let waits = pipelined(&mut many, lens, Duration::from_millis(130), 5).await;
            assert!(waits.iter().all(|it| it.as_millis() < 1300), "{waits:?}");
        });
    }
}

#[test]
fn a_slow_disk_fsyncs_more_logs_at_a_time_than_the_lane_has_threads() {
    on_disks(1, async |_, data| {
        let options = Options {
            open_files: 1000,
            ..options(data)
        };
        let mut many = Many::open_with(options, 30, 1 << 20).await;
        ail(|disk| disk.sync_ms = 300..301);
        // The first commit shows the journal's slowness, and the second the direct lane's.
        for _ in 0..2 {
            many.append(ID, LARGE).await;
            many.flushed().await;
        }
        let began = clock::mono();
        for id in (0..30).map(LogId) {
            many.append(id, LARGE).await;
        }
        for _ in 0..30 {
            many.flushed().await;
        }
        assert!(clock::mono() - began < Duration::from_millis(450));
    });
}

#[test]
fn no_commit_of_a_log_is_acknowledged_before_the_earlier_ones_or_after_a_failure() {
    on_disks(150, async |node, data| {
        let mut many = on_slow_disk(data, 10..100).await;
        let lens = [(); 5].map(|()| [1, LARGE, LARGE][entropy::u64() as usize % 3]);
        let (first, count) = (many.ends[0].0, 1 + entropy::u64() as usize % 5);
        let waits = tokio::select! {
            biased;
            never = fail_one_fsync(node) => never,
            waits = pipelined(&mut many, lens, Duration::from_millis(10), count) => waits,
        };
        lose_power(node, data, many).await;
        assert!(recovered_end(data, ID).await >= first + waits.len() as Offset);
    });
}
