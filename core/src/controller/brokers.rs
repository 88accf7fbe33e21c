//! Brokers come and go (KIP-631): what the active controller decides when they register, and when they say that they are alive.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::elections::Ended;
use super::sessions::{fence, heard};
use super::{Controller, Ruling, elections, upgrade};
use crate::command::Record;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ConnId, MetaIndex};
use crate::image::{Image, Registration};
use crate::mutant;
use crate::notice::Notice;
use crate::protocol::Decided;
use crate::turn::Turn;
use crate::wire::generated::broker_record::BrokerEndpoint;
use crate::wire::generated::broker_registration_request::Listener;
use crate::wire::generated::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, AlterPartitionRequest,
    AlterRemoteLogsRequest, BookmarkRecord, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
    BrokerRecord, BrokerRegistrationRequest, BrokerRegistrationResponse, ClusterRecord,
    LaterMetadataRecord, ProducerIdsRecord,
};
use crate::wire::{Str, Uuid};

/// Producer ids in a block, as in Kafka.
const BLOCK: i32 = 1000;

impl Controller {
    /// A broker announces itself.
    pub(crate) fn register_broker(
        &mut self,
        turn: &mut Turn<'_>,
        conn: ConnId,
        request: &BrokerRegistrationRequest,
    ) -> Ruling<BrokerRegistrationResponse> {
        let is_own = request.incarnation_id == Uuid(turn.boot.incarnation)
            && request.broker_id == turn.me().0;
        mutant!(ControllerRefusesItself => is_own = false);
        if let Some(response) = known_or_refused(self.planned(turn.image), request, is_own) {
            return (response, None);
        }
        let image = self.planned.as_ref().unwrap_or(turn.image);
        let (id, directory) = (BrokerId(request.broker_id), &holder_ids(image, request)[..]);
        let known = image.brokers.get(&id);
        let holder = known.and_then(|broker| former_holder(broker, request));
        let is_old_copy = holder.is_some() && holder == known.map(|broker| broker.incarnation);
        let is_newer = is_old_copy && self.is_newer_than_metadata(image, request);
        let is_first = known.is_none();
        if is_old_copy && !is_own {
            self.processes.on_old_copy(id, request.incarnation_id);
        }
        if let Err(code) = self.processes.check(turn, image, conn, request) {
            return (refused(code), None);
        }
        let ended = match known {
            _ if holder.is_some() => Ended::Replaced,
            Some(broker) if broker.epoch == request.previous_broker_epoch => Ended::Stopped,
            _ => Ended::Killed,
        };
        let mut record = registered(request);
        let counted_on = known.filter(|broker| ended == Ended::Killed && !broker.fenced);
        let dead_run = counted_on.map(|broker| broker.epoch);
        self.heard.remove(&id);
        self.hear(turn, id, -1);
        self.step_downs.remove(&id);
        self.log_ends.remove(&id);
        self.growth.remove(&id);
        let image = self.planned(turn.image);
        let (mut all, mut others) = (Vec::from([id]), Vec::new());
        let was_killed = dead_run.is_some();
        mutant!(LastBackLeads => was_killed = false);
        if was_killed {
            for (other, record) in self.still_killed(image).filter(|(other, _)| *other != id) {
                all.push(other);
                others.push(record.clone());
            }
        }
        // The controller's former self is fenced by nobody: others that have everything would leave it in sync alone, and it has nothing.
        let is_urgent = is_own && ended == Ended::Replaced;
        let awaits_others = ended != Ended::Stopped
            && !is_urgent
            && all
                .iter()
                .any(|id| self.awaits_others(image, *id, turn.me()));
        if awaits_others {
            // Who is alive is not known yet, and it matters: it asks again soon. It is not silent meanwhile: were it fenced before
            // those that it waits for, they would be left in sync, and be dead.
            if image.is_alive(id) {
                heard(turn, id);
            }
            self.killed
                .extend(dead_run.map(|epoch| (id, (epoch, record))));
            return (refused(ErrorCode::BrokerNotAvailable), None);
        }
        let mut records = match image.cluster_id {
            None => founding(turn),
            Some(_) => Vec::new(),
        };
        let (changes, orphaned) = if others.is_empty() {
            elections::restarted(image, (id, directory), ended)
        } else {
            let changes = elections::killed_together(image, &all);
            // The proposal may be refused, and another of them ask next.
            self.killed
                .extend(dead_run.map(|epoch| (id, (epoch, record.clone()))));
            (changes, false)
        };
        if orphaned && !is_newer {
            turn.notice(Notice::DataLost { broker: id });
        }
        if is_old_copy && !is_newer {
            turn.notice(Notice::OutdatedDirectory { broker: id });
        }
        // Before it is known with another data folder: partitions remember the one that was in sync.
        records.extend(changes);
        let image = self.planned(turn.image);
        let track = |holder| elections::track_last_copies(image, (id, directory), holder, is_newer);
        records.extend(holder.into_iter().flat_map(track));
        if let Record::Broker(record) = &mut record {
            (record.clean_start, record.old_copy) = (ended == Ended::Stopped, is_old_copy);
        }
        records.push(record);
        records.append(&mut others);
        let proposal = self.propose(turn, records);
        heard(turn, id);
        self.await_last_known(turn, &all);
        self.processes.on_request(id, conn);
        self.processes.on_registered(request, is_first);
        let epoch = self.planned(turn.image).index.0 as i64;
        (let_in(epoch), Some(proposal))
    }

