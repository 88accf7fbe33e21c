//! [`Node::handle`] and its side calls, over [`Node::step`].

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use super::api::{APIS, Reply, Request};
use super::metadata::{Command, LATEST_METADATA_VERSION};
use super::{Answer, TooNew, convert_variants};
use crate::config::{Boot, Config};
use crate::effect::{Append, Cut, Effect, SegmentOp};
use crate::event::{Event, LogEvent, Lost, MetaEvent as LiveMetaEvent, Outcome};
use crate::ids::{CallId, ConnId, Gen, LogId, MetaIndex, Offset, Peer, ProposalId, ReadId, ReqId};
use crate::image::Image;
use crate::node::Node;
use crate::note::{MAX_PENDING, Note, Notice};
use crate::quorum::{QuorumMember, QuorumRole, VoterChangeError};
use crate::read_plan::ReadPlan;
use crate::records::Demands;
use crate::remote::{RemoteId, RemoteOp, RemoteResult};
use crate::time::{Now, Time, TimerId, Wall};
use crate::wire::{Str, Uuid};

/// One input of [`crate::Node::handle`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Input {
    /// A client's request, decoded and with its batches checked.
    Request(ReqId, Request),
    /// Another broker has answered a call.
    Answered(Peer, CallId, Answer),
    /// The answer to a read: whole batches, or nothing if the plan's range was empty.
    Read(ReadId, Bytes),
    /// Something went away without a last word.
    Lost(Lost),
    /// News of a log.
    Log(LogId, LogEvent),
    /// News of the metadata log.
    Meta(MetaEvent),
    /// Stop in an orderly way: take checkpoints, then report [`crate::Node::is_stopped`].
    Stop,
    /// The completion of an [`Output::Remote`].
    Remote(RemoteId, RemoteResult),
    /// The completion of an [`Output::Scan`].
    Scanned(ReadId, crate::scan::Scanned),
}

/// News of the metadata log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum MetaEvent {
    /// A committed command, in order, without gaps.
    Committed(MetaIndex, Arc<Command>),
    /// The whole image: at boot, or when the commands in between are gone.
    Restored(Arc<Image>),
    /// What became of a proposal. It may be lost, and the command committed all the same.
    Proposed(ProposalId, Outcome),
    /// This broker's part in the metadata quorum.
    Role(QuorumRole),
    /// The committed membership, in order of node id: at boot and after each change.
    Members(Arc<[QuorumMember]>),
    /// The result of an [`Output::ChangeVoters`].
    VotersChanged(ProposalId, Result<(), VoterChangeError>),
}

/// Outputs in the order in which they were decided. The driver owns it, and may handle many inputs before
/// it drains it once: group commit falls out of that.
pub type Outbox = Vec<Output>;

/// One output of [`crate::Node::handle`].
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Output {
    /// Answers a request. The connection sends replies in the order of their requests, so a reply may have
    /// to wait for an earlier one. Answered by nothing; a crash may lose it.
    Reply(ReqId, Reply),
    /// Calls an API of another broker, which sees `Input::Request`, as from any connection. Order is kept for each peer and
    /// API. Answered by `Answered`, or by `Lost`: by one of them, once. A crash may lose it, and nothing reorders it.
    Call(Peer, CallId, Request),
    /// Appends a batch. Order is kept for each log, together with `Truncate` and `Segment`. Answered by
    /// `Written` and later `Flushed`, both cumulative, by `Unwritten`, or by `Failed`. A crash may keep any prefix of
    /// what was not flushed, the last batch of it torn.
    Append(Append),
    /// Truncates the log and reopens it: what is left is recovered, as at a start. Kept in order with
    /// appends; waits for reads that are open above that offset. Answered by `Opened` or `Failed`; completions of the
    /// old generation may still come. A crash may leave it undone, never half done.
    Truncate {
        /// The log.
        log: LogId,
        /// The generation that begins.
        generation: Gen,
        /// What goes.
        to: Cut,
    },
    /// Creates, rolls, checkpoints or removes files. Kept in order with appends. `Open` and `Refill` are answered by
    /// `Opened` or `Failed`, and wait while disk space or file descriptors are exhausted;
    /// `Compact` by `Compacted`; `Index` by `Indexed`; the others by nothing. A crash may leave it undone, never half done.
    Segment(LogId, SegmentOp),
    /// Reads back log bytes. No order is kept. Answered by `Input::Read` with whole batches, or by `Failed`. The core looks inside
    /// them: those that are compressed are unpacked first, if they can be, and the last may be missing then. Of a segment whose file has
    /// gone meanwhile there is nothing.
    Read(ReadId, ReadPlan),
    /// A topic's requirements on the records in a batch, which the core does not decompress. From now on the driver checks them before it
    /// passes in a produce. Answered by nothing; a crash loses it.
    Demand {
        /// The topic.
        topic_id: Uuid,
        /// Its name.
        topic: Str,
        /// What holds from now on; `None` if it demands nothing any more.
        demands: Option<Demands>,
    },
    /// What was set for this broker, or for all, while they run (KIP-226): all of it, the broker's own before that of all. Of what is
    /// the driver's it holds from now on; the rest is as it was at the start. Answered by nothing; a crash loses it.
    Configure(BTreeMap<Str, Str>),
    /// Proposes a command to the metadata log. Answered by `Proposed`, perhaps, and by `Committed`, perhaps:
    /// a crash or a new controller may lose either answer.
    Propose(ProposalId, Command),
    /// Another broker should be the active controller, if this one is: it stops, or can store nothing. Answered by the role that
    /// it has then, if it works.
    Yield,
    /// Adds or removes a voter. Answered by `VotersChanged`; a crash loses the answer.
    ChangeVoters(ProposalId, crate::quorum::VoterChange),
    /// Closes a client's connection, once what was answered on it before is sent: nothing else tells a producer with
    /// `acks=0` that its request was rejected. Answered by `Lost`.
    Close(ConnId),
    /// Something to log or to count. Never changes behaviour.
    Note(Note),
    /// Uses the object store. Answered by `Input::Remote`, once; a crash loses the answer.
    Remote(RemoteId, RemoteOp),
    /// Empties the log, and starts it where the checkpoint does, with its producer state. Otherwise as `Truncate` with [`Cut::Anew`].
    Restart {
        /// The log.
        log: LogId,
        /// The generation that begins.
        generation: Gen,
        /// The checkpoint of an empty log: see [`Recovered::from_checkpoint`](crate::recovery::Recovered::from_checkpoint).
        checkpoint: Bytes,
    },
    /// Reads batches, or only their headers, for a share group. No order is kept. Answered by `Input::Scanned`, once; a crash loses the answer.
    Scan(ReadId, alloc::boxed::Box<crate::scan::Scan>),
}

