//! Runs the client commands against a real node.

mod admin;
mod groups;
mod node;
mod records;
mod sandbox;
mod transactions;
