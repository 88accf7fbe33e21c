//! Sends a connection's responses in the order of its requests.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_channel::mpsc::UnboundedReceiver;
use highwater_core::ConnId;
use highwater_core::api::{Origin, Response};

use super::{Entrance, Pending};
use crate::network::Event;
use crate::network::connection::idle::Idle;
use crate::network::response::{self, Answer};
use crate::network::security::{Charge, Mute};
use crate::network::socket_writer::SocketWriter;
use crate::storage::ranges::Ranges;

pub(super) async fn write_replies(
    conn: ConnId,
    writer: &mut SocketWriter,
    mut pending: UnboundedReceiver<Box<Pending>>,
    mut answers: UnboundedReceiver<(u64, Box<Answer>)>,
    (idle, mute): (&Idle, &Mute),
    entrance: &Entrance,
) -> io::Result<()> {
    let Entrance {
        origin,
        ref limits,
        ref counts,
        ref policy,
        ..
    } = *entrance;
    let mut early: BTreeMap<u64, Box<Answer>> = BTreeMap::new();
    let mut ranges = Ranges::default();
    // The last fetch lost its records to a quota.
    let mut was_refused = false;
    loop {
        let next = tokio::select! {
            biased;
            next = pending.recv() => next.ok(),
            answer = answers.recv() => {
                let Ok((seq, answer)) = answer else {
                    // The shard has closed the connection, which owes no answer.
                    return Ok(());
                };
                early.insert(seq, answer);
                continue;
            }
        };
        let Some(mut request) = next else {
            break;
        };
        let mut answer = match request
            .answer
            .take()
            .map(Box::new)
            .or_else(|| early.remove(&request.seq))
        {
            Some(answer) => answer,
            None => loop {
                match answers.recv().await {
                    Ok((seq, answer)) if seq == request.seq => break answer,
                    Ok((seq, answer)) => {
                        early.insert(seq, answer);
                    }
                    // The shard has closed the connection.
                    Err(_) => return Ok(()),
                }
            },
        };
        // One fsync completes many produces, and their responses can share packets.
        early.extend(std::iter::from_fn(|| answers.try_recv().ok()));
        let next = early.get(&(request.seq + 1)).map(|next| &**next);
        writer.hold_back(matches!(
            (&*answer, next),
            (Answer::Body(_), Some(Answer::Body(_)))
        ));
        idle.answers();
        idle.hold_for(lock_ms(&answer));
        // The controller throttles mutations. Another node passes that throttle on, and is not muted itself.
        let of_controller = match &mut *answer {
            Answer::Body(response) if origin == Origin::Client => {
                response.throttle_time_ms().map_or(0, |ms| *ms)
            }
            _ => 0,
        };
        let mut throttle_time_ms = mute
            .extend(Duration::from_millis(of_controller.unsigned_abs().into()))
            .max(request.asked.throttle_time_ms);
        let fetch_quota = request.fetch_quota.take();
        let is_fetch = matches!(*answer, Answer::Fetch(..));
        let charge = |bytes| {
            let charge = fetch_quota.map_or_else(Charge::default, |fetch| {
                fetch.charge(policy, bytes, is_fetch, was_refused)
            });
            was_refused = charge.is_refused;
            if was_refused {
                let _ = entrance.events.send(Event::FetchThrottled(conn));
            }
            let earned = mute.extend(charge.throttle);
            throttle_time_ms = throttle_time_ms.max(earned);
            (earned, charge.is_refused)
        };
        // Boxed, so that an idle connection does not hold the memory.
        let sent = Box::pin(response::send(
            writer,
            request.asked,
            *answer,
            &limits.unsent,
            &mut ranges,
            charge,
        ))
        .await?;
        if throttle_time_ms > 0 {
            counts.throttles.fetch_add(1, Ordering::Relaxed);
        }
        if let Some(mut audit) = request.audit.take() {
            audit.on_response(&sent.errors);
        }
        counts.on_errors(request.asked.key, &sent.errors);
        if origin == Origin::Client {
            for (log, bytes) in sent.records {
                counts.on_fetched(log, bytes);
            }
        }
        let took = idle.answered().saturating_sub(request.arrived);
        counts
            .of(origin)
            .answered(request.asked.key, writer.take_sent(), took);
    }
    // The reader is gone, and ends the connection.
    std::future::pending().await
}

/// Returns how long the locks last that a response grants or may have renewed, or 0.
fn lock_ms(answer: &Answer) -> i32 {
    match answer {
        Answer::ShareFetch(reply, _) => reply.response.acquisition_lock_timeout_ms,
        Answer::Body(Response::ShareAcknowledge(response)) => response.acquisition_lock_timeout_ms,
        _ => 0,
    }
}
