//! This node's voter of the metadata quorum: its journal, its time and its channels. It decides nothing.

#[cfg(simulated)]
pub(crate) mod audit;
mod foreign;
pub(crate) mod former;
mod journal;
mod members;
pub(crate) mod older_cluster;
mod preflight;
mod recover;
#[cfg(all(test, simulated))]
mod tests;

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_core::wire::Uuid;
use highwater_core::{BrokerId, MetaEvent, QuorumMember, Sign};
use highwater_raft::{Effect, Event as RaftEvent, RaftConfig, RaftPeer, Saved, Start};
use tokio::sync::mpsc;

use crate::io::{clock, task};
use crate::peers::{Addresses, ClusterId, FrameEvent, FrameLines};
use crate::runtime::Sender;
use crate::runtime::time::{mono, until};
use crate::telemetry::counts::Counts;
use crate::telemetry::events::{NodeEvent, report};
use foreign::ForeignNodes;
pub use journal::journals_agree;
use journal::{Journal, Store, Stored};
use members::MemberLog;
pub(crate) use members::voter_directory;
pub use preflight::preflight;
pub use recover::{Recovered, Recovery, RecoveryKind, recover};

/// What the voter reports.
#[derive(Debug)]
pub(crate) enum Event {
    Meta(MetaEvent),
    /// The node has applied all that the quorum's leader had committed after the node's start.
    CaughtUp,
    /// Connections to this broker are refused.
    ListenerLost(BrokerId),
    Found(Sign),
    /// The node cannot go on.
    Fatal(String),
}

/// A voter that has not begun to run.
#[derive(Debug)]
pub(crate) struct Quorum {
    journal: Journal,
    saved: Saved,
    config: RaftConfig,
    cluster_id: ClusterId,
    members: MemberLog,
    /// Stores that are written together at most.
    batch: usize,
}

/// Where a voter's inputs come from and where its outputs go.
#[derive(Debug)]
pub(crate) struct Channels {
    /// What this node's controller decides, and whether it should.
    pub(crate) core: mpsc::UnboundedReceiver<RaftEvent>,
    /// News of other voters.
    pub(crate) frames: mpsc::Receiver<FrameEvent>,
    /// The ways to other voters.
    pub(crate) lines: FrameLines,
    /// Gets the addresses of the members.
    pub(crate) addresses: Addresses,
    /// News for the shard; the first is the image that the journal holds.
    pub(crate) events: Sender<Event>,
    /// Where the voter publishes whether the quorum works.
    pub(crate) counts: Arc<Counts>,
}

/// A voter that runs.
#[derive(Debug)]
pub(crate) struct Running {
    voter: task::Handle,
    writer: task::Handle,
}

impl Running {
    /// Stops it: what is on its way to the disk may get there or not.
    pub(crate) fn abort(&self) {
        self.voter.abort();
        self.writer.abort();
    }
}

impl Quorum {
    /// Opens the journal below `data`, creating it if need be.
    ///
    /// # Errors
    /// If the journal cannot be read, or is damaged and nobody else has what it held; the text names the file.
    pub(crate) async fn open(data: &Path, config: RaftConfig, batch: usize) -> io::Result<Self> {
        let (journal, saved) = Journal::open(data, !config.is_standalone()).await?;
        let cluster_id = ClusterId::load(&data.join(journal::FOLDER), saved.cluster_id()).await;
        // A node that knows its cluster must not help to found another.
        let has_forgotten = cluster_id.get() != Uuid::ZERO && !saved.has_commands();
        let saved = if has_forgotten { saved.second() } else { saved };
        Ok(Self {
            members: MemberLog::new(data, &config, cluster_id.get() != Uuid::ZERO),
            cluster_id,
            journal,
            saved,
            config,
            batch,
        })
    }

    pub(crate) fn cluster_id(&self) -> ClusterId {
        self.cluster_id.clone()
    }

    /// Returns true if this node would found a cluster by itself.
    pub(crate) fn would_found(&self) -> bool {
        self.config.is_standalone() && self.saved.is_empty()
    }

    /// Keeps this node from founding a cluster, alone or with others.
    ///
    /// # Errors
    /// If it has no cluster, and knows no other controller.
    pub(crate) fn forbid_founding(&mut self) -> io::Result<()> {
        if self.would_found() {
            return Err(io::Error::other(
                "the data directory has no cluster, and cluster.founding.enable=false forbids founding one: check log.dirs, and that \
                 its volume is mounted",
            ));
        }
        if !self.saved.has_commands() {
            tracing::warn!(
                event = "founding_forbidden",
                "the data directory has no cluster, so this node waits for one; if no other node has one, check that the volumes are mounted"
            );
            self.saved = std::mem::take(&mut self.saved).second();
        }
        Ok(())
    }

    /// Runs the voter until the shard proposes no more, or until it fails: then the shard is told.
    pub(crate) fn start(self, channels: Channels) -> Running {
        let (stores_in, stores) = mpsc::unbounded_channel();
        let (answers_in, answers) = mpsc::unbounded_channel();
        let writer = task::spawn(self.journal.run(self.batch, stores, answers_in));
        let (config, saved, cluster_id, members) =
            (self.config, self.saved, self.cluster_id, self.members);
        let voter = task::spawn_pinned("quorum", move || async move {
            let mut out = Vec::new();
            let peer = RaftPeer::start(
                config,
                saved,
                Start {
                    mono: mono(),
                    wall_ms: clock::wall_ms(),
                },
                &mut out,
            );
            let voter = Voter {
                peer,
                out,
                channels,
                stores: stores_in,
                answers,
                cluster_id,
                members,
                has_lost_quorum: false,
                has_caught_up: false,
                untrusted: None,
            };
            voter.run().await;
        });
        Running { voter, writer }
    }
}

