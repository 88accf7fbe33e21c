//! The owner of a log in tests: what the core is in a node. It knows what must be there.

use std::path::Path;
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use highwater_core::api::FetchReply;
use highwater_core::log::{Log, ReadPlan, Roll, Rules};
use highwater_core::records::build::{NewRecord, Producer, batch, transactional};
use highwater_core::records::{Batch, Marker};
use highwater_core::recovery::{self, Recovered};
use highwater_core::wire::generated::FetchResponse;
use highwater_core::wire::generated::fetch_response::{FetchableTopicResponse, PartitionData};
use highwater_core::wire::{Records, Uuid};
use highwater_core::{Cut, Wall};
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{RngCore, SeedableRng};

use super::*;
use crate::storage::write::Step;

pub(super) const ID: LogId = LogId(0);
pub(super) const FOLDER: &str = "t-0";
pub(super) const TOPIC: Uuid = Uuid([1; 16]);

/// Segments of a few batches.
const ROLL: u32 = 400;

/// So few that files are closed and opened again all the time.
pub(super) const OPEN_FILES: usize = 2;

/// Room for a few keys.
pub(super) const KEY_BYTES: usize = 1_000;

/// Less than any batch.
pub(super) const RECOVERY_PIECE: u32 = 50;

/// What the log's owner knows of it.
#[derive(Clone, Debug, Default)]
pub(super) struct Known {
    /// End and bytes of each batch. During a cut, those that go may be there or not.
    pub(super) batches: Vec<(Offset, Bytes)>,
    /// At least this must be there, whatever happens.
    flushed: Offset,
    pub(super) cuts: usize,
    pub(super) compactions: usize,
}

impl Known {
    fn boundary(&self, to: Offset) -> Offset {
        let ends = self.batches.iter().map(|&(end, _)| end);
        ends.filter(|&end| end <= to).last().unwrap_or(0)
    }
}

/// A log's owner: what the core is in a node.
pub(super) struct Owner {
    pub(super) logs: Storage,
    pub(super) inbox: mpsc::UnboundedReceiver<Completion>,
    data: std::path::PathBuf,
    pub(super) log: Log,
    pub(super) epoch: i32,
    pub(super) segment_bytes: u32,
    /// What is flushed meanwhile may be cut off.
    cutting: bool,
    compacting: bool,
    /// How far the last compaction came.
    pub(super) compacted_to: Offset,
    numbers: SplitMix64,
    /// Room may come of what it appends.
    pub(super) urgent: bool,
    known: Arc<Mutex<Known>>,
}

/// The logs in a folder, none of them open, and what they tell.
pub(super) fn logs_in(data: &Path) -> (Storage, mpsc::UnboundedReceiver<Completion>) {
    start(options(data))
}

/// Returns settings without I/O threads, so that a write to an open file has ended when [`Storage::write`] returns.
pub(crate) fn options(data: &Path) -> Options {
    Options {
        data: data.to_path_buf(),
        flush: FlushPolicy::Sync,
        open_files: OPEN_FILES,
        io_threads: 0,
        io_thread_min_bytes: 0,
        recovery_piece_bytes: RECOVERY_PIECE,
        compaction_key_bytes: KEY_BYTES,
        scrub_bytes_per_second: u32::MAX,
        max_decompressed_bytes: highwater_batches::UNPACKED,
    }
}

pub(super) fn start(options: Options) -> (Storage, mpsc::UnboundedReceiver<Completion>) {
    let (completions, inbox) = Sender::channel();
    (Storage::new(options, completions), inbox)
}

impl Storage {
    /// Writes all appends of a log, and returns the last event.
    pub(super) async fn write_now(&mut self, id: LogId) -> Option<LogEvent> {
        let mut event = self.wait_for_write(id).await;
        loop {
            event = match self.next_step(id).await {
                Step::Wait => return event,
                Step::Done(event) => event,
                Step::Write(write) => self.on_written(id, write.perform().await),
            };
        }
    }
}

/// Deletes the log's only file, so that the next sync fails.
pub(super) async fn lose_file(data: &Path) {
    let file = data.join(FOLDER).join(SegmentId::new(0).to_string());
    disk::remove_file(&file).await.expect("a file");
}

