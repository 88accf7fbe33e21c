//! The parts of [`Rig`], [`Cluster`] and [`Links`] that release 0.3.0 gave types which are frozen now. No model builds on them.

use std::mem::take;
use std::sync::Arc;

use highwater_core::api::{Body, Reply, Request};
use highwater_core::metadata::Command;
use highwater_core::records::build::{NewRecord, Producer};
use highwater_core::{Answer, BrokerId, CallId, Config, Input, Peer, ReqId};

use crate::cluster::Cluster;
use crate::links::{Link, Links, is_of_peer};
use crate::rig::{Rig, produce_request};

/// Which types a rig's user sees.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) enum Surface {
    /// The live types, as in the models. The node is the one that ships.
    Live,
    /// The live types, with a node that stays at feature level 3, as in a cluster whose upgrade is not finalized.
    Level3,
    /// Those of 0.3.0, for all replies, calls and proposals. The node stays at that release's feature level.
    Released,
    /// As `Released`, but a [`Cluster`] takes the traffic between the brokers.
    ReleasedCluster,
}

fn frozen<L: TryInto<F, Error: std::fmt::Debug>, F>(live: L) -> F {
    live.try_into()
        .expect("a node of `Node::new` says nothing that is newer than 0.3.0")
}

/// A produce of one batch to the first partition of a topic, with `acks=all`.
pub fn produce(topic: &'static str, records: &[NewRecord], producer: Producer) -> Body {
    frozen(produce_request(topic, records, producer))
}

/// What a node of a cluster wants of others.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Outbound {
    /// Calls of other brokers.
    pub calls: Vec<(Peer, CallId, Request)>,
    /// Commands that it proposes.
    pub proposals: Vec<Arc<Command>>,
}

impl Rig {
    /// A node on an empty disk.
    pub fn new(config: &Config) -> Self {
        let mut rig = Self::off(Surface::Released);
        rig.start(config);
        rig
    }

    /// A node of a cluster. The caller delivers what is in [`Rig::outbound`].
    pub fn of_cluster() -> Self {
        Self::member(Surface::Released)
    }

    /// Sends a request.
    pub fn request(&mut self, id: ReqId, version: i16, body: Body) {
        self.send(id, version, body.into());
    }

    /// Tells the node something.
    pub fn feed(&mut self, input: Input) {
        self.tell(input.into());
    }

    /// Moves what the node has said into the public fields.
    pub(crate) fn publish(&mut self) {
        if matches!(self.surface, Surface::Live | Surface::Level3) {
            return;
        }
        let shows_peers = self.surface == Surface::Released;
        let shown = self
            .responses
            .extract_if(.., |id, _| shows_peers || !is_of_peer(id.conn));
        self.replies
            .extend(shown.map(|(id, reply)| (id, frozen(reply))));
        if let Some(outbound) = self.outbound.as_mut().filter(|_| shows_peers) {
            let calls = take(&mut self.calls).into_iter();
            outbound
                .calls
                .extend(calls.map(|(peer, id, request)| (peer, id, frozen(request))));
            let proposals = take(&mut self.proposals).into_iter();
            outbound
                .proposals
                .extend(proposals.map(|command| Arc::new(frozen(Arc::unwrap_or_clone(command)))));
        }
    }
}

impl Cluster {
    /// A cluster of these brokers and controllers, which may be the same, all of them registered.
    pub fn new(
        brokers: &[BrokerId],
        controllers: &[BrokerId],
        config: impl Fn(BrokerId) -> Config,
    ) -> Self {
        Self::with_surface(Surface::ReleasedCluster, brokers, controllers, config)
    }

    /// A client asks a broker.
    pub fn request(&mut self, broker: BrokerId, id: ReqId, version: i16, body: Body) {
        self.send(broker, id, version, body.into());
    }

    /// The reply to a client, if there is one.
    pub fn take_reply(&mut self, broker: BrokerId, id: ReqId) -> Option<Reply> {
        let published = self.rig_mut(broker).replies.remove(&id);
        published.or_else(|| self.take_response(broker, id).map(frozen))
    }
}

impl Links {
    /// Calls somebody.
    pub fn push(&mut self, link: Link, id: CallId, request: Request) {
        self.enqueue(link, id, request.into());
    }

    /// Takes the next request, with the id that its receiver knows it by.
    pub fn take_request(&mut self, link: Link) -> Option<(ReqId, Request)> {
        self.next_request(link)
            .map(|(id, request)| (id, frozen(request)))
    }

    /// A request was answered.
    pub fn answer(&mut self, link: Link, id: ReqId, answer: Answer) {
        self.respond(link, id, answer.into());
    }

    /// Takes all answers that can be delivered.
    pub fn take_answers(&mut self, link: Link) -> Vec<(CallId, Answer)> {
        let answers = self.next_answers(link).into_iter();
        answers.map(|(id, answer)| (id, frozen(answer))).collect()
    }

    /// Takes the next late request of a broken connection.
    pub fn take_late(&mut self, link: Link) -> Option<Request> {
        self.next_late(link).map(frozen)
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::ConnId;
    use highwater_core::api::Response;
    use highwater_core::metadata::METADATA_VERSION;

    use super::*;

    const ID: ReqId = ReqId {
        conn: ConnId(1),
        seq: 0,
    };

    fn config(id: BrokerId) -> Config {
        Config::new(id, "h", 1)
    }

    fn record() -> Body {
        produce("t", &[NewRecord::default()], Producer::NONE)
    }

    fn is_acknowledged(reply: Option<&Reply>) -> bool {
        matches!(reply, Some(Reply::Body(Response::Produce(response))) if response.responses[0].partition_responses[0].error_code == 0)
    }

    #[test]
    fn a_public_rig_shows_its_replies() {
        let mut rig = Rig::new(&config(BrokerId(1)));
        rig.create_topic("t");
        rig.request(ID, 9, record());
        rig.settle();
        rig.flush(highwater_core::LogId(0));
        assert!(is_acknowledged(rig.replies.get(&ID)), "{:?}", rig.replies);
    }

    #[test]
    fn a_public_cluster_replicates_at_level_3() {
        let brokers = [BrokerId(1), BrokerId(2)];
        let mut cluster = Cluster::new(&brokers, &brokers[..1], config);
        cluster.create_topic("t", &brokers);
        cluster.request(brokers[0], ID, 9, record());
        cluster.settle();
        assert!(is_acknowledged(cluster.take_reply(brokers[0], ID).as_ref()));
        assert_eq!(cluster.image().features[METADATA_VERSION], 3);
    }
}
