//! Reports what the data directory shows of committed records that the cluster may lack, until an operator removes it.
//!
//! After `highwater recover` that is all stray and overruled directories: the recovered metadata cannot tell whether the former cluster
//! has deleted such a replica, or has created it later. At any time it includes each [`Loss`]. Other quarantined directories are reported
//! with their last committed record, because their replicas may never have been compared with a leader that was rolled back.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::live::{QuarantinedLog, Sign};
use tokio::sync::mpsc;

use super::bookmark::mark_recovered;
use super::folders::{DAMAGED, OVERRULED, STRAY, with_end};
use super::{Completion, quarantined};
use crate::io::clock;
use crate::io::disk::{self, File, Open};
use crate::runtime::Sender;

/// An empty file in the directory of a log that has had committed records which its leader lacked. It stays if they agree later: a
/// replica that has rejoined the ISR is deleted when it moves away, and the file counts only in a quarantined one.
const DIVERGED: &str = "highwater.diverged";

/// The suffix of an empty file beside the directory of a log that was rolled back.
const ROLLED_BACK: &str = "-rolled-back";

/// How soon the health check follows an operator who removes a quarantined directory.
const INTERVAL: Duration = Duration::from_secs(2);

/// Why the data directory must be listed again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Quarantine {
    /// The marker of this rolled-back log could not be written, as on a full disk. It is reported all the same, and retried.
    Unmarked(String),
    /// The node has not created the directory at this path, which may have copies of logs.
    Unknown(String),
    Overruled,
    Damaged,
    Other,
}

/// How a replica has learnt that its partition lacks committed records.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Loss {
    /// It has records that its leader lacks.
    Diverged,
    /// Its partition has gone on without them.
    RolledBack,
}

impl Loss {
    pub(crate) async fn mark(self, data: &Path, log: &str) -> io::Result<()> {
        let (directory, name) = match self {
            Self::Diverged => (data.join(log), DIVERGED.to_owned()),
            Self::RolledBack => (data.to_path_buf(), with_end(log, ROLLED_BACK)),
        };
        let file = File::open(&directory.join(name), Open::Create).await?;
        file.sync().await?;
        disk::sync_dir(&directory).await
    }
}

#[derive(Clone, PartialEq, Default)]
struct Listing {
    unrecovered: Vec<String>,
    comparable: BTreeMap<String, QuarantinedLog>,
}

/// Reports the directories at the start, and after each change. `former` has the bookmark files of the clusters that this one was
/// recovered from. They are removed after the last directory, which ends the recovery.
pub(super) async fn watch(
    data: PathBuf,
    mut former: Vec<String>,
    mut quarantines: mpsc::UnboundedReceiver<Quarantine>,
    completions: Sender<Completion>,
) {
    let (is_recovered, mut reported) = (!former.is_empty(), Listing::default());
    let (mut known, mut unmarked) = (Listing::default(), BTreeSet::<String>::new());
    let (mut causes, mut copies) = (Vec::new(), Vec::new());
    loop {
        // The first listing needs all copies, because it can end the recovery.
        causes.extend(std::iter::from_fn(|| quarantines.try_recv().ok()));
        for cause in &causes {
            if let Quarantine::Unknown(path) = cause {
                quarantined::read_copies(&data, path, &mut copies).await;
            }
            if let Quarantine::Unmarked(folder) = cause {
                tracing::warn!(
                    event = "divergence_write_failed",
                    folder,
                    "failed to record that this log was rolled back; will retry, but a restart before that can forget it"
                );
                unmarked.insert(folder.clone());
            }
        }
        // A damaged directory may have replaced one of the same name.
        if causes.contains(&Quarantine::Damaged) {
            known.comparable.retain(|name, _| !name.ends_with(DAMAGED));
        }
        // The elections of a recovered cluster follow its start.
        while is_recovered && causes.contains(&Quarantine::Overruled) && former.is_empty() {
            match mark_recovered(&data).await {
                Ok(name) => former.push(name),
                Err(_) => clock::sleep(INTERVAL).await,
            }
        }
        causes.clear();
        for log in unmarked.clone() {
            if Loss::RolledBack.mark(&data, &log).await.is_ok() {
                unmarked.remove(&log);
            }
        }
        let Ok(mut listing) = known.refreshed(&data, &former, &copies).await else {
            clock::sleep(INTERVAL).await;
            continue;
        };
        for name in unmarked.iter().map(|log| with_end(log, ROLLED_BACK)) {
            if !listing.unrecovered.contains(&name) {
                listing.unrecovered.push(name);
            }
        }
        if listing != reported {
            let _ = completions.send(Completion::Found(listing.finding()));
            reported.clone_from(&listing);
        }
        known = listing;
        if reported.unrecovered.is_empty() {
            for name in std::mem::take(&mut former) {
                let _ = disk::remove_file(&data.join(name)).await;
            }
        }
        tokio::select! {
            biased;
            count = quarantines.recv_many(&mut causes, usize::MAX) => if count == 0 {
                return;
            },
            () = reported.may_have_changed(&data) => {}
        }
    }
}

