//! Runs episodes against the cluster, and judges each definite response by the model.

use std::time::Duration;

use highwater_core::metadata::ResourceType;
use highwater_core::wire::Uuid;
use highwater_core::{Config, ErrorCode};
use highwater_io_sim::clock;

use super::belief::{Belief, add_new};
use super::model::{Facts, Phase, Protocol};
use super::request::{BEYOND_END, Isolation, LATEST, Reply, Request};
use super::route::{Attempt, Router};
use super::script::Script;
use super::wire::Envelope;
use super::{PARTITIONS, Shared, TOPIC};
use crate::client::Client;
use crate::client::transactions::NOT_IN_TRANSACTION;
use crate::exclusions::Exclusion;
use crate::library::draw;
use crate::plan::{Feature, Plan};
use crate::workload::{Signal, tiered};

/// How long a driver may wait for anything once `finish` is told.
const STALL: Duration = Duration::from_secs(25);

/// A timeout of transactions and sessions that only a stalled episode reaches.
const LONG_MS: i32 = 60_000;

/// An episode ends early with this many late requests, or possible states.
const MAX_LATE: usize = 4;
const MAX_STATES: usize = 24;

/// The episodes that a driver keeps for later reads and the final checks.
const KEPT: usize = 8;

#[derive(Debug)]
struct Episode {
    envelope: Envelope,
    belief: Belief,
    script: Script,
    began: Duration,
}

/// One sequential client. Its functions return `None` once the seed has failed.
#[derive(Debug)]
pub(crate) struct Driver {
    index: u64,
    router: Router,
    /// For a fetch that waits while the next request is handled.
    reader: Option<Router>,
    shared: Shared,
    plan: Plan,
    /// The brokers' settings.
    config: Config,
    finish: Signal,
    /// When the current wait began, or when it first saw `finish`.
    waits_since: Option<Duration>,
}

impl Driver {
    pub(crate) fn new(
        client: Client,
        index: u64,
        shared: Shared,
        plan: Plan,
        finish: Signal,
    ) -> Self {
        let config = plan.broker_config();
        Self {
            index,
            reader: Some(Router::new(client.sibling(), &config)),
            router: Router::new(client, &config),
            shared,
            plan,
            config,
            finish,
            waits_since: None,
        }
    }

    pub(crate) async fn run(mut self) -> Option<()> {
        // A partition lets an id that may be older than its topic begin with any sequence number.
        let mut idempotent_id = self.new_producer_id().await?;
        let topic_id = self.create_topic().await?;
        let deletes_records = draw::percent(20);
        let mut kept = Vec::new();
        for number in 0.. {
            let mut episode = self.begin(number, topic_id, idempotent_id);
            self.play(&mut episode, &mut kept).await?;
            self.close(&mut episode).await?;
            if deletes_records && draw::percent(50) {
                self.delete_records(&mut episode).await?;
            }
            if kept.len() == KEPT {
                kept.remove(draw::below(KEPT as u64) as usize);
            }
            kept.push(episode);
            if self.finish.is_told() {
                break;
            }
            idempotent_id = self.new_producer_id().await?;
        }
        self.check_logs(&mut kept).await?;
        for episode in &mut kept {
            self.check_group(episode).await?;
        }
        Some(())
    }

    async fn new_producer_id(&mut self) -> Option<i64> {
        loop {
            self.router.client.ask_another();
            if let Ok(Some((id, _))) = self.router.client.init_producer_id().await {
                return Some(id);
            }
            self.wait("a producer id").await?;
        }
    }

    async fn create_topic(&mut self) -> Option<Uuid> {
        let id = loop {
            let client = &mut self.router.client;
            if let Ok(Some(topic)) = client.describe(&TOPIC).await {
                break topic.id;
            }
            _ = (client.create(&TOPIC, PARTITIONS as i32, self.plan.replication_factor)).await;
            self.wait("the topic").await?;
        };
        if self.index == 0 && self.plan.has(Feature::Tiered) {
            // This enables tiering on a topic that the other drivers are using.
            for (key, value) in tiered::CONFIGS {
                (self
                    .router
                    .client
                    .set_config(ResourceType::Topic, &TOPIC, key, value))
                .await;
            }
        }
        Some(id)
    }

