//! Elections, replication, crashes and partitions of a quorum.

use crate::SEED_DIVISOR;
use crate::cluster::{Cluster, Faults, MS, SECOND};
use highwater_core::{BrokerId, QuorumRole};
use highwater_raft::Event;

#[test]
fn three_voters_boot_elect_and_commit() {
    let mut cluster = Cluster::new(3, 1);
    let leader = cluster.elect();
    let proposals: Vec<_> = (0..5).map(|_| cluster.propose(leader)).collect();
    cluster.run_until("committed", |cluster| cluster.all_at(5));
    let committed: Vec<_> = cluster.history.iter().map(|command| command.id).collect();
    assert_eq!(committed, proposals, "in the order in which they came");
    assert_eq!(cluster.accepted, proposals.into_iter().collect());
    for (&id, voter) in &cluster.voters {
        let follows = QuorumRole::Follows { controller: leader };
        assert!(id == leader || voter.role == follows);
    }
}

#[test]
fn one_voter_is_elected_at_once() {
    let mut cluster = Cluster::new(1, 1);
    let leader = cluster.elect();
    assert!(cluster.now < 20 * MS, "it waited for nobody");
    cluster.propose(leader);
    cluster.run_until("committed", |cluster| cluster.all_at(1));
    cluster.crash(leader);
    let crashed = cluster.now;
    cluster.start(leader);
    cluster.elect();
    assert!(cluster.now < crashed + 20 * MS, "nor after a restart");
    assert!(cluster.all_at(1), "and it knows what it committed");
    assert_eq!(cluster.leaders.len(), 2, "in a later term");
}

#[test]
fn the_same_seed_makes_the_same_trace() {
    let trace = |seed| {
        let mut cluster = Cluster::new(3, seed);
        cluster.faults = Faults {
            drop: 5,
            double: 5,
            delay_max: 20 * MS,
            store_max: 20 * MS,
        };
        let leader = cluster.elect();
        cluster.propose(leader);
        cluster.run_for(SECOND);
        cluster.crash(leader);
        cluster.run_for(2 * SECOND);
        cluster.trace()
    };
    assert_eq!(trace(7), trace(7));
    assert_ne!(trace(7), trace(8));
}

#[test]
fn committed_commands_survive_their_leader() {
    let mut cluster = Cluster::new(3, 3);
    let first = cluster.elect();
    for _ in 0..3 {
        cluster.propose(first);
    }
    cluster.run_until("committed", |cluster| cluster.history.len() == 3);
    cluster.crash(first);
    let second = cluster.elect();
    assert_ne!(first, second);
    cluster.propose(second);
    cluster.run_until("committed", |cluster| cluster.history.len() == 4);
    cluster.start(first);
    cluster.run_until("caught up", |cluster| cluster.all_at(4));
    let follows = QuorumRole::Follows { controller: second };
    cluster.run_until("followed", |cluster| cluster.voters[&first].role == follows);
}

#[test]
fn a_leader_whose_process_ends_is_followed_at_once() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(3, seed);
        let first = cluster.elect();
        cluster.run_for(SECOND);
        cluster.crash(first);
        let crashed = cluster.now;
        for id in cluster.ids() {
            cluster.input(id, Event::Refused(first));
        }
        cluster.elect();
        // Elections begin after 300 ms of silence, and 150 to 300 ms more.
        let took = cluster.now - crashed;
        assert!(took < 200 * MS, "seed {seed}: after {took} us");
    }
}

#[test]
fn a_leader_that_lives_stays_though_connections_to_it_are_refused() {
    let mut cluster = Cluster::new(3, 9);
    let leader = cluster.elect();
    for _ in 0..20 {
        for id in cluster.ids() {
            cluster.input(id, Event::Refused(leader));
        }
        cluster.run_for(SECOND);
    }
    assert_eq!(cluster.leaders.len(), 1);
}

#[test]
fn a_leader_that_yields_is_followed_at_once_and_by_nobody_if_it_is_alone() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(3, seed);
        let first = cluster.elect();
        let proposal = cluster.propose(first);
        cluster.run_until("committed", |cluster| cluster.accepted.contains(&proposal));
        let asked = cluster.now;
        cluster.input(first, Event::Yield);
        cluster.run_until("led by another", |cluster| cluster.leader() != Some(first));
        let took = cluster.now - asked;
        assert!(took < 100 * MS, "seed {seed}: after {took} us");
        // Who can reach nobody has nobody to yield to.
        let second = cluster.elect();
        cluster.partition(&[second]);
        cluster.input(second, Event::Yield);
        cluster.run_for(SECOND / 10);
        assert!(cluster.is_active(second));
    }
}

