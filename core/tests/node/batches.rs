//! What is a batch, and how much goes into one.

use highwater_core::ErrorCode;
use highwater_core::records::build::{NewRecord, Producer, fitting};
use highwater_core::records::{HEADER_LEN, check_client};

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
    assert_eq!([size, size - 1].map(|most| fitting(&records, most)), [2, 1]);
}
