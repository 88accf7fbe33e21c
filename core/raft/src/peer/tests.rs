//! One voter, to whom the others say what a test wants them to.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::wire::Uuid;
use openraft::EntryPayload;

use super::*;
use crate::frame::{Correlation, Response};
use crate::journal::Record;
use crate::journal::tests::{blank, id, snapshot_at};
use crate::membership::Member;
use crate::output::{Newcomer, Ticket};
use crate::types::{AppendRequest, Entry, LogId, Membership, Vote, VoteRequest, VoteResponse};

const HEARTBEAT: Duration = Duration::from_millis(200);

/// Voter 1.
struct Voter {
    peer: RaftPeer,
    voters: i32,
    now: Time,
    /// What its journal says.
    saved: Saved,
    /// Stores that are not answered yet, if its disk hangs.
    held: Option<Vec<Ticket>>,
    sent: Vec<(i32, Frame)>,
    news: Option<Newcomer>,
}

impl Voter {
    /// One of so many.
    fn start(voters: i32, saved: Saved) -> Self {
        let config = RaftConfig::new(BrokerId(1), (1..=voters).map(BrokerId).collect(), 1);
        let (now, mut out) = (Time::from_micros(0), Vec::new());
        let mut voter = Self {
            peer: RaftPeer::start(config, saved.clone(), now, &mut out),
            voters,
            now,
            saved,
            held: None,
            sent: Vec::new(),
            news: None,
        };
        voter.outputs(out);
        voter
    }

    /// One that came without a journal, and has been told by the others that this is their term and the end of their logs.
    fn told(voters: i32, term: u64, last: Option<LogId>) -> Self {
        let mut voter = Self::start(voters, Saved::default());
        for other in 2..=voters {
            voter.answer(other, term, last, false);
        }
        voter.wait(HEARTBEAT);
        assert_eq!(voter.news, Some(Newcomer::Knows));
        voter
    }

    /// One that has just heard of voter 2, who leads term 5, and has its log up to index 1.
    fn following(voters: i32) -> Self {
        let mut voter = Self::told(voters, 0, None);
        assert!(voter.follows(5));
        voter.sent.clear();
        voter
    }

    fn outputs(&mut self, out: Vec<Effect>) {
        for output in out {
            match output {
                Effect::Store(ticket, bytes) | Effect::Rewrite(ticket, bytes) => {
                    self.saved.replay(bytes).expect("it can be read");
                    match &mut self.held {
                        Some(held) => held.push(ticket),
                        None => self.input(Event::Stored(ticket, Ok(()))),
                    }
                }
                Effect::SendTo(..) | Effect::JoinRefused(_) => panic!("this voter has no identity"),
                Effect::Send(to, bytes) => {
                    let frame = Frame::decode(BrokerId(1), bytes).expect("it can be read");
                    self.sent.push((to.0, frame));
                }
                Effect::Newcomer(news) => self.news = Some(news),
                Effect::Meta(_) => {}
                Effect::Dropped(..) | Effect::Failed(_) => panic!("{output:?}"),
            }
        }
    }

    fn input(&mut self, input: Event) {
        let mut out = Vec::new();
        self.peer.step(self.now, input, &mut out);
        self.outputs(out);
    }

    fn go_on_storing(&mut self) {
        for ticket in self.held.take().expect("its disk hangs") {
            self.input(Event::Stored(ticket, Ok(())));
        }
    }

    fn wait(&mut self, span: Duration) {
        let end = self.now.as_micros() + span.as_micros() as u64;
        while let Some(at) = self.peer.deadline().filter(|at| at.as_micros() <= end + 1) {
            let mut out = Vec::new();
            self.now = at;
            self.peer.step(at, Event::TimersDue, &mut out);
            self.outputs(out);
        }
        self.now = Time::from_micros(end);
    }

    /// What it answers at once.
    fn ask(&mut self, from: i32, request: &Request) -> Option<Response> {
        let frame = frame::request(7, None, request).expect("it fits");
        self.input(Event::Frame(BrokerId(from), frame));
        self.answered()
    }

