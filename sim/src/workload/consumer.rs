//! Fetches from any topic, alone or for a member of a group, and reports every response to the topic's model.

mod session;

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use highwater_core::invariant::history::Violation;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::fetch_response::PartitionData;
use highwater_core::wire::generated::{FetchRequest, FetchResponse};
use highwater_core::wire::{Records, Str};
use highwater_core::{ErrorCode, Offset};
use highwater_io_sim::clock;

use session::Session;

use super::{Signal, quotas};
use crate::client::Client;
use crate::events;
use crate::exclusions::Exclusion;
use crate::library::draw;
use crate::plan::{Feature, rack};

/// The first versions of Fetch with sessions, leader epochs, racks and topic ids.
const FETCH_SESSIONS: i16 = 7;
const FETCH_EPOCHS: i16 = 9;
const FETCH_RACKS: i16 = 11;
const FETCH_IDS: i16 = 13;

/// The offsets that a consumer has passed, by partition.
pub(super) type Consumed = BTreeMap<i32, Range<Offset>>;

/// What was known of a partition when its fetch was sent.
#[derive(Clone, Copy)]
struct Expected {
    is_leader: bool,
    /// The request's leader epoch, if its version has one.
    requested: Option<i32>,
    /// The leader's epoch, and the greatest high watermark that it had reported. A new leader's may be
    /// behind its predecessor's for a while.
    floor: Option<(i32, Offset)>,
}

#[derive(Debug)]
pub(crate) struct Consumer {
    pub(super) client: Client,
    /// Each range ends at the fetch offset, and starts where [`Self::take_read`] has left it.
    positions: Consumed,
    is_read_committed: bool,
    /// By address, if the consumer uses sessions.
    sessions: Option<BTreeMap<String, Session>>,
    rack: Option<Str>,
    /// By partition: the address of the preferred read replica.
    followers: BTreeMap<i32, String>,
    /// Counts fetches, so that brokers take turns.
    turn: usize,
}

impl Consumer {
    pub(crate) fn new(client: Client) -> Self {
        let uses = |feature| draw::percent(80) && client.world.features.has(feature);
        Self {
            positions: BTreeMap::new(),
            is_read_committed: draw::percent(60),
            sessions: uses(Feature::FetchSessions).then(BTreeMap::new),
            rack: uses(Feature::FollowerReads).then(|| rack(draw::below(3) as i32).into()),
            followers: BTreeMap::new(),
            turn: 0,
            client,
        }
    }

    /// Reads all partitions, with random seeks, until `finish`. Then reads up to their ends.
    pub(crate) async fn run(mut self, finish: Signal) {
        let (max_wait_ms, min_bytes) = (
            draw::pick(&[0, 10, 500]),
            draw::pick(&[0, 1, 1_000, 50_000]),
        );
        let seek_percent = draw::pick(&[0, 2, 20]);
        while !finish.is_told() {
            for partition in 0..self.client.topic.partition_count() {
                let position = self.positions.entry(partition).or_default();
                if draw::percent(seek_percent) {
                    let end = self.client.topic.high_watermarks().greatest(partition) as u64;
                    // Half of the seeks stay near the end, which is rarely trimmed.
                    let to = draw::pick(&[draw::below(end + 1), end - draw::skewed(end)]) as Offset;
                    *position = to..to;
                }
            }
            _ = self
                .fetch(max_wait_ms, min_bytes, draw::pick(&[1, 2_000, 1 << 20]))
                .await;
            let is_idle = self.take_read().is_empty();
            if !is_idle {
                events::effect(Feature::Consumers);
            }
            clock::sleep(draw::ms(0..if is_idle { 200 } else { 40 })).await;
        }
        for partition in Vec::from_iter(self.positions.keys().copied()) {
            while !matches!(self.client.end(partition).await, Ok(Ok(end)) if end <= self.positions[&partition].end)
            {
                if self.fetch(100, 1, 50 << 20).await.is_err() {
                    self.client.back_off().await;
                }
            }
        }
    }

    /// Reads these partitions from now on, from these offsets. A negative one means the start.
    pub(super) fn seek(&mut self, to: &BTreeMap<i32, Offset>) {
        self.positions = to
            .iter()
            .map(|(&partition, &at)| (partition, at.max(0)..at.max(0)))
            .collect();
    }

    /// Goes back to where `read` began.
    pub(super) fn seek_back(&mut self, read: &Consumed) {
        self.positions.extend(
            read.iter()
                .map(|(&partition, read)| (partition, read.start..read.start)),
        );
    }

