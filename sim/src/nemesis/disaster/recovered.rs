//! What `highwater recover` promises once it has succeeded.
//!
//! | Property | What must hold at the end |
//! | --- | --- |
//! | `recovery-lasts` | The recovered cluster has an active controller, and each broker on which the command succeeded is unfenced in it. |

use highwater_core::BrokerId;
use highwater_core::invariant::history::Violation;
use highwater_core::wire::Uuid;

use crate::inside;
use crate::library::cluster::Machine;

pub(super) struct Recovered {
    /// The internal cluster id.
    pub(super) id: Uuid,
    pub(super) brokers: Vec<i32>,
}

impl Recovered {
    pub(super) async fn check(&self, nodes: &[&Machine]) -> Result<(), Violation> {
        let running = Vec::from_iter(nodes.iter().copied().filter(|node| !node.is_down()));
        let seen = inside::look_within(&running, inside::TURN).await;
        let controller = (seen.values().flatten())
            .find(|node| node.status().is_controller && node.image().cluster_id == Some(self.id));
        let what = match controller.map(|node| node.image()) {
            None => "the recovered cluster has no active controller".to_owned(),
            Some(image) => match (self.brokers.iter()).find(|id| !image.is_alive(BrokerId(**id))) {
                None => return Ok(()),
                Some(id) => format!("broker {id} has not joined the recovered cluster"),
            },
        };
        let property = "recovery-lasts";
        Err(Violation { property, what })
    }
}
