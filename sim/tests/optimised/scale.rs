//! A large cluster loses a rack. It takes minutes, so only `ci/lane scale` runs it.

use crate::roles::{SECOND, partitions, separate_roles, until};
use highwater_core::wire::generated::metadata_response::MetadataResponsePartition;
use highwater_sim::{Cluster, Settings, Simulation, now};

const CONTROLLERS: i32 = 3;
const BROKERS: i32 = 100;
const RACKS: i32 = 4;
const TOPICS: usize = 50;
const PARTITIONS: i32 = 1_000;

async fn converges(
    cluster: &Cluster,
    what: &str,
    holds: impl Fn(&MetadataResponsePartition) -> bool,
) {
    let began = now();
    for topic in 0..TOPICS {
        until(async || {
            partitions(cluster, &format!("t{topic}"))
                .await
                .iter()
                .all(&holds)
        })
        .await;
    }
    println!(
        "{what}: {:.1} simulated seconds",
        (now() - began).as_secs_f64()
    );
}

#[test]
#[ignore = "long lane"]
fn a_hundred_brokers_converge_after_losing_a_rack() {
    let in_racks = |settings: &mut Settings| {
        separate_roles(settings, CONTROLLERS);
        settings.config.rack = Some(format!("rack-{}", settings.config.broker.0 % RACKS));
    };
    let simulation = Simulation::new()
        .nodes((CONTROLLERS + BROKERS) as usize)
        .configure(in_racks);
    simulation
        .seeds(1)
        .shrink_runs(0)
        .time_limit(300 * SECOND)
        .run(lose_a_rack);
}

async fn lose_a_rack(cluster: Cluster) {
    for topic in 0..TOPICS {
        // `Cluster::create_topic` would wait for the controllers too, which serve no clients.
        let mut client = crate::roles::client(&cluster);
        client
            .create_topic(&format!("t{topic}"), PARTITIONS, 3, &[])
            .await
            .unwrap();
        println!("created topic {} of {TOPICS}", topic + 1);
    }
    converges(&cluster, "created", |one| one.isr_nodes.len() == 3).await;
    cluster.produce("t0", "before", "value").await;
    // The rack has the active controller, too.
    let rack = crate::roles::voters(&cluster).await.0 % RACKS;
    let lost = Vec::from_iter(
        cluster
            .node_ids()
            .into_iter()
            .filter(|id| id % RACKS == rack),
    );
    lost.iter().for_each(|id| cluster.power_loss(*id));
    let is_writable = |one: &MetadataResponsePartition| {
        one.isr_nodes.contains(&one.leader_id)
            && one.isr_nodes.len() >= 2
            && one.isr_nodes.iter().all(|id| !lost.contains(id))
    };
    converges(
        &cluster,
        "every partition has a live leader and ISR",
        is_writable,
    )
    .await;
    cluster.produce("t0", "during", "value").await;
    cluster.recover();
    converges(&cluster, "the rack is back in every ISR", |one| {
        one.isr_nodes.len() == 3
    })
    .await;
    assert_eq!(cluster.records("t0").await.len(), 2);
}
