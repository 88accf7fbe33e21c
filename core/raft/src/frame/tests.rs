use super::*;
use crate::journal::tests::{blank, id, snapshot_at};
use crate::types::{Membership, StoredMembership};

/// Entries of the leader of term 5, behind `prev`.
fn append(prev: Option<LogId>, entries: &[(u64, u64)], commit: Option<LogId>) -> Request {
    let entries = entries.iter().map(|&(term, index)| blank(term, index));
    Request::Append(AppendRequest {
        vote: leader(),
        prev_log_id: prev,
        entries: entries.collect(),
        leader_commit: commit,
    })
}

fn leader() -> Vote {
    Vote::new_committed(5, 2)
}

/// A snapshot up to `last`, with these voters from `since` on.
fn snapshot(last: Option<LogId>, since: Option<LogId>, voters: &[crate::types::NodeId]) -> Request {
    let mut snapshot = snapshot_at(LogId::new_term_index(0, 0));
    let voters = Membership::new_with_defaults(vec![voters.iter().copied().collect()], []);
    snapshot.meta.last_log_id = last;
    snapshot.meta.last_membership = StoredMembership::new(since, voters);
    Request::Snapshot(leader(), snapshot)
}

fn read(from: i32, asked: &Request) -> Result<Frame, Malformed> {
    Frame::decode(BrokerId(from), request(7, None, asked).expect("it fits"))
}

#[test]
fn requests_arrive_as_they_were_sent_and_only_from_whom_they_name() {
    let candidacy = |is_transfer: bool| VoteRequest {
        leadership_transfer_from: is_transfer.then(|| Vote::new(5, 2)),
        ..VoteRequest::new(Vote::new(5, 2), id(5, 9))
    };
    for asked in [
        Request::Vote(candidacy(true)),
        Request::PreVote(candidacy(false)),
        append(None, &[(0, 0), (5, 1), (5, 2)], id(5, 1)),
        snapshot(id(5, 9), id(5, 9), &[1, 2]),
        Request::Stand(leader(), id(5, 9)),
    ] {
        assert!(matches!(read(3, &asked), Err(Malformed::Nonsense(_))));
        let arrived = read(2, &asked).expect("it is well-formed");
        let sent = Frame::Request(7, asked);
        assert_eq!(format!("{arrived:?}"), format!("{sent:?}"));
    }
}

#[test]
fn answers_arrive_as_they_were_sent() {
    for answer in [
        Response::Vote(VoteResponse::new(leader(), id(4, 9), true)),
        Response::Append(AppendResponse::Success),
        Response::Append(AppendResponse::PartialSuccess(id(4, 9))),
        Response::Append(AppendResponse::Conflict),
        Response::Append(AppendResponse::HigherVote(leader())),
        Response::Snapshot(SnapshotResponse::new(leader())),
    ] {
        let bytes = response(7, &answer).expect("it fits");
        let arrived = Frame::decode(BrokerId(3), bytes).expect("it is well-formed");
        let sent = Frame::Response(7, answer);
        assert_eq!(format!("{arrived:?}"), format!("{sent:?}"));
    }
}

#[test]
fn a_request_that_contradicts_itself_is_refused() {
    let last = i64::MAX as u64;
    for asked in [
        // Entries that do not follow each other.
        append(None, &[(5, 1)], None),
        append(id(5, 3), &[(5, 5)], None),
        append(id(5, 3), &[(4, 4)], None),
        // Entries of a later term than their sender.
        append(id(6, 3), &[], None),
        append(id(5, 3), &[(6, 4)], None),
        append(id(5, 3), &[], id(6, 3)),
        Request::Vote(VoteRequest::new(Vote::new(5, 2), id(6, 9))),
        Request::Stand(leader(), id(6, 9)),
        snapshot(id(6, 9), id(0, 0), &[1, 2]),
        // An entry that none can follow.
        append(id(5, last), &[], None),
        // Snapshots of nothing, of voters that are still to come, and of none.
        snapshot(None, None, &[1, 2]),
        snapshot(id(5, 9), id(5, 10), &[1, 2]),
        snapshot(id(5, 9), id(0, 0), &[]),
    ] {
        let read = read(2, &asked);
        assert!(matches!(read, Err(Malformed::Nonsense(_))), "{read:?}");
    }
}
