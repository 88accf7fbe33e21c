//! What others answer to this broker's calls, its own controller included, and what follows if they do not.

use alloc::collections::BTreeSet;

use super::Broker;
use crate::error::ErrorCode;
use crate::handlers::{on_admission, on_high_watermarks, on_internal_topics, on_log_starts};
use crate::ids::{BrokerId, CallId};
use crate::protocol::{Answer, Response};
use crate::turn::{Call, Parked, Then, Turn, Until};
use crate::wire::Str;

impl Broker {
    /// Another broker has answered a call, or this broker's own controller.
    pub(crate) fn on_answer(
        &mut self,
        turn: &mut Turn<'_>,
        from: BrokerId,
        id: CallId,
        answer: Answer,
    ) {
        let Some(call) = turn.calls.take(id) else {
            return;
        };
        let replicas = &mut self.replicas;
        match (call, answer) {
            (Call::Fetch, Answer::Fetch(fetched)) => {
                self.gone.on_answered(from);
                replicas.on_fetched(turn, from, id, fetched);
            }
            (Call::Markers(marking), Answer::Body(Response::WriteTxnMarkers(answer))) => {
                let transactions = &mut self.transactions;
                transactions.on_markers_response(turn, replicas.table_mut(), &marking, &answer);
            }
            (Call::Admission(asked), Answer::Body(Response::AddPartitionsToTxn(answer))) => {
                on_admission(turn, replicas.table_mut(), id, &asked, Some(&answer));
            }
            (call, Answer::Fetch(_)) => self.on_call_lost(turn, from, id, call),
            (Call::Share(group, call), Answer::Body(response)) => {
                self.shares
                    .on_response(turn, replicas.table(), &group, &call, Some(response))
            }
            (Call::ShareLag(request), Answer::Body(Response::ListOffsets(response))) => {
                on_high_watermarks(turn, request, Some(&response))
            }
            (Call::SubscriptionEnds(group, at), Answer::Body(Response::ListOffsets(response))) => {
                let image = turn.image;
                _ = self
                    .coordinators
                    .decide(turn, replicas.table_mut(), &group, |groups, fx| {
                        groups.on_subscription_ends(image, (&group, at), &response, fx)
                    });
            }
            (Call::LogStarts(group, offsets), Answer::Body(Response::ListOffsets(response))) => {
                on_log_starts(turn, &group, &offsets, &response)
            }
            (Call::Forward { shows }, Answer::Body(response)) => {
                on_forwarded(turn, id, shows, &response);
            }
            (Call::InSync(asked), Answer::Body(Response::AlterPartition(answer))) => {
                replicas.on_alter_partition(turn, &asked, Some(&answer));
            }
            (Call::RemoteLogs, Answer::Body(Response::AlterRemoteLogs(answer))) => {
                replicas.on_alter_remote_logs(turn, Some(answer.error_code));
            }
            (Call::Heartbeat, Answer::Body(Response::BrokerHeartbeat(answer))) => {
                self.session.on_heard(turn, replicas, &answer);
            }
            (Call::Create(names), Answer::Body(Response::CreateTopics(answer))) => {
                let exists = [ErrorCode::None, ErrorCode::TopicAlreadyExists].map(ErrorCode::code);
                let rows = answer.topics.iter();
                let failed = rows.filter(|row| !exists.contains(&row.error_code));
                let failed: BTreeSet<Str> = failed.map(|row| row.name.detach()).collect();
                turn.not_created(&(&names & &failed));
            }
            (Call::InternalTopics(group), Answer::Body(Response::CreateTopics(answer))) => {
                on_internal_topics(
                    turn,
                    replicas.table_mut(),
                    &mut self.coordinators,
                    &group,
                    &answer,
                );
            }
            (Call::ProducerIds, Answer::Body(Response::AllocateProducerIds(answer)))
                if answer.error_code != 0 =>
            {
                turn.missed(&Until::ProducerIds, ErrorCode::RequestTimedOut);
            }
            (Call::Register, Answer::Body(Response::BrokerRegistration(answer)))
                if !is_not_now(answer.error_code) =>
            {
                self.session.on_refused(turn, answer.error_code);
            }
            // A broker that is told that it is fenced, or not the one that registered, learns why from the metadata.
            _ => {}
        }
    }

    /// No answer will come.
    pub(super) fn on_call_lost(
        &mut self,
        turn: &mut Turn<'_>,
        broker: BrokerId,
        id: CallId,
        call: Call,
    ) {
        match call {
            Call::Fetch => {
                self.gone.on_broken(turn, broker);
                self.replicas.on_fetch_lost(turn, broker);
            }
            Call::Markers(marking) => {
                let replicas = &mut self.replicas;
                self.transactions
                    .on_markers_lost(turn, replicas.table_mut(), &marking);
            }
            Call::Admission(asked) => {
                on_admission(turn, self.replicas.table_mut(), id, &asked, None)
            }
            Call::InSync(asked) => self.replicas.on_alter_partition(turn, &asked, None),
            Call::RemoteLogs => self.replicas.on_alter_remote_logs(turn, None),
            Call::Share(group, call) => {
                self.shares
                    .on_response(turn, self.replicas.table(), &group, &call, None)
            }
            Call::ShareLag(request) => on_high_watermarks(turn, request, None),
            // The group starts by the time of its subscription, and the check is only a report.
            Call::SubscriptionEnds(..) | Call::LogStarts(..) => {}
            Call::Create(names) => turn.not_created(&names),
            // The group's next heartbeat asks again.
            Call::InternalTopics(_) => {}
            Call::ProducerIds => turn.missed(&Until::ProducerIds, ErrorCode::RequestTimedOut),
            Call::Forward { .. } => turn.missed(&Until::Call(id), ErrorCode::NotController),
            // The timer says when to try again.
            Call::Register | Call::Heartbeat | Call::GivenUp => {}
        }
    }
}

/// The controller answered a client's request. The client is told once this broker's metadata shows it, for it may
/// ask here next.
fn on_forwarded(turn: &mut Turn<'_>, id: CallId, shows: bool, response: &Response) {
    let mut created = BTreeSet::new();
    let mut removed = BTreeSet::new();
    match response {
        Response::CreateTopics(answer) => {
            let rows = answer.topics.iter().filter(|row| row.error_code == 0);
            created.extend(rows.map(|row| row.name.detach()));
        }
        Response::DeleteTopics(answer) => {
            let rows = answer.responses.iter().filter(|row| row.error_code == 0);
            removed.extend(rows.map(|row| row.topic_id));
        }
        _ => {}
    }
    let until = Until::Topics { created, removed };
    for (request, _) in turn.park.on_until(&Until::Call(id)) {
        let then = Then::Reply(response.clone());
        if !shows || until.is_in(turn.image) {
            turn.go_on(request, then);
        } else {
            let until = until.clone();
            turn.park.put(request, Parked::Until { until, then });
        }
    }
}

/// True if a registration succeeded, or is to be tried again soon: whom it reached is not the active controller, or
/// does not know yet who is alive.
fn is_not_now(code: i16) -> bool {
    let later = [
        ErrorCode::None,
        ErrorCode::NotController,
        ErrorCode::BrokerNotAvailable,
    ];
    later.iter().any(|not_now| not_now.code() == code)
}
