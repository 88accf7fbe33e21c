//! A look into nodes that are well, for what no client could tell: followers' high watermarks, replies that wait, all of the metadata.

pub(crate) mod deletions;
pub(crate) mod electable;
pub(crate) mod membership;
pub(crate) mod uploads;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::Node;
use highwater_core::invariant::rest::{has_gone_on, images_agree, internal_waits};
use highwater_io_sim::clock;
use madsim::task::NodeId;

use crate::library::cluster::Machine;
use crate::rest::comes_about;
use crate::world::World;

/// Longer than a node is ever without a turn: it sends heartbeats, or checks for logs to compact.
pub(crate) const TURN: Duration = Duration::from_secs(30);

thread_local! {
    /// The nodes that are to be looked at, and what was seen of them last.
    static SEEN: RefCell<BTreeMap<NodeId, Option<Node>>> = RefCell::default();
}

/// What nodes call after each turn.
pub(crate) fn witness(node: &Node) {
    crate::audit::on_turn(node);
    deletions::observe(node);
    electable::observe(node);
    membership::observe(node);
    uploads::observe(node);
    SEEN.with_borrow_mut(|seen| {
        if let Some(seen) = seen.get_mut(&madsim::plugin::node()) {
            seen.get_or_insert_with(|| node.clone());
        }
    });
}

/// Each of the nodes, after its next turn.
pub(crate) async fn look(nodes: &[&Machine]) -> Result<Vec<Node>, String> {
    let seen = look_within(nodes, TURN).await.into_iter();
    seen.map(|(id, seen)| seen.ok_or_else(|| format!("node {id} processes no event")))
        .collect()
}

/// Returns each node after its next turn, or `None` if it takes none within `limit`.
pub(crate) async fn look_within(
    nodes: &[&Machine],
    limit: Duration,
) -> BTreeMap<NodeId, Option<Node>> {
    SEEN.set(nodes.iter().map(|node| (node.id(), None)).collect());
    let ends = clock::mono() + limit;
    while clock::mono() < ends && SEEN.with_borrow(|seen| seen.values().any(Option::is_none)) {
        clock::sleep(Duration::from_millis(5)).await;
    }
    SEEN.take()
}

/// Waits until no node's metadata is more than a moment behind another's, or for two minutes.
///
/// A node that receives one entry at a time may gain only slowly on clients that keep changing the metadata.
pub(crate) async fn await_current_metadata(
    world: &World,
    nodes: &[&Machine],
) -> Result<(), String> {
    let (moment, ends) = (
        Duration::from_millis(300),
        clock::mono() + Duration::from_secs(120),
    );
    let indexes = async || {
        let seen = look(nodes).await?;
        Ok::<_, String>(Vec::from_iter(seen.iter().map(|node| node.image().index)))
    };
    let mut now = indexes().await?;
    let mut newest = now.iter().copied().max();
    while now.iter().copied().min() < newest && clock::mono() < ends {
        newest = now.iter().copied().max();
        clock::sleep(moment).await;
        world.got_on();
        now = indexes().await?;
    }
    Ok(())
}

/// Waits until one of `nodes` is the active controller, and the others have its metadata.
pub(crate) async fn await_controller(world: &World, nodes: &[&Machine]) -> Result<(), String> {
    let is_active = |node: &Node| node.status().is_controller;
    comes_about(async || match look(nodes).await?.iter().any(is_active) {
        true => Ok(()),
        false => Err("a majority of the voters elects no controller".to_owned()),
    })
    .await?;
    await_current_metadata(world, nodes).await
}

/// Checks that the requests which brokers send to themselves stop timing out. All nodes must be healthy.
pub(crate) async fn judge_retries(world: &World, nodes: &[&Machine]) {
    let waits = async || {
        Ok::<_, String>(Vec::from_iter(
            look(nodes).await?.iter().map(internal_waits),
        ))
    };
    let judged = comes_about(async || {
        let mut waiting = waits().await?;
        while let Some(&(id, deadline)) = waiting
            .iter()
            .flatten()
            .min_by_key(|(_, due)| due.as_micros())
        {
            clock::sleep(Duration::from_millis(100)).await;
            for (earlier, now) in waiting.iter_mut().zip(waits().await?) {
                earlier.retain(|wait| now.contains(wait));
            }
            if clock::mono() >= Duration::from_micros(deadline.as_micros()) {
                return Err(format!("internal requests keep timing out, such as {id:?}"));
            }
        }
        Ok(())
    });
    if let Err(what) = judged.await {
        world.violate("rests", what);
    }
}

/// Whatever the nodes have in their logs now is committed soon, whoever waits there is answered, and they have the same metadata.
pub(crate) async fn judge(world: &World, nodes: &[&Machine]) {
    let judged = async {
        let before = look(nodes).await?;
        comes_about(async || {
            let mut now = look(nodes).await?;
            for ((before, now), node) in before.iter().zip(&now).zip(nodes) {
                has_gone_on(before, now).map_err(|what| format!("node {}: {what}", node.id()))?;
            }
            // Uploads and administrators may keep the metadata moving, so the nodes are compared at equal indexes.
            let index = |node: &Node| node.image().index;
            now.sort_by_key(index);
            if now.first().map(index) < before.iter().map(index).max() {
                return Err("a node does not catch up with the metadata".to_owned());
            }
            // A difference at one index is final, so it is not retried.
            Ok(now
                .chunk_by(|a, b| index(a) == index(b))
                .try_for_each(images_agree))
        })
        .await?
    };
    if let Err(what) = judged.await {
        world.violate("rests", what);
    }
}
