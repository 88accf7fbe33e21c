//! What a voter is asked while its journal stands still. openraft keeps each question until it can answer, and a leader asks
//! again and again. So only news are let through: the voter still learns what is committed, and keeps no more than that takes.

use crate::frame::Request;
use crate::types::{LogId, Vote};

/// The most that leaders have told a voter since its journal stands still.
#[derive(Default)]
pub(crate) struct Told {
    vote: Option<Vote>,
    end: Option<LogId>,
    committed: Option<LogId>,
}

impl Told {
    /// Notes what a leader says to a voter whose log ends with `last`. True if it has said as much before, or will have to say it again.
    pub(crate) fn is_repeated(&mut self, request: &Request, last: Option<LogId>) -> bool {
        let (vote, end, committed) = match request {
            Request::Append(append) if append.prev_log_id > last => return true,
            Request::Append(append) => {
                let end = append.entries.last().map(|entry| entry.log_id);
                let end = end.or(append.prev_log_id);
                (append.vote, end, append.leader_commit.min(end))
            }
            Request::Snapshot(vote, snapshot) => {
                let end = snapshot.meta.last_log_id;
                (*vote, end, end)
            }
            Request::Vote(_) | Request::PreVote(_) | Request::Stand(..) => return false,
        };
        // Each of them is to be noted.
        !(raise(&mut self.vote, Some(vote))
            | raise(&mut self.end, end)
            | raise(&mut self.committed, committed))
    }
}

/// True if `to` is more than `most` was.
fn raise<T: PartialOrd>(most: &mut T, to: T) -> bool {
    let is_more = to > *most;
    if is_more {
        *most = to;
    }
    is_more
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::tests::{blank, id};
    use crate::types::AppendRequest;

    #[test]
    fn whatever_is_news_is_let_through_once() {
        let mut told = Told::default();
        // The log ends with entry 10 of term 5.
        for (term, prev, end, commit, is_news) in [
            (5, 10, 10, 9, true),
            (5, 10, 10, 9, false),
            (5, 10, 10, 12, true),
            (5, 11, 12, 12, false),
            (5, 10, 12, 10, true),
            (5, 10, 10, 12, false),
            (5, 10, 12, 12, true),
            (6, 10, 12, 12, true),
            (6, 10, 12, 12, false),
        ] {
            let append = Request::Append(AppendRequest {
                vote: Vote::new_committed(term, 2),
                prev_log_id: id(5, prev),
                entries: (prev + 1..=end).map(|index| blank(5, index)).collect(),
                leader_commit: id(5, commit),
            });
            let is_repeated = told.is_repeated(&append, id(5, 10));
            assert_eq!(is_repeated, !is_news, "{term} {prev} {end} {commit}");
        }
    }
}
