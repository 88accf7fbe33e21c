//! State that expires: committed offsets, a transactional id, producer state and records.
//!
//! For each of them a client creates the state, renews it in the ways that restart its time, and polls it. The state
//! must never be gone before its expiry time, whatever fails meanwhile, and must be gone soon after the faults end.

use std::time::Duration;

use highwater_core::records::build::Producer as Identity;
use highwater_core::wire::Str;
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::{DescribeProducersRequest, DescribeTransactionsRequest};
use highwater_core::{Config, ErrorCode};
use highwater_io_sim::clock;

use super::{Signal, batches};
use crate::client::Client;
use crate::client::groups::Membership;
use crate::client::transactions::Transactional;
use crate::events::{self, Kind};
use crate::library::draw;

/// The name of the topic, the group and the transactional id.
const NAME: Str = Str::from_static("expiring");

/// How often brokers look for expired state.
const CHECK_MS: u32 = 1_000;

/// A broker whose clock is behind takes the time from heartbeats, so its timestamps are too early by their delay.
const CLOCK_REPORT_DELAY: Duration = Duration::from_secs(3);

/// Makes a broker expire state after `time`.
pub(crate) fn configure(config: &mut Config, time: Duration) {
    let ms = time.as_millis() as u32;
    (
        config.offsets_retention_ms,
        config.offsets_retention_check_ms,
    ) = (ms.into(), CHECK_MS);
    (
        config.transactional_id_expiration_ms,
        config.transactional_id_check_ms,
    ) = (ms.into(), CHECK_MS);
    (
        config.producer_id_expiration_ms,
        config.producer_id_check_ms,
    ) = (ms, CHECK_MS);
    config.keeps_offsets = false;
    config.retention_check_interval_ms = CHECK_MS;
}

/// A kind of state.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum State {
    Offsets,
    TransactionalId,
    Producer,
    Records,
}

impl State {
    pub(crate) const ALL: [Self; 4] = [
        Self::Offsets,
        Self::TransactionalId,
        Self::Producer,
        Self::Records,
    ];

    /// Returns the partition that holds the state, and the coverage event for its expiry.
    fn partition_and_event(self) -> (&'static str, Kind) {
        match self {
            Self::Offsets => ("__consumer_offsets-0", Kind::OffsetsExpired),
            Self::TransactionalId => ("__transaction_state-0", Kind::TransactionalIdExpired),
            Self::Producer => ("expiring-0", Kind::ProducerExpired),
            Self::Records => ("expiring-1", Kind::RecordsExpired),
        }
    }
}

/// The client for one kind of state.
#[derive(Debug)]
pub(crate) struct Expiring {
    client: Client,
    state: State,
    time: Duration,
    /// The broker that holds the state.
    address: String,
    /// The idempotent producer whose state is polled.
    producer: Option<Identity>,
    /// Its next identity, if its last batch was acknowledged.
    next: Option<Identity>,
    /// The offset of the last acknowledged record.
    offset: i64,
}

impl Expiring {
    pub(crate) fn new(client: Client, state: State, time: Duration) -> Self {
        Self {
            address: client.coordinator(),
            client,
            state,
            time,
            producer: None,
            next: None,
            offset: 0,
        }
    }

    pub(crate) async fn run(mut self, replication_factor: i16, finish: Signal) {
        let retention = Str::from(self.time.as_millis().to_string());
        self.client.world.on_delete_records(&NAME, i64::MAX);
        while !matches!(
            self.client
                .configure(NAME, "retention.ms".into(), retention.clone())
                .await,
            Ok(true)
        ) {
            let _ = self.client.create(&NAME, 3, replication_factor).await;
            self.locate().await;
        }
        let (partition, expired) = self.state.partition_and_event();
        // The state exists at least until this time.
        let mut promised = None;
        let mut deadline = None;
        loop {
            self.locate().await;
            let is_live = promised.is_some_and(|until| clock::mono() + self.time / 4 < until);
            if !finish.is_told() && (promised.is_none() || is_live && draw::percent(8)) {
                if let Some(at) = self.renew(is_live).await {
                    promised = Some(at + self.time);
                    if is_live {
                        events::cover(Kind::ExpiryRenewed);
                    }
                }
                continue;
            }
            let Some(until) = promised else { return };
            let exists = self.exists().await;
            // A deposed leader may not know of the renewal.
            if exists == Some(false) && self.client.world.is_latest_leader(&self.address, partition)
            {
                let has_wrong_clock = self.client.world.max_skew_ms() > 0;
                if clock::mono() + CLOCK_REPORT_DELAY * u32::from(has_wrong_clock) < until {
                    let what =
                        format!("{:?} expired {:?} early", self.state, until - clock::mono());
                    self.client.world.violate("expires-early", what);
                }
                events::cover(expired);
                promised = None;
            }
            if finish.is_told() {
                self.client.world.got_on();
                // A restart starts the time of producer state again, and a member's session may have to end first.
                let skew = Duration::from_millis(self.client.world.max_skew_ms().unsigned_abs());
                if clock::mono()
                    > *deadline.get_or_insert_with(|| clock::mono() + 3 * self.time + skew)
                {
                    return self
                        .client
                        .world
                        .violate("expires", format!("{:?} never expires", self.state));
                }
            }
        }
    }

