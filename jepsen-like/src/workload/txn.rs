//! Transactional clients.

use std::collections::BTreeMap;

use super::roles::{is_due, join_group, next_offsets, poll_group};
use super::session::{Attempt, Session};
use crate::client::Failure;
use crate::history::{Function, Op, Outcome, Record};
use crate::random::Random;

fn output(session: &Session, random: &mut Random, key: i64) -> Record {
    let inputs = session.context.options.partitions;
    session
        .context
        .new_record(inputs + random.below(inputs.into()) as u32, key)
}

fn aborted(reason: String) -> Failure {
    Failure {
        outcome: Outcome::Fail,
        reason,
    }
}

/// Ends and records a transaction whose body had this result. Returns whether it committed.
fn end(session: &mut Session, random: &mut Random, op: Op, body: Attempt) -> Attempt<bool> {
    let reason = match body {
        Ok(()) if !random.one_in(8) => {
            // The client may have retried, so even a definite error leaves the outcome open.
            let result = session
                .call("end commit")
                .map_err(|failure| Failure::unknown(failure.reason));
            return session.finish(op, result).map(|_| true);
        }
        Ok(()) => "aborted on purpose".into(),
        Err(failure) => failure.reason,
    };
    // No commit was requested, so the transaction must not commit even if the abort fails.
    let result = session.call("end abort");
    let _ = session.finish::<()>(op, Err(aborted(reason)));
    result.map(|_| false)
}

/// Lets a successor take the transactional id, and then asks the old producer to commit.
fn become_zombie(session: &mut Session, mut op: Op, id: &str) -> Attempt {
    let fenced = Session::open(session.context, false)
        .and_then(|mut successor| successor.create_producer(Some(id)));
    let result = fenced.and_then(|()| {
        op.f = Function::ZombieTxn;
        session.call("end commit")
    });
    let _ = session.finish(op, result.map_err(|failure| aborted(failure.reason)));
    Ok(())
}

/// Copies each input record to an output partition, and commits its offset in the same transaction.
pub(super) fn transform(session: &mut Session, random: &mut Random, slot: u32) -> Attempt {
    let id = session.context.transactional_id(slot);
    session.create_producer(Some(&id))?;
    join_group(session)?;
    while session.context.pace() {
        let inputs = poll_group(session, random)?;
        if inputs.is_empty() {
            continue;
        }
        let outputs = inputs
            .iter()
            .map(|input| output(session, random, input.value))
            .collect();
        let mut op = session.begin(Function::Txn);
        op.offsets = next_offsets(&inputs);
        let body = session.call("begin").and_then(|_| {
            session.write(&mut op, outputs)?;
            session
                .call(&session.with_offsets("offsets", &op.offsets))
                .map(drop)
        });
        if body.is_ok() && is_due(session, random, 15) {
            return become_zombie(session, op, &id);
        }
        if !end(session, random, op, body)? {
            let first: BTreeMap<_, _> = inputs
                .iter()
                .rev()
                .map(|input| (input.partition, input.offset))
                .collect();
            session.offsets_request(Function::Seek, "seek", first.into_iter().collect())?;
        }
    }
    Ok(())
}

/// Writes and reads the output partitions within one transaction, which can expose dependency cycles.
pub(super) fn mix(session: &mut Session, random: &mut Random, slot: u32) -> Attempt {
    let id = session.context.transactional_id(slot);
    session.create_producer(Some(&id))?;
    session.create_consumer()?;
    session.offsets_request(
        Function::Seek,
        "assign",
        (session.context.options.partitions..session.context.partitions())
            .map(|partition| (partition, 0))
            .collect(),
    )?;
    while session.context.pace() {
        let mut op = session.begin(Function::Txn);
        let (first, second) = (output(session, random, 0), output(session, random, 0));
        let body = session.call("begin").and_then(|_| {
            session.write(&mut op, vec![first])?;
            session.read(&mut op)?;
            session.write(&mut op, vec![second])
        });
        if body.is_ok() && is_due(session, random, 15) {
            return become_zombie(session, op, &id);
        }
        end(session, random, op, body)?;
    }
    Ok(())
}
