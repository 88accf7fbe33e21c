//! `highwater restore`.

use clap::Args;
use highwater_client::backup::{Archive, Manifest, Meter, Restoration, RestoreOptions};

use super::location::Location;
use super::{CONSOLE, connect, print_contents, summary};
use crate::configs::pair;
use crate::mirror::Replication;
use crate::mirror::selection::Selection;
use crate::ops::configs::Pair;
use crate::out::{Failure, warn};
use crate::reach::Reach;
use crate::{time, units};

#[derive(Args, Debug)]
pub(crate) struct Restore {
    #[command(flatten)]
    location: Location,
    /// The cut's number [default: the latest].
    #[arg(long, value_name = "N")]
    cut: Option<u64>,
    /// Restore the last cut at or before this time.
    #[arg(long, value_name = "TIME", value_parser = time::instant, conflicts_with = "cut", allow_hyphen_values = true)]
    at: Option<i64>,
    #[command(flatten)]
    selection: Selection,
    /// Put this before the name of each topic and group, to restore beside the originals.
    #[arg(long, value_name = "TEXT")]
    prefix: Option<String>,
    /// Restore a topic under another name. Its groups keep their names. Can be repeated.
    #[arg(long, value_name = "OLD=NEW", value_parser = pair, conflicts_with = "prefix")]
    rename: Vec<Pair>,
    #[command(flatten)]
    replication: Replication,
    /// A topic config that replaces the backup's, such as retention.ms=-1. Can be repeated.
    #[arg(long, short, value_name = "NAME=VALUE", value_parser = pair)]
    config: Vec<Pair>,
    /// Also add the backup's ACLs.
    #[arg(long, conflicts_with = "prefix")]
    acls: bool,
    /// Also set the backup's quotas.
    #[arg(long)]
    quotas: bool,
    #[command(flatten)]
    reach: Reach,
}

pub(crate) async fn restore(command: Restore) -> Result<(), Failure> {
    let archive = command.location.open_existing()?;
    let (cut, manifest) = archive.choose(command.cut, command.at).await?;
    check_selection(&archive, &command.selection, cut.number, &manifest).await?;
    let options = RestoreOptions {
        topics: command.selection.topics(),
        groups: command.selection.groups(),
        has_prefix: command.prefix.is_some(),
        rename: command.rename,
        durability: command.replication.overrides(),
        config: crate::ops::configs::in_plain_units(&command.config)?,
        acls: command.acls,
        quotas: command.quotas,
    };
    let restoration = Restoration::prepare(&archive, (&cut, manifest), options).await?;
    let prefix = command.prefix.as_deref().unwrap_or_default();
    let manifest = restoration
        .run(&mut connect(&command.reach, prefix).await?)
        .await?;
    let mut out = command.reach.out();
    print_contents(&manifest, cut.number, prefix, &mut out)?;
    if !out.is_json() {
        let summary = summary(&manifest, cut.number);
        let bytes = manifest.logs().map(|(_, log)| log.bytes).sum::<u64>();
        out.line("")?;
        out.text(&format!(
            "restored cut {} of {}: topics {}, groups {}, records {}",
            cut.number,
            time::moment(manifest.time_ms),
            summary["topics"],
            summary["groups"],
            units::bytes(bytes.into())
        ))?;
    }
    out.flush()
}

/// Fails if the cut has no selected topic, and names the last cut that has one.
async fn check_selection(
    archive: &Archive,
    selection: &Selection,
    number: u64,
    manifest: &Manifest,
) -> Result<(), Failure> {
    let is_selected = selection.topics();
    let names = Vec::from_iter(manifest.topics.keys().map(String::as_str));
    if names.iter().any(|name| is_selected(name)) {
        for text in selection.unmatched(&names) {
            warn(&format!(
                "{text} of cut {number}; see `highwater backup list --topic`"
            ));
        }
        return Ok(());
    }
    let (mut why, mut meter) = (
        "no topic of this cut matches".to_owned(),
        Meter::new(CONSOLE),
    );
    for cut in archive.cuts().await?.iter().rev() {
        meter.report(|| format!("{why}; searching cut {}", cut.number));
        if let Ok(other) = archive.manifest(cut).await
            && let Some(name) = other.topics.keys().find(|name| is_selected(name))
        {
            why += &format!(
                ": --cut {} of {} is the last that has {name}",
                cut.number,
                time::moment(other.time_ms)
            );
            break;
        }
    }
    Err(Failure::Said(why))
}
