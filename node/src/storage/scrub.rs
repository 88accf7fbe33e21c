//! Reading a segment once more, so slowly that nobody notices.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use std::time::Duration;

use highwater_core::log::Scrub;
use highwater_core::{CorruptRange, LogEvent, LogId};

use super::free_space::spare;
use super::{Storage, resync};
use crate::io::clock;
use crate::io::disk::{self, File, Open};
use crate::storage::Completion;
use crate::telemetry::events::{NodeEvent, report};

impl Storage {
    /// Begins it. The core is told later, or at once if the log is out of use.
    pub(super) fn scrub(&self, id: LogId, mut scrub: Scrub) -> Option<LogEvent> {
        let Some(log) = self.logs.get(id) else {
            return Some(LogEvent::Scrubbed);
        };
        let (segment, completions, data) = (
            scrub.segment,
            self.completions.clone(),
            self.options.data.clone(),
        );
        let piece = self.opener.slow_piece();
        let work = Work {
            path: log.files.directory.join(segment.to_string()),
            piece,
            rest: Duration::from_secs(piece as u64) / self.options.scrub_bytes_per_second,
            in_service: Arc::downgrade(&log.in_service),
        };
        let files = Arc::clone(&log.files);
        self.opener.works.spawn(async move {
            // The file would look short without the tail.
            let is_written =
                files.tail.range(segment).is_none() || files.write_tail().await.is_ok();
            drop(files);
            if is_written && let Some(position) = work.damage(&mut scrub).await {
                // Other logs grow meanwhile.
                let room = disk::room(&data).await.map_or(0, spare) / 2;
                if work.in_service.strong_count() > 0 {
                    let _ = completions.send(Completion::Log(
                        id,
                        LogEvent::Rotten {
                            segment,
                            position,
                            room,
                        },
                    ));
                }
                if let Some(range) = work.corrupt_range(&scrub).await {
                    let _ = completions.send(Completion::CorruptRange(id, range));
                }
            }
            let _ = completions.send(Completion::Log(id, LogEvent::Scrubbed));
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
    /// Looks for the batch after the one at which `scrub` has stopped.
    async fn corrupt_range(&self, scrub: &Scrub) -> Option<CorruptRange> {
        let (start, position) = scrub.current_batch();
        let file = File::open(&self.path, Open::Read).await.ok()?;
        let found = resync::next_batch(&file, position..file.len().ok()?, start..scrub.upto).await;
        let (end_position, end) = found.ok()??;
        self.in_service.upgrade().map(|_| CorruptRange {
            segment: scrub.segment,
            start,
            end,
            end_position,
        })
    }

    /// Where the segment is damaged. What cannot be told now, the next round tells.
    async fn damage(&self, scrub: &mut Scrub) -> Option<u64> {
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