#[test]
fn a_minority_commits_nothing_and_catches_up() {
    let mut cluster = Cluster::new(3, 4);
    let old = cluster.elect();
    cluster.partition(&[old]);
    let lost = cluster.propose(old);
    cluster.run_until("led by another", |cluster| {
        cluster.leader().is_some_and(|leader| leader != old)
    });
    let new = cluster.leader().expect("it is led");
    let kept = cluster.propose(new);
    cluster.run_for(5 * SECOND);
    let committed: Vec<_> = cluster.history.iter().map(|command| command.id).collect();
    assert_eq!(committed, [kept]);
    cluster.heal();
    cluster.run_until("caught up", |cluster| cluster.all_at(1));
    assert!(!cluster.refused.contains(&lost), "its fate was unknown");
    assert_eq!(cluster.leader(), Some(new), "the majority's leader stays");
}

/// Which way frames are lost between a leader and the others.
#[derive(Clone, Copy)]
enum Lost {
    FromLeader,
    ToLeader,
    /// To it from half of the others, and from it to the rest: it hears some, and others hear it.
    Crosswise,
}

fn cut_one_way(cluster: &mut Cluster, leader: BrokerId, lost: Lost) {
    cluster.partition(&[leader]);
    let others = cluster.ids().into_iter().filter(|id| *id != leader);
    let half: Vec<_> = others.step_by(2).collect();
    cluster.cut.retain(|(from, to)| match lost {
        Lost::FromLeader => *from == leader,
        Lost::ToLeader => *to == leader,
        Lost::Crosswise => half.contains(from) || (*from == leader && !half.contains(to)),
    });
}

/// Another leads and commits while the cut lasts, and is not disturbed by the one before, also if that has entries which it sends
/// again and again.
fn is_followed_though_cut_one_way(lost: Lost) {
    for seed in 0..40 / SEED_DIVISOR {
        let mut cluster = Cluster::new(if seed % 4 < 2 { 3 } else { 5 }, seed);
        let old = cluster.elect();
        cluster.propose(old);
        cluster.run_until("committed", |cluster| cluster.all_at(1));
        cut_one_way(&mut cluster, old, lost);
        let cut = cluster.now;
        if seed % 2 == 0 {
            cluster.propose(old);
        }
        cluster.run_until("led by another", |cluster| {
            cluster.leader().is_some_and(|leader| leader != old)
        });
        let new = cluster.elect();
        let kept = cluster.propose(new);
        cluster.run_until("committed", |cluster| cluster.accepted.contains(&kept));
        let took = cluster.now - cut;
        // It is silent after 300 ms without answers, and others are elected within 600 ms of silence unless they tie.
        assert!(took < 2 * SECOND, "seed {seed}: after {took} us");
        cluster.run_for(10 * SECOND);
        cluster.heal();
        cluster.run_for(SECOND);
        assert_eq!(cluster.leader(), Some(new), "seed {seed}: it stays");
        cluster.propose(new);
        let committed = cluster.history.len() as u64 + 1;
        cluster.run_until("equal", |cluster| cluster.all_at(committed));
    }
}

#[test]
fn a_leader_that_the_others_cannot_hear_is_followed() {
    is_followed_though_cut_one_way(Lost::FromLeader);
}

#[test]
fn a_leader_that_cannot_hear_the_others_is_followed() {
    is_followed_though_cut_one_way(Lost::ToLeader);
}

/// A voter keeps its election timeout for its whole run. If the leader's first silence is too short for both followers, so are the next.
#[test]
fn the_first_silence_of_a_leader_outlasts_every_election_timeout() {
    for seed in 0..300 / SEED_DIVISOR {
        let mut cluster = Cluster::new(3, seed);
        let old = cluster.elect();
        cluster.run_for(SECOND);
        cut_one_way(&mut cluster, old, Lost::ToLeader);
        // The leader falls silent after 1.2 s. Its second silence begins more than 1.2 s later.
        cluster.run_for(2_400 * MS);
        assert!(cluster.leader() != Some(old), "seed {seed}");
    }
}

