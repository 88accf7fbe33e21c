//! `highwater cluster health`.

use clap::Args;
use highwater_client::Client;
use serde_json::{Value, json};

use crate::ops::health;
use crate::out::{Failure, Out, cell};

/// How many partitions a line of text names. JSON has all of them.
const MAX_LISTED: usize = 10;

#[derive(Args, Debug)]
pub(super) struct Health {
    /// Check instead that this node can stop: the quorum keeps a majority, and each of its partitions keeps min.insync.replicas and an
    /// intact copy.
    #[arg(long, value_name = "ID")]
    can_stop: Option<i32>,
}

/// The order of the text output. A field that is not listed comes last.
const LINES: &[&str] = &[
    "node",
    "can_stop",
    "loses_quorum",
    "partitions_at_risk",
    "healthy",
    "cluster",
    "controller",
    "silent_voters",
    "nodes_that_went_back",
    "nodes_of_another_cluster",
    "live_brokers",
    "dead_brokers",
    "unreachable_brokers",
    "topics",
    "partitions",
    "offline_partitions",
    "under_replicated_partitions",
    "under_min_isr_partitions",
    "non_preferred_leaders",
    "corrupt_replicas",
    "failed_replicas",
    "lost_replicas",
    "unrecovered_replicas",
    "unrecovered_objects",
    "lost_objects",
    "unreadable_objects",
    "groups_beyond_log_end",
    "hanging_transactions",
    "rolled_back_producers",
    "failing_store_brokers",
    "wrong_store_brokers",
    "other_histories",
    "short_internal_topics",
    "differing_defaults",
    "incomplete_checks",
];

pub(super) async fn show(
    client: &mut Client,
    out: &mut Out,
    command: &Health,
) -> Result<(), Failure> {
    let (document, problems, outcome) = match command.can_stop {
        Some(node) => {
            let check = health::check_stop(client, node).await?;
            (
                json!(check),
                check.problems,
                format!("node {node} cannot stop safely"),
            )
        }
        None => {
            let report = health::check(client).await?;
            (
                json!(report),
                report.problems,
                "the cluster is unhealthy".to_owned(),
            )
        }
    };
    // The exit status is the verdict, even if the reader has closed the pipe.
    let printed = print(out, &document);
    if problems.is_empty() {
        return printed;
    }
    Err(Failure::Said(format!("{outcome}: {}", problems.join(", "))))
}

fn print(out: &mut Out, document: &Value) -> Result<(), Failure> {
    if out.is_json() {
        out.json(document)?;
        return out.flush();
    }
    let mut fields = Vec::from_iter(document.as_object().into_iter().flatten());
    fields.sort_by_key(|(name, _)| LINES.iter().take_while(|line| *line != name).count());
    for (name, value) in fields {
        let text = match value.as_array().map(Vec::as_slice) {
            Some([]) => "none".to_owned(),
            Some(items) if items.len() > MAX_LISTED => format!(
                "{} and {} more",
                cell(&items[..MAX_LISTED].into()),
                items.len() - MAX_LISTED
            ),
            _ => cell(value),
        };
        out.line(format!("{:<28} {text}", name.replace('_', " ")))?;
    }
    out.flush()
}
