//! News of the metadata: each part takes what concerns it, in an order that lets none see another's past.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::Broker;
use crate::controller::{on_broker, watch_balance, watch_broker};
use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::event::Sign;
use crate::ids::{MetaIndex, ProposalId, ReqId};
use crate::image::{Delta, Image};
use crate::names::folder;
use crate::notice::Notice;
use crate::protocol::Response;
use crate::quorum::{QuorumMember, QuorumRole};
use crate::replica::Removal;
use crate::time::TimerId;
use crate::turn::{Parked, Stage, Then, Turn, Until};
use crate::wire::Uuid;
use crate::{membership, mutant};

impl Broker {
    pub(crate) fn on_found(&mut self, turn: &mut Turn<'_>, sign: Sign) {
        turn.evidence.on_found(sign);
        // The active controller's own node sends no periodic heartbeat.
        if !turn.is_stopping() && turn.unrecorded_later_metadata().is_some() {
            self.announce(turn);
        }
    }

    /// Tells the controller that this broker is there.
    pub(super) fn announce(&mut self, turn: &mut Turn<'_>) {
        if !turn.config.is_broker {
            self.controller.maybe_found_cluster(turn);
            return membership::report_progress(turn);
        }
        let me = turn.me();
        // A proposal that unfences this broker may still be refused.
        let works = turn.image.is_alive(me)
            && self.controller.planned(turn.image).is_alive(me)
            && !self.controller.has_faulty_logs(me);
        self.session.announce(turn, &self.replicas, works);
    }

    /// The data directory durably has a bookmark of this index.
    pub(crate) fn on_bookmarked(&mut self, turn: &mut Turn<'_>, index: MetaIndex) {
        self.session.bookmark = Some(index);
        if self.session.unrecorded_bookmark(turn).is_some()
            && !turn.timers.is_armed(&TimerId::Heartbeat)
        {
            self.announce(turn);
        }
    }

    /// Another controller is active, or none. `before`: who was until now, as far as this broker knew.
    pub(crate) fn on_quorum(&mut self, turn: &mut Turn<'_>, before: QuorumRole) {
        if !turn.is_controller() {
            turn.timers.disarm(&TimerId::Yield);
        }
        self.controller.on_quorum(turn, before);
        self.session.on_quorum(turn, &mut self.replicas, before);
        // What was asked of the one before is asked again, or given up.
        for (id, call) in turn.calls.give_up_former(turn.controller()) {
            self.on_call_lost(turn, turn.me(), id, call);
        }
        self.announce(turn);
        self.controller.maybe_add_initial_users(turn);
    }

    /// The whole process has stood still. The active controller's own broker has no session that would be over by now, and others may have deposed
    /// both long ago: a command that changes nothing is committed only if they have not.
    pub(crate) fn on_pause(&mut self, turn: &mut Turn<'_>) {
        let has_rivals = turn.image.alive().any(|(id, _)| id != turn.me());
        let may_be_deposed = turn.is_controller() && has_rivals;
        mutant!(PausedControllerAnswers => may_be_deposed = false);
        if may_be_deposed {
            let probe = self.controller.propose(turn, Vec::new());
            self.session.on_pause(turn, &mut self.replicas, probe);
        }
    }

    /// The quorum's membership has changed.
    pub(crate) fn on_members(&mut self, turn: &mut Turn<'_>, before: &[QuorumMember]) {
        self.gone.on_members(turn, before);
    }

    /// What became of a proposal that will never be committed.
    pub(crate) fn on_refused(&mut self, turn: &mut Turn<'_>, proposal: ProposalId) {
        self.controller.settled(proposal, turn.image);
        turn.missed(&Until::Proposal(proposal), ErrorCode::NotController);
    }

    /// A command was committed, and has changed the metadata so.
    pub(crate) fn on_committed(&mut self, turn: &mut Turn<'_>, id: ProposalId, delta: &Delta) {
        self.controller.settled(id, turn.image);
        self.on_delta(turn, delta);
        if turn.is_controller() && id.broker == turn.me() && self.session.is_recent(id) {
            self.session.on_own_command(turn, &mut self.replicas);
        }
        if delta.applied {
            self.controller.maybe_add_initial_users(turn);
            for (request, then) in turn.park.on_until(&Until::Proposal(id)) {
                self.await_logs(turn, request, &delta.partitions, then);
            }
        } else {
            turn.missed(&Until::Proposal(id), ErrorCode::NotController);
            turn.note_news(Notice::CommandRefused { proposal: id });
        }
        self.on_topics(turn);
    }

