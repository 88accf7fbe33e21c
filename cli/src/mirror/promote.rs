//! The commands that end a move: `promote`, `back --finish` and `release`.

use std::time::Duration;

use clap::Args;
use highwater_client::mirror::{Cluster, Error, Kind, WayBack};
use highwater_client::mirror_retry;
use highwater_core::mirror::WAY_BACK;
use highwater_core::wire::Str;
use serde_json::json;

use super::{Link, period, progress, selection};
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;

#[derive(Args, Debug)]
pub(super) struct Promote {
    #[command(flatten)]
    link: Link,
    /// How long nothing may be written or committed in the source.
    #[arg(long, value_name = "DURATION", value_parser = period, default_value = "10s")]
    quiet_period: Duration,
    /// Print what will be LOST, and promote anyway. There is then no way back.
    #[arg(long)]
    force: bool,
    /// Do not keep the way back open, and so do not suspend retention and compaction.
    #[arg(long)]
    no_way_back: bool,
}

/// Prints the topics that a command has dealt with. `done` is a participle.
fn print(out: &mut Out, done: &str, topics: &[Str], obstacles: &[String]) -> Result<(), Failure> {
    match out.is_json() {
        true => out.json(&json!({done.replace(' ', "_"): Vec::from_iter(topics.iter().map(Str::as_str)), "obstacles": obstacles})),
        false => topics.iter().try_for_each(|topic| out.text(&format!("{done} {topic}"))),
    }
}

pub(super) async fn promote(reach: &Reach, command: Promote, out: &mut Out) -> Result<(), Failure> {
    let mut mirror = command.link.open(reach)?;
    progress(&format!(
        "checking that the source stays unchanged for {:?}",
        command.quiet_period
    ));
    let mut promotion = mirror.prepare_promotion(command.quiet_period).await?;
    if promotion.obstacles.is_empty() {
        match command.link.selection.omissions(&mut mirror.source).await {
            Err(Failure::Said(why)) => promotion.obstacles.push(why),
            warnings => promotion.warnings.extend(warnings?),
        }
    }
    promotion
        .warnings
        .iter()
        .chain(&promotion.obstacles)
        .for_each(|text| warn(text));
    let topics = Vec::from_iter(promotion.topics.keys().chain(&promotion.promoted).cloned());
    if topics.is_empty() {
        return Err(Failure::Said("no mirror matches".to_owned()));
    }
    if !promotion.obstacles.is_empty() {
        if !command.force {
            print(out, "promoted", &[], &promotion.obstacles)?;
            return Err(Failure::Said("nothing was promoted: resolve what is listed above, and try again; see docs/moving-from-kafka.md#move".to_owned()));
        }
        warn("promoting anyway: what is listed above is LOST, and there is no way back");
        warn(
            "the mirrors keep all of their records, but transactions may be partial: committed in one partition, and aborted or missing in another",
        );
    }
    let promoted = mirror.promote(&promotion, !command.no_way_back).await;
    promoted.map_err(|error| {
        Failure::Said(format!(
            "some topics may be promoted already, so run the command again: {error}"
        ))
    })?;
    if promotion.obstacles.is_empty() && !command.no_way_back {
        warn(
            "retention and compaction of these topics are suspended until `highwater mirror release`",
        );
    }
    print(out, "promoted", &topics, &promotion.obstacles)
}

pub(super) fn with_advice(error: Error) -> Error {
    match error.kind {
        Kind::Diverged => Error::fatal(format!(
            "{error}; see docs/moving-from-kafka.md#if-the-way-back-stops"
        )),
        _ => error,
    }
}

pub(super) async fn finish_way_back(
    mut way: WayBack,
    quiet_period: Duration,
    out: &mut Out,
) -> Result<(), Failure> {
    progress(&format!(
        "checking that this cluster stays unchanged for {quiet_period:?}, and copying the rest"
    ));
    let obstacles = way.finish(quiet_period).await.map_err(with_advice)?;
    if obstacles.is_empty() {
        return print(out, "copied back", &way.topics(), &[]);
    }
    obstacles.iter().for_each(|text| warn(text));
    print(out, "copied back", &[], &obstacles)?;
    Err(Failure::Said(
        "the way back is not finished: do not start clients in the source yet".to_owned(),
    ))
}

pub(super) async fn release(
    reach: &Reach,
    topics: &selection::Topics,
    out: &mut Out,
) -> Result<(), Failure> {
    let (mut cluster, filter) = (
        Cluster::new(&reach.config()?, "the cluster", "")?,
        topics.filter(),
    );
    let mut held = mirror_retry!(cluster.retry_timeout(), {
        cluster.refresh().await?;
        cluster.configs(&cluster.selected(&filter)).await
    })?;
    held.retain(|_, configs| configs.get(WAY_BACK).is_some());
    if held.is_empty() {
        warn("no selected topic has an open way back");
    }
    let changes = Vec::from_iter(
        held.keys()
            .map(|topic| (topic.clone(), vec![(WAY_BACK.to_owned(), None)])),
    );
    mirror_retry!(cluster.retry_timeout(), cluster.alter(&changes).await)?;
    print(out, "released", &Vec::from_iter(held.into_keys()), &[])
}
