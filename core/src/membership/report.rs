//! Carries a [`BrokerReport`] in a heartbeat.
//!
//! The released request cannot get another field. A node has one data directory, so it has no use for `offline_log_dirs`, and older
//! controllers ignore that list. It holds the report's version and bytes, padded with zeros.

use alloc::vec::Vec;

use crate::wire::generated::{BrokerHeartbeatRequest, BrokerReport};
use crate::wire::{Message, Reader, Uuid, Writer};

const VERSION: i16 = 0;

pub(super) fn pack(report: &BrokerReport) -> Vec<Uuid> {
    if *report == BrokerReport::default() {
        return Vec::new();
    }
    let mut w = Writer::new();
    w.i16(VERSION);
    report.encode(&mut w, VERSION).expect("it has no strings");
    let mut bytes = Vec::from(w.into_parts().0);
    bytes.resize(bytes.len().next_multiple_of(16), 0);
    bytes.as_chunks().0.iter().copied().map(Uuid).collect()
}

/// Returns the report in a heartbeat, or an empty one.
pub(crate) fn report_in(request: &BrokerHeartbeatRequest) -> BrokerReport {
    let bytes = Vec::from_iter(request.offline_log_dirs.iter().flat_map(|id| id.0));
    let budget = bytes.len().saturating_mul(8);
    let mut r = Reader::new(bytes.into(), budget);
    r.i16()
        .and_then(|version| BrokerReport::decode(&mut r, version))
        .unwrap_or_default()
}
