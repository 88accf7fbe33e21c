//! Writes dead letters (KIP-1191), and archives their records afterwards.
//!
//! A partition has one batch of dead letters in progress. It is sent once the coordinator has stored that its records are dead, so a
//! deposed leader writes none for records that are accepted later. A failure leaves the records dead, and they are tried again.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::ops::Range;

use super::default_topic::{self, accepts_dead_letters};
use super::group::Group;
use super::{Context, DeadRecord};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LogId, Offset, ReadId};
use crate::notice::Notice;
use crate::protocol::{Body, Control, Produce, ProducePartition, ProduceTopic, Response};
use crate::records::Batch;
use crate::records::build::BatchBuilder;
use crate::records::read::Records;
use crate::replica::{Partition, Settings};
use crate::turn::{Call, Chunk, ShareCall};
use crate::wire::{Str, Uuid};

/// The version of Produce that brokers send. It names the topic by its id.
const PRODUCE_VERSION: i16 = 13;
const PRODUCE_TIMEOUT_MS: i32 = 5_000;

const CREATE_TOPICS_VERSION: i16 = 7;

const RETRY_MS: i64 = 1_000;

/// A new topic takes a moment to have a leader. These retries are not logged, and go on after the last member has left.
const NEW_TOPIC_RETRIES: u8 = 40;
const NEW_TOPIC_RETRY_MS: i64 = 250;

