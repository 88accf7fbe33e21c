//! The `sticky` task assignor, a pure function over indexes.
//!
//! It places stateful active tasks, then stateless ones, then standbys. A task stays where it was unless the balance forbids that. Otherwise
//! it goes to a process that has its state, and otherwise to the least loaded member. Members differ by at most one in their stateful
//! active tasks, and in all active tasks. No process gets a task twice.

use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;
use core::cmp::Reverse;

/// How often the standbys are visited to even out the load. Two or three passes are normal, and this bounds the time.
const MAX_PASSES: usize = 16;

/// What the assignor decides on.
#[derive(Clone, Debug)]
pub(super) struct Event {
    /// The tasks, one subtopology after another.
    pub(super) tasks: Vec<TaskInfo>,
    pub(super) members: Vec<Candidate>,
    pub(super) standby_replicas: usize,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct TaskInfo {
    pub(super) partition: i32,
    pub(super) is_stateful: bool,
}

/// A member as the assignor sees it. Its tasks are indexes into [`Event::tasks`], and may overlap with another member's.
#[derive(Clone, Debug, Default)]
pub(super) struct Candidate {
    /// Less than the number of members.
    pub(super) process: usize,
    pub(super) active: Vec<usize>,
    pub(super) standby: Vec<usize>,
    /// Tasks for which the member has reported state, each with the sum of its changelog offsets.
    pub(super) on_disk: Vec<(usize, i64)>,
}

/// A member's tasks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Share {
    pub(super) active: Vec<usize>,
    pub(super) standby: Vec<usize>,
}

/// Why a member has a task's state. The freshest state comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Claim {
    Active,
    Standby,
    OnDisk(Reverse<i64>),
}

#[derive(Clone, Default)]
struct Process {
    /// The load and the index of each member, the least loaded first.
    members: BTreeSet<(usize, usize)>,
    load: usize,
}

/// The load of a process's least loaded member, its load per member in 1/1024 tasks, and its index.
type Rank = (usize, usize, usize);

struct Distribution<'a> {
    input: &'a Event,
    /// For each task, the members that have its state.
    claims: Vec<Vec<(Claim, usize)>>,
    /// For each task, the members that have been given it. The first has the active task.
    placed: Vec<Vec<usize>>,
    /// The number of tasks of each member.
    loads: Vec<usize>,
    processes: Vec<Process>,
    ranking: BTreeSet<Rank>,
    /// Each member may have `base` tasks, and `spare` more members may have one more.
    base: usize,
    spare: usize,
}

/// Returns each member's tasks.
pub(super) fn assign(input: &Event) -> Vec<Share> {
    if input.members.is_empty() {
        return Vec::new();
    }
    let mut distribution = Distribution::new(input);
    let (stateful, stateless): (Vec<usize>, Vec<usize>) =
        (0..input.tasks.len()).partition(|&task| input.tasks[task].is_stateful);
    distribution.place_active(&stateful, stateful.len());
    distribution.place_active(&stateless, input.tasks.len());
    distribution.place_standbys(&stateful);
    let mut shares = vec![Share::default(); input.members.len()];
    for (task, members) in distribution.placed.iter().enumerate() {
        if let Some((&active, standbys)) = members.split_first() {
            shares[active].active.push(task);
            standbys
                .iter()
                .for_each(|&one| shares[one].standby.push(task));
        }
    }
    shares
}

impl Process {
    fn rank(&self, index: usize) -> Option<Rank> {
        let (least, _) = self.members.first()?;
        Some((*least, self.load * 1024 / self.members.len(), index))
    }
}

impl<'a> Distribution<'a> {
    fn new(input: &'a Event) -> Self {
        let mut claims = vec![Vec::new(); input.tasks.len()];
        let mut processes = vec![Process::default(); input.members.len()];
        for (index, member) in input.members.iter().enumerate() {
            processes[member.process].members.insert((0, index));
            let active = member.active.iter().map(|&task| (task, Claim::Active));
            let standby = member.standby.iter().map(|&task| (task, Claim::Standby));
            let on_disk = member.on_disk.iter();
            let on_disk = on_disk.map(|&(task, offset)| (task, Claim::OnDisk(Reverse(offset))));
            for (task, claim) in active.chain(standby).chain(on_disk) {
                claims[task].push((claim, index));
            }
        }
        claims.iter_mut().for_each(|one| one.sort_unstable());
        let ranks = processes.iter().enumerate();
        Self {
            input,
            claims,
            placed: vec![Vec::new(); input.tasks.len()],
            loads: vec![0; input.members.len()],
            ranking: ranks.filter_map(|(index, one)| one.rank(index)).collect(),
            processes,
            base: 0,
            spare: 0,
        }
    }

    /// Sets the quota such that `total` tasks, including those that are placed, are spread evenly.
    fn set_quota(&mut self, total: usize) {
        let members = self.loads.len();
        self.base = total / members;
        let above = self.loads.iter().filter(|&&load| load > self.base);
        self.spare = (total % members).saturating_sub(above.count());
    }

