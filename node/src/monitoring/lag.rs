//! How far groups are behind, in records and in seconds.

use std::io;
use std::sync::Arc;

use highwater_core::log::ReadPlan;
use highwater_core::observe::{OffsetSeen, share_offsets, uncommitted, unread_remote};
use highwater_core::records::{HEADER_LEN, Header, Walk};
use highwater_core::wire::generated::ShareProgress;
use highwater_core::{LogId, Offset};

use super::View;
use crate::io::clock;
use crate::storage::LazyFile;
use crate::storage::ranges::walk;

/// Partitions of groups that one look asks for.
const PIECE: usize = 256;

/// Batches without records that one scrape skips in a partition. Beyond them the lag in seconds is left out.
pub(super) const MAX_SKIPPED: usize = 64;

/// Where a group is in a partition, and how far behind.
#[derive(Debug)]
pub(super) struct Lag {
    pub(super) at: OffsetSeen,
    /// False if the group only subscribes to the partition. The lag then counts from the log start.
    pub(super) has_commit: bool,
    /// Offsets from the committed offset, or the log start if that is later, to the high watermark; `None` if nobody could tell.
    pub(super) records: Option<i64>,
    /// The age of the first record that a consumer would receive. 0 if there is none; `None` if that could not be read.
    pub(super) seconds: Option<f64>,
    /// Set for a share group, whose `records` leave out those that it has finished.
    pub(super) share: Option<ShareProgress>,
    /// Set for a share group that has lately become empty, so that no leader reports its deleted records.
    pub(super) is_paused: bool,
}

impl View {
    /// How far the groups are behind that this broker coordinates, for at most `most` partitions.
    ///
    /// # Errors
    /// If the shard does not answer.
    pub(super) async fn lags(&self, most: usize) -> io::Result<Vec<Lag>> {
        let mut lags: Vec<Lag> = Vec::new();
        while lags.len() < most {
            let after = lags.last().map(|lag| lag.at.clone());
            let piece = PIECE.min(most - lags.len());
            let now = highwater_core::Wall(clock::wall_ms());
            let seen = self.look(move |node| node.offsets_seen(now, after.as_ref(), piece));
            let seen = seen.await?;
            if seen.is_empty() {
                break;
            }
            let mut seen: Vec<Lag> = seen.into_iter().map(behind).collect();
            self.date(&mut seen).await?;
            self.date_remote(&mut seen).await?;
            lags.append(&mut seen);
        }
        let mut after = None;
        while lags.len() < most {
            let piece = PIECE.min(most - lags.len());
            let now = highwater_core::Wall(clock::wall_ms());
            let seen = self
                .look(move |node| share_offsets(node, now, after.as_ref(), piece))
                .await?;
            after = seen.last().cloned();
            if after.is_none() {
                break;
            }
            let mut seen = Vec::from_iter(seen.into_iter().map(|one| Lag {
                share: Some(one.progress),
                is_paused: one.is_paused,
                ..behind(one.at)
            }));
            self.date(&mut seen).await?;
            self.date_remote(&mut seen).await?;
            lags.append(&mut seen);
        }
        self.add_uncommitted(&mut lags, most).await?;
        self.others.lock().await.complete(&mut lags).await;
        for lag in &mut lags {
            if let Some((records, share)) = lag.records.as_mut().zip(lag.share.as_ref()) {
                let finished = share.end_offset - share.start_offset - i64::from(share.unfinished);
                *records = (*records - finished).max(0);
            }
        }
        Ok(lags)
    }

    /// Adds the partitions in which a running group has not committed yet, until `lags` has `max` entries.
    async fn add_uncommitted(&self, lags: &mut Vec<Lag>, max: usize) -> io::Result<()> {
        let mut after = None;
        while lags.len() < max {
            let left = max - lags.len();
            let seen = self.look(move |node| uncommitted(node, after.as_ref(), PIECE, left));
            let (seen, next) = seen.await?;
            let mut seen = Vec::from_iter(seen.into_iter().map(|at| Lag {
                has_commit: false,
                ..behind(at)
            }));
            for piece in seen.chunks_mut(PIECE) {
                self.date(piece).await?;
                self.date_remote(piece).await?;
            }
            lags.append(&mut seen);
            after = next;
            if after.is_none() {
                break;
            }
        }
        Ok(())
    }