#[test]
fn a_leader_that_hears_only_who_does_not_hear_it_is_followed() {
    is_followed_though_cut_one_way(Lost::Crosswise);
}

/// Of five, one is down, and the leader reaches one alone: the two others need the vote of that one, who still hears the leader.
#[test]
fn a_leader_that_reaches_one_voter_of_a_majority_is_followed() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(5, seed);
        let old = cluster.elect();
        cluster.propose(old);
        cluster.run_until("committed", |cluster| cluster.all_at(1));
        let others: Vec<_> = cluster.ids().into_iter().filter(|id| *id != old).collect();
        let bridge = others[0];
        cluster.crash(others[1]);
        cluster.partition(&[old]);
        cluster.cut.retain(|&(a, b)| a != bridge && b != bridge);
        let cut = cluster.now;
        if seed % 2 == 0 {
            // The bridge has more than the others then, and votes for neither.
            cluster.propose(old);
        }
        cluster.run_until("led by another", |cluster| {
            cluster.leader().is_some_and(|leader| leader != old)
        });
        let took = cluster.now - cut;
        assert!(took < 3 * SECOND, "seed {seed}: after {took} us");
        let new = cluster.leader().expect("another");
        cluster.run_for(3 * SECOND);
        assert_eq!(cluster.leader(), Some(new), "seed {seed}: it stays");
        let kept = cluster.propose(new);
        cluster.run_until("committed", |cluster| cluster.accepted.contains(&kept));
    }
}

#[test]
fn a_voter_that_was_cut_off_deposes_nobody() {
    let mut cluster = Cluster::new(3, 5);
    let leader = cluster.elect();
    let other = cluster.ids().into_iter().find(|id| *id != leader);
    cluster.partition(&[other.expect("another")]);
    cluster.run_for(10 * SECOND);
    cluster.heal();
    cluster.run_for(5 * SECOND);
    assert_eq!(cluster.leaders.len(), 1, "pre-votes change no term");
}

/// Something on the way refuses connections: between one voter and all others, or the leader alone.
#[test]
fn a_leader_that_only_one_voter_misses_stays() {
    for seed in 0..20 {
        let mut cluster = Cluster::new(3, seed);
        cluster.faults.delay_max = 5 * MS;
        let leader = cluster.elect();
        cluster.run_for(SECOND);
        let others = cluster.ids().into_iter().filter(|id| *id != leader);
        let others: Vec<_> = others.collect();
        let cut = others[0];
        cluster.partition(&[cut]);
        if seed % 2 == 0 {
            cluster.cut.retain(|&(a, b)| a == leader || b == leader);
        }
        for _ in 0..20 {
            cluster.input(cut, Event::Refused(leader));
            cluster.input(leader, Event::Refused(cut));
            cluster.run_for(SECOND / 5);
        }
        cluster.heal();
        cluster.run_for(SECOND);
        assert_eq!(cluster.leaders.len(), 1, "seed {seed}");
    }
}

#[test]
fn what_was_not_stored_is_lost_and_not_missed() {
    let mut cluster = Cluster::new(3, 6);
    let leader = cluster.elect();
    cluster.propose(leader);
    cluster.run_until("committed", |cluster| cluster.all_at(1));
    // Nothing gets onto a disk any more, and so nothing is committed.
    cluster.faults.store_max = 1_000 * SECOND;
    for _ in 0..5 {
        cluster.propose(leader);
    }
    cluster.run_for(100 * MS);
    assert_eq!(cluster.history.len(), 1);
    for id in cluster.ids() {
        cluster.voter(id).disk.lose_the_rest();
        cluster.crash(id);
    }
    cluster.heal();
    for id in cluster.ids() {
        cluster.start(id);
    }
    let leader = cluster.elect();
    cluster.propose(leader);
    cluster.run_until("committed", |cluster| cluster.all_at(2));
}

