//! Kill and restart.

use std::fs::File;
use std::io::ErrorKind;
use std::net::TcpStream;

use highwater_client::When;
use highwater_sandbox::Error;

use crate::support::*;

#[test]
fn a_killed_leader_is_replaced_and_rejoins_after_a_restart() {
    let sandbox = start(3);
    run(async {
        let mut client = client(&sandbox);
        let mut producer = client.producer().await.unwrap();
        produce(&mut client, &mut producer).await;
        let leader = sandbox.leader(TOPIC, 0).unwrap();

        sandbox.kill(leader).unwrap();
        let refused = TcpStream::connect(sandbox.address(leader).unwrap()).unwrap_err();
        assert_eq!(refused.kind(), ErrorKind::ConnectionRefused);
        sandbox.wait_until_stable().unwrap();
        assert_ne!(sandbox.leader(TOPIC, 0).unwrap(), leader);
        assert!(!isr(&sandbox).contains(&leader));
        produce(&mut client, &mut producer).await;

        sandbox.restart(leader).unwrap();
        sandbox.wait_until_stable().unwrap();
        assert_eq!(isr(&sandbox), [1, 2, 3]);
        assert_eq!(offset(&mut client_of(&sandbox, leader), When::End).await, 2);
    });
}

#[test]
fn records_survive_when_all_nodes_are_killed() {
    let sandbox = start(3);
    run(async {
        let mut client = client(&sandbox);
        let mut producer = client.producer().await.unwrap();
        produce(&mut client, &mut producer).await;
        (1..=3).for_each(|node| sandbox.kill(node).unwrap());
        assert!(matches!(
            sandbox.wait_until_stable(),
            Err(Error::InvalidState(_))
        ));
        (1..=3).for_each(|node| sandbox.restart(node).unwrap());
        produce(&mut client, &mut producer).await;
        assert_eq!(offset(&mut client, When::End).await, 2);
    });
}

#[test]
fn a_kill_is_unclean_and_releases_all_files() {
    let sandbox = start(1);
    let directory = sandbox.directory().join("node-1").canonicalize().unwrap();
    let is_locked = || {
        File::open(directory.join(".lock"))
            .unwrap()
            .try_lock()
            .is_err()
    };
    run(async {
        let mut client = client(&sandbox);
        let mut producer = client.producer().await.unwrap();
        produce(&mut client, &mut producer).await;
    });
    assert!(is_locked());
    sandbox.kill(1).unwrap();
    assert!(!is_locked());
    assert!(!directory.join("highwater.stopped").exists());
    // Only Linux has this directory.
    for fd in std::fs::read_dir("/proc/self/fd")
        .into_iter()
        .flatten()
        .flatten()
    {
        let target = fd.path().read_link().unwrap_or_default();
        assert!(!target.starts_with(&directory), "{target:?} is still open");
    }
}
