//! Cuts and restores the links between machines, and knows how long their connections may stall afterwards.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_io_sim::clock;
use madsim::net::NetSim;
use madsim::task::NodeId;

use crate::library::timeline::{self, Span};

/// A connection retransmits over a cut link with a backoff that doubles up to this, in madsim as in TCP.
const MAX_BACKOFF: Duration = Duration::from_secs(10);

/// A real broker closes a connection to another one whose data is not acknowledged for this long (`TCP_USER_TIMEOUT`).
const USER_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Default)]
struct Links {
    /// The links that were cut for longer than [`USER_TIMEOUT`].
    long_cuts: BTreeSet<(NodeId, NodeId)>,
    cut_since: BTreeMap<(NodeId, NodeId), Duration>,
    retransmitted_by: Duration,
}

thread_local! {
    static LINKS: RefCell<Links> = RefCell::default();
}

/// Forgets the links of an earlier simulation on this thread.
pub(super) fn reset() {
    LINKS.take();
}

/// Cuts a link in one direction. The timeline shows the cut on the lane of `shown_on`.
pub(super) fn cut(shown_on: NodeId, from: NodeId, to: NodeId) {
    timeline::begin(shown_on, Span::Link(from, to), "partitioned");
    NetSim::current().clog_link(from, to);
    LINKS.with_borrow_mut(|links| {
        _ = links
            .cut_since
            .entry((from, to))
            .or_insert_with(clock::mono)
    });
}

pub(crate) fn restore_link(from: NodeId, to: NodeId) {
    timeline::end(&Span::Link(from, to));
    NetSim::current().unclog_link(from, to);
    LINKS.with_borrow_mut(|links| {
        if let Some(since) = links.cut_since.remove(&(from, to)) {
            let backoff = (clock::mono() - since).min(MAX_BACKOFF);
            if backoff > USER_TIMEOUT {
                links.long_cuts.insert((from, to));
            }
            links.retransmitted_by = links.retransmitted_by.max(clock::mono() + backoff);
        }
    });
}

#[cfg(feature = "workloads")]
pub(crate) fn is_cut(from: NodeId, to: NodeId) -> bool {
    LINKS.with_borrow(|links| links.cut_since.contains_key(&(from, to)))
}

/// Returns the time by which every connection has retransmitted what a restored link had dropped.
#[cfg(any(test, feature = "workloads"))]
pub(crate) fn retransmitted_by() -> Duration {
    LINKS.with_borrow(|links| links.retransmitted_by)
}

/// Resets the connections between these nodes that real brokers would have closed during a cut. A simulated connection instead stalls, and
/// then delivers its backlog for many seconds. Returns true if there was such a cut.
#[cfg(any(test, feature = "workloads"))]
pub(crate) fn reset_timed_out(nodes: &[(NodeId, std::net::IpAddr)]) -> bool {
    let mut has_reset = false;
    for (from, to) in LINKS.with_borrow_mut(|links| std::mem::take(&mut links.long_cuts)) {
        let ip = |id| nodes.iter().find(|node| node.0 == id).map(|node| node.1);
        if let Some((_, peer)) = ip(from).zip(ip(to)) {
            highwater_io_sim::fault::reset(from, peer);
            has_reset = true;
        }
    }
    has_reset
}

#[cfg(test)]
mod tests {
    use madsim::net::Endpoint;

    use super::*;
    use crate::library::cluster::machine::client_machine;

    #[test]
    fn only_a_long_cut_between_nodes_resets_their_connections() {
        madsim::runtime::Runtime::new().block_on(async {
            let nodes = [1, 2, 3].map(|n| {
                let ip = [10, 0, 0, n].into();
                (client_machine("peer", ip).id(), ip)
            });
            for (to, seconds, is_reset) in [(1, 1, false), (2, 9, false), (1, 9, true)] {
                cut(nodes[0].0, nodes[0].0, nodes[to].0);
                clock::sleep(Duration::from_secs(seconds)).await;
                restore_link(nodes[0].0, nodes[to].0);
                assert_eq!(reset_timed_out(&nodes[..2]), is_reset);
            }
            assert!(!reset_timed_out(&nodes));
        });
    }

    #[test]
    fn a_connection_stalls_after_a_long_cut_for_no_longer_than_the_backoff() {
        madsim::runtime::Runtime::new().block_on(async {
            let [from, to] = [1, 2].map(|n| client_machine("peer", [10, 0, 0, n].into()));
            let arrival = to.spawn(async {
                let endpoint = Endpoint::bind("10.0.0.2:1").await.unwrap();
                let (_sender, mut receiver, _) = endpoint.accept1().await.unwrap();
                receiver.recv().await.unwrap();
                clock::mono()
            });
            let link = (from.id(), to.id());
            let sending = from.spawn(async move {
                clock::sleep(Duration::from_secs(1)).await;
                let endpoint = Endpoint::bind("10.0.0.1:1").await.unwrap();
                let connection = endpoint.connect1(([10, 0, 0, 2], 1).into()).await.unwrap();
                cut(link.0, link.0, link.1);
                connection.0.send(Box::new(())).await.unwrap();
                clock::sleep(Duration::from_secs(18)).await;
                restore_link(link.0, link.1);
                (clock::mono(), connection)
            });
            let (restored, _connection) = sending.await.unwrap();
            let arrival = arrival.await.unwrap();
            assert!(arrival > restored + Duration::from_secs(5));
            assert!(arrival < retransmitted_by());
        });
    }
}
