//! Which bytes of which files answer a fetch.

use std::collections::BTreeMap;
use std::{fmt, io};

use bytes::BytesMut;
use highwater_core::log::{ReadPlan, Scrub};
use highwater_core::mutant;
use highwater_core::records::{HEADER_LEN, Header, Range, Step, Walk};
use highwater_core::{LogEvent, LogId, SegmentId};

use super::{IndexFile, OpenSegment};
use crate::io::disk;
use crate::storage::Completion;

/// From this many bytes on it is worth a look whether the last answer ended where the next begins. The index of a log that was
/// written since the node started knows a place that is nearer; one from a checkpoint is as sparse as one place in megabytes.
const FAR: u64 = 128 * 1024;

/// The bytes that are verified at a time.
const VERIFIED_BYTES: u64 = 64 * 1024;

/// A response counts as full once this many partitions' next batches have not fitted into the rest of it. Each attempt reads a file.
const MAX_MISFITS: usize = 8;

/// A part of a segment that could not be read for somebody.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Unreadable {
    log: LogId,
    segment: SegmentId,
    position: u64,
}

impl Unreadable {
    pub(crate) fn at(plan: &ReadPlan) -> Self {
        Self {
            log: plan.log,
            segment: plan.segment,
            position: plan.near,
        }
    }

    /// Puts this in the place of an error while it is read, if that is the fault of the device or of the file.
    pub(crate) fn blame(self, error: io::Error) -> io::Error {
        let is_at_fault = disk::has_failed(&error) || error.kind() == io::ErrorKind::UnexpectedEof;
        mutant!(UnreadableStays => is_at_fault = false);
        if is_at_fault {
            io::Error::other(self)
        } else {
            error
        }
    }

    /// What was blamed for an error.
    pub(crate) fn blamed(error: &io::Error) -> Option<Self> {
        error.get_ref()?.downcast_ref().copied()
    }

    /// What the core is to hear of it.
    pub(crate) fn event(self) -> Completion {
        let Self {
            log,
            segment,
            position,
        } = self;
        Completion::Log(log, LogEvent::Unreadable { segment, position })
    }
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot read log {}", self.log.0)
    }
}

impl std::error::Error for Unreadable {}

/// What it takes to find and verify the batches of a plan.
#[derive(Debug, Default)]
pub(crate) struct Lookup {
    /// The verification that the batches must pass before they are sent.
    pub(super) check: Option<Scrub>,
    pub(super) index: Option<IndexFile>,
    /// Leading batches whose records are all older may be skipped.
    pub(crate) timestamp: Option<i64>,
    /// A read of the core leaves its batches compressed.
    pub(crate) is_verbatim: bool,
}

impl Lookup {
    /// Narrows a plan by the segment's index file, if it has one.
    pub(super) async fn seek(&mut self, plan: &mut ReadPlan, file: &OpenSegment) -> io::Result<()> {
        let Some(index) = &self.index else {
            return Ok(());
        };
        Box::pin(index.seek(plan, self.timestamp, self.check.as_mut(), file)).await
    }
}

/// The bytes of a file that answer a plan.
#[derive(Debug, Default)]
pub(crate) struct Extent {
    pub(crate) range: Range,
    /// Parts of it that are left out, in order.
    pub(crate) holes: Vec<Range>,
}

impl Extent {
    /// Bytes that are sent.
    pub(crate) fn len(&self) -> u64 {
        self.range.len() - self.holes.iter().map(Range::len).sum::<u64>()
    }

    /// Reads a part of the range, and appends it without the holes.
    ///
    /// # Errors
    /// If the file cannot be read, or ends before.
    pub(crate) async fn copy(
        &self,
        file: &OpenSegment,
        part: Range,
        to: &mut BytesMut,
    ) -> io::Result<()> {
        let read = file.read_at(part.start, part.len() as usize).await?;
        if read.len() as u64 != part.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let place = |position: u64| (position.clamp(part.start, part.end) - part.start) as usize;
        let first = self.holes.partition_point(|hole| hole.end <= part.start);
        let mut from = 0;
        for hole in self.holes[first..]
            .iter()
            .take_while(|hole| hole.start < part.end)
        {
            to.extend_from_slice(&read[from..place(hole.start)]);
            from = place(hole.end);
        }
        to.extend_from_slice(&read[from..]);
        Ok(())
    }
}

/// Finds what the fetches of one connection are answered with.
#[derive(Debug, Default)]
pub(crate) struct Ranges {
    /// Where the last answer ended, in logs that it read much of: the next mostly goes on there.
    ends: BTreeMap<LogId, (SegmentId, u64)>,
}

