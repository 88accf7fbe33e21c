//! Whom the client turns to, and how often, among brokers that do as a test says.
#![cfg(any(not(madsim), highwater_workspace))]

use std::cell::Cell;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use highwater_client::{Client, When, Whom};
use highwater_core::ErrorCode;
use highwater_core::wire::generated::api_versions_response::ApiVersion;
use highwater_core::wire::generated::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use highwater_core::wire::generated::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use highwater_core::wire::generated::{
    ApiVersionsRequest, ApiVersionsResponse, FindCoordinatorRequest, FindCoordinatorResponse,
    ListOffsetsRequest, ListOffsetsResponse, MetadataRequest, MetadataResponse,
};
use highwater_core::wire::{Message, Request, Writer};
use highwater_io_real::process;

const HOST: &str = "127.0.0.1";
const PATIENCE: Duration = Duration::from_secs(2);

const VERSIONS: i16 = ApiVersionsRequest::API_KEY;
const METADATA: i16 = MetadataRequest::API_KEY;
const FIND: i16 = FindCoordinatorRequest::API_KEY;
const OFFSETS: i16 = ListOffsetsRequest::API_KEY;

/// What a broker does with a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Does {
    /// It says that it leads and coordinates.
    Answers,
    /// It knows of nobody who does.
    Refuses,
    /// The same, and it ends the connection.
    SendsAway,
    Hangs,
}

/// Two brokers, and a topic `t` of three partitions.
struct Brokers {
    ports: [u16; 2],
    /// By broker, API, and how often that was asked there before.
    does: fn(usize, i16, usize) -> Does,
    asked: Mutex<Vec<(usize, i16)>>,
}

/// The brokers, and a client that knows of the first.
fn start(does: fn(usize, i16, usize) -> Does) -> (Arc<Brokers>, Client) {
    let doors = [(); 2].map(|()| TcpListener::bind((HOST, 0)).expect("a port"));
    let port = |door: &TcpListener| door.local_addr().expect("it is bound").port();
    let brokers = Arc::new(Brokers {
        ports: doors.each_ref().map(port),
        does,
        asked: Mutex::default(),
    });
    for (id, door) in doors.into_iter().enumerate() {
        let brokers = Arc::clone(&brokers);
        thread::spawn(move || {
            for stream in door.incoming().flatten() {
                let brokers = Arc::clone(&brokers);
                thread::spawn(move || brokers.serve(id, stream));
            }
        });
    }
    let client = Client::new(&format!("{HOST}:{}", brokers.ports[0]), "test", PATIENCE);
    (brokers, client.expect("an address"))
}

impl Brokers {
    fn times(&self, id: usize, key: i16) -> usize {
        let asked = self.asked.lock().expect("a lock");
        asked.iter().filter(|one| **one == (id, key)).count()
    }

    fn serve(&self, id: usize, mut stream: TcpStream) -> io::Result<()> {
        loop {
            let mut len = [0; 4];
            stream.read_exact(&mut len)?;
            let mut frame = vec![0; u32::from_be_bytes(len) as usize];
            stream.read_exact(&mut frame)?;
            let [key, version] = [0, 2].map(|at| i16::from_be_bytes([frame[at], frame[at + 1]]));
            let does = (self.does)(id, key, self.times(id, key));
            self.asked.lock().expect("a lock").push((id, key));
            if does == Does::Hangs {
                continue;
            }
            let leader = (does == Does::Answers).then_some(id);
            let mut w = Writer::with_capacity(256);
            let encoded = match key {
                VERSIONS => versions().encode(&mut w, version),
                METADATA => self.metadata(leader).encode(&mut w, version),
                FIND => self.coordinator(leader).encode(&mut w, version),
                _ => offsets().encode(&mut w, version),
            };
            encoded.expect("the version can say it");
            let len = (4 + w.len() as u32).to_be_bytes();
            stream.write_all(&[&len[..], &frame[4..8], &w.into_parts().0].concat())?;
            if does == Does::SendsAway {
                return Ok(());
            }
        }
    }

    fn metadata(&self, leader: Option<usize>) -> MetadataResponse {
        let broker = |(node_id, port): (i32, u16)| MetadataResponseBroker {
            node_id,
            host: HOST.into(),
            port: port.into(),
            ..Default::default()
        };
        let partition = |partition_index| MetadataResponsePartition {
            partition_index,
            leader_id: leader.map_or(-1, |id| id as i32),
            ..Default::default()
        };
        MetadataResponse {
            brokers: (0..).zip(self.ports).map(broker).collect(),
            topics: vec![MetadataResponseTopic {
                name: Some("t".into()),
                partitions: (0..3).map(partition).collect(),
                ..Default::default()
            }],
            ..Default::default()
        }
    }

