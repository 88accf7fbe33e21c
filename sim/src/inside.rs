//! A look into nodes that are well, for what no client could tell: followers' high watermarks, replies that wait, all of the metadata.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::Node;
use highwater_core::invariant::rest::{has_gone_on, images_agree};
use highwater_io_sim::clock;
use madsim::task::NodeId;

use crate::cluster::Machine;
use crate::rest::comes_about;
use crate::world::World;

/// Longer than a node is ever without a turn: it sends heartbeats.
const TURN: Duration = Duration::from_secs(10);

thread_local! {
    /// The nodes that are to be looked at, and what was seen of them last.
    static SEEN: RefCell<BTreeMap<NodeId, Option<Node>>> = RefCell::default();
}

/// What nodes call after each turn.
pub(crate) fn witness(node: &Node) {
    SEEN.with_borrow_mut(|seen| {
        if let Some(seen) = seen.get_mut(&madsim::plugin::node()) {
            seen.get_or_insert_with(|| node.clone());
        }
    });
}

/// Each of the nodes, after its next turn.
pub(crate) async fn look(nodes: &[&Machine]) -> Result<Vec<Node>, String> {
    SEEN.set(nodes.iter().map(|node| (node.id(), None)).collect());
    let ends = clock::mono() + TURN;
    while clock::mono() < ends && SEEN.with_borrow(|seen| seen.values().any(Option::is_none)) {
        clock::sleep(Duration::from_millis(5)).await;
    }
    let seen = SEEN.take().into_iter();
    seen.map(|(id, seen)| seen.ok_or_else(|| format!("node {id} takes no turn")))
        .collect()
}

/// Whatever the nodes have in their logs now is committed soon, whoever waits there is answered, and they have the same metadata.
pub(crate) async fn judge(world: &World, nodes: &[&Machine]) {
    let judged = async {
        let before = look(nodes).await?;
        comes_about(async || {
            let now = look(nodes).await?;
            for ((before, now), node) in before.iter().zip(&now).zip(nodes) {
                has_gone_on(before, now).map_err(|what| format!("node {}: {what}", node.id()))?;
            }
            images_agree(&now)
        })
        .await
    };
    if let Err(what) = judged.await {
        world.violate("rests", what);
    }
}
