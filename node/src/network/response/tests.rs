use highwater_core::SegmentId;
use highwater_core::log::ReadPlan;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Reader;
use highwater_core::wire::generated::FetchResponse;

use super::*;
use crate::io::disk::{self, File, Open};
use crate::io::{net, process};
use crate::storage::tests::rig::fetch_of;
use crate::testing::{put, temporary};

/// Sends a response with a record of each size, checks what arrives, and returns the number of sends.
async fn sends(sizes: &[usize], budget: &ResponseBudget) -> usize {
    let directory = temporary();
    disk::create_dir_all(&directory).await.expect("a directory");
    let (mut plans, mut batches, mut end) = (Vec::new(), Vec::new(), 0);
    for (log, &size) in (0..).zip(sizes) {
        let record = NewRecord {
            value: Some(vec![log as u8; size].into()),
            ..NewRecord::default()
        };
        let (bytes, near) = (batch(&[record], Producer::NONE).placed(0, 0), end);
        end += bytes.len() as u64;
        batches.push(bytes);
        plans.push(ReadPlan {
            log: LogId(log),
            segment: SegmentId::new(0),
            from: 0,
            near,
            jump: 0,
            bound: end,
            limit: 1,
            max_bytes: u32::MAX,
            at_least_one: true,
            skips_holes: false,
            continues: false,
            is_throttled: false,
            unlisted: Default::default(),
        });
    }
    let path = directory.join("segment");
    put(&path, &batches.concat()).await;
    let file = File::open(&path, Open::Write).await.expect("a file");
    let mut files = Files::new(Sender::channel().0);
    files.segments.resize_with(sizes.len(), || {
        budget.pin(std::sync::Arc::new(file.clone().into()))
    });

    let bound = net::bind("127.0.0.1:0").await.expect("an address");
    let address = bound.local_addr().expect("an address").to_string();
    let mut listener = bound.listen().expect("a listener");
    let (mut reader, _writer) = net::connect(&address).await.expect("a connection");
    let (_reader, writer, _) = listener.accept().await.expect("a connection");
    let mut writer = SocketWriter::new(writer, None);
    let asked = Asked {
        key: FetchRequest::API_KEY,
        version: 11,
        correlation_id: 0,
        throttle_time_ms: 0,
    };
    let answer = Answer::Fetch(
        FetchReply {
            max_bytes: u32::MAX,
            ..fetch_of(plans)
        },
        files,
    );
    let sending = async {
        let sent = send(
            &mut writer,
            asked,
            answer,
            budget,
            &mut Ranges::default(),
            |_| (0, false),
        )
        .await;
        sent.expect("it is sent");
        writer.shutdown().await;
    };
    let mut received = bytes::BytesMut::with_capacity(1 << 20);
    let receiving = async { while reader.read(&mut received).await.expect("bytes") > 0 {} };
    tokio::join!(sending, receiving);

    let response =
        FetchResponse::decode(&mut Reader::new(received.freeze().slice(8..), 1 << 20), 11);
    let rows = response.expect("a response").responses.remove(0).partitions;
    assert!(
        rows.into_iter()
            .filter_map(|row| row.records)
            .eq(batches.into_iter().map(Records::Inline))
    );
    let _ = disk::remove_dir_all(&directory).await;
    writer.sends
}

#[test]
fn small_partitions_share_their_sends() {
    process::run(async {
        let budget = ResponseBudget::new(1 << 20, 1000);
        assert_eq!(sends(&[1024; 100], &budget).await, 2);
        assert_eq!(sends(&[10, 10, 20_000, 10, 10], &budget).await, 3);
        let _all = budget.hold(1 << 20);
        assert_eq!(sends(&[1024; 100], &budget).await, 8);
    });
}