/// What is in a folder.
pub(super) async fn names(folder: &Path) -> BTreeSet<String> {
    let entries = disk::list(folder).await.expect("a folder");
    entries.into_iter().map(|entry| entry.name).collect()
}

/// What a start makes of the log.
pub(super) async fn recovered(data: &Path) -> Result<Recovered, Fault> {
    let (mut logs, mut inbox) = logs_in(data);
    begin_opening(&mut logs).await;
    let Some(Completion::Opened(ID, _, opened)) = inbox.recv().await else {
        panic!("the log opens, or does not");
    };
    opened.map(|opened| opened.recovered)
}

/// The log's topic is deleted.
pub(super) fn removal(folder: &str) -> SegmentOp {
    SegmentOp::Remove {
        folder: folder.to_owned(),
        topic_id: TOPIC,
    }
}

/// The log is to be set aside, and another begun.
pub(super) fn refill(overruled: bool) -> SegmentOp {
    SegmentOp::Refill {
        folder: FOLDER.to_owned(),
        topic_id: TOPIC,
        overruled,
    }
}

/// The answer to a fetch, with a partition for each plan, that brings one batch.
pub(crate) fn fetch_of(plans: Vec<ReadPlan>) -> FetchReply {
    let row = |token| PartitionData {
        records: Some(Records::External { token, len: 0 }),
        ..PartitionData::default()
    };
    let topic = FetchableTopicResponse {
        partitions: (0..plans.len() as u32).map(row).collect(),
        ..FetchableTopicResponse::default()
    };
    let response = FetchResponse {
        responses: vec![topic],
        ..FetchResponse::default()
    };
    FetchReply {
        response,
        plans,
        max_bytes: 1 << 20,
    }
}

/// Has the log opened.
pub(super) async fn begin_opening(logs: &mut Storage) {
    begin_opening_of(logs, FOLDER, TOPIC).await;
}

/// Has the log in this folder opened, as one of this topic.
async fn begin_opening_of(logs: &mut Storage, folder: &str, topic_id: Uuid) {
    let folder = folder.to_owned();
    let open = SegmentOp::Open { folder, topic_id };
    assert_eq!(logs.segment(ID, open), None);
}

impl Owner {
    /// Begins a log in a folder of its own.
    pub(super) async fn begin() -> (PathBuf, Self) {
        let data = temporary();
        disk::create_dir_all(&data).await.expect("a folder");
        let owner = Self::open(&data, Arc::default()).await;
        (data, owner)
    }

    pub(super) async fn open(data: &Path, known: Arc<Mutex<Known>>) -> Self {
        Self::open_as(data, FOLDER, TOPIC, known).await
    }

    /// Opens the log in this folder, as one of this topic.
    pub(super) async fn open_as(
        data: &Path,
        folder: &str,
        topic_id: Uuid,
        known: Arc<Mutex<Known>>,
    ) -> Self {
        Self::open_with(options(data), folder, topic_id, known).await
    }

    pub(super) async fn open_with(
        options: Options,
        folder: &str,
        topic_id: Uuid,
        known: Arc<Mutex<Known>>,
    ) -> Self {
        let data = options.data.clone();
        let (mut logs, inbox) = start(options);
        logs.replay_journal().await.expect("a readable journal");
        let mut this = Self {
            logs,
            inbox,
            data,
            log: Recovered::empty().into_log(),
            epoch: 0,
            segment_bytes: ROLL,
            cutting: false,
            compacting: false,
            compacted_to: 0,
            numbers: SplitMix64::seed_from_u64(1),
            urgent: false,
            known,
        };
        begin_opening_of(&mut this.logs, folder, topic_id).await;
        this.log = this.opened().await.into_log();
        this
    }