    /// Returns true if it has no partition.
    pub(super) fn is_idle(&self) -> bool {
        self.positions.is_empty()
    }

    /// Returns the offsets that were passed since the last call. They include offsets without a record.
    pub(super) fn take_read(&mut self) -> Consumed {
        let advanced = self
            .positions
            .iter_mut()
            .filter(|(_, read)| read.start < read.end);
        advanced
            .map(|(&partition, read)| (partition, std::mem::replace(read, read.end..read.end)))
            .collect()
    }

    /// Returns the broker whose turn it is, and what to fetch from it.
    fn next_broker(&mut self, partition_max_bytes: i32) -> Option<(String, Vec<FetchPartition>)> {
        let mut brokers: BTreeMap<String, Vec<FetchPartition>> = BTreeMap::new();
        for (&partition, position) in &self.positions {
            if let Some(leader) = self.client.leader(partition) {
                let address = self
                    .followers
                    .get(&partition)
                    .cloned()
                    .unwrap_or(leader.address);
                brokers.entry(address).or_default().push(FetchPartition {
                    partition,
                    current_leader_epoch: leader.epoch,
                    fetch_offset: position.end,
                    partition_max_bytes,
                    ..FetchPartition::default()
                });
            }
        }
        self.turn += 1;
        let at = self.turn % brokers.len().max(1);
        brokers.into_iter().nth(at)
    }

    /// Fetches once from one broker. After any error the consumer returns to the leaders.
    pub(super) async fn fetch(
        &mut self,
        max_wait_ms: i32,
        min_bytes: i32,
        max_bytes: i32,
    ) -> io::Result<()> {
        self.client.locate().await?;
        let (address, partitions) = self.next_broker(max_bytes).ok_or(io::ErrorKind::NotFound)?;
        let request = FetchRequest {
            max_wait_ms,
            min_bytes,
            max_bytes: max_bytes.saturating_mul(draw::within(1..4) as i32),
            isolation_level: self.is_read_committed.into(),
            topics: vec![FetchTopic {
                partitions,
                ..FetchTopic::default()
            }],
            ..FetchRequest::default()
        };
        self.exchange(&address, request).await.inspect_err(|error| {
            self.followers.clear();
            self.note(format_args!(
                "cannot fetch {:?} from {address}: {error}",
                self.positions
            ));
        })
    }

    async fn exchange(&mut self, address: &str, mut request: FetchRequest) -> io::Result<()> {
        self.client.reach(address).await?;
        let (version, topic) = (
            self.client.version::<FetchRequest>(),
            &mut request.topics[0],
        );
        if version >= FETCH_IDS {
            topic.topic_id = self.client.topic_id();
        } else {
            topic.topic = self.client.topic.name.clone();
        }
        let expected = BTreeMap::from_iter(
            topic
                .partitions
                .iter()
                .map(|row| (row.partition, self.expect(address, row, version))),
        );
        request.rack_id = self
            .rack
            .clone()
            .filter(|_| version >= FETCH_RACKS)
            .unwrap_or_default();
        let sessions = self.sessions.as_mut().filter(|_| version >= FETCH_SESSIONS);
        let mut session = sessions.map(|sessions| sessions.remove(address).unwrap_or_default());
        if let Some(session) = &mut session {
            session.shorten(&mut request);
        }
        let sent = clock::mono();
        let response = self.client.call_at(address, &request).await?;
        if let Some(next) = session.and_then(|session| session.advance(&response)) {
            self.sessions
                .get_or_insert_default()
                .insert(address.to_owned(), next);
        }
        quotas::on_response(response.throttle_time_ms);
        self.check_size(&response, request.max_bytes);
        let mut code = response.error_code;
        for row in response
            .responses
            .into_iter()
            .flat_map(|topic| topic.partitions)
        {
            let partition = row.partition_index;
            let Some(&(mut expected)) = expected.get(&partition) else {
                self.violate(
                    "malformed-answer",
                    format!("partition {partition} was not requested"),
                );
                continue;
            };
            if expected.is_leader {
                let epoch = self
                    .client
                    .expected_epoch(address, partition, expected.requested);
                if Exclusion::UnknownEpoch
                    .applies_if(epoch.is_none() || epoch != expected.floor.map(|it| it.0))
                {
                    expected.floor = None;
                }
            }
            if row.error_code != 0 {
                if !self
                    .recover(address, partition, expected, row.error_code)
                    .await
                {
                    code = row.error_code;
                }
                continue;
            }
            if expected.is_leader {
                self.client.on_leader_response(address, partition, sent);
            }
            if self.on_records(row, expected) && request.session_epoch > 0 {
                events::effect(Feature::FetchSessions);
            }
        }
        if code == 0 {
            Ok(())
        } else {
            Err(io::Error::other(format!("error code {code}")))
        }
    }

