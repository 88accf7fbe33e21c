//! The road of a request for the controller: on to the one that is active, or to its handler and from there into the waiting room.

use crate::controller::{Controller, Ruling};
use crate::error::ErrorCode;
use crate::handlers;
use crate::handlers::MutationQuota;
use crate::ids::{BrokerId, CallId};
use crate::protocol::{Asked, Body, Control, Origin, Request, Response};
use crate::quorum::QuorumRole;
use crate::security::Meters;
use crate::time::TimerId;
use crate::turn::{Call, Then, Turn, Until};

/// The longest that the reply to a broker waits for its command to be committed.
const COMMIT_WAIT_MS: i32 = 10_000;

/// A request that only the active controller decides on: CreateTopics, DeleteTopics, and what brokers ask.
pub(super) fn control(
    controller: &mut Controller,
    mutations: &mut Meters,
    turn: &mut Turn<'_>,
    asked: &Asked,
    request: Control,
) {
    let Asked { id, version, .. } = *asked;
    if let Some(response) = handlers::unavailable(turn, &request, version) {
        return turn.reply(id, response);
    }
    let only_lives = controller.only_lives(turn.image, &request);
    let wait_ms = timeout_ms(&request);
    if !turn.is_controller() {
        let mut response = handlers::unanswered(&request, version);
        match turn.quorum {
            QuorumRole::Follows { controller: active } if asked.client.origin == Origin::Client => {
                let call = turn.forward(active, asked, request);
                turn.park_until(id, Until::Call(call), wait_ms, Then::Reply(response));
            }
            _ => {
                response.refuse(ErrorCode::NotController);
                turn.reply(id, response);
            }
        }
        return;
    }
    controller.maybe_migrate(turn);
    let mut quota = MutationQuota::new(mutations, turn, asked, &request);
    let (mut response, proposal) = rule(controller, turn, &mut quota, asked, request);
    if let Some(throttle_time_ms) = response.throttle_time_ms() {
        *throttle_time_ms = quota.throttle_time_ms();
    }
    if only_lives {
        let may_be_deposed = turn.timers.is_armed(&TimerId::Doubt);
        if may_be_deposed {
            // This controller may have been deposed: a broker that it hears may have been, too.
            response.refuse(ErrorCode::NotController);
            controller.confirm_leadership(turn);
        }
        turn.reply(id, response);
        return;
    }
    // An answer that changes nothing rests on what is proposed, too: it is given once that is committed.
    match proposal.or_else(|| controller.latest()) {
        Some(proposal) => {
            let until = Until::Proposal(proposal);
            turn.park_until(id, until, wait_ms, Then::Reply(response));
        }
        None => turn.reply(id, response),
    }
}

