//! The application under test, as its requests show it, and the faults that wait for it.

mod instance;
mod steps;
#[cfg(test)]
mod tests;
mod traffic;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_core::Offset;

pub(crate) use instance::Instance;
use instance::Run;
pub use steps::Passage;
use steps::Scope;

use crate::episode::{Episode, Operation, Timing};
use crate::lint::{Lint, Warning};
use crate::schedule::{Action, Aim, Point, PointKind, Side};
use crate::story::{Actor, Note, Sent, Story};
use crate::traffic::{Partition, Protocol, Topics};
use crate::usage::{TopicUsage, Usage};

/// A message to pass on.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Forward {
    /// The frame. It is empty if a fault has discarded the message.
    pub bytes: Bytes,
    /// True if the connection must carry nothing, from this frame on, until [`Operation::Release`] or [`Operation::Reset`].
    pub is_held: bool,
    /// The message in words, if the application is narrated.
    pub description: Option<String>,
}

/// What the application has been through.
#[derive(Clone, Copy, Default, Debug)]
#[non_exhaustive]
pub struct Counts {
    /// Processes that were started after another had ended.
    pub restarts: u64,
    /// Assignments that group members have received.
    pub assignments: u64,
    /// Records that a group has received more than once.
    pub redeliveries: u64,
    /// Responses with an error code.
    pub errors: u64,
}

/// Identifies an armed fault.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Ticket(u64);

/// Where a fault may strike.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Target {
    /// It strikes whichever of these instances reaches the point first.
    pub instances: Range<usize>,
    /// If set, it waits for a Produce to this topic.
    pub topic: Option<String>,
}

impl Target {
    /// Returns a target.
    pub fn new(instances: Range<usize>, topic: Option<String>) -> Self {
        Self { instances, topic }
    }
}

#[derive(Debug)]
struct Armed {
    aim: Aim,
    target: Target,
    timing: Timing,
    random: u64,
}

/// Observes the instances of an application, and strikes them with armed faults. Instances are numbered from 0.
pub struct Application {
    pub(crate) instances: Vec<Instance>,
    /// For each instance, the ports that it sees in place of the brokers' own.
    ports: Vec<BTreeMap<i32, i32>>,
    topics: Topics,
    pub(crate) story: Story,
    lint: Lint,
    usage: Usage,
    counts: Counts,
    is_narrating: bool,
    protocols: BTreeMap<String, Protocol>,
    /// The last committed offsets, by group.
    committed: BTreeMap<String, BTreeMap<Partition, Offset>>,
    /// The instance that has last initialised each transactional ID.
    transactional_ids: BTreeMap<String, usize>,
    next_ticket: u64,
    armed: BTreeMap<Ticket, Armed>,
    struck: BTreeMap<Ticket, Episode>,
    /// By the instance that each has struck first.
    pub(crate) shared_outages: BTreeMap<usize, Scope>,
}

impl fmt::Debug for Application {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Application")
            .field("instances", &self.instances)
            .finish_non_exhaustive()
    }
}

impl Application {
    /// Returns an application without instances. `identify` returns a record's ID, given its topic. If `is_narrating`, messages get
    /// descriptions and records get [notes](Self::take_notes).
    pub fn new(
        identify: impl Fn(&str, &Record) -> Option<Bytes> + Send + 'static,
        is_narrating: bool,
    ) -> Self {
        Self {
            instances: Vec::new(),
            ports: Vec::new(),
            topics: Topics::default(),
            story: Story::new(Box::new(identify)),
            lint: Lint::default(),
            usage: Usage::default(),
            counts: Counts::default(),
            is_narrating,
            protocols: BTreeMap::new(),
            committed: BTreeMap::new(),
            transactional_ids: BTreeMap::new(),
            next_ticket: 0,
            armed: BTreeMap::new(),
            struck: BTreeMap::new(),
            shared_outages: BTreeMap::new(),
        }
    }

    /// Adds an instance that is down, and returns its number. Its responses get each broker's port replaced as `ports` says.
    pub fn add_instance(&mut self, name: &str, ports: BTreeMap<i32, i32>) -> usize {
        let mut instance = Instance::default();
        name.clone_into(&mut instance.name);
        self.instances.push(instance);
        self.ports.push(ports);
        self.instances.len() - 1
    }

    /// Records that an instance's process has started.
    pub fn on_start(&mut self, instance: usize) {
        self.counts.restarts += u64::from(!self.instances[instance].points.is_empty());
        self.instances[instance].run = Some(Run::default());
    }