    pub(super) fn known(&self) -> std::sync::MutexGuard<'_, Known> {
        self.known.lock().expect("no test has panicked")
    }

    pub(super) fn set_seed(&mut self, seed: u64) {
        self.numbers = SplitMix64::seed_from_u64(seed);
    }

    fn draw(&mut self, below: u64) -> u64 {
        self.numbers.next_u64() % below
    }

    /// Waits until the log is open.
    pub(super) async fn opened(&mut self) -> Recovered {
        loop {
            // A log writes its queue before it is truncated.
            assert_eq!(self.logs.write().await, []);
            match self.inbox.recv().await.expect("the logs live") {
                Completion::Opened(id, ticket, opened) => {
                    match self.logs.opened(id, &ticket, opened) {
                        Some(LogEvent::Opened(recovered)) => return *recovered,
                        other => panic!("the log is not open: {other:?}"),
                    }
                }
                event => self.take(event).await,
            }
        }
    }

    pub(super) async fn take(&mut self, event: Completion) {
        let done = match event {
            Completion::FlushDone(done) => done,
            Completion::WritesDone(_) => {
                let event = self.logs.write_done(ID);
                return self.on_written(event);
            }
            Completion::Log(_, LogEvent::FsyncProgress) => return,
            Completion::Log(ID, event) => return self.compacted(event).await,
            event => panic!("not of this log: {event:?}"),
        };
        for (_, event) in self.logs.flush_done(done) {
            let LogEvent::Flushed { upto, generation } = event else {
                panic!("a sync failed: {event:?}");
            };
            if !self.cutting && self.log.on_flushed(upto, generation) {
                let upto = upto.max(self.known().flushed);
                self.known().flushed = upto;
            }
        }
        self.logs.flush(false);
    }

    /// Compacts what is on stable storage. No record has a key, so that all of them stay, in other files.
    pub(super) async fn compact(&mut self) {
        let rules = Rules {
            dirty_millionths: 0,
            min_lag_ms: 0,
            max_lag_ms: i64::MAX,
            delete_retention_ms: 0,
            segment_bytes: 5 * ROLL,
        };
        let safe = self.log.flushed();
        if !self.compacting
            && let Some(plan) = self.log.compaction(&rules, safe, Wall(0), true)
        {
            self.compacting = true;
            let told = self.logs.segment(ID, SegmentOp::Compact(plan));
            assert_eq!(told, None);
        }
    }

    /// A compaction goes on, or ends. What is told while the log is being cut is of before.
    async fn compacted(&mut self, event: LogEvent) {
        match event {
            LogEvent::Rewritten { .. } if self.cutting => {}
            LogEvent::Rewritten { gone, segment, .. } => {
                assert!(self.log.replace(&gone, &segment, &[]), "{gone:?} are there");
                let checkpoint = recovery::checkpoint(&self.log);
                let trim = SegmentOp::Trim { checkpoint, gone };
                assert_eq!(self.logs.segment(ID, trim), None);
            }
            LogEvent::Compacted { upto, .. } => {
                self.compacting = false;
                self.compacted_to = upto.unwrap_or_default();
                self.known().compactions += usize::from(upto.is_some());
            }
            event => panic!("{event:?}"),
        }
    }

    pub(super) async fn append(&mut self) {
        let number = self.draw(1 << 40);
        let record = NewRecord {
            value: Some(Bytes::copy_from_slice(&number.to_be_bytes())),
            ..NewRecord::default()
        };
        let count = 1 + self.draw(4) as usize;
        self.take_in(batch(&vec![record; count], Producer::NONE))
            .await;
    }

    pub(super) async fn take_in(&mut self, batch: Batch) {
        let placed = self
            .log
            .append(&batch, self.epoch, Roll::at(self.segment_bytes));
        let bytes = batch.placed(placed.base_offset, self.epoch);
        let end = self.log.end();
        self.known().batches.push((end, bytes));
        if placed.rolled {
            self.logs.segment(ID, SegmentOp::Roll(placed.segment));
        }
        self.logs.append(Append {
            log: ID,
            generation: self.log.generation(),
            segment: placed.segment,
            position: placed.position,
            base_offset: placed.base_offset,
            leader_epoch: self.epoch,
            batch,
            urgent: self.urgent,
        });
    }

    pub(super) async fn write(&mut self) {
        let event = self.logs.write_now(ID).await;
        self.on_written(event);
    }

    /// Writes as the shard does. An offloaded write ends with an event for [`Self::take`].
    pub(super) async fn write_or_offload(&mut self) {
        let events = self.logs.write().await;
        self.on_written(events.into_iter().map(|(_, event)| event));
    }

    fn on_written(&mut self, events: impl IntoIterator<Item = LogEvent>) {
        for event in events {
            let LogEvent::Written { upto, generation } = event else {
                panic!("a write failed: {event:?}");
            };
            self.log.on_written(upto, generation);
        }
        assert!(self.logs.files.len() <= OPEN_FILES);
        self.logs.flush(false);
    }

    /// Appends, and waits until that is on stable storage.
    pub(super) async fn store(&mut self) {
        self.append().await;
        self.sync().await;
    }

    /// Waits until what was appended is on stable storage.
    pub(super) async fn sync(&mut self) {
        self.write().await;
        loop {
            match self.inbox.recv().await.expect("a sync ends") {
                // A real disk may be slow enough for this.
                Completion::Log(_, LogEvent::FsyncProgress) => {}
                event => return self.take(event).await,
            }
        }
    }

    /// Appends until there are several segments, all on stable storage.
    pub(super) async fn fill(&mut self) {
        for _ in 0..20 {
            self.store().await;
        }
    }

    /// Waits until checkpoints are written, or have failed.
    pub(super) async fn rest(&self) {
        while !self.logs.is_idle() {
            crate::io::clock::sleep(std::time::Duration::from_millis(1)).await;
        }
    }

    /// Waits for the tasks that rename and delete files. Unlike those of a killed process, they would run on while the log is opened again.
    pub(super) async fn end_background_work(&mut self) {
        while self.compacting || !self.logs.is_idle() {
            match self.inbox.try_recv() {
                Ok(event) => self.take(event).await,
                Err(_) => crate::io::clock::sleep(std::time::Duration::from_millis(1)).await,
            }
        }
    }

    /// Has a checkpoint written.
    pub(super) async fn checkpoint(&mut self) {
        let op = SegmentOp::Checkpoint(recovery::checkpoint(&self.log));
        assert_eq!(self.logs.segment(ID, op), None);
    }

    /// Writes the next transaction index of the log that is due.
    pub(super) async fn index(&mut self) -> SegmentId {
        let due = self.log.unindexed(self.log.flushed());
        let (segment, aborted) = due.expect("something was aborted");
        let op = SegmentOp::Index {
            generation: self.log.generation(),
            segment,
            aborted,
        };
        assert_eq!(self.logs.segment(ID, op), None);
        match self.inbox.recv().await {
            Some(Completion::Log(ID, LogEvent::Indexed { pieces, .. })) => {
                self.log.on_indexed(segment, pieces.expect("it is written"));
            }
            other => panic!("an index, not {other:?}"),
        }
        segment
    }

    /// Stores a transaction of this producer that is aborted, and some segments after it.
    pub(super) async fn abort(&mut self, id: i64) {
        let by = Producer {
            id,
            epoch: 0,
            sequence: 0,
        };
        let marker = Marker {
            committed: false,
            coordinator_epoch: 0,
        };
        let record = NewRecord {
            value: Some(Bytes::from_static(b"aborted")),
            ..NewRecord::default()
        };
        for batch in [
            transactional(&[record], by),
            marker.batch(by.id, by.epoch, Wall(0)),
        ] {
            self.take_in(batch).await;
            self.sync().await;
        }
        self.fill().await;
    }

    /// Waits until a compaction has ended. True if any has ended well.
    pub(super) async fn has_compacted(&mut self) -> bool {
        while self.compacting {
            let event = self.inbox.recv().await.expect("the logs live");
            self.take(event).await;
        }
        self.rest().await;
        self.known().compactions > 0
    }

    /// Checks that no file of a segment is left that the log does not count on.
    pub(super) async fn check_files(&self) {
        let mut left = names(&self.data.join(FOLDER)).await;
        left.retain(|name| name.starts_with('0'));
        for segment in self.log.segments.iter() {
            left.remove(&segment.id().to_string());
        }
        assert!(left.is_empty(), "{left:?}");
    }

    /// Notes as committed what is on stable storage.
    pub(super) async fn mark(&mut self) {
        let mark = SegmentOp::Mark(self.log.flushed());
        assert_eq!(self.logs.segment(ID, mark), None);
    }

    /// Cuts the log somewhere, and checks that it ends where it should.
    async fn cut(&mut self) {
        let to = self.draw(self.log.end() as u64 + 3) as Offset;
        let end = self.known().boundary(to);
        let floor = self.known().flushed.min(end);
        self.known().flushed = floor;
        self.logs.truncate(ID, Cut::To(to));
        self.cutting = true;
        let recovered = self.opened().await;
        self.cutting = false;
        assert_eq!(recovered.segments.end(), end, "cut to {to}");
        self.log = recovered.into_log();
        self.epoch += 1;
        let mut known = self.known();
        known.batches.retain(|&(batch_end, _)| batch_end <= end);
        known.flushed = end;
        known.cuts += 1;
    }

    /// One thing that befalls a log, drawn.
    pub(super) async fn step(&mut self) {
        match self.draw(16) {
            0 => self.cut().await,
            1 => {
                self.checkpoint().await;
                self.mark().await;
            }
            2..9 => {
                self.append().await;
                self.write_or_offload().await;
            }
            9..12 => self.append().await,
            12 => self.compact().await,
            // What was appended may still be queued when the next thing befalls it.
            _ => {
                while let Ok(event) = self.inbox.try_recv() {
                    self.take(event).await;
                }
                self.write_or_offload().await;
                crate::io::clock::sleep(std::time::Duration::from_millis(1)).await;
            }
        }
    }

    /// Checks that what was recovered is what its owner knows, byte for byte, without what a crash may take.
    pub(super) async fn check(&self) {
        let known = self.known().clone();
        let end = self.log.end();
        assert!(
            end >= known.flushed,
            "the log ends at {end}, and was flushed to {}",
            known.flushed
        );
        let whole = known.batches.iter().take_while(|(batch, _)| *batch <= end);
        let expected: Vec<u8> = whole.flat_map(|(_, bytes)| bytes.to_vec()).collect();
        assert_eq!(known.boundary(end), end, "the log ends inside a batch");
        let mut found = Vec::new();
        for segment in self.log.segments.iter().filter(|segment| segment.size > 0) {
            let path = self.data.join(FOLDER).join(segment.id().to_string());
            found.extend_from_slice(&disk::read_file(&path).await.expect("a segment"));
        }
        assert!(found == expected, "the log has other bytes up to {end}");
    }
}

