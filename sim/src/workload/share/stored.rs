//! Checks that a confirmed acknowledgement is in the coordinator's state, without waiting for another leader to load it.

use highwater_core::Offset;
use highwater_core::wire::generated::ListShareRecordsRequest;
use highwater_io_sim::clock;

use super::GROUP;
use crate::client::Client;

/// The accepts of these partitions and offsets have been confirmed.
pub(super) async fn check_accepted(client: &mut Client, accepted: &[(i32, Offset)]) {
    let mut partitions = Vec::from_iter(accepted.iter().map(|(partition, _)| *partition));
    partitions.dedup();
    let request = ListShareRecordsRequest {
        group_id: GROUP,
        topic_name: client.topic.name.clone(),
        partitions,
    };
    let (coordinator, sent) = (client.coordinator(), clock::mono());
    let Ok(response) = client
        .call_with_latest_version(&coordinator, &request)
        .await
    else {
        return;
    };
    if !client
        .world
        .has_coordinated_since(&coordinator, &GROUP, sent)
    {
        return;
    }
    for row in response.partitions {
        let is_unfinished = |(partition, offset): &&(i32, Offset)| {
            *partition == row.partition
                && ((0..=*offset).contains(&row.unread_offset)
                    || row.records.iter().any(|record| record.offset == *offset))
        };
        if let Some(position) = accepted.iter().find(is_unfinished) {
            let what = format!(
                "the accept of {position:?} was confirmed, but the coordinator has {row:?}"
            );
            client.world.violate("share-stored", what);
        }
    }
}