    /// Records that an instance's process has ended. Returns the operations that end its sessions and its transactions at once,
    /// where the brokers would wait for their timeouts.
    pub fn on_exit(&mut self, instance: usize) -> Vec<Operation> {
        let mut operations = self.expire_transactions(instance);
        operations.extend(self.expire_sessions(instance));
        self.instances[instance].run = None;
        self.instances[instance].uncommitted.clear();
        operations
    }

    pub(crate) fn expire_sessions(&self, instance: usize) -> Vec<Operation> {
        // They stay known, because a member of a KIP-848 group keeps its ID when it joins again.
        let members = self.instances[instance]
            .run
            .iter()
            .flat_map(|run| &run.members);
        members.cloned().map(Operation::ExpireSession).collect()
    }

    pub(crate) fn expire_transactions(&mut self, index: usize) -> Vec<Operation> {
        let ids = Vec::from_iter(
            self.transactional_ids
                .extract_if(.., |_, owner| *owner == index)
                .map(|(id, _)| id),
        );
        let instance = &self.instances[index];
        for id in &ids {
            self.story.end_transaction(
                Actor {
                    index,
                    name: &instance.name,
                    group: instance.group(),
                },
                id,
                false,
            );
        }
        ids.into_iter().map(Operation::AbortTransaction).collect()
    }

    /// Makes a fault strike when `target`, or else any instance, next reaches its point. `random` decides the details.
    pub fn arm(&mut self, aim: Aim, target: Option<usize>, timing: Timing, random: u64) -> Ticket {
        let instances = target.map_or(0..usize::MAX, |index| index..index.saturating_add(1));
        self.arm_at(aim, Target::new(instances, None), timing, random)
    }

    /// Like [`Self::arm`], for some of the instances or for one topic.
    pub fn arm_at(&mut self, aim: Aim, target: Target, timing: Timing, random: u64) -> Ticket {
        self.next_ticket += 1;
        self.armed.insert(
            Ticket(self.next_ticket),
            Armed {
                aim,
                target,
                timing,
                random,
            },
        );
        Ticket(self.next_ticket)
    }

    /// Returns true if a fault has struck, and its episode has not been taken.
    pub fn has_struck(&self, ticket: Ticket) -> bool {
        self.struck.contains_key(&ticket)
    }

    /// Disarms a fault. If it has struck, returns the episode that the driver must now run to its end.
    pub fn disarm(&mut self, ticket: Ticket) -> Option<Episode> {
        self.armed.remove(&ticket);
        self.struck.remove(&ticket)
    }

    /// Begins the episode of the first armed fault that matches, and returns its action and its topic.
    fn strike(
        &mut self,
        index: usize,
        point: &Point,
        side: Side,
        applies: impl Fn(Action, &Timing) -> bool,
    ) -> Option<(Action, Option<String>)> {
        let instance = &self.instances[index];
        if instance.is_busy || instance.run.as_ref()?.is_spared {
            return None;
        }
        let matches = |Armed {
                           aim,
                           target,
                           timing,
                           ..
                       }: &Armed| {
            // A fault can be armed for a Produce before its `acks` are known.
            let is_point = aim.point == *point
                || (aim.point.kind, point.kind) == (PointKind::Write, PointKind::UnsafeWrite);
            is_point
                && aim.side == side
                && target.instances.contains(&index)
                && target
                    .topic
                    .as_ref()
                    .is_none_or(|topic| instance.written.iter().any(|(name, _)| name == topic))
                && applies(aim.action, timing)
        };
        let (
            ticket,
            Armed {
                aim,
                target,
                timing,
                random,
            },
        ) = self
            .armed
            .extract_if(.., |_, armed| matches(armed))
            .next()?;
        let action = aim.action;
        let episode = Episode::begin(self, index, aim, timing, random);
        self.struck.insert(ticket, episode);
        Some((action, target.topic))
    }

    /// Returns the steps that an instance, or else any instance, has been seen to take.
    pub fn points(&self, instance: Option<usize>) -> BTreeSet<Point> {
        let chosen = self
            .instances
            .iter()
            .enumerate()
            .filter(|(index, _)| instance.is_none_or(|instance| instance == *index));
        chosen
            .flat_map(|(_, instance)| instance.points.iter().cloned())
            .collect()
    }

    /// Returns true if an instance's process has joined its group, fetched or produced.
    pub fn is_ready(&self, instance: usize) -> bool {
        self.instances[instance]
            .run
            .as_ref()
            .is_some_and(|run| run.is_ready)
    }

    /// Returns true if an instance's process has sent a Fetch or a ShareFetch.
    pub fn has_fetched(&self, instance: usize) -> bool {
        self.instances[instance]
            .run
            .as_ref()
            .is_some_and(|run| run.has_fetched)
    }

