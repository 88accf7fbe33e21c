//! A leader has a timer for each follower in an ISR. Without it, a follower that stops fetching would block the partition.

use highwater_core::{BrokerId, Node, TimerId};

use super::{Checked, require};

pub(super) fn on_turn(me: BrokerId, node: &Node) -> Checked {
    for partition in node.partitions() {
        let members = partition
            .leading()
            .into_iter()
            .flat_map(|(leader, _)| &leader.in_sync.members);
        for &follower in members.filter(|id| **id != me) {
            require(
                node.due(&TimerId::Lag(follower)).is_some(),
                "lag-watched",
                || {
                    format!(
                        "nothing would remove broker {follower} from the ISR of {}",
                        partition.folder()
                    )
                },
            )?;
        }
    }
    Ok(())
}