impl Listing {
    /// Lists the data directory. It reads only the quarantined directories that this listing lacks.
    async fn refreshed(
        &self,
        data: &Path,
        former: &[String],
        copies: &[(String, QuarantinedLog)],
    ) -> io::Result<Self> {
        let (entries, mut next) = (disk::list(data).await?, Self::default());
        let is_recovering = entries.iter().any(|entry| former.contains(&entry.name));
        for (path, log) in copies {
            match disk::exists(&data.join(path)).await {
                Ok(false) => {}
                _ if is_recovering => next.unrecovered.push(log.name.to_string()),
                _ => _ = next.comparable.insert(path.clone(), log.clone()),
            }
        }
        for disk::Entry { name, dir, .. } in entries {
            let is_stray = dir && name.ends_with(STRAY);
            if name.ends_with(ROLLED_BACK)
                || is_recovering && (is_stray || name.ends_with(OVERRULED))
                || is_stray && may_have_diverged(&data.join(&name)).await
            {
                next.unrecovered.push(name);
            } else if let Some(known) = self.comparable.get(&name) {
                next.comparable.insert(name, known.clone());
            } else if dir
                && [STRAY, OVERRULED, DAMAGED]
                    .iter()
                    .any(|end| name.ends_with(end))
            {
                match quarantined::read(data, &name).await {
                    Ok(found) => next.comparable.extend(found.map(|log| (name, log))),
                    // It was quarantined because it could not be read.
                    Err(_) if name.ends_with(DAMAGED) => {}
                    Err(_) => next.unrecovered.push(name),
                }
            }
        }
        Ok(next)
    }

    /// Resolves when the data directory should be listed again. Quarantined directories can stay in a healthy cluster, so only their own
    /// names are polled.
    async fn may_have_changed(&self, data: &Path) {
        if !self.unrecovered.is_empty() {
            return clock::sleep(INTERVAL).await;
        }
        while !self.comparable.is_empty() {
            clock::sleep(INTERVAL).await;
            for name in self.comparable.keys() {
                if matches!(disk::exists(&data.join(name)).await, Ok(false)) {
                    return;
                }
            }
        }
        std::future::pending().await
    }

    fn finding(&self) -> Sign {
        Sign::Quarantined {
            unrecovered: self
                .unrecovered
                .iter()
                .map(|name| name.as_str().into())
                .collect(),
            comparable: self.comparable.values().cloned().collect(),
        }
    }
}

/// Returns true if a log's directory is marked, or if that is unknown.
async fn may_have_diverged(directory: &Path) -> bool {
    !matches!(disk::exists(&directory.join(DIVERGED)).await, Ok(false))
}

#[cfg(all(test, simulated))]
mod tests {
    use super::*;
    use crate::io::{process, task};

    #[test]
    fn a_rollback_is_reported_while_its_marker_cannot_be_written() {
        process::run(async {
            let (data, log) = (PathBuf::from("/data"), "missing/t-0");
            disk::create_dir_all(&data).await.unwrap();
            let ((causes, watched), (completions, mut found)) =
                (mpsc::unbounded_channel(), Sender::channel());
            task::spawn(watch(data.clone(), Vec::new(), watched, completions));
            causes.send(Quarantine::Unmarked(log.into())).unwrap();
            let Some(Completion::Found(Sign::Quarantined { unrecovered, .. })) = found.recv().await
            else {
                panic!("it is reported");
            };
            assert_eq!(&*unrecovered[0], "missing/t-0-rolled-back");
            disk::create_dir_all(&data.join("missing")).await.unwrap();
            clock::sleep(2 * INTERVAL).await;
            assert!(disk::exists(&data.join(&*unrecovered[0])).await.unwrap());
        });
    }
}
