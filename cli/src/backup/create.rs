//! `highwater backup create`: copies the records up to a cut, and then writes its manifest.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use highwater_client::mirror::{Error, Pace};

use super::archive::Location;
use super::copy::{Run, has_topic, retry};
use super::draft::Draft;
use super::{advise, connect, metrics};
use crate::mirror::selection::Selection;
use crate::mirror::{access, rate, reporter};
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;
use crate::{time, units};

#[derive(Args, Debug)]
pub(super) struct Create {
    #[command(flatten)]
    location: Location,
    #[command(flatten)]
    selection: Selection,
    /// Copy all records again, and use no object of an earlier cut.
    #[arg(long)]
    full: bool,
    /// Leave out ACLs and quotas, which need Describe and DescribeConfigs on the cluster.
    #[arg(long)]
    no_access: bool,
    /// How long to wait for the transactions that are open when the cut begins [default: 2m]. If given, the run fails after that.
    /// Otherwise it warns, and the cut leaves them open.
    #[arg(long, value_name = "DURATION", value_parser = time::duration)]
    transaction_wait: Option<Duration>,
    /// Fetch at most this many bytes a second, such as 20MB.
    #[arg(long, value_name = "SIZE", value_parser = rate)]
    max_rate: Option<u64>,
    /// Keep the time of the last success in this file, for the textfile collector of Prometheus's node exporter.
    #[arg(long, value_name = "FILE")]
    metrics_file: Option<PathBuf>,
}

pub(super) async fn create(reach: &Reach, command: &Create, out: &mut Out) -> Result<(), Failure> {
    // A backup that has never succeeded must raise the alert too.
    if let Some(path) = command.metrics_file.as_ref().filter(|path| !path.exists()) {
        metrics::write(path, 0)?;
    }
    let mut cluster = connect(reach, "").await?;
    (cluster.report, cluster.pace) = (reporter(), Pace::new(command.max_rate));
    let mut draft = Draft::open(command.location.open()?, &cluster.id, command.full).await?;
    (draft.manifest.acls, draft.manifest.quotas) = match command.no_access {
        true => (None, None),
        false => (
            Some(access::read_acls(&mut cluster.client).await?),
            Some(access::read_quotas(&mut cluster.client).await?),
        ),
    };
    let mut run = Run::new(cluster, draft, command.selection.topics());
    let mut warnings = left_out(&mut run, &command.selection).await?;
    let groups = command.selection.groups();
    if let Err(failure) = run
        .reach_cut(groups.as_ref(), command.transaction_wait)
        .await
    {
        let is_saved = run.draft.added_bytes > 0 && run.draft.checkpoint().await.is_ok();
        return Err(match is_saved {
            true => advise(failure, "the next run resumes this one"),
            false => failure,
        });
    }
    warnings.extend(dropped_topics(&run));
    let mut draft = run.draft;
    draft.manifest.warnings.extend(warnings);
    draft.commit().await?;
    draft.manifest.warnings.iter().for_each(|text| warn(text));
    let mut summary = draft.manifest.summary(draft.name.number);
    summary["added_bytes"] = draft.added_bytes.into();
    out.say(
        &format!(
            "created cut {} with {} of new records",
            draft.name.number,
            units::bytes(draft.added_bytes.into())
        ),
        &summary,
    )?;
    command
        .metrics_file
        .as_ref()
        .map_or(Ok(()), |path| metrics::write(path, time::now()))
}

/// Returns warnings about the selected topics and groups that the backup cannot have.
async fn left_out(run: &mut Run, selection: &Selection) -> Result<Vec<String>, Failure> {
    let groups = retry!(run, {
        run.cluster.refresh().await?;
        run.cluster.list_groups(selection.groups().as_ref()).await
    })?;
    let shares = groups
        .iter()
        .filter(|(_, group)| group.protocol_type == "share");
    let mut warnings = Vec::from_iter(shares.map(|(name, _)| {
        format!("the state and configs of share group {name} are not in the backup")
    }));
    warnings.extend(selection.omissions(&mut run.cluster).await?);
    Ok(warnings)
}

/// Returns a warning for each topic of the previous cut that this one lacks.
fn dropped_topics(run: &Run) -> impl Iterator<Item = String> {
    let previous = run.draft.name.number - 1;
    run.draft
        .previous_topics
        .iter()
        .flatten()
        .filter_map(move |(name, (id, _))| {
            Some(match run.draft.manifest.topics.get(name) {
                Some(topic) if topic.id == *id => return None,
                Some(_) => format!(
                    "{name} was created again: cut {previous} is the last with its earlier records"
                ),
                None if has_topic(&run.cluster, name, id) => format!(
                    "{name} is no longer selected, so its records expire with the earlier cuts"
                ),
                None => format!(
                    "{name} was deleted, or ACLs hide it: cut {previous} is the last that has it"
                ),
            })
        })
}