    fn expect(&self, address: &str, row: &FetchPartition, version: i16) -> Expected {
        let is_leader = !self.followers.contains_key(&row.partition);
        let requested = (version >= FETCH_EPOCHS).then_some(row.current_leader_epoch);
        let epoch = (self
            .client
            .expected_epoch(address, row.partition, requested))
        .filter(|_| is_leader);
        Expected {
            requested,
            is_leader,
            floor: epoch.map(|epoch| {
                (
                    epoch,
                    self.client
                        .topic
                        .high_watermarks()
                        .within(row.partition, epoch),
                )
            }),
        }
    }

    /// KIP-74: all partitions together bring no more than was asked for, unless that is one alone whose first batch is larger.
    fn check_size(&self, response: &FetchResponse, max_bytes: i32) {
        let rows = response.responses.iter().flat_map(|t| &t.partitions);
        let records = rows.filter_map(|row| match &row.records {
            Some(Records::Inline(bytes)) if !bytes.is_empty() => Some(bytes.len()),
            _ => None,
        });
        let sizes: Vec<usize> = records.collect();
        if sizes.len() > 1 && sizes.iter().sum::<usize>() > max_bytes as usize {
            let what = format!("the fetch returned {sizes:?} bytes, but its limit was {max_bytes}");
            self.violate("fetch-size", what);
        }
    }

    /// Checks a partition's part of a response. Returns true if the position has advanced.
    fn on_records(&mut self, row: PartitionData, expected: Expected) -> bool {
        let (partition, (epoch, floor)) = (row.partition_index, expected.floor.unzip());
        self.client
            .on_end(partition, epoch, floor, row.high_watermark);
        if let Some(follower) = self.client.address_of(row.preferred_read_replica) {
            self.followers.insert(partition, follower);
        } else if row.preferred_read_replica >= 0 {
            // The leader sends no records with a redirect, so the consumer must learn that broker's address.
            let replica = row.preferred_read_replica;
            self.note(format_args!("is redirected to unknown broker {replica}"));
            self.client.refresh_metadata();
        }
        let scan = self.client.decode(
            row.records,
            self.positions[&partition].end,
            row.aborted_transactions,
            self.is_read_committed,
        );
        if scan.offsets.is_empty() {
            return false;
        }
        self.note(format_args!(
            "reads {:?} of partition {partition}",
            scan.offsets
        ));
        if scan
            .rows
            .last()
            .is_some_and(|(last, _)| *last >= row.high_watermark)
        {
            self.violate(
                "uncommitted-read",
                format!(
                    "{:?} of partition {partition} was read, but the high watermark is {}",
                    scan.offsets, row.high_watermark
                ),
            );
        }
        if !expected.is_leader {
            events::effect(Feature::FollowerReads);
        }
        self.advance(partition, scan.offsets.end);
        self.client.on_read(partition, scan);
        true
    }

    fn advance(&mut self, partition: i32, to: Offset) {
        self.positions.entry(partition).or_default().end = to;
        self.client.world.got_on();
    }

    /// Checks a partition's error. Returns true if the consumer has moved on to the log start offset.
    async fn recover(
        &mut self,
        address: &str,
        partition: i32,
        expected: Expected,
        code: i16,
    ) -> bool {
        self.client.refused(address, code);
        if code != ErrorCode::OffsetOutOfRange.code() || !expected.is_leader {
            return false;
        }
        let (at, topic) = (self.positions[&partition].end, &self.client.topic);
        if let Some((epoch, _)) = expected.floor
            && (topic.contents().max_start(partition)
                ..=topic.high_watermarks().up_to(partition, epoch))
                .contains(&at)
        {
            self.violate(
                "out-of-range",
                format!("{address} lacks offset {at} of partition {partition}"),
            );
        }
        if let Ok(Ok(start)) = self.client.start(partition).await
            && start > at
        {
            self.advance(partition, start);
            return true;
        }
        false
    }

    fn note(&self, what: std::fmt::Arguments<'_>) {
        self.client
            .world
            .note(format_args!("{} {what}", self.client.name));
    }

    fn violate(&self, property: &'static str, what: String) {
        self.client.check(Err(Violation { property, what }));
    }
}
