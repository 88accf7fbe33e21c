extern crate std;

use alloc::format;
use alloc::string::String;

use super::*;
use crate::ids::Offset;
use crate::time::Wall;

static ID: Str = Str::from_static("id");

fn effects(end: Offset) -> Effects {
    Effects::new(LogId(0), Wall(7), end, 1 << 20)
}

/// An id whose producer has a transaction open in this epoch.
fn ongoing(epoch: i16) -> Transactions {
    let mut one = Transaction::new(1, 1000);
    (one.epoch, one.phase) = (epoch, Phase::Ongoing);
    one.places = [("t".into(), 0)].into();
    Transactions {
        all: [(ID.clone(), one.into())].into(),
    }
}

/// The transaction has taken longer than it may.
fn time_out(state: &mut Transactions, fx: &mut Effects) {
    let (log, id) = (LogId(0), ID.clone());
    let timer = TimerId::Transaction { log, id };
    state.on_timer(&Config::new(crate::ids::BrokerId(1), "h", 1), &timer, fx);
}

/// What a later coordinator reads is what this one knows, but for what it may forget.
fn read_back(state: &Transactions, fx: &Effects) {
    let mut later = Transactions::default();
    for (offset, record) in (0..).zip(&fx.records) {
        let record = StoredRecord {
            offset,
            timestamp: record.timestamp,
            key: record.key.clone(),
            value: record.value.clone(),
        };
        later.replay(&crate::records::build::EMPTY, &record);
    }
    let mut known = state.clone();
    known.all.values_mut().for_each(|one| one.before = None);
    assert_eq!(later, known);
}

#[test]
fn who_has_no_epoch_left_goes_on_as_another_producer() {
    let mut state = ongoing(LAST_EPOCH);
    let by = |producer, epoch| Speaker {
        id: &ID,
        producer,
        epoch,
    };
    let fx = &mut effects(0);
    let ended = state.end_with_bump(by(1, LAST_EPOCH), true, || Some(0), fx);
    assert_eq!(ended, Ok((0, 0)));
    read_back(&state, fx);
    // Its markers are the old producer's still.
    assert_eq!(
        (state.all[&ID].producer, state.all[&ID].epoch),
        (1, i16::MAX)
    );
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    assert_eq!((state.all[&ID].producer, state.all[&ID].epoch), (0, 0));
    read_back(&state, fx);
    // It has not heard the answer.
    let again = state.end_with_bump(by(1, LAST_EPOCH), true, || Some(3), fx);
    assert_eq!(again, Ok((0, 0)));
    // That is said neither to who was fenced before, nor of a later transaction.
    let unknown = Err(ErrorCode::InvalidProducerIdMapping);
    assert_eq!(state.end_with_bump(by(1, 3), true, || None, fx), unknown);
    let mut later = state.clone();
    assert!(later.end_with_bump(by(0, 0), false, || None, fx).is_ok());
    later.maybe_complete(&ID, &[], Offset::MAX, fx);
    let late = later.end_with_bump(by(1, LAST_EPOCH), false, || None, fx);
    assert_eq!(late, unknown);
    let mut begin = |who| state.add(who, [("t".into(), 1)].into(), fx);
    assert_eq!(
        begin(by(1, LAST_EPOCH)),
        Err(ErrorCode::InvalidProducerIdMapping)
    );
    assert_eq!(begin(by(0, 0)), Ok(()));
}

#[test]
fn who_is_fenced_in_the_last_epoch_is_followed_by_another_producer() {
    let mut state = ongoing(LAST_EPOCH);
    let fx = &mut effects(0);
    let init =
        |state: &mut Transactions, fx: &mut Effects| state.init(&ID, 0, 1000, None, || Some(2), fx);
    assert_eq!(init(&mut state, fx), Err(ErrorCode::ConcurrentTransactions));
    assert_eq!(state.all[&ID].epoch, i16::MAX);
    assert_eq!(init(&mut state, fx), Err(ErrorCode::ConcurrentTransactions));
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    assert_eq!(init(&mut state, fx), Ok((2, 0)));
    read_back(&state, fx);
}

