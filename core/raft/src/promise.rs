//! What a voter may promise. One that comes without a journal may have voted, and acknowledged entries, on a disk that it
//! no longer has: it promises nothing before it knows to what it may be bound.
//!
//! So it asks the others. What it once helped to commit is on the disk of one of any so many of them, and whom it voted for
//! says a term. It is bound by the most that they say, as in the recovery of Viewstamped Replication (section 4.3 of
//! "Viewstamped Replication Revisited"). Voters that came without a journal themselves know nothing until they are filled again: if they are too many,
//! what was committed may be gone, and nobody is elected. Only if nobody at all has anything, or had, is the cluster
//! new: a voter whose journal was damaged says so, in an answer that nobody else gives.
//!
//! Counting responses needs a known set of voters, so this works only in a static quorum. Voters of a dynamic quorum respond as if they
//! had lost their logs, and the leader supplies the bound instead (`reconfigure.rs`).

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use highwater_core::BrokerId;
use openraft::async_runtime::AsyncRuntime as _;

use crate::network::Link;
use crate::output::{Effect, Newcomer, Outbox};
use crate::runtime::Runtime;
use crate::storage::{self, Journal};
use crate::types::{LogId, Vote, VoteRequest, node};

/// Rounds of questions after which people are told that nothing comes of them.
const ROUNDS: u32 = 100;

/// What a voter may promise.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Promise {
    /// Anything: it has all that it ever stored.
    #[default]
    Any,
    /// Nothing: what it once stored is gone, and unknown.
    Nothing,
    /// To follow leaders from this term on, and to vote in later ones for whoever has the log up to here: for itself, too.
    Beyond { term: u64, last: Option<LogId> },
}

impl Promise {
    pub(crate) fn votes(self, request: &VoteRequest) -> bool {
        match self {
            Self::Any => true,
            Self::Nothing => false,
            Self::Beyond { term, last } => {
                request.vote.leader_id().term > term && request.last_log_id >= last
            }
        }
    }

    /// Whether a voter whose log ends here has all that it may have helped to commit.
    pub(crate) fn is_kept_by(self, log: Option<LogId>) -> bool {
        match self {
            Self::Any => true,
            Self::Nothing => false,
            Self::Beyond { last, .. } => log >= last,
        }
    }

    pub(crate) fn follows(self, leader: &Vote) -> bool {
        match self {
            Self::Any => true,
            Self::Nothing => false,
            Self::Beyond { term, .. } => leader.leader_id().term >= term,
        }
    }
}

/// What the other voters have said.
struct Answers {
    others: usize,
    /// This voter had a journal, which was damaged.
    had_journal: bool,
    said: BTreeMap<BrokerId, Said>,
}

struct Said {
    term: u64,
    /// The end of its log: none if that voter came without a journal, too, and is not filled again.
    last: Option<LogId>,
    /// It had a journal, which was damaged, or has heard of a log that it lacks.
    had_journal: bool,
}

/// The candidacy with which a voter asks what others have: nobody supports it, but who forgot what it had.
pub(crate) fn question(me: BrokerId) -> VoteRequest {
    VoteRequest::new(Vote::new(0, node(me)), None)
}

pub(crate) fn is_question(request: &VoteRequest) -> bool {
    request.vote.leader_id().term == 0
}

impl Answers {
    /// Voters of which one has any entry that this one helped to commit.
    fn enough(&self) -> usize {
        let voters = self.others + 1;
        voters - voters / 2
    }

    fn promise(&self) -> Option<Promise> {
        let knows = self.said.values().filter(|said| said.last.is_some());
        // The first entry, which founds the cluster, is the same on all.
        let is_new = |said: &Said| !said.had_journal && said.last.is_none_or(|id| id.index == 0);
        let is_new =
            !self.had_journal && self.said.len() == self.others && self.said.values().all(is_new);
        (is_new || knows.count() >= self.enough()).then(|| Promise::Beyond {
            term: self.said.values().map(|said| said.term).max().unwrap_or(0),
            last: self.said.values().filter_map(|said| said.last).max(),
        })
    }

    /// What keeps this voter from promising anything.
    fn obstacle(&self, asked: &[BrokerId]) -> Newcomer {
        let most = self.said.iter().max_by_key(|(_, said)| said.last);
        Newcomer::Waits {
            silent: asked
                .iter()
                .copied()
                .filter(|id| !self.said.contains_key(id))
                .collect(),
            most: most.and_then(|(id, said)| Some((*id, said.last?.index))),
        }
    }
}

/// Asks the voters at the end of `links` until it is known what may be promised.
pub(crate) async fn find_out(links: Vec<Link>, journal: Journal, outbox: Outbox, pause: Duration) {
    let asked: Vec<BrokerId> = links.iter().map(|link| link.peer).collect();
    let answers = Rc::new(RefCell::new(Answers {
        others: links.len(),
        had_journal: journal.has_forgotten(),
        said: BTreeMap::new(),
    }));
    for link in links {
        // Whoever does not answer holds up nobody else.
        Runtime::spawn(ask(link, answers.clone(), journal.clone(), pause));
    }
    let mut rounds = 0;
    while journal.may() == Promise::Nothing {
        let promise = answers.borrow().promise();
        if let Some(promise) = promise {
            let Ok(stored) = journal.promise(promise) else {
                return;
            };
            if storage::until(stored).await.is_err() {
                return;
            }
            return outbox.push(Effect::Newcomer(Newcomer::Knows));
        }
        rounds += 1;
        if rounds % ROUNDS == 0 {
            let obstacle = answers.borrow().obstacle(&asked);
            outbox.push(Effect::Newcomer(obstacle));
        }
        Runtime::sleep(pause).await;
    }
}

async fn ask(link: Link, answers: Rc<RefCell<Answers>>, journal: Journal, pause: Duration) {
    while journal.may() == Promise::Nothing {
        if let Some(answer) = link.ask(pause * 10).await {
            let said = Said {
                term: answer.vote.leader_id().term,
                last: answer.last_log_id,
                had_journal: answer.vote_granted,
            };
            answers.borrow_mut().said.insert(link.peer, said);
        }
        Runtime::sleep(pause).await;
    }
}