impl Ranges {
    /// Walks the plans to exact ranges, together at most `max_bytes` but for a first batch of any size. There is none where a file does not have
    /// what was written to it, or does not give it: that is no reason to keep others from their reader. Nor is there one for a plan that
    /// continues another, unless the two ranges join.
    pub(crate) async fn resolve<'a>(
        &mut self,
        plans: &[ReadPlan],
        file_of: impl Fn(usize) -> Option<&'a OpenSegment>,
        mut lookups: BTreeMap<usize, Lookup>,
        max_bytes: u32,
    ) -> io::Result<Vec<Option<Extent>>> {
        let mut left = max_bytes;
        let mut nothing_yet = true;
        let mut misfits = 0;
        // The bytes that the next plan may add, if it continues the last one.
        let mut left_of_log = None;
        let mut extents = Vec::with_capacity(plans.len());
        let ends = std::mem::take(&mut self.ends);
        for (at, plan) in plans.iter().enumerate() {
            let max_bytes = match plan.continues {
                true => left_of_log,
                false => Some(plan.max_bytes),
            };
            left_of_log = None;
            let Some((file, max_bytes)) = file_of(at).zip(max_bytes) else {
                extents.push(None);
                continue;
            };
            if !nothing_yet && (left == 0 || misfits == MAX_MISFITS) {
                extents.push(Some(Extent::default()));
                continue;
            }
            let within = ReadPlan {
                at_least_one: plan.at_least_one && nothing_yet,
                max_bytes: max_bytes.min(left),
                ..plan.clone()
            };
            let lookup = lookups.remove(&at).unwrap_or_default();
            let extent = match find(within, ends.get(&plan.log), lookup, file).await {
                Err(error) if disk::has_failed(&error) => None,
                found => found?,
            };
            let range = extent.as_ref().map(|extent| extent.range);
            extents.push(extent);
            let Some(range) = range else {
                continue;
            };
            if range.end >= plan.near + FAR {
                self.ends.insert(plan.log, (plan.segment, range.end));
            }
            misfits += usize::from(!nothing_yet && range.is_empty() && left < plan.max_bytes);
            let len = u32::try_from(range.len()).unwrap_or(u32::MAX);
            left_of_log =
                (len > 0 && range.end == plan.bound).then(|| max_bytes.saturating_sub(len));
            nothing_yet &= range.is_empty();
            mutant!(MaxBytesForEach => continue);
            left = left.saturating_sub(len);
        }
        Ok(extents)
    }
}

/// What answers one plan, for a reader whose last answer `ended` there.
async fn find(
    mut plan: ReadPlan,
    ended: Option<&(SegmentId, u64)>,
    mut lookup: Lookup,
    file: &OpenSegment,
) -> io::Result<Option<Extent>> {
    // An answer tells its length first: bytes that turn out to be missing end the connection.
    let file_len = file.len()?;
    mutant!(PromiseWhatIsGone => file_len = u64::MAX);
    plan.bound = plan.bound.min(file_len);
    if plan.jump > plan.bound {
        plan.jump = 0;
    }
    if let Some(&(segment, end)) = ended
        && segment == plan.segment
        && (plan.near + FAR..plan.bound).contains(&end)
    {
        // The log may have been cut since, and the reader may have gone elsewhere.
        let next = Header::parse(&file.read_at(end, HEADER_LEN).await?);
        if next.is_some_and(|next| next.base_offset == plan.from) {
            plan.near = end;
            if let Some(check) = &mut lookup.check {
                check.start_at(end);
            }
        }
    }
    lookup.seek(&mut plan, file).await?;
    let max_bytes = plan.max_bytes;
    let mut steps = Walk::new(plan, max_bytes);
    let found = walk(&mut steps, file).await?;
    let mut range = intact_part(found, lookup.check, file).await?;
    if steps.is_lost() || range.is_empty() && !found.is_empty() {
        return Ok(None);
    }
    // It ends where its reader goes on.
    let mut holes = steps.into_holes();
    holes.retain(|hole| hole.end <= range.end);
    while let Some(last) = holes.pop_if(|last| last.end == range.end) {
        range.end = last.start;
    }
    Ok(Some(Extent { range, holes }))
}

/// Returns the batches of `range` before the first one that fails `check`.
pub(crate) async fn intact_part(
    range: Range,
    check: Option<Scrub>,
    file: &OpenSegment,
) -> io::Result<Range> {
    let Some(mut check) = check.filter(|_| !range.is_empty()) else {
        return Ok(range);
    };
    while let Some(position) = check.position().filter(|position| *position < range.end) {
        let len = (range.end - position).min(VERIFIED_BYTES);
        if let Err(corrupt) = check.feed(&file.read_at(position, len as usize).await?) {
            return Ok(Range {
                end: corrupt.max(range.start),
                ..range
            });
        }
        if len == VERIFIED_BYTES {
            crate::io::task::yield_now().await;
        }
    }
    Ok(range)
}

/// Feeds a walk from a file.
pub(crate) async fn walk(walk: &mut Walk, file: &OpenSegment) -> io::Result<Range> {
    let mut steps = 0_u32;
    loop {
        // A read from the page cache does not yield, and without an index the walk may cover a whole segment.
        steps += 1;
        if steps.is_multiple_of(256) {
            crate::io::task::yield_now().await;
        }
        match walk.step() {
            Step::Done(range) => return Ok(range),
            Step::Read { position, len } => walk.feed(&file.read_at(position, len).await?),
        }
    }
}

#[cfg(test)]
mod tests;
