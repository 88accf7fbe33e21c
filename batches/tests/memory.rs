//! What a small batch may cost whoever looks inside. It is measured in a process where nothing else happens.

#![cfg(target_os = "linux")]

use highwater_batches::compaction::in_memory;
use highwater_batches::pack;
use highwater_core::Wall;
use highwater_core::log::{Roll, Rules};
use highwater_core::records::build::{EMPTY, with_header};
use highwater_core::records::{Compression, Header, check_client};
use highwater_core::recovery::Recovered;

/// The most bytes that this process has had in memory.
fn peak() -> usize {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux tells");
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kilobytes = line.and_then(|line| line.trim_end_matches("kB").trim().parse::<usize>().ok());
    kilobytes.expect("it is a number") * 1024
}

#[test]
fn a_record_with_a_million_headers_is_compacted_in_the_memory_that_its_bytes_take() {
    // Its length; attributes, time and offset; a key and no value; 2^20 headers, whose names and values are empty.
    let mut record = vec![
        0x94, 0x80, 0x80, 0x02, 0, 0, 0, 2, b'k', 1, 0x80, 0x80, 0x80, 0x01,
    ];
    record.resize(record.len() + (2 << 20), 0);
    let header = Header { count: 1, ..EMPTY };
    check_client(with_header(&header, &record).bytes()).expect("a broker takes it");
    let codec = Compression::Lz4;
    let batch = with_header(&header.with_compression(codec), &pack(codec, &record));
    let mut log = Recovered::empty().into_log();
    log.append(&batch, 0, Roll::at(1 << 20));
    log.seal();
    let rules = Rules {
        dirty_millionths: 0,
        min_lag_ms: 0,
        max_lag_ms: i64::MAX,
        delete_retention_ms: 10,
        segment_bytes: 1 << 20,
    };
    let plan = log.compaction(&rules, 1, Wall(0), true).expect("it is due");
    let before = peak();
    let (made, _) = in_memory(&plan, 1000, |_| batch.bytes().clone());
    let took = peak() - before;
    assert_ne!(made[0].2, batch.bytes(), "it was written anew");
    assert!(took < 10 * record.len(), "{took} bytes");
}
