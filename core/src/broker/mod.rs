//! A broker: its parts, and what passes between them. Each input goes to the part that it concerns; what that part says of
//! itself ([`Next`]) is passed on here, and nowhere else.

mod answers;
pub(crate) mod assertions;
mod control;
mod metadata;
mod pending;
mod reads;

use alloc::string::String;
use alloc::vec::Vec;

use crate::controller::{Controller, hasten_session};
use crate::coordinator::{Coordinators, Transactions};
use crate::error::ErrorCode;
use crate::event::Lost;
use crate::ids::{LogId, ReqId};
use crate::membership::{Gone, Session};
use crate::protocol::{Answer, Asked, Body, Control, Request};
use crate::remote::{Cause, RemoteDone, RemoteId, RemoteResult};
use crate::replica::Replicas;
use crate::security::Meters;
use crate::share::Shares;
use crate::time::TimerId;
use crate::turn::{Change, Moved, Next, Stage, Turn, Until};
use crate::{handlers, membership, older_releases};

/// The parts of a broker. Each has a state of its own.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Broker {
    /// Partitions: logs, leaders, followers.
    pub(crate) replicas: Replicas,
    /// Groups and their offsets.
    pub(crate) coordinators: Coordinators,
    /// Transactions.
    pub(crate) transactions: Coordinators<Transactions>,
    /// What it decides for the cluster, if it is the active controller.
    pub(crate) controller: Controller,
    /// Its place in the cluster.
    pub(crate) session: Session,
    gone: Gone,
    /// The share groups that read from partitions that this broker leads.
    pub(crate) shares: Shares,
    producer_ids: handlers::ProducerIds,
    marker_fences: handlers::MarkerFences,
    log_levels: handlers::LogLevels,
    /// What clients have used of their `controller_mutation_rate`.
    mutations: Meters,
    /// The `min.insync.replicas` that the replicas last took from the other brokers.
    inherited_min_isr: Option<i32>,
}

impl Broker {
    /// A client's request, or another broker's.
    pub(crate) fn on_request(&mut self, turn: &mut Turn<'_>, id: ReqId, request: Request) {
        self.session.after_sleep(turn, &mut self.replicas);
        self.pass_on(turn);
        self.request(turn, id, request);
    }

