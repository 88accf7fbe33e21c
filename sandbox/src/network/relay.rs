//! Relays one connection, and applies the network faults to it.

use std::io;
use std::net::SocketAddr;
use std::sync::{Mutex, PoisonError};

use bytes::{Bytes, BytesMut};
use highwater_io_real::net::{self, Reader, Writer};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until};

use super::frames::{InFlight, split_frame};
use super::rules::{Link, Rules};

const READ_BYTES: usize = 16 << 10;

/// Messages that may wait in one direction. Beyond that the sender sees TCP backpressure.
const QUEUED: usize = 256;

/// Bytes and the time at which the proxy read them. `None` is the end of the stream, which is delayed like data.
type Message = (Instant, Option<Bytes>);

pub(super) struct Relay {
    link: Link,
    rules: watch::Sender<Rules>,
    in_flight: Mutex<InFlight>,
}

impl Relay {
    pub(super) fn new(link: Link, rules: watch::Sender<Rules>) -> Self {
        Self {
            link,
            rules,
            in_flight: Mutex::default(),
        }
    }

    /// Relays between an accepted connection and the node at `target`, until the node's side ends.
    pub(super) async fn run(self, reader: Reader, writer: Writer, target: SocketAddr) {
        let Ok((node_reader, node_writer)) = net::connect(&target.to_string()).await else {
            return;
        };
        let (requests_in, requests) = mpsc::channel(QUEUED);
        let (responses_in, responses) = mpsc::channel(QUEUED);
        let feed = async {
            let _ = tokio::join!(
                self.read_requests(reader, requests_in),
                self.deliver(requests, node_writer),
                self.read_responses(node_reader, responses_in),
            );
            std::future::pending().await
        };
        // A client that has closed its sending half still gets its responses. The node then closes the connection.
        tokio::select! {
            biased;
            () = feed => {}
            _ = self.deliver(responses, writer) => {}
        }
    }

    async fn read_requests(&self, mut reader: Reader, queue: mpsc::Sender<Message>) {
        let mut buffer = BytesMut::new();
        while read(&mut reader, &mut buffer).await {
            if self.link.from.is_none() {
                self.in_flight().scan(&buffer);
            }
            if !enqueue(&queue, Some(buffer.split().freeze())).await {
                return;
            }
        }
        enqueue(&queue, None).await;
    }

    async fn read_responses(&self, mut reader: Reader, queue: mpsc::Sender<Message>) {
        let mut buffer = BytesMut::new();
        'stream: while read(&mut reader, &mut buffer).await {
            while let Some(response) = split_frame(&mut buffer) {
                // Later responses cannot overtake a dropped one, so the connection ends with it.
                if self.drops(&response) || !enqueue(&queue, Some(response)).await {
                    break 'stream;
                }
            }
        }
        enqueue(&queue, None).await;
    }

    /// Returns true if `response` is to be dropped, and counts it.
    fn drops(&self, response: &Bytes) -> bool {
        let Some(request) = self.in_flight().complete(response) else {
            return false;
        };
        self.rules.send_if_modified(|rules| {
            let drops = rules.pending_drops.contains(&request.api)
                && request.succeeded(response).unwrap_or(false);
            if drops {
                rules.pending_drops.remove(&request.api);
                rules.dropped += 1;
            }
            drops
        })
    }

    /// Writes each message when it is due, and closes `writer` at the end of the stream.
    async fn deliver(
        &self,
        mut queue: mpsc::Receiver<Message>,
        mut writer: Writer,
    ) -> io::Result<()> {
        let mut rules = self.rules.subscribe();
        while let Some((read_at, bytes)) = queue.recv().await {
            // A cut link holds its bytes back and does not lose them, as TCP does by retransmitting.
            loop {
                let latency = rules.borrow_and_update().latency(self.link);
                let due = latency.map(|latency| read_at + latency);
                if due.is_some_and(|due| due <= Instant::now()) {
                    break;
                }
                tokio::select! {
                    biased;
                    _ = rules.changed() => {}
                    () = sleep_until(due.unwrap_or(read_at)), if due.is_some() => {}
                }
            }
            let Some(bytes) = bytes else { break };
            writer.write_all(&bytes, false).await?;
        }
        Ok(())
    }

    fn in_flight(&self) -> std::sync::MutexGuard<'_, InFlight> {
        self.in_flight
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// Appends more bytes to `buffer`. Returns false if the connection has ended.
async fn read(reader: &mut Reader, buffer: &mut BytesMut) -> bool {
    buffer.reserve(READ_BYTES);
    matches!(reader.read(buffer).await, Ok(1..))
}

/// Returns false if the receiving side of the connection is gone.
async fn enqueue(queue: &mpsc::Sender<Message>, bytes: Option<Bytes>) -> bool {
    queue.send((Instant::now(), bytes)).await.is_ok()
}
