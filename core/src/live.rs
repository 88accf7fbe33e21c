//! What Highwater's own drivers use: [`Node::start`](crate::Node::start), [`Node::step`](crate::Node::step), and these types.
//!
//! **Unstable.** Any release may change them. They are exhaustive, so that the compiler makes every driver handle a new effect.

pub use crate::command::{
    Command, FEATURES, LATEST_METADATA_VERSION, Record, TAGGED_FIELDS_METADATA_VERSION,
};
pub use crate::effect::{Effect, Outbox};
pub use crate::event::{
    CorruptRange, Event, MetaEvent, QuarantinedCopy, QuarantinedLog, Sign, StoredRecord,
};
pub use crate::handlers::api_versions;
pub use crate::image::is_valid_topic_config;
pub use crate::monitoring::ask_leader;
pub use crate::node::uncommitted;
pub use crate::older_releases::parse_listed_records;
pub use crate::protocol::{
    APIS, Answer, Body, Control, FetchReply, Reply, Request, Response, decode, decode_from, served,
};
