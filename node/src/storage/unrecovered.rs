//! Lists the reports of losses and the quarantined directories for the core, until an operator removes them.
//!
//! After `highwater recover` all stray and overruled directories are *unrecovered*: the recovered metadata cannot tell whether the former
//! cluster has deleted such a replica, or has created it later. The health check compares the others with their partition's leader.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::finding::Finding;
use highwater_core::health::ROLLED_BACK;
use highwater_core::{QuarantinedCopy, Sign};
use tokio::sync::mpsc;

use super::bookmark::mark_recovered;
use super::findings::{may_have_diverged, read_losses, report_name, store_loss};
use super::folders::{DAMAGED, OVERRULED, STRAY};
use super::{Completion, quarantined};
use crate::io::{clock, disk};
use crate::runtime::Sender;

/// How soon the health check follows an operator who removes a file by hand.
const INTERVAL: Duration = Duration::from_secs(2);

/// Why the data directory must be listed again.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Quarantine {
    /// This loss could not be stored, as on a full disk. It is reported all the same, and retried.
    Unstored(Finding),
    /// An operator has had this report or directory deleted.
    Discarded(String),
    /// The node has not created the directory at this path, which may have copies of logs.
    Unknown(String),
    Overruled,
    Damaged,
    Other,
}

impl Quarantine {
    pub(super) fn of_log(is_overruled: bool) -> Self {
        if is_overruled {
            Self::Overruled
        } else {
            Self::Damaged
        }
    }
}

#[derive(Clone, PartialEq, Default)]
struct Listing {
    /// The length and the findings of each report, by its name.
    losses: BTreeMap<String, (u64, Vec<Finding>)>,
    /// By path.
    copies: BTreeMap<String, QuarantinedCopy>,
}

/// Reports the directories at the start, and after each change. `former` has the bookmark files of the clusters that this one was
/// recovered from. They are removed after the last directory, which ends the recovery.
pub(super) async fn watch(
    data: PathBuf,
    mut former: Vec<String>,
    mut quarantines: mpsc::UnboundedReceiver<Quarantine>,
    completions: Sender<Completion>,
) {
    let (is_recovered, mut reported) = (!former.is_empty(), None);
    let (mut known, mut unstored) = (Listing::default(), BTreeMap::<String, Finding>::new());
    let (mut causes, mut copies) = (Vec::new(), Vec::new());
    loop {
        // The first listing needs all copies, because it can end the recovery.
        causes.extend(std::iter::from_fn(|| quarantines.try_recv().ok()));
        for cause in &causes {
            match cause {
                Quarantine::Unknown(path) => {
                    quarantined::read_copies(&data, path, &mut copies).await
                }
                Quarantine::Unstored(loss) => {
                    tracing::warn!(
                        event = "divergence_write_failed",
                        folder = &*loss.subject,
                        "failed to record that this log was rolled back; will retry, but a restart before that can forget it"
                    );
                    unstored.insert(report_name(loss), loss.clone());
                }
                Quarantine::Discarded(name) => {
                    unstored.remove(name);
                    known.losses.remove(name);
                }
                // A damaged directory may have replaced one of the same name.
                Quarantine::Damaged => known.copies.retain(|name, _| !name.ends_with(DAMAGED)),
                Quarantine::Overruled | Quarantine::Other => {}
            }
        }
        // The elections of a recovered cluster follow its start.
        while is_recovered && causes.contains(&Quarantine::Overruled) && former.is_empty() {
            match mark_recovered(&data).await {
                Ok(name) => former.push(name),
                Err(_) => clock::sleep(INTERVAL).await,
            }
        }
        causes.clear();
        for (name, loss) in unstored.clone() {
            if store_loss(&data, &loss).await.is_ok() {
                unstored.remove(&name);
            }
        }
        let Ok(mut listing) = known.refreshed(&data, &former, &copies).await else {
            clock::sleep(INTERVAL).await;
            continue;
        };
        for (name, loss) in &unstored {
            (listing.losses.entry(name.clone())).or_insert_with(|| (0, vec![loss.clone()]));
        }
        if reported.as_ref() != Some(&listing) {
            let _ = completions.send(Completion::Found(listing.sign()));
            reported = Some(listing.clone());
        }
        known = listing;
        if !known.has_unrecovered() {
            for name in std::mem::take(&mut former) {
                let _ = disk::remove_file(&data.join(name)).await;
            }
        }
        tokio::select! {
            biased;
            count = quarantines.recv_many(&mut causes, usize::MAX) => if count == 0 {
                return;
            },
            () = known.may_have_changed(&data) => {}
        }
    }
}