/// The choices of a driver. The default suits a driver that calls only [`Node::handle`] and the timers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The driver calls [`Node::on_trim_ended`](crate::Node::on_trim_ended), so DeleteRecords can wait until the new log start offset
    /// is on stable storage. Otherwise a restart can undo an acknowledged deletion.
    pub reports_trims: bool,
    /// The driver creates [markers](crate::remote::RemoteOp::marker) in the object store. Otherwise the node checks neither its store
    /// nor its objects, and deletes objects without a delay.
    pub writes_markers: bool,
    /// Lowers the internal limits on concurrent reads and on batched work to this number, so that a small test reaches them.
    pub limit_cap: Option<core::num::NonZeroUsize>,
}

impl Node {
    /// A node that knows nothing yet: it waits for the metadata log.
    ///
    /// It supports the feature levels and the API versions of release 0.3.0, and no later ones.
    pub fn new(config: Config, boot: Boot) -> Self {
        Self::with_options(config, boot, Options::default())
    }

    /// As [`Node::new`], with the driver's options.
    pub fn with_options(config: Config, boot: Boot, options: Options) -> Self {
        let options = crate::options::Options {
            max_metadata_version: LATEST_METADATA_VERSION,
            apis: APIS,
            reports_trims: options.reports_trims,
            writes_markers: options.writes_markers,
            batches_group_changes: false,
            limit_cap: options.limit_cap,
        };
        Self::for_driver(config, boot, options)
    }

    /// Takes one input to its end: what follows from it goes into `out`.
    pub fn handle(&mut self, now: Now, input: Input, out: &mut Outbox) {
        self.adapt(now, input.into(), out);
    }

    /// Fires every timer that is due, up to a limit, so that a timer that re-arms itself cannot stop all else.
    pub fn expire(&mut self, now: Now, out: &mut Outbox) {
        self.adapt(now, Event::TimersDue, out);
    }

    /// Fires one armed timer.
    pub fn fire(&mut self, now: Now, id: TimerId, out: &mut Outbox) {
        self.adapt(now, Event::Timer(id), out);
    }

    /// Completes a [`SegmentOp::Trim`], if [`Options::reports_trims`] is set. `stored` is the
    /// [log start offset](crate::recovery::log_start) of its checkpoint, or `None` if that was not written. The core then retries at
    /// once, so the driver reports only the failure of a log's latest `Trim`, after a backoff.
    ///
    /// The driver reports nothing for a log that was closed meanwhile, and need not report a checkpoint that did not raise the
    /// [stored log start](crate::replica::Partition::stored_start).
    pub fn on_trim_ended(
        &mut self,
        now: Now,
        log: LogId,
        stored: Option<Offset>,
        out: &mut Outbox,
    ) {
        self.adapt(now, Event::TrimEnded(log, stored), out);
    }

