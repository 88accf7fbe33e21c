//! What each node knows of the quorum's members.

use std::cell::RefCell;
use std::collections::BTreeMap;

use highwater_core::{Node, QuorumMember};
use madsim::task::NodeId;

use crate::library::cluster::Machine;

#[derive(Default)]
struct View {
    members: Vec<QuorumMember>,
    /// The node id of each voter whose removal this node has seen.
    removals: Vec<i32>,
}

thread_local! {
    static VIEWS: RefCell<BTreeMap<NodeId, View>> = RefCell::default();
}

pub(super) fn observe(node: &Node) {
    VIEWS.with_borrow_mut(|views| {
        let (view, members) = (
            views.entry(madsim::plugin::node()).or_default(),
            node.members(),
        );
        if view.members != members {
            let is_removed = |old: &&QuorumMember| {
                old.is_voter && !members.iter().any(|new| new.id == old.id && new.is_voter)
            };
            view.removals
                .extend(view.members.iter().filter(is_removed).map(|old| old.id.0));
            view.members = members.to_vec();
        }
    });
}

/// Returns what `observer` knew of `node` after its last turn.
pub(crate) fn member(observer: &Machine, node: &Machine) -> Option<QuorumMember> {
    VIEWS.with_borrow(|views| {
        views
            .get(&observer.id())?
            .members
            .iter()
            .find(|member| member.id.0 == node.broker)
            .cloned()
    })
}

/// Returns how often other nodes have seen `node` leave the voters.
pub(crate) fn removals(node: &Machine) -> usize {
    VIEWS.with_borrow(|views| {
        let others = views.iter().filter(|(id, _)| **id != node.id());
        others
            .flat_map(|(_, view)| &view.removals)
            .filter(|id| **id == node.broker)
            .count()
    })
}
