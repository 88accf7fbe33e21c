//! A voter's process goes back in time with its memory, as in a virtual machine.

use highwater_core::metadata::{Command, LATEST_METADATA_VERSION, METADATA_VERSION, Record};
use highwater_core::wire::generated::FeatureLevelRecord;
use highwater_core::{BrokerId, ProposalId};
use highwater_raft::Event;

use crate::cluster::{Cluster, MS, SECOND};

/// Returns a cluster that has committed two commands, and its leader. Runs are deterministic, so each call returns the same state.
fn snapshot() -> (Cluster, BrokerId) {
    let mut cluster = Cluster::new(3, 1);
    let leader = cluster.elect();
    let id = ProposalId {
        broker: leader,
        boot: 0,
        seq: 0,
    };
    let level = FeatureLevelRecord {
        name: METADATA_VERSION.into(),
        level: LATEST_METADATA_VERSION,
        ..FeatureLevelRecord::default()
    };
    let command = Command {
        id,
        term: *cluster.leaders.keys().last().unwrap(),
        base: None,
        records: vec![Record::FeatureLevel(level)],
    };
    cluster.input(leader, Event::Propose(id, command));
    cluster.propose(leader);
    cluster.run_for(SECOND);
    assert!(cluster.all_at(2));
    (cluster, leader)
}

#[test]
fn a_reverted_process_stops_and_no_other_takes_its_entries() {
    for reverted in (1..=3).map(BrokerId) {
        let (mut cluster, leader) = snapshot();
        cluster.propose(leader);
        cluster.run_for(SECOND);
        // No frame is in flight at the revert.
        cluster.partition(&[reverted]);
        cluster.run_for(5 * MS);
        cluster.heal();
        let mut earlier = snapshot().0;
        std::mem::swap(cluster.voter(reverted), earlier.voter(reverted));
        cluster.voter(reverted).lag = cluster.now - earlier.now;
        let last_entries = |cluster: &Cluster| {
            let others = cluster.voters.iter().filter(|(id, _)| **id != reverted);
            let last = others.map(|(_, voter)| voter.peer.as_ref().unwrap().last_entry());
            Vec::from_iter(last)
        };
        let before = last_entries(&cluster);
        if reverted == leader {
            // The second has an index that the followers have yet to get.
            cluster.propose(leader);
            cluster.propose(leader);
        }
        if reverted != leader {
            // Its attempts to reach the others must not hide the revert.
            cluster.partition(&[reverted]);
            cluster.run_for(10 * SECOND);
            cluster.heal();
        }
        cluster.run_until("stopped", |cluster| {
            cluster.voters[&reverted].failed.is_some()
        });
        assert_eq!(last_entries(&cluster), before);
        cluster.crash(reverted);
        cluster.voter(reverted).failed = None;
        cluster.start(reverted);
        let failures = cluster.voters.iter().filter_map(|(id, voter)| {
            let why = voter.failed.as_ref()?;
            Some((*id, why.contains("went back in time")))
        });
        assert_eq!(Vec::from_iter(failures), [(reverted, true)]);
    }
}
