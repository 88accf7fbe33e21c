use std::time::Duration;

use highwater_batches::batch;
use highwater_core::records::Compression;
use highwater_core::records::build::Producer;
use highwater_core::wire::generated::metadata_response::MetadataResponseBroker;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{
    MetadataRequest, MetadataResponse, ProduceRequest, ProduceResponse, RequestHeader,
};
use highwater_core::wire::{Message, Reader, Request, Writer};

use super::*;
use crate::{Conversation, Direction, Schedule};

/// The last version of Produce and of Metadata whose headers have no tagged fields.
const VERSION: i16 = 8;

struct Client {
    application: Application,
    conversation: Conversation,
}

impl Client {
    fn new() -> Self {
        let mut application = Application::new(|_, record| record.key.clone(), true);
        application.add_instance("a", BTreeMap::from([(9092, 19092)]));
        application.on_start(0);
        Self {
            application,
            conversation: Conversation::default(),
        }
    }

    fn relay(&mut self, direction: Direction, write: impl FnOnce(&mut Writer)) -> Forward {
        let mut writer = Writer::new();
        writer.i32(0);
        write(&mut writer);
        writer.patch_i32(0, writer.len() as i32 - 4);
        self.application
            .relay(
                0,
                &mut self.conversation,
                direction,
                &writer.into_parts().0,
                Duration::ZERO,
            )
            .remove(0)
    }

    fn send<R: Request>(&mut self, request: &R) -> Forward {
        self.relay(Direction::ToBroker, |writer| {
            let header = RequestHeader {
                request_api_key: R::API_KEY,
                request_api_version: VERSION,
                correlation_id: 7,
                client_id: None,
            };
            header
                .encode(writer, 1)
                .and_then(|()| request.encode(writer, VERSION))
                .unwrap();
        })
    }

    fn receive<M: Message>(&mut self, response: &M) -> M {
        let forward = self.relay(Direction::ToClient, |writer| {
            writer.i32(7);
            response.encode(writer, VERSION).unwrap();
        });
        M::decode(&mut Reader::new(forward.bytes.slice(8..), 1 << 20), VERSION).unwrap()
    }

    fn produce(&mut self, acks: i16) -> Forward {
        let records = batch(
            &[Record {
                key: Some("k".into()),
                ..Record::default()
            }],
            Producer::NONE,
            Compression::None,
        );
        let partition_data = vec![PartitionProduceData {
            index: 0,
            records: Some(records.into()),
        }];
        let topic_data = vec![TopicProduceData {
            name: "t".into(),
            partition_data,
            ..TopicProduceData::default()
        }];
        self.send(&ProduceRequest {
            acks,
            topic_data,
            ..ProduceRequest::default()
        })
    }

    fn arm(&mut self, action: Action) -> Ticket {
        let aims = Schedule::new(1)
            .with_loss_faults(true)
            .aims(&[Point::new(PointKind::UnsafeWrite, "Produce")].into());
        let aim = aims
            .into_iter()
            .find(|aim| (aim.action, aim.side) == (action, Side::Before))
            .unwrap();
        self.application.arm(
            aim,
            None,
            Timing::new(Duration::ZERO, Duration::ZERO, Duration::ZERO),
            0,
        )
    }
}

#[test]
fn an_injected_error_keeps_the_request_from_the_broker() {
    let mut client = Client::new();
    client.arm(Action::FatalError);
    // ApiVersions with the same correlation ID.
    assert_eq!(client.produce(1).bytes[4..12], [0, 18, 0, 0, 0, 0, 0, 7]);
    let response = client.receive(&ProduceResponse::default());
    assert_eq!(response.responses[0].partition_responses[0].error_code, 29);
    let story = Vec::from_iter(
        client
            .application
            .take_notes()
            .iter()
            .map(ToString::to_string),
    );
    assert_eq!(
        story,
        [
            "\"k\" sent by a to t-0",
            "\"k\" rejected by t-0 with TOPIC_AUTHORIZATION_FAILED"
        ]
    );
    let codes = Vec::from_iter(
        client
            .application
            .warnings()
            .iter()
            .map(|warning| warning.code),
    );
    assert_eq!(codes, ["acks", "no-idempotence"]);
}

#[test]
fn a_request_is_held_until_its_instance_is_killed_and_a_fault_strikes_once() {
    let mut client = Client::new();
    let ticket = client.arm(Action::Kill);
    assert!(!client.send(&MetadataRequest::default()).is_held);
    assert!(client.produce(1).is_held && !client.produce(1).is_held);
    let mut episode = client.application.disarm(ticket).unwrap();
    let operations = Vec::from_iter(std::iter::from_fn(|| {
        episode.next(&mut client.application, Duration::ZERO)
    }));
    assert_eq!(operations, [Operation::Kill, Operation::Start]);
}

#[test]
fn an_instance_sees_its_own_ports() {
    let mut client = Client::new();
    client.send(&MetadataRequest::default());
    let brokers = vec![MetadataResponseBroker {
        port: 9092,
        ..MetadataResponseBroker::default()
    }];
    assert_eq!(
        client
            .receive(&MetadataResponse {
                brokers,
                ..MetadataResponse::default()
            })
            .brokers[0]
            .port,
        19092
    );
}

#[test]
fn an_isolated_error_waits_for_its_instances_and_its_topic() {
    let mut client = Client::new();
    let aims = Schedule::new(1)
        .with_isolated_errors()
        .aims(&[Point::new(PointKind::Write, "Produce")].into());
    let aim = aims
        .iter()
        .find(|aim| aim.action == Action::IsolatedError)
        .unwrap();
    let timing = Timing::new(Duration::ZERO, Duration::ZERO, Duration::ZERO);
    let tickets = [(1..3, "t"), (0..1, "other"), (0..1, "t")].map(|(instances, topic)| {
        client.application.arm_at(
            aim.clone(),
            Target::new(instances, Some(topic.to_owned())),
            timing,
            0,
        )
    });
    client.produce(-1);
    assert_eq!(
        tickets.map(|ticket| client.application.has_struck(ticket)),
        [false, false, true]
    );
    let response = client.receive(&ProduceResponse::default());
    assert_eq!(response.responses[0].partition_responses[0].error_code, -1);
    assert_eq!(client.application.usage()["t"].sent, 1);
}

#[test]
fn an_outage_lasts_until_its_limit_or_a_restart() {
    for is_restarted in [false, true] {
        let mut client = Client::new();
        let is_rejected = |client: &mut Client| {
            client.produce(1);
            !client
                .receive(&ProduceResponse::default())
                .responses
                .is_empty()
        };
        let ticket = client.arm(Action::Outage);
        assert!(is_rejected(&mut client));
        let mut episode = client.application.disarm(ticket).unwrap();
        for second in [0, 14] {
            episode.next(&mut client.application, Duration::from_secs(second));
            assert!(is_rejected(&mut client));
        }
        if is_restarted {
            client.application.on_exit(0);
            client.application.on_start(0);
        }
        let now = Duration::from_secs(if is_restarted { 14 } else { 15 });
        assert_eq!(
            episode.next(&mut client.application, now),
            Some(Operation::Release)
        );
        assert!(!is_rejected(&mut client));
    }
}