/// The active controller decides.
fn rule(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    quota: &mut MutationQuota<'_>,
    asked: &Asked,
    request: Control,
) -> Ruling<Response> {
    let (version, conn) = (asked.version, asked.id.conn);
    match request {
        Control::CreateTopics(request) => {
            let (response, proposal) = handlers::create_topics(controller, turn, quota, &request);
            (Response::CreateTopics(response), proposal)
        }
        Control::DeleteTopics(request) => {
            let (response, proposal) =
                handlers::delete_topics(controller, turn, version, quota, &request);
            (Response::DeleteTopics(response), proposal)
        }
        Control::CreatePartitions(request) => {
            let (response, proposal) =
                handlers::create_partitions(controller, turn, quota, &request);
            (Response::CreatePartitions(response), proposal)
        }
        Control::IncrementalAlterConfigs(request) => {
            let (response, proposal) =
                handlers::incremental_alter_configs(controller, turn, &request);
            (Response::IncrementalAlterConfigs(response), proposal)
        }
        Control::AlterConfigs(request) => {
            let (response, proposal) = handlers::alter_configs(controller, turn, &request);
            (Response::AlterConfigs(response), proposal)
        }
        Control::ElectLeaders(request) => {
            let (response, proposal) = handlers::elect_leaders(controller, turn, &request);
            (Response::ElectLeaders(response), proposal)
        }
        Control::AlterPartitionReassignments(request) => {
            let (response, proposal) =
                handlers::alter_partition_reassignments(controller, turn, &request);
            (Response::AlterPartitionReassignments(response), proposal)
        }
        Control::UpdateFeatures(request) => {
            let (response, proposal) =
                handlers::update_features(controller, turn, version, &request);
            (Response::UpdateFeatures(response), proposal)
        }
        Control::UnregisterBroker(request) => {
            let (response, proposal) = handlers::unregister_broker(controller, turn, &request);
            (Response::UnregisterBroker(response), proposal)
        }
        Control::DescribeQuorum(request) => {
            let (response, proposal) = handlers::describe_quorum(controller, turn, &request);
            (Response::DescribeQuorum(response), proposal)
        }
        Control::AddRaftVoter(request) => {
            let (response, change) = handlers::add_raft_voter(turn, &request);
            (Response::AddRaftVoter(response), change)
        }
        Control::RemoveRaftVoter(request) => {
            let (response, change) = handlers::remove_raft_voter(turn, &request);
            (Response::RemoveRaftVoter(response), change)
        }
        Control::CreateAcls(request) => {
            let (response, proposal) = handlers::create_acls(controller, turn, &request);
            (Response::CreateAcls(response), proposal)
        }
        Control::DeleteAcls(request) => {
            let (response, proposal) = handlers::delete_acls(controller, turn, &request);
            (Response::DeleteAcls(response), proposal)
        }
        Control::AlterClientQuotas(request) => {
            let (response, proposal) = handlers::alter_client_quotas(controller, turn, &request);
            (Response::AlterClientQuotas(response), proposal)
        }
        Control::AlterUserScramCredentials(request) => {
            let (response, proposal) =
                handlers::alter_user_scram_credentials(controller, turn, &request);
            (Response::AlterUserScramCredentials(response), proposal)
        }
        Control::AlterPartition(request) => {
            let (response, proposal) = controller.alter_partition(turn, &request);
            (Response::AlterPartition(response), proposal)
        }
        Control::AlterRemoteLogs(request) => {
            let (response, proposal) = controller.alter_remote_logs(turn, &request);
            (Response::AlterRemoteLogs(response), proposal)
        }
        Control::BrokerRegistration(request) => {
            let (response, proposal) = controller.register_broker(turn, conn, &request);
            (Response::BrokerRegistration(response), proposal)
        }
        Control::BrokerHeartbeat(request) => {
            let (response, proposal) = controller.broker_heartbeat(turn, conn, &request);
            (Response::BrokerHeartbeat(response), proposal)
        }
        Control::AllocateProducerIds(request) => {
            let (response, proposal) = controller.allocate_producer_ids(turn, &request);
            (Response::AllocateProducerIds(response), proposal)
        }
    }
}

impl Turn<'_> {
    /// Sends a client's request on to the active controller.
    fn forward(&mut self, controller: BrokerId, asked: &Asked, request: Control) -> CallId {
        let validates = matches!(&request, Control::CreateTopics(request) if request.validate_only);
        let call = Call::Forward { shows: !validates };
        let body = Body::Control(request);
        let mut forwarded = Request::own(asked.version, body);
        forwarded.client = asked.client.forwarded();
        self.call(controller, call, forwarded)
    }
}

/// The longest that the reply may wait.
fn timeout_ms(request: &Control) -> i32 {
    match request {
        Control::CreateTopics(request) => request.timeout_ms,
        Control::DeleteTopics(request) => request.timeout_ms,
        Control::CreatePartitions(request) => request.timeout_ms,
        Control::ElectLeaders(request) => request.timeout_ms,
        Control::AlterPartitionReassignments(request) => request.timeout_ms,
        Control::UpdateFeatures(request) => request.timeout_ms,
        Control::IncrementalAlterConfigs(_)
        | Control::AlterConfigs(_)
        | Control::UnregisterBroker(_)
        | Control::DescribeQuorum(_)
        | Control::AddRaftVoter(_)
        | Control::RemoveRaftVoter(_)
        | Control::CreateAcls(_)
        | Control::DeleteAcls(_)
        | Control::AlterClientQuotas(_)
        | Control::AlterUserScramCredentials(_)
        | Control::AlterPartition(_)
        | Control::AlterRemoteLogs(_)
        | Control::BrokerRegistration(_)
        | Control::BrokerHeartbeat(_)
        | Control::AllocateProducerIds(_) => COMMIT_WAIT_MS,
    }
}
