//! A member that uses ConsumerGroupHeartbeat. Like Kafka's clients, it sends only what has changed, and everything after a failure.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::wire::generated::consumer_group_heartbeat_request::TopicPartitions;
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};
use highwater_io_sim::clock;

use super::Process;
use crate::library::draw;

struct Member<'a> {
    process: Process<'a>,
    uses_regex: bool,
    assignor: Option<&'static str>,
    /// The coordinator's latest assignment.
    assigned: BTreeSet<i32>,
    /// What the member consumes. It differs from `assigned` while the member is slow to revoke.
    owned: BTreeSet<i32>,
    /// What the coordinator knows it to own, or `None` if the next request must have all fields.
    reported: Option<BTreeSet<i32>>,
    /// The heartbeats that a revocation takes.
    revocation_rounds: u64,
    /// The epoch of the last revocation, and what the member owned before it.
    earlier: Option<(i32, BTreeSet<i32>)>,
    /// Its standby tasks, in a Streams group.
    standby: BTreeSet<i32>,
}

pub(super) async fn run(process: Process<'_>) {
    let mut member = Member {
        process,
        uses_regex: draw::percent(30),
        assignor: draw::pick(&[None, None, Some("uniform"), Some("range")]),
        assigned: BTreeSet::new(),
        owned: BTreeSet::new(),
        reported: None,
        revocation_rounds: 0,
        earlier: None,
        standby: BTreeSet::new(),
    };
    while !member.process.stop.is_told() {
        let interval_ms = member.heartbeat().await;
        if member
            .reported
            .as_ref()
            .is_none_or(|reported| *reported == member.owned)
        {
            member.process.pause(interval_ms).await;
        }
        member.process.consume(&member.owned).await;
        member.commit().await;
    }
    member.process.holder.release();
    let is_temporary = member.process.me.instance.is_some() && draw::percent(70);
    let mut request = member.request();
    request.member_epoch = if is_temporary { -2 } else { -1 };
    _ = member.send(&request).await;
}

impl Member<'_> {
    fn request(&self) -> ConsumerGroupHeartbeatRequest {
        let me = &self.process.me;
        let mut request = ConsumerGroupHeartbeatRequest {
            group_id: me.group.clone(),
            member_id: me.id.clone(),
            member_epoch: me.generation,
            instance_id: me.instance.clone(),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        if self.reported.is_none() {
            request.rebalance_timeout_ms = me.rebalance_ms;
            request.server_assignor = self.assignor.map(Into::into);
            if self.uses_regex {
                request.subscribed_topic_regex =
                    Some(format!("{}+", self.process.client.topic.name).into());
            } else {
                request.subscribed_topic_names = Some(vec![self.process.client.topic.name.clone()]);
            }
        }
        // A join need not say that it owns nothing. Those of members with a pattern do not.
        let omits_owned = me.generation == 0 && self.uses_regex;
        if self.reported.as_ref() != Some(&self.owned) && !omits_owned {
            let topic = TopicPartitions {
                topic_id: self.process.client.topic_id(),
                partitions: self.owned.iter().copied().collect(),
            };
            request.topic_partitions =
                Some(Vec::from_iter((!self.owned.is_empty()).then_some(topic)));
        }
        request
    }

    async fn send(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> io::Result<ConsumerGroupHeartbeatResponse> {
        let (process, epoch) = (&mut self.process, request.member_epoch);
        match process.shared.plan.streams {
            Some(plan) => {
                plan.heartbeat(process, epoch, &self.owned, &mut self.standby)
                    .await
            }
            None => {
                process
                    .holder
                    .send(process.client.consumer_heartbeat(request))
                    .await
            }
        }
    }

    /// Sends a heartbeat, and returns the time until the next.
    async fn heartbeat(&mut self) -> u64 {
        self.process.find_coordinator().await;
        let (request, sent) = (self.request(), clock::mono());
        let response = self.send(&request).await;
        let client = &self.process.client;
        client.world.note(format_args!(
            "{}: {request:?} gets {response:?}",
            client.name
        ));
        self.reported = None;
        match response.map(|response| (ErrorCode::from_code(response.error_code), response)) {
            Ok((Some(ErrorCode::None), response)) => {
                // The member may have missed a response, so it cannot know what the coordinator takes it to have.
                let is_full =
                    request.rebalance_timeout_ms > 0 && self.process.shared.plan.streams.is_none();
                if is_full && response.assignment.is_none() {
                    client.world.violate(
                        "group-assignment",
                        format!("a full request gets {response:?}"),
                    );
                }
                self.reported = Some(self.owned.clone());
                self.on_response(&response, sent);
                return response.heartbeat_interval_ms as u64;
            }
            Ok((
                Some(
                    ErrorCode::UnknownMemberId
                    | ErrorCode::FencedMemberEpoch
                    | ErrorCode::FencedInstanceId,
                ),
                _,
            )) => {
                (self.process.me.generation, self.revocation_rounds) = (0, 0);
                self.process.holder.release();
                (self.assigned, self.owned) = Default::default();
                self.process.shared.ownership.holds(self.process.slot, None);
            }
            // The previous process of this static member was killed, and its session has not expired yet.
            Ok((Some(ErrorCode::UnreleasedInstanceId), _)) => {}
            Err(_)
            | Ok((
                Some(
                    ErrorCode::NotCoordinator
                    | ErrorCode::CoordinatorNotAvailable
                    | ErrorCode::CoordinatorLoadInProgress,
                ),
                _,
            )) => {
                self.process.has_coordinator = false;
            }
            Ok((_, response)) => client
                .world
                .violate("heartbeat-refused", format!("{response:?}")),
        }
        100
    }

    fn on_response(&mut self, response: &ConsumerGroupHeartbeatResponse, sent: Duration) {
        let is_same_epoch = response.member_epoch == self.process.me.generation;
        self.process.me.generation = response.member_epoch;
        if let Some(assignment) = &response.assignment {
            let topics = assignment.topic_partitions.iter();
            let assigned = BTreeSet::from_iter(topics.flat_map(|topic| &topic.partitions).copied());
            if !self.assigned.is_subset(&assigned) {
                // The application takes its time, whatever epoch the coordinator has moved on to.
                if self.process.misbehaves(40) {
                    self.revocation_rounds = draw::skewed(40);
                }
                if is_same_epoch {
                    self.earlier = Some((response.member_epoch, self.assigned.clone()));
                }
            }
            self.assigned = assigned;
        }
        let Process {
            shared,
            client,
            me,
            slot,
            holder,
            ..
        } = &self.process;
        shared.ownership.granted(&client.world, me, &self.assigned);
        // A revocation has a timeout of its own, which later heartbeats do not extend.
        let has_nothing_to_revoke = self.owned.is_subset(&self.assigned);
        match self.revocation_rounds.checked_sub(1) {
            Some(left) => self.revocation_rounds = left,
            None => self.owned.clone_from(&self.assigned),
        }
        holder.hold(client, me, self.owned.iter().copied());
        if has_nothing_to_revoke {
            holder.renew(client, me, sent);
        }
        shared
            .ownership
            .holds(*slot, Some((me.generation, self.owned.clone())));
    }

    /// Commits for what the member owns. Sometimes it sends what a commit from an earlier epoch looks like when it is delayed.
    async fn commit(&mut self) {
        let is_delayed = self.process.misbehaves(30);
        let me = &self.process.me;
        let (generation, partitions) = match &self.earlier {
            Some((epoch, partitions)) if is_delayed && *epoch < me.generation => {
                (*epoch, partitions)
            }
            _ => (me.generation, &self.owned),
        };
        self.process.commit(generation, partitions).await;
    }
}
