//! An administrator stops the members, and resets the group's offset in one partition.

use std::time::Duration;

use highwater_core::wire::generated::AlterShareGroupOffsetsRequest;
use highwater_core::wire::generated::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_core::{ErrorCode, Offset};
use highwater_io_sim::{clock, fault};

use super::{GROUP, Shared};
use crate::client::Client;
use crate::events::{self, Kind};
use crate::library::draw;

/// How long the administrator waits for the sessions of dead members to expire.
const PATIENCE: Duration = Duration::from_secs(7);

/// The errors that prove that a request had no effect.
const REJECTED: [ErrorCode; 4] = [
    ErrorCode::NonEmptyGroup,
    ErrorCode::GroupIdNotFound,
    ErrorCode::CoordinatorLoadInProgress,
    ErrorCode::UnknownTopicOrPartition,
];

pub(super) async fn run(shared: &Shared, client: &mut Client) {
    client.topic.created.told().await;
    clock::sleep(draw::ms(500..6_000)).await;
    let _stopped = shared.gate.write().await;
    let partition = client.topic.draw_partition();
    let end = client.topic.high_watermarks().greatest(partition);
    let (start, began) = (draw::below(end as u64 + 1) as Offset, clock::mono());
    // An unknown outcome would end the checks of the partition, so the administrator repeats the reset until one is confirmed.
    let mut may_have_reset = false;
    while clock::mono() < began + PATIENCE * if may_have_reset { 3 } else { 1 } {
        client.back_off().await;
        if !matches!(client.find_coordinator(&GROUP).await, Ok(Ok(())))
            || client.reach(&client.coordinator()).await.is_err()
            || may_have_reset && fault::has_abandoned_connection(madsim::plugin::node())
        {
            continue;
        }
        let code = alter(client, partition, start).await;
        client.world.note(format_args!(
            "the share group is reset to {start} in partition {partition}: {code:?}"
        ));
        match code {
            Some(0) => {
                events::cover(Kind::ShareOffsetsReset);
                return shared.history.on_reset(partition, Some(start));
            }
            Some(code) if REJECTED.iter().any(|one| one.code() == code) => {}
            _ => may_have_reset = true,
        }
    }
    if may_have_reset {
        shared.history.on_reset(partition, None);
    }
}

async fn alter(client: &mut Client, partition_index: i32, start_offset: Offset) -> Option<i16> {
    let request = AlterShareGroupOffsetsRequest {
        group_id: GROUP,
        topics: vec![AlterShareGroupOffsetsRequestTopic {
            topic_name: client.topic.name.clone(),
            partitions: vec![AlterShareGroupOffsetsRequestPartition {
                partition_index,
                start_offset,
            }],
        }],
    };
    let response = client
        .call_with_latest_version(&client.coordinator(), &request)
        .await
        .ok()?;
    match response.error_code {
        0 => Some(response.responses.first()?.partitions.first()?.error_code),
        code => Some(code),
    }
}
