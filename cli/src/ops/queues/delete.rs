//! Deletes all parts of a queue.

use highwater_client::Client;

use super::{
    DeadLetters, PROGRESS_SUFFIX, check_queue, dead_letter_writers, dead_letters,
    has_queue_configs, is_unknown_topic, readers,
};
use crate::ops::configs::{self, DELETE, Kind};
use crate::ops::figure::Figure;
use crate::ops::groups::{self, GROUP_ID_NOT_FOUND};
use crate::ops::{lag, share, topics};
use crate::out::{Failure, warn};

/// What the deletion of a queue removes.
pub(crate) struct Deletion {
    queue: String,
    /// In the order of their deletion.
    pub(crate) topics: Vec<String>,
    pub(crate) unfinished_jobs: Figure,
    pub(crate) waiting_dead_letters: Figure,
}

impl Deletion {
    /// Fails if there is no such queue, or if it has workers.
    pub(crate) async fn plan(client: &mut Client, queue: &str) -> Result<Self, Failure> {
        let zero = Figure::new(Some(0));
        let mut plan = Self {
            queue: queue.to_owned(),
            topics: Vec::new(),
            unfinished_jobs: zero,
            waiting_dead_letters: zero,
        };
        let topic = client.topic(queue, false).await;
        // An earlier deletion has stopped after the topics. Configs alone do not prove that any topic belongs to the queue.
        if topic.as_ref().is_err_and(is_unknown_topic) && has_queue_configs(client, queue).await? {
            let offsets = client.committed(queue).await.unwrap_or_default();
            if offsets.is_empty() && share::offsets(client, queue).await?.is_empty() {
                return Ok(plan);
            }
        }
        check_queue(client, queue).await?;
        let group = lag::read(client, queue).await?;
        if !group.is_stopped() {
            return Err(Failure::Said(format!(
                "queue {queue} has workers (NON_EMPTY_GROUP); stop them first"
            )));
        }
        plan.unfinished_jobs = group.total;
        let dead_letters = dead_letters(client, queue).await;
        if let Some(DeadLetters {
            topic,
            waiting,
            is_topic_missing: false,
        }) = dead_letters
        {
            if topic == format!("dlq.{queue}")
                && dead_letter_writers(client, &topic).await? == [queue]
            {
                plan.topics.push(topic);
                plan.waiting_dead_letters = waiting;
            } else {
                warn(&format!(
                    "topic {topic} stays, because it does not belong to queue {queue} alone"
                ));
            }
        }
        plan.topics.push(queue.to_owned());
        if !matches!(plan.warn_of_readers(client).await, Ok(true)) {
            warn("it is unknown whether further groups read these topics");
        }
        Ok(plan)
    }

    /// Names the other groups that lose their records. Returns true if it has seen all groups.
    async fn warn_of_readers(&self, client: &mut Client) -> Result<bool, Failure> {
        let readers = readers::find(client, &self.queue, &self.topics).await?;
        for (name, partitions) in &readers.groups {
            let unread: Figure = partitions.iter().map(|one| one.lag).sum();
            warn(&format!(
                "group {name} reads these topics too (unread records: {unread})"
            ));
        }
        Ok(readers.is_complete)
    }

    pub(crate) fn summary(&self) -> String {
        let topics = match self.topics.is_empty() {
            true => "none".to_owned(),
            false => self.topics.join(", "),
        };
        format!(
            "queue {} (unfinished jobs: {}; waiting dead letters: {}; topics: {topics})",
            self.queue, self.unfinished_jobs, self.waiting_dead_letters
        )
    }

    /// The topic goes before the group, so that no finished job can run again. The configs go last, so that a new attempt continues.
    pub(crate) async fn run(&self, client: &mut Client) -> Result<(), Failure> {
        let queue = &self.queue;
        for topic in &self.topics {
            topics::delete_topic(client, topic).await?;
        }
        for group in [queue, &format!("{queue}{PROGRESS_SUFFIX}")] {
            match groups::delete_group(client, group).await {
                Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => {}
                deleted => deleted?,
            }
        }
        let settings = configs::read(client, Kind::Group, queue, false).await?;
        let own = settings.into_iter().filter(|one| one.source == "group");
        let changes = own.map(|one| (one.name, DELETE, None)).collect();
        configs::alter(client, (Kind::Group, queue), changes, false).await
    }
}