    /// The first answer that was not looked at yet.
    fn answered(&mut self) -> Option<Response> {
        let is_answer = |(_, frame): &(i32, Frame)| matches!(frame, Frame::Response(..));
        match self.sent.remove(self.sent.iter().position(is_answer)?) {
            (_, Frame::Response(_, response)) => Some(response),
            _ => None,
        }
    }

    fn grants(&mut self, request: &Request) -> bool {
        matches!(self.ask(3, request), Some(Response::Vote(answer)) if answer.vote_granted)
    }

    /// What it tells one who came without a journal: the end of its log, and whether it has forgotten something.
    fn says(&mut self) -> (Option<LogId>, bool) {
        match self.ask(3, &Request::PreVote(promise::question(BrokerId(3)))) {
            Some(Response::Vote(answer)) => (answer.last_log_id, answer.vote_granted),
            other => panic!("{other:?}"),
        }
    }

    /// Whether it answers voter 2, who leads this term and sends its first entry.
    fn follows(&mut self, term: u64) -> bool {
        let voters = (1..=self.voters).map(Into::into).collect();
        let founding = Entry {
            log_id: LogId::new_term_index(0, 0),
            payload: EntryPayload::Membership(Membership::new_with_defaults(vec![voters], [])),
        };
        let request = Request::Append(AppendRequest {
            vote: Vote::new_committed(term, 2),
            prev_log_id: None,
            entries: vec![founding, blank(term, 1)],
            leader_commit: None,
        });
        self.ask(2, &request).is_some()
    }

    /// The same, for the entry behind `prev`.
    fn takes(&mut self, prev: Option<LogId>, term: u64) -> bool {
        let request = Request::Append(AppendRequest {
            vote: Vote::new_committed(term, 2),
            prev_log_id: prev,
            entries: vec![blank(term, prev.map_or(0, |prev| prev.index + 1))],
            leader_commit: None,
        });
        self.ask(2, &request).is_some()
    }

    /// Whom it has asked for votes, or whether they would give them.
    fn candidacies(&self) -> impl DoubleEndedIterator<Item = (i32, Correlation, &VoteRequest)> {
        self.sent.iter().filter_map(|(to, frame)| match frame {
            Frame::Request(correlation, Request::Vote(request) | Request::PreVote(request)) => {
                Some((*to, *correlation, request))
            }
            _ => None,
        })
    }

    /// A voter answers the last of those.
    fn answer(&mut self, from: i32, term: u64, last: Option<LogId>, granted: bool) {
        self.answer_for(from, from, term, last, granted);
    }

    /// The same, of those that another was sent.
    fn answer_for(&mut self, from: i32, other: i32, term: u64, last: Option<LogId>, granted: bool) {
        let asked = self.candidacies().rfind(|(to, ..)| *to == other);
        let (_, correlation, _) = asked.expect("it was asked");
        let answer = Response::Vote(VoteResponse::new(
            Vote::new(term, from.into()),
            last,
            granted,
        ));
        let frame = frame::response(correlation, &answer).expect("it fits");
        self.input(Event::Frame(BrokerId(from), frame));
    }

    /// The term of its vote, and whom that is for.
    fn vote(&self) -> (u64, crate::types::NodeId) {
        let vote = self.saved.vote.expect("it has voted");
        (vote.leader_id().term, vote.leader_id().voted_for)
    }
}

fn candidacy(term: u64, last: Option<LogId>) -> VoteRequest {
    VoteRequest::new(Vote::new(term, 3), last)
}

fn snapshot_of(term: u64) -> Request {
    let snapshot = snapshot_at(LogId::new_term_index(term, 9));
    Request::Snapshot(Vote::new_committed(term, 2), snapshot)
}

