//! Reports the quarantined directories that may have committed records which the cluster lacks, until an operator removes them.
//!
//! After `highwater recover` those are all stray and overruled directories: the recovered metadata cannot tell whether the former cluster
//! has deleted such a replica, or has created it later. At any time they include a replica that had diverged when it was moved away.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::mpsc;

use super::Completion;
use super::bookmark::mark_recovered;
use super::folders::{OVERRULED, STRAY};
use crate::io::clock;
use crate::io::disk::{self, File, Open};
use crate::runtime::Sender;

/// An empty file in the directory of a log that has had committed records which its leader lacked. It stays if they agree later: a
/// replica that has rejoined the ISR is deleted when it moves away, and the file counts only in a quarantined one.
const DIVERGED: &str = "highwater.diverged";

/// How soon the health check follows an operator who removes a quarantined directory.
const INTERVAL: Duration = Duration::from_secs(2);

/// Why a directory was quarantined after the start.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Quarantine {
    Overruled,
    Diverged,
}

pub(super) async fn mark_diverged(directory: &Path) -> io::Result<()> {
    let file = File::open(&directory.join(DIVERGED), Open::Create).await?;
    file.sync().await?;
    disk::sync_dir(directory).await
}

/// Returns true if a log's directory is marked, or if that is unknown.
pub(super) async fn may_have_diverged(directory: &Path) -> bool {
    !matches!(disk::exists(&directory.join(DIVERGED)).await, Ok(false))
}

/// Reports the directories at the start, and after each quarantine. `former` has the bookmark files of the clusters that this one was
/// recovered from. They are removed after the last directory, which ends the recovery.
pub(super) async fn watch(
    data: PathBuf,
    mut former: Vec<String>,
    mut quarantines: mpsc::UnboundedReceiver<Quarantine>,
    completions: Sender<Completion>,
) {
    let (is_recovered, mut reported) = (!former.is_empty(), Vec::new());
    loop {
        loop {
            if let Ok(names) = list(&data, &former).await {
                if names != reported {
                    reported.clone_from(&names);
                    let _ = completions.send(Completion::Unrecovered(names));
                }
                if reported.is_empty() {
                    break;
                }
            }
            clock::sleep(INTERVAL).await;
        }
        for name in std::mem::take(&mut former) {
            let _ = disk::remove_file(&data.join(name)).await;
        }
        let mut causes = Vec::new();
        if quarantines.recv_many(&mut causes, usize::MAX).await == 0 {
            return;
        }
        // The elections of a recovered cluster follow its start.
        while is_recovered && causes.contains(&Quarantine::Overruled) && former.is_empty() {
            match mark_recovered(&data).await {
                Ok(name) => former.push(name),
                Err(_) => clock::sleep(INTERVAL).await,
            }
        }
    }
}

async fn list(data: &Path, former: &[String]) -> io::Result<Vec<String>> {
    let (entries, mut names) = (disk::list(data).await?, Vec::new());
    let is_recovering = entries.iter().any(|entry| former.contains(&entry.name));
    for disk::Entry { name, dir, .. } in entries {
        let is_stray = dir && name.ends_with(STRAY);
        if is_recovering && (is_stray || name.ends_with(OVERRULED))
            || is_stray && may_have_diverged(&data.join(&name)).await
        {
            names.push(name);
        }
    }
    Ok(names)
}
