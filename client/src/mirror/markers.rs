//! Ends the copied transactions whose marker the source may have removed before it was copied.
//!
//! Without its marker a transaction would stay open, and the producer's next commit would expose aborted records. The source removes a
//! marker only after all of the transaction's records. So either it still has one of them, and the marker is yet to come, or all of them
//! were aborted, superseded or deleted, and an abort hides nothing.

use std::ops::Range;

use bytes::Bytes;
use highwater_core::mirror::COPIED_PRODUCER;
use highwater_core::records::{Header, Marker};
use highwater_core::{Offset, Wall};

use super::cluster::{Cluster, Edge, Place};
use super::error::{Error, Result};
use super::fetch::Fetched;
use super::source::{Position, headers};

/// An offset for each producer id.
type Producers = Vec<(Offset, i64)>;

pub(crate) fn abort(producer: i64, offset: Offset) -> Bytes {
    let marker = Marker {
        committed: false,
        coordinator_epoch: 0,
    };
    marker.batch(producer, 0, Wall(-1)).placed(offset, -1)
}

fn is_of(header: &Header, producer: i64) -> bool {
    header.is_transactional()
        && header.count > 0
        && header.producer_id | COPIED_PRODUCER == producer
}

/// Gives each producer an offset of a gap below its limit, if there are enough. `limits` is sorted.
fn assign(limits: &Producers, gaps: &[Range<Offset>]) -> Option<Producers> {
    let mut free = gaps.iter().cloned().flatten();
    let assigned = limits
        .iter()
        .map(|&(limit, producer)| Some((free.next().filter(|offset| *offset < limit)?, producer)));
    assigned.collect()
}

impl Cluster {
    /// Returns where to abort which of the copy's open transactions, or `None` if its log start must move first.
    ///
    /// `kept` are the fetched batches that continue the copy, and `gaps` the offsets between them.
    pub(super) async fn place_aborts(
        &mut self,
        place: &Place,
        copy: &Position,
        fetched: &Fetched,
        kept: &[(Header, &[u8])],
        gaps: &[Range<Offset>],
    ) -> Result<Option<Producers>> {
        let (mut in_gaps, mut replaced) = (Vec::new(), Vec::new());
        let Some(gap) = gaps.first().map(|gap| gap.start) else {
            return Ok(Some(Vec::new()));
        };
        for (&producer, &first) in &copy.open {
            let next = kept.iter().find(|(header, _)| is_of(header, producer));
            let limit = next.map_or(Offset::MAX, |(header, _)| header.base_offset);
            let copied = first.max(fetched.start)..copy.end;
            if gap < limit && !self.has_batch_of(place, producer, copied).await? {
                // The producer's next marker can itself become the abort, and so needs no offset of a gap.
                match next.is_some_and(|(header, _)| header.is_control()) {
                    true => replaced.push((limit, producer)),
                    false => in_gaps.push((limit, producer)),
                }
            }
        }
        in_gaps.sort_unstable();
        let mut assigned = assign(&in_gaps, gaps);
        if assigned.is_none()
            && fetched.start >= copy.end
            && let Some(start) = copy.start
        {
            // Once the mirror has deleted the records too, no commit can expose them, so any later marker may end their transaction.
            if start < copy.end {
                return Ok(None);
            }
            assigned = self
                .assign_to_ended(place, in_gaps, fetched.start, gaps)
                .await?;
        }
        match assigned {
            Some(assigned) => Ok(Some([assigned, replaced].concat())),
            None => Err(Error::diverged(format!(
                "the copy may have missed a transaction marker: the source has removed offset {gap} of {place}, \
                 and the records of several transactions that were open there"
            ))),
        }
    }

    /// Like [`assign`], for the producers that have no batch from the log `start` on.
    async fn assign_to_ended(
        &mut self,
        place: &Place,
        limits: Producers,
        start: Offset,
        gaps: &[Range<Offset>],
    ) -> Result<Option<Producers>> {
        let stable = self.offset(place, Edge::Stable).await?;
        let end = self.offset(place, Edge::HighWatermark).await?;
        let mut ended = Vec::new();
        for (limit, producer) in limits {
            if !self.has_batch_of(place, producer, start..end).await? {
                ended.push((limit, producer));
            }
        }
        match assign(&ended, gaps) {
            None if stable <= start => Err(Error::retriable(format!(
                "{place} waits for the end of a transaction whose records the source has deleted"
            ))),
            assigned => Ok(assigned),
        }
    }

    async fn has_batch_of(
        &mut self,
        place: &Place,
        producer: i64,
        mut range: Range<Offset>,
    ) -> Result<bool> {
        while !range.is_empty() {
            let fetched = self
                .fetch_one(place, range.start, Edge::HighWatermark)
                .await?;
            if headers(&fetched.batches)
                .any(|(header, _)| header.base_offset < range.end && is_of(&header, producer))
            {
                return Ok(true);
            }
            let Some((last, _)) = headers(&fetched.batches).last() else {
                return Err(Error::retriable(format!(
                    "the source returned no records of {place}"
                )));
            };
            range.start = last.end_offset();
        }
        Ok(false)
    }
}