#[test]
fn who_came_without_a_journal_promises_nothing() {
    let mut voter = Voter::start(3, Saved::default());
    let before = voter.saved.clone();
    for asks in [Request::PreVote, Request::Vote] {
        assert!(!voter.grants(&asks(candidacy(9, id(8, 9)))));
    }
    assert!(!voter.follows(9));
    assert!(voter.ask(2, &snapshot_of(9)).is_none());
    voter.wait(50 * HEARTBEAT);
    assert_eq!(voter.saved, before);
    let mut sent = voter.candidacies();
    assert!(sent.all(|(.., request)| promise::is_question(request)));
}

#[test]
fn who_came_without_a_journal_is_bound_by_the_most_that_the_others_say_also_after_a_restart() {
    let mut voter = Voter::start(3, Saved::default());
    voter.answer(2, 5, id(3, 20), false);
    voter.answer(3, 4, id(4, 9), false);
    voter.wait(HEARTBEAT);
    let mut voter = Voter::start(3, voter.saved);
    for asks in [Request::PreVote, Request::Vote] {
        assert!(
            !voter.grants(&asks(candidacy(5, id(4, 9)))),
            "it may have voted"
        );
        assert!(
            !voter.grants(&asks(candidacy(6, id(4, 8)))),
            "it may have had more"
        );
    }
    assert!(!voter.follows(4), "that leader is deposed");
    assert!(voter.ask(2, &snapshot_of(4)).is_none());
    voter.wait(50 * HEARTBEAT);
    assert_eq!(voter.candidacies().count(), 0, "its own log is too short");
    assert!(voter.grants(&Request::Vote(candidacy(6, id(4, 9)))));
    assert!(Voter::told(3, 5, id(4, 9)).follows(5));
}

#[test]
fn a_cluster_is_new_only_if_all_say_that_they_never_had_anything() {
    let (nothing, founded) = (Some((None, false)), Some((id(0, 0), false)));
    let (more, damaged) = (Some((id(1, 1), false)), Some((None, true)));
    for (others, is_new) in [
        ([nothing, nothing], true),
        ([nothing, founded], true),
        ([nothing, None], false),
        ([nothing, more], false),
        ([nothing, damaged], false),
    ] {
        for saved in [Saved::default(), Saved::default().second()] {
            let knows = is_new && !saved.is_second;
            let mut voter = Voter::start(3, saved);
            for (other, said) in (2..).zip(others) {
                if let Some((last, had)) = said {
                    voter.answer(other, 1, last, had);
                }
            }
            voter.wait(HEARTBEAT);
            assert_eq!(voter.news.is_some(), knows, "{others:?}");
        }
    }
}

#[test]
fn who_waits_for_answers_says_whose_and_who_has_most() {
    let mut voter = Voter::start(5, Saved::default());
    voter.answer(2, 5, id(3, 20), false);
    voter.answer(3, 5, id(4, 9), false);
    voter.answer(4, 5, None, false);
    voter.answer_for(2, 5, 5, id(3, 20), false);
    voter.wait(50 * HEARTBEAT);
    assert_eq!(voter.news, None, "the others may only be slow to start");
    voter.wait(50 * HEARTBEAT);
    let (silent, most) = (vec![BrokerId(5)], Some((BrokerId(3), 9)));
    assert_eq!(voter.news, Some(Newcomer::Waits { silent, most }));
}

#[test]
fn who_is_not_filled_again_says_only_that_the_cluster_is_not_new() {
    let mut voter = Voter::told(3, 5, id(5, 1));
    assert_eq!(voter.says(), (None, true));
    assert!(voter.follows(5));
    assert_eq!(voter.says(), (id(5, 1), false));
}

#[test]
fn a_successor_is_supported_if_the_leader_is_missed_and_its_log_is_no_shorter() {
    let succeeds = |last| {
        Request::PreVote(VoteRequest {
            leadership_transfer_from: Some(Vote::new_committed(5, 2)),
            ..candidacy(6, last)
        })
    };
    let mut voter = Voter::following(3);
    voter.wait(HEARTBEAT);
    assert!(
        !voter.grants(&succeeds(id(5, 1))),
        "a heartbeat is not late yet"
    );
    // The time of a question counts, though no timer has fired since.
    voter.now = Time::from_micros(voter.now.as_micros() + 51_000);
    assert!(voter.grants(&succeeds(id(5, 1))));
    assert!(!voter.grants(&succeeds(id(4, 9))));
    let impatient = Request::PreVote(candidacy(6, id(5, 1)));
    assert!(
        !voter.grants(&impatient),
        "nothing says that the leader has died"
    );
    assert_eq!(voter.vote(), (5, 2));
}

