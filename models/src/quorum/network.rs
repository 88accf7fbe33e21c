//! Frames on their way between voters, and what befalls them.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::BrokerId;

use crate::walk::Draw;

/// Microseconds that a frame travels: voters that answer each other without end cannot hold up the clock.
const LATENCY: u64 = 1_000;

/// Microseconds that one travels which strays: longer than an answer takes, than a few do, than its sender waits, and than
/// an election takes.
const DETOURS: [u64; 4] = [4_000, 20_000, 70_000, 450_000];

/// One frame in so many is struck.
const STRUCK: usize = 3;

/// What the network does during a step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Weather {
    /// Frames arrive once, and in order.
    #[default]
    Fair,
    /// Some never arrive, and nobody is told.
    Loses,
    /// Some are late.
    Reorders,
    /// Some arrive again later.
    Repeats,
    /// Who is not of the company hears nothing, but is heard.
    OneWay,
}

/// What a voter sent.
#[derive(Clone)]
pub(super) struct Frame {
    pub(super) from: BrokerId,
    pub(super) to: BrokerId,
    pub(super) bytes: Bytes,
    /// Counts the frames that were sent; a copy has the same.
    number: u64,
    strays: bool,
}

/// What has befallen frames between voters that talk to each other.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Befallen {
    pub(super) lost: bool,
    pub(super) overtaken: bool,
    pub(super) repeated: bool,
}

/// All that is between the voters.
#[derive(Default)]
pub(super) struct Network {
    pub(super) weather: Weather,
    pub(super) befallen: Befallen,
    /// Which frames are struck depends on the steps so far alone, so a prefix is the same whenever it is lived through.
    draw: Draw,
    /// By when they arrive, and their numbers.
    frames: BTreeMap<(u64, u64), Frame>,
    sent: u64,
    /// Numbers of the frames that have reached one voter from another, in ascending order.
    heard: BTreeMap<(BrokerId, BrokerId), Vec<u64>>,
}

impl Network {
    pub(super) fn send(&mut self, now: u64, from: BrokerId, to: BrokerId, bytes: Bytes) {
        self.sent += 1;
        let number = self.sent;
        let mut frame = Frame {
            from,
            to,
            bytes,
            number,
            strays: false,
        };
        let repeats = self.strikes(Weather::Repeats);
        if repeats {
            self.frames.insert((now + LATENCY, number), frame.clone());
        }
        frame.strays = repeats || self.strikes(Weather::Reorders);
        let travels = if frame.strays {
            DETOURS[self.draw.below(DETOURS.len())]
        } else {
            LATENCY
        };
        self.frames.insert((now + travels, number), frame);
    }

    fn strikes(&mut self, weather: Weather) -> bool {
        self.draw.below(STRUCK) == 0 && self.weather == weather
    }

    /// When the next frame is at the end of its way.
    pub(super) fn deadline(&self) -> Option<u64> {
        self.frames.keys().next().map(|(at, _)| *at)
    }

    /// The next frame that is.
    pub(super) fn take(&mut self, now: u64) -> Option<Frame> {
        let first = self.frames.first_entry()?;
        (first.key().0 <= now).then(|| first.remove())
    }

    /// True if there is a connection for a frame while `company` talks.
    pub(super) fn connects(&self, frame: &Frame, company: &[BrokerId]) -> bool {
        company.contains(&frame.to)
            && (company.contains(&frame.from) || self.weather == Weather::OneWay)
    }

    /// Hands over a frame that has a connection; false if it is lost all the same.
    pub(super) fn hands_over(&mut self, frame: &Frame) -> bool {
        if self.strikes(Weather::Loses) {
            self.befallen.lost = true;
            return false;
        }
        let heard = self.heard.entry((frame.from, frame.to)).or_default();
        match heard.binary_search(&frame.number) {
            Ok(_) => self.befallen.repeated = true,
            Err(at) => {
                self.befallen.overtaken |= at < heard.len();
                heard.insert(at, frame.number);
            }
        }
        true
    }

    /// Connections break. What strays may still reach a later run of its voter.
    pub(super) fn break_off(&mut self) {
        self.frames.retain(|_, frame| frame.strays);
    }
}
