//! Connections whose shard is the test. Time is simulated: what has not happened after a while will not.

use bytes::{Bytes, BytesMut};
use highwater_core::api::FetchReply;
use highwater_core::log::{ReadPlan, Unlisted};
use highwater_core::records::build::{NewRecord, Producer, batch, hole};
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{
    FetchRequest, FetchResponse, ListOffsetsRequest, MetadataRequest, ProduceRequest, RequestHeader,
};
use highwater_core::wire::{Message, Reader, Records, Request, Writer, frame};
use highwater_core::{ErrorCode, LogEvent, LogId, SegmentId};
use tokio::sync::mpsc;

use super::*;
use crate::io::disk::{File, Open};
use crate::network::connection::requests::LINGER;
use crate::network::fetch_files::Files;
use crate::storage::Completion;
use crate::storage::tests::rig::fetch_of;
use crate::testing::put;

const A_WHILE: Duration = Duration::from_secs(1);

/// More than is on its way to somebody who does not read.
const MUCH: usize = 1 << 20;

/// What `work` comes to, unless that takes longer.
async fn by<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    within(limit, async { Ok(work.await) }).await.ok()
}

/// A listener, and what its shard is told.
struct Door {
    address: String,
    inbox: mpsc::UnboundedReceiver<Event>,
    storage: (Sender<Completion>, mpsc::UnboundedReceiver<Completion>),
    unsent: ResponseBudget,
}

/// Both ends of a connection.
struct Guest {
    reader: net::Reader,
    writer: net::Writer,
    answers: crate::network::AnswerSender,
    unsent: ResponseBudget,
}

impl Door {
    async fn open(origin: Origin, change: fn(&mut Settings)) -> Self {
        let bound = net::bind("127.0.0.1:0").await.expect("an address");
        let address = bound.local_addr().expect("an address").to_string();
        let listener = bound.listen().expect("a listener");
        let (events, inbox) = Sender::channel();
        let mut settings = Settings::new("/nowhere".into(), &address);
        change(&mut settings);
        let guests = ConnectionLimits::new(MaxConnections::default(), 100);
        let unsent = ResponseBudget::new(1 << 30, 100);
        let doors = Listeners::new(&settings, guests, unsent.clone(), Validator::new(), events);
        task::spawn(async move {
            match origin {
                Origin::Client => doors.clients(vec![listener]).await,
                Origin::Broker => doors.brokers(listener, None).await,
            };
        });
        Self {
            address,
            inbox,
            storage: Sender::channel(),
            unsent,
        }
    }

    async fn enter(&mut self) -> Guest {
        let (reader, writer) = net::connect(&self.address).await.expect("a listener");
        let Some(Event::Connected(_, _, answers)) = self.inbox.recv().await else {
            panic!("no connection");
        };
        Guest {
            reader,
            writer,
            answers,
            unsent: self.unsent.clone(),
        }
    }

    async fn told(&mut self, limit: Duration) -> Option<Event> {
        by(limit, self.inbox.recv()).await.flatten()
    }

    /// How many requests come.
    async fn heard(&mut self) -> usize {
        let mut count = 0;
        while let Some(event) = self.told(A_WHILE).await {
            assert!(matches!(event, Event::Request(..)), "{event:?}");
            count += 1;
        }
        count
    }

    async fn closes(&mut self, limit: Duration) -> bool {
        matches!(self.told(limit).await, Some(Event::Closed(_)))
    }
}

impl Guest {
    async fn sends(&mut self, bytes: &[u8]) {
        self.writer.write_all(bytes, false).await.expect("sent");
    }

    fn is_answered(&self, seq: u64, bytes: &[u8]) {
        let answer = Answer::Ready(bytes.to_vec().into(), self.unsent.hold(0));
        self.answers
            .unbounded_send((seq, answer.into()))
            .expect("a connection");
    }

    /// All that comes.
    async fn takes(&mut self) -> Bytes {
        let mut bytes = BytesMut::with_capacity(4 * MUCH);
        while let Some(Ok(1..)) = by(A_WHILE, self.reader.read(&mut bytes)).await {}
        bytes.freeze()
    }
}

