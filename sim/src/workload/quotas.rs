//! Throttles some clients while the faults last. The usual checks show that this only delays them.

use highwater_core::wire::generated::AlterClientQuotasRequest;
use highwater_core::wire::generated::alter_client_quotas_request::{EntityData, EntryData, OpData};

use crate::client::Client;
use crate::events;
use crate::library::draw;
use crate::plan::Feature;

pub(super) fn on_response(throttle_time_ms: i32) {
    if throttle_time_ms > 0 {
        events::effect(Feature::Quotas);
    }
}

/// Gives each of `client_ids` a quota, and removes it when the faults end.
pub(crate) async fn run(mut client: Client, client_ids: Vec<String>) {
    for remove in [false, true] {
        let entries = client_ids.iter().map(|id| EntryData {
            entity: vec![EntityData {
                entity_type: "client-id".into(),
                entity_name: Some(id.as_str().into()),
            }],
            ops: ["producer_byte_rate", "consumer_byte_rate"]
                .map(|key| OpData {
                    key: key.into(),
                    value: draw::pick(&[300.0, 1_000.0]).into(),
                    remove,
                })
                .into(),
        });
        let request = AlterClientQuotasRequest {
            entries: entries.collect(),
            validate_only: false,
        };
        while !client
            .call(&request)
            .await
            .is_ok_and(|response| response.entries.iter().all(|row| row.error_code == 0))
        {
            client.back_off().await;
        }
        while !client.world.is_eased() {
            client.back_off().await;
        }
    }
}
