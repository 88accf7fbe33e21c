//! Properties of the rebalance planner.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::balance::{
    Broker, Partition, TooFewBrokers, Usage, plan, plan_replication_factor, plan_topics,
};
use proptest::prelude::*;

fn brokers(count: i32, racks: i32) -> Vec<Broker> {
    (0..count)
        .map(|id| Broker {
            id,
            rack: Some(format!("rack-{}", id % racks)),
            usage: Usage::Balance,
        })
        .collect()
}

/// Brokers in up to three racks, and partitions on the first few of them.
fn clusters() -> impl Strategy<Value = (Vec<Broker>, Vec<Partition>)> {
    (3..7_i32, 0..7_i32, 1..4_i32, 1..4_usize).prop_flat_map(|(old, new, racks, factor)| {
        let replicas = Just(Vec::from_iter(0..old))
            .prop_shuffle()
            .prop_map(move |ids| ids[..factor].to_vec());
        let partition =
            (replicas, 0..1_000_u64).prop_map(|(replicas, bytes)| Partition { replicas, bytes });
        (
            Just(brokers(old + new, racks)),
            prop::collection::vec(partition, 0..60),
        )
    })
}

fn copies(partitions: &[Partition], targets: &[Vec<i32>]) -> usize {
    let new = |(partition, target): (&Partition, &Vec<i32>)| {
        target
            .iter()
            .filter(|id| !partition.replicas.contains(id))
            .count()
    };
    partitions.iter().zip(targets).map(new).sum()
}

/// Returns the largest difference within a rack in the number of partitions for which `has` is true.
fn imbalance(brokers: &[Broker], targets: &[Vec<i32>], has: impl Fn(&[i32], i32) -> bool) -> usize {
    let mut racks: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for broker in brokers
        .iter()
        .filter(|broker| broker.usage == Usage::Balance)
    {
        racks.entry(&broker.rack).or_default().push(
            targets
                .iter()
                .filter(|target| has(target, broker.id))
                .count(),
        );
    }
    racks
        .values()
        .map(|counts| counts.iter().max().unwrap() - counts.iter().min().unwrap())
        .max()
        .unwrap()
}

fn applied(partitions: &[Partition], targets: &[Vec<i32>]) -> Vec<Partition> {
    partitions
        .iter()
        .zip(targets)
        .map(|(partition, target)| Partition {
            replicas: target.clone(),
            ..*partition
        })
        .collect()
}

proptest! {
    #[test]
    fn a_plan_is_even_rack_aware_and_final((brokers, partitions) in clusters()) {
        let targets = plan(&brokers, &partitions, false).unwrap();
        let racks = BTreeSet::from_iter(brokers.iter().map(|broker| &broker.rack)).len();
        for (partition, target) in partitions.iter().zip(&targets) {
            prop_assert_eq!(BTreeSet::from_iter(target).len(), partition.replicas.len());
            prop_assert_eq!(BTreeSet::from_iter(target.iter().map(|id| &brokers[*id as usize].rack)).len(), racks.min(target.len()));
        }
        prop_assert!(imbalance(&brokers, &targets, |target, id| target.contains(&id)) <= 1);
        prop_assert!(imbalance(&brokers, &targets, |target, id| target[0] == id) <= 1 || partitions.len() < 2 * brokers.len());
        prop_assert_eq!(plan(&brokers, &applied(&partitions, &targets), false).unwrap(), targets);
    }

    #[test]
    fn without_racks_no_plan_has_fewer_copies((mut brokers, partitions) in clusters()) {
        brokers.iter_mut().for_each(|broker| broker.rack = None);
        let mut counts = Vec::from_iter(brokers.iter().map(|broker| partitions.iter().filter(|one| one.replicas.contains(&broker.id)).count()));
        counts.sort_unstable_by(|a, b| b.cmp(a));
        let total: usize = counts.iter().sum();
        let share = |rank: usize| total / counts.len() + usize::from(rank < total % counts.len());
        let excess: usize = counts.iter().enumerate().map(|(rank, count)| count.saturating_sub(share(rank))).sum();
        prop_assert_eq!(copies(&partitions, &plan(&brokers, &partitions, false).unwrap()), excess);
    }

    #[test]
    fn draining_moves_only_the_drained_replicas((mut brokers, partitions) in clusters()) {
        (brokers[0].usage, brokers[1].usage) = (Usage::Drain, Usage::Keep);
        let is_stuck = |one: &Partition| one.replicas.contains(&0) && brokers[2..].iter().all(|broker| one.replicas.contains(&broker.id));
        match plan(&brokers, &partitions, true) {
            Err(TooFewBrokers { partition }) => prop_assert!(is_stuck(&partitions[partition])),
            Ok(targets) => {
                prop_assert_eq!(copies(&partitions, &targets), partitions.iter().filter(|one| one.replicas.contains(&0)).count());
                for (partition, target) in partitions.iter().zip(&targets) {
                    prop_assert!(!target.contains(&0) && target.contains(&1) == partition.replicas.contains(&1));
                }
            }
        }
    }
}

