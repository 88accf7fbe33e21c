//! One turn of a node: what its parts have at hand while an input is handled.
//!
//! A part changes its own state only. What else follows it says here, and [`crate::broker`] passes that on, in order, once the
//! part is done: nothing happens behind the back of whoever is at work.

mod calls;
mod clocks;
mod evidence;
mod fetch_sessions;
mod reader;
mod remote_reads;
mod restrictions;
mod skips;
mod waiting;

pub(crate) use calls::{Admission, Call, Calls, Marking, ShareCall};
pub(crate) use clocks::{Clocks, is_alone};
pub(crate) use evidence::{Evidence, SuspectNodes};
pub(crate) use fetch_sessions::{CachedPartition, Coverage, FetchSessions, SessionView};
pub(crate) use reader::{
    BatchInfo, Chunk, Operation, Owner, Planned, Pool, Read, Reader, SHARE_OFFSETS, Search,
};
pub(crate) use remote_reads::{FetchPosition, RemoteReads, Wanted};
pub(crate) use restrictions::Admitted;
pub use waiting::progress::Holder;
pub(crate) use waiting::progress::{
    Acquisition, Describing, FetchLimits, LagRow, Row, Searching, Waiting,
};
pub(crate) use waiting::{Mark, MarkKind, Park, Parked, Slot, Slots, Then, Until, Watch, Watched};

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::sync::Arc;
use core::time::Duration;

use crate::config::{Boot, Config};
use crate::effect::{Effect, Outbox};
use crate::error::ErrorCode;
use crate::finding::Finding;
use crate::ids::{BrokerId, CallId, ConnId, LogId, Offset, ProposalId, ReadId, ReqId};
use crate::image::Image;
use crate::limit_cap::LimitCap;
use crate::notice::Notice;
use crate::protocol::{FetchReply, Reply, Request, Response};
use crate::quorum::{QuorumMember, QuorumRole};
use crate::time::{Now, TimerId, Timers};
use crate::wire::Uuid;

/// What a part may read, and what it may do beyond its own state.
pub(crate) struct Turn<'a> {
    /// What the clocks say.
    pub(crate) now: Now,
    /// What the operator decided.
    pub(crate) config: &'a Config,
    pub(crate) limit_cap: LimitCap,
    /// What the node was born with.
    pub(crate) boot: &'a Boot,
    /// The metadata: one image for the whole turn.
    pub(crate) image: &'a Arc<Image>,
    /// Who is the active controller, as far as this broker knows.
    pub(crate) quorum: QuorumRole,
    /// The voters and observers.
    pub(crate) members: &'a [QuorumMember],
    pub(crate) evidence: &'a mut Evidence,
    pub(crate) clocks: &'a mut Clocks,
    /// How far the node is in its life.
    pub(crate) stage: &'a mut Stage,
    pub(crate) timers: &'a mut Timers,
    pub(crate) park: &'a mut Park,
    pub(crate) calls: &'a mut Calls,
    pub(crate) fetch_sessions: &'a mut FetchSessions,
    pub(crate) reader: &'a mut Reader,
    pub(crate) remote_reads: &'a mut RemoteReads,
    pub(crate) admitted: &'a mut Admitted,
    /// The image has every ACL and credential change from before the node's start.
    pub(crate) has_caught_up: bool,
    pub(crate) counters: &'a mut Counters,
    pub(crate) out: &'a mut Outbox,
    pub(crate) next: &'a mut VecDeque<Next>,
}

/// How far the node is in its life.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) enum Stage {
    /// Not registered with the controller.
    #[default]
    Joining,
    /// Registered; its logs may still be opening.
    Registered,
    /// Takes no more work.
    Stopping,
}

/// What follows from a part's work for others.
#[derive(Clone, Debug)]
pub(crate) enum Next {
    /// A request is to be handled: what it waited for is there, or this broker asks its own controller.
    Request(ReqId, Box<Request>),
    /// This broker's own controller has answered a call.
    Answered(CallId, Box<Response>),
    /// A read has got a slot, but the log no longer has its offset.
    NothingToRead(ReadId),
    /// Something about a replica has changed.
    Replica(LogId, Change),
    /// This broker's controller fences a broker that fell silent. If it was deposed itself, that is never committed:
    /// whatever is committed within this time says that it was not.
    Fences(Duration),
}

/// What has changed of a replica, for whoever waits for it or rests on it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Change {
    /// Its marks have moved.
    Moved(Moved),
    /// This broker begins to lead it.
    Leads,
    /// This broker answers as its leader (again).
    Serves,
    /// This broker does not answer for it any more, for this reason.
    Left(ErrorCode),
    /// It takes in nothing for a while.
    Suspended,
    /// Its log begins later, or that of a follower does.
    Trimmed,
    /// It is a follower, and its high watermark has advanced.
    Readable,
    /// Its log is open, or has failed.
    Settled,
    /// Its coordinator has decided something that is to be carried out once it is committed.
    Decided,
}

/// Which marks of a log have moved.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Moved {
    /// More of it is written.
    pub(crate) written: bool,
    /// More of it is committed.
    pub(crate) committed: bool,
    /// Of more of it is certain whether it counts.
    pub(crate) settled: bool,
    /// Where the end was of what counts as stored.
    pub(crate) stored_before: Offset,
}