    fn request(&mut self, turn: &mut Turn<'_>, id: ReqId, request: Request) {
        let Request {
            version,
            client,
            mut body,
        } = request;
        let asked = &Asked {
            id,
            version,
            client,
        };
        if let Body::Control(Control::BrokerRegistration(request)) = &mut body {
            older_releases::upgrade_registration(request);
        }
        let image = match body {
            Body::Control(_) => self.controller.planned(turn.image),
            _ => turn.image,
        };
        if !handlers::admit(turn, image, asked, &mut body) {
            return;
        }
        handlers::hurry_logs(turn, self.replicas.table(), version, &body);
        let (replicas, coordinators) = (self.replicas.table_mut(), &mut self.coordinators);
        let transactions = &mut self.transactions;
        match body {
            Body::Produce(request) => handlers::produce(turn, replicas, asked, request),
            Body::Fetch(request) => handlers::fetch(turn, &mut self.replicas, asked, request),
            Body::ListOffsets(request) => {
                handlers::list_offsets(turn, replicas, asked, &request);
            }
            Body::Metadata(request) => handlers::metadata(turn, &self.replicas, asked, request),
            Body::FindCoordinator(request) => {
                handlers::find_coordinator(turn, &self.replicas, asked, &request)
            }
            Body::InitProducerId(request) => {
                let ids = &mut self.producer_ids;
                handlers::init_producer_id(turn, replicas, transactions, ids, asked, &request);
            }
            Body::JoinGroup(request) => {
                handlers::join_group(turn, replicas, coordinators, asked, &request);
            }
            Body::SyncGroup(request) => {
                handlers::sync_group(turn, replicas, coordinators, asked, &request);
            }
            Body::Heartbeat(request) => {
                handlers::heartbeat(turn, replicas, coordinators, asked, &request);
            }
            Body::LeaveGroup(request) => {
                handlers::leave_group(turn, replicas, coordinators, asked, &request);
            }
            Body::ConsumerGroupHeartbeat(request) => {
                handlers::consumer_group_heartbeat(turn, replicas, coordinators, asked, &request);
            }
            Body::ConsumerGroupDescribe(request) => {
                handlers::consumer_group_describe(turn, replicas, coordinators, asked, &request);
            }
            Body::OffsetCommit(request) => {
                handlers::offset_commit(turn, replicas, coordinators, asked, &request);
            }
            Body::StreamsGroupHeartbeat(request) => {
                handlers::streams_group_heartbeat(turn, replicas, coordinators, asked, &request);
            }
            Body::StreamsGroupDescribe(request) => {
                handlers::streams_group_describe(turn, replicas, coordinators, asked, &request);
            }
            Body::OffsetFetch(request) => {
                handlers::offset_fetch(turn, replicas, coordinators, asked, &request);
            }
            Body::TxnOffsetCommit(request) => {
                handlers::txn_offset_commit(turn, replicas, coordinators, asked, request);
            }
            Body::AddPartitionsToTxn(request) => {
                handlers::add_partitions_to_txn(turn, replicas, transactions, asked, request);
            }
            Body::AddOffsetsToTxn(request) => {
                handlers::add_offsets_to_txn(turn, replicas, transactions, asked, &request);
            }
            Body::EndTxn(request) => {
                let ids = &mut self.producer_ids;
                handlers::end_txn(turn, replicas, transactions, ids, asked, &request);
            }
            Body::WriteTxnMarkers(request) => {
                let fences = &mut self.marker_fences;
                handlers::write_txn_markers(turn, replicas, coordinators, fences, asked, &request);
            }
            Body::DescribeProducers(request) => {
                turn.reply(id, handlers::describe_producers(turn, replicas, &request));
            }
            Body::DescribeTransactions(request) => {
                let response =
                    handlers::describe_transactions(turn, replicas, transactions, &request);
                turn.reply(id, response);
            }
            Body::ListTransactions(request) => {
                turn.reply(
                    id,
                    handlers::list_transactions(turn, replicas, transactions, &request),
                );
            }
            Body::DeleteGroups(request) => {
                handlers::delete_groups(turn, replicas, coordinators, asked, &request);
            }
            Body::DescribeGroups(request) => {
                let response =
                    handlers::describe_groups(turn, replicas, coordinators, version, &request);
                turn.reply(id, response);
            }
            Body::ListGroups(request) => {
                turn.reply(
                    id,
                    handlers::list_groups(turn, replicas, coordinators, &request),
                );
            }
            Body::ApiVersions(request) => {
                turn.reply(
                    id,
                    handlers::api_versions::api_versions(turn, version, &request),
                );
            }
            Body::OffsetDelete(request) => {
                handlers::offset_delete(turn, replicas, coordinators, asked, &request);
            }
            Body::DeleteRecords(request) => {
                handlers::delete_records(turn, &mut self.replicas, asked, &request)
            }
            Body::MirrorAppend(request) => {
                handlers::mirror_append(turn, &mut self.replicas, asked, &request)
            }
            Body::OffsetForLeaderEpoch(request) => {
                turn.reply(
                    id,
                    handlers::offset_for_leader_epoch(turn.image, replicas, &request),
                );
            }
            Body::DescribeConfigs(request) => turn.reply(
                id,
                handlers::describe_configs(turn, &self.transactions, &self.log_levels, &request),
            ),
            Body::DescribeFindings(_) => {
                let services = (&self.replicas, &self.coordinators, &self.transactions);
                turn.reply(id, handlers::describe_findings(turn, services, asked));
            }
            Body::DiscardFindings(request) => {
                let response = handlers::discard_findings(turn, &request);
                turn.reply(id, response);
            }
            Body::ListConfigResources(request) => {
                turn.reply(id, handlers::list_config_resources(turn, version, &request));
            }
            Body::DescribeCluster(request) => {
                turn.reply(id, handlers::describe_cluster(turn, asked, &request));
            }
            Body::DescribeTopicPartitions(request) => {
                turn.reply(
                    id,
                    handlers::describe_topic_partitions(turn, &self.replicas, asked, &request),
                );
            }
            Body::DescribeLogDirs(request) => {
                turn.reply(id, handlers::describe_log_dirs(turn, replicas, &request));
            }
            Body::AlterReplicaLogDirs(request) => {
                turn.reply(
                    id,
                    handlers::alter_replica_log_dirs(turn, replicas, &request),
                );
            }
            Body::DescribeAcls(request) => turn.reply(id, handlers::describe_acls(turn, &request)),
            Body::DescribeClientQuotas(request) => {
                turn.reply(id, handlers::describe_client_quotas(turn, &request))
            }
            Body::DescribeUserScramCredentials(request) => turn.reply(
                id,
                handlers::describe_user_scram_credentials(turn, &request),
            ),
            Body::CreateDelegationToken(request) => turn.reply(
                id,
                handlers::delegation_tokens::create(&asked.client.identity, version, request),
            ),
            Body::RenewDelegationToken(_) => turn.reply(
                id,
                handlers::delegation_tokens::renew(&asked.client.identity),
            ),
            Body::ExpireDelegationToken(_) => turn.reply(
                id,
                handlers::delegation_tokens::expire(&asked.client.identity),
            ),
            Body::DescribeDelegationToken(_) => turn.reply(
                id,
                handlers::delegation_tokens::describe(&asked.client.identity),
            ),
            Body::ShareGroupHeartbeat(request) => {
                handlers::share_group_heartbeat(turn, replicas, coordinators, asked, &request)
            }
            Body::ShareGroupDescribe(request) => {
                handlers::share_group_describe(turn, replicas, coordinators, asked, &request)
            }
            Body::ShareFetch(request) => {
                handlers::share_fetch(turn, replicas, &mut self.shares, asked, &request)
            }
            Body::ShareAcknowledge(request) => {
                handlers::share_acknowledge(turn, replicas, &mut self.shares, asked, &request)
            }
            Body::ShareState(request) => {
                handlers::share_state(turn, replicas, coordinators, asked, &request)
            }
            Body::DescribeShareGroupOffsets(request) => handlers::describe_share_group_offsets(
                turn,
                replicas,
                coordinators,
                asked,
                &request,
            ),
            Body::ListShareRecords(request) => turn.reply(
                id,
                handlers::list_share_records(turn, replicas, coordinators, &request),
            ),
            Body::AlterShareGroupOffsets(request) => {
                handlers::alter_share_group_offsets(turn, replicas, coordinators, asked, &request)
            }
            Body::DeleteShareGroupOffsets(request) => {
                handlers::delete_share_group_offsets(turn, replicas, coordinators, asked, &request)
            }
            Body::SaslHandshake(_) => turn.reply(id, handlers::unexpected_sasl_handshake()),
            Body::SaslAuthenticate(_) => turn.reply(id, handlers::unexpected_sasl_authenticate()),
            Body::ListPartitionReassignments(request) => {
                turn.reply(
                    id,
                    handlers::list_partition_reassignments(turn.image, &request),
                );
            }
            Body::Control(Control::IncrementalAlterConfigs(request))
                if handlers::LogLevels::is_subject_of(&request) =>
            {
                let response = self.log_levels.alter(turn, &request);
                turn.reply(id, response);
            }
            Body::Control(request) => control::control(
                &mut self.controller,
                &mut self.mutations,
                turn,
                asked,
                request,
            ),
        }
    }

