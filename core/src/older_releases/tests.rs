use alloc::format;
use alloc::vec::Vec;

use super::*;
use crate::command::Record;
use crate::wire::Uuid;
use crate::wire::generated::{
    BrokerRecord, BrokerRegistrationRequest, ClusterRecord, ConfigRecord, LastCopyLostRecord,
};

const A: Uuid = Uuid([1; 16]);
const B: Uuid = Uuid([2; 16]);

#[test]
fn the_annotations_of_level_3_become_the_records_of_level_4() {
    let broker = |broker_id, clean_start, old_copy| {
        Record::Broker(BrokerRecord {
            broker_id,
            clean_start,
            old_copy,
            ..Default::default()
        })
    };
    let new = Vec::from([
        Record::Cluster(ClusterRecord {
            cluster_id: A,
            configured_id: Some("shop".into()),
        }),
        Record::LastCopyLost(LastCopyLostRecord {
            topic_id: A,
            partition: 3,
            broker_id: 2,
            holder: B,
        }),
        broker(1, true, false),
        broker(2, false, true),
        broker(3, false, false),
    ]);
    let annotation = |name: &str, resource: &str, value: &str| {
        Record::Config(ConfigRecord {
            name: name.into(),
            resource: resource.into(),
            value: Some(value.into()),
            resource_type: 127,
        })
    };
    let old = [
        Record::Cluster(ClusterRecord {
            cluster_id: A,
            configured_id: None,
        }),
        annotation("cluster.id", "", "shop"),
        annotation("last.copy.lost", &format!("{A} 3"), &format!("{B} 2")),
        annotation("clean.start", "1", ""),
        broker(1, false, false),
        annotation("old.copy", "2", ""),
        broker(2, false, false),
        broker(3, false, false),
    ];
    assert_eq!(upgrade_records(&old), new);
    assert_eq!(upgrade_records(&new), new);
}

#[test]
fn a_registration_may_list_its_incarnations_as_directories() {
    let new = BrokerRegistrationRequest {
        log_dirs: Vec::from([A]),
        previous_incarnations: Vec::from([B, B]),
        ..Default::default()
    };
    let mut sent = BrokerRegistrationRequest {
        log_dirs: Vec::from([A, B, B]),
        ..Default::default()
    };
    upgrade_registration(&mut sent);
    assert_eq!(sent, new);
}
