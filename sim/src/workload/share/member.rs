//! A member of the share group. Like Java's, it has a session with each leader for all of its partitions there, and acknowledges either
//! with its next fetch or in a request of its own.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_core::share::AckType;
use highwater_core::wire::Str;
use highwater_core::wire::generated::ShareGroupHeartbeatRequest;
use highwater_core::wire::generated::share_fetch_response::PartitionData;
use highwater_core::{ErrorCode, Offset};
use highwater_io_sim::clock;

use super::history::Delivery;
use super::session::{Ack, Acks, Session};
use super::{GROUP, Shared, stored};
use crate::client::{Client, Described};
use crate::events;
use crate::library::draw;
use crate::plan::Feature;
use crate::topic::Scan;

struct Member<'a> {
    shared: &'a Shared,
    client: Client,
    id: Str,
    epoch: i32,
    assigned: Vec<i32>,
    /// The topic's metadata, until an error puts it in doubt.
    topic: Option<Described>,
    /// By the leader's address.
    sessions: BTreeMap<String, Session>,
    acknowledges_in_fetch: bool,
    /// The accepts that were confirmed since the last check of the coordinator's state.
    accepted: Vec<(i32, Offset)>,
    /// Counts fetches, so that the leaders take turns.
    turn: usize,
}

/// Runs one process after another in a slot.
pub(crate) async fn run_slot(shared: Shared, slot: u64, client: Client) {
    for incarnation in 0.. {
        let running = shared.gate.read().await;
        let mut member = Member {
            shared: &shared,
            client: client.sibling(),
            id: format!("member-{slot}-{incarnation}").into(),
            epoch: 0,
            assigned: Vec::new(),
            topic: None,
            sessions: BTreeMap::new(),
            acknowledges_in_fetch: draw::percent(60),
            accepted: Vec::new(),
            turn: 0,
        };
        let (end, is_killed) = (clock::mono() + draw::ms(1_000..8_000), draw::percent(60));
        let life = async {
            // The gate refuses readers once the administrator waits for it.
            while shared.gate.try_read().is_ok() && (clock::mono() < end || shared.calm.is_told()) {
                member.heartbeat().await;
                let max_ms = if member.poll().await.is_some() {
                    30
                } else {
                    300
                };
                clock::sleep(draw::ms(1..max_ms)).await;
            }
            // Its sessions may outlive a reset, so that the leader still has the old state when the last acknowledgements arrive.
            if shared.gate.try_read().is_err() && draw::percent(60) {
                member.leave().await;
                drop(running);
                let _running = shared.gate.read().await;
                // Its locks have mostly expired by now, but the first fetch of a new member also makes the leader write.
                if draw::percent(80) {
                    clock::sleep(draw::ms(0..3_000)).await;
                }
                return member.close_sessions().await;
            }
            member.close_sessions().await;
            member.leave().await;
        };
        let death = async {
            clock::sleep_until(end).await;
            if shared.calm.is_told() || !is_killed {
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            biased;
            () = shared.done.told() => return,
            () = death => {}
            () = life => {}
        }
    }
}

impl Member<'_> {
    fn misbehaves(&self, percent: u64) -> bool {
        !self.shared.calm.is_told() && draw::percent(percent)
    }

    async fn heartbeat(&mut self) {
        let request = ShareGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: self.id.clone(),
            member_epoch: self.epoch,
            rack_id: None,
            subscribed_topic_names: (self.epoch == 0).then(|| vec![self.client.topic.name.clone()]),
        };
        let response = self
            .client
            .call_with_latest_version(&self.client.coordinator(), &request)
            .await;
        match response.map(|response| (ErrorCode::from_code(response.error_code), response)) {
            Ok((Some(ErrorCode::None), response)) => {
                self.epoch = response.member_epoch;
                if let Some(assignment) = response.assignment {
                    self.assigned = assignment
                        .topic_partitions
                        .into_iter()
                        .flat_map(|topic| topic.partitions)
                        .collect();
                }
                let Shared { plan, history, .. } = self.shared;
                let is_first =
                    self.shared.starts_at_subscription && self.epoch > 0 && history.on_subscribed();
                if is_first && !plan.starts_at_earliest && !plan.is_queue {
                    // Records arrive in its partitions before their first fetch.
                    clock::sleep(Duration::from_millis(2_500)).await;
                }
            }
            Ok((Some(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch), _)) => {
                self.epoch = 0
            }
            _ => _ = self.client.find_coordinator(&GROUP).await,
        }
    }

    /// Sends the last acknowledgements with the request that closes each session.
    async fn close_sessions(&mut self) {
        for (address, mut session) in std::mem::take(&mut self.sessions) {
            session.close();
            self.acknowledge(&address, &mut session).await;
        }
    }

    async fn leave(&mut self) {
        self.epoch = -1;
        self.heartbeat().await;
    }

    /// Returns the leader whose turn it is, with the assigned partitions that it leads.
    fn next_leader(&mut self, topic: &Described) -> Option<(String, BTreeSet<i32>)> {
        let with_sessions = self
            .sessions
            .keys()
            .map(|address| (address.clone(), BTreeSet::new()));
        let mut leaders = BTreeMap::from_iter(with_sessions);
        let mut is_complete = true;
        for &partition in &self.assigned {
            match topic.leaders.get(partition as usize).cloned().flatten() {
                Some(leader) => _ = leaders.entry(leader).or_default().insert(partition),
                None => is_complete = false,
            }
        }
        self.topic = is_complete.then(|| topic.clone());
        self.turn += 1;
        let at = self.turn % leaders.len().max(1);
        leaders.into_iter().nth(at)
    }

    /// Fetches once from one leader, and processes the records. A session is opened again after any failure.
    async fn poll(&mut self) -> Option<()> {
        let topic = match self.topic.take().filter(|_| !draw::percent(5)) {
            Some(topic) => topic,
            None => self
                .client
                .describe(&self.client.topic.name.clone())
                .await
                .ok()??,
        };
        let (address, partitions) = self.next_leader(&topic)?;
        let session = self.sessions.remove(&address);
        let mut session = session.unwrap_or_else(|| Session::new(&self.id, topic.id));
        if partitions.is_empty() {
            session.close();
            return self.acknowledge(&address, &mut session).await;
        }
        let metadata = self.topic.take();
        let has_errors = self.fetch(&address, &mut session, partitions).await?;
        if session.has_acks() {
            match self.misbehaves(8) {
                true => self.freeze(&session).await,
                false => clock::sleep(draw::ms(0..100)).await,
            }
            if !self.acknowledges_in_fetch {
                self.acknowledge(&address, &mut session).await?;
            }
        }
        self.sessions.insert(address, session);
        self.topic = metadata.filter(|_| !has_errors);
        (!has_errors).then_some(())
    }

    /// May sleep beyond its locks. It wakes at the worst moment, when another member has just received one of its records.
    async fn freeze(&self, session: &Session) {
        let Shared { plan, history, .. } = self.shared;
        let end = clock::mono() + draw::ms(0..2 * u64::from(plan.lock_ms));
        while clock::mono() < end && !session.deliveries().any(|it| history.is_redelivered(it)) {
            clock::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Returns whether a partition had an error, or `None` if the session is lost.
    async fn fetch(
        &mut self,
        address: &str,
        session: &mut Session,
        partitions: BTreeSet<i32>,
    ) -> Option<bool> {
        let (request, acks) = session.fetch(partitions);
        let sent = self.on_sending(&acks);
        let response = self
            .client
            .call_with_latest_version(address, &request)
            .await;
        let response = response.ok().filter(|response| response.error_code == 0)?;
        let mut has_errors = false;
        for row in response
            .responses
            .into_iter()
            .flat_map(|topic| topic.partitions)
        {
            let partition = row.partition_index;
            self.on_acknowledged(address, &acks, partition, row.acknowledge_error_code, sent);
            has_errors |= row.error_code != 0;
            session.add_acks(partition, self.receive(row, sent));
        }
        self.check_stored(sent).await;
        Some(has_errors)
    }

    /// Takes a partition's records, and decides how to acknowledge each.
    fn receive(&self, row: PartitionData, requested: Duration) -> Vec<Ack> {
        let (Shared { plan, history, .. }, partition) = (self.shared, row.partition_index);
        let all = self
            .client
            .decode(row.records, 0, None, plan.is_read_committed);
        self.client.world.note(format_args!(
            "{} acquires {:?} of partition {partition}, code {}",
            self.id, row.acquired_records, row.error_code
        ));
        let mut acks = Vec::new();
        for run in row.acquired_records.iter().filter(|_| row.error_code == 0) {
            let offsets = run.first_offset..run.last_offset + 1;
            let rows = Vec::from_iter(
                all.rows
                    .iter()
                    .copied()
                    .filter(|(at, _)| offsets.contains(at)),
            );
            for offset in offsets.clone() {
                let record = rows.iter().find(|(at, _)| *at == offset);
                let delivery = record.map(|&(_, record)| Delivery {
                    partition,
                    offset,
                    record,
                    requested,
                    received: clock::mono(),
                });
                delivery
                    .iter()
                    .for_each(|it| history.delivered(&self.client, plan, it));
                let kind = match delivery {
                    // Compaction has removed the record.
                    None => AckType::Gap,
                    _ if self.misbehaves(35) => {
                        draw::pick(&[AckType::Release, AckType::Release, AckType::Reject])
                    }
                    _ => AckType::Accept,
                };
                acks.push(Ack {
                    offset,
                    kind,
                    delivery,
                });
            }
            self.client.on_read(
                partition,
                Scan {
                    offsets,
                    rows,
                    ..all
                },
            );
        }
        acks
    }

    async fn acknowledge(&mut self, address: &str, session: &mut Session) -> Option<()> {
        let (request, acks) = session.acknowledge();
        let sent = self.on_sending(&acks);
        let response = self
            .client
            .call_with_latest_version(address, &request)
            .await;
        let response = response.ok().filter(|response| response.error_code == 0)?;
        for row in response
            .responses
            .iter()
            .flat_map(|topic| &topic.partitions)
        {
            self.on_acknowledged(address, &acks, row.partition_index, row.error_code, sent);
        }
        self.check_stored(sent).await;
        Some(())
    }

    /// Checks a sample of the accepts, and all whose response was slow, because a write may have been retried for them.
    async fn check_stored(&mut self, sent: Duration) {
        let accepted = std::mem::take(&mut self.accepted);
        let is_slow = clock::mono() > sent + Duration::from_millis(50);
        if !accepted.is_empty() && (is_slow || draw::percent(20)) {
            stored::check_accepted(&mut self.client, &accepted).await;
        }
    }

    /// Returns the present time.
    fn on_sending(&self, acks: &Acks) -> Duration {
        for ack in acks.values().flatten() {
            ack.delivery
                .iter()
                .for_each(|it| self.shared.history.acknowledging(it, ack.kind));
        }
        clock::mono()
    }

    fn on_acknowledged(
        &mut self,
        address: &str,
        acks: &Acks,
        partition: i32,
        code: i16,
        sent: Duration,
    ) {
        let (Shared { plan, history, .. }, world) = (self.shared, &self.client.world);
        for Ack {
            offset,
            kind,
            delivery,
        } in acks.get(&partition).into_iter().flatten()
        {
            world.note(format_args!(
                "{} sends {kind:?} for {offset} of partition {partition}, code {code}",
                self.id
            ));
            match (delivery, ErrorCode::from_code(code)) {
                (Some(delivery), Some(ErrorCode::None)) => {
                    events::effect(Feature::ShareGroups);
                    history.acknowledged(world, plan, delivery, *kind, sent);
                    if *kind == AckType::Accept && !history.is_unknown(partition) {
                        self.accepted.push((partition, *offset));
                    }
                }
                (Some(delivery), Some(ErrorCode::InvalidRecordState)) => {
                    history.refused(&self.client, address, plan, delivery, sent);
                }
                _ => {}
            }
        }
    }
}
