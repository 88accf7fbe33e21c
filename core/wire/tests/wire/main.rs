//! The wire format: golden bytes, messages and primitives.

mod golden;
mod listing;
mod messages;
mod primitives;
