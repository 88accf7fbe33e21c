//! Settings, misuse, schedules and cleanup.

use std::fmt::Debug;
use std::sync::mpsc;
use std::time::Duration;

use highwater_client::When;
use highwater_sandbox::{Error, Fault, FaultKind, Sandbox, Schedule};

use crate::support::*;

#[track_caller]
fn fails<T: Debug>(result: Result<T, Error>, expected: &str) {
    let message = result.unwrap_err().to_string();
    assert!(message.contains(expected), "{message}");
}

#[test]
fn settings_apply_and_a_drop_removes_the_data() {
    let builder = Sandbox::builder()
        .nodes(1)
        .set("num.partitions", 4)
        .set("background.threads", 2);
    let sandbox = builder.start().unwrap();
    let topic = run(client(&sandbox).topic("created-by-a-client", true)).unwrap();
    assert_eq!(topic.partitions.len(), 4);
    assert!(matches!(sandbox.warnings(), [warning] if warning.contains("background.threads")));
    let directory = sandbox.directory().to_owned();
    assert!(directory.join("node-1").exists());
    // A schedule that is still running does not keep the cluster alive.
    let schedule = Schedule::new(1).interval(Duration::from_secs(3600));
    let _faults = sandbox.run_schedule(&schedule, |_, _| {}).unwrap();
    drop(sandbox);
    assert!(!directory.exists());
}

#[test]
fn misuse_is_explained() {
    let builder = || Sandbox::builder().nodes(1);
    fails(builder().nodes(0).start(), "1 to 7 nodes");
    fails(
        builder().set("log.dirs", "data").start(),
        "log.dirs cannot be set",
    );
    fails(
        builder().set("num.partition", 1).start(),
        "did you mean 'num.partitions'",
    );
    fails(
        builder()
            .set("default.replication.factor", 2)
            .topic("a", 1)
            .start(),
        "cannot create topic 'a'",
    );

    let sandbox = start(1);
    fails(
        builder().port(sandbox.address(1).unwrap().port()).start(),
        "in use",
    );
    fails(sandbox.kill(2), "unknown node 2: the nodes are [1]");
    fails(sandbox.restart(1), "node 1 is running");
    fails(sandbox.partition(&[1]), "each side needs at least one node");
    fails(sandbox.delay(1, Duration::MAX), "too long");
    fails(
        sandbox.move_leader("order", 0),
        r#"unknown topic 'order': the topics are ["orders"]"#,
    );
    fails(sandbox.move_leader(TOPIC, -1), "has no partition -1");
    fails(
        sandbox.move_leader(TOPIC, 0),
        "second reachable in-sync replica",
    );
    fails(sandbox.create_topic(TOPIC, 1), "already exists");
    fails(sandbox.create_topic("a b", 1), "cannot create topic 'a b'");
    fails(sandbox.create_topic("a", 0), "at least one partition");
    sandbox.kill(1).unwrap();
    fails(sandbox.kill(1), "already down");
    fails(sandbox.leader(TOPIC, 0), "all nodes are down");
}

#[test]
fn a_schedule_takes_the_steps_of_its_seed_and_loses_no_record() {
    let sandbox = start(3);
    let schedule = Schedule::new(3).interval(Duration::from_millis(40));
    let (step_taken, steps) = mpsc::channel();
    let faults = sandbox
        .run_schedule(&schedule, move |_, _| _ = step_taken.send(()))
        .unwrap();
    run(async {
        let mut client = client(&sandbox);
        let mut producer = client.producer().await.unwrap();
        for _ in 0..12 {
            steps.recv_timeout(TIMEOUT).unwrap();
            produce(&mut client, &mut producer).await;
        }
        let taken = faults.stop().unwrap();
        assert_eq!(
            taken,
            Vec::from_iter(schedule.steps(3).unwrap().take(taken.len()))
        );
        sandbox.wait_until_stable().unwrap();
        assert_eq!(offset(&mut client, When::End).await, 12);
    });
}

#[test]
fn stopping_a_schedule_ends_its_current_fault() {
    let sandbox = start(1);
    let schedule = Schedule::new(1)
        .faults(&[FaultKind::Kill])
        .interval(Duration::from_millis(200));
    let (step_taken, steps) = mpsc::channel();
    let faults = sandbox
        .run_schedule(&schedule, move |_, _| _ = step_taken.send(()))
        .unwrap();
    steps.recv_timeout(TIMEOUT).unwrap();
    assert_eq!(
        faults.stop().unwrap().last().unwrap().fault,
        Fault::Restart(1)
    );
    assert!(sandbox.status().unwrap().nodes[0].is_running);
}