#[test]
fn a_successor_stands_once_a_majority_misses_the_leader() {
    let mut voter = Voter::following(5);
    voter.input(Event::Refused(BrokerId(2)));
    // It was on its way when the leader died, and who else speaks does not speak for that one.
    assert!(voter.follows(5));
    voter.wait(HEARTBEAT);
    voter.grants(&Request::PreVote(candidacy(6, None)));
    voter.wait(HEARTBEAT);
    let asked = voter
        .candidacies()
        .map(|(to, _, request)| (to, request.vote));
    let next = Vote::new(6, 1);
    assert_eq!(Vec::from_iter(asked), [(3, next), (4, next), (5, next)]);
    voter.answer(3, 5, id(5, 1), true);
    voter.answer(4, 5, id(5, 1), false);
    assert_eq!(voter.vote(), (5, 2));
    voter.answer(5, 5, id(5, 1), true);
    assert_eq!(voter.vote(), (6, 1));
}

#[test]
fn who_has_no_journal_says_so_and_whether_it_had_one() {
    for saved in [Saved::default(), Saved::default().second()] {
        let had_one = saved.is_second;
        let mut voter = Voter::start(3, saved);
        assert_eq!(voter.says(), (None, had_one));
        assert!(!voter.grants(&Request::PreVote(candidacy(9, id(8, 9)))));
    }
}

#[test]
fn who_is_not_filled_again_does_not_stand_though_it_is_asked_to() {
    let mut voter = Voter::told(3, 5, id(5, 9));
    assert!(voter.follows(5));
    voter.sent.clear();
    voter.ask(2, &Request::Stand(Vote::new_committed(5, 2), id(5, 1)));
    voter.wait(HEARTBEAT);
    assert_eq!(voter.candidacies().count(), 0);
}

#[test]
fn a_question_is_asked_again_soon_if_its_connection_is_gone() {
    for gone in [Event::Lost, Event::Refused] {
        let mut voter = Voter::start(3, Saved::default());
        voter.sent.clear();
        voter.input(gone(BrokerId(2)));
        voter.wait(2 * HEARTBEAT);
        assert_eq!(Vec::from_iter(voter.candidacies().map(|(to, ..)| to)), [2]);
    }
}

#[test]
fn successors_take_turns_in_the_order_of_their_ids() {
    let voters = (1..=4).map(BrokerId).collect();
    let turn = |me| {
        let mut succession = Succession::new(BrokerId(me), HEARTBEAT);
        succession.suspect(&voters, BrokerId(2), Time::from_micros(0).into());
        succession
            .deadline()
            .map(|at| Time::from(at).as_micros() / 1000)
    };
    assert_eq!([1, 3, 4].map(turn), [300, 500, 700].map(Some));
}

#[test]
fn a_snapshot_is_acknowledged_once_it_is_stored() {
    let mut voter = Voter::following(3);
    voter.held = Some(Vec::new());
    assert!(voter.ask(2, &snapshot_of(5)).is_none());
    voter.go_on_storing();
    assert!(matches!(voter.answered(), Some(Response::Snapshot(_))));
    assert_eq!(voter.saved.last(), id(5, 9));
}

#[test]
fn who_is_not_among_the_voters_is_told_so() {
    let config = RaftConfig::new(BrokerId(3), [BrokerId(1), BrokerId(2)].into(), 1);
    assert!(
        config
            .check()
            .is_err_and(|why| why.contains("not one of the voters"))
    );
}

