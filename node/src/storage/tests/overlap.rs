//! Journal commits whose fsyncs are in flight together.

use highwater_io_sim::{entropy, fault};

use super::pipeline::Many;
use super::rig::{ID, options};
use super::*;
use crate::storage::recover::recover;

const LOGS: u32 = 5;

/// Returns logs whose journal has seen that fsyncs take `sync_ms`.
async fn on_slow_disk(data: &Path, sync_ms: std::ops::Range<u64>) -> Many {
    let options = Options {
        open_files: 1000,
        ..options(data)
    };
    let mut many = Many::open_with(options, LOGS, 1 << 20).await;
    ail(|disk| disk.sync_ms = sync_ms);
    for _ in 0..8 {
        many.append(ID, 1).await;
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
        let fail_one = async {
            clock::sleep(Duration::from_millis(entropy::u64() % 80)).await;
            let (knobs, mut failing) = (fault::disk(node), fault::disk(node));
            failing.sync_fail_per_million = 1_000_000;
            fault::set_disk(node, failing);
            while fault::disk_counts(node).failed_syncs == 0 {
                clock::sleep(Duration::from_micros(100)).await;
            }
            fault::set_disk(node, knobs);
            std::future::pending().await
        };
        let count = 1 + entropy::u64() as usize % 3;
        let waits = tokio::select! {
            biased;
            never = fail_one => never,
            waits = staggered(&mut many, Duration::from_millis(15), count) => waits,
        };
        // The journal's tasks would go on after the power loss, and fsync the segments.
        ail(|disk| disk.hung_syncs = true);
        fault::lose_unsynced(node);
        let image = fault::copy_disk(node);
        let ends = std::mem::take(&mut many.ends);
        drop(many);
        heal();
        clock::sleep(Duration::from_secs(60)).await;
        fault::restore_disk(node, &image);
        crate::storage::journal::replay(data, 1000)
            .await
            .expect("a readable journal");
        for (id, _) in waits {
            let opened = recover(data.join(format!("t-{}", id.0)), None, 1000, || ()).await;
            let end = opened
                .expect("a directory")
                .expect("a log")
                .recovered
                .segments
                .end();
            assert_eq!(end, ends[id.0 as usize].0, "{id:?}");
        }
    });
}
