//! What the controller does about replicas that are online although their brokers have found corruption in them.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::Controller;
use super::elections::change;
use crate::command::Record;
use crate::ids::BrokerId;
use crate::image::Image;
use crate::wire::Uuid;
use crate::wire::generated::BrokerHeartbeatRequest;

impl Controller {
    /// Replaces what is known of a broker's corrupt replicas. Every heartbeat lists all of them.
    pub(super) fn note_corruption(&mut self, request: &BrokerHeartbeatRequest) {
        let (id, logs) = (
            BrokerId(request.broker_id),
            request
                .corrupt_logs
                .iter()
                .map(|log| (log.topic_id, log.partition)),
        );
        match BTreeSet::from_iter(logs) {
            logs if logs.is_empty() => self.corrupt.remove(&id),
            logs => self.corrupt.insert(id, logs),
        };
    }

    pub(super) fn is_corrupt(&self, id: BrokerId, key: (Uuid, i32)) -> bool {
        self.corrupt
            .get(&id)
            .is_some_and(|logs| logs.contains(&key))
    }

    /// Returns the elections that move leadership from the corrupt replicas of `leader` to intact ISR members. It skips the partitions in
    /// `offline`, which get their own change.
    pub(super) fn replace_corrupt_leader(
        &self,
        image: &Image,
        leader: BrokerId,
        offline: &BTreeSet<(Uuid, i32)>,
    ) -> Vec<Record> {
        let elect = |&key: &(Uuid, i32)| {
            let partition = image.partition(key.0, key.1)?;
            let is_intact = |id: &BrokerId| {
                partition.isr.contains(id)
                    && self.is_usable(image, key, *id)
                    && !self.is_corrupt(*id, key)
            };
            let next = partition.replicas.iter().copied().find(is_intact)?;
            (partition.leader == Some(leader)).then(|| change(key.0, key.1, None, Some(Some(next))))
        };
        let corrupt = self.corrupt.get(&leader).into_iter().flatten();
        corrupt
            .filter(|key| !offline.contains(key))
            .filter_map(elect)
            .collect()
    }
}
