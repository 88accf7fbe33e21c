//! Places the replicas of new partitions in as many racks as possible. Brokers without `broker.rack` count as one rack.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::wire::Str;

/// Returns `factor` distinct brokers for each of `count` partitions. Leaders take turns, starting with the `first`-th broker.
pub(super) fn spread(
    brokers: &[(i32, Option<&Str>)],
    factor: usize,
    first: usize,
    count: usize,
) -> Vec<Vec<i32>> {
    let mut racks: BTreeMap<Option<&Str>, Vec<i32>> = BTreeMap::new();
    for (id, rack) in brokers {
        racks.entry(*rack).or_default().push(*id);
    }
    let mut racks = Vec::from_iter(racks.into_values());
    racks.sort_unstable();
    // Neighbours are in different racks, so that a topic with few partitions has leaders in several.
    let mut order: Vec<(usize, usize, i32)> = Vec::new();
    for (rack, ids) in racks.iter().enumerate() {
        order.extend(
            ids.iter()
                .enumerate()
                .map(|(position, id)| (position, rack, *id)),
        );
    }
    order.sort_unstable();
    let leader_of = |number: usize| (first + number) % order.len();
    let mut load = alloc::vec![0_usize; order.len()];
    (0..count).for_each(|number| load[leader_of(number)] += 1);
    let place = |number: usize| {
        let leader = leader_of(number);
        let mut chosen = Vec::from([leader]);
        let mut in_rack = alloc::vec![0_usize; racks.len()];
        in_rack[order[leader].1] = 1;
        while chosen.len() < factor {
            let candidates = (1..order.len())
                .map(|step| (leader + step) % order.len())
                .filter(|at| !chosen.contains(at));
            let next = candidates
                .min_by_key(|at| (in_rack[order[*at].1], load[*at]))
                .expect("there are enough brokers");
            in_rack[order[next].1] += 1;
            load[next] += 1;
            chosen.push(next);
        }
        chosen.into_iter().map(|at| order[at].2).collect()
    };
    (0..count).map(place).collect()
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeSet;

    use super::*;

    #[test]
    fn replicas_are_in_different_racks_and_even_within_each() {
        let names = ["a", "b", "c"].map(Str::from_static);
        for sizes in [[4, 4, 4], [1, 2, 5], [3, 3, 0]] {
            let brokers =
                Vec::from_iter((0..3).flat_map(|rack| {
                    (0..sizes[rack]).map(move |at| (10 * rack as i32 + at, rack))
                }));
            let named = Vec::from_iter(brokers.iter().map(|(id, rack)| (*id, Some(&names[*rack]))));
            let placed = spread(&named, 3, 5, 128);
            for replicas in &placed {
                assert_eq!(BTreeSet::from_iter(replicas).len(), 3);
                let racks = BTreeSet::from_iter(replicas.iter().map(|id| id / 10));
                assert_eq!(racks.len(), sizes.iter().filter(|size| **size > 0).count());
            }
            let count = |id: &i32| {
                placed
                    .iter()
                    .filter(|replicas| replicas.contains(id))
                    .count()
            };
            for ((one, rack), (other, same)) in brokers.iter().zip(&brokers[1..]) {
                assert!(
                    rack != same || count(one).abs_diff(count(other)) <= 1,
                    "{sizes:?}: {one} and {other}"
                );
            }
        }
    }
}
