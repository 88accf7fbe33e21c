//! The driver's operation for a read. `replica/table/reads.rs` chooses it.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::State;
use super::slots::Pool;
use crate::effect::Effect;
use crate::ids::{LogId, ReadId};
use crate::log::Aborted;
use crate::read_plan::ReadPlan;
use crate::remote::{RemoteId, RemoteOp, RemoteRead};
use crate::scan::Scan;
use crate::turn::Turn;

pub(crate) struct Planned {
    pub(crate) pool: Pool,
    pub(crate) operation: Operation,
}

pub(crate) enum Operation {
    Read(ReadPlan),
    /// With the timestamp that the driver looks up in the segment's index file.
    Search(ReadPlan, i64),
    /// With the aborted transactions that are in memory.
    Scan(Scan, Vec<Aborted>),
    Remote(LogId, RemoteRead),
}

impl Planned {
    pub(super) fn start(self, turn: &mut Turn<'_>, id: ReadId) -> State {
        let position = |plan: &ReadPlan| Some((plan.segment, plan.near));
        let (position, aborted, output) = match self.operation {
            Operation::Read(plan) => (position(&plan), Vec::new(), Effect::Read(id, plan)),
            Operation::Search(plan, timestamp) => (
                position(&plan),
                Vec::new(),
                Effect::Search(id, plan, timestamp),
            ),
            Operation::Scan(scan, aborted) => (
                position(&scan.plan),
                aborted,
                Effect::Scan(id, Box::new(scan)),
            ),
            Operation::Remote(log, read) => {
                let id = match self.pool {
                    Pool::RemoteFetch => RemoteId::Fetch(log, read.from),
                    _ => RemoteId::Search(id),
                };
                (
                    None,
                    Vec::new(),
                    Effect::Remote(id, RemoteOp::Read(Box::new(read))),
                )
            }
        };
        turn.push(output);
        State::Running { aborted, position }
    }
}
