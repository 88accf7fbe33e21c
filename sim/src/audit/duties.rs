//! What a leader must have running. Without it records stay blocked, but only until the next election, which would hide the fault.

use highwater_core::coordinator::TRANSACTIONS_TOPIC;
use highwater_core::{BrokerId, Node, TimerId};

use super::{Checked, require};
use crate::world::OFFSETS;

pub(super) fn on_turn(me: BrokerId, node: &Node) -> Checked {
    for partition in node.partitions() {
        let members = partition
            .leading()
            .into_iter()
            .flat_map(|(leader, _)| &leader.in_sync.members);
        for &follower in members.filter(|id| **id != me) {
            require(
                node.due(&TimerId::Lag(follower)).is_some(),
                "leader-duties",
                || {
                    format!(
                        "nothing would remove broker {follower} from the ISR of {}",
                        partition.folder()
                    )
                },
            )?;
        }
        let is_coordinated = match partition.serving().filter(|_| !partition.is_suspended()) {
            Some(_) if partition.topic == OFFSETS => {
                node.coordinators().any(|one| one.log == partition.id)
            }
            Some(_) if partition.topic == TRANSACTIONS_TOPIC => {
                node.transactions().any(|one| one.log == partition.id)
            }
            _ => true,
        };
        require(is_coordinated, "leader-duties", || {
            format!("{} is served without a coordinator", partition.folder())
        })?;
    }
    Ok(())
}
