//! One seed, one story: whatever ran before it, in whichever thread.

use std::collections::{BTreeSet, HashMap};
use std::fmt::Write as _;
use std::io::IoSlice;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::BytesMut;
use highwater_io_sim::disk::{self, File, Open};
use highwater_io_sim::fault::{self, DiskKnobs};
use highwater_io_sim::{clock, entropy, net, task};
use madsim::runtime::{Handle, Runtime};

type Trace = Arc<Mutex<String>>;

fn note(trace: &Trace, what: std::fmt::Arguments<'_>) {
    writeln!(trace.lock().unwrap(), "{:?} {what}", clock::mono()).unwrap();
}

/// Appends what it gets to a file, syncs it now and then, and says what it found at its start.
async fn appender(trace: Trace) {
    let mut listener = net::bind("0.0.0.0:9092").await.unwrap().listen().unwrap();
    disk::create_dir_all(Path::new("/data")).await.unwrap();
    let file = File::open(Path::new("/data/log"), Open::Create)
        .await
        .unwrap();
    let found = file.read_at(0, usize::MAX).await;
    let (node, len) = (madsim::plugin::node(), file.len());
    note(
        &trace,
        format_args!("node {node} found {found:?} of {len:?}"),
    );
    loop {
        let (mut reader, mut writer, peer) = listener.accept().await.unwrap();
        let (file, trace) = (file.clone(), Arc::clone(&trace));
        task::spawn(async move {
            let mut buffer = BytesMut::with_capacity(300);
            while reader.read(&mut buffer).await.unwrap_or(0) > 0 {
                let position = file.len().unwrap();
                let done = file.write_at(position, &[IoSlice::new(&buffer)]).await;
                let len = buffer.len();
                note(
                    &trace,
                    format_args!("{peer} wrote {len} at {position}: {done:?}"),
                );
                if entropy::u64().is_multiple_of(4) {
                    let synced = file.sync().await;
                    let names = disk::sync_dir(Path::new("/data")).await;
                    note(&trace, format_args!("{peer} synced: {synced:?} {names:?}"));
                }
                let _ = writer.write_all(&buffer.split(), false).await;
                buffer.reserve(300);
            }
        });
    }
}

async fn client(trace: Trace) {
    for round in 0_u32.. {
        if let Ok((mut reader, mut writer)) =
            net::connect(&format!("10.0.0.{}:9092", 1 + round % 2)).await
        {
            let bytes = entropy::bytes16();
            let _ = writer.write_all(&bytes, false).await;
            let mut buffer = BytesMut::with_capacity(64);
            let read =
                madsim::time::timeout(Duration::from_secs(1), reader.read(&mut buffer)).await;
            note(&trace, format_args!("client read {:?}", read.is_ok()));
        }
        clock::sleep(Duration::from_millis(10)).await;
    }
}

async fn world() -> String {
    let (handle, trace) = (Handle::current(), Trace::default());
    let mut nodes = Vec::new();
    for index in 1..=2 {
        let shared = Arc::clone(&trace);
        let builder = handle
            .create_node()
            .ip(format!("10.0.0.{index}").parse().unwrap());
        nodes.push(
            builder
                .init(move || appender(Arc::clone(&shared)))
                .build()
                .id(),
        );
    }
    for node in &nodes {
        let knobs = DiskKnobs {
            sync_fail_per_million: 100_000,
            read_fail_per_million: 10_000,
            write_fail_per_million: 10_000,
            ..DiskKnobs::default()
        };
        fault::set_disk(*node, knobs);
    }
    for index in 3..=5 {
        let shared = Arc::clone(&trace);
        let builder = handle
            .create_node()
            .ip(format!("10.0.0.{index}").parse().unwrap());
        builder.init(move || client(Arc::clone(&shared))).build();
    }
    for _ in 0..10 {
        clock::sleep(Duration::from_millis(entropy::u64() % 500)).await;
        let node = nodes[(entropy::u64() % 2) as usize];
        fault::crash(node);
        note(
            &trace,
            format_args!("node {node} crashed: {:?}", fault::disk_counts(node)),
        );
        clock::sleep(Duration::from_millis(entropy::u64() % 50)).await;
        fault::restart(node);
    }
    fault::finish().await;
    assert_eq!(
        Arc::strong_count(&trace),
        6,
        "all tasks are dropped; five nodes can start again"
    );
    trace.lock().unwrap().clone()
}

fn story(seed: u64) -> String {
    Runtime::with_seed_and_config(seed, madsim::Config::default()).block_on(world())
}

#[test]
fn one_seed_tells_one_story() {
    let mut stories = BTreeSet::new();
    for seed in 0..10 {
        let first = story(seed);
        assert!(first.lines().count() > 100, "{first}");
        assert!(first == story(seed), "seed {seed} on the same thread");
        let elsewhere = std::thread::spawn(move || {
            // Another thread, on which the standard library's hash seeds have moved on.
            let _: Vec<HashMap<u8, u8>> = vec![HashMap::new(); 7];
            story(seed)
        });
        assert!(
            first == elsewhere.join().unwrap(),
            "seed {seed} on another thread"
        );
        stories.insert(first);
    }
    assert_eq!(stories.len(), 10, "and another seed another one");
}

/// Users' seeds and saved runs depend on these numbers.
#[test]
fn a_stream_keeps_its_numbers() {
    use highwater_io_sim::entropy;

    let mut stream = entropy::Stream::new(7, 3);
    assert_eq!(
        [
            stream.next_u64(),
            stream.scope(entropy::u64),
            stream.next_u64()
        ],
        [
            0x9c1b_0b5b_3e06_cf11,
            0xe7aa_ae83_73ac_3545,
            0x57c5_ca26_dfd8_5788
        ]
    );
}
