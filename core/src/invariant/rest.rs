//! REST: what must come about in nodes that are well, and that no client could tell. Whoever asks does so again until it holds, or a bound is over.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::ids::{ConnId, ReqId};
use crate::node::Node;
use crate::replica::Partition;
use crate::time::{Time, TimerId};

/// While clients go on: all that a node had `before` in its logs is committed by `now`, wherever anything can be, and whoever waited has been answered.
///
/// # Errors
/// What stands still.
pub fn has_gone_on(before: &Node, now: &Node) -> Result<(), String> {
    let may_commit = |partition: &&Partition| {
        let image = now.image().partition(partition.topic_id, partition.number);
        let least = partition.settings.min_insync_replicas;
        image.is_some_and(|image| image.leader.is_some() && image.isr.len() >= least)
    };
    for partition in now.partitions().filter(may_commit) {
        let end = |partition: &Partition| Some(partition.log()?.end());
        let then = before.replicas().table().get(partition.id).and_then(end);
        let folder = partition.folder();
        let is = end(partition).ok_or_else(|| format!("{folder} has no open log"))?;
        // Its end may have been cut since.
        let (hw, end) = (partition.hw(), then.unwrap_or(0).min(is));
        if hw < end {
            return Err(format!(
                "{folder}: the high watermark stays at {hw}, below the log end {end}"
            ));
        }
    }
    let waited: BTreeSet<ReqId> = before.parked().collect();
    // The broker reuses the ids of its own requests, so only the deadline tells a retry from the request before it.
    let is_retry = |id: &ReqId| {
        let timer = TimerId::Park(*id);
        id.conn == ConnId::OWN && before.due(&timer) != now.due(&timer)
    };
    match now.parked().find(|id| waited.contains(id) && !is_retry(id)) {
        Some(id) => Err(format!(
            "request {id:?} is still pending: {:?}",
            now.park().peek(id)
        )),
        None => Ok(()),
    }
}

/// Returns the requests that a broker has sent to itself and that wait, with their deadlines.
pub fn internal_waits(node: &Node) -> Vec<(ReqId, Time)> {
    let own = node.parked().filter(|id| id.conn == ConnId::OWN);
    own.filter_map(|id| Some((id, node.due(&TimerId::Park(id))?)))
        .collect()
}

/// All have applied the same commands, and have made the same of them.
///
/// # Errors
/// Who differs.
pub fn images_agree(nodes: &[Node]) -> Result<(), String> {
    match nodes
        .array_windows()
        .find(|[one, other]| one.image() != other.image())
    {
        Some([one, other]) => Err(format!(
            "broker {} has {:?}, and broker {} has {:?}",
            one.broker_id(),
            one.image(),
            other.broker_id(),
            other.image()
        )),
        None => Ok(()),
    }
}