fn framed<R: Request>(request: &R, version: i16) -> Vec<u8> {
    let mut w = Writer::new();
    w.i32(0);
    let header = RequestHeader {
        request_api_key: R::API_KEY,
        request_api_version: version,
        ..RequestHeader::default()
    };
    let header_version = frame::request_header_version(R::API_KEY, version).expect("an API");
    header.encode(&mut w, header_version).expect("a header");
    request.encode(&mut w, version).expect("a request");
    w.patch_i32(0, w.len() as i32 - 4);
    w.into_parts().0.to_vec()
}

fn fetches(version: i16) -> Vec<u8> {
    framed(&FetchRequest::default(), version)
}

/// The first batch of a log, with a record of so many bytes.
fn first_batch(len: usize, byte: u8) -> Bytes {
    let record = NewRecord {
        value: Some(vec![byte; len].into()),
        ..NewRecord::default()
    };
    batch(&[record], Producer::NONE).placed(0, 0)
}

fn produces() -> Vec<u8> {
    produce_of(1)
}

fn produce_of(record_bytes: usize) -> Vec<u8> {
    let partition = PartitionProduceData {
        records: Some(Records::Inline(first_batch(record_bytes, 0))),
        ..PartitionProduceData::default()
    };
    let topic = TopicProduceData {
        partition_data: vec![partition],
        ..TopicProduceData::default()
    };
    let request = ProduceRequest {
        topic_data: vec![topic],
        ..ProduceRequest::default()
    };
    framed(&request, 9)
}

#[test]
fn a_connection_reads_large_produces_only_as_fast_as_they_are_written() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |_| {}).await;
        for (record_bytes, unwritten) in [(1_000_000, 2), (3_000_000, 1), (10_000, 4)] {
            let mut guest = door.enter().await;
            task::spawn(async move {
                guest.sends(&produce_of(record_bytes).repeat(4)).await;
                std::future::pending::<()>().await;
            });
            // Dropping a request stands for writing its records. None of them gets a response.
            for _ in 0..4 / unwritten {
                let mut held = Vec::new();
                while let Some(request) = door.told(A_WHILE).await {
                    held.push(request);
                }
                assert_eq!(held.len(), unwritten, "{record_bytes} bytes");
            }
        }
    });
}

#[test]
fn only_small_list_offsets_requests_are_pipelined() {
    process::run(async {
        for (rows, in_progress) in [(1, 4), (100, 1)] {
            let mut door = Door::open(Origin::Client, |_| {}).await;
            let topic = ListOffsetsTopic {
                partitions: vec![ListOffsetsPartition::default(); rows],
                ..ListOffsetsTopic::default()
            };
            let request = ListOffsetsRequest {
                topics: vec![topic],
                ..ListOffsetsRequest::default()
            };
            let mut guest = door.enter().await;
            guest.sends(&framed(&request, 5).repeat(4)).await;
            assert_eq!(door.heard().await, in_progress, "{rows} rows");
        }
    });
}

#[test]
fn answers_go_out_in_the_order_of_their_requests() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |_| {}).await;
        let mut guest = door.enter().await;
        guest.sends(&asks(0).repeat(4)).await;
        assert_eq!(door.heard().await, 4);
        guest.is_answered(3, b"c");
        guest.is_answered(1, b"b");
        assert_eq!(guest.takes().await, "");
        guest
            .answers
            .unbounded_send((2, Answer::Nothing.into()))
            .expect("it waits");
        guest.is_answered(0, b"a");
        assert_eq!(guest.takes().await, "abc");
    });
}

#[test]
fn the_shard_hears_of_the_end_of_a_connection_whoever_ends_it() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |_| {}).await;
        for (waiting, by_shard) in [(0, false), (1, false), (0, true), (1, true)] {
            let mut guest = door.enter().await;
            guest.sends(&asks(0).repeat(waiting)).await;
            assert_eq!(door.heard().await, waiting);
            if by_shard {
                drop(guest.answers);
            } else {
                guest.writer.shutdown().await;
            }
            let lingers = u32::from(waiting > 0 && !by_shard);
            assert!(door.closes(A_WHILE + lingers * LINGER).await);
        }
    });
}

