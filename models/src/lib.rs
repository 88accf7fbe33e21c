//! Models: worlds of real core nodes that stateright explores exhaustively within stated bounds. One question
//! per file.
//!
//! This crate is internal to Highwater. Any release may change it.

pub mod cluster;
pub mod consumer_groups;
pub mod disk;
pub mod groups;
pub mod links;
pub mod offsets;
pub mod one_log;
pub mod quorum;
pub mod replicas;
pub mod report;
mod rest;
pub mod rig;
pub mod share_groups;
pub mod shared;
pub mod tiering;
pub mod transactions;
pub mod twin;
pub mod walk;
