//! Sends a share group's dead letters back to their topics.

mod letter;
mod page;
mod report;
mod sender;

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use clap::Args;
use highwater_batches::Record;
use highwater_client::{Client, When};
use highwater_core::Offset;
use highwater_core::wire::Str;
use highwater_io_real::clock;
use tokio::sync::Mutex;

use self::letter::Source;
use self::page::Page;
pub(crate) use self::report::Report;
use self::report::Unsent;
use self::sender::{Problem, Sender};
use crate::ops::queues::{DEAD_LETTER_TOPIC, PROGRESS_SUFFIX};
use crate::ops::{configs, share};
use crate::out::{Failure, warn};

/// The most records in one batch. If the broker rejects a batch, its records are sent one by one.
const BATCH_RECORDS: usize = 100;

/// The limit on a batch's decompressed size, as for other commands.
pub(crate) const MAX_BATCH_BYTES: usize = 512 << 20;

/// How long an interrupted run waits for its Produce request. If that is cancelled, the next run may send its records again.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

/// The progress is saved at least this often, which bounds what is sent again after a kill.
const SAVE_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Args, Debug)]
pub(crate) struct Redrive {
    /// The share group.
    group: String,
    /// The dead-letter topic [default: the group's errors.deadletterqueue.topic.name].
    #[arg(long, value_name = "TOPIC")]
    dead_letter_topic: Option<String>,
    /// Also send to this topic, although the group has no offsets in it. Can be repeated.
    #[arg(long, value_name = "TOPIC")]
    allow_topic: Vec<String>,
    /// Continue past dead letters that cannot be sent. They stay in the dead-letter topic, and later runs do not try them again.
    #[arg(long)]
    pub(crate) skip_failed: bool,
    /// Count the dead letters that would be sent, without sending them or saving any progress.
    #[arg(long)]
    dry_run: bool,
    #[arg(skip = MAX_BATCH_BYTES)]
    max_batch_bytes: usize,
}

impl Redrive {
    pub(crate) fn new(
        group: &str,
        skip_failed: bool,
        dry_run: bool,
        max_batch_bytes: usize,
    ) -> Self {
        Self {
            group: group.to_owned(),
            dead_letter_topic: None,
            allow_topic: Vec::new(),
            skip_failed,
            dry_run,
            max_batch_bytes,
        }
    }
}

/// A dead letter that is ready to be sent.
struct Ready {
    /// The offset in the dead-letter topic.
    offset: Offset,
    source: Source,
    record: Record,
    /// Equal for dead letters of the same record.
    identity: (Source, u64),
}

struct Run<'a> {
    command: &'a Redrive,
    client: &'a mut Client,
    topic: String,
    /// The topics that may be written to, and how many records each has got.
    destinations: BTreeMap<String, u64>,
    sender: Sender,
    /// Held from a Produce request until its records are counted.
    producing: &'a Mutex<()>,
    /// By partition: all dead letters before this offset are done. This holds at every await point.
    next: BTreeMap<i32, Offset>,
    saved: BTreeMap<i32, Offset>,
    saved_at: Duration,
    /// The source of each sent record, with a hash of its copy, because a topic that was created again reuses its offsets.
    sent: HashSet<(Source, u64)>,
    hasher: RandomState,
    duplicates: u64,
    failed: Vec<Unsent>,
}

