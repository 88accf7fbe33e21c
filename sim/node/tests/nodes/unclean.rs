//! Whoever has all that was acknowledged is gone, and an administrator accepts that (KIP-460).

use crate::world::{TOPIC, World, run, until};

#[test]
fn who_lacks_records_leads_when_asked_and_who_has_them_keeps_them_aside() {
    let change =
        |settings: &mut highwater_node_sim::Settings| settings.config.min_insync_replicas = 1;
    run(7, 3, change, async |world: World| {
        until("the topic is created", async || {
            matches!(world.create_with(0, TOPIC, 1, 2).await, Some(0 | 36))
        })
        .await;
        let leader = world.leader(0).await.expect("a leader");
        let replicas = world.partition(0).await.expect("a partition").replica_nodes;
        let mut replicas = replicas.into_iter().map(|id| id as usize);
        let other = replicas.find(|id| *id != leader).expect("two have it");
        let third = 3 - leader - other;
        let taken = async |node| world.produce(node).await == Some(0);
        let in_sync = async |count: usize| {
            let partition = world.partition(third).await;
            partition.is_some_and(|partition| partition.isr_nodes.len() == count)
        };
        until("both have a record", async || {
            taken(third).await && in_sync(2).await
        })
        .await;
        world.kill(other);
        until("one has more", async || {
            in_sync(1).await && taken(third).await
        })
        .await;
        world.kill(leader);
        world.restart(other);
        until("nobody leads", async || {
            let partition = world.partition(other).await;
            partition.is_some_and(|partition| partition.leader_id == -1)
        })
        .await;
        assert!(!taken(other).await);
        until("the other leads", async || {
            world.elect_unclean(other).await == Some(0)
        })
        .await;
        until("records are taken", async || taken(other).await).await;
        world.restart(leader);
        until("both are in sync again", async || in_sync(2).await).await;
        let folders = world.folders(leader).await;
        assert!(folders.iter().any(|folder| folder.ends_with("-overruled")));
        let ends = world.fetch(third).await;
        world.kill(other);
        until("they have the same", async || {
            world.leader(third).await == Some(leader) && world.fetch(third).await == ends
        })
        .await;
    });
}
