//! A small client of any Kafka cluster: it finds who can answer, speaks the newest version that both know, tries again
//! what may pass, and says what to do about the rest.
//!
//! Ask with [`Client::ask`] in the protocol's own messages; what takes more than one request has a method of its own.

pub mod assign;
mod client;
mod codes;
mod commit;
mod connection;
mod error;
mod fetch;
mod fetcher;
mod io;
mod link;
mod member;
mod offsets;
mod produce;
mod routing;
mod topics;
mod transaction;
mod versions;

pub use assign::{Share, share};
pub use client::{Client, Verdict, Whom};
pub use codes::{Code, about};
pub use commit::Committed;
pub use connection::{Connection, Pending};
pub use error::Error;
pub use fetch::Fetched;
pub use fetcher::{Fetcher, Isolation, Positions};
pub use member::Member;
pub use offsets::When;
pub use produce::{Acks, Producer};
pub use topics::Topic;
