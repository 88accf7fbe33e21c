//! The rules of a mirror topic.

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::mirror::{COPIED_PRODUCER, EPOCH, GAP, SOURCE, STOPPED, copied_offset_epoch};
use highwater_core::records::build::{NewRecord, transactional, with_header};
use highwater_core::records::{HEADER_LEN, Header};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::mirror_append_request::MirrorAppendPartition;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AlterConfigsRequest, FindCoordinatorRequest, IncrementalAlterConfigsRequest,
    MirrorAppendRequest, OffsetCommitRequest, alter_configs_request,
};
use highwater_core::{ErrorCode, Offset};

use crate::alone::{Alone, by, create_with, delete, delete_below, one_batch, one_record};

fn mirror() -> Alone {
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.offsets_replication_factor) = (1, 1)
    });
    alone.ask(5, delete("t"));
    alone.ask(7, create_with("t", 1, 1, &[(SOURCE, "cluster/topic")]));
    alone
}

/// Returns the log start, the last stable offset and the high watermark.
fn offsets(alone: &Alone) -> (Offset, Offset, Offset) {
    let partition = alone
        .node
        .partitions()
        .find(|one| one.topic == "t")
        .unwrap();
    (partition.start(), partition.stable(), partition.hw())
}

/// Returns the producers of the open transactions, or the error code.
fn append(alone: &mut Alone, expected_end: Offset, batches: Bytes) -> Result<Vec<i64>, i16> {
    let row = MirrorAppendPartition {
        topic_id: alone.node.image().topics["t"].id,
        expected_end,
        batches,
        ..Default::default()
    };
    let Reply::Body(Response::MirrorAppend(response)) = alone.ask(
        0,
        Body::MirrorAppend(MirrorAppendRequest {
            timeout_ms: 1000,
            partitions: vec![row],
        }),
    ) else {
        panic!("no response");
    };
    match &response.partitions[0] {
        row if row.error_code == 0 => Ok(row
            .open_transactions
            .iter()
            .map(|one| one.producer_id)
            .collect()),
        row => Err(row.error_code),
    }
}

fn alter(alone: &mut Alone, name: &str, value: Option<&str>) -> bool {
    alter_all(alone, &[name], value)
}

fn promote(alone: &mut Alone) -> bool {
    alter_all(alone, &[SOURCE, EPOCH, STOPPED, GAP], None)
}

fn alter_all(alone: &mut Alone, names: &[&str], value: Option<&str>) -> bool {
    let configs = Vec::from_iter(names.iter().map(|&name| AlterableConfig {
        name: name.into(),
        config_operation: value.is_none().into(),
        value: value.map(Into::into),
    }));
    let resources = vec![AlterConfigsResource {
        resource_type: 2,
        resource_name: "t".into(),
        configs,
    }];
    let reply = alone.ask(
        1,
        IncrementalAlterConfigsRequest {
            resources,
            validate_only: false,
        }
        .into(),
    );
    matches!(reply, Reply::Body(Response::IncrementalAlterConfigs(response)) if response.responses[0].error_code == 0)
}

fn commit(alone: &mut Alone, group: &str, committed_leader_epoch: i32) -> bool {
    let partitions = vec![OffsetCommitRequestPartition {
        committed_leader_epoch,
        ..Default::default()
    }];
    let topics = vec![OffsetCommitRequestTopic {
        name: "t".into(),
        partitions,
        ..Default::default()
    }];
    let reply = alone.ask(
        8,
        Body::OffsetCommit(OffsetCommitRequest {
            group_id: group.into(),
            topics,
            ..Default::default()
        }),
    );
    matches!(reply, Reply::Body(Response::OffsetCommit(response)) if response.topics[0].partitions[0].error_code == 0)
}

#[test]
fn an_append_is_conditional_and_atomic_and_fills_any_gap() {
    let (alone, batch) = (&mut mirror(), one_batch(by(0)));
    let miscounted = with_header(
        &Header {
            count: 2,
            last_offset_delta: 1,
            ..*batch.header()
        },
        &batch.bytes()[HEADER_LEN..],
    );
    for bad in [
        batch.placed(0, 0),
        batch.placed(-5, 0),
        batch.placed(Offset::MAX, 0),
        batch.placed(1, 0).slice(..65),
        miscounted.placed(1, 0),
    ] {
        assert!(append(alone, 0, [batch.placed(0, 0), bad].concat().into()).is_err());
    }
    let far = 5 << 31;
    assert_eq!(append(alone, 0, batch.placed(far, 9)), Ok(vec![]));
    assert_eq!(
        append(alone, 0, batch.placed(far, 9)),
        Err(ErrorCode::OffsetOutOfRange.code())
    );
    alone.ask(9, one_record(by(0)));
    alone.ask(2, delete_below("t", 0, 1));
    assert_eq!(offsets(alone), (0, far + 1, far + 1));
}

#[test]
fn a_promotion_aborts_copied_transactions_and_is_final() {
    let (alone, batch) = (&mut mirror(), transactional(&[NewRecord::default()], by(0)));
    assert_eq!(
        append(alone, 0, batch.placed(0, 0)),
        Ok(vec![by(0).id | COPIED_PRODUCER])
    );
    let resources = vec![alter_configs_request::AlterConfigsResource {
        resource_type: 2,
        resource_name: "t".into(),
        configs: Vec::new(),
    }];
    alone.ask(
        2,
        AlterConfigsRequest {
            resources,
            validate_only: false,
        }
        .into(),
    );
    assert_eq!(
        offsets(alone),
        (0, 0, 1),
        "replacing all configs does not promote"
    );
    assert!(!alter(alone, SOURCE, None));
    assert!(promote(alone) && !alter(alone, SOURCE, Some("cluster/topic")));
    assert_eq!(
        append(alone, 2, batch.placed(2, 0)),
        Err(ErrorCode::PolicyViolation.code())
    );
    alone.ask(9, one_record(by(0)));
    assert_eq!(
        offsets(alone),
        (0, 3, 3),
        "a local producer with the same id and sequence is no duplicate"
    );
}

#[test]
fn a_delayed_copy_of_an_offset_replaces_nothing_newer() {
    let alone = &mut mirror();
    alone.send(
        3,
        Body::FindCoordinator(FindCoordinatorRequest {
            key: "g".into(),
            ..Default::default()
        }),
    );
    alone.replies.clear();
    let (earlier, later) = (copied_offset_epoch(0), copied_offset_epoch(1));
    assert_eq!(
        [earlier, earlier, later, earlier, -1, later].map(|epoch| commit(alone, "g", epoch)),
        [true, true, true, false, true, false]
    );
    assert!(alter(alone, EPOCH, Some("1")) && !alter(alone, EPOCH, Some("1")));
    assert!(promote(alone) && !commit(alone, "other", later));
}
