//! One connection to one leader: sends the batches of its streams when they are due, and records the responses.

use std::collections::BTreeSet;
use std::future::pending;
use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join;
use highwater_client::{Acks, Error, Pending, Pipeline, about};
use highwater_core::ErrorCode;
use highwater_core::wire::Records;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{MetadataRequest, ProduceRequest, ProduceResponse};
use highwater_io_real::{clock, task};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::run::{End, Run};
use super::schedule::Stream;
use crate::out::warn;

/// A smaller batch is copied into the request, because that is cheaper than the two `send` calls that would avoid the copy.
const MIN_EXTERNAL_BYTES: usize = 4096;

/// The code that the Java producer also reports for requests on a lost connection.
const NETWORK_EXCEPTION: i16 = 13;

pub(super) struct Lane {
    run: Arc<Run>,
    address: String,
    /// Streams from the router.
    inbox: UnboundedReceiver<Stream>,
    /// Streams for the router, whose leader must be looked up again.
    unrouted: UnboundedSender<Stream>,
    streams: BTreeSet<Stream>,
    /// Batches that were written, or partly written.
    sent: u64,
}

struct InFlight<'a> {
    response: Pending<ProduceRequest>,
    /// The streams as they were before the request, so with the slots of its batches.
    batches: Vec<Stream>,
    sent_at: Duration,
    _permit: SemaphorePermit<'a>,
}

impl Lane {
    /// Starts a lane's task, and returns its inbox. The task ends when the run stops or the connection fails. It then closes the inbox,
    /// returns its streams to `unrouted`, and drops that sender.
    pub(super) fn spawn(
        run: Arc<Run>,
        address: String,
        connect: impl Future<Output = Result<Pipeline, Error>> + Send + 'static,
        unrouted: UnboundedSender<Stream>,
    ) -> UnboundedSender<Stream> {
        let (sender, inbox) = unbounded_channel();
        let mut lane = Self {
            run,
            address,
            inbox,
            unrouted,
            streams: BTreeSet::new(),
            sent: 0,
        };
        task::spawn(async move {
            let pipeline = tokio::select! {
                biased;
                () = lane.run.stopped() => return,
                pipeline = connect => pipeline,
            };
            match async { lane.serve(pipeline?).await }.await {
                // The router retries an unreachable broker, which the progress lines show as a lower throughput.
                Ok(()) | Err(Error::Unreachable { .. }) => {}
                Err(Error::Unanswered { address, why }) => {
                    warn(&format!("lost a connection to {address}: {why}"));
                }
                Err(error) => lane.run.stop(End::Failed(error)),
            }
            lane.inbox.close();
            while let Some(stream) = lane.inbox.recv().await {
                lane.streams.insert(stream);
            }
            lane.release(|_| true);
        });
        sender
    }

    async fn serve(&mut self, mut pipeline: Pipeline) -> Result<(), Error> {
        let (run, address) = (Arc::clone(&self.run), self.address.clone());
        let window = Semaphore::new(run.options.in_flight as usize);
        let (in_flight, mut requests) = unbounded_channel::<InFlight>();
        let (reject, rejected) = unbounded_channel();
        let mut answered = 0;
        let receive = async {
            while let Some(request) = requests.recv().await {
                let response = request.response.answer(run.timeout).await;
                let response = response.map_err(|why| unanswered(&address, why))?;
                answered += request.batches.len() as u64;
                record(&run, &request.batches, request.sent_at, &response, &reject);
            }
            Ok(())
        };
        let send = self.send(&mut pipeline, &window, in_flight, rejected);
        let Err(error) = try_join(send, receive).await else {
            return Ok(());
        };
        let code = match &error {
            Error::Unanswered { why, .. } if why.kind() == ErrorKind::TimedOut => {
                ErrorCode::RequestTimedOut.code()
            }
            _ => NETWORK_EXCEPTION,
        };
        // With acks=0, batches were counted when they were written. At least one is lost, but the number is unknown.
        let lost = match run.options.acks {
            Acks::None => self.sent.min(1),
            _ => self.sent - answered,
        };
        run.stats().fail(code, lost);
        Err(error)
    }

