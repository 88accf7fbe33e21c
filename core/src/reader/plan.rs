//! Chooses the tier for a read, and makes the driver's operation.

use alloc::boxed::Box;
use alloc::vec::Vec;

use super::slots::Pool;
use super::{Owner, Read, SHARE_OFFSETS, Scan, State};
use crate::ids::{LogId, Offset, ReadId};
use crate::log::{Aborted, Log, ReadPlan, Unlisted};
use crate::mutant::{self, Mutant};
use crate::output::Output;
use crate::remote::{RemoteId, RemoteOp, RemoteRead};
use crate::replica::Replicas;
use crate::turn::Turn;

/// The bytes of the batches whose headers one read returns. It bounds a partition's share of a share fetch.
const HEADERS_OF_BYTES: u32 = 4 << 20;

pub(super) struct Planned {
    pub(super) pool: Option<Pool>,
    operation: Operation,
}

enum Operation {
    Read(ReadPlan),
    /// With the aborted transactions that are in memory.
    Scan(Scan, Vec<Aborted>),
    Remote(LogId, RemoteRead),
}

impl Planned {
    /// Returns `None` if the log has nothing to read there.
    pub(super) fn new(turn: &Turn<'_>, replicas: &Replicas, read: &Read) -> Option<Self> {
        let Read {
            log: id,
            from,
            limit,
            ..
        } = *read;
        let partition = replicas.get(id)?;
        let (log, max_bytes) = (partition.log()?, turn.config.read_back_bytes);
        let remote = |pool, min_timestamp| {
            let operation = Operation::Remote(
                id,
                partition.plan_remote_read(turn.image, from, min_timestamp)?,
            );
            Some(Self {
                pool: Some(pool),
                operation,
            })
        };
        let local = |from| {
            let operation = Operation::Read(log.plan(id, log.go_on(from), limit, max_bytes)?);
            Some(Self {
                pool: None,
                operation,
            })
        };
        match read.owner {
            Owner::Groups(_) | Owner::Transactions(_) => local(from),
            Owner::Search(search) => (partition.remote_end())
                .and_then(|_| remote(Pool::RemoteSearch, Some(search.timestamp)))
                .or_else(|| local(from.max(near_time(log, search.timestamp)?))),
            Owner::Fetch => remote(Pool::RemoteFetch, None),
            // A search by time is the kind of remote read whose batches are decompressed.
            Owner::Share { has_records, .. } if from < log.start() => {
                remote(Pool::RemoteShare, has_records.then_some(i64::MIN))
            }
            Owner::Share {
                has_records,
                is_read_committed,
                ..
            } => {
                let upto = limit.min(from.saturating_add(SHARE_OFFSETS));
                let mut plan = log.plan(
                    id,
                    from,
                    upto,
                    if has_records {
                        max_bytes
                    } else {
                        HEADERS_OF_BYTES
                    },
                )?;
                let mut aborted = Vec::new();
                if is_read_committed {
                    aborted = log.transactions.aborted(from, upto);
                    let pieces = log.transactions.indexed(from, upto);
                    plan.unlisted = Unlisted { pieces, upto };
                }
                let operation = Operation::Scan(Scan { plan, has_records }, aborted);
                Some(Self {
                    pool: Some(Pool::LocalShare),
                    operation,
                })
            }
        }
    }

    pub(super) fn start(self, turn: &mut Turn<'_>, id: ReadId) -> State {
        let position = |plan: &ReadPlan| Some((plan.segment, plan.near));
        let (position, aborted, output) = match self.operation {
            Operation::Read(plan) => (position(&plan), Vec::new(), Output::Read(id, plan)),
            Operation::Scan(scan, aborted) => (
                position(&scan.plan),
                aborted,
                Output::Scan(id, Box::new(scan)),
            ),
            Operation::Remote(log, read) => {
                let id = match self.pool {
                    Some(Pool::RemoteFetch) => RemoteId::Fetch(log, read.from),
                    _ => RemoteId::Search(id),
                };
                (
                    None,
                    Vec::new(),
                    Output::Remote(id, RemoteOp::Read(Box::new(read))),
                )
            }
        };
        turn.push(output);
        State::Running { aborted, position }
    }
}

/// Returns the index entry before a time, in the first segment that has that time or a later one.
fn near_time(log: &Log, timestamp: i64) -> Option<Offset> {
    let mut segments =
        (log.segments.iter()).skip(usize::from(mutant::is(Mutant::TimeInLaterSegment)));
    let entry = segments.find_map(|segment| segment.near_timestamp(timestamp))?;
    Some(entry.offset.max(log.start()))
}
