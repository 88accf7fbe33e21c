//! What a fetch is lent: segments, and indexes of aborted transactions.

use std::sync::Arc;

use highwater_core::api::Origin;
use highwater_core::log::{ReadPlan, Unlisted};
use highwater_core::wire::generated::FetchResponse;
use highwater_core::wire::generated::fetch_response::PartitionData;
use highwater_core::wire::{Message, Reader, Records};
use highwater_core::{ErrorCode, ReadId, recovery};

use super::rig::{FOLDER, ID, Owner, fetch_of, lose_file};
use super::*;
use crate::io::{net, process};
use crate::network::fetch_files::Files;
use crate::network::response::{self, Answer, Asked};
use crate::network::response_budget::ResponseBudget;
use crate::network::socket_writer::SocketWriter;
use crate::storage::ranges::Ranges;
use crate::transport::framing::Frames;

#[test]
fn what_was_aborted_stands_in_kafkas_file_and_is_found_without_it() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.abort(7).await;
        let known = owner.log.transactions.aborted(0, 10);
        let segment = owner.index().await;
        assert_eq!(owner.log.transactions.aborted(0, 10), []);
        let path = data.join(FOLDER).join(segment.index_name());
        let content = disk::read_file(&path).await.expect("an index");
        // Its version, the producer, the first record, the marker, and where nothing was open any more.
        let numbers = [7_i64, 0, 1, 2].map(i64::to_be_bytes).concat();
        assert_eq!(content, [&[0, 0], &numbers[..]].concat());

        let checkpoint = recovery::checkpoint(&owner.log);
        let op = SegmentOp::Checkpoint(checkpoint);
        assert_eq!(owner.logs.segment(ID, op), None);
        owner.rest().await;
        let mut found = Owner::open(&data, Arc::default()).await;
        let plan = ReadPlan {
            unlisted: Unlisted {
                pieces: found.log.transactions.indexed(0, 10),
                upto: 10,
            },
            ..found.log.plan(ID, 0, 10, 1).expect("there is something")
        };
        let indexes = found.logs.unlisted(&plan).expect("one is to be read");
        assert_eq!(indexes.read().await.expect("it is whole"), known);

        // A byte changes. What reads it removes it, and the next start reads the log instead.
        let file = File::open(&path, Open::Write).await.expect("an index");
        file.write_at(9, &[IoSlice::new(&[8])]).await.expect("room");
        assert!(indexes.read().await.is_err());
        let told = found.inbox.recv().await;
        assert!(
            matches!(told, Some(Completion::Log(ID, LogEvent::IndexLost(lost))) if lost == segment)
        );
        assert!(!disk::exists(&path).await.expect("a folder"));
        let found = Owner::open(&data, Arc::default()).await;
        assert_eq!(found.log.transactions.aborted(0, 10), known);
        assert_eq!(found.log.transactions.indexed(0, 10), []);
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// Asks for the files of a fetch of the log's beginning, while so many may be lent. No plan stays without its file.
async fn lend(owner: &Owner, origin: Origin, most: usize) -> Files {
    let mut plan = owner.log.plan(ID, 0, 10, 1).expect("there is something");
    plan.unlisted.pieces = owner.log.transactions.indexed(0, 10);
    let mut reply = fetch_of(vec![plan]);
    let room = ResponseBudget::new(1, most);
    let lent = Files::pin(&owner.logs, &mut reply, origin, &room);
    let mut files = lent.expect("the log is in use");
    files.open(&reply.plans).await;
    assert_eq!(reply.plans.len(), files.segments.len());
    files
}

#[test]
fn a_fetch_is_lent_its_indexes_and_that_of_a_broker_holds_up_cuts() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.abort(7).await;
        owner.index().await;
        for (origin, held) in [(Origin::Client, 0), (Origin::Broker, 1)] {
            assert!(lend(&owner, origin, 0).await.segments.is_empty());
            let files = lend(&owner, origin, 3).await;
            assert_eq!((files.indexes.len(), files.in_use.len()), (1, held));
        }
        let _ = disk::remove_dir_all(&data).await;
    });
}

/// Returns what a client receives for a plan.
pub(super) async fn fetch(owner: &Owner, plan: ReadPlan) -> PartitionData {
    let (mut reply, room) = (fetch_of(vec![plan]), ResponseBudget::new(1 << 20, 3));
    let files = Files::pin(&owner.logs, &mut reply, Origin::Client, &room);
    let answer = Answer::Fetch(reply, files.expect("the log is in use"));

    let bound = net::bind("127.0.0.1:0").await.expect("an address");
    let address = bound.local_addr().expect("an address").to_string();
    let mut listener = bound.listen().expect("a listener");
    let (reader, _writer) = net::connect(&address).await.expect("a connection");
    let (_reader, writer, _) = listener.accept().await.expect("a connection");
    let asked = Asked {
        key: 1,
        version: 11,
        correlation_id: 0,
        throttle_time_ms: 0,
    };
    let (outlet, ranges) = (&mut SocketWriter::new(writer, None), &mut Ranges::default());
    let sent = response::send(outlet, asked, answer, &room, ranges, |_| (0, false)).await;
    sent.expect("sent");
    let mut frames = Frames::new("an answer", reader, 1 << 20);
    let len = frames.next_len().await.expect("an answer");
    let frame = frames.take(len.expect("an answer")).await;
    let body = &mut Reader::new(frame.expect("an answer").slice(4..), 1 << 20);
    let answer = FetchResponse::decode(body, asked.version).expect("an answer");
    answer.responses[0].partitions[0].clone()
}

/// Else who reads what is committed takes those records for such.
#[test]
fn the_answer_to_a_fetch_lists_what_only_indexes_know_to_be_aborted() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.abort(7).await;
        owner.index().await;
        let mut plan = owner.log.plan(ID, 0, 10, 1).expect("there is something");
        let pieces = owner.log.transactions.indexed(0, 10);
        plan.unlisted = Unlisted { pieces, upto: 10 };
        let listed = fetch(&owner, plan).await.aborted_transactions;
        assert!(listed.iter().flatten().map(|one| one.producer_id).eq([7]));
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_fetch_whose_index_is_lost_gets_an_error_and_no_records() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.abort(7).await;
        let index = data.join(FOLDER).join(owner.index().await.index_name());
        disk::remove_file(&index).await.expect("an index");
        let mut plan = owner.log.plan(ID, 0, 10, 1).expect("there is something");
        let pieces = owner.log.transactions.indexed(0, 10);
        plan.unlisted = Unlisted { pieces, upto: 10 };
        let row = fetch(&owner, plan).await;
        assert_eq!(row.error_code, ErrorCode::KafkaStorageError.code());
        assert_eq!(row.records, Some(Records::Inline(Default::default())));
        let _ = disk::remove_dir_all(&data).await;
    });
}

#[test]
fn a_read_that_finds_its_file_gone_does_not_fail_the_log() {
    process::run(async {
        let (data, mut owner) = Owner::begin().await;
        owner.fill().await;
        lose_file(&data).await;
        let files = lend(&owner, Origin::Client, 3).await;
        assert!(files.segments[0].file.get().is_none());
        let told = owner.inbox.try_recv();
        assert!(matches!(
            told,
            Ok(Completion::Log(ID, LogEvent::Unreadable { .. }))
        ));
        let plan = owner.log.plan(ID, 0, 10, 1).expect("there is something");
        owner.logs.read(ReadId(1), plan, Default::default());
        let told = owner.inbox.recv().await;
        assert!(matches!(told, Some(Completion::Read(_, bytes)) if bytes.is_empty()));
        let _ = disk::remove_dir_all(&data).await;
    });
}
