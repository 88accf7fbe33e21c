//! The files that store findings. Releases up to 0.4.0 write the reports empty, and ignore their contents and the file of a cause.
//!
//! | File | Stores | Contents |
//! | --- | --- | --- |
//! | `SUBJECT-rolled-back` | A rolled-back log or broker | A line `cause=NAME offsets=FIRST..END` for each finding |
//! | `LOG/highwater.cause` | Why the log is quarantined | The cause's name |
//! | `LOG/highwater.diverged` | That the log has had committed records which its leader lacked | Nothing |

use std::io::{self, ErrorKind, IoSlice};
use std::path::Path;

use highwater_core::finding::{Cause, Finding, Kind};
use highwater_core::health::ROLLED_BACK;

use super::folders::with_end;
use crate::io::disk::{self, File, Open};

const CAUSE: &str = "highwater.cause";

/// It stays if the log and its leader agree later: a replica that has rejoined the ISR is deleted when it moves away, and the file counts
/// only in a quarantined one.
const DIVERGED: &str = "highwater.diverged";

/// A report keeps its first findings, because a detector may repeat one with other offsets.
const MAX_LINES: usize = 8;

/// Returns the finding for a log or a broker that has lost records.
pub(crate) fn loss(subject: &str, cause: Cause) -> Finding {
    Finding::new(Kind::RolledBack, subject).because(cause)
}

/// Returns the name of a loss's report.
pub(super) fn report_name(loss: &Finding) -> String {
    with_end(&loss.subject, ROLLED_BACK)
}

/// Adds a loss to its report, durably. On a full disk the report may stay without the line, and still counts.
pub(crate) async fn store_loss(data: &Path, loss: &Finding) -> io::Result<()> {
    let path = data.join(report_name(loss));
    let file = File::open(&path, Open::Create).await?;
    let (stored, line) = (disk::read_file(&path).await?, line(loss));
    let text = String::from_utf8_lossy(&stored);
    if text.lines().count() < MAX_LINES && !text.contains(&line) {
        let _ = (file.write_at(stored.len() as u64, &[IoSlice::new(line.as_bytes())])).await;
    }
    file.sync().await?;
    disk::sync_dir(data).await
}

/// As [`store_loss`], but returns the loss if it could not be stored.
pub(super) async fn try_store_loss(data: &Path, loss: Finding) -> Result<(), Finding> {
    store_loss(data, &loss).await.map_err(|_| loss)
}

fn line(loss: &Finding) -> String {
    let cause = loss.cause.map_or("unknown", Cause::name);
    match &loss.offsets {
        Some(offsets) => format!("cause={cause} offsets={offsets:?}\n"),
        None => format!("cause={cause}\n"),
    }
}

/// Returns at least one finding for the report with this name, even if it cannot be read.
pub(super) async fn read_losses(data: &Path, name: &str) -> Vec<Finding> {
    let bytes = disk::read_file(&data.join(name)).await.unwrap_or_default();
    parse(
        name.strip_suffix(ROLLED_BACK).unwrap_or(name),
        &String::from_utf8_lossy(&bytes),
    )
}

fn parse(subject: &str, text: &str) -> Vec<Finding> {
    let unexplained = || Finding::new(Kind::RolledBack, subject);
    // A power loss can leave a line incomplete, and so an offset too small.
    let lines = text
        .split_inclusive('\n')
        .filter(|line| line.ends_with('\n'));
    let mut losses = Vec::from_iter(lines.take(MAX_LINES).filter_map(|line| {
        let field = |key| {
            line.split_whitespace()
                .find_map(|word| word.strip_prefix(key))
        };
        let offsets = field("offsets=").and_then(|it| it.split_once(".."));
        let offsets = offsets.and_then(|(first, end)| Some(first.parse().ok()?..end.parse().ok()?));
        let loss = unexplained().because(Cause::parse(field("cause=")?)?);
        Some(loss.at(offsets.unwrap_or_default()))
    }));
    if losses.is_empty() {
        losses.push(unexplained());
    }
    losses
}

/// Writes a cause into the directory of a log that is about to be quarantined. It needs no fsync, because it only informs.
pub(super) async fn store_cause(directory: &Path, cause: Cause) -> io::Result<()> {
    let file = File::open(&directory.join(CAUSE), Open::Create).await?;
    let line = format!("{}\n", cause.name());
    file.write_at(0, &[IoSlice::new(line.as_bytes())])
        .await
        .map(drop)
}

/// Removes the cause from the directory of a log that is not quarantined after all.
pub(super) async fn remove_cause(directory: &Path) {
    let _ = disk::remove_file(&directory.join(CAUSE)).await;
}

pub(super) async fn read_cause(directory: &Path) -> Option<Cause> {
    let bytes = disk::read_file(&directory.join(CAUSE)).await.ok()?;
    // A longer name may have been overwritten.
    Cause::parse(String::from_utf8_lossy(&bytes).lines().next()?)
}

pub(super) async fn store_divergence(directory: &Path) -> io::Result<()> {
    let file = File::open(&directory.join(DIVERGED), Open::Create).await?;
    file.sync().await?;
    disk::sync_dir(directory).await
}

/// Returns true if a log's directory is marked as diverged, or if that is unknown.
pub(super) async fn may_have_diverged(directory: &Path) -> bool {
    !matches!(disk::exists(&directory.join(DIVERGED)).await, Ok(false))
}

/// Deletes a report, whose loss an operator has accepted.
pub(super) async fn remove_report(path: &Path) -> io::Result<()> {
    match disk::remove_file(path).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
        Ok(()) => disk::sync_dir(path.parent().unwrap_or(path)).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_has_its_complete_lines_and_counts_without_any() {
        let losses = [
            loss("t-0", Cause::SegmentGap).at(130..470),
            loss("t-0", Cause::OtherHistory),
        ];
        let text = String::from_iter(losses.iter().map(line));
        assert_eq!(
            text,
            "cause=segment_gap offsets=130..470\ncause=other_history\n"
        );
        assert_eq!(parse("t-0", &text), losses);
        for text in [
            "",
            "cause=segment_gap offsets=130..47",
            "cause=of_a_later_release\n",
            "\0\0\n",
        ] {
            assert_eq!(parse("t-0", text), [Finding::new(Kind::RolledBack, "t-0")]);
        }
    }
}
