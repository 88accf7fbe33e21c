//! A share group with dead letters, and by the seed's choice with backoff, delivery times, order by key and routing. Its members
//! accept, release and reject, freeze beyond their locks, and die.

mod history;
mod member;

use std::time::Duration;

use highwater_batches::{UNPACKED, uncompressed};
use highwater_core::Config;
use highwater_core::metadata::ResourceType;
use highwater_core::records::build::BatchBuilder;
use highwater_core::records::check_stored;
use highwater_core::records::read::{RecordHeaders, Records, StoredRecord};
use highwater_core::wire::generated::DescribeShareGroupOffsetsRequest;
use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_core::wire::{self, Str};
use highwater_io_sim::clock;

pub(crate) use history::History;
pub(crate) use member::run_slot;

use super::Signal;
use crate::client::Client;
use crate::draw;

const GROUP: Str = Str::from_static("share");
const TOPIC: Str = Str::from_static("queue");
const DEAD_LETTER_TOPIC: Str = Str::from_static("dlq.queue");
const BACKOFF: Duration = Duration::from_millis(100);

/// The header with a record's delivery time, and the key that routing leaves out.
const TIME_HEADER: &str = "at";
const UNROUTED_KEY: &str = "other";

/// How far a node's wall clock may be wrong in this workload.
pub(crate) const MAX_SKEW_MS: i64 = 40;

/// How long the group may take to finish its records once the faults are over.
const DRAIN: Duration = Duration::from_secs(90);

/// What a seed draws for this workload.
#[derive(Clone, Debug)]
pub(crate) struct SharePlan {
    /// The members that run at one time.
    pub(crate) slots: u64,
    partitions: i32,
    lock_ms: u32,
    backoff_ms: u64,
    has_times: bool,
    is_ordered: bool,
    is_routed: bool,
    copies_dead_letters: bool,
}

impl SharePlan {
    pub(crate) fn draw() -> Self {
        Self {
            slots: draw::within(2..4),
            partitions: draw::within(1..4) as i32,
            lock_ms: draw::pick(&[1_000, 3_000]),
            backoff_ms: draw::pick(&[0, 400]),
            has_times: draw::percent(50),
            is_ordered: draw::percent(50),
            is_routed: draw::percent(30),
            copies_dead_letters: draw::percent(70),
        }
    }

    pub(crate) fn configure(&self, config: &mut Config) {
        let settings = &mut config.share_groups;
        settings.record_lock_duration_ms.default = self.lock_ms;
        settings.session_timeout_ms.default = 3_000;
        settings.heartbeat_interval_ms.default = 300;
        settings.delivery_count_limit.default = 3;
    }

