//! Reads the encodings of feature levels below 4, which hid new data in old fields. The rest of the core knows only the real fields.

mod peek;
mod records;
mod requests;

pub use peek::parse_listed_records;
pub(crate) use peek::{peek_row, peeked_partition};
pub(crate) use records::upgrade_records;
pub(crate) use requests::upgrade_registration;

#[cfg(test)]
mod tests;
