//! What the controller does about replicas that have the records of a lost object. Only a leader uploads, so such a replica must lead.
//!
//! A broker reports only an object that it has failed to read, and none that a listing has lacked. A late listing therefore moves no
//! leader. A leader that reports a copy itself stays, so two holders do not take turns.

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
    /// Replaces what is known of a broker's last copies. Every heartbeat lists all of them.
    pub(super) fn note_last_copies(&mut self, request: &BrokerHeartbeatRequest) {
        let id = BrokerId(request.broker_id);
        let logs = (request.last_copies.iter()).map(|log| (log.topic_id, log.partition));
        match BTreeSet::from_iter(logs) {
            logs if logs.is_empty() => self.last_copies.remove(&id),
            logs => self.last_copies.insert(id, logs),
        };
    }

    /// Returns true if a replica could upload a lost object again. One that is down, corrupt or keeps stepping down must not hold up other changes.
    pub(super) fn can_restore_object(&self, image: &Image, key: (Uuid, i32), id: BrokerId) -> bool {
        (self.last_copies.get(&id)).is_some_and(|logs| logs.contains(&key))
            && self.is_usable(image, key, id)
            && self.is_trusted(id, key.0, key.1)
    }

    /// Returns the elections that make `holder` the leader where it has a last copy. It skips the partitions in `offline`.
    pub(super) fn elect_last_copies(
        &self,
        image: &Image,
        holder: BrokerId,
        offline: &BTreeSet<(Uuid, i32)>,
    ) -> Vec<Record> {
        let elect = |&key: &(Uuid, i32)| {
            let partition = image.partition(key.0, key.1)?;
            let is_needed = !self.can_restore_object(image, key, partition.leader?);
            let may_lead = partition.isr.contains(&holder)
                && !offline.contains(&key)
                && self.can_restore_object(image, key, holder);
            (is_needed && may_lead).then(|| change(key.0, key.1, None, Some(Some(holder))))
        };
        let copies = self.last_copies.get(&holder).into_iter().flatten();
        copies.filter_map(elect).collect()
    }
}