/// Counters that only grow. Two nodes that differ in nothing else are the same.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counters {
    proposals: u64,
    reads: u64,
    ids: u64,
}

impl Turn<'_> {
    /// This broker.
    pub(crate) fn me(&self) -> BrokerId {
        self.config.broker
    }

    /// Returns true if `id` is the broker of this node. A controller-only node may have the id of a former broker.
    pub(crate) fn is_own_broker(&self, id: BrokerId) -> bool {
        self.config.is_broker && id == self.me()
    }

    pub(crate) fn member(&self, id: BrokerId) -> Option<&QuorumMember> {
        self.members.iter().find(|member| member.id == id)
    }

    /// Returns the epoch of this process's registration, or -1 if the metadata has none or that of another process.
    pub(crate) fn own_epoch(&self) -> i64 {
        let registered = self.image.brokers.get(&self.me());
        let own = registered.filter(|broker| broker.incarnation == Uuid(self.boot.incarnation));
        own.map_or(-1, |broker| broker.epoch)
    }

    /// True if this broker's controller decides.
    pub(crate) fn is_controller(&self) -> bool {
        matches!(self.quorum, QuorumRole::Active { .. })
    }

    /// True once this run of the broker is registered.
    pub(crate) fn is_registered(&self) -> bool {
        *self.stage != Stage::Joining
    }

    /// True once an orderly stop has begun.
    pub(crate) fn is_stopping(&self) -> bool {
        *self.stage == Stage::Stopping
    }

    /// True once an orderly stop waits only for what was appended to reach stable storage.
    pub(crate) fn has_handed_over(&self) -> bool {
        self.is_stopping() && !self.timers.is_armed(&TimerId::HandOver)
    }

    /// Arms `timer`, or moves it.
    pub(crate) fn arm(&mut self, timer: TimerId, span: Duration) {
        self.timers.arm(timer, self.now.mono.after(span));
    }

    /// Asks the driver for something.
    pub(crate) fn push(&mut self, output: Effect) {
        self.out.push(output);
    }

    /// Something to log or to count.
    pub(crate) fn notice(&mut self, note: Notice) {
        self.push(Effect::Notice(note));
    }

    pub(crate) fn report(&mut self, finding: Finding) {
        self.push(Effect::Report(finding.into()));
    }

    /// Like [`Self::notice`], of what the metadata says: what it says of the time before this run is no news.
    pub(crate) fn note_news(&mut self, note: Notice) {
        let is_news = self.is_registered() || self.is_controller() && !self.config.is_broker;
        if is_news {
            self.notice(note);
        }
    }

    /// Answers a request.
    pub(crate) fn reply(&mut self, id: ReqId, mut response: Response) {
        self.complete_response(id, &mut response);
        if id.conn == ConnId::OWN {
            self.next
                .push_back(Next::Answered(CallId(id.seq), response.into()));
        } else {
            self.push(Effect::Reply(id, Reply::Body(response)));
        }
    }

    /// Answers a fetch.
    pub(crate) fn reply_fetch(&mut self, id: ReqId, reply: FetchReply) {
        self.reply_to_consumer(id, reply, Coverage::default());
    }

    /// Answers a fetch that may be part of a consumer's session.
    pub(crate) fn reply_to_consumer(
        &mut self,
        id: ReqId,
        mut reply: FetchReply,
        coverage: Coverage,
    ) {
        self.complete_fetch(id, &mut reply);
        if reply.response.session_id != 0 {
            self.fetch_sessions.on_reply(id, &mut reply, coverage);
        }
        self.push(Effect::Reply(id, Reply::Fetch(reply)));
    }

    /// Has a request handled, as if it came now.
    pub(crate) fn request(&mut self, id: ReqId, request: Request) {
        self.next.push_back(Next::Request(id, request.into()));
    }

    /// Tells of a change of a replica.
    pub(crate) fn tell(&mut self, log: LogId, change: Change) {
        self.notify_consumers(log);
        self.next.push_back(Next::Replica(log, change));
    }

    /// A name for a command, unique over the life of the cluster.
    pub(crate) fn next_proposal(&mut self) -> ProposalId {
        self.counters.proposals += 1;
        let [a, b, c, d, e, f, g, h, ..] = self.boot.incarnation;
        ProposalId {
            broker: self.config.broker,
            boot: u64::from_be_bytes([a, b, c, d, e, f, g, h]),
            seq: self.counters.proposals,
        }
    }

    /// A name for a read.
    pub(crate) fn next_read(&mut self) -> ReadId {
        self.counters.reads += 1;
        ReadId(self.counters.reads)
    }

    /// A new id, for a topic or a member: this run's random number, counted on. Its first bit is clear, so that
    /// its text never begins with a dash, which Kafka's tools would take for an option.
    pub(crate) fn next_id(&mut self) -> Uuid {
        self.counters.ids += 1;
        let id =
            u128::from_be_bytes(self.boot.incarnation).wrapping_add(u128::from(self.counters.ids));
        Uuid((id & (u128::MAX >> 1)).to_be_bytes())
    }
}