    /// Returns a number that grows whenever records are delivered, written or committed.
    pub fn progress(&self) -> u64 {
        self.instances
            .iter()
            .map(|instance| instance.progress)
            .sum()
    }

    /// Returns a number that grows whenever records are delivered or committed.
    pub fn consumption(&self) -> u64 {
        self.instances
            .iter()
            .map(|instance| instance.commits + instance.reads.values().sum::<u64>())
            .sum()
    }

    /// Returns the topics of which a running instance holds records that it has not committed. Topics without any commit are left out.
    pub fn uncommitted_topics(&self) -> BTreeSet<&str> {
        let committed = BTreeSet::from_iter(
            self.committed
                .values()
                .flat_map(BTreeMap::keys)
                .map(|(topic, _)| topic),
        );
        let held = self
            .instances
            .iter()
            .flat_map(|instance| instance.uncommitted.keys());
        held.filter(|(topic, _)| committed.contains(topic))
            .map(|(topic, _)| topic.as_str())
            .collect()
    }

    /// Returns the first instance that is in one of this instance's groups, which may be the instance itself.
    pub fn first_peer(&self, instance: usize) -> usize {
        self.instances
            .iter()
            .position(|other| other.shares_group_with(&self.instances[instance]))
            .unwrap_or(instance)
    }

    /// Returns true while a fault's episode affects an instance.
    pub fn is_faulted(&self, instance: usize) -> bool {
        self.instances[instance].is_busy
    }

    /// Returns what the instances have done with each topic.
    pub fn usage(&self) -> &BTreeMap<String, TopicUsage> {
        &self.usage.0
    }

    /// Returns the group in which an instance consumes a topic. A retry topic often has a group of its own.
    pub(crate) fn group_for(&self, instance: usize, topic: &str) -> &str {
        let instance = &self.instances[instance];
        self.usage
            .group_for(topic, &instance.groups)
            .map_or_else(|| instance.group(), String::as_str)
    }

    /// Returns the groups that the instances have joined.
    pub fn groups(&self) -> &BTreeMap<String, Protocol> {
        &self.protocols
    }

    /// Returns the offsets that each group has last been seen to commit. For a share group they are its last acknowledgements.
    pub fn committed(&self) -> &BTreeMap<String, BTreeMap<Partition, Offset>> {
        &self.committed
    }

    /// Returns how many records these instances have committed first, and written afterwards.
    pub fn early_commits(&self, instances: Range<usize>) -> usize {
        instances
            .filter_map(|index| self.story.early.counts.get(&index))
            .sum()
    }

    /// Returns the usual time from a delivery to the next commit, for the slowest instance.
    pub fn commit_interval(&self) -> Option<Duration> {
        self.instances
            .iter()
            .filter_map(Instance::commit_interval)
            .max()
    }

    /// Returns true if a running instance uses Kafka Streams, as its group protocol or its member ID shows.
    pub fn is_kafka_streams(&self) -> bool {
        let runs = self.instances.iter().flat_map(|instance| &instance.run);
        runs.flat_map(|run| &run.members).any(|member| {
            member.protocol == Protocol::Streams || member.id.contains("-StreamThread-")
        })
    }

    /// Returns the lowest offset at which a running instance began to fetch a partition.
    pub fn first_position(&self, partition: &Partition) -> Option<Offset> {
        let runs = self
            .instances
            .iter()
            .filter_map(|instance| instance.run.as_ref());
        runs.filter_map(|run| run.first_positions.get(partition).copied())
            .min()
    }

    /// Returns the records that the instances have tried to write, by topic and ID. A topic is listed even if none of its records has an ID.
    pub fn sent(&self) -> &BTreeMap<String, BTreeMap<Bytes, Sent>> {
        &self.story.sent
    }

    /// Returns the lines of the records' stories since the last call.
    pub fn take_notes(&mut self) -> Vec<Note> {
        std::mem::take(&mut self.story.notes)
    }

    /// Returns the risks that the requests have revealed.
    pub fn warnings(&self) -> Vec<Warning> {
        self.lint.warnings()
    }

    /// Returns the warning `fencing` if it has happened so often that the instances spend their time restarting.
    pub fn repeated_fencing(&self) -> Option<Warning> {
        self.lint.repeated_fencing()
    }

    /// Returns what the application has been through.
    pub fn counts(&self) -> Counts {
        Counts {
            redeliveries: self.story.redeliveries,
            assignments: self
                .instances
                .iter()
                .map(|instance| instance.assignments)
                .sum(),
            ..self.counts
        }
    }
}
