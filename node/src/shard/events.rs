//! Turns the events of the node's parts into inputs of the core.

use highwater_core::{Effect, Event as CoreEvent, Lost, MetaEvent, Notice, Sign};

use super::Shard;
use crate::io::buggify;
use crate::monitoring::Look;
use crate::storage::{Completion, Outcome};
use crate::{network, peers, quorum, tiering};

/// All parts report through one channel, so the shard sees their events in the order in which they happened.
#[derive(Debug)]
pub(crate) enum Event {
    /// From a background task, for the core.
    Core(CoreEvent),
    Network(network::Event),
    Peers(peers::Event),
    Storage(Completion),
    Tiering(tiering::Event),
    Quorum(quorum::Event),
    Look(Look),
    /// Begin a controlled shutdown.
    Stop,
    /// The node cannot go on.
    Fatal(String),
}

impl Shard {
    /// # Errors
    /// Why the node cannot go on.
    pub(super) fn take(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Network(event) => self.on_network(event),
            Event::Peers(peers::Event::Answered(peer, call, answer))
                if !buggify("peer-response-lost") =>
            {
                self.handle(CoreEvent::Answered(peer, call, answer));
            }
            Event::Peers(
                peers::Event::Answered(peer, call, _) | peers::Event::CallLost(peer, call),
            ) => {
                self.handle(CoreEvent::Lost(Lost::Call(peer, call)));
            }
            Event::Storage(completion) => self.on_storage(completion),
            Event::Tiering(tiering::Event::Done(id, result)) => {
                self.handle(CoreEvent::Remote(id, result))
            }
            Event::Tiering(tiering::Event::Listed(id, listing)) => {
                self.handle(CoreEvent::Listed(id, listing))
            }
            Event::Tiering(tiering::Event::Unrecovered(directories)) => {
                self.own
                    .remote
                    .on_unrecovered(self.node.image(), &directories);
                self.handle(CoreEvent::Found(Sign::UnrecoveredObjects(directories)))
            }
            Event::Tiering(tiering::Event::CheckFailed(error)) => {
                self.outbox.push(Effect::Notice(Notice::RemoteFailed {
                    operation: "check",
                    folder: String::new(),
                    error,
                }));
            }
            Event::Quorum(quorum::Event::Meta(event)) => return self.on_metadata(event),
            Event::Quorum(quorum::Event::CaughtUp) => {
                self.handle(CoreEvent::CaughtUp);
                self.publish_security();
            }
            Event::Quorum(quorum::Event::ListenerLost(broker)) => {
                self.handle(CoreEvent::Lost(Lost::Listener(broker)));
            }
            Event::Core(event) => self.handle(event),
            Event::Quorum(quorum::Event::Found(finding)) => self.handle(CoreEvent::Found(finding)),
            Event::Look(Look(look)) => look(&self.node, &self.storage),
            Event::Stop => {
                self.stopping = true;
                self.handle(CoreEvent::Stop);
            }
            Event::Quorum(quorum::Event::Fatal(why)) | Event::Fatal(why) => return Err(why),
        }
        Ok(())
    }

    pub(super) fn on_storage(&mut self, completion: Completion) {
        // One commit has an outcome for each of its logs.
        let now = super::now();
        for outcome in self.storage.complete(completion) {
            let event = match outcome {
                Outcome::Log(log, event) => CoreEvent::Log(log, event),
                Outcome::Read(read, bytes) => CoreEvent::Read(read, bytes),
                Outcome::Scanned(read, scanned) => CoreEvent::Scanned(read, scanned),
                Outcome::ReadAgain(read, plan) => {
                    self.outbox.push(Effect::Read(read, plan));
                    continue;
                }
                Outcome::TrimEnded(log, stored) => CoreEvent::TrimEnded(log, stored),
                Outcome::WritesBlocked(log, lack) => CoreEvent::WritesBlocked(log, lack),
                Outcome::Found(finding) => CoreEvent::Found(finding),
                Outcome::OffsetIndexWritten(log, generation, segment) => {
                    CoreEvent::OffsetIndexWritten(log, generation, segment)
                }
                Outcome::CorruptRange(log, range) => CoreEvent::CorruptRange(log, range),
            };
            self.handle_at(now, event);
        }
    }

    fn on_metadata(&mut self, event: MetaEvent) -> Result<(), String> {
        self.handle(CoreEvent::Meta(event));
        if let Some(configured) = self.own.settings.config.cluster_id.as_deref()
            && self.node.image().excludes_cluster_id(configured)
        {
            return Err(format!(
                "cluster.id is {configured}, but this node's metadata is that of cluster {}; see docs/troubleshooting.md#nodes-of-another-cluster",
                self.node.image().public_cluster_id().unwrap_or_default()
            ));
        }
        self.publish_security();
        if !self.stopping {
            self.storage.start_journal(self.own.settings.journal_bytes);
        }
        Ok(())
    }

    fn publish_security(&self) {
        if let Some(security) = self.node.security() {
            if let Some(id) = self.node.image().cluster_id {
                let _ = self.policy.cluster_id.set(id.0);
            }
            self.policy.publish(security);
        }
    }
}