    fn group_configs(&self) -> [(&'static str, String); 7] {
        let choose = |is_on, on: &str, off: &str| if is_on { on } else { off }.to_owned();
        [
            ("share.auto.offset.reset", "earliest".into()),
            ("share.retry.backoff.ms", self.backoff_ms.to_string()),
            (
                "share.delivery.time.header",
                choose(self.has_times, TIME_HEADER, ""),
            ),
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
    /// The topics exist.
    pub(crate) ready: Signal,
    /// The faults are over, so members accept everything.
    pub(crate) calm: Signal,
    pub(crate) done: Signal,
}

/// Sets the group up, produces until `finish` is told, and then checks how each record has ended.
pub(crate) async fn supervise(
    shared: Shared,
    mut client: Client,
    factor: i16,
    finish: Signal,
    drain: Signal,
) {
    // The configs come first, so a node that knows the topic knows them too.
    for (name, value) in shared.plan.group_configs() {
        while !matches!(
            client
                .configure_resource(
                    ResourceType::Group,
                    GROUP,
                    name.into(),
                    value.clone().into()
                )
                .await,
            Ok(true)
        ) {
            clock::sleep(BACKOFF).await;
        }
    }
    for (topic, partitions) in [(TOPIC, shared.plan.partitions), (DEAD_LETTER_TOPIC, 1)] {
        while !matches!(client.describe(&topic).await, Ok(Some(_))) {
            _ = client.create(&topic, partitions, factor).await;
            clock::sleep(BACKOFF).await;
        }
    }
    shared.ready.tell();
    let mut accepts_dead_letters = false;
    while !finish.is_told() || !accepts_dead_letters {
        // Until this succeeds, dead letters fail and must be kept.
        if !accepts_dead_letters && draw::percent(10) {
            accepts_dead_letters = matches!(
                client
                    .configure(
                        DEAD_LETTER_TOPIC,
                        "errors.deadletterqueue.group.enable".into(),
                        "true".into()
                    )
                    .await,
                Ok(true)
            );
        }
        produce(&shared, &mut client).await;
        clock::sleep(draw::ms(10..200)).await;
    }
    drain.told().await;
    let deadline = clock::mono() + DRAIN;
    loop {
        if is_drained(&shared, &mut client).await
            && read_dead_letters(&shared, &mut client).await.is_some()
        {
            shared.history.check_ends(&client.world, &shared.plan);
            break;
        }
        if clock::mono() > deadline {
            client.world.violate(
                "share-drains",
                "the share group has not finished its records".into(),
            );
            break;
        }
        client.world.got_on();
        clock::sleep(BACKOFF).await;
    }
    shared.done.tell();
}

/// Sends one batch once, and notes its records if they are acknowledged.
async fn produce(shared: &Shared, client: &mut Client) -> Option<()> {
    let (topic, partition) = (
        client.describe(&TOPIC).await.ok()??,
        draw::below(shared.plan.partitions as u64) as i32,
    );
    let address = topic.leaders.get(partition as usize)?.clone()?;
    let (mut batch, mut records) = (BatchBuilder::new(clock::wall_ms(), usize::MAX), Vec::new());
    for _ in 0..draw::within(1..6) {
        let key = draw::pick(&["key.a", "key.b", "key.c", "key.d", "key.e", UNROUTED_KEY]);
        let value = format!("{:x}", draw::below(u64::MAX));
        let record = StoredRecord {
            offset: 0,
            timestamp: 0,
            key: Some(key.into()),
            value: Some(value.into()),
        };
        let time = clock::wall_ms() + draw::pick(&[0, 0, 0, 500, 4_000]);
        batch.push(
            Some(&(record.clone(), RecordHeaders::default())),
            &[(TIME_HEADER, time.to_string())],
        );
        records.push(record);
    }
    let pending = client
        .produce_to(
            &address,
            topic.id,
            partition,
            batch.finish()?.bytes().clone(),
        )
        .await
        .ok()?;
    let response = pending.answer(client.limit).await;
    let response = client.answered(&address, response).ok()?;
    let row = response
        .responses
        .first()?
        .partition_responses
        .first()
        .filter(|row| row.error_code == 0)?;
    shared.history.produced(partition, row.base_offset, records);
    Some(())
}

async fn is_drained(shared: &Shared, client: &mut Client) -> bool {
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
    let rows = response
        .groups
        .iter()
        .flat_map(|group| &group.topics)
        .flat_map(|topic| &topic.partitions);
    rows.filter(|row| row.lag == 0).count() == shared.plan.partitions as usize
}

async fn read_dead_letters(shared: &Shared, client: &mut Client) -> Option<()> {
    let topic = client.describe(&DEAD_LETTER_TOPIC).await.ok()??;
    let (address, mut offset) = (topic.leaders.first()?.clone()?, 0);
    loop {
        let row = client
            .read_from(&address, topic.id, 0, offset)
            .await
            .ok()
            .filter(|row| row.error_code == 0)?;
        if offset >= row.high_watermark {
            return Some(());
        }
        for (record, headers) in records_in(row.records) {
            offset = record.offset + 1;
            shared.history.dead_lettered(
                (
                    number(&headers, "__dlq.errors.partition")? as i32,
                    number(&headers, "__dlq.errors.offset")?,
                ),
                record,
            );
        }
    }
}

fn records_in(records: Option<wire::Records>) -> Vec<(StoredRecord, RecordHeaders)> {
    let Some(wire::Records::Inline(bytes)) = records else {
        return Vec::new();
    };
    let mut bytes = uncompressed(bytes, UNPACKED);
    let batches = std::iter::from_fn(|| {
        check_stored(&bytes).inspect(|batch| _ = bytes.split_to(batch.len() as usize))
    });
    batches
        .flat_map(|batch| Records::of(&batch).with_headers())
        .flatten()
        .collect()
}

fn number(headers: &RecordHeaders, name: &str) -> Option<i64> {
    std::str::from_utf8(&headers.last(name)?).ok()?.parse().ok()
}