impl Owner {
    /// Appends something whose sync fails: nobody relies on it.
    pub(super) async fn fail_to_sync(&mut self) {
        self.append().await;
        self.write().await;
        let Some(Completion::FlushDone(done)) = self.inbox.recv().await else {
            panic!("a sync ends, one way or another");
        };
        let events = self.logs.flush_done(done);
        assert_eq!(events, [(ID, LogEvent::Failed(Fault::Io))]);
    }
}

#[cfg(simulated)]
impl Owner {
    /// Has what lies below `start` deleted.
    pub(super) async fn trim(&mut self, start: Offset) {
        let gone = self.log.begin_at(start);
        let checkpoint = recovery::checkpoint(&self.log);
        let trim = SegmentOp::Trim { checkpoint, gone };
        assert_eq!(self.logs.segment(ID, trim), None);
    }

    /// Everything has expired: a new segment is begun, of which there is no file yet, and all others go.
    pub(super) async fn delete_all(&mut self) {
        self.mark().await;
        self.rest().await;
        self.log.seal();
        self.trim(self.log.end()).await;
        self.rest().await;
    }

    pub(super) fn start(&self) -> Offset {
        self.log.start()
    }

    pub(super) fn end(&self) -> Offset {
        self.log.end()
    }

    /// Takes what was recovered for what there is.
    pub(super) fn adopt(&self) {
        let end = self.log.end();
        let mut known = self.known();
        known.batches.retain(|&(batch, _)| batch <= end);
        known.flushed = end;
    }
}
