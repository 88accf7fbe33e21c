//! A cluster that an earlier release has recovered elects its leaders, keeps its id, and finds the objects of its former clusters.
//!
//! `ci/tools/fixtures/write_recovered.py` wrote the fixture, and describes its files.

use std::fs;
use std::process::Command;

use highwater_core::wire::generated::{InitProducerIdRequest, MetadataRequest};

use super::{BINARY, CLUSTER_ID, Node, PLAINTEXT, eventually, prepare, read_reported};

#[test]
fn a_cluster_that_release_0_3_0_recovered_opens_whole() {
    check_recovered("recovered-3");
}

#[test]
fn a_cluster_that_release_0_4_0_recovered_opens_whole() {
    check_recovered("recovered-4");
}

fn check_recovered(fixture: &str) {
    let directory = prepare(fixture, PLAINTEXT);
    let reported = read_reported(&directory);
    for tiered in [
        "tiered-0/00000000000000000000.log",
        "tiered-0/00000000000000000001.log",
    ] {
        assert!(!directory.join("data").join(tiered).exists());
    }
    // The second start reads the elections of the first one.
    for _ in 0..2 {
        let node = Node::start(&directory);
        assert_eq!(node.cluster_id(), CLUSTER_ID);
        // Only a partition that the metadata lists as recovering gets a leader without an unclean election.
        assert_eq!(node.run("consume orders"), "first\nsecond\n");
        assert_eq!(node.run("consume tiered"), "first\nsecond\n");
        assert_eq!(node.json("groups lag billing")[0]["committed"], 2);

        // Neither a leader epoch nor a producer id is used again.
        let all_topics = MetadataRequest {
            topics: None,
            ..MetadataRequest::default()
        };
        let topics = node.call(&all_topics, 12).topics;
        let orders = topics
            .iter()
            .find(|topic| topic.name.as_deref() == Some("orders"));
        let epoch = orders.unwrap().partitions[0].leader_epoch;
        assert!(i64::from(epoch) > reported["leader_epoch"].as_i64().unwrap());
        let idempotent = InitProducerIdRequest {
            transactional_id: None,
            ..InitProducerIdRequest::default()
        };
        let producer = eventually("a producer gets an id", || {
            Some(node.call(&idempotent, 4)).filter(|response| response.error_code == 0)
        });
        assert!(producer.producer_id > reported["producer_id"].as_i64().unwrap());
        eventually("the cluster is healthy", || {
            (node.health()["healthy"] == true).then_some(())
        });
    }

    // The metadata still says that the id was configured, so it excludes any other.
    let file = directory.join("server.properties");
    fs::write(
        &file,
        fs::read_to_string(&file).unwrap() + "cluster.id=other\n",
    )
    .unwrap();
    let output = Command::new(BINARY)
        .args(["recover", "server.properties", "--dry-run"])
        .current_dir(&directory)
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && stderr.contains("cluster.id"),
        "{output:?}"
    );
}