    fn begin(&self, number: u64, topic_id: Uuid, idempotent_id: i64) -> Episode {
        let config = &self.config;
        let min_session_ms = config.group_min_session_timeout_ms;
        let protocols = [
            (
                Protocol::Classic,
                draw::pick(&[min_session_ms, 3 * min_session_ms, LONG_MS]),
            ),
            (
                Protocol::Consumer,
                config.consumer_groups.session_timeout_ms as i32,
            ),
            (
                Protocol::Streams,
                config.streams_groups.session_timeout_ms as i32,
            ),
        ];
        // A classic join waits for this delay, and so would the end of the seed.
        let is_join_slow = config.group_initial_rebalance_delay_ms > 1_000;
        let (protocol, session_ms) = draw::pick(&protocols[usize::from(is_join_slow)..]);
        let mut common = self.shared.lock();
        let acked = common.acked;
        common.floors.insert(self.index, acked);
        Episode {
            envelope: Envelope {
                name: format!("{TOPIC}.{}.{number}", self.index).into(),
                facts: Facts {
                    is_v2: draw::percent(50),
                    protocol,
                    idempotent_id,
                    base_timestamp: clock::wall_ms(),
                    may_time_out: false,
                    may_expire: false,
                    has_reloaded: false,
                    starts: common.starts,
                },
                topic_id,
                producer_id: -1,
                timeout_ms: draw::pick(&[100, 300, 800, LONG_MS, LONG_MS]),
                session_ms,
                record_bytes: self.plan.record_bytes,
            },
            belief: Belief::new(),
            script: Script::new(),
            began: clock::mono(),
        }
    }

    async fn play(&mut self, episode: &mut Episode, kept: &mut [Episode]) -> Option<()> {
        for _ in 0..draw::within(10..80) {
            let Belief { states, late } = &episode.belief;
            if self.finish.is_told() || late.len() >= MAX_LATE || states.len() >= MAX_STATES {
                break;
            }
            clock::sleep(Duration::from_millis(draw::skewed(
                self.plan.pause_ms.end / 6,
            )))
            .await;
            if !kept.is_empty() && draw::percent(10) {
                let old = &mut kept[draw::below(kept.len() as u64) as usize];
                let request = old
                    .script
                    .look_back(&old.belief.states[0], &old.envelope.facts);
                self.call(old, &request).await?;
                continue;
            }
            let mut draw = || episode.script.next(&states[0], &episode.envelope.facts);
            let request = draw();
            if !matches!(request, Request::Fetch(..)) {
                self.call(episode, &request).await?;
                continue;
            }
            // What a fetch returns stays true, so it can be judged after the request that it has overlapped.
            let (next, envelope) = (draw(), episode.envelope.clone());
            let mut reader = self.reader.take()?;
            let (read, called) = tokio::join!(biased; reader.attempt(&envelope, &request), self.call(episode, &next));
            self.reader = Some(reader);
            called?;
            if let Attempt::Definite(reply) = read {
                self.judge(episode, &request, &reply, &[])?;
            }
        }
        Some(())
    }

    /// Leaves nothing open that a short timeout does not end.
    async fn close(&mut self, episode: &mut Episode) -> Option<()> {
        if let Some(member) = episode.belief.states[0].classic.unsynced.clone() {
            // Heartbeats do not keep a member that never syncs (KAFKA-12890).
            let heartbeat = Request::Heartbeat(member.clone());
            while self.call(episode, &heartbeat).await? == Reply::Done
                && (episode.belief.states.iter()).all(|it| {
                    it.classic.unsynced.as_ref() == Some(&member) && !it.classic.is_unknown
                })
            {
                self.wait("the removal of a member that never syncs")
                    .await?;
            }
        }
        if episode.envelope.timeout_ms == LONG_MS {
            self.call(episode, &Request::Init(None)).await?;
        }
        Some(())
    }

