//! The loop that drives the core. It turns the events of the other parts into inputs, and carries out the outputs. It decides nothing.

mod backlog;
mod events;
mod notices;
mod outputs;
mod requests;
mod sharing;
#[cfg(all(test, simulated))]
mod tests;
mod turns;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use highwater_core::invariant::watch::Watch;
use highwater_core::{ConnId, Event as CoreEvent, Node, Now, Outbox, Sign, Wall};
use tokio::sync::{mpsc, oneshot};

use crate::config::descriptors::Descriptors;
use crate::config::settings::Settings;
use crate::io::clock;
use crate::network::connection_limits::ConnectionLimits;
use crate::network::response_budget::ResponseBudget;
use crate::network::security::Policy;
use crate::network::validation::Validator;
use crate::peers::Peers;
use crate::quorum::former::Check;
use crate::runtime::Sender;
use crate::runtime::time::{Alarm, mono};
use crate::storage::Storage;
use crate::storage::bookmark::Bookmark;
use crate::storage::incarnations::Incarnations;
#[cfg(simulated)]
use crate::telemetry::audit;
use crate::telemetry::counts::Counts;
use crate::tiering::Remote;
use backlog::Backlog;
pub(crate) use events::Event;
use notices::RecentNotices;
use requests::Connection;
use turns::TurnBudget;

/// One shard and what it drives.
#[derive(Debug)]
pub(crate) struct Shard {
    node: Node,
    outbox: Outbox,
    inbox: mpsc::UnboundedReceiver<Event>,
    storage: Storage,
    peers: Peers,
    /// The voter of the metadata quorum.
    quorum: mpsc::UnboundedSender<highwater_raft::Event>,
    connections: BTreeMap<ConnId, Connection>,
    unsent: ResponseBudget,
    topics: Validator,
    backlog: Backlog,
    budget: TurnBudget,
    /// The events to take before timers fire again. They may include a heartbeat whose session would otherwise expire.
    events_before_timers: usize,
    /// Told once, when clients may be let in.
    serving: Option<oneshot::Sender<()>>,
    is_opening_logs: bool,
    /// Whether the controller has taken the broker in.
    registered: Arc<AtomicBool>,
    stopping: bool,
    /// Inputs handled before outputs are carried out: what came together is written and synced together.
    turn_inputs: usize,
    /// If the node is to be checked after each turn.
    checks: Option<Watch>,
    own: Own,
    counts: Arc<Counts>,
    policy: Arc<Policy>,
    /// The dynamic broker configs that were applied last.
    dynamic: BTreeMap<String, String>,
    notices: RecentNotices,
}

/// What is the node's own, and not the core's: some of it can be changed while it runs.
#[derive(Debug)]
pub(crate) struct Own {
    /// As they were at the start.
    pub(crate) settings: Settings,
    /// Who may connect.
    pub(crate) guests: ConnectionLimits,
    /// What it may have open.
    pub(crate) descriptors: Descriptors,
    pub(crate) remote: Remote,
    pub(crate) incarnations: Incarnations,
    pub(crate) bookmark: Bookmark,
    pub(crate) events: Sender<CoreEvent>,
}

impl Shard {
    pub(crate) fn new(
        node: Node,
        inbox: mpsc::UnboundedReceiver<Event>,
        storage: Storage,
        peers: Peers,
        quorum: mpsc::UnboundedSender<highwater_raft::Event>,
        serving: oneshot::Sender<()>,
        own: Own,
    ) -> Self {
        let settings = &own.settings;
        Self {
            node,
            outbox: Outbox::new(),
            inbox,
            storage,
            peers,
            quorum,
            connections: BTreeMap::new(),
            unsent: ResponseBudget::new(settings.in_flight_bytes, own.descriptors.answers),
            topics: Validator::new().validating(&settings.config),
            backlog: Backlog::default(),
            budget: TurnBudget::default(),
            events_before_timers: 0,
            serving: Some(serving),
            is_opening_logs: settings.config.is_broker,
            registered: Arc::default(),
            stopping: false,
            turn_inputs: settings.turn_inputs,
            checks: settings.deep_checks.then(Watch::default),
            policy: Policy::new(settings),
            own,
            counts: Arc::new(Counts::new()),
            dynamic: BTreeMap::new(),
            notices: RecentNotices::default(),
        }
    }

    /// Returns the counters behind the metrics.
    pub(crate) fn counts(&self) -> Arc<Counts> {
        Arc::clone(&self.counts)
    }