    /// Passes on what the parts have said, until there is nothing more to say.
    pub(crate) fn pass_on(&mut self, turn: &mut Turn<'_>) {
        loop {
            self.replicas.table().start_queued_reads(turn);
            let Some(next) = turn.next.pop_front() else {
                return;
            };
            match next {
                Next::NothingToRead(read) => {
                    let chunk = turn.reader.complete(read, Default::default());
                    self.on_chunk(turn, chunk);
                }
                Next::Request(id, request) => self.request(turn, id, *request),
                Next::Answered(id, response) => {
                    self.on_answer(turn, turn.me(), id, Answer::Body(*response));
                }
                Next::Replica(log, change) => self.on_change(turn, log, change),
                Next::Fences(within) => {
                    self.session.on_fence(turn, &mut self.replicas, within);
                }
            }
        }
    }

    /// Who waits for a replica, or rests on it, is told what has changed.
    fn on_change(&mut self, turn: &mut Turn<'_>, log: LogId, change: Change) {
        let asking = self.replicas.notify_followers(log);
        if matches!(change, Change::Settled | Change::Suspended)
            && self.replicas.table_mut().advance_startup()
        {
            // Requests for producer ids have waited for this.
            turn.reached(&Until::ProducerIds);
        }
        match change {
            Change::Moved(moved) => {
                if moved.written || moved.committed && turn.config.rack_aware_fetch {
                    handlers::wake_followers(turn, asking);
                }
                self.on_moved(turn, log, moved);
            }
            Change::Leads => {
                handlers::wake_followers(turn, asking);
                handlers::wake(turn, &self.replicas, log, true);
                self.coordinate(turn, log);
            }
            Change::Serves => self.coordinate(turn, log),
            Change::Left(code) => self.on_leadership_lost(turn, log, code, asking),
            Change::Suspended => {
                // What a coordinator decides cannot be noted: it begins anew, from what is in the log.
                self.coordinators.stop(turn, log);
                self.transactions.stop(turn, log);
                turn.give_up_log(log, ErrorCode::KafkaStorageError);
                turn.settled(log);
            }
            Change::Trimmed => {
                let me = turn.me();
                if let Some(partition) = self.replicas.table().get(log) {
                    turn.release_trimmed(log, partition.low_watermark(me));
                }
                self.shares.on_log_changed(turn, self.replicas.table(), log);
            }
            Change::Readable => handlers::wake(turn, &self.replicas, log, true),
            Change::Settled => turn.settled(log),
            Change::Decided => {
                self.transactions
                    .send_due_markers(turn, self.replicas.table_mut(), log)
            }
        }
    }