    /// Returns true once another process has registered with this broker's id. The node ignores all inputs from then on, and the
    /// driver must exit.
    pub fn is_replaced(&self) -> bool {
        self.is_replaced
    }

    /// Tells the node that it has applied all that the quorum's leader had committed at some moment since the node's start. A standby
    /// controller uses the stored users and ACLs from then on. A broker waits for its registration instead.
    pub fn on_caught_up(&mut self) {
        // The event reads no clock, and has no effect.
        let now = Now {
            mono: Time::from_micros(0),
            wall: Wall(0),
        };
        self.adapt(now, Event::CaughtUp, &mut Outbox::new());
    }

    /// Returns the notices since the last call. A driver need not call it.
    pub fn take_notices(&mut self) -> Vec<Notice> {
        core::mem::take(&mut self.notices)
    }

    fn adapt(&mut self, now: Now, event: Event, out: &mut Outbox) {
        let mut effects = Vec::new();
        self.step(now, event, &mut effects);
        for effect in effects {
            match effect {
                Effect::Notice(notice) => {
                    if self.notices.len() < MAX_PENDING && !self.notices.contains(&notice) {
                        self.notices.push(notice);
                    }
                }
                // The driver asks `is_replaced`.
                Effect::Exit => {}
                effect => {
                    let output = Output::try_from(effect);
                    debug_assert!(
                        output.is_ok(),
                        "a new effect must wait for a feature level above 3"
                    );
                    out.extend(output);
                }
            }
        }
    }
}

impl From<Input> for Event {
    fn from(input: Input) -> Self {
        convert_variants!(input, Input => Self [Read(id, bytes), Lost(lost), Log(log, event), Stop {}, Remote(id, result), Scanned(id, scanned)]
            Input::Request(id, request) => Self::Request(id, request.into()),
            Input::Answered(peer, id, answer) => Self::Answered(peer, id, answer.into()),
            Input::Meta(event) => Self::Meta(event.into()),
        )
    }
}

impl From<MetaEvent> for LiveMetaEvent {
    fn from(event: MetaEvent) -> Self {
        convert_variants!(event, MetaEvent => Self [Restored(image), Proposed(id, outcome), Role(role), Members(members), VotersChanged(id, result)]
            MetaEvent::Committed(index, command) => Self::Committed(index, Arc::new(Arc::unwrap_or_clone(command).into())),
        )
    }
}

impl TryFrom<LiveMetaEvent> for MetaEvent {
    type Error = TooNew;

    fn try_from(event: LiveMetaEvent) -> Result<Self, TooNew> {
        if matches!(&event, LiveMetaEvent::Restored(image) if image.metadata_version() > LATEST_METADATA_VERSION)
        {
            return Err(TooNew);
        }
        Ok(
            convert_variants!(event, LiveMetaEvent => Self [Restored(image), Proposed(id, outcome), Role(role), Members(members), VotersChanged(id, result)]
                LiveMetaEvent::Committed(index, command) => Self::Committed(index, Arc::new(Arc::unwrap_or_clone(command).try_into()?)),
                _ => return Err(TooNew),
            ),
        )
    }
}

/// As `convert_variants`, with the variants that outputs and effects have in common.
macro_rules! convert_outputs {
    ($value:expr, $from:ident => $to:ident, $($arms:tt)*) => {
        convert_variants!($value, $from => $to [
            Append(append), Truncate { log, generation, to }, Segment(log, op), Read(id, plan), Demand { topic_id, topic, demands }, Configure(set),
            Yield {}, ChangeVoters(id, change), Close(conn), Note(note), Remote(id, op), Restart { log, generation, checkpoint }, Scan(id, scan),
        ] $($arms)*)
    };
}

impl From<Output> for Effect {
    fn from(output: Output) -> Self {
        convert_outputs!(output, Output => Self,
            Output::Reply(id, reply) => Self::Reply(id, reply.into()),
            Output::Call(peer, id, request) => Self::Call(peer, id, request.into()),
            Output::Propose(id, command) => Self::Propose(id, command.into()),
        )
    }
}

impl TryFrom<Effect> for Output {
    type Error = TooNew;

    fn try_from(effect: Effect) -> Result<Self, TooNew> {
        Ok(convert_outputs!(effect, Effect => Self,
            Effect::Reply(id, reply) => Self::Reply(id, reply.try_into()?),
            Effect::Call(peer, id, request) => Self::Call(peer, id, request.try_into()?),
            Effect::Propose(id, command) => Self::Propose(id, command.try_into()?),
            // `RemoteOp::marker` tells the key from a directory's.
            Effect::CreateMarker(id, key) => Self::Remote(id, RemoteOp::List(key)),
            _ => return Err(TooNew),
        ))
    }
}
