//! Starts the reader's partitions, and follows changes of their topics.

use highwater_client::{Error, Topic, When};
use highwater_core::Offset;
use highwater_core::wire::Uuid;

use super::Reader;
use crate::consume::range::Offsets;
use crate::out::{Failure, warn};

fn positions(topic: &str, offsets: Offsets) -> impl Iterator<Item = ((String, i32), Offset)> {
    let offsets = offsets.into_iter();
    offsets.map(|(partition, offset)| ((topic.to_owned(), partition), offset))
}

fn of_topic<'a>(topic: &str, keys: impl IntoIterator<Item = &'a (String, i32)>) -> Vec<i32> {
    let keys = keys.into_iter().filter(|key| key.0 == topic);
    keys.map(|key| key.1).collect()
}

impl Reader<'_> {
    pub(super) async fn start(&mut self) -> Result<(), Failure> {
        // Also with a group, so that a misspelled topic is an error and not a group that waits for ever.
        for topic in &self.command.topics {
            let described = self.client.topic(topic, false).await?;
            self.initial.insert(topic.clone(), described);
            if self.command.group.is_none() {
                let chosen = self.client.partitions(topic, &self.command.partition);
                for partition in chosen.await? {
                    self.add(topic, partition)?;
                }
            }
        }
        if let Some(group) = &self.command.group {
            crate::consume::reach_coordinator(&mut self.client, group).await?;
        }
        self.start_partitions().await
    }

    pub(super) async fn on_assigned(&mut self) -> Result<(), Failure> {
        self.check_topics().await?;
        let group = self.command.group.as_deref().unwrap_or_default();
        let committed = self.client.committed(group).await?;
        for (topic, partition) in self.consumer.assignment() {
            let key = (topic.to_owned(), partition);
            if let Some(offset) = committed.get(topic).and_then(|all| all.get(&partition)) {
                self.committed.insert(key.clone(), *offset);
            }
            self.consumer.pause(topic, partition)?;
            self.unstarted.insert(key);
        }
        if std::mem::take(&mut self.should_warn_of_from) && !self.committed.is_empty() {
            warn(
                "--from does not apply to partitions in which the group has committed offsets; use `highwater groups reset` to move them",
            );
        }
        self.has_assignment = true;
        self.start_partitions().await
    }

    /// Assigns a partition to a consumer without a group, unless the consumer has it.
    fn add(&mut self, topic: &str, partition: i32) -> Result<(), Error> {
        if self.consumer.position(topic, partition).is_none() {
            self.consumer.assign(topic, partition, 0)?;
            self.consumer.pause(topic, partition)?;
            self.unstarted.insert((topic.to_owned(), partition));
        }
        Ok(())
    }

    /// Starts to follow partitions that were added or have a leader again. In a group, a rebalance adds partitions.
    pub(super) async fn discover_partitions(&mut self) -> Result<(), Failure> {
        let command = self.command;
        for name in &command.topics {
            // A failed lookup is repeated at the next tick, and the fetches report an outage.
            let Ok(topic) = self.client.topic(name, false).await else {
                continue;
            };
            self.check_id(name, &topic)?;
            if command.follow && command.group.is_none() && command.partition.is_empty() {
                for partition in &topic.partitions {
                    self.add(name, partition.partition_index)?;
                }
            }
        }
        self.start_partitions().await
    }

    /// Gives the unstarted partitions their positions. A reader without an end leaves those for later that are unavailable.
    async fn start_partitions(&mut self) -> Result<(), Failure> {
        for topic in &self.command.topics {
            let mut partitions = of_topic(topic, &self.unstarted);
            if self.range.is_endless() && !partitions.is_empty() {
                for one in self.client.topic(topic, false).await?.partitions {
                    let index = one.partition_index;
                    if crate::ops::topics::is_offline(&one) && partitions.contains(&index) {
                        warn(&format!(
                            "{topic}-{index} is not read until it has a leader"
                        ));
                        partitions.retain(|other| *other != index);
                    }
                }
            }
            if !partitions.is_empty() {
                self.start_in(topic, &partitions).await?;
            }
        }
        Ok(())
    }

    async fn start_in(&mut self, topic: &str, partitions: &[i32]) -> Result<(), Failure> {
        let (mut starts, mut initial, mut added) = (Offsets::new(), Vec::new(), Vec::new());
        for &partition in partitions {
            match self.committed.get(&(topic.to_owned(), partition)) {
                Some(offset) => _ = starts.insert(partition, *offset),
                None if (partition as usize) < self.initial[topic].partitions.len() => {
                    initial.push(partition)
                }
                None => added.push(partition),
            }
        }
        self.check_committed(topic, &starts).await?;
        let client = &mut self.client;
        let ends = self.range.ends(client, topic, partitions).await?;
        starts.extend(self.range.starts(client, topic, &initial, &ends).await?);
        // All records of a partition that was added since the startup are new.
        starts.extend(client.offsets(topic, &added, When::Start).await?);
        for (key, start) in positions(topic, starts) {
            self.consumer.seek(topic, key.1, start)?;
            if ends.get(&key.1).is_none_or(|end| start < *end) {
                self.consumer.resume(topic, key.1)?;
            }
            self.unstarted.remove(&key);
            self.next.insert(key, start);
        }
        self.ends.extend(positions(topic, ends));
        Ok(())
    }

    /// Fails if the group is beyond a log end, because it would silently miss the records that fill the gap.
    async fn check_committed(&mut self, topic: &str, offsets: &Offsets) -> Result<(), Failure> {
        let group = self.command.group.as_deref().unwrap_or_default();
        let partitions = Vec::from_iter(offsets.keys().copied());
        for (partition, end) in self.client.offsets(topic, &partitions, When::End).await? {
            if let Some(offset) = offsets.get(&partition).filter(|offset| **offset > end) {
                return Err(Failure::Said(format!(
                    "{topic}-{partition}: group {group} is at offset {offset}, beyond the log end {end} (OFFSET_OUT_OF_RANGE); \
                     the log was truncated or the topic was created again; use `highwater groups reset` to move the group"
                )));
            }
        }
        Ok(())
    }

    pub(super) async fn read_ends(&mut self) -> Result<(), Failure> {
        for topic in &self.command.topics {
            let partitions = of_topic(topic, self.next.keys());
            let ends = self.range.ends(&mut self.client, topic, &partitions);
            self.ends.extend(positions(topic, ends.await?));
        }
        Ok(())
    }

    /// Fails unless the topics are still those of the startup.
    pub(super) async fn check_topics(&mut self) -> Result<(), Failure> {
        for name in &Vec::from_iter(self.initial.keys().cloned()) {
            match self.client.topic(name, false).await {
                Ok(topic) => self.check_id(name, &topic)?,
                Err(error) => {
                    if error.code().is_some() {
                        self.forget(name);
                    }
                    return Err(error.into());
                }
            }
        }
        Ok(())
    }

    fn check_id(&mut self, name: &str, topic: &Topic) -> Result<(), Failure> {
        let ids = [self.initial[name].topic_id, topic.topic_id];
        // Before Kafka 2.8 a topic has no ID.
        if ids[0] == ids[1] || ids.contains(&Uuid::ZERO) {
            return Ok(());
        }
        self.forget(name);
        Err(Failure::Said(format!(
            "topic {name} was deleted and created again; run the command again to read the new topic"
        )))
    }

    /// Leaves a topic out of the last commit, which can then save the positions in the other topics.
    fn forget(&mut self, topic: &str) {
        self.next.retain(|key, _| key.0 != topic);
        self.initial.remove(topic);
    }

    /// Moves past records that retention or DeleteRecords removed. Returns `error` if that was not its cause.
    pub(super) async fn skip_deleted(&mut self, error: Error) -> Result<(), Failure> {
        let mut has_moved = false;
        for topic in &self.command.topics {
            let partitions = of_topic(topic, self.next.keys());
            let starts = self.client.offsets_at_hand(topic, &partitions, When::Start);
            for (key, start) in positions(topic, starts.await) {
                if let Some(next) = self.next.get_mut(&key).filter(|next| **next < start) {
                    warn(&format!(
                        "{topic}-{}: offsets {next} to {} were deleted before they were read",
                        key.1,
                        start - 1
                    ));
                    self.consumer.seek(topic, key.1, start)?;
                    (*next, has_moved) = (start, true);
                }
            }
        }
        if has_moved {
            return Ok(());
        }
        // The log is shorter than what was read, so these positions belong to another log and must not be committed.
        self.next.clear();
        Err(error.into())
    }
}