    /// This broker answers as the leader of a log: if it is a coordinator's, that begins.
    fn coordinate(&mut self, turn: &mut Turn<'_>, log: LogId) {
        if self.replicas.table().get(log).is_some() {
            self.replicas
                .table_mut()
                .appender(log)
                .end_orphaned_transactions(turn);
        }
        self.coordinators
            .start(turn, self.replicas.table_mut(), log);
        self.transactions
            .start(turn, self.replicas.table_mut(), log);
    }

    fn on_moved(&mut self, turn: &mut Turn<'_>, log: LogId, moved: Moved) {
        let Some(partition) = self.replicas.table().get(log) else {
            return;
        };
        let is_follower = partition.following().is_some();
        turn.release(log, moved.stored_before, partition.stored(), partition.hw());
        if moved.committed {
            handlers::wake(turn, &self.replicas, log, moved.settled);
            self.shares.on_log_changed(turn, self.replicas.table(), log);
            self.transactions
                .send_due_markers(turn, self.replicas.table_mut(), log);
        }
        if moved.written && is_follower {
            // A follower's high watermark can be ahead of what it has written.
            handlers::wake(turn, &self.replicas, log, true);
        }
        if moved.written {
            self.coordinators
                .load_on(turn, self.replicas.table_mut(), log);
            self.transactions
                .load_on(turn, self.replicas.table_mut(), log);
        }
    }

    /// An operation on the object store has ended.
    pub(crate) fn on_remote(&mut self, turn: &mut Turn<'_>, id: RemoteId, result: RemoteResult) {
        match id {
            RemoteId::Fetch(..) | RemoteId::Search(_) => {
                if result
                    .as_ref()
                    .is_err_and(|error| error.cause == Cause::Missing)
                {
                    self.replicas.on_remote(turn, id, result.clone());
                }
                let mut chunk = self.replicas.table().on_remote_read(turn, id, result);
                if let Some(chunk) = &mut chunk
                    && let Some(cause) = chunk.failure
                {
                    chunk.is_lost = self.replicas.tiering().proves_loss(turn.image, cause);
                }
                self.on_chunk(turn, chunk);
            }
            _ => self.replicas.on_remote(turn, id, result),
        }
    }

