//! Reads the encodings of feature levels below 4, which hid new data in old fields. The rest of the core knows only the real fields.

mod records;
mod requests;

pub(crate) use records::upgrade_records;
pub(crate) use requests::upgrade_registration;

#[cfg(test)]
mod tests;
