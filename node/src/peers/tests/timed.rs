//! How soon, and how often, other brokers are tried. Time is simulated.

use highwater_core::wire::generated::FetchRequest;

use super::*;
use crate::runtime::time::within;

const SECOND: Duration = Duration::from_secs(1);

/// Less than a long rest, and more than a short one and some ways over the network.
const AT_ONCE: Duration = Duration::from_millis(400);

/// Not a port that the system chooses: once that is free, who calls it may be given it, and meet itself.
async fn away() -> (net::Bound, String) {
    let address = "127.0.0.1:9093".to_owned();
    (net::bind(&address).await.expect("an address"), address)
}

/// Calls again whenever a call is lost, for five seconds: how often.
async fn insist(peers: &mut Peers, events: &mut mpsc::UnboundedReceiver<Event>) -> u64 {
    let (end, mut calls) = (clock::mono() + 5 * SECOND, 0);
    while clock::mono() < end {
        peers.call(OTHER, CallId(calls), heartbeat(0));
        assert_eq!(told(events).await, (calls, None));
        calls += 1;
    }
    calls
}

/// Does `work` while each connection is closed as soon as it is made.
async fn hanging_up<T>(listener: &mut net::Listener, work: impl Future<Output = T>) -> T {
    tokio::select! {
        biased;
        done = work => done,
        () = async { while listener.accept().await.is_ok() {} } => panic!("it listens"),
    }
}

async fn sign_of_life(peers: &Peers) {
    let (arrivals, _arrived) = Arrivals::new(peers.addresses.clone());
    arrivals.arrived(OTHER.broker, Bytes::new()).await;
}

#[test]
fn a_fetch_may_take_as_much_longer_as_it_asked_to_wait() {
    process::run(async {
        let (_listener, address) = listening().await;
        let (mut peers, mut events) = peers(&address);
        let fetch = Request {
            version: 12,
            client: Client::default(),
            body: Body::Fetch(FetchRequest {
                max_wait_ms: 5_000,
                ..FetchRequest::default()
            }),
        };
        let began = clock::mono();
        peers.call(OTHER, CallId(0), fetch);
        assert_eq!(told(&mut events).await, (0, None));
        assert_eq!((clock::mono() - began - CALL_LIMIT).as_secs(), 5);
    });
}

#[test]
fn a_call_on_a_connection_that_has_rested_is_lost_in_time_too() {
    process::run(async {
        let (mut listener, address) = listening().await;
        let (mut peers, mut events) = peers(&address);
        peers.call(OTHER, CallId(0), heartbeat(0));
        let mut puppet = Puppet::accept(&mut listener).await;
        puppet.answers(0, 1).await;
        assert_eq!(told(&mut events).await, (0, Some(1)));
        clock::sleep(2 * CALL_LIMIT).await;
        let began = clock::mono();
        peers.call(OTHER, CallId(1), heartbeat(0));
        assert_eq!(told(&mut events).await, (1, None));
        assert_eq!((clock::mono() - began).as_secs(), CALL_LIMIT.as_secs());
    });
}

/// A follower behind a slow link would never catch up.
#[test]
fn an_answer_is_waited_for_as_long_as_it_arrives_and_so_are_those_behind_it() {
    // The size decides how close to a deadline the first response ends.
    for piece_bytes in 4..12 {
        check_slow_responses(piece_bytes);
    }
}

fn check_slow_responses(piece_bytes: usize) {
    process::run(async {
        let (mut listener, address) = listening().await;
        let (mut peers, mut events) = peers(&address);
        for number in 0..2 {
            peers.call(OTHER, CallId(number), heartbeat(0));
        }
        let mut puppet = Puppet::accept(&mut listener).await;
        let both = [Puppet::answer(0, 7), Puppet::answer(1, 8)].concat();
        for piece in both[..both.len() - 1].chunks(piece_bytes) {
            clock::sleep(CALL_LIMIT / 3).await;
            let _ = puppet.writer.write_all(piece, false).await;
        }
        let stalled = clock::mono();
        assert_eq!(told(&mut events).await, (0, Some(7)));
        assert_eq!(told(&mut events).await, (1, None));
        assert_eq!((clock::mono() - stalled).as_secs(), CALL_LIMIT.as_secs());
    });
}

#[test]
fn who_refuses_or_hangs_up_is_called_seldom_until_it_answers() {
    process::run(async {
        let (bound, address) = away().await;
        let (mut peers, mut events) = peers(&address);
        sign_of_life(&peers).await;
        assert!(insist(&mut peers, &mut events).await < 15);
        let mut listener = bound.listen().expect("a listener");
        assert!(hanging_up(&mut listener, insist(&mut peers, &mut events)).await < 15);
        peers.call(OTHER, CallId(0), heartbeat(0));
        let mut puppet = Puppet::accept(&mut listener).await;
        puppet.answers(0, 1).await;
        assert_eq!(told(&mut events).await, (0, Some(1)));
        drop((puppet, listener));
        let began = clock::mono();
        for number in 1..4 {
            peers.call(OTHER, CallId(number), heartbeat(0));
            assert_eq!(told(&mut events).await, (number, None));
        }
        assert!(clock::mono() - began < AT_ONCE);
    });
}

