//! Voters whose disks fail, hang, are damaged or replaced.

use crate::cluster::{Cluster, Disk, MS, SECOND};
use highwater_core::{BrokerId, QuorumRole};
use highwater_raft::{Event, Newcomer};

#[test]
fn a_failed_store_stops_the_peer() {
    let mut cluster = Cluster::new(3, 8);
    let leader = cluster.elect();
    cluster.voter(leader).fail_stores = true;
    cluster.propose(leader);
    cluster.run_for(50 * MS);
    let failed = cluster.voters[&leader].failed.clone();
    assert!(failed.is_some_and(|why| why.contains("the disk is gone")));
    let stopped = cluster
        .voter(leader)
        .peer
        .as_ref()
        .and_then(|peer| peer.deadline());
    assert_eq!(stopped, None, "it arms no timer any more");
    // The others go on.
    cluster.voter(leader).role = QuorumRole::Leaderless;
    let next = cluster.elect();
    assert_ne!(next, leader);
}

#[test]
fn who_can_store_nothing_is_not_the_controller_for_long() {
    for alone_knows in [false, true] {
        let mut cluster = Cluster::new(3, 13);
        let stuck = cluster.elect();
        cluster.voter(stuck).hold_stores = true;
        if alone_knows {
            cluster.partition(&[stuck]);
        }
        cluster.propose(stuck);
        let begin = cluster.now;
        cluster.run_until("another leads", |cluster| {
            cluster.leader().is_some_and(|leader| leader != stuck)
        });
        // It asks another to lead as soon as its patience is at an end.
        let later = if alone_knows { 2 * SECOND } else { 100 * MS };
        assert!(cluster.now < begin + 2 * SECOND + later);
        cluster.run_until("it gives up", |cluster| {
            cluster.voters[&stuck].role == QuorumRole::Leaderless
        });
        let next = cluster.elect();
        cluster.propose(next);
        cluster.run_for(SECOND);
        // There is room again.
        cluster.heal();
        cluster.go_on_storing(stuck);
        let known = cluster.history.len() as u64;
        cluster.run_until("it has caught up", |cluster| cluster.all_at(known));
        let follows = QuorumRole::Follows { controller: next };
        cluster.run_until("it follows", |cluster| {
            cluster.voters[&stuck].role == follows
        });
    }
}

#[test]
fn who_could_store_nothing_leads_on_if_nobody_else_can() {
    let mut cluster = Cluster::new(3, 14);
    let stuck = cluster.elect();
    for other in cluster.ids().into_iter().filter(|id| *id != stuck) {
        cluster.crash(other);
    }
    cluster.voter(stuck).hold_stores = true;
    cluster.propose(stuck);
    cluster.run_until("it gives up", |cluster| {
        cluster.voters[&stuck].role == QuorumRole::Leaderless
    });
    cluster.go_on_storing(stuck);
    for other in cluster.ids().into_iter().filter(|id| *id != stuck) {
        cluster.start(other);
    }
    // Perhaps another leads now, and what was proposed is gone.
    let leader = cluster.elect();
    cluster.propose(leader);
    cluster.run_until("committed", |cluster| {
        !cluster.history.is_empty() && cluster.all_at(cluster.history.len() as u64)
    });
}

#[test]
fn who_is_alone_leads_on_whatever_its_disk_does() {
    let mut cluster = Cluster::new(1, 15);
    let alone = cluster.elect();
    cluster.voter(alone).hold_stores = true;
    cluster.propose(alone);
    cluster.run_for(10 * SECOND);
    assert!(cluster.is_active(alone));
    assert!(cluster.history.is_empty(), "it is not stored");
    cluster.go_on_storing(alone);
    assert_eq!(cluster.history.len(), 1);
}

#[test]
fn a_voter_whose_disk_was_replaced_is_filled_again() {
    let mut cluster = Cluster::new(3, 12);
    let leader = cluster.elect();
    for _ in 0..5 {
        cluster.propose(leader);
    }
    cluster.run_for(SECOND);
    let follower = cluster.ids().into_iter().find(|id| *id != leader);
    let follower = follower.expect("another");
    cluster.crash(follower);
    cluster.voter(follower).disk = Disk::default();
    cluster.start(follower);
    cluster.run_for(SECOND);
    cluster.propose(leader);
    cluster.run_for(SECOND);
    assert_eq!(cluster.history.len(), 6);
    assert_eq!(cluster.voters[&follower].image.index.0, 6);
    let role = cluster.voters[&leader].role;
    assert!(
        matches!(role, QuorumRole::Active { .. }),
        "it leads on: {role:?}"
    );
}