impl Listing {
    /// Lists the data directory. It reads only the reports and the directories that this listing lacks.
    async fn refreshed(
        &self,
        data: &Path,
        former: &[String],
        copies: &[(String, QuarantinedCopy)],
    ) -> io::Result<Self> {
        let (entries, mut next) = (disk::list(data).await?, Self::default());
        let is_recovering = entries.iter().any(|entry| former.contains(&entry.name));
        for (path, copy) in copies {
            if !matches!(disk::exists(&data.join(path)).await, Ok(false)) {
                let copy = QuarantinedCopy {
                    is_unrecovered: is_recovering,
                    ..copy.clone()
                };
                next.copies.insert(path.clone(), copy);
            }
        }
        for disk::Entry { name, dir, len } in entries {
            if name.ends_with(ROLLED_BACK) {
                let losses = match self.losses.get(&name) {
                    Some((known, losses)) if *known == len => losses.clone(),
                    _ => read_losses(data, &name).await,
                };
                next.losses.insert(name, (len, losses));
            } else if dir
                && [STRAY, OVERRULED, DAMAGED]
                    .iter()
                    .any(|end| name.ends_with(end))
            {
                let mut copy = match self.copies.get(&name).filter(|known| known.log.is_some()) {
                    Some(known) => QuarantinedCopy {
                        is_unrecovered: false,
                        ..known.clone()
                    },
                    None => quarantined::read(data, &name).await,
                };
                copy.is_unrecovered |= is_recovering && !name.ends_with(DAMAGED)
                    || name.ends_with(STRAY) && may_have_diverged(&data.join(&name)).await;
                next.copies.insert(name, copy);
            }
        }
        Ok(next)
    }

    fn has_unrecovered(&self) -> bool {
        !self.losses.is_empty() || self.copies.values().any(|copy| copy.is_unrecovered)
    }

    /// Resolves when the data directory should be listed again. Quarantined directories can stay in a healthy cluster, so only their own
    /// names are polled.
    async fn may_have_changed(&self, data: &Path) {
        if self.has_unrecovered() {
            return clock::sleep(INTERVAL).await;
        }
        while !self.copies.is_empty() {
            clock::sleep(INTERVAL).await;
            for name in self.copies.keys() {
                if matches!(disk::exists(&data.join(name)).await, Ok(false)) {
                    return;
                }
            }
        }
        std::future::pending().await
    }

    fn sign(&self) -> Sign {
        // The name of a report may be shorter than its subject.
        let losses = self.losses.iter().flat_map(|(name, (_, losses))| {
            let subject = name.strip_suffix(ROLLED_BACK).unwrap_or(name);
            losses.iter().map(move |loss| Finding {
                subject: subject.into(),
                ..loss.clone()
            })
        });
        Sign::Quarantined {
            losses: losses.collect(),
            copies: self.copies.values().cloned().collect(),
        }
    }
}

#[cfg(all(test, simulated))]
mod tests {
    use highwater_core::finding::Cause;

    use super::super::findings::loss;
    use super::*;
    use crate::io::{process, task};

    #[test]
    fn a_rollback_is_reported_while_its_marker_cannot_be_written() {
        process::run(async {
            let (data, loss) = (
                PathBuf::from("/data"),
                loss("missing/t-0", Cause::SegmentGap).at(3..5),
            );
            disk::create_dir_all(&data).await.unwrap();
            let ((causes, watched), (completions, mut found)) =
                (mpsc::unbounded_channel(), Sender::channel());
            causes.send(Quarantine::Unstored(loss.clone())).unwrap();
            task::spawn(watch(data.clone(), Vec::new(), watched, completions));
            let Some(Completion::Found(Sign::Quarantined { losses, .. })) = found.recv().await
            else {
                panic!("it is reported");
            };
            assert_eq!(losses, [loss]);
            disk::create_dir_all(&data.join("missing")).await.unwrap();
            clock::sleep(2 * INTERVAL).await;
            let stored = read_losses(&data, "missing/t-0-rolled-back").await;
            assert_eq!(stored, losses);
        });
    }
}
