//! What only other brokers know: how far partitions are committed that have no replica here. They are asked over the road of the
//! brokers, and only while somebody wants to see it.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::observe::ask_leader;
use highwater_core::records::Batch;
use highwater_core::wire::Uuid;
use highwater_core::{
    Answer, BrokerId, CallId, ErrorCode, Fetched, FetchedPartition, Offset, Peer,
};
use tokio::sync::mpsc;

use super::lag::{Lag, MAX_SKIPPED, age, has_records};
use crate::peers::{Addresses, Event, Peers};
use crate::runtime::Sender;

/// Partitions that one question names.
const PIECE: usize = 1000;

/// The age of a record comes with its whole batch, and one at a time: of so many partitions of a leader it is asked for.
const DATED: usize = 100;

/// A broker that takes longer is asked at the next look.
const PATIENCE: Duration = Duration::from_secs(2);

/// The other brokers, as operators need them.
#[derive(Debug)]
pub(crate) struct Others {
    peers: Peers,
    answers: mpsc::UnboundedReceiver<Event>,
    asked: u64,
}

/// A partition of a group, by its place in the list, and the first offset that the group has not read.
type Row = (usize, Uuid, i32, Offset);

impl Others {
    /// They answer with at most so many bytes.
    pub(crate) fn new(addresses: Addresses, max_answer_bytes: u32) -> Self {
        let (answers_in, answers) = Sender::channel();
        Self {
            peers: Peers::new(addresses, max_answer_bytes, PATIENCE, answers_in),
            answers,
            asked: 0,
        }
    }

    /// Fills in what nobody here knows. What cannot be learned now is left out.
    pub(super) async fn complete(&mut self, lags: &mut [Lag]) {
        let mut leaders: BTreeMap<BrokerId, Vec<Row>> = BTreeMap::new();
        for (at, lag) in lags.iter().enumerate() {
            if let Some((leader, topic)) = lag.at.elsewhere {
                let row = (at, topic, lag.at.number, lag.at.committed);
                leaders.entry(leader).or_default().push(row);
            }
        }
        for (leader, rows) in leaders {
            let mut undated = Vec::new();
            for piece in rows.chunks(PIECE) {
                let Some(told) = self.ask(leader, piece).await else {
                    break;
                };
                undated.extend(take(lags, piece, &told));
            }
            'partitions: for mut row in undated.into_iter().take(DATED) {
                for _ in 0..=MAX_SKIPPED {
                    let Some(told) = self.ask(leader, &[row]).await else {
                        break 'partitions;
                    };
                    match take(lags, &[row], &told).pop() {
                        Some(further) if further != row => row = further,
                        _ => break,
                    }
                }
            }
        }
    }

    /// What a leader says of these partitions, each in its place; `None` if it does not answer.
    async fn ask(&mut self, leader: BrokerId, rows: &[Row]) -> Option<Vec<FetchedPartition>> {
        self.asked += 1;
        let id = CallId(self.asked);
        let peer = Peer {
            broker: leader,
            shard: 0,
        };
        let partitions = rows
            .iter()
            .map(|&(_, topic, number, from)| (topic, number, from));
        self.peers.call(peer, id, ask_leader(partitions));
        loop {
            match self.answers.recv().await? {
                Event::Answered(_, answered, Answer::Fetch(told)) if answered == id => {
                    let Fetched { partitions, .. } = told;
                    return (partitions.len() == rows.len()).then_some(partitions);
                }
                Event::CallLost(_, lost) if lost == id => return None,
                // Of a question that a client did not wait for.
                _ => {}
            }
        }
    }
}

/// Notes what a leader told, and returns the partitions of which it is still to be asked how old the first unread record is.
fn take(lags: &mut [Lag], rows: &[Row], told: &[FetchedPartition]) -> Vec<Row> {
    let mut undated = Vec::new();
    for (&(at, topic, number, from), told) in rows.iter().zip(told) {
        // What a group has not read may be deleted: it goes on where the log begins.
        let deleted = told.error_code == ErrorCode::OffsetOutOfRange.code();
        if told.error_code != 0 && !deleted {
            continue;
        }
        let lag = &mut lags[at];
        lag.at.log_start = Some(told.log_start);
        let first = lag.at.committed.max(told.log_start);
        lag.records = Some((told.high_watermark - first).max(0));
        let header = told.batches.first().map(Batch::header);
        let from = match header {
            Some(header) if has_records(header) => {
                lag.seconds = age(header);
                continue;
            }
            Some(header) => header.end_offset(),
            None => from.max(told.log_start),
        };
        if from >= told.high_watermark {
            lag.seconds = Some(0.0);
        } else {
            undated.push((at, topic, number, from));
        }
    }
    undated
}
