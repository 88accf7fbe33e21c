//! A broker's requests to the controller:
//!
//! - `offline_log_dirs` of a heartbeat held the version and the bytes of a [`BrokerReport`], padded with zeros.
//! - `electable_logs` of a heartbeat also listed the corrupt logs, with a partition epoch of -1.
//! - `log_dirs` of a registration listed the previous incarnations after the one directory.

use alloc::vec::Vec;
use core::mem::take;

use crate::wire::generated::broker_heartbeat_request::{CorruptLog, ElectableLog, LeaderlessLog};
use crate::wire::generated::broker_report::ReportedLog;
use crate::wire::generated::{BrokerHeartbeatRequest, BrokerRegistrationRequest, BrokerReport};
use crate::wire::{Message, Reader, Uuid, Writer};

const REPORT_VERSION: i16 = 0;
const CORRUPT_EPOCH: i32 = -1;

pub(crate) fn downgrade_heartbeat(request: &mut BrokerHeartbeatRequest) {
    let corrupt = take(&mut request.corrupt_logs)
        .into_iter()
        .map(|log| ElectableLog {
            topic_id: log.topic_id,
            partition: log.partition,
            partition_epoch: CORRUPT_EPOCH,
            ..ElectableLog::default()
        });
    request.electable_logs.extend(corrupt);

    let mut report = BrokerReport::default();
    report.store_id = take(&mut request.proposed_store_id);
    for log in take(&mut request.leaderless_logs) {
        let mut row = ReportedLog::default();
        (row.topic_id, row.partition, row.leader_epoch) =
            (log.topic_id, log.partition, log.leader_epoch);
        (row.last_epoch, row.end_offset) = (log.last_epoch, log.end_offset);
        report.logs.push(row);
    }
    if report != BrokerReport::default() {
        let mut w = Writer::new();
        w.i16(REPORT_VERSION);
        report
            .encode(&mut w, REPORT_VERSION)
            .expect("it has no strings");
        let mut bytes = Vec::from(w.into_parts().0);
        bytes.resize(bytes.len().next_multiple_of(16), 0);
        request.offline_log_dirs = bytes.as_chunks().0.iter().copied().map(Uuid).collect();
    }
}

pub(crate) fn upgrade_heartbeat(request: &mut BrokerHeartbeatRequest) {
    let corrupt = request
        .electable_logs
        .extract_if(.., |log| log.partition_epoch == CORRUPT_EPOCH);
    request.corrupt_logs.extend(corrupt.map(|log| CorruptLog {
        topic_id: log.topic_id,
        partition: log.partition,
        ..CorruptLog::default()
    }));

    if request.offline_log_dirs.is_empty() {
        return;
    }
    let bytes = Vec::from_iter(
        take(&mut request.offline_log_dirs)
            .iter()
            .flat_map(|id| id.0),
    );
    let budget = bytes.len().saturating_mul(8);
    let mut r = Reader::new(bytes.into(), budget);
    if let Ok(report) = r
        .i16()
        .and_then(|version| BrokerReport::decode(&mut r, version))
    {
        request.proposed_store_id = report.store_id;
        request
            .leaderless_logs
            .extend(report.logs.iter().map(|row| LeaderlessLog {
                topic_id: row.topic_id,
                partition: row.partition,
                leader_epoch: row.leader_epoch,
                last_epoch: row.last_epoch,
                end_offset: row.end_offset,
                ..LeaderlessLog::default()
            }));
    }
}

pub(crate) fn downgrade_registration(request: &mut BrokerRegistrationRequest) {
    request.log_dirs.append(&mut request.previous_incarnations);
}

pub(crate) fn upgrade_registration(request: &mut BrokerRegistrationRequest) {
    let first = request.log_dirs.len().min(1);
    request
        .previous_incarnations
        .extend(request.log_dirs.drain(first..));
}
