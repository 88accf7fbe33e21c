//! A WriteTxnMarkers request arrives after its retry, while the next transaction of a producer that keeps its epoch is open.

use highwater_core::wire::generated::WriteTxnMarkersRequest;
use highwater_core::{Effect, Lost};

use super::markers::marked;
use super::*;

/// One cluster as two brokers see it. The leader's node stands for broker 2 by receiving the requests that were sent there.
struct Scene {
    coordinator: Alone,
    leader: Alone,
    producer: Producer,
    /// The request of the first commit, which the coordinator has abandoned.
    delayed: WriteTxnMarkersRequest,
}

fn create_topic(alone: &mut Alone) {
    alone.create_topic("t", 1, 2);
    alone.makeshift = true;
}

fn last_request(coordinator: &Alone) -> WriteTxnMarkersRequest {
    let mut effects = coordinator.diary.iter().flatten().rev();
    let request = effects.find_map(|effect| match effect {
        Effect::Call(_, _, request) => match &request.body {
            Body::WriteTxnMarkers(request) => Some(request.clone()),
            _ => None,
        },
        _ => None,
    });
    request.expect("the coordinator has sent markers")
}

impl Scene {
    fn new() -> Self {
        let mut leader = node();
        leader.register(OTHER);
        leader.ask(5, delete("t"));
        create_topic(&mut leader);
        let mut coordinator = leader.clone();
        coordinator.elect("t", OTHER.0);
        lead_alone(&mut leader);
        let producer = writer(&mut leader);

        assert_eq!(init(&mut coordinator), (0, producer));
        assert_eq!(add(&mut coordinator, producer), 0);
        coordinator.diary = Some(Vec::new());
        assert_eq!(end(&mut coordinator, producer, true), 0);
        let delayed = last_request(&coordinator);
        let (peer, call) = coordinator.take_call::<WriteTxnMarkersRequest>();
        coordinator.take(Event::Lost(Lost::Call(peer, call)));
        Self {
            coordinator,
            leader,
            producer,
            delayed,
        }
    }

    fn retry(&mut self) -> WriteTxnMarkersRequest {
        fire(&mut self.coordinator, |timer| {
            matches!(timer, TimerId::Markers { .. })
        });
        last_request(&self.coordinator)
    }

    fn deliver(&mut self, request: WriteTxnMarkersRequest) -> i16 {
        match (self.leader).ask_as_broker(2, Body::WriteTxnMarkers(request)) {
            Reply::Body(Response::WriteTxnMarkers(response)) => {
                response.markers[0].topics[0].partitions[0].error_code
            }
            other => panic!("a response of the same kind, not {other:?}"),
        }
    }

    /// Checks that the leader rejects the delayed request with `code`, and that the open transaction stays invisible.
    fn assert_rejected(&mut self, code: ErrorCode) {
        let visible = read(&mut self.leader);
        assert_eq!(self.deliver(self.delayed.clone()), code.code());
        assert_eq!(read(&mut self.leader), visible);
        let log = partition(&self.leader, "t").log().expect("it is open");
        assert!(log.transactions.is_open(self.producer.id));
    }

    fn open_next_transaction(&mut self) {
        let next = Producer {
            sequence: 1,
            ..self.producer
        };
        assert_eq!(produce(&mut self.leader, next, Some(ID)), 0);
    }
}

/// Makes broker 1 the leader of `t` in a new leader epoch, and its only ISR member.
fn lead_alone(alone: &mut Alone) {
    alone.elect("t", 1);
    super::markers::in_sync(alone, "t", &[1]);
}

#[test]
fn a_delayed_marker_is_rejected_after_its_retry() {
    let mut scene = Scene::new();
    let retry = scene.retry();
    assert_eq!(scene.deliver(retry), 0);
    scene.open_next_transaction();
    scene.assert_rejected(ErrorCode::TransactionCoordinatorFenced);
}

#[test]
fn a_delayed_marker_is_rejected_by_a_leader_that_did_not_see_the_retry() {
    let mut scene = Scene::new();
    // Another leader has written the marker, and this broker has replicated it.
    assert_eq!(markers::mark(&mut scene.leader, scene.producer, 0, 0), 0);
    scene.leader.elect("t", -1);
    lead_alone(&mut scene.leader);
    scene.open_next_transaction();
    scene.assert_rejected(ErrorCode::FencedLeaderEpoch);
}

#[test]
fn a_delayed_marker_is_rejected_by_a_new_topic_of_the_same_name() {
    let mut scene = Scene::new();
    scene.leader.ask(5, delete("t"));
    create_topic(&mut scene.leader);
    lead_alone(&mut scene.leader);
    assert_eq!(produce(&mut scene.leader, scene.producer, Some(ID)), 0);
    scene.assert_rejected(ErrorCode::InconsistentTopicId);
}

#[test]
fn the_coordinator_retries_a_rejected_marker() {
    let mut scene = Scene::new();
    scene.retry();
    let (peer, call) = scene.coordinator.take_call::<WriteTxnMarkersRequest>();
    let mut rejected = marked(peer, call, ErrorCode::TransactionCoordinatorFenced);
    if let Event::Answered(.., Answer::Body(Response::WriteTxnMarkers(response))) = &mut rejected {
        response.markers[0].topics[0].name = "t".into();
    }
    scene.coordinator.take(rejected);
    let retry = scene.retry();
    scene.coordinator.take_call::<WriteTxnMarkersRequest>();
    assert_eq!(scene.deliver(retry), 0);
}
