//! Assigns each stream to a connection to its partition's leader, at the start and after errors.

use std::collections::BTreeMap;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::{Client, Error, Pipeline};
use highwater_io_real::clock;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use super::lane::Lane;
use super::run::{End, Run};
use super::schedule::Stream;
use super::stats::progress;

/// The pause between two metadata refreshes, like the Java client's `retry.backoff.ms`.
const BACKOFF: Duration = Duration::from_millis(100);

/// A broker's address, and the number of a connection to it.
pub(super) type LaneId = (String, u64);

pub(super) struct Router {
    pub(super) run: Arc<Run>,
    pub(super) client: Client,
    /// The address of each partition's last known leader.
    pub(super) leaders: BTreeMap<i32, String>,
}

impl Router {
    /// Sends `streams` until the run stops, and then waits for the requests in flight.
    pub(super) async fn drive(
        mut self,
        pipelines: Vec<(LaneId, Pipeline)>,
        mut streams: Vec<Stream>,
    ) {
        let run = Arc::clone(&self.run);
        let (sender, mut unrouted) = unbounded_channel();
        let mut lanes = BTreeMap::new();
        for (id, pipeline) in pipelines {
            let connect = ready(Ok(pipeline));
            let lane = Lane::spawn(Arc::clone(&run), id.0.clone(), connect, sender.clone());
            lanes.insert(id, lane);
        }
        let route = async {
            loop {
                for stream in streams.drain(..) {
                    self.assign(stream, &mut lanes, &sender);
                }
                let backoff_end = clock::mono() + BACKOFF;
                streams.extend(unrouted.recv().await);
                clock::sleep_until(backoff_end).await;
                self.refresh().await;
                streams.extend(std::iter::from_fn(|| unrouted.try_recv().ok()));
            }
        };
        tokio::select! {
            biased;
            () = run.stopped() => {}
            () = route => {}
        }
        // Each lane holds a sender until its last response has arrived.
        drop(sender);
        while unrouted.recv().await.is_some() {}
    }

    /// Passes a stream to its lane, and starts that lane if it is not running.
    fn assign(
        &self,
        stream: Stream,
        lanes: &mut BTreeMap<LaneId, UnboundedSender<Stream>>,
        unrouted: &UnboundedSender<Stream>,
    ) {
        let address = &self.leaders[&stream.partition];
        let id = (address.clone(), stream.connection);
        while lanes.get(&id).is_none_or(|lane| lane.send(stream).is_err()) {
            let (run, connect) = (Arc::clone(&self.run), self.client.pipeline(address));
            let lane = Lane::spawn(run, address.clone(), connect, unrouted.clone());
            lanes.insert(id.clone(), lane);
        }
    }

    async fn refresh(&mut self) {
        let topic = &self.run.options.topic;
        let leaders = match self.client.leader_addresses(topic).await {
            Ok(leaders) => leaders,
            // The cluster may come back before the run ends.
            Err(Error::Unreachable { .. } | Error::Unanswered { .. }) => return,
            Err(error) => return self.run.stop(End::Failed(error)),
        };
        // A partition without a leader keeps its last one. The next attempt there fails and causes another refresh.
        for (partition, address) in leaders {
            if let Some(leader) = self.leaders.get_mut(&partition)
                && *leader != address
            {
                progress(&format!(
                    "the leader of {topic}-{partition} is now {address}"
                ));
                self.run.stats().leader_changes += 1;
                *leader = address;
            }
        }
    }
}
