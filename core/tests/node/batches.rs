//! What is a batch, and how much goes into one.

use highwater_core::ErrorCode;
use highwater_core::records::build::{EMPTY, NewRecord, Producer, fitting, with_header};
use highwater_core::records::read::Records;
use highwater_core::records::{HEADER_LEN, Header, check_client};

use crate::alone::one_batch;

/// No checksum covers the format, and no consumer gets past one that it does not know.
#[test]
fn a_batch_of_a_later_format_is_refused() {
    const MAGIC_AT: usize = 16;
    let mut bytes = one_batch(Producer::NONE).bytes().to_vec();
    bytes[MAGIC_AT] = 3;
    assert_eq!(check_client(&bytes.into()), Err(ErrorCode::CorruptMessage));
}

/// Of two batches a crash may leave one.
#[test]
fn records_that_just_fit_a_batch_stay_together() {
    let records = [NewRecord::default(), NewRecord::default()];
    let size = HEADER_LEN + 2 * records[0].size();
    assert_eq!(
        [size, size - 1, 0].map(|most| fitting(&records, most)),
        [2, 1, 1]
    );
}

/// Length, attributes, time, offset, key, value and headers, in zig-zag: 1 is null, and 2 is one.
#[test]
fn a_record_is_taken_only_if_consumers_can_read_it() {
    let of = |record| with_header(&Header { count: 1, ..EMPTY }, record);
    let headed = of(&[18, 0, 0, 0, 1, 1, 2, 0, 2, b'v']);
    assert!(check_client(headed.bytes()).is_ok());
    assert!(Records::of(&headed).all(|record| record.is_ok()));
    for (why, record) in [
        ("fewer headers than none", &[12, 0, 0, 0, 1, 1, 1][..]),
        ("a header without a name", &[16, 0, 0, 0, 1, 1, 2, 1, 1]),
        ("a byte too many", &[14, 0, 0, 0, 1, 1, 0, 0]),
    ] {
        let checked = check_client(of(record).bytes());
        assert_eq!(checked, Err(ErrorCode::InvalidRecord), "{why}");
    }
}

#[test]
fn reading_ends_at_a_record_that_is_cut_short() {
    for record in [&[0][..], &[12, 0], &[14, 0, 0, 0, 1, 1, 2, 0]] {
        let batch = with_header(&Header { count: 2, ..EMPTY }, record);
        let read: Vec<bool> = Records::of(&batch).map(|one| one.is_ok()).collect();
        assert_eq!(read, [false], "{record:?}");
    }
}

#[test]
fn records_that_are_packed_are_not_looked_at() {
    const GZIP: i16 = 1;
    let header = Header {
        count: 1,
        attributes: GZIP,
        ..EMPTY
    };
    assert!(check_client(with_header(&header, b"packed").bytes()).is_ok());
}

#[test]
fn what_compaction_must_keep_is_told_by_the_header() {
    const CONTROL: i16 = 1 << 5;
    const DELETE_HORIZON: i16 = 1 << 6;
    let of = |attributes, producer_id| Header {
        attributes,
        producer_id,
        base_timestamp: 5,
        ..EMPTY
    };
    assert!(of(0, -1).is_hole() && !of(0, 7).is_hole() && !of(CONTROL, -1).is_hole());
    let horizons = [0, DELETE_HORIZON].map(|attributes| of(attributes, -1).delete_horizon());
    assert_eq!(horizons, [None, Some(5)]);
}
