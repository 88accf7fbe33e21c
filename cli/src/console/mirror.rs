//! The state of a mirror topic. The console cannot reach the source, so the lag is the one that the copier has last published.

use highwater_client::mirror::Lag;
use highwater_client::{Client, Whom};
use highwater_core::mirror::{SOURCE, STOPPED, WAY_BACK};
use highwater_core::wire::generated::OffsetFetchRequest;
use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestTopic;
use serde_json::{Value, json};

use crate::ops::configs::{self, Kind};
use crate::time;

/// Returns `None` for an ordinary topic, and for a user who may not read its configs.
pub(super) async fn describe(client: &mut Client, topic: &str) -> Option<Value> {
    let settings = configs::read(client, Kind::Topic, topic, false)
        .await
        .ok()?;
    let config = |name: &str| {
        settings
            .iter()
            .find(|one| one.name == name)?
            .value
            .as_deref()
    };
    if config(SOURCE).is_none() {
        return config(WAY_BACK).map(|_| json!({"state": "promoted"}));
    }
    if let Some(why) = config(STOPPED) {
        return Some(json!({"state": "stopped", "problem": why}));
    }
    let lag = published_lag(client, topic).await.unwrap_or_default();
    Some(json!({"state": "mirroring", "lag_records": lag.records, "lag_ms": lag.ms}))
}

async fn published_lag(client: &mut Client, topic: &str) -> Option<Lag> {
    let topics = Some(vec![OffsetFetchRequestTopic {
        name: topic.into(),
        partition_indexes: vec![0],
    }]);
    let request = OffsetFetchRequest {
        group_id: Lag::GROUP.into(),
        topics,
        ..Default::default()
    };
    let response = client
        .ask(
            Whom::Coordinator(Lag::GROUP),
            "the mirror's lag",
            &request,
            |response| (response.error_code, None),
        )
        .await
        .ok()?;
    Lag::parse(
        response
            .topics
            .first()?
            .partitions
            .first()?
            .metadata
            .as_ref()?,
        time::now(),
    )
}