    pub(crate) fn on_listed(
        &mut self,
        turn: &mut Turn<'_>,
        id: RemoteId,
        mut listing: Vec<(String, u64)>,
    ) {
        if let RemoteId::Sweep(Some(log)) = id
            && let Some(partition) = self.replicas.table().get(log)
        {
            partition.remove_truncated(turn.image, &mut listing);
        }
        let keys = listing.into_iter().map(|(key, _)| key).collect();
        self.on_remote(turn, id, Ok(RemoteDone::Listed(keys)));
    }

    /// Something went away without a last word.
    pub(crate) fn on_lost(&mut self, turn: &mut Turn<'_>, lost: Lost) {
        match lost {
            Lost::Connection(conn) => {
                self.on_disconnect(turn, conn);
                self.controller.on_connection_lost(conn);
                turn.admitted.forget(conn);
                turn.fetch_sessions.close(conn);
                self.replicas.leading_mut().sessions_mut().close(conn);
            }
            Lost::Call(peer, id) => {
                if let Some(call) = turn.calls.take(id) {
                    self.on_call_lost(turn, peer.broker, id, call);
                }
            }
            Lost::Listener(id) => {
                self.gone.on_refused(turn, id);
                hasten_session(turn, id);
                membership::maybe_handed_over(turn, &mut self.replicas);
            }
        }
    }

    /// A timer fires.
    pub(crate) fn on_timer(&mut self, turn: &mut Turn<'_>, timer: TimerId) {
        let replicas = &mut self.replicas;
        match timer {
            TimerId::Session { log, .. }
            | TimerId::Rebalance { log, .. }
            | TimerId::Sync { log, .. }
            | TimerId::MemberRebalance { log, .. }
            | TimerId::Transaction { log, .. }
            | TimerId::Markers { log, .. }
            | TimerId::Expiry(log) => {
                self.coordinators
                    .on_timer(turn, replicas.table_mut(), log, &timer);
                self.transactions
                    .on_timer(turn, replicas.table_mut(), log, &timer);
            }
            TimerId::Heartbeat => self.announce(turn),
            TimerId::OwnSession => membership::on_session_over(turn, replicas),
            TimerId::Doubt => self.session.doubt(turn, replicas),
            TimerId::BrokerSession(broker) => self.controller.on_session_over(turn, broker),
            TimerId::Balance => self.controller.on_balance_check(turn),
            TimerId::ReplicaBalance | TimerId::DeadBroker(_) => self.controller.move_replicas(turn),
            TimerId::RemoteReads => handlers::on_remote_reads_timer(turn, replicas),
            TimerId::ShareGroup(group) => {
                self.shares.on_group_timer(turn, replicas.table(), &group)
            }
            TimerId::SharePartition { group, log } => {
                self.shares
                    .on_partition_timer(turn, replicas.table(), &group, log)
            }
            TimerId::Lag(_)
            | TimerId::InSync
            | TimerId::Fetch(_)
            | TimerId::Stored(_)
            | TimerId::Backpressure
            | TimerId::Join(..)
            | TimerId::Retention
            | TimerId::Producers
            | TimerId::Compaction
            | TimerId::Scrub
            | TimerId::Unreadable(_)
            | TimerId::Flush(_)
            | TimerId::Syncs
            | TimerId::RemoteSweep
            | TimerId::Tiering => replicas.on_timer(turn, &timer),
            // Nobody took over in time.
            TimerId::HandOver => membership::leave(turn, replicas),
            // Whoever waited for it looks.
            TimerId::Yield | TimerId::Broken(_) | TimerId::Gone(_) => {}
            TimerId::Park(id) => self.on_deadline(turn, id),
        }
    }

    /// The broker stops in an orderly way.
    pub(crate) fn stop(&mut self, turn: &mut Turn<'_>) {
        let before = core::mem::replace(turn.stage, Stage::Stopping);
        if membership::hand_over(turn, &mut self.replicas, before == Stage::Registered) {
            // The heartbeat says that this broker wants to stop, and so do those that follow.
            self.announce(turn);
        }
    }
}
