//! A share group with dead letters, and by the seed's choice with backoff, delivery times, order by key and routing. Its members
//! accept, release and reject, freeze beyond their locks, and die.

mod history;
mod member;
mod reset;
mod session;
mod stored;

use std::sync::Arc;
use std::time::Duration;

use highwater_batches::{Records, UNPACKED};
use highwater_core::Config;
use highwater_core::metadata::ResourceType;
use highwater_core::wire::generated::DescribeShareGroupOffsetsRequest;
use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_core::wire::{self, Str};
use highwater_io_sim::clock;

pub(crate) use history::History;
pub(crate) use member::run_slot;

use super::{Signal, batches};
use crate::client::Client;
use crate::events::{self, Kind};
use crate::library::draw;
use crate::topic::{Row, TIME_HEADER};

pub(crate) const GROUP: Str = Str::from_static("share");

/// The broker would choose the same name.
const DEAD_LETTER_TOPIC: Str = Str::from_static("dlq.share");
const BACKOFF: Duration = Duration::from_millis(100);

/// How long the group may go without finishing a record once the faults are over.
const DRAIN: Duration = Duration::from_secs(90);

/// A finished record extends the seed's time limit by at most this, so that a group that waits for every lock to expire still fails.
const CREDIT_PER_RECORD: Duration = Duration::from_millis(500);

/// What a seed draws for this workload.
#[derive(Clone, Debug)]
pub(crate) struct SharePlan {
    /// The members that run at one time.
    pub(crate) slots: u64,
    starts_at_earliest: bool,
    is_read_committed: bool,
    max_locks: u32,
    lock_ms: u32,
    backoff_ms: u64,
    has_times: bool,
    is_ordered: bool,
    is_routed: bool,
    copies_dead_letters: bool,
    /// The group has the settings of `highwater queues create`.
    is_queue: bool,
    /// An administrator stops the members once, and resets the offset of a partition.
    is_reset: bool,
}

impl SharePlan {
    pub(crate) fn draw() -> Self {
        Self {
            slots: draw::within(2..4),
            starts_at_earliest: draw::percent(50),
            is_read_committed: draw::percent(50),
            max_locks: draw::pick(&[8, 2_000]),
            lock_ms: draw::pick(&[1_000, 3_000]),
            backoff_ms: draw::pick(&[0, 400]),
            has_times: draw::percent(50),
            is_ordered: draw::percent(50),
            is_routed: draw::percent(30),
            copies_dead_letters: draw::percent(70),
            is_queue: draw::percent(30),
            is_reset: draw::percent(30),
        }
    }

    pub(crate) fn configure(&self, config: &mut Config) {
        let settings = &mut config.share_groups;
        settings.record_lock_duration_ms.default = self.lock_ms;
        settings.session_timeout_ms.default = 3_000;
        settings.heartbeat_interval_ms.default = 300;
        settings.partition_max_record_locks.default = self.max_locks;
        settings.delivery_count_limit.default = 3;
    }

    /// Returns true if the group configures no dead letter topic, so that the broker creates one.
    fn has_default_topic(&self) -> bool {
        !self.copies_dead_letters && self.backoff_ms == 0
    }