/// So every client begins that is newer than the broker.
#[test]
fn who_asks_for_versions_in_an_unknown_one_is_answered_and_may_go_on() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |_| {}).await;
        let mut guest = door.enter().await;
        let mut newer = asks(0);
        newer[3] += 1;
        newer[7] = 99;
        // A header of later versions ends with its tagged fields.
        newer.push(0);
        guest.sends(&newer).await;
        let code = ErrorCode::UnsupportedVersion.code();
        assert_eq!(guest.takes().await[8..10], code.to_be_bytes());
        guest.sends(&produces()).await;
        assert_eq!(door.heard().await, 1);
    });
}

#[test]
fn who_says_no_more_or_something_senseless_is_answered_what_it_asked_before() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |_| {}).await;
        let mut undecodable = asks(0);
        undecodable[7] = 3;
        for last in [Vec::new(), u32::MAX.to_be_bytes().to_vec(), undecodable] {
            let mut guest = door.enter().await;
            guest.sends(&[asks(0), asks(0), last].concat()).await;
            guest.writer.shutdown().await;
            assert_eq!(door.heard().await, 2);
            guest.is_answered(0, b"a");
            guest.is_answered(1, b"b");
            assert!(door.closes(A_WHILE / 2).await);
            assert_eq!(guest.takes().await, "ab");
        }
    });
}

#[test]
fn a_client_is_not_heard_while_it_has_an_answer_to_take_and_a_broker_is() {
    process::run(async {
        for (origin, meanwhile) in [(Origin::Client, 0), (Origin::Broker, 1)] {
            let mut door = Door::open(origin, |_| {}).await;
            let mut guest = door.enter().await;
            guest.sends(&asks(0)).await;
            assert_eq!(door.heard().await, 1);
            guest.is_answered(0, &vec![0; MUCH]);
            guest.sends(&asks(0)).await;
            assert_eq!(door.heard().await, meanwhile);
            assert_eq!(guest.takes().await.len(), MUCH);
            assert_eq!(door.heard().await, 1 - meanwhile);
        }
    });
}

#[test]
fn a_client_asks_nothing_behind_a_request_of_another_kind_and_a_broker_does() {
    process::run(async {
        for (origin, first, meanwhile) in [
            (Origin::Client, produces(), 0),
            (Origin::Client, fetches(12), 0),
            (Origin::Broker, fetches(12), 2),
        ] {
            let mut door = Door::open(origin, |_| {}).await;
            let mut guest = door.enter().await;
            guest.sends(&[first, asks(0), asks(0)].concat()).await;
            assert_eq!(door.heard().await, 1 + meanwhile);
            guest.is_answered(0, b"a");
            assert_eq!(door.heard().await, 2 - meanwhile);
        }
    });
}

#[test]
fn a_produce_has_its_room_as_long_as_its_batches_and_others_until_they_are_handled() {
    process::run(async {
        for (first, meanwhile) in [(produces(), 0), (asks(9), 1)] {
            let mut door = Door::open(Origin::Client, |to| to.in_flight_bytes = 1).await;
            let mut guest = door.enter().await;
            guest.sends(&first.repeat(2)).await;
            let Some(Event::Request(_, _, request, hold)) = door.told(A_WHILE).await else {
                panic!("one of any size passes");
            };
            assert_eq!(door.heard().await, 0);
            drop(hold);
            assert_eq!(door.heard().await, meanwhile);
            drop(request);
            assert_eq!(door.heard().await, 1 - meanwhile);
        }
    });
}

#[test]
fn a_broker_may_send_more_than_a_client_and_rest_for_longer() {
    process::run(async {
        let strict = |to: &mut Settings| {
            (to.max_request_bytes, to.connections_max_idle_ms) = (100, 5_000);
        };
        let mut door = Door::open(Origin::Client, strict).await;
        let mut guest = door.enter().await;
        for seq in 0..10 {
            guest.sends(&asks(90)).await;
            assert_eq!(door.heard().await, 1);
            guest.is_answered(seq, b"a");
            assert!(!door.closes(4 * A_WHILE).await);
        }
        assert!(door.closes(2 * A_WHILE).await);
        let mut guest = door.enter().await;
        guest.sends(&asks(91)).await;
        assert!(door.closes(A_WHILE).await);

        let mut door = Door::open(Origin::Broker, strict).await;
        let mut guest = door.enter().await;
        assert!(!door.closes(100 * A_WHILE).await);
        guest.sends(&asks(91)).await;
        assert_eq!(door.heard().await, 1);
    });
}