    /// Places the active copy of `tasks`. Afterwards `total` tasks are placed.
    fn place_active(&mut self, tasks: &[usize], total: usize) {
        self.set_quota(total);
        // A member above its quota keeps its lowest partitions, so that it gives up some tasks of each subtopology.
        let mut by_partition = tasks.to_vec();
        by_partition.sort_by_key(|&task| self.input.tasks[task].partition);
        self.fill(&by_partition, 1, |this, task| {
            let mut previous = this.claimants(task, Claim::Active);
            previous.find(|&member| this.is_within_quota(member))
        });
        self.fill(tasks, 1, Self::with_state);
        self.fill(tasks, 1, Self::least_loaded);
    }

    /// Places the standbys. A quota cannot always be met, because a process takes each task only once. So all previous standbys stay
    /// at first, and one moves only if that improves the balance.
    fn place_standbys(&mut self, tasks: &[usize]) {
        let standbys = self.input.standby_replicas.min(self.ranking.len() - 1);
        self.set_quota(self.input.tasks.len() + standbys * tasks.len());
        self.fill(tasks, 1 + standbys, |this, task| {
            let mut previous = this.claimants(task, Claim::Standby);
            previous.find(|&member| this.is_new_to_process(member, task))
        });
        self.fill(tasks, 1 + standbys, Self::with_state);
        self.fill(tasks, 1 + standbys, Self::least_loaded);
        for _ in 0..MAX_PASSES {
            let mut has_moved = false;
            for &task in tasks {
                for _ in 0..standbys {
                    has_moved |= self.balance_standby(task);
                }
            }
            if !has_moved {
                break;
            }
        }
    }

    /// Takes the first standby of a task, and appends it again for its member or a less loaded one. Returns true if it has moved.
    fn balance_standby(&mut self, task: usize) -> bool {
        let holder = self.placed[task].remove(1);
        self.set_load(holder, self.loads[holder] - 1);
        let better = self.least_loaded(task);
        let better = better.filter(|&member| self.loads[member] < self.loads[holder]);
        self.give(better.unwrap_or(holder), task);
        better.is_some()
    }

    /// Gives each of `tasks` to the members that `choose` returns, until it has `copies`.
    fn fill(
        &mut self,
        tasks: &[usize],
        copies: usize,
        choose: impl Fn(&Self, usize) -> Option<usize>,
    ) {
        for &task in tasks {
            while self.placed[task].len() < copies
                && let Some(member) = choose(self, task)
            {
                self.give(member, task);
            }
        }
    }

    fn claimants(&self, task: usize, claim: Claim) -> impl Iterator<Item = usize> + '_ {
        let claims = self.claims[task].iter();
        claims.filter(move |one| one.0 == claim).map(|one| one.1)
    }

    fn is_within_quota(&self, member: usize) -> bool {
        self.loads[member] < self.base + usize::from(self.spare > 0)
    }

    fn is_new_to_process(&self, member: usize, task: usize) -> bool {
        let process = |member: usize| self.input.members[member].process;
        let mut holders = self.placed[task].iter();
        holders.all(|&holder| process(holder) != process(member))
    }

    /// Returns a member within its quota that has the task's state, or whose process has.
    fn with_state(&self, task: usize) -> Option<usize> {
        let claimants = self.claims[task].iter().map(|(_, member)| *member);
        let mut claimants = claimants.filter(|&member| self.is_new_to_process(member, task));
        claimants.find_map(|member| {
            if self.is_within_quota(member) {
                return Some(member);
            }
            // A spare place is not used here, or a process with many threads would leave another process idle.
            let process = &self.processes[self.input.members[member].process];
            let &(load, sibling) = process.members.first()?;
            (load < self.base).then_some(sibling)
        })
    }

    /// Returns the least loaded member whose process does not have the task.
    fn least_loaded(&self, task: usize) -> Option<usize> {
        let processes = self.ranking.iter().map(|rank| &self.processes[rank.2]);
        let mut members = processes.filter_map(|process| Some(process.members.first()?.1));
        members.find(|&member| self.is_new_to_process(member, task))
    }

    fn give(&mut self, member: usize, task: usize) {
        if self.loads[member] == self.base {
            self.spare = self.spare.saturating_sub(1);
        }
        self.placed[task].push(member);
        self.set_load(member, self.loads[member] + 1);
    }

    fn set_load(&mut self, member: usize, load: usize) {
        let before = core::mem::replace(&mut self.loads[member], load);
        let index = self.input.members[member].process;
        let process = &mut self.processes[index];
        if let Some(rank) = process.rank(index) {
            self.ranking.remove(&rank);
        }
        process.members.remove(&(before, member));
        process.members.insert((load, member));
        process.load = process.load + load - before;
        self.ranking.extend(process.rank(index));
    }
}