    fn coordinator(&self, leader: Option<usize>) -> FindCoordinatorResponse {
        let mut found = FindCoordinatorResponse::default();
        match leader {
            Some(id) => (found.host, found.port) = (HOST.into(), self.ports[id].into()),
            None => found.error_code = ErrorCode::CoordinatorNotAvailable.code(),
        }
        found
    }
}

/// Versions whose answers have nothing in their header but the request's id.
fn versions() -> ApiVersionsResponse {
    let api = |(api_key, max_version)| ApiVersion {
        api_key,
        max_version,
        ..Default::default()
    };
    ApiVersionsResponse {
        api_keys: [(METADATA, 8), (FIND, 2), (OFFSETS, 5)].map(api).into(),
        ..Default::default()
    }
}

fn offsets() -> ListOffsetsResponse {
    ListOffsetsResponse {
        topics: vec![ListOffsetsTopicResponse {
            name: "t".into(),
            partitions: vec![ListOffsetsPartitionResponse::default()],
        }],
        ..Default::default()
    }
}

/// Asks anything, until it is answered.
async fn ask(client: &mut Client, whom: Whom<'_>) {
    let request = ListOffsetsRequest::default();
    let asked = client.ask(whom, "anything", &request, |_| (0, None));
    asked.await.expect("an answer");
}

#[test]
fn who_is_sent_away_asks_another_for_its_coordinator() {
    let (brokers, mut client) = start(|id, key, _| match (id, key) {
        (0, FIND) => Does::SendsAway,
        _ => Does::Answers,
    });
    process::run(ask(&mut client, Whom::Coordinator("g")));
    assert_eq!((brokers.times(0, FIND), brokers.times(1, OFFSETS)), (1, 1));
}

#[test]
fn who_is_sent_away_asks_another_who_leads() {
    let (brokers, mut client) = start(|id, key, _| match (id, key) {
        (0, METADATA) => Does::SendsAway,
        _ => Does::Answers,
    });
    process::run(ask(&mut client, Whom::Leader("t", 0)));
    assert_eq!(brokers.times(1, OFFSETS), 1);
}

#[test]
fn a_broker_that_has_answered_once_is_tried_again() {
    let (_, mut client) = start(|_, key, before| match (key, before) {
        (VERSIONS, 0) => Does::SendsAway,
        _ => Does::Answers,
    });
    process::run(ask(&mut client, Whom::Anyone));
}

#[test]
fn others_that_hang_are_waited_for_once() {
    let (brokers, mut client) = start(|id, key, before| match (id, key, before) {
        (0, FIND, 0) => Does::Refuses,
        (0, ..) => Does::Answers,
        _ => Does::Hangs,
    });
    process::run(async {
        let request = FindCoordinatorRequest::default();
        let asked = client.ask(Whom::Anyone, "g", &request, |it| (it.error_code, None));
        asked.await.expect("an answer");
        ask(&mut client, Whom::Anyone).await;
    });
    assert_eq!(brokers.times(1, VERSIONS), 1);
}

#[test]
fn leaders_of_all_partitions_are_asked_for_at_once() {
    let (brokers, mut client) = start(|_, _, _| Does::Refuses);
    let found = process::run(client.offsets_at_hand("t", &[0, 1, 2], When::End));
    assert!(found.is_empty());
    assert_eq!(brokers.times(0, METADATA), 2, "once in each attempt");
}

#[test]
fn patience_begins_with_the_first_failure() {
    let (_, mut client) = start(|id, key, before| match (id, key, before) {
        (0, OFFSETS, 0) => Does::Hangs,
        _ => Does::Answers,
    });
    process::run(client.offsets("t", &[0], When::End)).expect("an answer");
}

/// The broker is there, and may have done it.
#[test]
fn what_was_asked_and_not_answered_is_not_said_to_have_failed() {
    let (_, mut client) = start(|_, key, _| match key {
        OFFSETS => Does::Hangs,
        _ => Does::Answers,
    });
    let request = ListOffsetsRequest::default();
    let asked = process::run(client.ask(Whom::Anyone, "it", &request, |_| (0, None)));
    let said = asked.expect_err("nobody answers").to_string();
    assert!(said.contains("may be done"), "{said}");
}

/// The controller that was replaced may have done it: a topic is then said to exist.
#[test]
fn a_refusal_says_if_an_earlier_attempt_may_be_its_cause() {
    for (first, may) in [
        (ErrorCode::NotController, true),
        (ErrorCode::LeaderNotAvailable, false),
    ] {
        let (_, mut client) = start(|_, _, _| Does::Answers);
        let next = Cell::new(first);
        let verdict = |_: &_| (next.replace(ErrorCode::TopicAlreadyExists).code(), None);
        let request = ListOffsetsRequest::default();
        let asked = process::run(client.ask(Whom::Anyone, "it", &request, verdict));
        let said = asked.expect_err("it is refused").to_string();
        assert_eq!(said.contains("may be done"), may, "{said}");
    }
}