#[test]
fn who_stops_inside_a_request_or_an_answer_is_given_up_in_the_end() {
    process::run(async {
        for origin in [Origin::Client, Origin::Broker] {
            let mut door = Door::open(origin, |to| to.connections_max_idle_ms = 30_000).await;
            for sent in [4, 5, 10, asks(0).len()] {
                let mut guest = door.enter().await;
                guest.sends(&asks(0)[..sent]).await;
                if door.heard().await == 1 {
                    guest.is_answered(0, &vec![0; MUCH]);
                }
                assert!(!door.closes(25 * A_WHILE).await);
                assert!(door.closes(10 * A_WHILE).await);
            }
        }
    });
}

/// Has a fetch of logs with these contents answered, with at most so many bytes of records. Returns their files.
async fn fetched(door: &mut Door, guest: &Guest, logs: &[Bytes], most: usize) -> Vec<File> {
    assert_eq!(door.heard().await, 1);
    let (mut plans, mut files) = (Vec::new(), Vec::new());
    for (token, content) in (0..).zip(logs) {
        let path = std::path::PathBuf::from(format!("/{token}"));
        put(&path, content).await;
        files.push(File::open(&path, Open::Write).await.expect("a file"));
        plans.push(ReadPlan {
            log: LogId(token),
            segment: SegmentId::new(0),
            from: 0,
            near: 0,
            jump: 0,
            bound: logs[0].len() as u64,
            limit: i64::MAX,
            max_bytes: u32::MAX,
            at_least_one: true,
            skips_holes: true,
            continues: false,
            is_throttled: false,
            unlisted: Unlisted::default(),
        });
    }
    let reply = FetchReply {
        max_bytes: most as u32,
        ..fetch_of(plans)
    };
    let segments = files
        .iter()
        .map(|file| door.unsent.pin(Arc::new(file.clone().into())));
    let mut lent = Files::new(door.storage.0.clone());
    lent.segments = segments.collect();
    let answer = Answer::Fetch(reply, lent);
    guest
        .answers
        .unbounded_send((0, answer.into()))
        .expect("a connection");
    files
}

fn is_blamed(completion: Option<Completion>, log: u32) -> bool {
    matches!(completion, Some(Completion::Log(id, LogEvent::Unreadable { .. })) if id == LogId(log))
}

/// The second log has lost its file's content, and the last comes too late. Before version 12 nothing follows its records.
#[test]
fn each_partition_of_a_fetch_gets_its_own_records_or_none_or_an_error() {
    process::run(async {
        for (version, len) in [(11, 10), (12, 10), (11, MUCH / 2), (12, MUCH / 2)] {
            let mut door = Door::open(Origin::Client, |_| {}).await;
            let mut guest = door.enter().await;
            guest.sends(&fetches(version)).await;
            let [a, b, c] = [1, 2, 3].map(|byte| first_batch(len, byte));
            let logs = [a.clone(), Bytes::new(), b.clone(), c];
            fetched(&mut door, &guest, &logs, 2 * a.len()).await;
            let bytes = guest.takes().await;
            assert_eq!(bytes[..4], (bytes.len() as u32 - 4).to_be_bytes());
            let body = bytes.slice(8 + usize::from(version == 12)..);
            let answer = FetchResponse::decode(&mut Reader::new(body, 4 * MUCH), version);
            let rows = answer.expect("an answer").responses.remove(0).partitions;
            let rows = rows.into_iter().map(|row| (row.error_code, row.records));
            let (none, storage) = (Bytes::new, ErrorCode::KafkaStorageError.code());
            let expected = [(0, a), (storage, none()), (0, b), (0, none())];
            assert!(rows.eq(expected.map(|(code, bytes)| (code, Some(Records::Inline(bytes))))));
            assert!(is_blamed(door.storage.1.try_recv().ok(), 1));
        }
    });
}

