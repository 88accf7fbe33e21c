//! Sets and raises `highwater.metadata.version`.
//!
//! A node stops at a level that it does not know, so an operator can raise the level only once every node supports the new one. The raise to
//! [`MIN_METADATA_VERSION`] waits for no node: a cluster below it has no other way to start, even if one of its brokers never returns.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::Controller;
use crate::command::{
    FEATURES, LATEST_METADATA_VERSION, METADATA_VERSION, MIN_METADATA_VERSION, Record,
    SAFE_DEFAULTS_METADATA_VERSION,
};
use crate::ids::BrokerId;
use crate::image::Image;
use crate::names::OFFSETS_TOPIC;
use crate::notice::Notice;
use crate::quorum::QuorumMember;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::{BrokerHeartbeatRequest, FeatureLevelRecord};

/// What a node's last heartbeat has reported.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Supported {
    epoch: i64,
    max_level: i16,
    is_min_isr_unset: bool,
}

impl Controller {
    /// Raises a level below [`MIN_METADATA_VERSION`], so that the active controller decides no request on such metadata.
    pub(crate) fn maybe_migrate(&mut self, turn: &mut Turn<'_>) {
        if needs_migration(self.planned(turn.image)) {
            self.propose(turn, Vec::new());
        }
    }

    /// Remembers what a broker supports.
    pub(super) fn note_supported(&mut self, image: &Image, request: &BrokerHeartbeatRequest) {
        if image.metadata_version() < LATEST_METADATA_VERSION {
            self.supported.insert(
                BrokerId(request.broker_id),
                Supported {
                    epoch: request.broker_epoch,
                    max_level: request.max_metadata_version,
                    is_min_isr_unset: request.is_min_isr_unset,
                },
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
        let is_unknown = |member: &&QuorumMember| {
            let supported = self.supported.get(&member.id).map_or(0, |it| it.max_level);
            member.is_controller
                && member.id != me
                && !image.brokers.contains_key(&member.id)
                && supported < level
        };
        if let Some(member) = turn.members.iter().find(is_unknown) {
            return Err(format!(
                "cannot raise {METADATA_VERSION} to {level}, because controller {} is down or runs an older release: upgrade it first",
                member.id
            ));
        }
        for (id, broker) in image.brokers.iter().filter(|(id, _)| **id != me) {
            let why = match self.supported.get(id) {
                Some(it) if it.epoch == broker.epoch && it.max_level < level => {
                    "runs an older release: upgrade it first"
                }
                Some(it) if it.epoch == broker.epoch => continue,
                _ if broker.fenced => {
                    "is down, so its release is unknown: start it, or unregister it"
                }
                _ => "has not yet reported its release to this controller: try again",
            };
            return Err(format!(
                "cannot raise {METADATA_VERSION} to {level}, because broker {id} {why}"
            ));
        }
        let is_unset = |id: &&BrokerId| match **id == me {
            true => turn.config.is_broker && turn.config.is_min_isr_unset(),
            false => self.supported[id].is_min_isr_unset,
        };
        let brokers = (image.brokers.keys()).filter(|_| level >= SAFE_DEFAULTS_METADATA_VERSION);
        Ok(Record::FeatureLevel(FeatureLevelRecord {
            name: Str::from_static(METADATA_VERSION),
            level,
            brokers_without_min_isr: brokers.filter(is_unset).map(|id| id.0).collect(),
        }))
    }
}

fn feature_level(name: &'static str, level: i16) -> Record {
    Record::FeatureLevel(FeatureLevelRecord {
        name: Str::from_static(name),
        level,
        ..FeatureLevelRecord::default()
    })
}

/// Returns the feature levels of a cluster that has had none.
pub(super) fn initial_features(turn: &Turn<'_>) -> impl Iterator<Item = Record> + use<> {
    let metadata_version = turn.config.initial_metadata_version;
    FEATURES.iter().map(move |feature| match feature.name {
        METADATA_VERSION => feature_level(METADATA_VERSION, metadata_version),
        name => feature_level(name, *feature.levels.end()),
    })
}

fn needs_migration(image: &Image) -> bool {
    image.cluster_id.is_some() && image.metadata_version() < MIN_METADATA_VERSION
}

/// Returns the records that take stored metadata to a supported level, or none if it has one.
///
/// They precede every registration. A broker opens no log before it is registered, so it never acts on the older metadata.
pub(super) fn migration(turn: &mut Turn<'_>, image: &Image) -> Vec<Record> {
    if image.is_format_0() {
        migration_of_format_0(turn, image)
    } else if needs_migration(image) {
        Vec::from([feature_level(METADATA_VERSION, MIN_METADATA_VERSION)])
    } else {
        Vec::new()
    }
}

/// Also keeps the brokers' default retention from deleting the records of format 0.
fn migration_of_format_0(turn: &mut Turn<'_>, image: &Image) -> Vec<Record> {
    let configs = image.retention_of_format_0(turn.config);
    for of_topic in configs.chunk_by(|one, next| one.resource == next.resource) {
        let added = of_topic.iter().map(|config| {
            (
                config.name.clone(),
                config.value.clone().unwrap_or_default(),
            )
        });
        turn.notice(Notice::TopicMigrated {
            name: of_topic[0].resource.clone(),
            added_configs: added.collect(),
        });
    }
    for (name, topic) in image
        .topics
        .iter()
        .filter(|(name, _)| **name != OFFSETS_TOPIC)
    {
        let deleting = topic.configs.iter().filter(|(key, value)| match &***key {
            "retention.ms" | "retention.bytes" => !value.starts_with('-'),
            "cleanup.policy" => value.contains("compact"),
            _ => false,
        });
        for (key, value) in deleting {
            turn.notice(Notice::RetentionEnforced {
                name: name.clone(),
                key: key.clone(),
                value: value.clone(),
            });
        }
    }
    let configs = configs.into_iter().map(Record::Config);
    initial_features(turn).chain(configs).collect()
}
