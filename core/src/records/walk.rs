//! From a read plan to an exact range of bytes: a walk over batch headers that is fed the bytes it asks
//! for. The connection's writer, the loader of coordinators and searches by timestamp all use it, so
//! whoever does the reading needs to know nothing of batches.

use alloc::vec::Vec;

use super::batch::{HEADER_LEN, Header};
use crate::read_plan::ReadPlan;

/// How many bytes a step asks for among small batches: enough for many headers.
const WINDOW: u64 = 4096;

/// The same where each header is looked at.
const WIDE_WINDOW: u64 = 64 * 1024;

/// Whole batches in one segment file.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Range {
    /// Position of the first batch in the file.
    pub start: u64,
    /// Position after the last batch.
    pub end: u64,
}

impl Range {
    /// Bytes in the range.
    pub fn len(&self) -> u64 {
        self.end - self.start
    }

    /// True if there is no batch in it.
    pub fn is_empty(&self) -> bool {
        self.start == self.end
    }
}

/// What the walk needs next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// Feed it the bytes of the segment at this position, up to this length; fewer at the end of the file.
    Read {
        /// Position in the segment file.
        position: u64,
        /// Bytes wanted.
        len: usize,
    },
    /// The range that answers the plan.
    Done(Range),
}

/// A walk in progress. It looks for the batch that contains the plan's first offset, jumps over what the
/// plan knows to be whole, and goes on to the last batch within the limits.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Walk {
    plan: ReadPlan,
    max_bytes: u64,
    /// Position of the next header to look at.
    at: u64,
    start: Option<u64>,
    /// All that was found so far is a hole, which gives way to whatever follows.
    is_hole: bool,
    /// Those in the range that are to be left out.
    holes: Vec<Range>,
    /// The last batch was so large that there is one header in a window: nothing else is read then.
    large: bool,
    /// Not even the first batch is within the bytes that it may return.
    has_no_room: bool,
    done: bool,
}

impl Walk {
    /// Begins a walk that returns at most `max_bytes`, or, if `at_least_one`, a first batch of any size
    /// (KIP-74).
    pub fn new(plan: ReadPlan, max_bytes: u32) -> Self {
        let has_no_room = max_bytes == 0 && !plan.at_least_one;
        let done = plan.near >= plan.bound || has_no_room;
        Self {
            at: plan.near,
            max_bytes: u64::from(max_bytes),
            start: None,
            is_hole: false,
            holes: Vec::new(),
            large: false,
            has_no_room,
            done,
            plan,
        }
    }

    /// What is needed next.
    pub fn step(&self) -> Step {
        if self.done {
            let start = self.start.unwrap_or(self.at);
            return Step::Done(Range {
                start,
                end: self.at.max(start),
            });
        }
        let most = if self.large {
            HEADER_LEN as u64
        } else {
            self.window()
        };
        let len = (self.plan.bound - self.at).min(most);
        Step::Read {
            position: self.at,
            len: len as usize,
        }
    }

    /// What is to be left out of the range, in order: see [`ReadPlan::skips_holes`].
    pub fn into_holes(self) -> Vec<Range> {
        self.holes
    }

    fn window(&self) -> u64 {
        if self.plan.skips_holes {
            WIDE_WINDOW
        } else {
            WINDOW
        }
    }

    /// True if it has ended without meeting its first batch. Nothing is planned that was not written, so the file is damaged.
    pub fn is_lost(&self) -> bool {
        self.done && self.start.is_none() && !self.has_no_room
    }

    /// Takes the bytes at the position that was asked for.
    pub fn feed(&mut self, bytes: &[u8]) {
        let from = self.at;
        loop {
            if self.done || self.at >= self.plan.bound {
                self.done = true;
                return;
            }
            let skip = (self.at - from) as usize;
            let rest = bytes.get(skip..).unwrap_or(&[]);
            let Some(header) = Header::parse(rest) else {
                // A batch that begins in the window but whose header does not: ask for it from its start.
                // At the very start there is nothing more to ask for: the file ends here.
                self.done = skip == 0 || rest.len() >= HEADER_LEN;
                return;
            };
            self.take(&header);
        }
    }

    fn take(&mut self, header: &Header) {
        let next = self.at + u64::from(header.len);
        self.large = u64::from(header.len) > self.window() / 4;
        if header.base_offset >= self.plan.limit || next > self.plan.bound {
            self.done = true;
            return;
        }
        if core::mem::take(&mut self.is_hole) {
            self.start = None;
        }
        // One whose count has rotted to 0 is sent, and its reader finds the checksum wrong.
        let is_hole =
            self.plan.skips_holes && header.is_emptied() && header.len as usize == HEADER_LEN;
        match self.start {
            None if header.last_offset() < self.plan.from => self.at = next,
            None => {
                if !self.plan.at_least_one && u64::from(header.len) > self.max_bytes {
                    (self.done, self.has_no_room) = (true, true);
                    return;
                }
                (self.start, self.is_hole) = (Some(self.at), is_hole);
                let jump = self.plan.jump;
                let within = jump > next && jump - self.at <= self.max_bytes;
                self.at = if within { jump } else { next };
            }
            Some(start) => {
                if next - start > self.max_bytes {
                    self.done = true;
                    return;
                }
                if is_hole {
                    let (start, end) = (self.at, next);
                    self.holes.push(Range { start, end });
                }
                self.at = next;
            }
        }
    }
}
