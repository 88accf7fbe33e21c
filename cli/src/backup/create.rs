//! `highwater backup create`.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use highwater_client::backup::{CreateOptions, Creation, TransactionWait};
use highwater_client::mirror::Pace;

use super::location::Location;
use super::{connect, metrics, summary};
use crate::mirror::selection::Selection;
use crate::mirror::{rate, reporter};
use crate::out::{Failure, Out, warn};
use crate::reach::Reach;
use crate::{time, units};

const DEFAULT_WAIT: TransactionWait = TransactionWait::LeaveOpenAfter(Duration::from_secs(120));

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
    /// Otherwise the cut leaves them open, and keeps the groups' earlier offsets.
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
    let options = CreateOptions {
        topics: command.selection.topics(),
        groups: command.selection.groups(),
        is_full: command.full,
        has_access: !command.no_access,
        transaction_wait: (command.transaction_wait)
            .map_or(DEFAULT_WAIT, TransactionWait::FailAfter),
    };
    let mut creation = Creation::begin(cluster, command.location.open()?, options).await?;
    let omissions = command.selection.omissions(creation.cluster()).await?;
    creation.warnings.extend(omissions);
    let created = creation.finish().await?;
    created.manifest.warnings.iter().for_each(|text| warn(text));
    let mut summary = summary(&created.manifest, created.cut.number);
    summary["added_bytes"] = created.added_bytes.into();
    out.say(
        &format!(
            "created cut {} with {} of new records",
            created.cut.number,
            units::bytes(created.added_bytes.into())
        ),
        &summary,
    )?;
    command
        .metrics_file
        .as_ref()
        .map_or(Ok(()), |path| metrics::write(path, time::now()))
}