    /// Finds the broker that holds the state, after a pause.
    async fn locate(&mut self) {
        clock::sleep(draw::ms(100..900)).await;
        let _ = match self.state {
            State::Offsets => self.client.find_coordinator(&NAME).await,
            State::TransactionalId => self.client.find_transactions(&NAME).await,
            State::Producer | State::Records => {
                self.address = self
                    .leader(self.partition())
                    .await
                    .unwrap_or_else(|| self.address.clone());
                return;
            }
        };
        self.address = self.client.coordinator();
    }

    fn partition(&self) -> i32 {
        match self.state {
            State::Producer => 0,
            State::Records => 1,
            State::Offsets | State::TransactionalId => 2,
        }
    }

    async fn leader(&mut self, partition: i32) -> Option<String> {
        let described = self.client.describe(&NAME).await.ok()??;
        described.leaders.get(partition as usize)?.clone()
    }

    /// Creates or renews the state. Returns the time from which it must last.
    async fn renew(&mut self, is_live: bool) -> Option<Duration> {
        let began = clock::mono();
        match self.state {
            State::Offsets if is_live && draw::percent(50) => return self.join_and_leave().await,
            State::Offsets => self.client.commit_alone(&NAME, &NAME, 7).await.ok()?.ok()?,
            State::TransactionalId => return self.transact().await,
            State::Producer | State::Records => self.produce(is_live).await?,
        }
        Some(began)
    }

    /// The time of a group's offsets starts again when its last member leaves.
    async fn join_and_leave(&mut self) -> Option<Duration> {
        let mut me = Membership {
            group: NAME,
            session_ms: 6_000,
            rebalance_ms: 1_000,
            ..Membership::default()
        };
        let protocol = JoinGroupRequestProtocol {
            name: "range".into(),
            ..Default::default()
        };
        let mut joined = self.client.join_group(&me, protocol.clone()).await.ok()?;
        if joined.error_code == ErrorCode::MemberIdRequired.code() {
            me.id = joined.member_id;
            joined = self.client.join_group(&me, protocol).await.ok()?;
        }
        (me.id, me.generation) = (joined.member_id, joined.generation_id);
        let synced = self.client.sync_group(&me, Vec::new()).await.ok()?;
        let left = clock::mono();
        self.client.leave_group(&me).await.ok()?.ok()?;
        // The offsets may have expired before the member joined.
        (synced.error_code == 0 && self.exists().await?).then_some(left)
    }

    /// The time of a transactional id starts again with InitProducerId, and when a transaction ends.
    async fn transact(&mut self) -> Option<Duration> {
        let began = clock::mono();
        let me = self.client.init(&NAME, 8_000).await.ok()?.ok()?;
        if draw::percent(50) {
            return Some(began);
        }
        let by = Transactional {
            id: NAME,
            me,
            modern: false,
        };
        self.client
            .add_partition(&by, (&NAME, self.partition()))
            .await
            .ok()?
            .ok()?;
        clock::sleep(draw::ms(0..5_000)).await;
        let ended = clock::mono();
        self.client
            .end_transaction(&by, draw::percent(50))
            .await
            .ok()?
            .ok()?;
        Some(ended)
    }

    async fn produce(&mut self, is_live: bool) -> Option<()> {
        let me = match self.next.take().filter(|_| is_live) {
            Some(next) => next,
            None => {
                let (id, epoch) = self.client.init_producer_id().await.ok()??;
                Identity {
                    id,
                    epoch,
                    sequence: 0,
                }
            }
        };
        let value = highwater_core::invariant::history::Value {
            producer: 0,
            number: 0,
        };
        let batch = batches::build(&[value], 0, me, clock::wall_ms());
        let partition = (&NAME, self.partition());
        let pending = self
            .client
            .send_batch(None, partition, &self.address, batch)
            .await
            .ok()?;
        self.offset = self
            .client
            .batch_acked(&self.address, pending)
            .await
            .ok()?
            .ok()?;
        self.producer = Some(me);
        self.next = Some(Identity {
            sequence: me.sequence + 1,
            ..me
        });
        Some(())
    }

    /// Returns whether the state exists, if the broker says. Asking does not renew it.
    async fn exists(&mut self) -> Option<bool> {
        match self.state {
            State::Offsets => Some(
                self.client
                    .fetch_offset(&NAME, (&NAME, 0), true)
                    .await
                    .ok()?
                    .ok()?
                    >= 0,
            ),
            State::TransactionalId => {
                let request = DescribeTransactionsRequest {
                    transactional_ids: vec![NAME],
                };
                let mut response = self.client.call_at(&self.address, &request).await.ok()?;
                let code = response.transaction_states.pop()?.error_code;
                [0, ErrorCode::TransactionalIdNotFound.code()]
                    .contains(&code)
                    .then_some(code == 0)
            }
            State::Producer => {
                let topics = vec![TopicRequest {
                    name: NAME,
                    partition_indexes: vec![self.partition()],
                }];
                // A follower responds too, but only a leader is sure to have the last batch.
                self.client
                    .log_start(&self.address, &NAME, self.partition())
                    .await
                    .ok()?
                    .ok()?;
                let mut response = self
                    .client
                    .call_at(&self.address, &DescribeProducersRequest { topics })
                    .await
                    .ok()?;
                let row = response
                    .topics
                    .pop()?
                    .partitions
                    .pop()
                    .filter(|row| row.error_code == 0)?;
                let id = self.producer?.id;
                Some(
                    row.active_producers
                        .iter()
                        .any(|state| state.producer_id == id),
                )
            }
            State::Records => {
                let start = self
                    .client
                    .log_start(&self.address, &NAME, self.partition())
                    .await;
                Some(start.ok()?.ok()? <= self.offset)
            }
        }
    }
}
