//! What a commit or a truncation must not wait for.

use highwater_core::records::Batch;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::{Cut, Gen};
use highwater_io_sim::fault;
use tokio::sync::Semaphore;

use super::journal::{PREPARATION, assert_survives, commit, journaled_with};
use super::rig::{FOLDER, ID, Owner, TOPIC, options, start};
use super::*;
use crate::storage::journal::{DIRECTORY, MAX_LOG_BYTES};

/// Logs that can use the journal, each with its end offset and its size.
pub(super) struct Many {
    pub(super) storage: Storage,
    inbox: mpsc::UnboundedReceiver<Completion>,
    pub(super) ends: Vec<(Offset, u64)>,
}

impl Many {
    async fn open(data: &Path, count: u32, journal_bytes: u64) -> Self {
        let options = Options {
            open_files: 1000,
            ..options(data)
        };
        Self::open_with(options, count, journal_bytes).await
    }

    /// Opens one log with an I/O thread, and has blocks allocated for its tail.
    async fn with_tail(data: &Path) -> Self {
        let options = Options {
            io_threads: 1,
            ..options(data)
        };
        let mut many = Self::open_with(options, 1, 4 << 20).await;
        for _ in 0..3 {
            many.append(ID, 100_000).await;
            many.flushed().await;
            many.storage.write().await;
            clock::sleep(PREPARATION / 10).await;
        }
        many
    }

    pub(super) async fn open_with(options: Options, count: u32, journal_bytes: u64) -> Self {
        let (storage, inbox) = start(options);
        let mut this = Self {
            storage,
            inbox,
            ends: vec![(0, 0); count as usize],
        };
        this.storage.start_journal(journal_bytes);
        for id in (0..count).map(LogId) {
            let (folder, topic_id) = (format!("t-{}", id.0), TOPIC);
            this.storage
                .segment(id, SegmentOp::Open { folder, topic_id });
            this.next().await;
            this.append(id, 1).await;
            this.flushed().await;
        }
        for _ in 0..2 {
            clock::sleep(PREPARATION).await;
            this.append(ID, 1).await;
            this.flushed().await;
        }
        this
    }

    pub(super) async fn append(&mut self, log: LogId, len: u64) {
        self.queue(log, len);
        self.storage.write_now(log).await;
        self.storage.flush(false);
    }

    pub(super) fn queue(&mut self, log: LogId, len: u64) {
        let record = NewRecord {
            value: Some(vec![1; len as usize].into()),
            ..NewRecord::default()
        };
        self.queue_batch(log, batch(&[record], Producer::NONE));
    }

    fn queue_batch(&mut self, log: LogId, batch: Batch) {
        let (offset, size) = self.ends[log.0 as usize];
        self.ends[log.0 as usize] = (offset + 1, size + u64::from(batch.len()));
        self.storage.append(Append {
            log,
            generation: Gen::default(),
            segment: SegmentId::new(0),
            position: size,
            base_offset: offset,
            leader_epoch: 0,
            batch,
            urgent: false,
        });
    }

    pub(super) async fn next(&mut self) -> Vec<Outcome> {
        let outcomes = self
            .storage
            .complete(self.inbox.recv().await.expect("the engine runs"));
        self.storage.flush(false);
        outcomes
    }

    /// Returns the log and the end of the next commit.
    pub(super) async fn flushed(&mut self) -> (LogId, Offset) {
        loop {
            if let [Outcome::Log(id, LogEvent::Flushed { upto, .. })] = self.next().await[..] {
                return (id, upto);
            }
        }
    }
}

#[test]
fn a_slow_fsync_delays_only_its_own_log_and_keeps_that_in_order() {
    on_disks(2, async |_, data| {
        let (mut many, bulk) = (Many::open(data, 2, 1 << 20).await, LogId(1));
        ail(|disk| disk.sync_ms = 5_000..5_001);
        many.append(bulk, MAX_LOG_BYTES).await;
        clock::sleep(Duration::from_millis(10)).await;
        heal();
        many.append(bulk, 1).await;
        let began = clock::mono();
        for _ in 0..3 {
            many.append(ID, 1).await;
            assert_eq!(many.flushed().await.0, ID);
        }
        assert!(clock::mono() - began < Duration::from_secs(1));
        assert_eq!(many.flushed().await, (bulk, 3));
        assert!(clock::mono() - began > Duration::from_secs(4));
    });
}

fn large_batch(fill: u8) -> Batch {
    let record = NewRecord {
        value: Some(vec![fill; 100_000].into()),
        ..NewRecord::default()
    };
    batch(&[record], Producer::NONE)
}

