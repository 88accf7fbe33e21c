//! The broker record of format 0. `image/format0.rs` explains it.

use alloc::vec::Vec;

use crate::wire::generated::BrokerRecord;
use crate::wire::generated::broker_record::BrokerEndpoint;
use crate::wire::{Reader, Str, WireError};

/// Format 0 had one listener and no name for it. A broker registers its real listeners at each start.
pub(crate) const LISTENER: Str = Str::from_static("PLAINTEXT");

/// Decodes a broker record.
pub(super) fn broker_record(r: &mut Reader) -> Result<BrokerRecord, WireError> {
    let record = BrokerRecord {
        min_insync_replicas: 1,
        broker_id: r.i32()?,
        incarnation: r.uuid()?,
        directory: r.uuid()?,
        endpoints: Vec::from([BrokerEndpoint {
            name: LISTENER,
            host: r.string(true)?,
            port: r.u16()?,
        }]),
        rack: r.opt_string(true)?,
        fenced: r.bool()?,
        ..BrokerRecord::default()
    };
    r.skip_tags()?;
    Ok(record)
}
