//! The members of a share group, and the reader of its dead letters.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use nix::sys::signal::Signal;

use super::roles::{PAUSE, is_due};
use super::session::{Attempt, Session};
use crate::admin::ShareSession;
use crate::client::Failure;
use crate::history::{Function, Op, Outcome, Record};
use crate::random::Random;
use crate::system::sandbox;

/// Records whose value is a multiple of this are always released, so they reach the delivery limit.
const POISON: i64 = 37;

/// What the final phase waits for.
#[derive(Default)]
pub(super) struct Progress {
    maybe_accepted: HashSet<(u32, i64)>,
    rejected: HashSet<(u32, i64)>,
    /// Records that have a dead letter, or were certainly accepted.
    confirmed: HashSet<(u32, i64)>,
}

impl Progress {
    pub(super) fn note(&mut self, op: &Op) {
        match (op.f, op.outcome) {
            (Function::Accept, Outcome::Ok) => self.confirmed.extend(&op.offsets),
            (Function::Accept, Outcome::Unknown) => self.maybe_accepted.extend(&op.offsets),
            (Function::Reject, Outcome::Ok) => self.rejected.extend(&op.offsets),
            _ => {}
        }
        for letter in &op.dead_letters {
            self.confirmed.insert((letter.partition, letter.offset));
        }
    }

    /// Returns true if all records up to these offsets are finished, and every rejected record has a dead letter.
    pub(super) fn is_drained(&self, last: &[(u32, i64)]) -> bool {
        let is_finished = |&(partition, last): &(u32, i64)| {
            (0..=last)
                .map(|offset| (partition, offset))
                .all(|at| self.confirmed.contains(&at) || self.maybe_accepted.contains(&at))
        };
        self.rejected.is_subset(&self.confirmed) && last.iter().all(is_finished)
    }
}

fn choose(session: &Session, random: &mut Random, record: &Record) -> (Function, &'static str) {
    let is_healed = session.context.is_healed();
    if !is_healed && (record.value % POISON == 0 || random.one_in(10)) {
        (Function::Release, "release")
    } else if !is_healed && random.one_in(20) {
        (Function::Reject, "reject")
    } else {
        (Function::Accept, "accept")
    }
}

/// A member that uses the client library. It accepts, releases and rejects records, and is sometimes paused or killed.
pub(super) fn member(session: &mut Session, random: &mut Random, _: u32) -> Attempt {
    let created = session.context.recorder.now();
    session.create_share_consumer()?;
    while session.context.pace() {
        let mut op = session.begin(Function::Acquire);
        // A library fetches in the background, so a poll may return the records of a much earlier fetch.
        op.fetched_after = Some(created);
        let result = session.read_with("acquire", &mut op);
        op.offsets = Vec::from_iter(op.reads.iter().map(|read| (read.partition, read.offset)));
        let records = op.reads.clone();
        if result.is_ok() && records.is_empty() {
            continue;
        }
        session.finish(op, result)?;
        if is_due(session, random, 15) {
            // The member wakes up with records whose locks have expired.
            session.client.signal(Signal::SIGSTOP);
            let _ = sandbox::sleep(PAUSE);
            session.client.signal(Signal::SIGCONT);
        }
        if is_due(session, random, 15) {
            return Ok(());
        }
        acknowledge(session, random, &records)?;
    }
    Ok(())
}

/// Acknowledges all records with one request, and records an operation for each type and outcome.
fn acknowledge(session: &mut Session, random: &mut Random, records: &[Record]) -> Attempt {
    let start = session.context.recorder.now();
    let mut request = "acknowledge".to_owned();
    // A poll can return a record twice if its lock expired between two fetches.
    let mut chosen = BTreeMap::new();
    for record in records {
        let at = (record.partition, record.offset);
        chosen.insert(at, choose(session, random, record));
    }
    for (&(partition, offset), (_, word)) in &chosen {
        request += &format!(" {}:{offset}:{word}", session.context.wire_name(partition));
    }
    let reply = session.call(&request);
    let (confirmed, errors) = match &reply {
        Ok(reply) => reply.split_once('|').unwrap_or((reply, "")),
        Err(failure) => ("", failure.reason.as_str()),
    };
    let confirmed = Vec::from_iter(confirmed.split_whitespace());
    let mut ops = BTreeMap::new();
    for (at, (f, word)) in chosen {
        let is_confirmed = confirmed.contains(&session.context.wire_name(at.0).as_str());
        let op = ops.entry((word, is_confirmed));
        op.or_insert_with(|| session.begin(f)).offsets.push(at);
    }
    for ((_, is_confirmed), mut op) in ops {
        op.start = start;
        if !is_confirmed {
            // A library may have retried, so even INVALID_RECORD_STATE leaves the outcome open.
            (op.outcome, op.error) = (Outcome::Unknown, Some(errors.trim().into()));
        }
        session.context.record(op)?;
    }
    reply.map(drop)
}

/// Fetches and accepts records without a library, so that the history has the time at which each fetch began.
pub(super) fn direct_member(session: &mut Session, random: &mut Random, _: u32) -> Attempt {
    let context = session.context;
    let addresses = Vec::from_iter(context.bootstrap.split(','));
    while context.pace() && sandbox::sleep(Duration::from_millis(100)).is_ok() {
        let address = addresses[random.below(addresses.len() as u64) as usize];
        let partition = random.below(context.options.partitions.into()) as u32;
        let (topic, member) = (context.topic(partition), context.next_process());
        let mut op = session.begin(Function::Acquire);
        op.fetched_after = Some(op.start);
        let opened = ShareSession::open(address, &context.name, member, (&topic, partition as i32));
        // Errors are frequent under faults. A failed fetch shows no delivery, so the history does not need it.
        let Ok((offsets, mut share)) = opened.and_then(|mut share| Ok((share.fetch()?, share)))
        else {
            continue;
        };
        if offsets.is_empty() {
            continue;
        }
        op.offsets = Vec::from_iter(offsets.iter().map(|offset| (partition, *offset)));
        context.record(op)?;
        let mut op = session.begin(Function::Accept);
        op.offsets = Vec::from_iter(offsets.iter().map(|offset| (partition, *offset)));
        let result = match share.accept(&offsets) {
            Ok(true) => Ok(()),
            Ok(false) => Err(Failure {
                outcome: Outcome::Fail,
                reason: "INVALID_RECORD_STATE".into(),
            }),
            Err(error) => Err(Failure::unknown(error.to_string())),
        };
        let _ = session.finish(op, result);
    }
    Ok(())
}

/// Follows the dead-letter topic.
pub(super) fn read_dead_letters(session: &mut Session, _: &mut Random, _: u32) -> Attempt {
    let context = session.context;
    session.create_consumer()?;
    let partitions = context.options.partitions..context.partitions();
    let starts = partitions.map(|partition| (partition, 0)).collect();
    session.offsets_request(Function::Seek, "assign", starts)?;
    while context.pace() {
        session.poll()?;
    }
    Ok(())
}
