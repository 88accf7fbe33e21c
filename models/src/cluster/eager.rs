//! What happens at once in a cluster: without it there would be many more states than can be explored. Most of it makes
//! no difference to anybody when it happens. Some of it narrows what is looked at, and its rule says so.

use highwater_core::api::Reply;
use highwater_core::log::plans_of;
use highwater_core::metadata::Record;
use highwater_core::replica::{self, Partition};
use highwater_core::wire::Records;
use highwater_core::{Answer, BrokerId, Epoch, Fetched, LogId, Node, TimerId};

use super::{Cluster, ROUNDS};
use crate::links::{FETCH, Link, WRITE_TXN_MARKERS, is_of_peer};
use crate::rig::Rig;

impl Cluster {
    /// What follows at once from what a step did: appends are written, proposals are committed, calls go out and
    /// arrive, whoever is not concerned by a command applies it. Timers that only gather what one turn did fire at the
    /// turn's end.
    pub(super) fn after(&mut self) {
        let ids: Vec<BrokerId> = self.rigs.keys().copied().collect();
        for _ in 0..ROUNDS {
            // What a broken node leaves undone would be waited for without end.
            if self.spins || self.rigs.values().any(|rig| rig.broken) {
                return;
            }
            let mut busy = false;
            for &id in &ids {
                busy |= self.after_turn(id);
                while !self.is_replaying(id) && self.is_unconcerned(id) {
                    self.apply_next(id);
                    busy = true;
                }
            }
            while let Some(link) = self.links.quick() {
                self.take_request(link);
                busy = true;
            }
            for (link, id) in self.links.unanswered() {
                if let Some(reply) = self.take_response(link.1, id) {
                    let answer = answer(&self.rigs[&link.1], reply);
                    self.links.respond(link, id, answer);
                    busy = true;
                }
            }
            let idle = self.links.answered().find(|link| self.is_idle(*link));
            if let Some(link) = idle {
                self.take_answers(link);
            } else if !busy {
                return;
            }
        }
        self.spins = true;
    }

    /// True if a broker has a command to apply that makes no difference to it yet: the controller has decided on it
    /// already, and to a broker that does not lead only another leader, or its own registration, is news. To one that
    /// leads other in-sync sets are news, too; but how long they take is looked at only where requests for them are slow.
    fn is_unconcerned(&self, id: BrokerId) -> bool {
        let (Some(command), Some(node)) = (self.next_command(id), &self.rigs[&id].node) else {
            return false;
        };
        let leads = |partition: &Partition| matches!(partition.role(), replica::Role::Leader(_));
        let patient = self.links.slow_in_sync && node.partitions().any(leads);
        let news = |record: &Record| match record {
            Record::PartitionChange(change) => change.new_leader || patient,
            // Who is back joins the in-sync set once it asks for more, which it may do at any time.
            Record::BrokerChange(change) => change.fenced && patient,
            _ => true,
        };
        self.quorum.controllers.contains(&id) || !command.records.iter().any(news)
    }

    /// True if it makes no difference when the next answer of a connection arrives: what the controller answers matters
    /// less than what it commits, and nobody takes in what comes from a leader that it follows no more, or an error.
    fn is_idle(&self, link: Link) -> bool {
        if link.2 != FETCH {
            return link.2 != WRITE_TXN_MARKERS;
        }
        let follows = self.followed(link.0, link.1).next().is_some();
        let refused = self.links.is_refused(link);
        !self.links.is_slow(link) && (refused || !follows)
    }

    /// Returns the replicas on a broker. A broker that is down has none.
    fn replicas(&self, id: BrokerId) -> impl Iterator<Item = &Partition> {
        let node = self.rigs.get(&id).and_then(|rig| rig.node.as_ref());
        node.into_iter().flat_map(Node::partitions)
    }

    /// Returns the replicas on `id` that follow `leader`, each with the leader epoch that it knows.
    fn followed(
        &self,
        id: BrokerId,
        leader: BrokerId,
    ) -> impl Iterator<Item = (&Partition, Epoch)> {
        self.replicas(id)
            .filter_map(move |replica| match replica.role() {
                replica::Role::Follower(follower) if follower.leader == leader => {
                    Some((replica, follower.epoch))
                }
                _ => None,
            })
    }

