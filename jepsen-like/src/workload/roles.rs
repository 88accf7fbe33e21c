//! Producers, consumers and group members without transactions.

use std::collections::BTreeMap;
use std::time::Duration;

use nix::sys::signal::Signal;

use super::session::{Attempt, Session, is_accepted};
use crate::history::{Function, Record};
use crate::options::Workload;
use crate::random::Random;
use crate::system::sandbox;

/// Longer than the session timeout, so that the group moves on without the paused member.
pub(super) const PAUSE: Duration = Duration::from_secs(8);

/// Returns true about once in `seconds` of steady work, and never once the faults are healed.
pub(super) fn is_due(session: &Session, random: &mut Random, seconds: u64) -> bool {
    !session.context.is_healed()
        && random.one_in(seconds * u64::from(session.context.options.rate) / 2 + 1)
}

/// Returns the offset after the last record of each partition.
pub(super) fn next_offsets(records: &[Record]) -> Vec<(u32, i64)> {
    let last: BTreeMap<_, _> = records
        .iter()
        .map(|record| (record.partition, record.offset + 1))
        .collect();
    last.into_iter().collect()
}

pub(super) fn produce(session: &mut Session, random: &mut Random, _: u32) -> Attempt {
    let context = session.context;
    session.create_producer(None)?;
    while context.pace() {
        if context.is_healed() {
            continue;
        }
        let record = |_| {
            let mut record =
                context.new_record(random.below(context.options.partitions.into()) as u32, 0);
            if context.options.workload == Workload::Compaction {
                // The range of keys moves, so that old keys keep a last value for compaction to preserve.
                record.key = 1 + record.value / 100 + random.below(10) as i64;
                record.value *= if random.one_in(5) { -1 } else { 1 };
            } else if context.options.workload == Workload::Share {
                record.key = 1 + random.below(8) as i64;
            }
            record
        };
        let records: Vec<_> = (0..4).map(record).collect();
        session.send(records[..=random.below(4) as usize].to_vec())?;
    }
    Ok(())
}

pub(super) fn consume(session: &mut Session, random: &mut Random, _: u32) -> Attempt {
    session.create_consumer()?;
    let mut positions: BTreeMap<_, _> = (0..session.context.options.partitions)
        .map(|partition| (partition, 0))
        .collect();
    session.offsets_request(
        Function::Seek,
        "assign",
        positions.clone().into_iter().collect(),
    )?;
    while session.context.pace() {
        positions.extend(next_offsets(&session.poll()?));
        if is_due(session, random, 5) {
            positions
                .values_mut()
                .for_each(|position| *position = (*position - random.below(100) as i64).max(0));
            session.offsets_request(
                Function::Seek,
                "assign",
                positions.clone().into_iter().collect(),
            )?;
        }
    }
    Ok(())
}

/// Polls as a group member. Sometimes it first fetches the committed offsets.
pub(super) fn poll_group(session: &mut Session, random: &mut Random) -> Attempt<Vec<Record>> {
    if random.one_in(10) {
        session.fetch_committed()?;
    }
    session.poll()
}

pub(super) fn join_group(session: &mut Session) -> Attempt {
    session.create_consumer()?;
    session
        .call(&format!("subscribe {}", session.context.topic(0)))
        .map(drop)
}

pub(super) fn member(session: &mut Session, random: &mut Random, _: u32) -> Attempt {
    let commits_first = session.context.options.workload == Workload::AtMostOnce;
    join_group(session)?;
    while session.context.pace() {
        let records = poll_group(session, random)?;
        if records.is_empty() {
            continue;
        }
        if is_due(session, random, 20) {
            // The member wakes up as a zombie, with records of partitions that it no longer owns.
            session.client.signal(Signal::SIGSTOP);
            let _ = sandbox::sleep(PAUSE);
            session.client.signal(Signal::SIGCONT);
        }
        let commit = |session: &mut Session| {
            is_accepted(session.offsets_request(Function::Commit, "commit", next_offsets(&records)))
        };
        let process = |session: &mut Session| {
            let mut op = session.begin(Function::Process);
            op.reads.clone_from(&records);
            session.finish(op, Ok(true))
        };
        if !(if commits_first {
            commit(session)?
        } else {
            process(session)?
        }) {
            continue;
        }
        if is_due(session, random, 20) {
            // A crash between the two steps is what tells the two guarantees apart.
            return Ok(());
        }
        if commits_first {
            process(session)?
        } else {
            commit(session)?
        };
    }
    Ok(())
}
