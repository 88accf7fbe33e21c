//! The refusals that depend on what the data directory holds.

use std::io;

use super::journal::{FOLDER, read_intact};
use crate::config::settings::{ALLOW_UNPROTECTED, Settings};
use crate::storage::claim;

/// Checks that a node with these settings may start on its data directory. Changes nothing, so that `--check` can call it too.
///
/// # Errors
/// With one line for each refusal, or if the directory cannot be read.
pub async fn preflight(settings: &Settings) -> io::Result<()> {
    let mut refusals = settings.founding_refusals.clone();
    if !refusals.is_empty() && claim::is_founded(&settings.data).await? {
        for warning in refusals.drain(..) {
            tracing::warn!(event = "config_warning", "{warning}");
        }
    }
    let is_confined = settings.security.is_controller_confined;
    let replicated: Vec<_> = (settings.initial_topics.iter())
        .filter(|topic| match topic.replication_factor {
            -1 => settings.config.sets_replication_factor && settings.config.replication_factor > 1,
            factor => factor > 1,
        })
        .filter(|_| !may_be_joined(settings))
        .collect();
    if is_confined || !replicated.is_empty() {
        let (saved, _) = read_intact(&settings.data.join(FOLDER)).await?;
        let (image, members) = (saved.latest_image(), saved.members());
        let mut nodes =
            (members.iter().map(|member| member.id)).chain(image.brokers.keys().copied());
        match nodes.find(|id| *id != settings.config.broker) {
            Some(other) if is_confined => refusals.push(format!(
                "clients must log in, but the controller listener, which node {other} needs, would serve records without a login: \
                 secure it, or accept the risk with {ALLOW_UNPROTECTED}=true; see docs/security.md#the-controller-listener"
            )),
            Some(_) => {}
            None => refusals.extend(replicated.iter().filter(|topic| !image.topics.contains_key(&topic.name)).map(|topic| {
                format!("KAFKA_CREATE_TOPICS: {} needs several brokers, but this node is alone: give the topic 1 replica", topic.name)
            })),
        }
    }
    if refusals.is_empty() {
        return Ok(());
    }
    Err(io::Error::other(refusals.join("\n")))
}

fn may_be_joined(settings: &Settings) -> bool {
    !settings.is_standalone()
        || settings.brokers_listen.is_some() && !settings.security.is_controller_confined
}
