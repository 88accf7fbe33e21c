//! Which bytes of which files answer a fetch.

use std::collections::BTreeMap;
use std::{fmt, io};

use highwater_core::log::ReadPlan;
use highwater_core::mutant::{self, Mutant};
use highwater_core::records::{HEADER_LEN, Header, Range, Step, Walk};
use highwater_core::{LogEvent, LogId, SegmentId};

use crate::io::disk::{self, File};

/// From this many bytes on it is worth a look whether the last answer ended where the next begins. The index of a log that was
/// written since the node started knows a place that is nearer; one from a checkpoint is as sparse as one place in megabytes.
const FAR: u64 = 128 * 1024;

/// A part of a segment that its device could not read for somebody.
#[derive(Debug)]
pub(crate) struct Unreadable {
    log: LogId,
    segment: SegmentId,
    position: u64,
    error: io::Error,
}

impl Unreadable {
    /// Says of an error while a plan is read where that was, if it is the device's fault.
    pub(crate) fn of(plan: &ReadPlan) -> impl Fn(io::Error) -> io::Error + Copy + use<> {
        let (log, segment, position) = (plan.log, plan.segment, plan.near);
        move |error| {
            if disk::has_failed(&error) && !mutant::is(Mutant::UnreadableStays) {
                io::Error::other(Self {
                    log,
                    segment,
                    position,
                    error,
                })
            } else {
                error
            }
        }
    }

    /// What the core is to hear of an error, if a log is at fault.
    pub(crate) fn event(error: &io::Error) -> Option<(LogId, LogEvent)> {
        let &Self {
            log,
            segment,
            position,
            ..
        } = error.get_ref()?.downcast_ref()?;
        // It may pass, or be of a log that was here before: whether all is fetched anew is left to a scrub.
        let room = 0;
        Some((
            log,
            LogEvent::Rotten {
                segment,
                position,
                room,
            },
        ))
    }
}

impl fmt::Display for Unreadable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "log {} cannot be read: {}", self.log.0, self.error)
    }
}

impl std::error::Error for Unreadable {}

/// Finds what the fetches of one connection are answered with.
#[derive(Debug, Default)]
pub(crate) struct Ranges {
    /// Where the last answer ended, in logs that it read much of: the next mostly goes on there.
    ends: BTreeMap<LogId, (SegmentId, u64)>,
}

impl Ranges {
    /// Walks the plans to exact ranges, together at most `max_bytes` but for a first batch of any size.
    pub(crate) async fn resolve<'a>(
        &mut self,
        plans: &[ReadPlan],
        file_of: impl Fn(usize) -> &'a File,
        max_bytes: u32,
    ) -> io::Result<Vec<Range>> {
        let mut left = max_bytes;
        let mut nothing_yet = true;
        let mut ranges = Vec::with_capacity(plans.len());
        let ends = std::mem::take(&mut self.ends);
        for (at, plan) in plans.iter().enumerate() {
            let (mut plan, file) = (plan.clone(), file_of(at));
            let unreadable = Unreadable::of(&plan);
            plan.at_least_one &= nothing_yet;
            let max_bytes = plan.max_bytes.min(left);
            let (log, segment, near) = (plan.log, plan.segment, plan.near);
            if let Some(&(of, end)) = ends.get(&log)
                && of == segment
                && (near + FAR..plan.bound).contains(&end)
            {
                // The log may have been cut since, and the reader may have gone elsewhere.
                let read = file.read_at(end, HEADER_LEN).await;
                let next = Header::parse(&read.map_err(unreadable)?);
                if next.is_some_and(|next| next.base_offset == plan.from) {
                    plan.near = end;
                }
            }
            let range = walk(Walk::new(plan, max_bytes), file).await;
            let range = range.map_err(unreadable)?;
            if range.end >= near + FAR {
                self.ends.insert(log, (segment, range.end));
            }
            if !mutant::is(Mutant::MaxBytesForEach) {
                left = left.saturating_sub(u32::try_from(range.len()).unwrap_or(u32::MAX));
            }
            nothing_yet &= range.is_empty();
            ranges.push(range);
        }
        Ok(ranges)
    }
}

/// Feeds a walk from a file.
pub(crate) async fn walk(mut walk: Walk, file: &File) -> io::Result<Range> {
    loop {
        match walk.step() {
            Step::Done(range) => return Ok(range),
            Step::Read { position, len } => walk.feed(&file.read_at(position, len).await?),
        }
    }
}

#[cfg(test)]
mod tests;
