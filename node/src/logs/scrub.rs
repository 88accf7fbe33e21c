//! Reading a segment once more, so slowly that nobody notices.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use highwater_core::api::Origin;
use highwater_core::log::{ReadPlan, Scrub};
use highwater_core::mutant::Bug;
use highwater_core::{LogEvent, LogId, Node};

use super::Logs;
use super::room::spare;
use crate::events::{NodeEvent, report};
use crate::io::clock;
use crate::io::disk::{self, File, Open};
use crate::shell::Event;

impl Logs {
    /// Returns the check that a read must pass, unless this process wrote its batches and knows of no corruption in the log.
    ///
    /// Recovery does not read below the checkpoint, and the scrubber may come hours after a restarted replica is elected.
    pub(crate) fn check_for(&self, plan: &ReadPlan, node: &Node) -> Option<Scrub> {
        let partition = node.partition(plan.log)?;
        let is_needed = plan.from < self.open.recovered_end(plan.log) || partition.is_corrupt();
        partition
            .log()
            .filter(|_| is_needed && !Bug::RecoveredBatchesUnverified.is_enabled())?
            .scrub_for(plan)
    }

    /// Like [`Self::check_for`], and also verifies the committed batches that a follower copies to catch up. The follower would reject a
    /// corrupt one for ever, and cannot tell the leader why.
    pub(crate) fn check_for_fetch(
        &self,
        plan: &ReadPlan,
        origin: Origin,
        node: &Node,
    ) -> Option<Scrub> {
        let partition = node.partition(plan.log)?;
        if origin == Origin::Broker && plan.from < partition.hw() {
            return partition.log()?.scrub_for(plan);
        }
        self.check_for(plan, node)
    }

    /// Begins it. The core is told later, or at once if the log is out of use.
    pub(super) fn scrub(&self, id: LogId, scrub: Scrub) -> Option<LogEvent> {
        let Some(log) = self.open.get(&id) else {
            return Some(LogEvent::Scrubbed);
        };
        let (segment, shell, data) = (scrub.segment, self.shell.clone(), self.data.clone());
        let piece = self.opener.slow_piece();
        let work = Work {
            path: log.folder.join(segment.to_string()),
            piece,
            rest: Duration::from_secs(piece as u64) / self.scrub_rate,
            in_service: Arc::downgrade(&log.in_service),
        };
        self.opener.works.spawn(async move {
            if let Some(position) = work.damage(scrub).await {
                // Other logs grow meanwhile.
                let room = disk::room(&data).await.map_or(0, spare) / 2;
                if work.in_service.strong_count() > 0 {
                    let _ = shell.send(Event::Log(
                        id,
                        LogEvent::Rotten {
                            segment,
                            position,
                            room,
                        },
                    ));
                }
            }
            let _ = shell.send(Event::Log(id, LogEvent::Scrubbed));
        });
        None
    }
}

struct Work {
    path: PathBuf,
    /// Bytes that are read at a time, and the rest before each of these.
    piece: usize,
    rest: Duration,
    /// Gone once the log is out of use, or is to be cut.
    in_service: Weak<()>,
}

impl Work {
    /// Where the segment is damaged. What cannot be told now, the next round tells.
    async fn damage(&self, mut scrub: Scrub) -> Option<u64> {
        while let Some(position) = scrub.position() {
            clock::sleep(self.rest).await;
            // Each time anew: a file that was held would keep its room on the disk after it is deleted.
            let read = async || {
                let file = File::open(&self.path, Open::Read).await?;
                file.read_at(position, self.piece).await
            };
            let read = match read().await {
                // An error that passes is no reason to fetch a whole log.
                Err(error) if disk::has_failed(&error) => read().await,
                read => read,
            };
            self.in_service.upgrade()?;
            let fed = match read {
                Ok(bytes) => scrub.feed(&bytes).inspect_err(|&position| {
                    let file = &self.path;
                    report(NodeEvent::BatchCorrupt { file, position });
                }),
                // Whether it is gone for a reason, the core knows.
                Err(error) if error.kind() == ErrorKind::NotFound => Err(position),
                Err(error) => {
                    tracing::warn!(event = "scrub_read_failed", %error, "the scrubber cannot read a segment");
                    return disk::has_failed(&error).then_some(position);
                }
            };
            if let Err(position) = fed {
                return Some(position);
            }
        }
        None
    }
}
