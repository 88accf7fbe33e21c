//! The final phase, after all faults are healed. It only records: the checkers judge its failures.

use std::sync::atomic::Ordering::SeqCst;
use std::time::{Duration, Instant};

use super::Context;
use super::session::{Attempt, Session};
use crate::client::Failure;
use crate::history::{Function, Op, Outcome, Record};
use crate::options::Workload;
use crate::system::sandbox;

/// Repeats an attempt with a new client process, until it succeeds or the recovery time is over.
fn retry<T>(context: &Context, attempt: impl Fn(&mut Session, Instant) -> Attempt<T>) -> Option<T> {
    let deadline = Instant::now() + context.options.recovery;
    loop {
        match Session::open(context, true).and_then(|mut session| attempt(&mut session, deadline)) {
            Ok(value) => return Some(value),
            Err(_) if Instant::now() > deadline => return None,
            Err(_) => sandbox::sleep(Duration::from_millis(500)).ok()?,
        }
    }
}

/// Writes one record to every partition.
fn write_to_all(context: &Context) -> Option<Vec<Record>> {
    retry(context, |session, _| {
        session.create_producer(None)?;
        session.send(
            (0..context.partitions())
                .map(|partition| context.new_record(partition, 0))
                .collect(),
        )
    })
}

/// Waits until every partition takes a write, and until the group has committed past those writes.
pub(super) fn recover(context: &Context) {
    let Some(last) = write_to_all(context) else {
        return;
    };
    if matches!(
        context.options.workload,
        Workload::Queue | Workload::Compaction
    ) {
        return;
    }
    let mut op = Op::new(
        context.next_process(),
        Function::Drain,
        context.recorder.now(),
    );
    let deadline = Instant::now() + context.options.recovery;
    let is_share = context.options.workload == Workload::Share;
    let inputs = &last[..context.options.partitions as usize];
    if is_share {
        op.offsets = Vec::from_iter(inputs.iter().map(|last| (last.partition, last.offset)));
    }
    let is_drained = |op: &Op| {
        let mut committed = context.committed.iter().zip(inputs);
        match is_share {
            true => crate::lock(&context.share).is_drained(&op.offsets),
            false => committed.all(|(committed, last)| committed.load(SeqCst) > last.offset),
        }
    };
    while !is_drained(&op) {
        if Instant::now() > deadline || sandbox::sleep(Duration::from_millis(100)).is_err() {
            op.outcome = Outcome::Fail;
            break;
        }
    }
    let _ = context.record(op);
}

/// Reads every partition with `read_committed`, up to a record that follows all of the workload's.
///
/// Reaching that record also proves that no earlier transaction is still open.
pub(super) fn final_read(context: &Context) {
    let last = write_to_all(context);
    retry(context, |session, deadline| {
        session.create_consumer()?;
        session.offsets_request(
            Function::Seek,
            "assign",
            (0..context.partitions())
                .map(|partition| (partition, 0))
                .collect(),
        )?;
        let mut op = session.begin(Function::FinalRead);
        let mut missing = last.clone();
        let mut result = Ok(());
        while result.is_ok() && missing.as_ref().is_none_or(|missing| !missing.is_empty()) {
            let seen = op.reads.len();
            result = if Instant::now() > deadline {
                Err(Failure::unknown("the end was not reached in time"))
            } else {
                session.read(&mut op)
            };
            if let Some(missing) = &mut missing {
                missing.retain(|last| {
                    !op.reads[seen..]
                        .iter()
                        .any(|read| read.partition == last.partition && read.offset >= last.offset)
                });
            }
        }
        session.finish(op, result)
    });
}
