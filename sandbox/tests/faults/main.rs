//! Shows the effect of each fault on a real client.

mod leaders;
mod lifecycle;
mod network;
mod nodes;
mod responses;
mod support;