    /// Sends requests until the run stops. `rejected` names partitions that had a retriable error.
    async fn send<'a>(
        &mut self,
        pipeline: &mut Pipeline,
        window: &'a Semaphore,
        in_flight: UnboundedSender<InFlight<'a>>,
        mut rejected: UnboundedReceiver<i32>,
    ) -> Result<(), Error> {
        let run = Arc::clone(&self.run);
        let mut stopped = std::pin::pin!(run.stopped());
        loop {
            let due = self.streams.first().map(|stream| run.due(stream));
            let ready = async {
                match due {
                    Some(due) => run.timer.sleep_until(due).await,
                    None => pending().await,
                }
                window.acquire().await.expect("it is never closed")
            };
            let permit = tokio::select! {
                biased;
                () = &mut stopped => break,
                Some(partition) = rejected.recv() => {
                    self.release(|stream| stream.partition == partition);
                    continue;
                }
                Some(stream) = self.inbox.recv() => {
                    self.adopt(stream);
                    continue;
                }
                permit = ready => permit,
            };
            let sent_at = clock::mono();
            let batches = self.take_due(sent_at);
            let request = request(&run, &batches);
            if run.options.acks == Acks::None {
                pipeline.post(&request, &[&run.batch]).await?;
                let is_measured = run.measured().is_some();
                run.stats().count(batches.len() as u64, is_measured);
                // No window limits this loop, and the other connections share its thread.
                task::yield_now().await;
            } else {
                // The receiver lives as long as this future.
                let _ = in_flight.send(InFlight {
                    response: pipeline.send(&request, &[&run.batch]).await?,
                    batches,
                    sent_at,
                    _permit: permit,
                });
            }
        }
        if run.options.acks == Acks::None {
            // A broker handles a connection's requests in order, so this response shows that no batch is still in a socket buffer.
            let request = MetadataRequest {
                topics: Some(Vec::new()),
                ..MetadataRequest::default()
            };
            let response = pipeline.send(&request, &[]).await?.answer(run.timeout);
            response
                .await
                .map_err(|why| unanswered(&self.address, why))?;
        }
        Ok(())
    }

    /// Returns the batches of the next request, and advances their streams.
    fn take_due(&mut self, now: Duration) -> Vec<Stream> {
        let run = &self.run;
        let batches: Vec<Stream> = (self.streams.iter().copied())
            .take_while(|stream| run.due(stream) <= now)
            .take(run.options.partitions_per_request as usize)
            .collect();
        for mut stream in batches.iter().copied() {
            self.streams.remove(&stream);
            stream.slot += run.period;
            if run.has_batches(&stream) {
                self.streams.insert(stream);
            }
        }
        self.sent += batches.len() as u64;
        if run.schedule.is_some() {
            let mut stats = run.stats();
            stats.unsent -= batches.len() as u64;
            if stats.unsent == 0 {
                run.stop(End::Complete);
            }
        }
        batches
    }

    fn adopt(&mut self, mut stream: Stream) {
        // Without a schedule, slots only give the order. A stream from a slower or faster leader would take every turn, or none.
        if let (None, Some(first)) = (self.run.schedule, self.streams.first()) {
            stream.slot = first.slot;
        }
        self.streams.insert(stream);
    }

    /// Returns the matching streams to the router.
    fn release(&mut self, matches: impl FnMut(&Stream) -> bool) {
        for stream in self.streams.extract_if(.., matches) {
            // The router is gone only when the command is about to exit.
            let _ = self.unrouted.send(stream);
        }
    }
}

fn unanswered(address: &str, why: io::Error) -> Error {
    match why.kind() {
        ErrorKind::InvalidData => Error::Protocol(why),
        _ => Error::Unanswered {
            address: address.to_owned(),
            why,
        },
    }
}

fn request(run: &Run, batches: &[Stream]) -> ProduceRequest {
    let records = match run.batch.len() {
        ..MIN_EXTERNAL_BYTES => Records::Inline(run.batch.clone()),
        len => Records::External {
            token: 0,
            len: len as u32,
        },
    };
    let partitions = batches.iter().map(|stream| PartitionProduceData {
        index: stream.partition,
        records: Some(records.clone()),
    });
    ProduceRequest {
        acks: run.options.acks as i16,
        timeout_ms: i32::try_from(run.timeout.as_millis()).unwrap_or(i32::MAX),
        topic_data: vec![TopicProduceData {
            name: run.options.topic.as_str().into(),
            partition_data: partitions.collect(),
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    }
}

/// Records the outcome of each batch of a request.
fn record(
    run: &Run,
    batches: &[Stream],
    sent_at: Duration,
    response: &ProduceResponse,
    reject: &UnboundedSender<i32>,
) {
    let (now, is_measured) = (clock::mono(), run.measured().is_some());
    let topics = response.responses.iter();
    let mut results: Vec<_> = topics.flat_map(|one| &one.partition_responses).collect();
    results.sort_unstable_by_key(|result| result.index);
    let mut stats = run.stats();
    stats.throttled += u64::from(response.throttle_time_ms > 0);
    for batch in batches {
        let (code, message) = match results.binary_search_by_key(&batch.partition, |one| one.index)
        {
            Ok(at) => (results[at].error_code, results[at].error_message.as_deref()),
            Err(_) => (-1, Some("the response omits the partition")),
        };
        if code == 0 {
            stats.count(1, is_measured);
            if is_measured {
                stats.time(run.schedule.map(|_| run.due(batch)), sent_at, now);
            }
            continue;
        }
        stats.fail(code, 1);
        // A leader that is replaced or restarted may not know the topic for a moment. The router notices if the topic is gone.
        if about(code).passes || code == ErrorCode::UnknownTopicOrPartition.code() {
            // The sender is gone once the run has stopped.
            let _ = reject.send(batch.partition);
        } else {
            let partition = format!("{}-{}", run.options.topic, batch.partition);
            run.stop(End::Failed(Error::refused(partition, code, message)));
        }
    }
}