/// Sends dead letters until `interrupted` returns a reason to stop. Returns what was sent, and the error that ended the run early.
pub(crate) async fn run(
    client: &mut Client,
    command: &Redrive,
    timeout: Duration,
    interrupted: impl Future<Output = &'static str>,
) -> Result<(Report, Result<(), Failure>), Failure> {
    let group = &command.group;
    let topic = match &command.dead_letter_topic {
        Some(topic) => Some(topic.clone()),
        None => configs::group_value(client, group, DEAD_LETTER_TOPIC).await?,
    };
    let topic = topic.filter(|topic| !topic.is_empty()).ok_or_else(|| {
        Failure::Said(format!(
            "group {group} has no {DEAD_LETTER_TOPIC}, and has had no dead letter; check the name, or use --dead-letter-topic"
        ))
    })?;
    // Any producer to the dead-letter topic can forge the headers, so the destination must also be a topic of the group.
    let mut destinations = BTreeMap::from_iter(
        (share::offsets(client, group).await?.into_keys()).map(|topic| (topic, 0)),
    );
    destinations.extend(command.allow_topic.iter().map(|topic| (topic.clone(), 0)));
    let producing = Mutex::new(());
    let mut run = Run {
        command,
        client,
        topic,
        destinations,
        sender: Sender::new(command.max_batch_bytes),
        producing: &producing,
        next: BTreeMap::new(),
        saved: BTreeMap::new(),
        saved_at: clock::mono(),
        sent: HashSet::new(),
        hasher: RandomState::new(),
        duplicates: 0,
        failed: Vec::new(),
    };
    let ends = run.start().await?;
    if run.destinations.is_empty() && run.next != ends {
        return Err(Failure::Said(format!(
            "group {group} has no offsets in any topic; name the source topics with --allow-topic"
        )));
    }
    let stopped = async {
        let why = interrupted.await;
        tokio::select! {
            biased;
            _ = producing.lock() => why,
            () = clock::sleep(STOP_TIMEOUT) => why,
        }
    };
    let sent = tokio::select! {
        biased;
        why = stopped => Err(Failure::Said(why.to_owned())),
        sent = run.send_all(&ends, timeout) => sent,
    };
    if sent.is_err() {
        // An interrupted request may have left half a frame on its connection.
        run.client.disconnect();
    }
    let saved = run.save().await;
    run.destinations.retain(|_, count| *count > 0);
    let report = Report {
        group: group.clone(),
        topic: run.topic,
        sent: run.sent.len(),
        destinations: run.destinations,
        duplicates: run.duplicates,
        failed: run.failed,
        is_dry_run: command.dry_run,
    };
    Ok((report, saved.and(sent)))
}

