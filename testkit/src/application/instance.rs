//! What is known of one instance of the application.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use highwater_core::Offset;

use crate::schedule::{Point, PointKind};
use crate::traffic::{Member, Partition, Request, Response};

/// The number of recent batches from which the processing time is estimated.
const WORK_SAMPLES: usize = 9;

/// Faults spare an instance with a share record that was delivered this often. More faults would use up the group's delivery limit,
/// and the group would then drop the record through no fault of the application.
const SPARED_DELIVERY_COUNT: i16 = 3;

#[derive(Default, Debug)]
pub(crate) struct Instance {
    pub(crate) name: String,
    pub(crate) points: BTreeSet<Point>,
    /// The groups that it has ever used, with the latest at the end.
    pub(crate) groups: Vec<String>,
    /// True while a fault's episode lasts.
    pub(crate) is_busy: bool,
    /// The number of responses that delivered, wrote or committed records.
    pub(crate) progress: u64,
    /// The number of successful commits, outside transactions or of transactions.
    pub(crate) commits: u64,
    /// The offset after the last delivered record, for each partition with records that no instance has committed.
    pub(crate) uncommitted: BTreeMap<Partition, Offset>,
    /// The number of deliveries from each partition.
    pub(crate) reads: BTreeMap<Partition, u64>,
    /// The number of acknowledged writes to each partition.
    pub(crate) writes: BTreeMap<Partition, u64>,
    /// The partitions that its latest message writes to.
    pub(crate) written: Vec<Partition>,
    pub(crate) assignments: u64,
    /// The times from a delivery to the next write or commit.
    work: VecDeque<Duration>,
    /// The times from a delivery to the next commit, while no fault affected it.
    commit_delays: VecDeque<Duration>,
    /// `None` while it is down.
    pub(crate) run: Option<Run>,
}

/// The state that ends with a process.
#[derive(Default, Debug)]
pub(crate) struct Run {
    /// True once it has joined its group, fetched or produced.
    pub(crate) is_ready: bool,
    pub(crate) has_fetched: bool,
    pub(crate) is_stalled: bool,
    /// The topic that rejects its writes.
    pub(crate) outage: Option<String>,
    /// When it first received records after its last commit.
    pub(crate) uncommitted_since: Option<Duration>,
    pub(crate) is_spared: bool,
    pub(crate) members: BTreeSet<Member>,
    /// The offset at which it began to fetch each partition.
    pub(crate) first_positions: BTreeMap<Partition, Offset>,
    /// The instance that has taken one of its transactional IDs while no fault affected it, and that ID.
    pub(crate) displaced_by: Option<(usize, String)>,
    delivered_at: Option<Duration>,
}

fn median(times: &VecDeque<Duration>) -> Option<Duration> {
    let mut times = Vec::from_iter(times.iter().copied());
    times.sort_unstable();
    times.get(times.len() / 2).copied()
}

/// Returns the step that a request is.
pub(super) fn point_of(request: &Request) -> Point {
    let (kind, name) = match request.api {
        "ShareFetch" | "ShareAcknowledge" if !request.commits.is_empty() => {
            (PointKind::Acknowledge, "ShareAcknowledge")
        }
        api @ ("Fetch" | "ShareFetch") => (PointKind::Read, api),
        api @ "Produce" if request.acks == Some(-1) => (PointKind::Write, api),
        api @ "Produce" => (PointKind::UnsafeWrite, api),
        api if !request.commits.is_empty() => (PointKind::Commit, api),
        api @ "EndTxn" if request.is_commit => (PointKind::EndTransaction, api),
        api => (PointKind::OtherRequest, api),
    };
    Point::new(kind, name)
}

impl Instance {
    pub(crate) fn group(&self) -> &str {
        self.groups.last().map_or("", String::as_str)
    }

    /// Returns true if both have been members of one group.
    pub(crate) fn shares_group_with(&self, other: &Self) -> bool {
        self.groups.iter().any(|group| other.groups.contains(group))
    }

    /// Returns the usual time for which it works on delivered records.
    pub(crate) fn work_time(&self) -> Option<Duration> {
        median(&self.work)
    }

    pub(crate) fn commit_interval(&self) -> Option<Duration> {
        median(&self.commit_delays)
    }

    /// Records a commit of new offsets.
    pub(super) fn on_commit(&mut self, now: Duration) {
        self.progress += 1;
        self.commits += 1;
        if let Some(since) = self
            .run
            .as_mut()
            .and_then(|run| run.uncommitted_since.take())
            && !self.is_busy
        {
            self.commit_delays.push_front(now.saturating_sub(since));
            self.commit_delays.truncate(WORK_SAMPLES);
        }
    }

    pub(super) fn on_request(&mut self, request: &Request, point: &Point, now: Duration) {
        self.points.insert(point.clone());
        self.written = request
            .writes
            .iter()
            .map(|batch| batch.partition.clone())
            .collect();
        if let Some(group) = request
            .group
            .as_ref()
            .filter(|group| !self.groups.contains(group))
        {
            self.groups.push(group.clone());
        }
        let Some(run) = &mut self.run else { return };
        run.members.extend(
            request
                .member
                .clone()
                .filter(|member| !member.id.is_empty()),
        );
        run.has_fetched |= point.kind == PointKind::Read;
        run.is_ready |= run.has_fetched || request.acks.is_some();
        for (partition, offset) in &request.positions {
            run.first_positions
                .entry(partition.clone())
                .or_insert(*offset);
        }
        self.progress += u64::from(request.acks == Some(0));
        if (request.acks.is_some() || !request.commits.is_empty())
            && let Some(since) = run.delivered_at.take()
        {
            self.work.push_front(now.saturating_sub(since));
            self.work.truncate(WORK_SAMPLES);
        }
    }

    pub(super) fn on_response(&mut self, request: &Request, response: &Response, now: Duration) {
        let has_written = response.written.iter().any(|(_, result)| result.is_ok());
        self.progress += u64::from(has_written || !response.reads.is_empty());
        self.assignments += u64::from(response.is_assignment);
        self.written = response
            .written
            .iter()
            .map(|(partition, _)| partition.clone())
            .collect();
        for (partition, _) in response.written.iter().filter(|(_, result)| result.is_ok()) {
            *self.writes.entry(partition.clone()).or_default() += 1;
        }
        for batch in &response.reads {
            *self.reads.entry(batch.partition.clone()).or_default() += 1;
            self.uncommitted.extend(
                batch
                    .records
                    .last()
                    .map(|record| (batch.partition.clone(), record.offset + 1)),
            );
        }
        let Some(run) = &mut self.run else { return };
        if let (Some(member), Some(id)) = (
            &request.member,
            response.member_id.clone().filter(|id| !id.is_empty()),
        ) {
            run.members.insert(Member {
                id,
                ..member.clone()
            });
        }
        run.is_ready |= response.is_assignment;
        if !response.reads.is_empty() {
            run.delivered_at.get_or_insert(now);
            run.is_spared = response.delivery_count >= SPARED_DELIVERY_COUNT;
            run.outage.take_if(|_| run.is_spared);
            if !self.is_busy {
                run.uncommitted_since.get_or_insert(now);
            }
        }
    }
}