    fn on_delta(&mut self, turn: &mut Turn<'_>, delta: &Delta) {
        let joined = self.maybe_registered(turn);
        if !delta.brokers.is_empty() {
            turn.notify_rack_consumers();
        }
        for &id in &delta.brokers {
            self.replicas.forget_follower(turn, id);
            on_broker(turn, id);
            watch_broker(turn, id);
            self.gone.on_broker(turn, id);
            turn.note_news(Notice::BrokerStateChanged {
                broker: id,
                is_fenced: !turn.image.is_alive(id),
            });
            if id != turn.me() && !turn.image.is_alive(id) {
                for (call_id, call) in turn.calls.abandon_fenced(id) {
                    self.on_call_lost(turn, id, call_id, call);
                }
            }
        }
        let blocks = &delta.producer_ids;
        self.producer_ids
            .on_blocks(turn, self.replicas.table(), blocks);
        for name in &delta.created {
            if let Some(topic) = turn.image.topics.get(name) {
                turn.note_news(Notice::TopicCreated {
                    name: name.clone(),
                    partitions: topic.partitions.len() as u32,
                });
            }
        }
        for (name, topic) in &delta.removed {
            turn.evidence.on_topic_deleted(topic.id);
            self.replicas
                .remove_topic(turn, name, topic, Removal::Recorded);
        }
        let gone = delta.removed.iter().map(|(_, topic)| topic.id).collect();
        self.coordinators
            .forget_topics(turn, self.replicas.table_mut(), &gone);
        if !delta.created.is_empty() {
            self.coordinators
                .on_new_topics(turn, self.replicas.table_mut());
        }
        if !joined {
            for (kind, resource, key) in &delta.configs {
                if let Some(note) = turn.image.ignored_config(turn.config, *kind, resource, key) {
                    turn.note_news(note);
                }
            }
        }
        if delta.broker_configured
            || self.inherited_min_isr != turn.image.inherited_min_isr(turn.config)
        {
            self.on_broker_configs(turn);
        } else {
            for &topic in &delta.configured {
                self.replicas.on_topic_configs(turn, topic);
            }
        }
        if joined {
            self.open_replicas(turn);
            self.announce(turn);
        } else {
            for &(topic, number) in &delta.partitions {
                self.replicas.on_partition(turn, topic, number);
            }
        }
        self.replicas.on_remote_logs(turn, delta);
        // The active controller's own broker sends heartbeats only while it has something to report.
        let is_eligible = |&(topic, number): &(Uuid, i32)| {
            turn.image
                .eligible_leaders(topic, number)
                .contains(&turn.me())
        };
        let may_grow = delta.has_wanted_replicas
            || delta.broker_configured
            || !delta.brokers.is_empty()
            || !delta.reassigned.is_empty();
        if turn.is_controller()
            && !turn.timers.is_armed(&TimerId::Heartbeat)
            && (delta.partitions.iter().any(is_eligible)
                || may_grow && turn.image.growing_partitions().next().is_some())
        {
            self.announce(turn);
        }
        note_reassignments(turn, delta);
        watch_balance(turn, delta.partitions.iter().copied());
        membership::maybe_handed_over(turn, &mut self.replicas);
        self.session.on_metadata(turn, &mut self.replicas);
    }

    /// Something was set for this broker, or for all.
    fn on_broker_configs(&mut self, turn: &mut Turn<'_>) {
        self.inherited_min_isr = turn.image.inherited_min_isr(turn.config);
        self.replicas.on_broker_configs(turn);
        let set = turn.image.all_dynamic_of_broker(turn.me());
        turn.push(Effect::Configure(set));
    }

    /// All metadata at once: at boot, or when this broker was away for so long that the commands in between are gone.
    pub(crate) fn on_restored(&mut self, turn: &mut Turn<'_>, before: &Image) {
        turn.notify_all_consumers();
        let (image, removal) = (turn.image, Removal::by_snapshot(turn, before));
        let mut gone = BTreeSet::new();
        for (name, topic) in &before.topics {
            if !image.names.contains_key(&topic.id) {
                self.replicas.remove_topic(turn, name, topic, removal);
                gone.insert(topic.id);
            }
        }
        self.coordinators
            .forget_topics(turn, self.replicas.table_mut(), &gone);
        for &id in image.brokers.keys() {
            if before.broker_epoch(id) != image.broker_epoch(id) {
                self.replicas.forget_follower(turn, id);
                self.gone.on_broker(turn, id);
            }
        }
        self.replicas.remove_outdated(turn, before);
        self.on_broker_configs(turn);
        self.open_or_update_replicas(turn);
        self.coordinators
            .on_new_topics(turn, self.replicas.table_mut());
        self.session.on_metadata(turn, &mut self.replicas);
        self.on_topics(turn);
    }

