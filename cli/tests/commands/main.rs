//! Runs the client commands against a real node.

mod admin;
mod backup;
mod console;
mod copied_queues;
mod down_broker;
mod findings;
mod groups;
mod kafka_tools;
mod long_running;
mod mirror;
mod node;
mod perf;
mod queues;
mod records;
mod restores;
mod sandbox;
mod test;
mod tiering;
mod transactions;
mod upgrade;