#[test]
fn who_did_not_hear_its_next_epoch_is_told_again() {
    let mut state = Transactions::default();
    let fx = &mut effects(0);
    assert_eq!(state.init(&ID, 0, 1000, None, || Some(1), fx), Ok((1, 0)));
    assert_eq!(
        state.init(&ID, 0, 1000, Some((1, 0)), || Some(2), fx),
        Ok((1, 1))
    );
    assert_eq!(
        state.init(&ID, 0, 1000, Some((1, 0)), || Some(2), fx),
        Ok((1, 1))
    );
    let fenced = Err(ErrorCode::ProducerFenced);
    let mut writes = state.clone();
    assert_eq!(
        writes.add(by(1, 1), [("t".into(), 0)].into(), &mut effects(0)),
        Ok(())
    );
    let late = writes.init(&ID, 0, 1000, Some((1, 0)), || Some(2), &mut effects(0));
    assert_eq!((late, writes.all[&ID].phase), (fenced, Phase::Ongoing));
    // Another has come since.
    assert_eq!(state.init(&ID, 0, 1000, None, || Some(2), fx), Ok((1, 2)));
    assert_eq!(
        state.init(&ID, 0, 1000, Some((1, 0)), || Some(2), fx),
        fenced
    );
    read_back(&state, fx);
}

fn by(producer: i64, epoch: i16) -> Speaker<'static> {
    Speaker {
        id: &ID,
        producer,
        epoch,
    }
}

#[test]
fn who_goes_on_as_another_producer_waits_for_the_end_of_the_transaction_before() {
    let mut state = ongoing(LAST_EPOCH);
    let fx = &mut effects(0);
    let next = state.end_with_bump(by(1, LAST_EPOCH), true, || Some(2), fx);
    assert_eq!(next, Ok((2, 0)));
    let waits = ErrorCode::ConcurrentTransactions;
    let place: TopicPartition = ("t".into(), 1);
    assert_eq!(state.writes_to(by(2, 0), &place), waits);
    assert_eq!(state.add(by(2, 0), [place].into(), fx), Err(waits));
    assert_eq!(
        state.end_with_bump(by(2, 0), false, || Some(3), fx),
        Err(waits)
    );
    let again = state.init(&ID, 0, 1000, Some((2, 0)), || Some(3), fx);
    assert_eq!(again, Err(waits));
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    assert_eq!(state.add(by(2, 0), [("t".into(), 1)].into(), fx), Ok(()));
}

#[test]
fn who_took_too_long_in_the_last_epoch_goes_on_as_another_producer() {
    let mut state = ongoing(LAST_EPOCH);
    let fx = &mut effects(0);
    time_out(&mut state, fx);
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    // No epoch is left that its markers could have.
    let next = state.end_with_bump(by(1, LAST_EPOCH), false, || Some(2), fx);
    assert_eq!(next, Ok((2, 0)));
    read_back(&state, fx);
    let again = state.end_with_bump(by(1, LAST_EPOCH), false, || Some(3), fx);
    assert_eq!(again, next);
}

#[test]
fn who_took_too_long_goes_on_unless_another_has_come() {
    for (epoch, next) in [
        (3, (1, 4)),
        (LAST_EPOCH - 1, (1, LAST_EPOCH)),
        (LAST_EPOCH, (2, 0)),
    ] {
        let mut state = ongoing(epoch);
        let fx = &mut effects(0);
        time_out(&mut state, fx);
        state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
        let aborted = state
            .clone()
            .end_with_bump(by(1, epoch), false, || Some(2), fx);
        assert_eq!(aborted, Ok(next));
        let mut known = state.clone();
        for state in [&mut known.clone(), &mut known] {
            let again = state.init(&ID, 0, 1000, Some((1, epoch)), || Some(2), fx);
            assert_eq!(again, Ok(next));
        }
        assert_eq!(
            known.init(&ID, 0, 1000, Some((1, epoch)), || Some(3), fx),
            Ok(next)
        );
        assert!(state.init(&ID, 0, 1000, None, || Some(2), fx).is_ok());
        let fenced = Err(ErrorCode::ProducerFenced);
        let late = state.init(&ID, 0, 1000, Some((1, epoch)), || Some(3), fx);
        assert_eq!(late, fenced);
    }
}