    /// Opens the logs if a snapshot has this process's registration for the first time. Otherwise gives the replicas their roles in it.
    fn open_or_update_replicas(&mut self, turn: &mut Turn<'_>) {
        if self.maybe_registered(turn) {
            self.open_replicas(turn);
        } else {
            mutant!(RestoredIgnored => return);
            self.replicas.on_all_partitions(turn);
        }
    }

    /// Compares the data directory with the metadata that has this process's registration, and opens the logs.
    fn open_replicas(&mut self, turn: &mut Turn<'_>) {
        let bookmarks = &self.session.earlier_bookmarks;
        // The driver reports this only once all logs are open, and retention may start before that.
        turn.evidence.has_newer_logs |= turn.image.lacks_any_bookmark(bookmarks);
        self.session.is_put_back |= turn.image.has_run_elsewhere(turn.me(), bookmarks);
        (self.replicas).on_registered(turn, bookmarks, self.session.is_put_back);
    }

    /// True if the metadata says, as news, that this run of the broker is registered.
    fn maybe_registered(&mut self, turn: &mut Turn<'_>) -> bool {
        let mine = Uuid(turn.boot.incarnation);
        let me = turn.image.brokers.get(&turn.me());
        let Some(broker) = me.filter(|broker| broker.incarnation == mine) else {
            return false;
        };
        if turn.is_registered() {
            return false;
        }
        *turn.stage = Stage::Registered;
        self.replicas.start_timers(turn);
        let broker_epoch = broker.epoch;
        turn.notice(Notice::Registered { broker_epoch });
        for note in turn.image.ignored_configs(turn.config) {
            turn.notice(note);
        }
        let now = turn.now.mono;
        self.session.begin(turn, &mut self.replicas, now);
        true
    }

    /// Requests that wait for topics to come or to go.
    fn on_topics(&self, turn: &mut Turn<'_>) {
        let image = turn.image;
        for until in turn.park.topic_waits(|until| until.is_in(image)) {
            let mut partitions = BTreeSet::new();
            if let Until::Topics { created, .. } = &until {
                let topics = created.iter().filter_map(|name| image.topics.get(name));
                for topic in topics {
                    let numbers = 0..topic.partitions.len() as i32;
                    partitions.extend(numbers.map(|number| (topic.id, number)));
                }
            }
            for (request, then) in turn.park.on_until(&until) {
                self.await_logs(turn, request, &partitions, then);
            }
        }
    }

    /// The request goes on once the logs of these partitions that are here are open.
    fn await_logs(
        &self,
        turn: &mut Turn<'_>,
        request: ReqId,
        partitions: &BTreeSet<(Uuid, i32)>,
        then: Then,
    ) {
        let logs = self.replicas.table().opening(partitions);
        if logs.is_empty() || is_for_broker(&then) {
            turn.go_on(request, then);
        } else {
            turn.park.put(request, Parked::Logs { logs, then });
        }
    }
}

/// Only the active controller logs them, so that each appears once.
fn note_reassignments(turn: &mut Turn<'_>, delta: &Delta) {
    let (image, is_controller) = (turn.image, turn.is_controller());
    for &(id, number) in delta.reassigned.iter().filter(|_| is_controller) {
        if let Some((name, topic)) = image.topic_by_id(id) {
            let moving = image.reassignment(id, number);
            turn.note_news(Notice::Reassigned {
                folder: folder(name, number),
                replicas: moving
                    .map_or(&topic.partitions[number as usize].replicas, |moving| {
                        &moving.target
                    })
                    .clone(),
                is_done: moving.is_none(),
            });
        }
    }
}

/// Whether another broker waits, which has no use for logs here. It is served one request at a time: were this disk to hang, no
/// heartbeat would get through, and all others be fenced.
fn is_for_broker(then: &Then) -> bool {
    matches!(
        then,
        Then::Reply(
            Response::BrokerHeartbeat(_)
                | Response::BrokerRegistration(_)
                | Response::AlterPartition(_)
                | Response::AllocateProducerIds(_)
        )
    )
}
