//! `highwater groups redrive`.

use std::time::Duration;

use highwater_client::Client;
use highwater_io_real::process;
use serde_json::json;

use crate::ops::redrive::{Redrive, Report, run};
use crate::out::{Failure, Out};

pub(crate) async fn redrive(
    client: &mut Client,
    out: &mut Out,
    command: &Redrive,
    timeout: Duration,
) -> Result<(), Failure> {
    let interrupted = async {
        process::terminated().await;
        "interrupted; run the command again to continue"
    };
    let (report, outcome) = run(client, command, timeout, interrupted).await?;
    // The reason for a failure must not be replaced by a closed pipe.
    let printed = print(&report, out);
    outcome?;
    if !report.failed.is_empty() && !command.skip_failed {
        return Err(Failure::Said(
            "some dead letters could not be sent, and the later ones in their partitions were not tried; \
             fix the cause and run the command again, or use --skip-failed"
                .to_owned(),
        ));
    }
    printed
}

fn print(report: &Report, out: &mut Out) -> Result<(), Failure> {
    let document = json!({
        "group": report.group,
        "dead_letter_topic": report.topic,
        "sent": report.sent,
        "destinations": report.destinations,
        "duplicates": report.duplicates,
        "failed": report.failed,
        "dry_run": report.is_dry_run,
    });
    out.say(&report.summary(), &document)?;
    if !out.is_json() {
        for (topic, count) in &report.destinations {
            out.text(&format!("  {count} to topic {topic}"))?;
        }
    }
    out.flush()
}