/// Two voters, one of them the leader, have committed what the third has not; the other's disk is replaced then, and the
/// leader is away.
fn the_only_copy_is_away(seed: u64) -> (Cluster, BrokerId) {
    let mut cluster = Cluster::new(3, seed);
    cluster.run_until("all know each other", |cluster| cluster.all_know());
    let leader = cluster.elect();
    let others = cluster.ids().into_iter().filter(|id| *id != leader);
    let others: Vec<_> = others.collect();
    cluster.partition(&[others[1]]);
    cluster.propose(leader);
    cluster.run_until("committed", |cluster| cluster.history.len() == 1);
    cluster.replace_disk(others[0]);
    cluster.crash(leader);
    cluster.heal();
    (cluster, leader)
}

#[test]
fn who_lost_its_disk_helps_nobody_to_forget() {
    for seed in 20..30 {
        let (mut cluster, leader) = the_only_copy_is_away(seed);
        cluster.run_for(20 * SECOND);
        assert_eq!(cluster.leader(), None, "nobody who is there knows all");
        cluster.start(leader);
        let next = cluster.elect();
        cluster.propose(next);
        cluster.run_until("all know all", |cluster| cluster.all_at(2));
    }
}

#[test]
fn where_most_disks_were_replaced_people_are_told_and_can_go_on() {
    let (mut cluster, leader) = the_only_copy_is_away(31);
    let others = cluster.ids().into_iter().filter(|id| *id != leader);
    let others: Vec<_> = others.collect();
    cluster.start(leader);
    for id in &others {
        cluster.replace_disk(*id);
    }
    cluster.run_for(20 * SECOND);
    assert_eq!(cluster.leader(), None, "it might lack what the two had");
    let Some(Newcomer::Waits { silent, most }) = &cluster.voters[&others[0]].newcomer else {
        panic!("it says what it waits for");
    };
    assert!(silent.is_empty());
    assert_eq!(most.map(|(id, _)| id), Some(leader));
    // What they are told to do: the journal that has the most is copied.
    cluster.crash(leader);
    cluster.crash(others[0]);
    let disk = cluster.voter(leader).disk.clone();
    cluster.voter(others[0]).disk = disk;
    cluster.start(leader);
    cluster.start(others[0]);
    let next = cluster.elect();
    cluster.propose(next);
    cluster.run_until("all know all", |cluster| cluster.all_at(2));
}

#[test]
fn a_cluster_whose_journals_were_damaged_is_not_founded_anew() {
    // The disks of the others may have been replaced.
    for damaged in 1..=3 {
        let mut cluster = Cluster::new(3, 33);
        cluster.run_until("all know each other", |cluster| cluster.all_know());
        let leader = cluster.elect();
        cluster.propose(leader);
        cluster.run_until("committed", |cluster| cluster.all_at(1));
        for (at, id) in cluster.ids().into_iter().enumerate() {
            cluster.crash(id);
            cluster.voter(id).disk = if at < damaged {
                Disk::damaged()
            } else {
                Disk::default()
            };
        }
        for id in cluster.ids() {
            cluster.start(id);
        }
        cluster.run_for(20 * SECOND);
        assert_eq!(cluster.leader(), None, "there was one before");
    }
}

#[test]
fn a_damaged_journal_is_fetched_from_the_others() {
    for seed in 0..10 {
        let mut cluster = Cluster::new(3, seed);
        for (at, id) in cluster.ids().into_iter().enumerate() {
            let leader = cluster.elect();
            cluster.propose(leader);
            cluster.run_until("committed", |cluster| cluster.all_at(at as u64 + 1));
            cluster.run_until("all know each other", |cluster| cluster.all_know());
            cluster.crash(id);
            cluster.voter(id).disk = Disk::damaged();
            cluster.voter(id).newcomer = None;
            cluster.start(id);
            cluster.run_until("filled again", |cluster| cluster.all_at(at as u64 + 1));
        }
    }
}

#[test]
fn one_of_two_may_lose_its_disk() {
    let mut cluster = Cluster::new(2, 32);
    for lost in cluster.ids() {
        let leader = cluster.elect();
        cluster.propose(leader);
        let committed = cluster.history.len() as u64 + 1;
        cluster.run_until("committed", |cluster| cluster.all_at(committed));
        cluster.run_for(SECOND);
        cluster.replace_disk(lost);
        cluster.run_until("it is filled again", |cluster| cluster.all_at(committed));
    }
}

