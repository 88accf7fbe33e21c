//! How far groups are behind, in records and in seconds.

use std::io;

use highwater_core::log::ReadPlan;
use highwater_core::observe::OffsetSeen;
use highwater_core::records::{HEADER_LEN, Header, Walk};
use highwater_core::{LogId, Offset};

use super::View;
use crate::io::clock;
use crate::io::disk::{File, Open};
use crate::ranges::walk;

/// Partitions of groups that one look asks for.
const PIECE: usize = 256;

/// Where a group is in a partition, and how far behind.
#[derive(Debug)]
pub(super) struct Lag {
    pub(super) at: OffsetSeen,
    /// Records that are committed and that it has not read; `None` if nobody could tell.
    pub(super) records: Option<i64>,
    /// How long ago the oldest of them was written. 0 if there is none; `None` if that could not be read.
    pub(super) seconds: Option<f64>,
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
            let seen = self.look(move |node| node.offsets_seen(after.as_ref(), piece));
            let seen = seen.await?;
            if seen.is_empty() {
                break;
            }
            let mut seen: Vec<Lag> = seen.into_iter().map(behind).collect();
            self.date(&mut seen).await?;
            lags.append(&mut seen);
        }
        self.others.lock().await.complete(&mut lags).await;
        Ok(lags)
    }

    /// Finds out since when those wait that are behind. When a batch was written is in its header only: the index here is too coarse
    /// for topics that are seldom written to.
    async fn date(&self, lags: &mut [Lag]) -> io::Result<()> {
        let unread = |(at, lag): (usize, &Lag)| {
            let (log, _) = lag.at.replica?;
            (lag.records? > 0).then_some((at, log, lag.at.committed))
        };
        let unread: Vec<(usize, LogId, Offset)> =
            lags.iter().enumerate().filter_map(unread).collect();
        if unread.is_empty() {
            return Ok(());
        }
        let plans = self.look(move |node| {
            let plan = |(at, log, from)| {
                let plan = node.unread(log, from);
                (at, plan.map(|(partition, plan)| (partition.folder(), plan)))
            };
            unread.into_iter().map(plan).collect::<Vec<_>>()
        });
        for (at, plan) in plans.await? {
            lags[at].seconds = match plan {
                // What it has not read was deleted meanwhile.
                None => Some(0.0),
                Some((folder, plan)) => self.written_at(&folder, plan).await.map(ago),
            };
        }
        Ok(())
    }

    /// The timestamp of the first batch that a plan finds, in milliseconds; `None` if it cannot be read, as when it is being
    /// deleted.
    async fn written_at(&self, folder: &str, plan: ReadPlan) -> Option<i64> {
        let path = self.data.join(folder).join(plan.segment.to_string());
        let file = File::open(&path, Open::Read).await.ok()?;
        let range = walk(&mut Walk::new(plan, 1), &file).await.ok()?;
        let header = file.read_at(range.start, HEADER_LEN).await.ok()?;
        Some(written(&Header::parse(&header)?))
    }
}

/// When a batch was written, in milliseconds. -1 if nobody has said.
pub(super) fn written(header: &Header) -> i64 {
    match header.delete_horizon().or_else(|| header.append_time()) {
        Some(_) => header.max_timestamp,
        None => header.base_timestamp,
    }
}

/// How long ago that was, in seconds.
pub(super) fn ago(written: i64) -> f64 {
    if written < 0 {
        return 0.0;
    }
    (clock::wall_ms() - written).max(0) as f64 / 1000.0
}

fn behind(at: OffsetSeen) -> Lag {
    let records = at.replica.map(|(_, end)| (end - at.committed).max(0));
    Lag {
        seconds: records.filter(|&records| records == 0).map(|_| 0.0),
        records,
        at,
    }
}