    /// Returns true if a directory lacks the registered process only because the metadata went back.
    ///
    /// 1. Process A of broker 1 registers, and the metadata is backed up.
    /// 2. Process B registers. From then on the directory lists only B, and has a bookmark of that later metadata.
    /// 3. The backup is restored. It knows only A, as if the directory were a copy from before A.
    ///
    /// No log is lost, and the broker reports the metadata itself. But it must leave its ISRs as an old copy does. It may have left them in
    /// the lost metadata, and would then lead without the records that the others have acknowledged since.
    fn is_newer_than_metadata(&self, image: &Image, request: &BrokerRegistrationRequest) -> bool {
        let (id, bookmarks) = (BrokerId(request.broker_id), &request.bookmarks[..]);
        let Some((registered, reached)) =
            (image.brokers.get(&id)).zip(image.index_of_bookmarks(bookmarks))
        else {
            return false;
        };
        // A directory of another history does lack records if the broker has run on this one since the fork.
        let has_run_since = registered.epoch > reached.0 as i64
            || image.bookmark_after(id, reached).is_some()
            || self.processes.has_admitted(id, registered.incarnation);
        image.lacks_any_bookmark(bookmarks) && !has_run_since
    }

    /// Gives a new cluster its id and feature levels. Other nodes can join only afterwards, so a controller-only node cannot leave this
    /// to the first registration.
    pub(crate) fn maybe_found_cluster(&mut self, turn: &mut Turn<'_>) {
        if turn.is_controller() && self.planned(turn.image).cluster_id.is_none() {
            self.propose(turn, founding(turn));
        }
    }

    /// Adds `sasl.scram.initial.users` to a cluster that was founded without them.
    pub(crate) fn maybe_add_initial_users(&mut self, turn: &mut Turn<'_>) {
        let image = self.planned(turn.image);
        if turn.is_controller() && !image.security.credentials.has_had_any {
            self.maybe_propose(turn, initial_users(turn));
        }
    }