    async fn delete_records(&mut self, episode: &mut Episode) -> Option<()> {
        let partition = draw::below(PARTITIONS as u64) as usize;
        let mut below = BEYOND_END;
        if draw::percent(90) {
            let mut common = self.shared.lock();
            let floor = common.floors.values().map(|it| it[partition]).min()?;
            below = floor - draw::skewed(floor as u64) as i64;
            common.starts[partition] = common.starts[partition].max(below);
            self.router.client.world.on_delete_records(&TOPIC, below);
        }
        (self
            .call(episode, &Request::DeleteRecords(partition, below))
            .await)
            .map(drop)
    }

    /// Reads each partition to its end with `read_committed`, which it reaches only if all transactions there have ended.
    async fn check_logs(&mut self, kept: &mut [Episode]) -> Option<()> {
        let (last, others) = kept.split_last_mut()?;
        for partition in 0..PARTITIONS {
            let latest = Request::List(partition, LATEST, Isolation::Uncommitted);
            let Reply::Found(end, _) = self.call(last, &latest).await? else {
                return None;
            };
            let mut from = 0;
            while from < end {
                from = from.max(self.shared.lock().starts[partition]);
                let fetch = Request::Fetch(partition, from, Isolation::Committed);
                let reply = self.call(last, &fetch).await?;
                for episode in others.iter_mut() {
                    self.judge(episode, &fetch, &reply, &[])?;
                }
                match reply {
                    Reply::Records(records) if records.end > from => from = records.end,
                    _ => {
                        self.wait(&format!("the end of a transaction in {fetch:?}"))
                            .await?
                    }
                }
            }
            self.waits_since = None;
        }
        Some(())
    }

    /// Checks a group's offsets once they are stable, and that its silent members are removed, unless that would take long.
    async fn check_group(&mut self, episode: &mut Episode) -> Option<()> {
        let name = episode.envelope.name.clone();
        for partition in 0..PARTITIONS {
            let fetch = Request::FetchOffset(partition, true);
            while let Reply::Rejected(_) = self.call(episode, &fetch).await? {
                self.wait(&format!("a stable offset of {name}")).await?;
            }
        }
        let session = Duration::from_millis(episode.envelope.session_ms as u64);
        // A new coordinator starts each session again, so even an old episode may need a whole one.
        let is_due = session.as_secs() < 1
            || session.as_secs() <= 2 && clock::mono() > episode.began + 2 * session;
        let is_occupied = Reply::Rejected(ErrorCode::NonEmptyGroup);
        while is_due && self.call(episode, &Request::DeleteGroup).await? == is_occupied {
            self.wait(&format!("the expiry of the members of {name}"))
                .await?;
        }
        self.waits_since = None;
        Some(())
    }

