//! Chooses the partitions of a fetch response, and assembles their rows.
//!
//! In a session, planning stops once the response is full, and the session serves the remaining partitions later. A fetch without one has
//! every partition planned: sizes are estimates, so stopping early could starve the same partitions each time.

use alloc::vec::Vec;

use super::racks::RackConsumer;
use super::remote::RemoteNeeds;
use super::throttle::Throttled;
use super::{Reader, Ready, ready_one, replica, wanted};
use crate::config::Config;
use crate::error::ErrorCode;
use crate::ids::{ConnId, LogId, ReqId};
use crate::image::Image;
use crate::protocol::FetchReply;
use crate::replica::{ReplicaTable, Replicas};
use crate::turn::{CachedPartition, Coverage, RemoteReads, SessionView, Turn};
use crate::wire::generated::fetch_request::FetchPartition;
use crate::wire::generated::fetch_response::{FetchableTopicResponse, LeaderIdAndEpoch};
use crate::wire::generated::{FetchRequest, FetchResponse};
use crate::wire::{Str, Uuid};

/// The first version that tells who leads instead (KIP-951).
const TELLS_LEADER: i16 = 12;

pub(super) fn plan_for_consumer(
    turn: &Turn<'_>,
    replicas: &Replicas,
    id: ReqId,
    version: i16,
    request: &FetchRequest,
) -> Ready {
    let mut planner = Planner::new(
        (turn.image, turn.config, turn.remote_reads),
        replicas,
        version,
        request,
    );
    if let Some(changed) = turn.fetch_sessions.changed(id, request.session_epoch) {
        planner.fill(changed.map(|one| (&one.topic, one.topic_id, &one.asked)));
    } else {
        for topic in &request.topics {
            planner.begin_topic(&topic.topic, topic.topic_id, topic.partitions.len());
            topic
                .partitions
                .iter()
                .for_each(|asked| planner.add_row(asked));
        }
    }
    planner.ready
}

pub(super) fn plan_for_follower(
    turn: &Turn<'_>,
    replicas: &Replicas,
    conn: ConnId,
    version: i16,
    request: &FetchRequest,
) -> Ready {
    let mut planner = Planner::new(
        (turn.image, turn.config, turn.remote_reads),
        replicas,
        version,
        request,
    );
    let (sessions, no_name) = (replicas.leading().sessions(), Str::default());
    let mut throttled = Throttled::new(turn, replicas.leading().throttle(), request);
    let mut admit = |&(topic, asked): &(Uuid, &FetchPartition)| {
        throttled.admit(turn, replicas.table(), topic, asked)
    };
    let changed = sessions.changed(conn).filter(&mut admit);
    planner.fill(changed.map(|(topic, asked)| (&no_name, topic, asked)));
    if planner.ready.coverage.is_partial {
        let forced = sessions.still_forced(conn, &planner.ready.reply.response);
        for (topic, asked) in forced.into_iter().filter(admit) {
            let no_records = FetchPartition {
                partition_max_bytes: 0,
                ..asked.clone()
            };
            planner.add(&no_name, topic, &no_records);
        }
    }
    throttled.mark(&mut planner.ready.reply.plans);
    planner.ready
}

/// Returns true if a fetch that looked at an idle partition would find neither records nor other news.
pub(crate) fn is_still_idle(
    image: &Image,
    config: &Config,
    replicas: &Replicas,
    (view, log, one): (&SessionView, LogId, &CachedPartition),
) -> bool {
    let request = FetchRequest {
        session_id: 1,
        isolation_level: view.isolation_level,
        rack_id: view.rack.clone(),
        ..FetchRequest::default()
    };
    let remote = RemoteReads::default();
    let mut planner = Planner::new((image, config, &remote), replicas, view.version, &request);
    planner.add(&one.topic, one.topic_id, &one.asked);
    let Ready {
        reply, coverage, ..
    } = planner.ready;
    coverage.caught_up == [((0, 0), log)]
        && !one.is_news(&reply.response.responses[0].partitions[0])
}

struct Planner<'a> {
    image: &'a Image,
    remote: &'a RemoteReads,
    replicas: &'a ReplicaTable,
    version: i16,
    request: &'a FetchRequest,
    nearby: Option<RackConsumer<'a>>,
    /// The id of the response's last topic.
    topic: Result<Uuid, ErrorCode>,
    ready: Ready,
}