struct Voter {
    peer: RaftPeer,
    out: Vec<Effect>,
    channels: Channels,
    stores: mpsc::UnboundedSender<Store>,
    answers: mpsc::UnboundedReceiver<Stored>,
    cluster_id: ClusterId,
    members: MemberLog,
    /// The loss of the quorum was logged, and its return was not.
    has_lost_quorum: bool,
    has_caught_up: bool,
    /// The latest membership, while its addresses may not be used.
    untrusted: Option<Arc<[QuorumMember]>>,
}

impl Voter {
    async fn run(mut self) {
        if let Some((last_term, last_index)) =
            self.peer.last_entry().filter(|_| !self.peer.has_quorum())
        {
            tracing::info!(
                event = "metadata_log_opened",
                last_term,
                last_index,
                "opened the metadata log"
            );
        }
        let mut foreign = ForeignNodes::default();
        loop {
            self.carry_out();
            self.publish_state();
            let input = tokio::select! {
                biased;
                () = until(self.peer.deadline()) => {
                    self.peer.step(mono(), RaftEvent::TimersDue, &mut self.out);
                    continue;
                }
                Some((ticket, stored)) = self.answers.recv() => RaftEvent::Stored(ticket, stored),
                Some(event) = self.channels.frames.recv() => match event {
                    FrameEvent::Arrived(from, frame) => RaftEvent::Frame(from, frame),
                    FrameEvent::Lost(peer) => RaftEvent::Lost(peer),
                    FrameEvent::Refused(peer) => {
                        let _ = self.channels.events.send(Event::ListenerLost(peer));
                        RaftEvent::Refused(peer)
                    }
                    FrameEvent::Foreign(peer) => {
                        if let Some(finding) = foreign.on_rejected(peer) {
                            let _ = self.channels.events.send(Event::Found(finding));
                        }
                        continue;
                    }
                },
                finding = foreign.expiry() => {
                    let _ = self.channels.events.send(Event::Found(finding));
                    continue;
                }
                input = self.channels.core.recv() => match input {
                    Some(input) => input,
                    None => return,
                },
            };
            #[cfg(simulated)]
            audit::on_event(&input);
            self.peer.step(mono(), input, &mut self.out);
        }
    }

    fn publish_state(&mut self) {
        let image = self.peer.image();
        if let Some(id) = image.cluster_id {
            self.cluster_id.set(id);
        }
        let is_trusted = |members: &mut Arc<_>| self.peer.trusts_addresses(members);
        if let Some(members) = self.untrusted.take_if(is_trusted) {
            self.channels.addresses.set_members(&members);
        }
        if !self.has_caught_up && self.peer.has_caught_up() {
            self.has_caught_up = true;
            let _ = self.channels.events.send(Event::CaughtUp);
        }
        let has_quorum = self.peer.has_quorum();
        if has_quorum && self.channels.counts.open.load(Ordering::Relaxed) {
            self.members.publish(&image);
        }
        let had_quorum = self
            .channels
            .counts
            .has_quorum
            .swap(has_quorum, Ordering::Relaxed);
        if had_quorum && !has_quorum {
            self.has_lost_quorum = true;
            tracing::warn!(
                event = "quorum_lost",
                "lost the controller quorum: no leader or no majority of voters responds; see docs/troubleshooting.md#no-active-controller"
            );
        } else if has_quorum && std::mem::take(&mut self.has_lost_quorum) {
            tracing::info!(
                event = "quorum_restored",
                "the controller quorum is available again"
            );
        }
    }

    fn carry_out(&mut self) {
        // Whoever no longer listens has stopped, and so will this node.
        for output in self.out.drain(..) {
            #[cfg(simulated)]
            audit::on_effect(&output);
            match output {
                Effect::Store(ticket, bytes) => {
                    let _ = self.stores.send(Store::Append(ticket, bytes));
                }
                Effect::Rewrite(ticket, bytes) => {
                    report(NodeEvent::MetadataSnapshotStarted { bytes: bytes.len() });
                    let _ = self.stores.send(Store::Replace(ticket, bytes));
                }
                Effect::Send(to, frame) => {
                    self.channels.lines.send(to, frame);
                }
                Effect::SendTo(to, address, frame) => {
                    self.channels.lines.send_to(to, &address, frame)
                }
                Effect::JoinRefused(why) => members::log_refusal(why),
                Effect::Meta(event) => {
                    if let MetaEvent::Members(members) = &event {
                        self.untrusted = Some(Arc::clone(members));
                        self.members.update(members);
                    }
                    let is_trusted = |members: &mut Arc<_>| self.peer.trusts_addresses(members);
                    if let Some(members) = self.untrusted.take_if(is_trusted) {
                        self.channels.addresses.set_members(&members);
                    }
                    if let MetaEvent::WentBack(nodes) = &event
                        && !nodes.is_empty()
                    {
                        let nodes = Vec::from_iter(nodes.iter().map(|id| id.0));
                        tracing::error!(
                            event = "nodes_went_back",
                            ?nodes,
                            "the metadata of these nodes went back in time; see docs/disaster-recovery.md#a-node-ran-on-an-old-copy"
                        );
                    }
                    if let MetaEvent::Role(role) = &event {
                        tracing::info!(
                            event = "quorum_role_changed",
                            ?role,
                            "controller quorum role changed"
                        );
                    }
                    let _ = self.channels.events.send(Event::Meta(event));
                }
                Effect::Newcomer(news) => report(NodeEvent::Voter(&news)),
                Effect::Dropped(from, why) => {
                    tracing::warn!(event = "raft_message_dropped", %from, %why, "dropped a Raft message from another voter");
                }
                Effect::Failed(why) => {
                    let _ = self.channels.events.send(Event::Fatal(why));
                }
            }
        }
    }
}