#[test]
fn a_large_batch_is_written_once_into_allocated_blocks_and_survives_a_power_loss() {
    on_disks(4, async |node, data| {
        let (mut owner, known) = journaled_with(options(data), 4 << 20).await;
        owner.segment_bytes = 1 << 30;
        // While the disk keeps up, a batch of this size uses the journal.
        ail(|disk| disk.sync_ms = 100..101);
        owner.take_in(large_batch(0xcd)).await;
        owner.write().await;
        commit(&mut owner).await;
        for _ in 0..12 {
            owner.take_in(large_batch(0xab)).await;
            owner.write().await;
            commit(&mut owner).await;
        }
        for file in disk::list(&data.join(DIRECTORY)).await.expect("a list") {
            let bytes = disk::read_file(&data.join(DIRECTORY).join(file.name)).await;
            assert!(
                !bytes
                    .expect("a file")
                    .windows(16)
                    .any(|it| it == [0xab; 16])
            );
        }
        let (segment, log) = (owner.log.segments.active(), owner.logs.logs.get(ID));
        let tail = &log.expect("it is open").files.tail;
        assert!(!tail.can_allocate() || tail.allocated_to(segment.id()) > segment.size + 200_000);
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_connection_waits_for_its_writes_and_not_for_their_commits() {
    on_disks(1, async |_, data| {
        let mut many = Many::with_tail(data).await;
        ail(|disk| disk.sync_ms = 60_000..60_001);
        let limit = Arc::new(Semaphore::new(1));
        let permit = || Arc::clone(&limit).try_acquire_owned().expect("it is free");

        many.storage.hold_until_written(Some(permit()));
        many.queue(ID, 20_000);
        assert_eq!(limit.available_permits(), 0);
        many.storage.write().await;

        many.storage.hold_until_written(Some(permit()));
        many.queue(ID, 2 * MAX_LOG_BYTES);
        many.storage.write().await;
        assert_eq!(limit.available_permits(), 0, "an I/O thread writes it");
        many.storage.wait_for_write(ID).await;

        // The core has rejected this request.
        many.storage.hold_until_written(Some(permit()));
        many.storage.write().await;
        assert_eq!(limit.available_permits(), 1);
    });
}

#[test]
fn a_hung_fsync_keeps_no_request_in_memory() {
    on_disks(1, async |_, data| {
        let mut many = Many::with_tail(data).await;
        ail(|disk| disk.sync_ms = 60_000..60_001);
        for len in [20_000, 100_000, 20_000, 100_000] {
            let record = NewRecord {
                value: Some(vec![1; len].into()),
                ..NewRecord::default()
            };
            let batch = batch(&[record], Producer::NONE);
            let buffer = batch.bytes().clone();
            many.queue_batch(ID, batch);
            many.storage.write_now(ID).await;
            many.storage.flush(false);
            assert!(buffer.is_unique());
        }
        heal();
        while many.flushed().await != (ID, many.ends[0].0) {}
    });
}

#[test]
fn a_retirement_spreads_its_fsyncs() {
    on_disks(1, async |node, data| {
        let mut many = Many::open(data, 20, 1 << 20).await;
        for id in (0..20).map(LogId) {
            many.append(id, 1).await;
            many.flushed().await;
        }
        clock::sleep(Duration::from_secs(5)).await;
        let mut counts = vec![fault::disk_counts(node).syncs];
        for _ in 0..400 {
            clock::sleep(Duration::from_millis(100)).await;
            counts.push(fault::disk_counts(node).syncs);
        }
        assert!(counts[400] - counts[0] >= 20);
        assert!(
            counts.windows(2).all(|pair| pair[1] - pair[0] <= 4),
            "{counts:?}"
        );
    });
}

#[test]
fn a_retirement_of_many_logs_ends_soon_on_an_idle_node() {
    on_disks(1, async |node, data| {
        let mut many = Many::open(data, 450, 1 << 20).await;
        for id in (0..450).map(LogId) {
            many.append(id, 1).await;
        }
        while !many.storage.is_idle() {
            many.next().await;
        }
        clock::sleep(Duration::from_secs(47)).await;
        let syncs = fault::disk_counts(node).syncs;
        clock::sleep(Duration::from_secs(100)).await;
        assert_eq!(fault::disk_counts(node).syncs, syncs);
    });
}

#[test]
fn a_busy_journal_grows_in_the_background_and_keeps_its_files() {
    on_disks(1, async |node, data| {
        let options = Options {
            open_files: 100,
            ..options(data)
        };
        let (mut owner, known) = journaled_with(options, 64 << 10).await;
        let lens = async || {
            let files = disk::list(&data.join(DIRECTORY)).await.expect("a list");
            Vec::from_iter(files.iter().map(|file| file.len))
        };
        assert_eq!(lens().await, [4 << 10; 2]);
        for _ in 0..60 {
            commit(&mut owner).await;
            clock::sleep(Duration::from_millis(20)).await;
        }
        clock::sleep(Duration::from_secs(100)).await;
        assert_eq!(lens().await, [32 << 10; 2]);
        for file in disk::list(&data.join(DIRECTORY)).await.expect("a list") {
            let bytes = disk::read_file(&data.join(DIRECTORY).join(file.name)).await;
            assert!(
                bytes.expect("a file").iter().all(|byte| *byte == 0),
                "an idle journal has no records"
            );
        }
        assert_survives(node, data, owner, known).await;
    });
}

#[test]
fn a_truncation_keeps_the_queued_appends_below_it_without_delaying_the_caller() {
    on_disks(4, async |_, data| {
        let options = Options {
            io_threads: 1,
            ..options(data)
        };
        let mut owner = Owner::open_with(options, FOLDER, TOPIC, Arc::default()).await;
        for _ in 0..10 {
            owner.append().await;
        }
        let end = owner.end();
        owner.append().await;
        ail(|disk| (disk.delay_per_million, disk.delay_ms) = (1_000_000, 5..6));
        // The check for free space is the only call of the caller's thread.
        assert_eq!(owner.logs.write().await, []);
        let began = clock::mono();
        owner.logs.truncate(ID, Cut::To(end));
        assert_eq!((owner.logs.write().await, clock::mono()), (vec![], began));
        assert_eq!(owner.opened().await.segments.end(), end);
    });
}
