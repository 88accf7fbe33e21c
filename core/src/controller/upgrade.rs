//! Raises `highwater.metadata.version`. A node stops at a level that it does not know, so every node must support the new one first.

use alloc::format;
use alloc::string::String;

use super::Controller;
use crate::command::{
    LATEST_METADATA_VERSION, METADATA_VERSION, RECOVERY_METADATA_VERSION, Record,
};
use crate::ids::BrokerId;
use crate::image::Image;
use crate::quorum::QuorumMember;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::{BrokerHeartbeatRequest, FeatureLevelRecord};

impl Controller {
    /// Remembers what a broker supports. Release 0.1.0 would drop this from its snapshots, so it is not in the metadata.
    pub(super) fn note_supported(&mut self, image: &Image, request: &BrokerHeartbeatRequest) {
        if image.metadata_version() < LATEST_METADATA_VERSION {
            self.supported.insert(
                BrokerId(request.broker_id),
                (request.broker_epoch, request.max_metadata_version),
            );
        }
    }

    /// Returns the record that raises the level.
    ///
    /// # Errors
    /// Names a registered broker or a controller that is not known to support it.
    pub(crate) fn plan_metadata_version(
        &self,
        turn: &Turn<'_>,
        level: i16,
    ) -> Result<Record, String> {
        let (image, me) = (self.planned(turn.image), turn.me());
        // Release 0.2.0 was the first with dedicated controllers, and they report no level.
        let is_unknown = |member: &&QuorumMember| {
            let supported = self
                .supported
                .get(&member.id)
                .map_or(0, |(_, level)| *level);
            member.is_controller
                && member.id != me
                && !image.brokers.contains_key(&member.id)
                && supported < level
        };
        if let Some(member) = turn
            .members
            .iter()
            .find(is_unknown)
            .filter(|_| level >= RECOVERY_METADATA_VERSION)
        {
            return Err(format!(
                "cannot raise {METADATA_VERSION} to {level}, because controller {} is down or runs an older release: upgrade it first",
                member.id
            ));
        }
        for (id, broker) in image.brokers.iter().filter(|(id, _)| **id != me) {
            let why = match self.supported.get(id) {
                Some(&(epoch, supported)) if epoch == broker.epoch && supported < level => {
                    "runs an older release: upgrade it first"
                }
                Some(&(epoch, _)) if epoch == broker.epoch => continue,
                _ if broker.fenced => {
                    "is down, so its release is unknown: start it, or unregister it"
                }
                _ => "has not yet reported its release to this controller: try again",
            };
            return Err(format!(
                "cannot raise {METADATA_VERSION} to {level}, because broker {id} {why}"
            ));
        }
        let name = Str::from_static(METADATA_VERSION);
        Ok(Record::FeatureLevel(FeatureLevelRecord {
            name,
            level,
            ..FeatureLevelRecord::default()
        }))
    }
}
