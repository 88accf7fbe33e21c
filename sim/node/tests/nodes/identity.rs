//! A node with the data directory of another cluster.

use std::io::IoSlice;
use std::path::Path;
use std::time::Duration;

use highwater_core::wire::Uuid;
use highwater_io_sim::disk::{File, Open};
use highwater_io_sim::fault;
use madsim::time::sleep;

use crate::world::{World, run, until};

const FILE: &str = "/data/__cluster_metadata-0/cluster.id";

async fn write_id(world: &World, node: usize, text: Vec<u8>) {
    let write = async move {
        let file = File::open(Path::new(FILE), Open::Write).await?;
        file.write_at(0, &[IoSlice::new(&text)]).await
    };
    world.on(node, write).await.expect("the file exists");
    world.restart(node);
}

#[test]
fn a_voter_with_another_cluster_id_does_not_join() {
    run(
        1,
        3,
        |_| {},
        async |world: World| {
            world.create().await;
            until("the id is stored", async || world.has_file(2, FILE)).await;
            let own = fault::content(world.machine(2), Path::new(FILE)).expect("the file exists");
            write_id(&world, 2, format!("{0}\n{0}\n", Uuid([7; 16])).into()).await;
            sleep(Duration::from_secs(20)).await;
            assert_eq!(world.controller(2).await, None);
            assert_eq!(world.produce(0).await, Some(0));

            write_id(&world, 2, own.into()).await;
            until("it joins", async || world.controller(2).await.is_some()).await;
        },
    );
}

/// Directories of release 5cb0c9f have no `cluster.id`.
#[test]
fn a_voter_without_the_file_knows_its_cluster_before_it_hears_from_others() {
    run(
        1,
        3,
        |_| {},
        async |world: World| {
            world.create().await;
            until("node 2 has the topic", async || {
                world.has_file(2, FILE) && world.has_file(2, "/data/t-0/partition.metadata")
            })
            .await;
            let content = || fault::content(world.machine(2), Path::new(FILE)).ok();
            let own = content();
            for node in 0..2 {
                fault::crash(world.machine(node));
            }
            write_id(&world, 2, b"corrupt".to_vec()).await;
            until("the id is stored again", async || content() == own).await;
        },
    );
}