#[test]
fn a_leader_that_is_heard_of_again_is_no_longer_suspected() {
    let mut voter = Voter::following(3);
    voter.input(Event::Refused(BrokerId(2)));
    voter.wait(HEARTBEAT);
    assert!(voter.follows(5));
    voter.wait(2 * HEARTBEAT);
    assert_eq!(voter.candidacies().count(), 0);
}

#[test]
fn who_never_lacked_a_journal_is_bound_by_that_alone() {
    let mut saved = Voter::following(3).saved;
    saved.promise = Promise::Any;
    let mut voter = Voter::start(3, saved);
    assert_eq!(voter.says(), (id(5, 1), false));
    voter.wait(15 * HEARTBEAT);
    assert!(voter.grants(&Request::Vote(candidacy(6, id(5, 1)))));
    assert!(voter.takes(id(5, 1), 7));
}

#[test]
fn who_crashed_amid_its_first_stores_starts_again() {
    let first = Voter::start(3, Saved::default()).saved;
    let (mut no_vote, mut no_log) = (first.clone(), first);
    no_vote.vote = None;
    no_log.log.clear();
    for saved in [no_vote, no_log] {
        assert_eq!(Voter::start(3, saved).says(), (None, false));
    }
}

#[test]
fn who_can_store_nothing_asks_for_no_votes() {
    let mut voter = Voter::following(3);
    voter.held = Some(Vec::new());
    assert!(!voter.takes(id(5, 1), 5), "it is not stored");
    voter.wait(50 * HEARTBEAT);
    assert_eq!(voter.candidacies().count(), 0);
}

#[test]
fn who_asks_while_a_vote_is_being_stored_is_answered_after_that() {
    let mut voter = Voter::start(3, Voter::told(3, 0, None).saved);
    voter.held = Some(Vec::new());
    assert!(!voter.grants(&Request::Vote(candidacy(4, id(0, 0)))));
    assert!(!voter.follows(5));
    voter.go_on_storing();
    assert_eq!(std::iter::from_fn(|| voter.answered()).count(), 2);
}

#[test]
fn who_is_alone_wakes_seldom() {
    let mut voter = Voter::start(1, Saved::default());
    let mut wakes = 0;
    while let Some(at) = voter
        .peer
        .deadline()
        .filter(|at| at.as_micros() < 60_000_000)
    {
        voter.peer.step(at, Event::TimersDue, &mut Vec::new());
        wakes += 1;
    }
    assert!(wakes < 60, "{wakes} times in a minute");
}

/// Returns a journal with one entry, which names these voters.
fn journal_with_voters(voters: &[(i128, Member)]) -> Saved {
    let members = BTreeMap::from_iter(voters.iter().cloned());
    let membership = Membership::new(vec![members.keys().copied().collect()], members);
    let mut saved = Saved::default();
    saved.apply(Record::Entry(Entry {
        payload: EntryPayload::Membership(membership.expect("every voter is a member")),
        ..blank(0, 0)
    }));
    saved
}

#[test]
fn a_restarted_leader_starts_no_election_without_a_pre_vote() {
    let mut saved = journal_with_voters(&[1, 2, 3].map(|id| (id, Member::default())));
    saved.apply(Record::Vote(Vote::new_committed(5, 1)));
    let mut voter = Voter::start(3, saved);
    voter.wait(HEARTBEAT * 50);
    assert!(!voter.sent.is_empty());
    for (_, frame) in &voter.sent {
        assert!(
            matches!(frame, Frame::Request(_, Request::PreVote(_))),
            "{frame:?}"
        );
    }
}

#[test]
fn a_sole_voter_that_is_recorded_with_another_directory_does_not_elect_itself() {
    for is_pinned in [false, true] {
        let member = Member {
            directory: Uuid([7; 16]),
            is_pinned,
            ..Member::default()
        };
        let mut voter = Voter::start(1, journal_with_voters(&[(1, member)]));
        voter.wait(HEARTBEAT * 50);
        assert_eq!(voter.peer.leads().is_none(), is_pinned);
    }
}