    /// Brokers whose dead runs the metadata counts on, and what registers their next. They are let in by one command: one after the other, each
    /// would leave its partitions to those that are as dead, and all would hang on the disk of the last.
    fn still_killed<'a>(
        &'a self,
        image: &'a Image,
    ) -> impl Iterator<Item = (BrokerId, &'a Record)> {
        self.killed.iter().filter_map(|(&id, (epoch, record))| {
            let counts = image.is_alive(id) && image.broker_epoch(id) == Some(*epoch);
            counts.then_some((id, record))
        })
    }

    /// True if this controller has not heard yet of a broker that is in sync where `id` is: it may be alive or not.
    fn awaits_others(&self, image: &Image, id: BrokerId, me: BrokerId) -> bool {
        let unheard = |other: &BrokerId| {
            let others = *other != id && *other != me;
            others && image.is_alive(*other) && !self.heard.contains_key(other)
        };
        let mut partitions = image.topics.values().flat_map(|topic| &topic.partitions);
        partitions.any(|partition| partition.isr.contains(&id) && partition.isr.iter().any(unheard))
    }

    /// A broker is alive. If it was fenced, it is given work again; if it wants to stop, what it leads is handed over.
    pub(crate) fn broker_heartbeat(
        &mut self,
        turn: &mut Turn<'_>,
        conn: ConnId,
        request: &BrokerHeartbeatRequest,
    ) -> Ruling<BrokerHeartbeatResponse> {
        let id = BrokerId(request.broker_id);
        let mut response = BrokerHeartbeatResponse {
            is_caught_up: true,
            is_fenced: false,
            // What is committed by now. What is not cannot have taken effect before this heartbeat was sent.
            metadata_offset: turn.image.index.0 as i64,
            went_back_nodes: turn.evidence.own.went_back.clone(),
            foreign_nodes: turn.evidence.own.foreign.clone(),
            later_metadata_nodes: turn.later_metadata_to_relay(),
            ..BrokerHeartbeatResponse::default()
        };
        if let Err(code) = self.check_broker(turn.image, id, request.broker_epoch) {
            // A controller-only node reports its progress for DescribeQuorum.
            if turn.member(id).is_some() && !self.planned(turn.image).is_alive(id) {
                self.hear(turn, id, request.current_metadata_offset);
                if request.broker_epoch < 0 {
                    turn.compare_clocks(id, request.time_ms, &mut response);
                    self.record_later_metadata(turn, request);
                    self.note_supported(turn.image, request);
                }
            }
            response.error_code = code.code();
            response.is_fenced = true;
            return (response, None);
        }
        self.hear(turn, id, request.current_metadata_offset);
        turn.compare_clocks(id, request.time_ms, &mut response);
        self.processes.on_request(id, conn);
        // This process runs, so a registration that waits to replace it is a copy's.
        self.killed.remove(&id);
        self.note_supported(turn.image, request);
        self.note_corruption(request);
        self.note_last_copies(request);
        self.note_log_ends(id, &request.leaderless_logs);
        self.maybe_add_replicas(turn, request);
        self.record_bookmark(turn, request);
        self.record_later_metadata(turn, request);
        let adopted = self.adopt_store(turn, id, request.proposed_store_id);
        let offline = request.offline_logs.iter().flat_map(|topic| {
            let numbers = topic.partitions.iter();
            numbers.map(|number| (topic.topic_id, *number))
        });
        let offline: BTreeSet<(Uuid, i32)> = offline.collect();
        let image = self.planned(turn.image);
        let broker = &image.brokers[&id];
        let mut records = Vec::new();
        if request.want_shut_down {
            records = elections::handed_over(image, id);
            response.should_shut_down = records.is_empty();
            if records.is_empty() && !broker.fenced && id != turn.me() {
                records.push(fence(id, broker, true));
                records.extend(elections::without(image, id));
            }
        } else if broker.fenced {
            records.push(fence(id, broker, false));
            records.extend(elections::unfenced(image, id));
        } else {
            records = elections::offline(image, id, offline.iter().copied());
            let elected = elections::elect_eligible(image, id, &request.electable_logs);
            let replaced = self.replace_corrupt_leader(image, id, &offline);
            let restoring = self.elect_last_copies(image, id, &offline);
            self.note_step_downs(id, &records);
            records.extend(elected.into_iter().chain(replaced).chain(restoring));
        }
        self.offline.insert(id, offline);
        heard(turn, id);
        // An unclean election must not overtake another change of its partition, so it waits for a heartbeat without one.
        if records.is_empty() && !request.want_shut_down {
            records = self.elect_compared(turn, id);
            records.extend(self.elect_after_crash(turn));
        }
        records.extend(adopted);
        (response, self.maybe_propose(turn, records))
    }

    /// The heartbeat's response does not wait for this command, so a slow quorum ends no session.
    fn record_bookmark(&mut self, turn: &mut Turn<'_>, request: &BrokerHeartbeatRequest) {
        let (broker_id, index) = (request.broker_id, request.bookmark);
        if self
            .planned(turn.image)
            .is_new_bookmark(BrokerId(broker_id), MetaIndex(index as u64))
        {
            self.propose(
                turn,
                Vec::from([Record::Bookmark(BookmarkRecord { broker_id, index })]),
            );
        }
    }

    /// This precedes the elections that the same heartbeat allows, so their leaders never start retention.
    fn record_later_metadata(&mut self, turn: &mut Turn<'_>, request: &BrokerHeartbeatRequest) {
        let (node_id, is_reported) = (request.broker_id, request.has_later_metadata);
        if (is_reported || request.has_no_later_metadata)
            && (self.planned(turn.image))
                .is_later_metadata_unrecorded(BrokerId(node_id), is_reported)
        {
            let record = LaterMetadataRecord {
                node_id,
                is_reported,
            };
            self.propose(turn, Vec::from([Record::LaterMetadata(record)]));
        }
    }

    /// A broker wants producer ids that no other is given.
    pub(crate) fn allocate_producer_ids(
        &mut self,
        turn: &mut Turn<'_>,
        request: &AllocateProducerIdsRequest,
    ) -> Ruling<AllocateProducerIdsResponse> {
        let id = BrokerId(request.broker_id);
        let mut response = AllocateProducerIdsResponse::default();
        if let Err(code) = self.check_broker(turn.image, id, request.broker_epoch) {
            response.error_code = code.code();
            return (response, None);
        }
        response.producer_id_start = self.planned(turn.image).next_producer_id;
        response.producer_id_len = BLOCK;
        let record = ProducerIdsRecord {
            broker_id: id.0,
            count: BLOCK,
            ..ProducerIdsRecord::default()
        };
        let proposal = self.propose(turn, Vec::from([Record::ProducerIds(record)]));
        (response, Some(proposal))
    }

    /// Fences a run of a broker that another has taken the place of.
    pub(super) fn check_broker(
        &self,
        image: &Image,
        id: BrokerId,
        epoch: i64,
    ) -> Result<(), ErrorCode> {
        let broker = self
            .planned(image)
            .brokers
            .get(&id)
            .ok_or(ErrorCode::BrokerIdNotRegistered)?;
        let is_current = broker.epoch == epoch;
        mutant!(I12AnyRunOfBroker => is_current = true);
        match is_current {
            true => Ok(()),
            false => Err(ErrorCode::StaleBrokerEpoch),
        }
    }
}