/// Few bytes are sent in one piece and many in several, which end within batches and within holes.
#[test]
fn holes_are_left_out_of_an_answer() {
    process::run(async {
        for (count, len) in [(3, 10), (5_000, 10), (5, 100_000)] {
            let mut door = Door::open(Origin::Client, |_| {}).await;
            let mut guest = door.enter().await;
            guest.sends(&fetches(11)).await;
            let (mut log, mut records) = (Vec::new(), Vec::new());
            for number in 0..count {
                let kept = first_batch(len + number % 7, number as u8);
                log.extend(
                    [hole(0, 0, 0).bytes(), &kept, hole(0, 0, 0).bytes()]
                        .map(|b| b.to_vec())
                        .concat(),
                );
                records.extend(kept);
            }
            fetched(&mut door, &guest, &[log.into()], 4 * MUCH).await;
            let bytes = guest.takes().await;
            assert_eq!(bytes[..4], (bytes.len() as u32 - 4).to_be_bytes());
            let answer = FetchResponse::decode(&mut Reader::new(bytes.slice(8..), 4 * MUCH), 11);
            let row = answer
                .expect("an answer")
                .responses
                .remove(0)
                .partitions
                .remove(0);
            assert!(row.records == Some(Records::Inline(records.into())));
        }
    });
}

#[test]
fn a_file_that_fails_while_it_is_sent_ends_the_connection_and_is_blamed() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |_| {}).await;
        let mut guest = door.enter().await;
        guest.sends(&fetches(12)).await;
        let files = fetched(&mut door, &guest, &[first_batch(MUCH, 1)], 1).await;
        clock::sleep(A_WHILE).await;
        files[0].set_len(0).await.expect("a file");
        assert!(guest.takes().await.len() < MUCH);
        let Some(Event::Unreadable(unreadable)) = door.told(A_WHILE).await else {
            panic!("the log is reported")
        };
        assert!(is_blamed(Some(unreadable.event()), 0));
        assert!(door.closes(A_WHILE).await);
    });
}

#[test]
fn who_takes_an_answer_slowly_gets_all_of_it() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |to| to.connections_max_idle_ms = 8_000).await;
        for from_file in [false, true] {
            let mut guest = door.enter().await;
            guest.sends(&fetches(12)).await;
            let records = first_batch(2 * MUCH, 1);
            if from_file {
                fetched(&mut door, &guest, &[records], 1).await;
            } else {
                assert_eq!(door.heard().await, 1);
                guest.is_answered(0, &records);
            }
            let mut bytes = BytesMut::with_capacity(4 * MUCH);
            while bytes.len() < 2 * MUCH {
                assert!(guest.reader.read(&mut bytes).await.expect("bytes") > 0);
                clock::sleep(A_WHILE / 2).await;
            }
            assert!(door.closes(10 * A_WHILE).await, "it is idle now");
        }
    });
}

/// Behind one that its client keeps waiting it would have its room, and its files, for as long as that client likes.
#[test]
fn an_answer_that_takes_room_is_made_only_once_those_before_it_are_sent() {
    process::run(async {
        for large in [framed(&MetadataRequest::default(), 9), fetches(12)] {
            let mut door = Door::open(Origin::Client, |_| {}).await;
            let mut guest = door.enter().await;
            guest.sends(&[&large, &large[..5]].concat()).await;
            assert_eq!(door.heard().await, 1);
            guest.sends(&large[5..]).await;
            assert_eq!(door.heard().await, 0);
            guest.is_answered(0, b"a");
            assert_eq!(door.heard().await, 1);
        }
    });
}

#[test]
fn a_request_keeps_its_room_while_it_arrives_slowly_but_not_drop_by_drop() {
    process::run(async {
        let mut door = Door::open(Origin::Client, |to| to.in_flight_bytes = 50_000).await;
        let (mut slow, mut other) = (door.enter().await, door.enter().await);
        slow.sends(&(4 * MUCH as u32).to_be_bytes()).await;
        slow.sends(&vec![0; 100_000]).await;
        assert_eq!(door.heard().await, 0);
        other.sends(&asks(30_000)).await;
        for _ in 0..20 {
            slow.sends(&[0; 17_000]).await;
            assert!(door.told(2 * A_WHILE).await.is_none());
        }
        let mut drops = 0;
        while !door.closes(A_WHILE / 2).await {
            drops += 1;
            assert!(drops < 10, "it holds up the other for ever");
            slow.sends(&[0]).await;
        }
        assert_eq!(door.heard().await, 1);
    });
}
