//! A consumer group of KIP-848 . Its members join, leave, die, freeze and revoke slowly, and some use the classic
//! protocol, so that the group migrates in both directions. They read what they own, and commit after they have processed it.
//!
//! A Streams group (KIP-1071) has the same members and checks.

mod classic;
mod member;
mod ownership;
mod reading;
mod streams;

use std::time::Duration;

use highwater_core::Config;
use highwater_core::wire::Str;
use highwater_io_sim::clock;

pub(crate) use ownership::Ownership;
use reading::Reading;
use streams::StreamsPlan;

use super::Signal;
use super::groups::{Book, reached};
use crate::audit::Holder;
use crate::client::Client;
use crate::client::groups::Membership;
use crate::library::draw;

const BACKOFF: Duration = Duration::from_millis(100);

/// How long the group may take to converge once the faults are over. It allows for a request timeout and several session timeouts.
const CONVERGENCE: Duration = Duration::from_secs(120);

/// What a seed draws for this workload.
#[derive(Clone, Debug)]
pub(crate) struct ConsumerProtocolPlan {
    /// The members that run at one time.
    pub(crate) slots: u64,
    session_ms: u32,
    heartbeat_ms: u32,
    life_ms: u64,
    classic_percent: u64,
    static_percent: u64,
    /// Set if the group is a Streams group.
    streams: Option<StreamsPlan>,
}

impl ConsumerProtocolPlan {
    pub(crate) fn draw() -> Self {
        Self {
            slots: draw::within(2..4),
            session_ms: draw::pick(&[1_000, 2_000]),
            heartbeat_ms: draw::pick(&[100, 300]),
            life_ms: draw::pick(&[1_000, 4_000]),
            classic_percent: draw::pick(&[0, 0, 30, 70]),
            static_percent: draw::pick(&[0, 50]),
            streams: None,
        }
    }

    pub(crate) fn draw_streams() -> Self {
        Self {
            classic_percent: 0,
            streams: Some(StreamsPlan::draw()),
            ..Self::draw()
        }
    }

    pub(crate) fn configure(&self, config: &mut Config) {
        if let Some(streams) = self.streams {
            let settings = &mut config.streams_groups;
            settings.session_timeout_ms = self.session_ms;
            settings.heartbeat_interval_ms = self.heartbeat_ms;
            settings.num_standby_replicas = streams.standby_replicas;
            settings.initial_rebalance_delay_ms = streams.initial_delay_ms;
        } else {
            config.consumer_groups.session_timeout_ms = self.session_ms;
            config.consumer_groups.heartbeat_interval_ms = self.heartbeat_ms;
        }
    }
}

/// What all clients of the workload share.
#[derive(Clone, Debug)]
pub(crate) struct Shared {
    pub(crate) plan: ConsumerProtocolPlan,
    pub(crate) ownership: Ownership,
    pub(crate) book: Book,
    /// `group.min.session.timeout.ms`, which classic members must respect.
    pub(crate) min_session_ms: i32,
    /// The faults are over, so members neither end nor misbehave.
    pub(crate) calm: Signal,
    /// The group has converged.
    pub(crate) done: Signal,
}

/// One process in a slot.
struct Process<'a> {
    shared: &'a Shared,
    slot: u64,
    holder: Holder,
    client: Client,
    me: Membership,
    reading: Reading,
    /// The process is to shut down.
    stop: &'a Signal,
    has_coordinator: bool,
}

impl Process<'_> {
    async fn find_coordinator(&mut self) {
        while !self.has_coordinator {
            self.has_coordinator = self.client.know_topic().await.is_ok()
                && matches!(
                    self.client.find_coordinator(&self.me.group).await,
                    Ok(Ok(()))
                );
            clock::sleep(draw::ms(1..100)).await;
        }
    }

    fn misbehaves(&self, percent: u64) -> bool {
        !self.shared.calm.is_told() && draw::percent(percent)
    }

    /// Waits until the next heartbeat is due. Sometimes the process freezes instead, and wakes up as a zombie.
    async fn pause(&self, interval_ms: u64) {
        let session_ms = u64::from(self.shared.plan.session_ms);
        let max_ms = if self.misbehaves(3) {
            2 * session_ms
        } else {
            interval_ms
        };
        clock::sleep(draw::ms(max_ms / 2..max_ms + 1)).await;
    }
}

/// Runs one process after another in a slot.
pub(crate) async fn run_slot(shared: Shared, slot: u64, client: Client) {
    let plan = &shared.plan;
    let instance = draw::percent(plan.static_percent).then(|| Str::from(format!("slot-{slot}")));

    for incarnation in 0.. {
        clock::sleep(draw::ms(1..plan.life_ms / 2)).await;
        let stop = Signal::default();
        let me = Membership {
            group: shared.book.name.clone(),
            id: format!("member-{slot}-{incarnation}").into(),
            instance: instance.clone(),
            generation: 0,
            session_ms: shared.min_session_ms.max(plan.session_ms as i32),
            rebalance_ms: draw::pick(&[1_000, 3_000]),
        };
        let process = Process {
            shared: &shared,
            slot,
            holder: shared.book.holders.enter(slot, instance.is_some()),
            client: client.sibling(),
            me,
            reading: Reading::new(client.sibling()),
            stop: &stop,
            has_coordinator: false,
        };
        let life = async {
            if draw::percent(plan.classic_percent) {
                classic::run(process).await;
            } else {
                member::run(process).await;
            }
        };
        tokio::select! {
            biased;
            () = shared.done.told() => return,
            () = life => {}
            () = end_of_life(&shared, &stop) => {}
        }
        shared.ownership.holds(slot, None);
    }
}

/// Returns if the process is to be killed, and otherwise asks it to stop.
async fn end_of_life(shared: &Shared, stop: &Signal) {
    clock::sleep(draw::ms(shared.plan.life_ms / 4..shared.plan.life_ms * 2)).await;
    if !shared.calm.is_told() {
        if draw::percent(30) {
            return;
        }
        stop.tell();
    }
    std::future::pending().await
}

/// Checks that the group converges once `drain` is told, and then commits the end of each partition.
pub(crate) async fn supervise(shared: Shared, mut client: Client, drain: Signal) {
    drain.told().await;
    let (book, deadline) = (&shared.book, clock::mono() + CONVERGENCE);
    let count = book.topic.partition_count();
    while let Err(what) = shared.ownership.check_converged(shared.plan.slots, count) {
        if clock::mono() > deadline {
            return client.world.violate("group-converges", what);
        }
        client.world.got_on();
        clock::sleep(BACKOFF).await;
    }
    loop {
        _ = client.find_coordinator(&book.name).await;
        if let Ok(Ok(offsets)) = book
            .fetch_offsets(&mut client, &Vec::from_iter(0..count))
            .await
            && reached(&mut client, &offsets).await
        {
            return shared.done.tell();
        }
        clock::sleep(BACKOFF).await;
    }
}