/// The answer to a registration that changes nothing. Who comes with another data folder waits until its former self is fenced, for that
/// may be another machine with its number. Not so if it `is_own`, the controller's: it is the voter of that number, and has no session to lose.
fn known_or_refused(
    image: &Image,
    request: &BrokerRegistrationRequest,
    is_own: bool,
) -> Option<BrokerRegistrationResponse> {
    if request.listeners.is_empty() {
        return Some(refused(ErrorCode::InvalidRequest));
    }
    if !request.cluster_id.is_empty() && image.excludes_cluster_id(&request.cluster_id) {
        return Some(refused(ErrorCode::InconsistentClusterId));
    }
    if let Some(broker) = image.brokers.get(&BrokerId(request.broker_id)) {
        if broker.incarnation == request.incarnation_id {
            // An answer was lost.
            return Some(let_in(broker.epoch));
        }
        if !broker.fenced && broker.directory != directory(request) && !is_own {
            return Some(refused(ErrorCode::DuplicateBrokerRegistration));
        }
    }
    let known_levels = |name: &str| {
        let mut features = request.features.iter();
        let feature = features.find(|feature| &*feature.name == name)?;
        Some(feature.min_supported_version..=feature.max_supported_version)
    };
    (!image.is_readable(known_levels)).then(|| refused(ErrorCode::UnsupportedVersion))
}