#[test]
fn a_sign_of_life_ends_a_rest_and_a_call_that_is_overdue_by_then_is_lost_alone() {
    process::run(async {
        let (bound, address) = away().await;
        let (mut peers, mut events) = peers(&address);
        insist(&mut peers, &mut events).await;
        let began = clock::mono();
        for (number, limit) in [(0, AT_ONCE / 10), (1, CALL_LIMIT)] {
            peers.limit = limit;
            peers.call(OTHER, CallId(number), heartbeat(number as i64));
        }
        clock::sleep(AT_ONCE / 5).await;
        let mut listener = bound.listen().expect("a listener");
        sign_of_life(&peers).await;
        let mut puppet = Puppet::accept(&mut listener).await;
        let (correlation_id, number) = puppet.called().await;
        puppet.answers(correlation_id, number).await;
        assert_eq!(told(&mut events).await, (0, None));
        assert_eq!(told(&mut events).await, (1, Some(1)));
        assert!(clock::mono() - began < AT_ONCE);
    });
}

#[test]
fn all_calls_to_a_broker_that_is_away_are_lost_at_once() {
    process::run(async {
        let (_bound, address) = away().await;
        let (mut peers, mut events) = peers(&address);
        let (began, most) = (clock::mono(), QUEUED as u64);
        for number in 0..=most {
            peers.call(OTHER, CallId(number), heartbeat(0));
        }
        for number in [most].into_iter().chain(0..most) {
            assert_eq!(told(&mut events).await, (number, None));
        }
        assert!(clock::mono() - began < AT_ONCE);
    });
}

/// The way of frames to the other broker, and what the quorum hears.
fn lines(address: String) -> (FrameLines, mpsc::Receiver<FrameEvent>) {
    let addresses = Addresses::new(1, &[(2, address)].into());
    let (arrivals, told) = Arrivals::new(addresses.clone());
    (FrameLines::new(&addresses, &arrivals), told)
}

async fn news(told: &mut mpsc::Receiver<FrameEvent>, limit: Duration) -> Option<FrameEvent> {
    let next = within(limit, async { Ok(told.recv().await) });
    next.await.ok().flatten()
}

/// Nobody has to wait for the end of its session then.
#[test]
fn a_voter_that_dies_is_looked_for_at_once_and_once_though_nothing_is_sent() {
    process::run(async {
        let (bound, address) = away().await;
        let mut listener = bound.listen().expect("a listener");
        let (lines, mut told) = lines(address);
        lines.send(OTHER.broker, Bytes::new());
        let puppet = Puppet::accept(&mut listener).await;
        assert!(news(&mut told, 60 * SECOND).await.is_none());
        drop((puppet, listener));
        let lost = news(&mut told, AT_ONCE).await;
        assert!(matches!(lost, Some(FrameEvent::Lost(BrokerId(2)))));
        let refused = news(&mut told, AT_ONCE).await;
        assert!(matches!(refused, Some(FrameEvent::Refused(BrokerId(2)))));
        assert!(news(&mut told, 60 * SECOND).await.is_none());
    });
}

#[test]
fn a_voter_that_hangs_up_is_tried_seldom_until_a_connection_lasts() {
    process::run(async {
        let (mut listener, address) = listening().await;
        let (lines, mut told) = lines(address);
        let mut insist = async |long: Duration| {
            for _ in 0..long.as_millis() / 10 {
                lines.send(OTHER.broker, Bytes::new());
                clock::sleep(SECOND / 100).await;
            }
            std::iter::from_fn(|| told.try_recv().ok()).count()
        };
        assert!(hanging_up(&mut listener, insist(5 * SECOND)).await < 15);
        assert_eq!(insist(2 * SECOND).await, 0);
        assert!(hanging_up(&mut listener, insist(AT_ONCE)).await > 2);
    });
}

#[test]
fn a_frame_of_any_size_is_sent_and_who_takes_nothing_of_it_is_given_up() {
    process::run(async {
        let (_listener, address) = listening().await;
        let (lines, mut told) = lines(address);
        lines.send(OTHER.broker, vec![0; 33 << 20].into());
        assert!(news(&mut told, 9 * SECOND).await.is_none());
        let lost = news(&mut told, 2 * SECOND).await;
        assert!(matches!(lost, Some(FrameEvent::Lost(BrokerId(2)))));
    });
}
