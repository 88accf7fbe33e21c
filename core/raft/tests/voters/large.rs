//! Commands of some megabytes, and voters that lack many of them.

use crate::cluster::{Cluster, SECOND};
use highwater_core::metadata::{Command, Record};
use highwater_core::wire::generated::ConfigRecord;
use highwater_core::{BrokerId, ProposalId, QuorumRole};
use highwater_raft::Event;

/// Bytes in a microsecond: a 25th of 1 Gbit/s, as all that is sent here is a 25th of what it stands for.
const GIGABIT: Option<u64> = Some(5);

/// Proposes a command of so many bytes.
fn propose_large(cluster: &mut Cluster, leader: BrokerId, bytes: usize, seq: u64) {
    let value = "v".repeat(10_000);
    propose_configs(cluster, leader, &value, bytes / value.len(), seq);
}

/// Proposes so many configs with this value.
fn propose_configs(cluster: &mut Cluster, leader: BrokerId, value: &str, count: usize, seq: u64) {
    let QuorumRole::Active { term } = cluster.voters[&leader].role else {
        panic!("it leads");
    };
    let id = ProposalId {
        broker: leader,
        boot: 77,
        seq,
    };
    let record = |at: usize| {
        Record::Config(ConfigRecord {
            resource_type: 32,
            resource: format!("g{at}").into(),
            name: "n".into(),
            value: Some(value.into()),
            ..ConfigRecord::default()
        })
    };
    let command = Command {
        id,
        term,
        base: None,
        records: (0..count).map(record).collect(),
    };
    cluster.input(leader, Event::Propose(id, command));
}

/// What a CreateTopics of 600,000 partitions comes to.
#[test]
fn a_large_command_does_not_hold_up_all_that_follow() {
    let mut cluster = Cluster::with_speed(3, 5, 1000, GIGABIT);
    let leader = cluster.elect();
    cluster.run_for(SECOND);
    propose_large(&mut cluster, leader, 1_200_000, 1);
    cluster.run_for(60 * SECOND);
    cluster.propose(leader);
    cluster.run_for(60 * SECOND);
    let (done, led) = (cluster.history.len(), cluster.leaders.len());
    // Only a restart helps.
    cluster.crash(leader);
    cluster.start(leader);
    cluster.run_for(60 * SECOND);
    let then = cluster.history.len();
    assert_eq!(
        done, 2,
        "30 MB, after 2 minutes at 125 MB/s; {led} leader; after its restart {then}"
    );
}

/// Copies would fill the link while the first is still on its way.
#[test]
fn a_large_command_is_sent_once_to_each_follower() {
    let mut cluster = Cluster::with_speed(3, 5, 100_000, GIGABIT);
    let leader = cluster.elect();
    cluster.run_for(SECOND);
    cluster.keep_frames = true;
    propose_large(&mut cluster, leader, 3_000_000, 1);
    cluster.run_until("it is committed", |cluster| cluster.all_at(1));
    let frames = cluster.kept_frames.iter();
    let large = frames.filter(|(.., frame)| frame.len() > 1_000_000);
    assert_eq!(large.count(), 2);
}

/// The log is in memory, and every restart of a broker adds a record for each partition that it leads.
#[test]
fn a_few_large_commands_are_replaced_by_a_snapshot() {
    let mut cluster = Cluster::new(3, 5);
    let leader = cluster.elect();
    cluster.run_for(SECOND);
    let away = cluster.ids().into_iter().find(|id| *id != leader);
    let away = away.expect("there are others");
    cluster.partition(&[away]);
    for seq in 1..=3 {
        propose_large(&mut cluster, leader, 600_000, seq);
        cluster.run_for(SECOND);
    }
    assert_eq!(cluster.voters[&leader].disk.rewrites(), 1);
    // openraft purges no entry that it is still trying to send.
    cluster.run_for(30 * SECOND);
    cluster.heal();
    cluster.run_until("it has caught up", |cluster| cluster.all_at(3));
    assert_eq!(cluster.voters[&away].restored, 1, "the log was purged");
}

/// A frame has room for so many of them.
#[test]
fn a_voter_that_lacks_much_is_sent_it_in_pieces() {
    let mut cluster = Cluster::with_snapshots(3, 5, 100_000);
    let leader = cluster.elect();
    cluster.run_for(SECOND);
    let away = cluster.ids().into_iter().find(|id| *id != leader);
    let away = away.expect("there are others");
    cluster.crash(away);
    for seq in 1..=12 {
        propose_large(&mut cluster, leader, 1_000_000, seq);
    }
    cluster.run_until("it is committed", |cluster| cluster.history.len() == 12);
    cluster.keep_frames = true;
    cluster.start(away);
    cluster.run_until("it has caught up", |cluster| cluster.all_at(12));
    let frames = cluster.kept_frames.iter();
    let largest = frames.map(|(.., frame)| frame.len()).max();
    assert!(largest < Some(10_000_000), "{largest:?} bytes");
}

#[test]
fn a_command_with_a_string_that_no_format_holds_is_refused_and_stops_nobody() {
    let mut cluster = Cluster::new(1, 5);
    let alone = cluster.elect();
    propose_configs(&mut cluster, alone, &"v".repeat(1 << 15), 1, 1);
    assert_eq!(cluster.refused.len(), 1);
    cluster.propose(alone);
    cluster.run_until("committed", |cluster| cluster.all_at(1));
}