#[test]
fn who_wants_to_commit_what_took_too_long_is_fenced() {
    let mut state = ongoing(3);
    let fx = &mut effects(0);
    time_out(&mut state, fx);
    let commits =
        |state: &mut Transactions| state.end_with_bump(by(1, 3), true, || Some(2), &mut effects(0));
    assert_eq!(commits(&mut state), Err(ErrorCode::ProducerFenced));
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    assert_eq!(commits(&mut state), Err(ErrorCode::ProducerFenced));
}

#[test]
fn who_did_not_hear_that_it_is_another_producer_is_told_again() {
    let mut state = ongoing(LAST_EPOCH);
    let fx = &mut effects(0);
    assert_eq!(state.end(by(1, LAST_EPOCH), true, fx), Ok(()));
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    for fresh in [2, 3] {
        let given = state.init(&ID, 0, 1000, Some((1, LAST_EPOCH)), || Some(fresh), fx);
        assert_eq!(given, Ok((2, 0)));
        read_back(&state, fx);
    }
    // Another has come since.
    assert_eq!(state.init(&ID, 0, 1000, None, || Some(4), fx), Ok((2, 1)));
    let late = state.init(&ID, 0, 1000, Some((1, LAST_EPOCH)), || Some(5), fx);
    assert_eq!(late, Err(ErrorCode::ProducerFenced));
}

#[test]
fn what_is_said_of_the_next_transaction_waits_for_the_end_of_the_one_before() {
    let mut state = ongoing(0);
    let fx = &mut effects(0);
    assert_eq!(
        state.end_with_bump(by(1, 0), true, || Some(2), fx),
        Ok((1, 1))
    );
    // It could write nothing, and gives up.
    let aborts = |state: &mut Transactions, fx: &mut Effects| {
        state.end_with_bump(by(1, 1), false, || Some(2), fx)
    };
    assert_eq!(
        aborts(&mut state, fx),
        Err(ErrorCode::ConcurrentTransactions)
    );
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    assert_eq!(aborts(&mut state, fx), Ok((1, 2)));
    state.maybe_complete(&ID, &[], Offset::MAX, fx);
    // Another has come since.
    assert_eq!(state.init(&ID, 0, 1000, None, || Some(2), fx), Ok((1, 3)));
    let fenced = Err(ErrorCode::ProducerFenced);
    assert_eq!(state.end_with_bump(by(1, 2), false, || Some(2), fx), fenced);
}

#[test]
fn ids_are_forgotten_once_nobody_has_written_under_them_for_long() {
    let mut state = ongoing(0);
    let config = Config::new(crate::ids::BrokerId(1), "h", 1);
    let mut later = effects(0);
    later.expiry_time = Wall(2 * config.transactional_id_expiration_ms);
    // It has a transaction that somebody has to end.
    state.expire(&config, &mut later);
    assert_eq!((state.all.len(), later.records.len()), (1, 0));
    state
        .all
        .insert("idle".into(), Transaction::new(2, 1000).into());
    state.expire(&config, &mut later);
    assert_eq!((state.all.len(), later.records.len()), (1, 1));
}

#[test]
fn an_epoch_that_nobody_was_given_ends_nothing() {
    let mut state = ongoing(3);
    let fx = &mut effects(0);
    let fenced = ErrorCode::ProducerFenced;
    assert_eq!(state.end(by(1, 4), true, fx), Err(fenced));
    assert_eq!(state.writes_to(by(1, 4), &("t".into(), 0)), fenced);
    assert_eq!(state.end(by(1, 3), true, fx), Ok(()));
}