    /// Sets the lag of the groups that are behind in a local replica. A batch's time is only in its header: the index is too coarse
    /// for topics that are seldom written to.
    async fn date(&self, lags: &mut [Lag]) -> io::Result<()> {
        let unread = |(at, lag): (usize, &Lag)| {
            let (log, _) = lag.at.replica?;
            (lag.records? > 0).then_some((at, log, lag.at.committed))
        };
        let mut unread: Vec<(usize, LogId, Offset)> =
            lags.iter().enumerate().filter_map(unread).collect();
        for round in 0..=MAX_SKIPPED {
            if unread.is_empty() {
                break;
            }
            let asked = std::mem::take(&mut unread);
            let plans = self.look_with_storage(move |node, storage| {
                let plan = |(at, log, from)| {
                    let plan = node.unread(log, from);
                    (
                        at,
                        plan.map(|(_, plan)| (storage.file(log, plan.segment), plan)),
                    )
                };
                asked.into_iter().map(plan).collect::<Vec<_>>()
            });
            for (at, plan) in plans.await? {
                let lag = &mut lags[at];
                if round == 0 {
                    // The plan begins at the log start if the committed offset is below it.
                    let unread = plan.as_ref().zip(lag.at.replica);
                    lag.records =
                        Some(unread.map_or(0, |((_, plan), (_, hw))| (hw - plan.from).max(0)));
                }
                let Some((file, plan)) = plan else {
                    lag.seconds = Some(0.0);
                    continue;
                };
                let log = plan.log;
                match first_header(file, plan).await {
                    Some(header) if has_records(&header) => lag.seconds = age(&header),
                    Some(header) => unread.push((at, log, header.end_offset())),
                    None => {}
                }
            }
        }
        Ok(())
    }

    /// Corrects the lag of the groups whose next record is in the object store. Its age is estimated, because a scrape downloads nothing.
    async fn date_remote(&self, lags: &mut [Lag]) -> io::Result<()> {
        let offsets = Vec::from_iter(lags.iter().map(|lag| lag.at.clone()));
        let unread = self
            .look(move |node| Vec::from_iter(offsets.iter().map(|at| unread_remote(node, at))))
            .await?;
        for (lag, (first, timestamp)) in lags
            .iter_mut()
            .zip(unread)
            .filter_map(|(lag, unread)| Some((lag, unread?)))
        {
            lag.records = lag.at.replica.map(|(_, hw)| (hw - first).max(0));
            lag.seconds =
                timestamp.map(|timestamp| (clock::wall_ms() - timestamp).max(0) as f64 / 1000.0);
        }
        Ok(())
    }
}

/// Returns the header of the first batch that a plan finds, or `None` if it cannot be read, as when it is being deleted.
async fn first_header(file: Option<Arc<LazyFile>>, plan: ReadPlan) -> Option<Header> {
    let file = file.as_ref()?.open().await.ok()?;
    let range = walk(&mut Walk::new(plan, 1), file).await.ok()?;
    Header::parse(&file.read_at(range.start, HEADER_LEN).await.ok()?)
}

/// Returns true if a consumer gets records from the batch: it is neither a transaction marker, nor emptied by compaction.
pub(super) fn has_records(header: &Header) -> bool {
    header.count > 0 && !header.is_control()
}

/// Returns how many seconds ago a batch was written, or `None` if it has no timestamp.
pub(super) fn age(header: &Header) -> Option<f64> {
    let has_no_first_timestamp = header.delete_horizon().is_some()
        || header.append_time().is_some()
        || header.base_timestamp < 0;
    let written = if has_no_first_timestamp {
        header.max_timestamp
    } else {
        header.base_timestamp
    };
    (written >= 0).then(|| (clock::wall_ms() - written).max(0) as f64 / 1000.0)
}

fn behind(at: OffsetSeen) -> Lag {
    let records = at.replica.map(|(_, end)| (end - at.committed).max(0));
    Lag {
        seconds: records.filter(|&records| records == 0).map(|_| 0.0),
        records,
        at,
        has_commit: true,
        share: None,
        is_paused: false,
    }
}