    /// True if there was anything to do.
    fn after_turn(&mut self, id: BrokerId) -> bool {
        let rig = &self.rigs[&id];
        let queued = rig.disks().filter(|(_, disk)| disk.queued() > 0);
        let queued: Vec<LogId> = queued.map(|(log, _)| log).collect();
        let armed = rig.node.iter().flat_map(Node::armed);
        let due: Vec<TimerId> = armed.filter(|timer| self.is_due(id, timer)).collect();
        let sends = !(rig.calls.is_empty() && rig.proposals.is_empty());
        if queued.is_empty() && due.is_empty() && !sends {
            return false;
        }
        let rig = self.rig_mut(id);
        for log in queued {
            rig.write(log);
        }
        for timer in due {
            rig.fire(timer);
        }
        let (calls, proposals) = (
            std::mem::take(&mut rig.calls),
            std::mem::take(&mut rig.proposals),
        );
        if !proposals.is_empty() {
            self.quorum.propose(proposals);
        }
        for (to, call, request) in calls {
            self.call(id, to, call, request);
        }
        true
    }

    /// Returns true if `leader` would serve a fetch for a replica that follows it in `epoch` on broker `id`.
    fn would_serve(
        &self,
        leader: BrokerId,
        id: BrokerId,
        replica: &Partition,
        epoch: Epoch,
    ) -> bool {
        let is_same = |other: &&Partition| {
            (other.topic_id, other.number) == (replica.topic_id, replica.number)
        };
        let Some(led) = self.replicas(leader).find(is_same) else {
            return false;
        };
        let leads = matches!(led.role(), replica::Role::Leader(role) if role.epoch == epoch);
        // A leader rejects every fetch until it learns that a reassignment has added the follower.
        let image = self.rigs[&leader].node.as_ref().map(Node::image);
        let partition = image.and_then(|image| image.partition(replica.topic_id, replica.number));
        let is_known = partition.is_some_and(|partition| partition.replicas.contains(&id));
        // After a blackout, a leader that does not serve yet rejects a follower with a longer log until the others have fetched.
        let reach = |replica: &Partition| replica.log().map(|log| (log.last_epoch(), log.end()));
        let is_put_off = led.serving().is_none() && reach(replica) > reach(led);
        leads && is_known && !is_put_off
    }

    /// True for timers that only gather what a turn did, or that ask again. A follower asks again once it makes a
    /// difference: when its leader would serve every partition of the fetch.
    fn is_due(&self, id: BrokerId, timer: &TimerId) -> bool {
        match timer {
            TimerId::Fetch(leader) => {
                let mut followed = self.followed(id, *leader).peekable();
                followed.peek().is_some()
                    && followed
                        .all(|(replica, epoch)| self.would_serve(*leader, id, replica, epoch))
            }
            TimerId::Stored(leader) => self.is_up(*leader),
            // There is something to tell a follower.
            TimerId::Park(request) => is_of_peer(request.conn) && self.rigs[&id].is_due(timer),
            TimerId::Backpressure => self.rigs[&id].is_due(timer),
            TimerId::InSync => true,
            _ => false,
        }
    }
}

/// A reply as it reaches a broker: record bytes are read from the disk now.
fn answer(rig: &Rig, reply: Reply) -> Answer {
    match reply {
        Reply::Body(response) => Answer::Body(response),
        Reply::Nothing | Reply::ShareFetch(_) => unreachable!("brokers want answers"),
        Reply::Fetch(reply) => {
            let mut response = reply.response;
            let rows = response.responses.iter_mut();
            for row in rows.flat_map(|topic| &mut topic.partitions) {
                if let Some(Records::External { token, .. }) = row.records {
                    let mut bytes = Vec::new();
                    for plan in &reply.plans[plans_of(&reply.plans, token)] {
                        // After a plan that ends early, the follower ignores the rest.
                        bytes.extend_from_slice(&rig.read_plan(plan.clone()));
                    }
                    row.records = Some(Records::Inline(bytes.into()));
                }
            }
            Answer::Fetch(Fetched::from_response(response))
        }
    }
}