/// The dead letters in one batch.
const MAX_RECORDS: usize = 1_000;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct DeadLetters {
    step: Step,
    /// The next batch starts here, so that a record that always fails does not hold up the others.
    cursor: Offset,
    pub(super) retry_at: Option<i64>,
    /// The last failure, which has been logged.
    failure: Option<String>,
    /// What is left of [`NEW_TOPIC_RETRIES`].
    new_topic_retries: u8,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
enum Step {
    #[default]
    Idle,
    CreatingTopic,
    Reading(ReadId),
    /// The batch waits for the state write with this ticket.
    Committing {
        ticket: u64,
        offsets: Vec<Offset>,
        leader: BrokerId,
        request: Produce,
    },
    Sending {
        offsets: Vec<Offset>,
    },
}

impl DeadLetters {
    pub(super) fn is_busy(&self) -> bool {
        self.step != Step::Idle || self.new_topic_retries > 0 && self.retry_at.is_some()
    }

    pub(super) fn read(&self) -> Option<ReadId> {
        match self.step {
            Step::Reading(read) => Some(read),
            _ => None,
        }
    }
}

/// The partition that takes the dead letters.
struct Target {
    topic: Str,
    topic_id: Uuid,
    number: i32,
    leader: BrokerId,
    max_bytes: usize,
}

impl Group {
    /// Takes the next step with a partition's dead records.
    pub(super) fn send_dead_letters(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        let Some(partition) = self
            .partitions
            .get_mut(&log)
            .filter(|partition| partition.deliveries().is_some())
        else {
            return;
        };
        let (deliveries, letters) = (&mut partition.deliveries, &mut partition.dead_letters);
        match core::mem::take(&mut letters.step) {
            Step::Idle if letters.retry_at.is_none() => {}
            Step::Committing {
                ticket,
                offsets,
                leader,
                request,
            } if ticket <= self.writer.committed => {
                letters.step = Step::Sending { offsets };
                let call = Call::Share(
                    self.name.clone(),
                    ShareCall::DeadLetters {
                        log,
                        token: partition.token,
                    },
                );
                cx.turn
                    .ask(leader, call, PRODUCE_VERSION, Body::Produce(request));
                return;
            }
            step => return letters.step = step,
        }
        let Some(first) = deliveries
            .dead(letters.cursor)
            .next()
            .or_else(|| deliveries.dead(0).next())
        else {
            return;
        };
        if !self.config.policy.has_dead_letters {
            // The administrator has turned dead letters off.
            deliveries.archive(
                &Vec::from_iter(deliveries.dead(0).map(|record| record.offset)),
                false,
                cx.now,
            );
            return self.touch(log);
        }
        let (end, Some(replica)) = (deliveries.end(), cx.replicas.get(log)) else {
            return;
        };
        if self.config.dead_letter_topic.is_none()
            && let Some(name) = self.dead_letter_topic(cx)
            && !cx.turn.image.topics.contains_key(&name)
        {
            return self.create_topic(cx, log, name);
        }
        if !self.config.copies_dead_letters {
            return self.build_dead_letters(cx, log, first.offset..end, &[]);
        }
        if first.offset < replica.start() {
            return self.build_dead_letters(cx, log, first.offset..replica.start(), &[]);
        }
        if let Err(why) = self.dead_letter_target(cx, replica) {
            return self.fail_dead_letters(cx, log, why);
        }
        let read = cx
            .replicas
            .read(cx.turn, self.read_of(log, first.offset..end, true));
        if let Some(partition) = self.partitions.get_mut(&log) {
            partition.dead_letters.step = read.map_or(Step::Idle, Step::Reading);
            partition.dead_letters.retry_at = read.is_none().then_some(cx.now.mono + RETRY_MS);
        }
    }

    fn dead_letter_topic(&self, cx: &Context<'_, '_>) -> Option<Str> {
        let settings = &cx.turn.config.share_groups;
        (self.config.dead_letter_topic.clone())
            .or_else(|| settings.default_dead_letter_topic(cx.turn.image, &self.name))
    }

    fn create_topic(&mut self, cx: &mut Context<'_, '_>, log: LogId, name: Str) {
        let Some(partition) = self.partitions.get_mut(&log) else {
            return;
        };
        let (letters, token) = (&mut partition.dead_letters, partition.token);
        if letters.failure.is_none() && letters.new_topic_retries == 0 {
            letters.new_topic_retries = NEW_TOPIC_RETRIES;
        }
        letters.step = Step::CreatingTopic;
        let call = Call::Share(self.name.clone(), ShareCall::CreateTopic { log, token });
        let request = Control::CreateTopics(default_topic::creation(name, PRODUCE_TIMEOUT_MS));
        if !cx.turn.ask_controller(call, CREATE_TOPICS_VERSION, request) {
            self.on_topic_created(cx, log, token, None);
        }
    }

    pub(super) fn on_topic_created(
        &mut self,
        cx: &mut Context<'_, '_>,
        log: LogId,
        token: i64,
        response: Option<Response>,
    ) {
        if (self.partitions.get(&log)).is_none_or(|partition| partition.token != token) {
            return;
        }
        let message = match &response {
            Some(Response::CreateTopics(response)) => {
                (response.topics.first()).and_then(|row| row.error_message.as_deref())
            }
            _ => None,
        };
        // After a success too, the next attempt finds the topic in the metadata.
        let why = message.unwrap_or("the controller has not confirmed it");
        self.fail_dead_letters(
            cx,
            log,
            format!("the dead letter topic cannot be created: {why}"),
        );
        self.touch(log);
    }

    /// Takes a chunk whose first `count` batches continue the log.
    pub(super) fn on_dead_records_read(
        &mut self,
        cx: &mut Context<'_, '_>,
        chunk: &Chunk,
        count: usize,
    ) {
        let (log, from, batches) = (
            chunk.read.log,
            chunk.read.from,
            Vec::from_iter(chunk.batches().take(count)),
        );
        let Some(last) = batches.last() else {
            return self.fail_dead_letters(cx, log, "the records cannot be read".into());
        };
        self.build_dead_letters(cx, log, from..last.header().end_offset(), &batches);
    }

    /// Builds the batch for the dead records in a range. One that is not in `batches` gets only the headers.
    fn build_dead_letters(
        &mut self,
        cx: &mut Context<'_, '_>,
        log: LogId,
        range: Range<Offset>,
        batches: &[Batch],
    ) {
        let Some(replica) = cx.replicas.get(log) else {
            return;
        };
        let target = match self.dead_letter_target(cx, replica) {
            Ok(target) => target,
            Err(why) => return self.fail_dead_letters(cx, log, why),
        };
        let Some(partition) = self.partitions.get_mut(&log) else {
            return;
        };
        let (mut batch, mut offsets) =
            (BatchBuilder::new(cx.now.wall, target.max_bytes), Vec::new());
        let records = batches.iter().flat_map(|batch| {
            // The offsets inside a compressed batch are not validated. If they do not rise, the rest of the batch is of no use.
            let records = Records::of(batch)
                .with_headers()
                .flatten()
                .zip(batch.header().base_offset..);
            records.map_while(|(record, min)| {
                (min..batch.header().end_offset())
                    .contains(&record.0.offset)
                    .then_some(record)
            })
        });
        let mut records = records.peekable();
        for dead in partition
            .deliveries
            .dead(range.start)
            .take_while(|dead| dead.offset < range.end)
            .take(cx.turn.limit_cap.limit(MAX_RECORDS))
        {
            while records
                .next_if(|(record, _)| record.offset < dead.offset)
                .is_some()
            {}
            let original = records.next_if(|(record, _)| record.offset == dead.offset);
            let headers = describe(&self.name, replica, dead);
            // A copy that does not fit alone never will. Without it, the dead letter still leads a redrive to the record.
            if !(batch.push(original.as_ref(), &headers)
                || offsets.is_empty() && batch.push(None, &headers))
            {
                if offsets.is_empty() {
                    partition.dead_letters.cursor = dead.offset + 1;
                }
                break;
            }
            offsets.push(dead.offset);
        }
        let (Some(batch), Some(last)) = (batch.finish(), offsets.last()) else {
            return self.fail_dead_letters(
                cx,
                log,
                format!(
                    "a dead letter is larger than max.message.bytes of {}",
                    target.topic
                ),
            );
        };
        let partitions = Vec::from([ProducePartition {
            index: target.number,
            batch: Ok(batch),
        }]);
        let topics = Vec::from([ProduceTopic {
            name: target.topic,
            id: target.topic_id,
            partitions,
        }]);
        let request = Produce {
            acks: -1,
            timeout_ms: PRODUCE_TIMEOUT_MS,
            transactional_id: None,
            topics,
        };
        partition.dead_letters.cursor = last + 1;
        partition.dead_letters.step = Step::Committing {
            ticket: self.writer.ticket(log),
            offsets,
            leader: target.leader,
            request,
        };
    }

    fn dead_letter_target(
        &self,
        cx: &Context<'_, '_>,
        source: &Partition,
    ) -> Result<Target, String> {
        let (image, config) = (cx.turn.image, cx.turn.config);
        let name = self
            .dead_letter_topic(cx)
            .ok_or("the group has no dead letter topic")?;
        let topic = image
            .topics
            .get(&name)
            .ok_or_else(|| format!("the topic {name} does not exist"))?;
        if !accepts_dead_letters(topic)
            || !name.starts_with(config.share_groups.dead_letter_prefix.as_str())
        {
            let prefix = &config.share_groups.dead_letter_prefix;
            return Err(format!(
                "the topic {name} needs errors.deadletterqueue.group.enable=true and a name that starts with {prefix}"
            ));
        }
        let settings = Settings::of(topic, image, config);
        if settings.compaction.is_some() {
            return Err(format!(
                "the topic {name} is compacted, which would reject or remove dead letters"
            ));
        }
        let number = source.number % topic.partitions.len().max(1) as i32;
        let leader = image
            .partition(topic.id, number)
            .and_then(|partition| partition.leader);
        Ok(Target {
            leader: leader.ok_or_else(|| format!("{name}-{number} has no leader"))?,
            topic: name,
            topic_id: topic.id,
            number,
            max_bytes: settings.max_message_bytes as usize,
        })
    }

    pub(super) fn on_dead_letters_written(
        &mut self,
        cx: &mut Context<'_, '_>,
        log: LogId,
        token: i64,
        response: Option<Response>,
    ) {
        self.touch(log);
        let Some(partition) = self
            .partitions
            .get_mut(&log)
            .filter(|partition| partition.token == token)
        else {
            return;
        };
        let row = match &response {
            Some(Response::Produce(response)) => response
                .responses
                .first()
                .and_then(|topic| topic.partition_responses.first()),
            _ => None,
        };
        match (
            row.and_then(|row| ErrorCode::from_code(row.error_code)),
            core::mem::take(&mut partition.dead_letters.step),
        ) {
            (Some(ErrorCode::None), Step::Sending { offsets }) => {
                partition.deliveries.archive(&offsets, true, cx.now);
                partition.dead_letters.failure = None;
                partition.dead_letters.new_topic_retries = 0;
            }
            (Some(code), _) => {
                self.fail_dead_letters(cx, log, format!("the produce request failed with {code:?}"))
            }
            (None, _) => self.fail_dead_letters(
                cx,
                log,
                "the leader of the dead letter topic did not respond".into(),
            ),
        }
    }

    fn fail_dead_letters(&mut self, cx: &mut Context<'_, '_>, log: LogId, reason: String) {
        let Some((partition, replica)) = self.partitions.get_mut(&log).zip(cx.replicas.get(log))
        else {
            return;
        };
        let letters = &mut partition.dead_letters;
        letters.step = Step::Idle;
        letters.new_topic_retries = letters.new_topic_retries.saturating_sub(1);
        if letters.new_topic_retries > 0 {
            return letters.retry_at = Some(cx.now.mono + NEW_TOPIC_RETRY_MS);
        }
        letters.retry_at = Some(cx.now.mono + RETRY_MS);
        if letters.failure.replace(reason.clone()).as_ref() != Some(&reason) {
            cx.turn.notice(Notice::DeadLettersFailed {
                group: self.name.clone(),
                folder: replica.folder(),
                reason,
            });
        }
    }
}

/// Returns the headers that say where a dead letter comes from, and why.
fn describe(group: &Str, source: &Partition, dead: DeadRecord) -> [(&'static str, String); 7] {
    let message = if dead.is_rejected {
        "Offset rejected by client."
    } else {
        "Offset delivery count exceeded the threshold."
    };
    [
        ("__dlq.errors.topic", source.topic.to_string()),
        ("__dlq.errors.partition", source.number.to_string()),
        ("__dlq.errors.offset", dead.offset.to_string()),
        ("__dlq.errors.group", group.to_string()),
        (
            "__dlq.errors.delivery.count",
            dead.delivery_count.to_string(),
        ),
        ("__dlq.errors.message", message.into()),
        ("__dlq.errors.topic.id", source.topic_id.to_string()),
    ]
}
