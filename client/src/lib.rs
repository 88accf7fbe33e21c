//! A small client for any Kafka cluster. It runs on tokio, and unchanged inside a `highwater-sim` simulation.
//!
//! Applications use [`KafkaProducer`] and [`KafkaConsumer`]. This one copies records exactly once:
//!
//! ```no_run
//! use std::time::Duration;
//! use highwater_client::{Config, Error, KafkaConsumer, KafkaProducer};
//!
//! async fn copy(bootstrap_servers: &str) -> Result<(), Error> {
//!     let config = Config::new(bootstrap_servers);
//!     let mut producer = KafkaProducer::transactional(&config, "copier").await?;
//!     let mut consumer = KafkaConsumer::subscribe(&config, "copiers", &["input"])?;
//!     loop {
//!         let records = consumer.poll(Duration::from_secs(1)).await?;
//!         if records.is_empty() {
//!             continue;
//!         }
//!         producer.begin_transaction().await?;
//!         for record in records {
//!             producer.send("output", record.key.unwrap_or_default(), record.value.unwrap_or_default()).await?;
//!         }
//!         producer.send_offsets_to_transaction(&consumer).await?;
//!         producer.commit_transaction().await?;
//!     }
//! }
//! ```
//!
//! [`KafkaShareConsumer`] reads a topic as a queue, and acknowledges each record.
//!
//! Every call of these three is safe to cancel, for example in a `select!`. Each type says what a cancelled call means.

mod addresses;
#[doc(hidden)]
pub mod admin;
#[doc(hidden)]
pub mod assign;
mod assignors;
mod background;
#[cfg(feature = "backup")]
#[doc(hidden)]
pub mod backup;
mod bulk;
mod client;
mod codes;
mod commit;
mod config;
mod configs;
mod connection;
mod consumer;
mod error;
mod fetch;
mod fetcher;
#[doc(hidden)]
pub mod health;
mod io;
mod known_brokers;
mod link;
mod member;
#[doc(hidden)]
pub mod mirror;
mod offsets;
mod partitioner;
mod peek;
mod pipeline;
mod produce;
mod producer;
mod records;
mod routing;
mod share;
#[doc(hidden)]
pub mod shell;
mod subscription;
mod topics;
mod transaction;
mod versions;

pub use commit::Committed;
pub use config::{Assignor, Config, OffsetReset};
pub use consumer::{
    ConsumerRecord, GroupMetadata, KafkaConsumer, RebalanceContext, RebalanceListener,
};
pub use error::Error;
pub use fetcher::Isolation;
pub use highwater_batches::{Header, Record};
pub use highwater_core::records::Compression;
pub use highwater_security::{ClientSecurity, ConfigError};
pub use partitioner::Partitioner;
pub use produce::Acks;
pub use producer::{DeliveryFuture, KafkaProducer, ProducerRecord, RecordMetadata};
pub use share::{AcknowledgeType, KafkaShareConsumer, ShareRecord};

// For Highwater's own crates.
#[doc(hidden)]
pub use self::{
    assign::{Share, share},
    client::{Client, Verdict, Whom},
    codes::{Code, about},
    connection::{Connection, Pending},
    fetch::Fetched,
    fetcher::{Fetcher, Positions},
    known_brokers::KnownBrokers,
    member::Member,
    offsets::When,
    partitioner::partition_of,
    pipeline::Pipeline,
    produce::Producer,
    topics::Topic,
};

/// Waits for `duration`: in virtual time inside a simulation, and on tokio's timer otherwise.
pub async fn sleep(duration: std::time::Duration) {
    io::clock::sleep(duration).await;
}

/// Marks a step at which a simulation may kill or pause the process, such as between two writes to a database. Outside a simulation
/// it does nothing.
pub async fn crash_point(name: &str) {
    io::crash_point(name).await;
}
