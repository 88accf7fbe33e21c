use alloc::collections::BTreeSet;
use alloc::vec;
use alloc::vec::Vec;

use proptest::collection::vec as vec_of;
use proptest::prelude::*;

use crate::coordinator::streams::sticky::{Candidate, Event, Share, TaskInfo, assign};

/// Returns a group without previous tasks. `processes` has the process of each member.
fn fresh(stateful: i32, stateless: i32, processes: &[usize], standby_replicas: usize) -> Event {
    let tasks = |count, is_stateful| {
        (0..count).map(move |partition| TaskInfo {
            partition,
            is_stateful,
        })
    };
    let members = processes.iter().map(|&process| Candidate {
        process,
        ..Candidate::default()
    });
    Event {
        tasks: tasks(stateful, true)
            .chain(tasks(stateless, false))
            .collect(),
        members: members.collect(),
        standby_replicas,
    }
}

fn with_previous(mut input: Event, shares: &[Share]) -> Event {
    for (member, share) in input.members.iter_mut().zip(shares) {
        (member.active, member.standby) = (share.active.clone(), share.standby.clone());
    }
    input
}

/// Previous tasks are arbitrary, so they overlap and put a task twice into a process.
fn inputs() -> impl Strategy<Value = Event> {
    let tasks = || vec_of(0..12usize, 0..8);
    let members = vec_of((0..4usize, tasks(), tasks(), tasks()), 1..8);
    (0..=12, members, 0..3usize).prop_map(|(stateful, members, standbys)| {
        let processes = Vec::from_iter(members.iter().map(|one| one.0 % members.len()));
        let mut input = fresh(stateful, 12 - stateful, &processes, standbys);
        for (member, (_, active, standby, on_disk)) in input.members.iter_mut().zip(members) {
            (member.active, member.standby) = (active, standby);
            member.on_disk = on_disk.into_iter().zip(0..).collect();
        }
        input
    })
}

fn spread(counts: impl Iterator<Item = usize> + Clone) -> Option<usize> {
    Some(counts.clone().max()? - counts.min()?)
}

proptest! {
    #[test]
    fn each_task_has_one_owner_and_its_standbys_in_other_processes(input in inputs()) {
        let shares = assign(&input);
        let processes = BTreeSet::from_iter(input.members.iter().map(|one| one.process));
        for (task, info) in input.tasks.iter().enumerate() {
            let holders = |role: fn(&Share) -> &Vec<usize>| {
                let members = input.members.iter().zip(&shares);
                Vec::from_iter(members.filter(|(_, share)| role(share).contains(&task)).map(|(one, _)| one.process))
            };
            let (active, standby) = (holders(|share| &share.active), holders(|share| &share.standby));
            let wanted = input.standby_replicas.min(processes.len() - 1) * usize::from(info.is_stateful);
            prop_assert_eq!((active.len(), standby.len()), (1, wanted));
            prop_assert_eq!(BTreeSet::from_iter(active.iter().chain(&standby)).len(), 1 + wanted);
        }
    }

    #[test]
    fn active_tasks_are_balanced_and_a_second_run_moves_nothing(input in inputs()) {
        let shares = assign(&input);
        let stateful = |share: &Share| share.active.iter().filter(|&&task| input.tasks[task].is_stateful).count();
        prop_assert!(spread(shares.iter().map(stateful)) <= Some(1));
        prop_assert!(spread(shares.iter().map(|share| share.active.len())) <= Some(1));
        prop_assert_eq!(&assign(&with_previous(input, &shares)), &shares);
    }

    #[test]
    fn a_join_moves_active_tasks_only_to_the_new_member(tasks in 1..40, members in 1..8usize) {
        let processes = Vec::from_iter(0..=members);
        let before = assign(&fresh(tasks, 0, &processes[..members], 1));
        let after = assign(&with_previous(fresh(tasks, 0, &processes, 1), &before));
        for (before, after) in before.iter().zip(&after) {
            prop_assert!(after.active.iter().all(|task| before.active.contains(task)));
        }
        prop_assert_eq!(after[members].active.len(), tasks as usize / (members + 1));
        prop_assert!(spread(after.iter().map(|share| share.active.len() + share.standby.len())) <= Some(2));
    }
}

#[test]
fn a_task_whose_owner_has_left_goes_to_its_standby_or_to_the_freshest_state() {
    let mut input = fresh(1, 0, &[0, 1, 2], 0);
    input.members[0].on_disk = vec![(0, 10)];
    input.members[1].on_disk = vec![(0, 20)];
    assert_eq!(assign(&input)[1].active, [0]);
    input.members[2].standby = vec![0];
    assert_eq!(assign(&input)[2].active, [0]);
}

#[test]
fn few_tasks_are_spread_over_processes_before_threads() {
    let shares = assign(&fresh(2, 0, &[0, 0, 0, 1, 1, 1], 0));
    let (first, second) = shares.split_at(3);
    for process in [first, second] {
        assert_eq!(process.iter().flat_map(|share| &share.active).count(), 1);
    }
}