#[test]
fn nobody_is_elected_by_votes_that_are_not_stored() {
    let mut cluster = Cluster::new(3, 10);
    cluster.faults.store_max = 1_000_000 * SECOND;
    cluster.run_for(10 * SECOND);
    let mut voters = cluster.voters.values();
    assert!(voters.all(|voter| voter.role == QuorumRole::Leaderless));
    cluster.heal();
    for id in cluster.ids() {
        cluster.crash(id);
        cluster.start(id);
    }
    cluster.elect();
}

#[test]
fn an_answer_that_overtakes_another_waits_for_it() {
    let mut cluster = Cluster::new(1, 11);
    let alone = cluster.elect();
    cluster.faults.store_max = 1_000_000 * SECOND;
    let first = cluster.voters[&alone].disk.next_ticket();
    cluster.propose(alone);
    let second = cluster.voters[&alone].disk.next_ticket();
    cluster.propose(alone);
    assert_ne!(first, second, "both are on their way");
    cluster.input(alone, Event::Stored(second, Ok(())));
    assert!(cluster.history.is_empty(), "a crash may still lose both");
    cluster.input(alone, Event::Stored(first, Ok(())));
    assert_eq!(cluster.history.len(), 2);
}

#[test]
fn only_the_active_controller_proposes_and_only_in_its_term() {
    let mut cluster = Cluster::new(3, 7);
    let leader = cluster.elect();
    let QuorumRole::Active { term } = cluster.voters[&leader].role else {
        panic!("the leader is active");
    };
    let other = cluster.ids().into_iter().find(|id| *id != leader);
    let refused = [
        cluster.propose_in(leader, term - 1),
        cluster.propose_in(leader, term + 1),
        cluster.propose_in(other.expect("another"), term),
    ];
    assert_eq!(cluster.refused, refused.into_iter().collect(), "at once");
    cluster.run_for(SECOND);
    assert!(cluster.history.is_empty());
}

#[test]
fn other_voters_than_before_are_an_error() {
    let mut cluster = Cluster::new(3, 9);
    cluster.elect();
    let id = BrokerId(1);
    let mut config = cluster.config(id);
    config.voters = [BrokerId(1), BrokerId(2)].into();
    let saved = cluster.voter(id).disk.saved();
    let mut out = Vec::new();
    highwater_raft::RaftPeer::start(
        config,
        saved,
        highwater_core::Time::from_micros(0),
        &mut out,
    );
    let [highwater_raft::Effect::Failed(why)] = &out[..] else {
        panic!("{out:?}");
    };
    assert!(why.contains("restore both settings"), "{why}");
}

/// What it decided meanwhile would make its log longer than that of its successor, who would then not be elected.
#[test]
fn a_leader_that_yields_decides_nothing_until_it_is_clear_that_nobody_follows() {
    let mut cluster = Cluster::new(3, 2);
    let leader = cluster.elect();
    cluster.partition(&[leader]);
    cluster.input(leader, Event::Yield);
    let early = cluster.propose(leader);
    assert!(cluster.refused.contains(&early));
    cluster.run_for(10 * MS);
    cluster.heal();
    cluster.run_for(200 * MS);
    let later = cluster.propose(leader);
    cluster.run_until("committed", |cluster| cluster.accepted.contains(&later));
}

#[test]
fn a_leader_yields_to_who_has_most_of_its_log() {
    for away in 0..2 {
        let mut cluster = Cluster::new(3, 2);
        cluster.run_until("all know each other", |cluster| cluster.all_know());
        let leader = cluster.elect();
        let mut others = cluster.ids();
        others.retain(|id| *id != leader);
        cluster.crash(others.remove(away));
        cluster.propose(leader);
        cluster.run_until("committed", |cluster| cluster.history.len() == 1);
        cluster.input(leader, Event::Yield);
        cluster.run_for(50 * MS);
        assert_eq!(cluster.leader(), Some(others[0]));
    }
}

#[test]
fn a_leader_that_a_bare_majority_answers_stays() {
    for away in 0..2 {
        let mut cluster = Cluster::new(3, 2);
        cluster.run_for(SECOND);
        let leader = cluster.elect();
        let mut others = cluster.ids().into_iter().filter(|id| *id != leader);
        cluster.crash(others.nth(away).expect("another"));
        cluster.run_for(400 * MS);
        let proposal = cluster.propose(leader);
        cluster.run_for(20 * MS);
        assert!(cluster.accepted.contains(&proposal), "it is not silent");
    }
}