#[test]
fn a_new_broker_gets_its_share_of_the_bytes_too() {
    let partitions = Vec::from_iter((0..20).map(|number| Partition {
        replicas: vec![0],
        bytes: if number < 10 { 10 } else { 1_000 },
    }));
    let targets = plan(&brokers(2, 1), &partitions, false).unwrap();
    let moved = partitions
        .iter()
        .zip(&targets)
        .filter(|(_, target)| target[0] == 1);
    assert_eq!(
        moved.map(|(partition, _)| partition.bytes).sum::<u64>(),
        5_050
    );
}

#[test]
fn three_brokers_grow_to_twelve_in_three_racks() {
    let partitions = Vec::from_iter((0..128).map(|number| Partition {
        replicas: Vec::from_iter((0..3).map(|at| (number + at) % 3)),
        bytes: 1,
    }));
    let targets = plan(&brokers(12, 3), &partitions, false).unwrap();
    assert_eq!(copies(&partitions, &targets), 3 * 96);
    assert_eq!(
        imbalance(&brokers(12, 3), &targets, |target, id| target.contains(&id)),
        0
    );
    assert_eq!(
        imbalance(&brokers(12, 1), &targets, |target, id| target[0] == id),
        1
    );
}

proptest! {
    #[test]
    fn each_topic_and_the_cluster_get_even_leaders(sizes in prop::collection::vec(1..9_usize, 1..8)) {
        let (brokers, replicas) = (brokers(3, 1), vec![0, 1, 2]);
        let partitions = vec![Partition { replicas, bytes: 1 }; sizes.iter().sum()];
        let targets = plan_topics(&brokers, &partitions, &sizes, false).unwrap();
        let leads = |target: &Vec<i32>, id: i32| target[0] == id;
        prop_assert!(imbalance(&brokers, &targets, |target, id| target[0] == id) <= 1);
        let mut rest = &targets[..];
        for size in &sizes {
            let topic = rest.split_off(..*size).unwrap();
            let counts = [0, 1, 2].map(|id| topic.iter().filter(|target| leads(target, id)).count());
            prop_assert!(counts.iter().max().unwrap() - counts.iter().min().unwrap() <= 1);
        }
    }

    #[test]
    fn a_new_factor_only_adds_or_only_removes_and_keeps_the_leader((brokers, partitions) in clusters(), factor in 1..4_usize) {
        let chosen = 0..partitions.len() / 2;
        let targets = plan_replication_factor(&brokers, &partitions, chosen.clone(), factor.try_into().unwrap()).unwrap();
        for (index, (partition, target)) in partitions.iter().zip(&targets).enumerate() {
            let (before, after) = (BTreeSet::from_iter(&partition.replicas), BTreeSet::from_iter(target));
            prop_assert_eq!(after.len(), if chosen.contains(&index) { factor } else { before.len() });
            prop_assert!(target[0] == partition.replicas[0] && (before.is_subset(&after) || after.is_subset(&before)));
        }
    }
}
