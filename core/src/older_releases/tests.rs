use alloc::format;
use alloc::vec::Vec;

use super::*;
use crate::command::Record;
use crate::wire::generated::broker_heartbeat_request::{CorruptLog, ElectableLog, LeaderlessLog};
use crate::wire::generated::{
    BrokerHeartbeatRequest, BrokerRecord, BrokerRegistrationRequest, ClusterRecord,
    LastCopyLostRecord,
};
use crate::wire::{Uuid, generated};

const A: Uuid = Uuid([1; 16]);
const B: Uuid = Uuid([2; 16]);

#[test]
fn records_of_level_4_become_the_annotations_of_level_3_and_back() {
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
    let old = downgrade_records(new.clone());
    let shown = old.iter().map(|record| match record {
        Record::Config(config) => format!(
            "{} {}={}",
            config.name,
            config.resource,
            config.value.as_deref().unwrap()
        ),
        Record::Broker(broker) if !broker.clean_start && !broker.old_copy => {
            format!("broker {}", broker.broker_id)
        }
        Record::Cluster(ClusterRecord {
            configured_id: None,
            ..
        }) => "cluster".into(),
        other => panic!("0.3.0 does not know all of {other:?}"),
    });
    let lost = format!("last.copy.lost {A} 3={B} 2");
    assert_eq!(
        Vec::from_iter(shown),
        [
            "cluster",
            "cluster.id =shop",
            &lost,
            "clean.start 1=",
            "broker 1",
            "old.copy 2=",
            "broker 2",
            "broker 3"
        ]
    );
    assert_eq!(upgrade_records(&old), new);
    assert_eq!(upgrade_records(&new), new);
}

#[test]
fn a_heartbeat_survives_the_struct_of_0_3_0() {
    let new = BrokerHeartbeatRequest {
        electable_logs: Vec::from([ElectableLog {
            topic_id: A,
            partition: 1,
            partition_epoch: 0,
        }]),
        corrupt_logs: Vec::from([CorruptLog {
            topic_id: A,
            partition: 2,
        }]),
        leaderless_logs: Vec::from([LeaderlessLog {
            was_compacted: false,
            high_watermark: 0,
            start_offset: 0,
            is_stored: false,
            topic_id: B,
            partition: 3,
            leader_epoch: 4,
            last_epoch: -1,
            end_offset: 5,
        }]),
        proposed_store_id: B,
        ..Default::default()
    };
    for is_downgraded in [true, false] {
        let mut sent = new.clone();
        if is_downgraded {
            downgrade_heartbeat(&mut sent);
            sent = generated::BrokerHeartbeatRequest::from(sent).into();
        }
        upgrade_heartbeat(&mut sent);
        assert_eq!(sent, new);
    }
}

#[test]
fn a_registration_survives_the_struct_of_0_3_0() {
    let new = BrokerRegistrationRequest {
        log_dirs: Vec::from([A]),
        previous_incarnations: Vec::from([B, B]),
        ..Default::default()
    };
    let mut sent = new.clone();
    downgrade_registration(&mut sent);
    sent = generated::BrokerRegistrationRequest::from(sent).into();
    assert_eq!(sent.log_dirs, [A, B, B]);
    upgrade_registration(&mut sent);
    assert_eq!(sent, new);
}

#[test]
fn a_list_of_records_keeps_its_text() {
    for text in [
        "4:acquired:1:0 5:dead:3:0 7:waiting:2:99 9:unread",
        "4:waiting:1:0",
    ] {
        let row = peek_row(2, parse_listed_records(2, text));
        assert_eq!(
            (
                peeked_partition(row.partition_index),
                row.error_message.as_deref()
            ),
            (Some(2), Some(text))
        );
    }
    assert_eq!(parse_listed_records(2, "no such partition"), None);
}