    /// Sends a request until its response is definite, and judges that.
    async fn call(&mut self, episode: &mut Episode, request: &Request) -> Option<Reply> {
        // In version 2, a write first adds its place to the transaction, even if it then fails.
        let mut attempts =
            Vec::from_iter(request.addition().filter(|_| episode.envelope.facts.is_v2));
        let (mut is_repeated, mut is_unanswered) = (false, false);
        let reply = loop {
            let attempt = self.router.attempt(&episode.envelope, request).await;
            if !request.is_read() && !matches!(attempt, Attempt::NotSent | Attempt::Definite(_)) {
                add_new(&mut attempts, vec![request.clone()]);
                is_repeated = true;
                is_unanswered |= matches!(attempt, Attempt::Unanswered);
            }
            if let Attempt::Definite(reply) = attempt {
                let is_unverified = request.addition().is_some()
                    && matches!(reply, Reply::Rejected(code) if NOT_IN_TRANSACTION.contains(&code));
                let mut likely = Vec::new();
                if is_unverified {
                    let facts = self.widen(episode, &attempts);
                    likely = episode.belief.after(&facts, request, &reply);
                }
                let is_excused = request.addition().is_some()
                    && Exclusion::UnverifiedWrite.applies_if(is_unverified && likely.is_empty());
                if !is_unverified {
                    self.judge(episode, request, &reply, &attempts)?;
                    break reply;
                }
                if !is_excused {
                    // A deposed coordinator may have caused the rejection, so it rules no state out.
                    add_new(&mut likely, std::mem::take(&mut episode.belief.states));
                    episode.belief.states = likely;
                    break reply;
                }
            }
            let name = &episode.envelope.name;
            self.wait(&format!("a right response to {request:?} of {name}"))
                .await?;
        };
        // An attempt that was answered can take effect only from an uncommitted record. A later committed write rules that out.
        let has_written = !matches!(
            reply,
            Reply::Rejected(_) | Reply::Named(_) | Reply::Assigned(..)
        );
        if is_unanswered || is_repeated && !has_written {
            add_new(&mut episode.belief.late, attempts);
        }
        self.router.client.world.got_on();
        Some(reply)
    }

    /// Adds the states that the episode may have reached by now.
    fn widen(&self, episode: &mut Episode, attempts: &[Request]) -> Facts {
        let last_load = self.router.last_load(&episode.envelope.name);
        let Envelope {
            facts,
            timeout_ms,
            session_ms,
            ..
        } = &mut episode.envelope;
        let age_ms = (clock::mono() - episode.began).as_millis() as i64 + 1;
        // A transaction's start is stored as a time of the wall clock.
        let skew_ms = self.router.client.world.max_skew_ms();
        facts.may_time_out = age_ms + 2 * skew_ms >= i64::from(*timeout_ms);
        facts.may_expire = age_ms >= i64::from(*session_ms);
        facts.has_reloaded = last_load >= Some(episode.began);
        facts.starts = self.shared.lock().starts;
        episode.belief.widen(facts, attempts);
        *facts
    }

    fn judge(
        &self,
        episode: &mut Episode,
        request: &Request,
        reply: &Reply,
        attempts: &[Request],
    ) -> Option<()> {
        let was_ongoing = episode.belief.states[0].transaction.phase == Phase::Ongoing;
        let facts = self.widen(episode, attempts);
        if request.property() == "spec-group" {
            let states = &episode.belief.states;
            Exclusion::UnknownGeneration.applies_if(states.iter().any(|it| it.classic.is_unknown));
        }
        let next = episode.belief.after(&facts, request, reply);
        if next.is_empty() {
            let (name, Belief { states, late }) = (&episode.envelope.name, &episode.belief);
            let what = format!(
                "{name}: {request:?} gets {reply:?}, which none of {} states allows; late={late:?} {facts:?} {:?}",
                states.len(),
                states[0]
            );
            self.router.client.world.violate(request.property(), what);
            return None;
        }
        episode.belief.states = next;
        let mut common = self.shared.lock();
        match (request, reply) {
            (Request::Init(_), Reply::Producer(id, _)) => episode.envelope.producer_id = *id,
            (Request::End(_, true), Reply::Done | Reply::Producer(..)) => {
                common.transactions += u64::from(was_ongoing);
            }
            (&Request::Produce(partition, _), &Reply::Offset(offset)) => {
                common.acked[partition] = common.acked[partition].max(offset);
            }
            _ => {}
        }
        Some(())
    }

    /// Backs off, and fails the seed if the driver has been stalled in a healthy cluster.
    async fn wait(&mut self, awaited: &str) -> Option<()> {
        clock::sleep(draw::ms(5..60)).await;
        if self.finish.is_told()
            && clock::mono() > *self.waits_since.get_or_insert_with(clock::mono) + STALL
        {
            let Client { world, name, .. } = &self.router.client;
            world.violate("spec-ends", format!("{name} still waits for {awaited}"));
            return None;
        }
        Some(())
    }
}
