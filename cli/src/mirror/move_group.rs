//! `highwater mirror move-group`.

use std::time::Duration;

use clap::Args;
use highwater_client::mirror::{Direction, Mirror};
use serde_json::json;

use super::{Source, period, progress, selection};
use crate::out::{Failure, Out};
use crate::reach::Reach;

#[derive(Args, Debug)]
pub(super) struct MoveGroup {
    /// The group, which must be stopped in both clusters.
    group: String,
    #[command(flatten)]
    source: Source,
    #[command(flatten)]
    topics: selection::Topics,
    /// Move the group from this cluster to the source.
    #[arg(long)]
    back: bool,
    /// Also lower offsets, so that the group reads those records again.
    #[arg(long)]
    rewind: bool,
    /// How long the group may not commit.
    #[arg(long, value_name = "DURATION", value_parser = period, default_value = "10s")]
    quiet_period: Duration,
}

pub(super) async fn move_group(
    reach: &Reach,
    command: MoveGroup,
    out: &mut Out,
) -> Result<(), Failure> {
    let MoveGroup {
        group,
        quiet_period,
        ..
    } = command;
    let mut mirror = Mirror::new(
        &command
            .source
            .options(reach, command.topics.filter(), None)?,
    )?;
    let direction = if command.back {
        Direction::ToSource
    } else {
        Direction::ToDestination
    };
    progress(&format!(
        "checking that group {group} commits nothing for {quiet_period:?}"
    ));
    let moved = mirror
        .move_group(
            &group.as_str().into(),
            direction,
            quiet_period,
            command.rewind,
        )
        .await?;
    let rows = moved.iter().map(|(place, offset)| json!({"group": group, "topic": place.0.as_str(), "partition": place.1, "offset": offset}));
    out.rows(
        &["group", "topic", "partition", "offset"],
        &Vec::from_iter(rows),
    )
}