#[test]
fn who_asks_again_and_again_uses_up_no_epochs() {
    let mut state = ongoing(0);
    let fx = &mut effects(0);
    for _ in 0..3 {
        let waits = state.init(&ID, 0, 1000, None, || Some(2), fx);
        assert_eq!(waits, Err(ErrorCode::ConcurrentTransactions));
    }
    state.maybe_complete(&ID, &[("t".into(), 0)], Offset::MAX, fx);
    // One epoch was for who is fenced.
    assert_eq!(state.init(&ID, 0, 1000, None, || Some(2), fx), Ok((1, 2)));
}

/// A transaction in this state, of the producer 1 in epoch 5, which had epoch 4 before the last one ended.
fn in_phase(phase: Phase) -> Transactions {
    let mut state = ongoing(5);
    if let Some(one) = state.all.get_mut(&ID) {
        one.phase = phase;
        one.bumped = !matches!(phase, Phase::Empty | Phase::Ongoing);
        one.before = one.bumped.then_some(4);
    }
    state
}

/// Who may do what, and what becomes of it. To accept a changed table, run with `UPDATE=1` and read the difference.
#[test]
fn each_state_answers_as_written() {
    let phases = [
        Phase::Empty,
        Phase::Ongoing,
        Phase::PrepareCommit,
        Phase::PrepareAbort,
        Phase::CompleteCommit,
        Phase::CompleteAbort,
    ];
    let speakers = [
        ("its producer", by(1, 5)),
        ("its producer, an epoch late", by(1, 4)),
        ("its producer, of an epoch to come", by(1, 6)),
        ("another producer", by(2, 5)),
    ];
    let place = |number| ("t".into(), number);
    let mut table = String::new();
    for phase in phases {
        table += &format!("# {phase:?}\n");
        for (who, speaker) in speakers {
            table += &format!("{who}\n");
            let mut note = |what: &str, act: &dyn Fn(&mut Transactions, &mut Effects) -> String| {
                let (mut state, mut fx) = (in_phase(phase), effects(0));
                let told = act(&mut state, &mut fx);
                let one = &state.all[&ID];
                let (phase, epoch, written) = (one.phase, one.epoch, fx.records.len());
                let after = format!("{phase:?} in epoch {epoch}, {written} written");
                table += &format!("  {what}: {told}; {after}\n");
            };
            for (what, number) in [("writes where it did", 0), ("writes elsewhere", 1)] {
                note(what, &|state, fx| {
                    format!("{:?}", state.add(speaker, [place(number)].into(), fx))
                });
            }
            for (what, number) in [("is asked for there", 0), ("is asked for elsewhere", 1)] {
                note(what, &|state, _| {
                    format!("{:?}", state.writes_to(speaker, &place(number)))
                });
            }
            for (what, commit) in [("commits", true), ("aborts", false)] {
                note(what, &|state, fx| {
                    format!("{:?}", state.end(speaker, commit, fx))
                });
                let and_goes_on = format!("{what} and goes on");
                note(&and_goes_on, &|state, fx| {
                    let told = state.end_with_bump(speaker, commit, || Some(9), fx);
                    format!("{told:?}")
                });
            }
            note("begins anew", &|state, fx| {
                let known = Some((speaker.producer, speaker.epoch));
                format!("{:?}", state.init(&ID, 0, 1000, known, || Some(9), fx))
            });
        }
    }
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/src/coordinator/transactions/states.txt"
    );
    if std::env::var_os("UPDATE").is_some() {
        std::fs::write(file, &table).expect("a file");
    }
    let written = std::fs::read_to_string(file).expect("it is written down");
    assert_eq!(table, written);
}

#[test]
fn a_new_instance_gets_a_new_producer_id_once_after_a_recovery() {
    let (mut state, fx) = (Transactions::default(), &mut effects(0));
    assert_eq!(state.init(&ID, 0, 1000, None, || Some(1), fx), Ok((1, 0)));
    assert_eq!(state.init(&ID, 5, 1000, None, || Some(5), fx), Ok((5, 0)));
    assert_eq!(state.init(&ID, 5, 1000, None, || Some(6), fx), Ok((5, 1)));
}