    fn group_configs(&self) -> [(&'static str, String); 10] {
        let choose = |is_on, on: &str, off: &str| if is_on { on } else { off }.to_owned();
        [
            (
                "share.auto.offset.reset",
                choose(self.starts_at_earliest, "earliest", "latest"),
            ),
            (
                "share.isolation.level",
                choose(self.is_read_committed, "read_committed", "read_uncommitted"),
            ),
            ("share.retry.backoff.ms", self.backoff_ms.to_string()),
            (
                "share.delivery.time.header",
                choose(self.has_times, TIME_HEADER, ""),
            ),
            ("share.queue.assign.all", self.is_queue.to_string()),
            ("share.queue.prefetch", choose(self.is_queue, "3", "0")),
            ("share.ordering", choose(self.is_ordered, "key", "none")),
            (
                "share.routing.patterns",
                choose(self.is_routed, "key.*", ""),
            ),
            (
                "errors.deadletterqueue.topic.name",
                DEAD_LETTER_TOPIC.to_string(),
            ),
            (
                "errors.deadletterqueue.copy.record.enable",
                self.copies_dead_letters.to_string(),
            ),
        ]
    }
}

/// What all clients of the workload share.
#[derive(Clone, Debug)]
pub(crate) struct Shared {
    pub(crate) plan: SharePlan,
    pub(crate) history: History,
    /// The brokers take `latest` for the time of the subscription.
    pub(crate) starts_at_subscription: bool,
    /// The group has its configs. The topics are created afterwards, so a node that knows a topic knows the configs too.
    pub(crate) configured: Signal,
    /// Each running member holds it for reading, and the administrator for writing.
    pub(crate) gate: Arc<tokio::sync::RwLock<()>>,
    /// The faults are over, so members accept everything.
    pub(crate) calm: Signal,
    pub(crate) done: Signal,
}

/// Sets the group up, and checks how each record has ended once `drain` is told.
pub(crate) async fn supervise(shared: Shared, mut client: Client, factor: i16, drain: Signal) {
    let has_default_topic = shared.plan.has_default_topic();
    for (name, value) in shared.plan.group_configs() {
        if !(has_default_topic && name.starts_with("errors.")) {
            client
                .set_config(ResourceType::Group, &GROUP, name, &value)
                .await;
        }
    }
    shared.configured.tell();
    if !has_default_topic {
        create_dead_letter_topic(&mut client, factor).await;
        // Until the topic accepts them, dead letters fail and must be kept.
        clock::sleep(draw::ms(0..3_000)).await;
        client
            .set_config(
                ResourceType::Topic,
                &DEAD_LETTER_TOPIC,
                "errors.deadletterqueue.group.enable",
                "true",
            )
            .await;
    }
    if shared.plan.is_reset {
        reset::run(&shared, &mut client).await;
    }
    drain.told().await;
    let mut progress = (0, clock::mono());
    while check_drained(&shared, &mut client, factor).await.is_none() {
        if shared.history.finished() > progress.0 {
            let finished =
                u32::try_from(shared.history.finished() - progress.0).unwrap_or(u32::MAX);
            let credit = (clock::mono() - progress.1).min(CREDIT_PER_RECORD * finished);
            client.world.time_limit.extend(credit);
            progress = (shared.history.finished(), clock::mono());
        } else if clock::mono() > progress.1 + DRAIN {
            return client.world.violate(
                "share-drains",
                format!(
                    "the share group does not finish the records of {}",
                    client.topic.name
                ),
            );
        }
        client.world.got_on();
        clock::sleep(3 * BACKOFF).await;
    }
    shared.done.tell();
}

async fn create_dead_letter_topic(client: &mut Client, factor: i16) {
    while !matches!(client.describe(&DEAD_LETTER_TOPIC).await, Ok(Some(_))) {
        _ = client.create(&DEAD_LETTER_TOPIC, 1, factor).await;
        clock::sleep(BACKOFF).await;
    }
}

/// Checks how the records have ended. Returns `None` if the group still has a lag, or a request fails.
async fn check_drained(shared: &Shared, client: &mut Client, factor: i16) -> Option<()> {
    is_drained(client).await.then_some(())?;
    if shared.plan.has_default_topic() {
        // The group may have had no dead letter. Only the controller knows for certain that the topic is missing.
        create_dead_letter_topic(client, factor).await;
    }
    read_dead_letters(shared, client).await?;
    for partition in 0..client.topic.partition_count() {
        let start = client.start(partition).await.ok()?.ok()?;
        // A DeleteRecords that failed may have taken effect on an earlier leader.
        let start = start.max(client.topic.contents().requested_start(partition));
        shared
            .history
            .check_ends(client, &shared.plan, partition, start);
    }
    Some(())
}

async fn is_drained(client: &mut Client) -> bool {
    let request = DescribeShareGroupOffsetsRequest {
        groups: vec![DescribeShareGroupOffsetsRequestGroup {
            group_id: GROUP,
            topics: None,
        }],
    };
    _ = client.find_coordinator(&GROUP).await;
    let Ok(response) = client
        .call_with_latest_version(&client.coordinator(), &request)
        .await
    else {
        return false;
    };
    client
        .world
        .note(format_args!("the share group is at {response:?}"));
    let rows = response
        .groups
        .iter()
        .flat_map(|group| &group.topics)
        .flat_map(|topic| &topic.partitions);
    rows.filter(|row| row.lag == 0).count() == client.topic.partition_count() as usize
}

async fn read_dead_letters(shared: &Shared, client: &mut Client) -> Option<()> {
    let topic = client.describe(&DEAD_LETTER_TOPIC).await.ok()??;
    let (address, mut offset) = (topic.leaders.first()?.clone()?, 0);
    let end = client.log_end(&address, &DEAD_LETTER_TOPIC, 0).await?;
    loop {
        let row = client
            .read_from(&address, topic.id, 0, offset)
            .await
            .ok()
            .filter(|row| row.error_code == 0)?;
        if offset >= row.high_watermark.max(end) {
            return Some(());
        }
        let Some(wire::Records::Inline(bytes)) = row.records else {
            return None;
        };
        for batch in batches::split(bytes).ok()? {
            for record in Records::of(&batch, UNPACKED).ok()?.flatten() {
                offset = record.offset + 1;
                let position = (
                    Row::number_in(&record, "__dlq.errors.partition")? as i32,
                    Row::number_in(&record, "__dlq.errors.offset")?,
                );
                shared.history.dead_lettered(position, Row::parse(&record));
                events::cover(Kind::DeadLetter);
            }
        }
    }
}
