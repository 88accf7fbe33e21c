//! The consumer's loop: fetch, print, commit.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::{Client, Committed, Error, Fetched, Fetcher, Member, Positions, When};
use highwater_core::Offset;
use highwater_io_real::clock;

use super::Consume;
use super::batches::{for_each_record, start_of_last};
use super::printer::Printer;
use crate::out::{Failure, warn};
use crate::position::{Bounds, Position, resolve};
use crate::time;

/// The longest wait for records. Short, because heartbeats are sent between fetches.
const MAX_WAIT: Duration = Duration::from_millis(500);

/// How often a group member commits, and how often a consumer without a group looks for new partitions.
const INTERVAL: Duration = Duration::from_secs(5);

const OFFSET_OUT_OF_RANGE: i16 = 1;

/// A consumer. At every await point, `next` covers exactly the records that were printed.
pub(super) struct Reader<'a> {
    command: &'a Consume,
    client: Client,
    fetcher: Fetcher,
    printer: Printer,
    member: Option<Member>,
    /// The partitions that existed at startup. Later ones are read from their start, because all their records are new.
    initial: BTreeSet<(String, i32)>,
    next: Positions,
    /// Where to stop. A partition without an entry is followed.
    ends: Positions,
    /// The group's committed offsets, as far as this member knows.
    committed: Positions,
    /// The time in `--follow --until TIME`, until it has passed.
    pending_until: Option<i64>,
    remaining: u64,
}

fn positions(
    topic: &str,
    offsets: BTreeMap<i32, Offset>,
) -> impl Iterator<Item = ((String, i32), Offset)> {
    offsets
        .into_iter()
        .map(|(partition, offset)| ((topic.to_owned(), partition), offset))
}

impl<'a> Reader<'a> {
    pub(super) fn new(command: &'a Consume, client: Client) -> Result<Self, Failure> {
        Ok(Self {
            command,
            client,
            fetcher: Fetcher::new(command.isolation()),
            printer: Printer::new(command)?,
            member: command
                .group
                .as_deref()
                .map(|group| Member::with_topics(group, &command.topics)),
            initial: BTreeSet::new(),
            next: Positions::new(),
            ends: Positions::new(),
            committed: Positions::new(),
            pending_until: match command.until {
                Some(Position::When(When::At(ms))) if command.follow && ms > time::now() => {
                    Some(ms)
                }
                _ => None,
            },
            remaining: command.count.unwrap_or(u64::MAX),
        })
    }

    /// Reads until a stop condition holds. The future may be dropped at any await point.
    pub(super) async fn run(&mut self) -> Result<(), Failure> {
        self.start().await?;
        let mut next_tick = clock::mono() + INTERVAL;
        loop {
            let mut wanted = self.next.clone();
            wanted
                .retain(|partition, next| self.ends.get(partition).is_none_or(|end| *next < *end));
            let is_endless = self.command.follow
                && (self.command.until.is_none() || self.pending_until.is_some());
            if self.remaining == 0 || (wanted.is_empty() && !is_endless) {
                return Ok(());
            }
            if let Some(member) = &mut self.member
                && !member.beat(&mut self.client).await?
            {
                self.commit().await?;
                self.join().await?;
                continue;
            }
            let fetched = match self.fetcher.poll(&mut self.client, &wanted, MAX_WAIT).await {
                Err(error) if error.code() == Some(OFFSET_OUT_OF_RANGE) => {
                    self.skip_deleted(error).await?;
                    continue;
                }
                other => other?,
            };
            if self
                .pending_until
                .take_if(|until| *until <= time::now())
                .is_some()
            {
                for topic in &self.command.topics {
                    self.set_ends(topic, &self.assigned(topic)).await?;
                }
            }
            for (topic, fetched) in fetched {
                self.print(topic, &fetched)?;
            }
            if clock::mono() >= next_tick {
                self.commit().await?;
                self.discover_partitions().await?;
                next_tick = clock::mono() + INTERVAL;
            }
        }
    }

