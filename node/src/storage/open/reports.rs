//! Stores findings and deletes them, in order with the other work on their log's directory.

use std::path::PathBuf;

use highwater_core::finding::{Finding, Kind};
use highwater_core::health::ROLLED_BACK;

use super::Opener;
use crate::storage::findings;
use crate::storage::folders::{DAMAGED, discard};
use crate::storage::unrecovered::Quarantine;

impl Opener {
    /// Runs `work` in the turn of a log's directory, and has the data directory listed again if it returns a reason.
    fn change_findings<F>(&self, folder: &str, work: impl FnOnce(PathBuf) -> F + Send + 'static)
    where
        F: Future<Output = Option<Quarantine>> + Send + 'static,
    {
        let (data, mut turn) = (self.data.clone(), self.turns.next(folder));
        let watcher = self.quarantines.clone();
        self.works.spawn(async move {
            turn.come().await;
            if let Some(change) = work(data).await {
                let _ = watcher.send(change);
            }
        });
    }

    pub(in crate::storage) fn store(&self, finding: Finding) {
        self.change_findings(&finding.subject.clone(), async move |data| {
            if finding.kind == Kind::RolledBack {
                return Some(match findings::try_store_loss(&data, finding).await {
                    Ok(()) => Quarantine::Other,
                    Err(loss) => Quarantine::Unstored(loss),
                });
            }
            // After a failure the directory is listed without its cause. The quarantine that follows has it listed.
            _ = findings::store_cause(&data.join(&*finding.subject), finding.cause?).await;
            None
        });
    }

    pub(in crate::storage) fn store_divergence(&self, folder: String) {
        self.change_findings(&folder.clone(), async move |data| {
            if let Err(error) = findings::store_divergence(&data.join(&folder)).await {
                tracing::warn!(event = "divergence_write_failed", folder, %error, "failed to record that this log has diverged, so the health check may miss that once it is quarantined");
            }
            Some(Quarantine::Other)
        });
    }

    /// Deletes a report or a quarantined directory, for an operator.
    pub(in crate::storage) fn discard(&self, name: String) {
        let report = name.strip_suffix(ROLLED_BACK);
        let is_report = report.is_some();
        let log = (report.or_else(|| name.strip_suffix(DAMAGED)))
            .or_else(|| Some(name.rsplit_once('.')?.0));
        let log = log.unwrap_or(&name).to_owned();
        self.change_findings(&log.clone(), async move |data| {
            let path = data.join(&name);
            let discarded = match is_report {
                true => findings::remove_report(&path).await,
                false => discard(&data, &log, &path).await,
            };
            match discarded {
                Ok(()) => {
                    tracing::warn!(event = "finding_discarded", name, "deleted a quarantined directory or the report of a loss, at an operator's request");
                    Some(Quarantine::Discarded(name))
                }
                Err(error) => {
                    tracing::error!(event = "finding_not_discarded", name, %error, "failed to delete a quarantined directory or the report of a loss");
                    None
                }
            }
        });
    }
}
