//! InitProducerId: a producer id for an idempotent producer, or the right to write under a transactional id (KIP-98). Ids come in blocks
//! from the metadata log, so that no two brokers give out the same.

use alloc::collections::BTreeSet;
use core::ops::Range;

use crate::coordinator::{Coordinators, NO_ID, Transactions};
use crate::error::ErrorCode;
use crate::handlers::transactions::{answer, in_version};
use crate::ids::BrokerId;
use crate::mutant;
use crate::protocol::{Asked, Body, Control, Response};
use crate::replica::ReplicaTable;
use crate::turn::{Call, Then, Turn, Until};
use crate::wire::Str;
use crate::wire::generated::{
    AllocateProducerIdsRequest, InitProducerIdRequest, InitProducerIdResponse,
};

/// The longest that a request waits for a block.
const BLOCK_WAIT_MS: i32 = 5_000;

/// The first version whose clients know `ProducerFenced`.
const KNOWS_FENCED: i16 = 4;

/// Producer ids that this broker may give out.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct ProducerIds(Range<i64>);

impl ProducerIds {
    /// Brokers were given blocks of ids. Before this run is registered it is told the history: an earlier run may have given
    /// them out. None is used that a log here knows: the metadata may have lost its end, or have been brought back from an old copy, and what a
    /// new producer writes would be taken for a repetition of what another wrote.
    pub(crate) fn on_blocks(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        blocks: &[(BrokerId, i64, i64)],
    ) {
        for &(broker, first, end) in blocks {
            let is_own = broker == turn.me();
            mutant!(SameProducerIds => is_own = true);
            if !is_own || !turn.is_registered() || awaits_logs(replicas) {
                continue;
            }
            let known = replicas.max_producer_id(first..end);
            mutant!(KnownIdsAgain => known = None);
            self.0 = known.map_or(first, |known| known + 1)..end;
            if self.0.is_empty() {
                // The call that brought this block may still wait for its answer.
                call_for_block(turn);
            } else {
                turn.reached(&Until::ProducerIds);
            }
        }
    }

    /// One that nobody had before; `None` if a block is needed first.
    pub(super) fn next(&mut self) -> Option<i64> {
        self.0.next()
    }

    /// Has a request handled again once there are more. If no block comes in time, the client tries again.
    pub(super) fn await_block(
        &self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        asked: &Asked,
        body: Body,
        refused: Response,
    ) {
        let then = Then::again(asked.again(body), Some(refused));
        turn.park_until(asked.id, Until::ProducerIds, BLOCK_WAIT_MS, then);
        if !awaits_logs(replicas) {
            ask_for_block(turn);
        }
    }
}

/// Returns true while a block cannot be checked against the logs, because the start has not opened them all.
fn awaits_logs(replicas: &ReplicaTable) -> bool {
    let is_starting = replicas.is_starting();
    mutant!(IdsBeforeLogsOpen => is_starting = false);
    is_starting
}

pub(crate) fn init_producer_id(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    transactions: &mut Coordinators<Transactions>,
    ids: &mut ProducerIds,
    asked: &Asked,
    request: &InitProducerIdRequest,
) {
    let again = |request: &InitProducerIdRequest| {
        Body::InitProducerId(InitProducerIdRequest {
            transactional_id: request.transactional_id.as_ref().map(Str::detach),
            ..request.clone()
        })
    };
    let without = given_to(asked.version, Err(NO_ID));
    let Some(id) = &request.transactional_id else {
        return match ids.next() {
            Some(id) => turn.reply(asked.id, given_to(asked.version, Ok((id, 0)))),
            None => ids.await_block(turn, replicas, asked, again(request), without),
        };
    };
    let timeout_ms = request.transaction_timeout_ms;
    if timeout_ms <= 0 || timeout_ms > turn.config.transaction_max_timeout_ms {
        let refused = given_to(asked.version, Err(ErrorCode::InvalidTransactionTimeout));
        return turn.reply(asked.id, refused);
    }
    let known = (request.producer_id, request.producer_epoch);
    if (known.0 < 0) != (known.1 < 0) {
        let refused = given_to(asked.version, Err(ErrorCode::InvalidRequest));
        return turn.reply(asked.id, refused);
    }
    let known = (known.0 >= 0).then_some(known);
    let min_producer = turn.image.min_recovered_producer_id();
    let (mut logs, mut given) = (BTreeSet::new(), Err(ErrorCode::None));
    let decided = transactions.decide(turn, replicas, id, |state, fx| {
        logs.insert(fx.log);
        given = state.init(id, min_producer, timeout_ms, known, || ids.next(), fx);
    });
    if given == Err(NO_ID) {
        return ids.await_block(turn, replicas, asked, again(request), without);
    }
    let given = decided.and(given);
    let waits = given == Err(ErrorCode::ConcurrentTransactions);
    let waits = waits.then(|| (id.detach(), again(request)));
    let response = given_to(asked.version, given);
    answer(turn, replicas, asked, logs, response, waits);
}

/// Asks for a block of producer ids, unless that is under way.
fn ask_for_block(turn: &mut Turn<'_>) {
    if !turn.calls.any(|call| *call == Call::ProducerIds) {
        call_for_block(turn);
    }
}

fn call_for_block(turn: &mut Turn<'_>) {
    let request = AllocateProducerIdsRequest {
        broker_id: turn.me().0,
        broker_epoch: turn.own_epoch(),
        ..AllocateProducerIdsRequest::default()
    };
    turn.ask_controller(Call::ProducerIds, 0, Control::AllocateProducerIds(request));
}

/// The answer: a producer's id and epoch, or why there are none.
fn given_to(version: i16, given: Result<(i64, i16), ErrorCode>) -> Response {
    let code = given.err().unwrap_or(ErrorCode::None);
    let (producer_id, producer_epoch) = given.unwrap_or((-1, -1));
    Response::InitProducerId(InitProducerIdResponse {
        error_code: in_version(code, version, KNOWS_FENCED).code(),
        producer_id,
        producer_epoch,
        ..InitProducerIdResponse::default()
    })
}