impl<'a> Planner<'a> {
    fn new(
        (image, config, remote): (&'a Image, &'a Config, &'a RemoteReads),
        replicas: &'a Replicas,
        version: i16,
        request: &'a FetchRequest,
    ) -> Self {
        let ready = Ready {
            reply: FetchReply {
                response: FetchResponse {
                    session_id: request.session_id,
                    ..FetchResponse::default()
                },
                plans: Vec::new(),
                max_bytes: request.max_bytes.max(0).unsigned_abs(),
            },
            bytes: 0,
            urgent: false,
            logs: Vec::new(),
            remote: RemoteNeeds::default(),
            coverage: Coverage::default(),
        };
        let nearby = RackConsumer::new(image, config, replicas, &request.rack_id);
        Self {
            image,
            remote,
            replicas: replicas.table(),
            version,
            request,
            nearby: nearby.filter(|_| replica(request).is_none()),
            topic: Err(ErrorCode::UnknownTopicOrPartition),
            ready,
        }
    }

    /// Adds partitions until the response is full.
    fn fill<'r>(&mut self, rows: impl Iterator<Item = (&'r Str, Uuid, &'r FetchPartition)>) {
        for (name, id, asked) in rows {
            if self.ready.bytes >= wanted(self.request.max_bytes).max(1) {
                self.ready.coverage.is_partial = true;
                return;
            }
            self.add(name, id, asked);
        }
    }

    /// Adds a partition. Consecutive partitions of a topic share its entry, as in [`CachedPartition::add_to`].
    fn add(&mut self, name: &Str, id: Uuid, asked: &FetchPartition) {
        let last = self.ready.reply.response.responses.last();
        if !last.is_some_and(|last| last.topic_id == id && last.topic == *name) {
            self.begin_topic(name, id, 1);
        }
        self.add_row(asked);
    }

    fn begin_topic(&mut self, name: &Str, topic_id: Uuid, rows: usize) {
        self.topic = self.image.resolve(self.version >= 13, name, topic_id);
        let topic = FetchableTopicResponse {
            topic: name.clone(),
            topic_id,
            partitions: Vec::with_capacity(rows),
            ..FetchableTopicResponse::default()
        };
        self.ready.reply.response.responses.push(topic);
    }

    /// Adds a partition of the topic that was begun last.
    fn add_row(&mut self, asked: &FetchPartition) {
        let (ready, reader) = (&mut self.ready, Reader::of(self.request));
        let at = ready.reply.response.responses.len() - 1;
        let place = (at, ready.reply.response.responses[at].partitions.len());
        let follower = replica(self.request);
        let found =
            (self.replicas).local_for_fetch(self.image, self.topic, asked.partition, follower);
        let found = found.map(|log| self.replicas.partition(log));
        let was_urgent = ready.urgent;
        let mut row = ready_one(
            found,
            asked,
            place,
            (reader, self.nearby),
            self.remote,
            ready,
        );
        if let Ok(partition) = found
            && partition.opens_soon()
            && !reader.is_follower()
        {
            // Opening takes a moment, and this broker may be the leader then. The error is sent only if the wait ends first.
            ready.urgent = was_urgent;
            ready.watch(partition.id, place, 0);
        }
        let moved = row.error_code == ErrorCode::NotLeaderOrFollower.code()
            || row.error_code == ErrorCode::FencedLeaderEpoch.code();
        if moved && self.version >= TELLS_LEADER {
            row.current_leader = current_leader(self.image, self.topic, asked.partition);
        }
        ready.reply.response.responses[at].partitions.push(row);
    }
}

fn current_leader(
    image: &Image,
    topic: Result<Uuid, ErrorCode>,
    partition: i32,
) -> LeaderIdAndEpoch {
    let partition = topic
        .ok()
        .and_then(|topic| image.partition(topic, partition));
    partition.map_or_else(LeaderIdAndEpoch::default, |partition| LeaderIdAndEpoch {
        leader_id: partition.leader.map_or(-1, |leader| leader.0),
        leader_epoch: partition.leader_epoch,
        ..LeaderIdAndEpoch::default()
    })
}