fn let_in(broker_epoch: i64) -> BrokerRegistrationResponse {
    BrokerRegistrationResponse {
        broker_epoch,
        ..BrokerRegistrationResponse::default()
    }
}

fn refused(code: ErrorCode) -> BrokerRegistrationResponse {
    BrokerRegistrationResponse {
        error_code: code.code(),
        ..BrokerRegistrationResponse::default()
    }
}

/// The id of a broker's one data folder.
fn directory(request: &BrokerRegistrationRequest) -> Uuid {
    request.log_dirs.first().copied().unwrap_or(Uuid::ZERO)
}

/// Returns an id of the data directory that the `registered` process had, if the request comes with another or with an old copy.
///
/// A request lists the recent processes that have run on its directory. A copy lacks those since it was taken.
fn former_holder(registered: &Registration, request: &BrokerRegistrationRequest) -> Option<Uuid> {
    let incarnations = &request.previous_incarnations;
    if registered.directory != directory(request) {
        return Some(registered.directory);
    }
    let is_old_copy = !incarnations.is_empty() && !incarnations.contains(&registered.incarnation);
    is_old_copy.then_some(registered.incarnation)
}

/// Returns the ids by which a partition may know a registering broker's directory as the holder of its last copy.
fn holder_ids(image: &Image, request: &BrokerRegistrationRequest) -> Vec<Uuid> {
    let incarnations = &request.previous_incarnations;
    let directories =
        (request.log_dirs.iter()).filter(|id| !image.predates_lost_directory(**id, incarnations));
    directories.chain(incarnations).copied().collect()
}

/// Returns the first records of a new cluster.
fn founding(turn: &Turn<'_>) -> Vec<Record> {
    let cluster = Record::Cluster(ClusterRecord {
        cluster_id: Uuid(turn.boot.new_cluster_id),
        configured_id: turn.config.cluster_id.clone(),
        ..ClusterRecord::default()
    });
    core::iter::once(cluster)
        .chain(upgrade::initial_features(turn))
        .chain(initial_users(turn))
        .collect()
}

fn initial_users(turn: &Turn<'_>) -> Vec<Record> {
    let users = turn.config.initial_users.iter();
    users
        .map(|(user, mechanism, credential)| credential.to_record(user, *mechanism))
        .collect()
}

fn registered(request: &BrokerRegistrationRequest) -> Record {
    let endpoint = |listener: &Listener| BrokerEndpoint {
        name: listener.name.detach(),
        host: listener.host.detach(),
        port: listener.port,
        ..BrokerEndpoint::default()
    };
    Record::Broker(BrokerRecord {
        broker_id: request.broker_id,
        incarnation: request.incarnation_id,
        directory: directory(request),
        endpoints: request.listeners.iter().map(endpoint).collect(),
        rack: request.rack.as_ref().map(Str::detach),
        fenced: false,
        min_insync_replicas: request.min_insync_replicas,
        ..BrokerRecord::default()
    })
}

macro_rules! answered_as_a_whole {
    ($($request:ty,)+) => {
        $(impl Decided for $request {
            fn unanswered(&self, _: i16) -> Self::Response {
                Self::Response::default()
            }
        })+
    };
}

answered_as_a_whole! {
    AllocateProducerIdsRequest,
    AlterPartitionRequest,
    AlterRemoteLogsRequest,
    BrokerHeartbeatRequest,
    BrokerRegistrationRequest,
}