    pub(crate) fn policy(&self) -> Arc<Policy> {
        Arc::clone(&self.policy)
    }

    /// Whether the controller has taken the broker in, now and later.
    pub(crate) fn registered(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.registered)
    }

    /// The room that answers take.
    pub(crate) fn unsent(&self) -> ResponseBudget {
        self.unsent.clone()
    }

    /// What topics demand of batches, now and later.
    pub(crate) fn topics(&self) -> Validator {
        self.topics.clone()
    }

    /// Runs until an orderly stop is complete; the epoch of the broker that stopped, if it lacks nothing.
    ///
    /// # Errors
    /// Why the node cannot go on.
    pub(crate) async fn run(mut self) -> Result<Option<i64>, String> {
        let (mut alarm, mut has_metadata) = (Alarm::default(), false);
        loop {
            let idle = self.storage.checkpoints_idle();
            let event = tokio::select! {
                biased;
                event = self.inbox.recv() => event,
                () = alarm.by(self.node.deadline()) => None,
                () = idle.notified(), if self.stopping => None,
                () = std::future::ready(()), if self.backlog.is_ready(|| self.unsent.has_room()) => None,
                () = self.unsent.room(), if !self.backlog.is_empty() => None,
            };
            self.take_turn(event).await?;
            self.own.bookmark.follow_writes(self.node.image());
            let me = self.own.settings.config.broker;
            (self.own.bookmark).follow_replicas(&self.node, me, &self.storage);
            if let Some(checks) = &mut self.checks
                && let Err(what) = checks.check_in_turns(&self.node)
            {
                panic!("{what}");
            }
            if let Some(witness) = self.own.settings.witness {
                witness(&self.node);
            }
            // Told once: what asks every partition must not be asked in every turn.
            if self.serving.is_some()
                && self.node.is_serving()
                && let Some(serving) = self.serving.take()
            {
                let cluster = self.node.image().public_cluster_id().unwrap_or_default();
                tracing::info!(
                    event = "node_ready",
                    cluster = cluster.as_str(),
                    "accepting client connections"
                );
                let _ = serving.send(());
            }
            if !has_metadata && self.node.has_caught_up() && self.node.image().cluster_id.is_some()
            {
                has_metadata = true;
                self.check_former_metadata().await;
            }
            if self.is_opening_logs && self.serving.is_none() && self.node.has_opened_logs() {
                self.is_opening_logs = false;
                tracing::info!(event = "logs_opened", "finished opening the logs");
                self.check_bookmarks();
                (self.own.remote).watch_inventory(self.node.image(), &self.own.settings.config);
            }
            if self.stopping && self.node.is_stopped() && self.storage.is_idle() {
                return Ok(self.node.stopped_epoch());
            }
        }
    }

    /// After a recovery the core waits for the result, because its next heartbeat can lead to an election, and so to retention.
    async fn check_former_metadata(&mut self) {
        let mut check = Check::new(&self.own.settings, self.node.image(), &self.own.bookmark);
        if self.node.image().has_recovery_point() && check.run().await.unwrap_or(true) {
            self.handle(CoreEvent::Found(Sign::LaterMetadata(true)));
        }
        check.watch(self.own.events.clone());
    }

    /// Compares the data directory with the metadata, once all logs are open.
    fn check_bookmarks(&mut self) {
        let former = self.own.bookmark.check(&self.node, self.own.events.clone());
        self.storage.quarantine_strays(former);
        if self.own.bookmark.is_lacking {
            tracing::error!(
                event = "metadata_older_than_logs",
                "this node's logs are newer than the cluster's metadata; see docs/disaster-recovery.md#only-the-metadata-went-back"
            );
            self.handle(CoreEvent::Found(Sign::NewerLogs));
        }
    }

    fn handle(&mut self, input: CoreEvent) {
        self.handle_at(now(), input);
    }

    fn handle_at(&mut self, now: Now, input: CoreEvent) {
        if let Some(checks) = &mut self.checks {
            checks.on_event(&input);
        }
        #[cfg(simulated)]
        let earlier = self.outbox.len();
        #[cfg(simulated)]
        audit::report(audit::Step::Event(&self.node, &input));
        self.node.step(now, input, &mut self.outbox);
        #[cfg(simulated)]
        audit::report(audit::Step::Effects(&self.node, &self.outbox[earlier..]));
    }
}

fn now() -> Now {
    Now {
        mono: mono(),
        wall: Wall(clock::wall_ms()),
    }
}
