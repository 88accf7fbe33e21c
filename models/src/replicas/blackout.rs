//! Blackouts: the power of all goes, the controller's too, and one disk loses the last batch that it had synced. Nobody can tell which. Two whole
//! logs are left, so nothing may be lost even if one more thing goes wrong, before or after.

use highwater_core::BrokerId;

use super::BROKERS;
use super::world::World;
use crate::disk::PowerCut;

impl World {
    /// The power goes: see [`crate::rig::Rig::rot`] for what becomes of the log of `damaged`.
    pub(super) fn black_out(&mut self, damaged: BrokerId, marked: bool) {
        self.blacked_out = Some(damaged);
        for id in BROKERS {
            if id == damaged {
                self.cluster.rot(id, marked);
            } else {
                self.cluster.crash(id, PowerCut::default());
            }
        }
        // The next controller has heard of nobody.
        self.cluster.depose();
    }

    /// Something else has gone wrong, and nothing more may: it could take the last whole log.
    pub(super) fn spare_the_rest(&mut self) {
        let left = &mut self.left;
        (left.crashes, left.elections, left.fences, left.lags) = (0, 0, 0, 0);
    }

    /// The damaged log lacks what was acknowledged, and is given the lead all the same.
    pub(super) fn the_shorter_leads(&self) -> bool {
        let lacks = |id| {
            self.acked
                .values()
                .any(|at| !self.content(id).contains_key(at))
        };
        let mut leading = self.leading().into_iter();
        leading.any(|(_, id)| Some(id) == self.blacked_out && lacks(id))
    }
}