    fn assigned(&self, topic: &str) -> Vec<i32> {
        self.next
            .keys()
            .filter(|key| key.0 == topic)
            .map(|key| key.1)
            .collect()
    }

    async fn start(&mut self) -> Result<(), Failure> {
        // Also with a group, so that a misspelled topic is an error and not a group that waits for ever.
        for topic in &self.command.topics {
            let partitions = self
                .client
                .partitions(topic, &self.command.partition)
                .await?;
            self.initial.extend(
                partitions
                    .iter()
                    .map(|partition| (topic.clone(), *partition)),
            );
            if self.member.is_none() {
                self.assign(topic, &partitions).await?;
            }
        }
        self.join().await?;
        if !self.committed.is_empty() && self.command.from.is_some() {
            warn(
                "--from does not apply to partitions in which the group has committed offsets; use `highwater groups reset` to move them",
            );
        }
        Ok(())
    }

    /// Joins or rejoins the group, if there is one, and starts on the assigned partitions.
    async fn join(&mut self) -> Result<(), Failure> {
        let (Some(member), Some(group)) = (&mut self.member, &self.command.group) else {
            return Ok(());
        };
        // Positions from an earlier assignment must never be committed again.
        (self.next, self.ends, self.committed) = Default::default();
        let assignment = member.join_all(&mut self.client).await?;
        let mut committed = self.client.committed(group).await?;
        for (topic, partitions) in assignment {
            let mut offsets = committed.remove(&topic).unwrap_or_default();
            offsets.retain(|partition, _| partitions.contains(partition));
            let ends = self.client.offsets(&topic, &partitions, When::End).await?;
            // A group beyond the log end would silently miss the records that fill the gap.
            if let Some((partition, offset)) = offsets
                .iter()
                .find(|(partition, offset)| **offset > ends[partition])
            {
                return Err(Failure::Said(format!(
                    "{topic}-{partition}: group {group} is at offset {offset}, beyond the log end {} (OFFSET_OUT_OF_RANGE); \
                     the log was truncated or the topic was created again; use `highwater groups reset` to move the group",
                    ends[partition]
                )));
            }
            self.committed.extend(positions(&topic, offsets));
            self.next.extend(self.committed.clone());
            self.assign(&topic, &partitions).await?;
        }
        Ok(())
    }

    /// Sets the end of each partition, and its start unless it has one.
    async fn assign(&mut self, topic: &str, partitions: &[i32]) -> Result<(), Failure> {
        let key = |partition: &i32| (topic.to_owned(), *partition);
        let unstarted = partitions
            .iter()
            .filter(|partition| !self.next.contains_key(&key(partition)));
        let (initial, added): (Vec<i32>, Vec<i32>) =
            unstarted.partition(|partition| self.initial.contains(&key(partition)));
        let from = self.command.from.unwrap_or(Position::When(When::Start));
        let mut starts = self.client.offsets(topic, &added, When::Start).await?;
        if !initial.is_empty() {
            starts.extend(resolve(&mut self.client, topic, &initial, from).await?);
        }
        self.set_ends(topic, partitions).await?;
        if let Some(count) = self.command.last {
            for (partition, end) in self
                .client
                .offsets(topic, &initial, self.command.readable_end())
                .await?
            {
                let key = key(&partition);
                let end = self.ends.get(&key).map_or(end, |until| end.min(*until));
                let start = start_of_last(
                    &mut self.client,
                    &mut self.fetcher,
                    &key,
                    starts[&partition]..end,
                    count,
                )
                .await?;
                starts.insert(partition, start);
            }
        }
        self.next.extend(positions(topic, starts));
        Ok(())
    }