impl Run<'_> {
    fn progress_group(&self) -> String {
        format!("{}{PROGRESS_SUFFIX}", self.command.group)
    }

    /// Loads the progress, and returns where this run ends. Records that fail again are thus left for the next run.
    async fn start(&mut self) -> Result<BTreeMap<i32, Offset>, Failure> {
        let (progress, topic) = (self.progress_group(), &self.topic);
        let partitions = self.client.partitions(topic, &[]).await?;
        let mut committed = self.client.committed(&progress).await?;
        let committed = committed.remove(topic).unwrap_or_default();
        self.next = self.client.offsets(topic, &partitions, When::Start).await?;
        let ends = self.client.offsets(topic, &partitions, When::Stable);
        let ends = ends.await?;
        for (partition, next) in &mut self.next {
            match committed.get(partition) {
                Some(&offset) if offset > ends[partition] => {
                    return Err(Failure::Said(format!(
                        "{topic}-{partition}: the saved progress, offset {offset}, is beyond the log end; \
                         use `highwater groups reset {}` to move it",
                        highwater_client::shell::last_argument(&progress)
                    )));
                }
                Some(&offset) if offset < *next => warn(&format!(
                    "{topic}-{partition}: offsets {offset} to {} were deleted before they were sent back",
                    *next - 1
                )),
                Some(&offset) => *next = offset,
                None => {}
            }
        }
        // Saving first proves that saving is allowed before anything is sent. It also keeps the offsets from expiring.
        self.save().await?;
        Ok(ends)
    }

    async fn save(&mut self) -> Result<(), Failure> {
        if self.command.dry_run || self.saved == self.next {
            return Ok(());
        }
        let (progress, no_member) = (self.progress_group(), (Str::default(), -1));
        let committed = self
            .client
            .commit(&progress, no_member, &self.topic, &self.next);
        committed.await.map_err(|error| {
            Failure::Said(format!(
                "cannot save the progress, so the next run may send some dead letters again: {error}"
            ))
        })?;
        self.saved.clone_from(&self.next);
        self.saved_at = clock::mono();
        Ok(())
    }

    async fn send_all(
        &mut self,
        ends: &BTreeMap<i32, Offset>,
        timeout: Duration,
    ) -> Result<(), Failure> {
        for (&partition, &end) in ends {
            let mut deadline = clock::mono() + timeout;
            while self.next[&partition] < end {
                let from = BTreeMap::from([(partition, self.next[&partition])]);
                let wait = Duration::from_millis(500);
                let Some(fetched) = self.client.fetch(&self.topic, &from, wait).await?.pop() else {
                    // A new leader's high watermark can lag for a moment.
                    if clock::mono() < deadline {
                        continue;
                    }
                    let why = format!("cannot read {}-{partition} up to offset {end}", self.topic);
                    return Err(Failure::Said(why));
                };
                let (start, limit) = (
                    (&*self.topic, from[&partition]),
                    self.command.max_batch_bytes,
                );
                let Page {
                    records: mut letters,
                    next,
                    ..
                } = Page::decode(&fetched, start, limit)?;
                letter::forget_foreign_ids(&mut letters, &fetched.batches);
                letters.retain(|one| {
                    one.offset < end && letter::group(one) == Some(&self.command.group)
                });
                if !self.send_letters(partition, &letters).await? {
                    break;
                }
                self.next.insert(partition, next.min(end));
                self.save().await?;
                deadline = clock::mono() + timeout;
            }
        }
        Ok(())
    }

    /// Sends dead letters in order. Returns false if the partition stops at one of them.
    async fn send_letters(&mut self, partition: i32, letters: &[Record]) -> Result<bool, Failure> {
        let mut batch: Vec<Ready> = Vec::new();
        for one in letters {
            let ready = match self.prepare(one).await {
                Ok(ready) => ready,
                Err(problem) => {
                    let is_sent = self.flush(partition, &mut batch).await?;
                    if !is_sent || !self.fail(partition, one.offset, problem)? {
                        return Ok(false);
                    }
                    continue;
                }
            };
            let fits = |first: &Ready| {
                (&first.source.topic, first.source.partition)
                    == (&ready.source.topic, ready.source.partition)
            };
            let is_repeated = batch.iter().any(|one| one.identity == ready.identity);
            if (is_repeated || batch.len() == BATCH_RECORDS || !batch.first().is_none_or(fits))
                && !self.flush(partition, &mut batch).await?
            {
                return Ok(false);
            }
            match self.sent.contains(&ready.identity) {
                true => self.duplicates += 1,
                false => batch.push(ready),
            }
        }
        self.flush(partition, &mut batch).await
    }

    async fn prepare(&mut self, one: &Record) -> Result<Ready, Problem> {
        let source = letter::source(one).map_err(Problem::Unsendable)?;
        if !self.destinations.contains_key(&source.topic) {
            let why = format!(
                "it names topic {}, which the group does not read; --allow-topic accepts that",
                source.topic
            );
            return Err(Problem::Unsendable(why));
        }
        let copy = letter::copy(one);
        Ok(Ready {
            offset: one.offset,
            identity: (source.clone(), self.hasher.hash_one(&copy)),
            record: self
                .sender
                .resolve(self.client, &source, copy, one.timestamp)
                .await?,
            source,
        })
    }

    /// Sends and empties `batch`. Returns false if the partition stops at one of its dead letters.
    async fn flush(&mut self, partition: i32, batch: &mut Vec<Ready>) -> Result<bool, Failure> {
        let batch = std::mem::take(batch);
        if clock::mono() >= self.saved_at + SAVE_INTERVAL {
            self.save().await?;
        }
        if batch.len() > 1 {
            match self.send(partition, &batch).await {
                Ok(()) => return Ok(true),
                Err(Problem::Fatal(error)) => return Err(error.into()),
                Err(Problem::Unsendable(_)) => {}
            }
        }
        for one in batch.chunks(1) {
            if let Err(problem) = self.send(partition, one).await
                && !self.fail(partition, one[0].offset, problem)?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn send(&mut self, partition: i32, batch: &[Ready]) -> Result<(), Problem> {
        let _producing = self.producing.lock().await;
        if !self.command.dry_run {
            let records = batch.iter().map(|one| one.record.clone());
            let to = &batch[0].source;
            self.sender.send(self.client, to, records).await?;
        }
        for one in batch {
            self.sent.insert(one.identity.clone());
            *self
                .destinations
                .entry(one.source.topic.clone())
                .or_default() += 1;
            self.next.insert(partition, one.offset + 1);
        }
        Ok(())
    }

    /// Reports a dead letter that was not sent. All earlier ones must be done. Returns true if the partition continues after it.
    fn fail(&mut self, partition: i32, offset: Offset, problem: Problem) -> Result<bool, Failure> {
        let reason = match problem {
            Problem::Unsendable(reason) => reason,
            Problem::Fatal(error) => return Err(error.into()),
        };
        warn(&format!(
            "cannot send the dead letter at offset {offset} of {}-{partition}: {reason}",
            self.topic
        ));
        self.failed.push(Unsent {
            partition,
            offset,
            reason,
        });
        let skips = self.command.skip_failed;
        self.next.insert(partition, offset + Offset::from(skips));
        Ok(skips)
    }
}
