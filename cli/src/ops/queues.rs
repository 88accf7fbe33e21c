//! Queues. A queue is a topic and a share group of one name, a dead-letter topic, and a group that records its redrives.

pub(crate) mod create;
pub(crate) mod delete;
pub(crate) mod peek;
pub(crate) mod purge;
mod readers;

use highwater_client::{Client, Error, When};
use highwater_core::ErrorCode;

use super::figure::Figure;
use super::{configs, groups, share};
use crate::out::Failure;

/// The group config by which a share group is known to be a queue's.
const ASSIGN_ALL: &str = "share.queue.assign.all";

pub(crate) const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";

/// Appended to a group's name, this names the consumer group whose offsets record the progress of its redrives.
pub(crate) const PROGRESS_SUFFIX: &str = ".highwater-redrive";

pub(crate) struct DeadLetters {
    pub(crate) topic: String,
    pub(crate) is_topic_missing: bool,
    /// The records in the topic that no redrive of the group has passed.
    pub(crate) waiting: Figure,
}

async fn has_queue_configs(client: &mut Client, name: &str) -> Result<bool, Failure> {
    let value = configs::group_value(client, name, ASSIGN_ALL).await?;
    Ok(value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true")))
}

pub(crate) async fn is_queue(client: &mut Client, name: &str) -> Result<bool, Failure> {
    // A group's configs outlast the group and its topic.
    Ok(has_queue_configs(client, name).await?
        && share::offsets(client, name).await?.contains_key(name))
}

pub(crate) async fn check_queue(client: &mut Client, name: &str) -> Result<(), Failure> {
    let missing = || {
        Failure::Said(format!(
            "there is no queue {name}; see `highwater queues list`"
        ))
    };
    is_queue(client, name)
        .await?
        .then_some(())
        .ok_or_else(missing)
}

fn is_unknown_topic(error: &Error) -> bool {
    error.code() == Some(ErrorCode::UnknownTopicOrPartition.code())
}

/// Returns `None` if the share group has no dead-letter topic, or its configs cannot be read.
pub(crate) async fn dead_letters(client: &mut Client, group: &str) -> Option<DeadLetters> {
    let topic = configs::group_value(client, group, DEAD_LETTER_TOPIC).await;
    let topic = topic.ok()?.filter(|topic| !topic.is_empty())?;
    let waiting = count_waiting(client, group, &topic).await;
    Some(DeadLetters {
        topic,
        is_topic_missing: waiting.as_ref().is_err_and(is_unknown_topic),
        waiting: waiting.unwrap_or_else(|_| Figure::unknown()),
    })
}

async fn count_waiting(client: &mut Client, group: &str, topic: &str) -> Result<Figure, Error> {
    let partitions = client.partitions(topic, &[]).await?;
    let mut sent = client
        .committed(&format!("{group}{PROGRESS_SUFFIX}"))
        .await?;
    let sent = sent.remove(topic).unwrap_or_default();
    let starts = client
        .offsets_at_hand(topic, &partitions, When::Start)
        .await;
    let ends = client.offsets_at_hand(topic, &partitions, When::End).await;
    let waiting = |one| Some(ends.get(one)? - starts.get(one)?.max(sent.get(one).unwrap_or(&0)));
    Ok(partitions.iter().map(waiting).map(Figure::new).sum())
}

/// Returns the share groups whose dead letters go to `topic`.
async fn dead_letter_writers(client: &mut Client, topic: &str) -> Result<Vec<String>, Failure> {
    let (listing, mut writers) = (groups::list(client).await?, Vec::new());
    if !listing.is_complete {
        return Err(Failure::Said(format!(
            "cannot list the groups that use topic {topic}"
        )));
    }
    for group in listing.groups.into_iter().filter(groups::Listed::is_share) {
        let target = configs::group_value(client, &group.name, DEAD_LETTER_TOPIC).await?;
        if target.as_deref() == Some(topic) {
            writers.push(group.name);
        }
    }
    Ok(writers)
}

/// Returns what the deletion of a group does to a queue or a share group, besides the loss of its offsets.
pub(crate) async fn effect_of_deleting_group(client: &mut Client, group: &str) -> Option<String> {
    if let Some(owner) = group.strip_suffix(PROGRESS_SUFFIX) {
        return Some(format!(
            "{group} records which dead letters of {owner} were sent back; without it, the next redrive sends them all again"
        ));
    }
    if !groups::is_share_group(client, group).await {
        return None;
    }
    Some(match is_queue(client, group).await {
        Ok(true) => format!(
            "the topic and the configs of queue {group} stay, so its next worker gets every finished job again"
        ),
        _ => format!(
            "the configs of {group} stay, and by its share.auto.offset.reset the next member gets finished records again \
             or skips the backlog"
        ),
    })
}

/// Returns what the deletion of a topic does to queues.
pub(crate) async fn effects_of_deleting_topic(client: &mut Client, topic: &str) -> Vec<String> {
    let mut effects = Vec::new();
    // A group's state is in the list of the topic's readers, even if its configs cannot be read.
    if is_queue(client, topic).await.unwrap_or(false) {
        effects.push(format!(
            "this deletes all jobs of queue {topic}, but not its configs and its dead letters; deleting the queue removes those too"
        ));
    }
    let Ok(writers) = dead_letter_writers(client, topic).await else {
        effects
            .push("it is unknown whether a queue keeps its dead letters in this topic".to_owned());
        return effects;
    };
    for group in writers {
        let waiting = count_waiting(client, &group, topic).await;
        let waiting = waiting.unwrap_or_else(|_| Figure::unknown());
        effects.push(format!(
            "this deletes the dead letters of queue {group} (waiting: {waiting}), and its failed jobs then stay pending \
             until the topic exists again"
        ));
    }
    effects
}