    async fn set_ends(&mut self, topic: &str, partitions: &[i32]) -> Result<(), Failure> {
        let mut ends = match self.command.until.filter(|_| self.pending_until.is_none()) {
            None => BTreeMap::new(),
            Some(Position::When(when)) => self.client.offsets(topic, partitions, when).await?,
            Some(Position::Offset(offset)) => {
                Bounds::read(&mut self.client, topic, partitions)
                    .await?
                    .reject_timestamp(offset)?;
                partitions
                    .iter()
                    .map(|partition| (*partition, offset))
                    .collect()
            }
        };
        if !self.command.follow {
            for (partition, end) in self
                .client
                .offsets(topic, partitions, self.command.readable_end())
                .await?
            {
                ends.insert(
                    partition,
                    ends.get(&partition).map_or(end, |until| end.min(*until)),
                );
            }
        }
        self.ends.extend(positions(topic, ends));
        Ok(())
    }

    /// Starts to follow partitions that were added. In a group, a rebalance does this.
    async fn discover_partitions(&mut self) -> Result<(), Failure> {
        if !self.command.follow || self.member.is_some() || !self.command.partition.is_empty() {
            return Ok(());
        }
        for topic in &self.command.topics {
            // A failed lookup is repeated at the next tick, and the fetches report an outage.
            let mut added = self.client.partitions(topic, &[]).await.unwrap_or_default();
            added.retain(|partition| !self.next.contains_key(&(topic.clone(), *partition)));
            if !added.is_empty() {
                self.assign(topic, &added).await?;
            }
        }
        Ok(())
    }

    /// Moves past records that retention or DeleteRecords removed. Returns `error` if that was not its cause.
    async fn skip_deleted(&mut self, error: Error) -> Result<(), Failure> {
        let mut has_moved = false;
        for topic in &self.command.topics {
            let partitions = self.assigned(topic);
            for (key, start) in positions(
                topic,
                self.client.offsets(topic, &partitions, When::Start).await?,
            ) {
                if let Some(next) = self.next.get_mut(&key).filter(|next| **next < start) {
                    warn(&format!(
                        "{topic}-{}: offsets {next} to {} were deleted before they were read",
                        key.1,
                        start - 1
                    ));
                    (*next, has_moved) = (start, true);
                }
            }
        }
        if has_moved {
            return Ok(());
        }
        // The log is shorter than what was read, so these positions belong to another log and must not be committed.
        self.next.clone_from(&self.committed);
        Err(error.into())
    }

    /// Prints a partition's records, and advances its position only after they are flushed.
    fn print(&mut self, topic: String, fetched: &Fetched) -> Result<(), Failure> {
        let key = (topic, fetched.partition);
        let Some(&from) = self.next.get(&key).filter(|_| self.remaining > 0) else {
            return Ok(());
        };
        let end = self.ends.get(&key).copied().unwrap_or(Offset::MAX);
        let next = for_each_record(&key.0, fetched, from..end, |record| {
            self.printer.print(&key.0, key.1, record)?;
            self.remaining -= 1;
            Ok(self.remaining > 0)
        })?;
        self.printer.flush()?;
        self.next.insert(key, next);
        Ok(())
    }

    /// Commits the positions, if there is a group and they have changed.
    async fn commit(&mut self) -> Result<(), Failure> {
        let Some(member) = self.member.as_ref().filter(|_| self.has_uncommitted()) else {
            return Ok(());
        };
        let mut offsets = Committed::new();
        for ((topic, partition), offset) in &self.next {
            offsets
                .entry(topic.clone())
                .or_default()
                .insert(*partition, *offset);
        }
        if member.commit_all(&mut self.client, &offsets).await? {
            self.committed = self.next.clone();
        }
        Ok(())
    }

    fn has_uncommitted(&self) -> bool {
        self.next != self.committed
    }

    /// Commits and leaves the group.
    pub(super) async fn close(mut self) -> Result<(), Failure> {
        if self.member.is_none() {
            return Ok(());
        }
        // An interrupted request, such as JoinGroup, would block its connection.
        self.client.disconnect();
        let committed = self.commit().await;
        if let Some(member) = self.member.take() {
            // If this fails, the session timeout removes the member.
            let _ = member.leave(&mut self.client).await;
        }
        committed?;
        if self.has_uncommitted() {
            let why = "cannot commit offsets because the group has rebalanced; the group will read the last records again";
            return Err(Failure::Said(why.to_owned()));
        }
        Ok(())
    }
}