/// Leaders ask again and again, and each question may hold hundreds of commands.
#[test]
fn who_can_store_nothing_keeps_no_questions() {
    // Who led waits for its vote to be stored, a follower for entries.
    for led in [true, false] {
        let mut cluster = Cluster::new(3, 13);
        let leader = cluster.elect();
        cluster.run_for(200 * MS);
        let stuck = cluster.ids().into_iter().find(|id| (*id == leader) == led);
        let stuck = stuck.expect("there are three");
        cluster.voter(stuck).hold_stores = true;
        cluster.propose(leader);
        cluster.run_until("another leads", |cluster| {
            cluster.leader().is_some_and(|leader| leader != stuck)
        });
        cluster.run_for(60 * SECOND);
        cluster.keep_frames = true;
        cluster.go_on_storing(stuck);
        cluster.run_for(20 * MS);
        let frames = cluster.kept_frames.iter();
        let answers = frames.filter(|(from, ..)| *from == stuck).count();
        assert!(answers < 100, "{answers}, led: {led}");
        let known = cluster.history.len() as u64;
        cluster.run_until("it has caught up", |cluster| cluster.all_at(known));
    }
}

/// The leader and a bare majority have a command. Two of them lose their disks, one after the other: the first knows by then what
/// it is bound by, and has not been filled again.
#[test]
fn who_is_not_filled_again_vouches_for_nothing() {
    for size in [5, 3] {
        let mut cluster = Cluster::new(size, 34);
        cluster.run_until("all know each other", |cluster| cluster.all_know());
        let leader = cluster.elect();
        let mut others = cluster.ids();
        others.retain(|id| *id != leader);
        let (had, lack) = others.split_at(others.len() / 2);
        let (first, second) = (had[0], *had.get(1).unwrap_or(&leader));
        cluster.partition(lack);
        cluster.propose(leader);
        cluster.run_until("committed", |cluster| cluster.history.len() == 1);
        cluster.replace_disk(first);
        cluster.cut.retain(|&(a, b)| a != first && b != first);
        if second != leader {
            cluster.cut.insert((leader, first));
        }
        cluster.run_until("it knows", |cluster| cluster.all_know());
        cluster.crash(leader);
        assert_eq!(cluster.voters[&first].image.index.0, 0);
        cluster.replace_disk(second);
        // What the leader has sent is lost.
        cluster.partition(&[leader]);
        cluster.run_for(10 * MS);
        cluster.heal();
        cluster.run_for(6 * SECOND);
        assert_eq!(cluster.leader(), None, "nobody who is there knows all");
        let news = &cluster.voters[&second].newcomer;
        assert!(matches!(news, Some(Newcomer::Waits { .. })), "{news:?}");
        if second != leader {
            cluster.start(leader);
            cluster.run_until("all know all", |cluster| cluster.all_at(1));
        }
    }
}

#[test]
fn two_that_lose_their_disks_one_after_the_other_are_filled_by_the_third() {
    let mut cluster = Cluster::new(3, 34);
    cluster.run_until("all know each other", |cluster| cluster.all_know());
    let leader = cluster.elect();
    cluster.propose(leader);
    cluster.run_until("committed", |cluster| cluster.all_at(1));
    let mut others = cluster.ids();
    others.retain(|id| *id != leader);
    cluster.replace_disk(others[0]);
    cluster.run_until("it knows", |cluster| cluster.all_know());
    cluster.crash(leader);
    assert_eq!(cluster.voters[&others[0]].image.index.0, 0);
    cluster.replace_disk(others[1]);
    cluster.start(leader);
    cluster.run_until("all know all", |cluster| cluster.all_at(1));
}

#[test]
fn a_follower_that_can_store_nothing_still_learns_what_is_committed() {
    let mut cluster = Cluster::new(3, 16);
    let leader = cluster.elect();
    cluster.run_for(200 * MS);
    let stuck = cluster.ids().into_iter().find(|id| *id != leader);
    cluster.voter(stuck.expect("another")).hold_stores = true;
    cluster.propose(leader);
    cluster.run_for(3 * SECOND);
    cluster.propose(leader);
    cluster.run_until("committed", |cluster| cluster.all_at(2));
    cluster.run_for(SECOND);
    cluster.propose(leader);
    cluster.run_until("and the next", |cluster| cluster.all_at(3));
}

#[test]
fn what_is_proposed_while_a_vote_for_another_is_being_stored_is_refused() {
    let mut cluster = Cluster::new(3, 17);
    cluster.run_until("all know each other", |cluster| cluster.all_know());
    let old = cluster.elect();
    cluster.run_for(100 * MS);
    cluster.voter(old).hold_stores = true;
    cluster.input(old, Event::Yield);
    cluster.run_for(200 * MS);
    let late = cluster.propose(old);
    assert!(cluster.refused.is_empty(), "it believes that it leads");
    cluster.go_on_storing(old);
    cluster.run_until("refused", |cluster| cluster.refused.contains(&late));
}
