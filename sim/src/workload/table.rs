//! The clients that every drawn topic has besides its readers: an administrator, producers, and the final checks.

mod admin;
mod reader;
mod replicas;
mod writer;

pub(crate) use admin::Admin;
pub(crate) use reader::{read_all, scan};
pub(crate) use replicas::check_replicas;
pub(crate) use writer::Writer;

use crate::client::Client;

/// Returns the address of a partition's leader, as a random node reports it after a backoff.
async fn find_leader(client: &mut Client, partition: i32) -> Option<String> {
    client.back_off().await;
    let topic = client.describe(&client.topic.name.clone()).await.ok()??;
    topic.leaders.into_iter().nth(partition as usize)?
}
