use alloc::vec;

use proptest::collection::{btree_set, vec as vec_of};
use proptest::prelude::*;

use super::*;

fn inputs() -> impl Strategy<Value = Event> {
    let member = (0..3usize, vec_of((0..4usize, -1..9), 0..12));
    let member = member.prop_map(|(subscription, previous)| Candidate {
        subscription,
        previous,
    });
    let subscriptions = vec_of(btree_set(0..4usize, 0..4), 3);
    (vec_of(1..8, 4), subscriptions, vec_of(member, 0..7)).prop_map(
        |(partition_counts, subscriptions, members)| Event {
            partition_counts,
            subscriptions,
            members,
        },
    )
}

/// Returns a group whose members all subscribe to all topics, and have no partitions.
fn homogeneous(partition_counts: Vec<i32>, members: usize) -> Event {
    let member = Candidate {
        subscription: 0,
        previous: Vec::new(),
    };
    Event {
        subscriptions: vec![(0..partition_counts.len()).collect()],
        partition_counts,
        members: vec![member; members],
    }
}

fn with_previous(mut input: Event, result: &[BTreeSet<Partition>]) -> Event {
    for (member, partitions) in input.members.iter_mut().zip(result) {
        member.previous = partitions.iter().copied().collect();
    }
    input
}

/// Counts the partitions that have a replica in their owner's rack.
fn local(racks: &Racks, result: &[BTreeSet<Partition>]) -> usize {
    let members = result.iter().zip(&racks.members);
    let held = members.flat_map(|(held, rack)| held.iter().map(move |one| racks.of(*one) & rack));
    held.filter(|common| *common != 0).count()
}

proptest! {
    #[test]
    fn each_subscribed_partition_goes_to_one_subscriber_and_stays_there(input in inputs()) {
        for assignor in [Assignor::Uniform, Assignor::Range] {
            let result = assignor.assign(&input);
            let mut expected = BTreeSet::new();
            for (member, partitions) in input.members.iter().zip(&result) {
                let topics = &input.subscriptions[member.subscription];
                prop_assert!(partitions.iter().all(|(topic, _)| topics.contains(topic)));
                for &topic in topics {
                    expected.extend((0..input.partition_counts[topic]).map(|number| (topic, number)));
                }
            }
            let mut assigned = Vec::from_iter(result.iter().flatten().copied());
            assigned.sort_unstable();
            prop_assert_eq!(assigned, Vec::from_iter(expected));
            prop_assert_eq!(&assignor.assign(&with_previous(input.clone(), &result)), &result);
        }
    }

    #[test]
    fn racks_keep_the_balance_and_never_make_fewer_partitions_local(
        input in inputs(),
        members in vec_of(prop::sample::select(&[0u8, 1, 2, 4][..]), 7),
        replicas in vec_of(vec_of(0..8u8, 8), 4),
    ) {
        let racks = Racks { members, replicas };
        for assignor in [Assignor::Uniform, Assignor::Range] {
            let (plain, result) = (assignor.assign(&input), assignor.assign_in_racks(&input, &racks));
            let all = |result: &[BTreeSet<Partition>]| BTreeSet::from_iter(result.iter().flatten().copied());
            prop_assert_eq!(all(&plain), all(&result));
            for ((member, plain), partitions) in input.members.iter().zip(&plain).zip(&result) {
                prop_assert_eq!(plain.len(), partitions.len());
                prop_assert!(partitions.iter().all(|(topic, _)| input.subscriptions[member.subscription].contains(topic)));
            }
            prop_assert!(assignor == Assignor::Range || local(&racks, &result) >= local(&racks, &plain));
            prop_assert_eq!(&assignor.assign_in_racks(&with_previous(input.clone(), &result), &racks), &result);
        }
    }

    #[test]
    fn range_moves_only_what_a_join_or_a_leave_requires(count in 1..30, members in 2..9usize) {
        let group = |members| homogeneous(vec![count, count], members);
        let before = Assignor::Range.assign(&group(members));
        let joined = Assignor::Range.assign(&with_previous(group(members + 1), &before));
        prop_assert!(before.iter().zip(&joined).all(|(before, after)| after.is_subset(before)));
        prop_assert_eq!(joined[members].len(), 2 * (count as usize / (members + 1)));
        let left = Assignor::Range.assign(&with_previous(group(members - 1), &before[1..]));
        prop_assert!(before[1..].iter().zip(&left).all(|(before, after)| after.is_superset(before)));
        for partitions in joined.iter().chain(&left) {
            prop_assert!(partitions.iter().all(|&(topic, number)| partitions.contains(&(1 - topic, number))));
        }
    }

    #[test]
    fn uniform_leaves_no_move_that_improves_the_balance(input in inputs()) {
        let result = Assignor::Uniform.assign(&input);
        for giver in &result {
            for (member, receiver) in input.members.iter().zip(&result) {
                let topics = &input.subscriptions[member.subscription];
                let can_take = giver.iter().any(|(topic, _)| topics.contains(topic));
                prop_assert!(!can_take || giver.len() <= receiver.len() + 1);
            }
        }
    }

    #[test]
    fn uniform_moves_only_what_a_join_or_a_leave_requires(counts in vec_of(1..30, 1..4), members in 2..9usize) {
        let total = counts.iter().sum::<i32>() as usize;
        let before = Assignor::Uniform.assign(&homogeneous(counts.clone(), members));
        let joined = Assignor::Uniform.assign(&with_previous(homogeneous(counts.clone(), members + 1), &before));
        prop_assert!(before.iter().zip(&joined).all(|(before, after)| after.is_subset(before)));
        prop_assert_eq!(joined[members].len(), total / (members + 1));
        let left = Assignor::Uniform.assign(&with_previous(homogeneous(counts, members - 1), &before));
        prop_assert!(before.iter().zip(&left).all(|(before, after)| after.is_superset(before)));
    }
}

#[test]
fn every_partition_is_local_if_the_racks_are_equal_in_size() {
    // One replica in three racks, and two replicas in three racks.
    for pattern in [[1, 2, 4], [3, 6, 5]] {
        let racks = Racks {
            members: vec![4, 4, 1, 1, 2, 2],
            replicas: vec![pattern.repeat(4); 2],
        };
        for assignor in [Assignor::Uniform, Assignor::Range] {
            let result = assignor.assign_in_racks(&homogeneous(vec![12, 12], 6), &racks);
            assert_eq!(local(&racks, &result), 24, "{assignor:?} {pattern:?}");
        }
    }
}

#[test]
fn range_co_partitions_topics_of_equal_size() {
    let result = Assignor::Range.assign(&homogeneous(vec![5, 5], 3));
    let both = |numbers: &[i32]| {
        BTreeSet::from_iter(
            numbers
                .iter()
                .flat_map(|&number| [(0, number), (1, number)]),
        )
    };
    assert_eq!(result, [both(&[0, 1]), both(&[2, 3]), both(&[4])]);
}
