//! `highwater recover`.

mod owner;

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use clap::Args;
use highwater::{Recovered, Recovery, RecoveryKind};
use highwater_core::wire::Uuid;
use serde_json::json;

use crate::out::{Failure, Format, Out, cell, warn};
use crate::start::settings::read_stopped;

#[derive(Args, Debug)]
pub(crate) struct Recover {
    /// The node's server.properties file.
    #[arg(value_name = "FILE", required_unless_present_any = ["data", "environment"])]
    file: Option<PathBuf>,
    /// The data directory of a node that is started without a file.
    #[arg(long, value_name = "DIR", conflicts_with = "file")]
    data: Option<PathBuf>,
    /// Read settings from KAFKA_* and KAFKA_CFG_* variables, as `start` does.
    #[arg(long)]
    environment: bool,
    /// Set one broker key, as `start` does. Can be repeated.
    #[arg(long = "override", value_name = "KEY=VALUE")]
    overrides: Vec<String>,
    /// Give the cluster another id than clients have seen so far. Use it for an offline copy whose original may still run.
    #[arg(long)]
    new_cluster: bool,
    /// Set this node's metadata aside, so that it joins the recovered cluster. The command on the first node prints the ID.
    #[arg(long, value_name = "ID", value_parser = join_id, conflicts_with_all = ["new_cluster", "from"])]
    join: Option<Uuid>,
    /// Take the metadata from this copy of a data directory, or from the former metadata that an earlier run has kept.
    #[arg(long, value_name = "DIR")]
    from: Option<PathBuf>,
    /// Go on although the object store has topics or partitions that the metadata lacks, or objects of two histories.
    #[arg(long)]
    skip_unknown_objects: bool,
    /// Show how complete the metadata is, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Output format.
    #[arg(long, short, value_enum, default_value_t, value_name = "FORMAT")]
    output: Format,
}

/// Keeps a join id from being taken for the cluster id beside it.
const JOIN_PREFIX: &str = "join-";

fn join_id(text: &str) -> Result<Uuid, &'static str> {
    let id = text.strip_prefix(JOIN_PREFIX).and_then(Uuid::parse);
    id.filter(|id| *id != Uuid::ZERO).ok_or("expected the join id that `highwater recover` printed on the first node, which starts with `join-`")
}

fn failure(error: impl ToString) -> Failure {
    Failure::Said(format!("cannot recover: {}", error.to_string()))
}

pub(crate) fn recover(command: Recover) -> Result<(), Failure> {
    let settings = read_stopped(
        command.file,
        command.data,
        command.environment,
        command.overrides,
    )
    .map_err(failure)?;
    let options = Recovery {
        kind: match command.join {
            Some(id) => RecoveryKind::Join(id),
            None if command.new_cluster => RecoveryKind::NewCluster,
            None => RecoveryKind::LostQuorum,
        },
        from: command.from,
        is_dry_run: command.dry_run,
        skips_unknown_objects: command.skip_unknown_objects,
    };
    // The metadata has the users' credentials.
    highwater_io_real::process::hide_new_files_from_others();
    let started = SystemTime::now();
    let found = highwater_io_real::process::run(highwater::recover(&settings, &options));
    // A failed recovery may have created files too.
    if !options.is_dry_run {
        let store = settings.remote.location.url.strip_prefix("file://");
        for directory in [Some(&*settings.data), store.map(Path::new)]
            .into_iter()
            .flatten()
        {
            if let Err(error) = owner::restore(directory, started) {
                let directory = directory.display();
                warn(&format!(
                    "cannot give the new files in {directory} to the directory's owner: {error}"
                ));
            }
        }
    }
    let found = found.map_err(failure)?;
    if found.is_truncated {
        warn(
            "the metadata log goes on with a corrupt or incomplete entry, and is used only up to there",
        );
    }
    found.store_error.iter().for_each(|why| warn(why));
    for config in &found.later_configs {
        warn(&format!(
            "later objects were uploaded with {config}, so retention and compaction will wait; see docs/troubleshooting.md#suspended-retention-and-compaction"
        ));
    }
    for objects in &found.skipped_objects {
        warn(&format!("{objects}; they are left out"));
    }
    for (partition, gap) in &found.gaps {
        warn(&format!(
            "no object has the offsets {} to {} of {partition}; unless they have expired, see docs/disaster-recovery.md#the-quorum-is-lost",
            gap.start,
            gap.end - 1
        ));
    }
    let (last_term, last_index) = found.last_entry.unzip();
    let me = settings.config.broker.0;
    let fields = [
        ("node", json!(me)),
        ("dry_run", json!(options.is_dry_run)),
        ("last_term", json!(last_term)),
        ("last_index", json!(last_index)),
        ("last_election_ms", json!(found.last_election_ms)),
        ("went_back", json!(found.went_back_from.is_some())),
        (
            "internal_id",
            json!(found.internal_id.map(|id| id.to_string())),
        ),
        ("former_cluster", json!(found.former_cluster_id)),
        ("cluster", json!(found.cluster_id)),
        ("voters", json!(found.voters)),
        ("brokers", json!(found.brokers)),
        ("topics", json!(found.topics.len())),
        ("later_objects", json!(found.later_objects)),
        (
            "join_id",
            json!(found.join_id.map(|id| format!("{JOIN_PREFIX}{id}"))),
        ),
        (
            "former_metadata",
            json!(
                found
                    .set_aside
                    .as_ref()
                    .map(|path| path.display().to_string())
            ),
        ),
    ];
    let mut out = Out::new(command.output);
    if out.is_json() {
        out.json(&fields.into_iter().collect())?;
        return out.flush();
    }
    for (name, value) in fields.iter().filter(|(_, value)| !value.is_null()) {
        out.text(&format!("{:<16} {}", name.replace('_', " "), cell(value)))?;
    }
    out.line("")?;
    for line in advice(&options, &found, me) {
        out.text(&line)?;
    }
    out.flush()
}

/// Returns what the recovery loses, and what to do next.
fn advice(options: &Recovery, found: &Recovered, me: i32) -> Vec<String> {
    let is_joining = matches!(options.kind, RecoveryKind::Join(_));
    let mut lines = Vec::from([match is_joining {
        true => "This node's metadata is replaced by the recovered cluster's. Records that the recovered cluster does not use are quarantined.",
        false => "Metadata changes after this index are LOST, such as configs and ACLs. Topics that were created since, and replicas that were \
            moved since, are quarantined: their partitions are missing or empty.",
    }
    .to_owned()]);
    if let Some(witness) = found.went_back_from.filter(|_| !is_joining) {
        lines.push(format!("This metadata WENT BACK IN TIME. Node {witness} has changes that it lacks: recover that node, unless it is lost."));
    }
    let has_others = found
        .voters
        .iter()
        .chain(&found.brokers)
        .any(|id| *id != me);
    match found.join_id {
        None if is_joining => lines.push("Nothing was changed.".to_owned()),
        None => lines.push("Nothing was changed. Recover the node with the highest last term, and then the highest last index. Leave out nodes that went back, and those whose internal id is that of a cluster that was founded by mistake.".to_owned()),
        Some(id) if has_others && !is_joining => lines.extend([
            format!("On every other node, run: highwater recover FILE --join {JOIN_PREFIX}{id}"),
            "Then start all nodes. If partitions stay offline, see: highwater topics elect --all --unclean --dry-run".to_owned(),
        ]),
        Some(_) => lines.push("Start the node.".to_owned()),
    }
    lines
}
