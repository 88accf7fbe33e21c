//! Creates `__consumer_offsets` and `__transaction_state` when a client first needs them.

use alloc::string::ToString;
use alloc::vec::Vec;

use crate::config::ReplicationFactor;
use crate::handlers::topics::create_needed;
use crate::ids::BrokerId;
use crate::image::usable_brokers;
use crate::names::OFFSETS_TOPIC;
use crate::notice::Notice;
use crate::protocol::{Asked, Body, Response};
use crate::turn::{Then, Turn};
use crate::wire::Str;
use crate::wire::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};

impl ReplicationFactor {
    /// Returns the factor for a topic that is created now.
    fn decide(self, turn: &Turn<'_>) -> i16 {
        let is_observer = |id: &BrokerId| turn.member(*id).is_some_and(|member| !member.is_voter);
        // The voters are not all the brokers, so more may be about to register.
        if self.is_configured && turn.image.brokers.keys().any(is_observer) {
            return self.wanted;
        }
        let brokers = i16::try_from(usable_brokers(turn.image)).unwrap_or(i16::MAX);
        brokers.clamp(self.min, self.wanted)
    }
}

/// Returns the request that creates the internal topic `name`, or `None` if it is not one.
pub(super) fn internal_topic(turn: &mut Turn<'_>, name: &Str) -> Option<CreatableTopic> {
    let config = turn.config;
    let factor = config.internal_factor(name)?;
    let replication_factor = factor.decide(turn);
    let brokers = usable_brokers(turn.image);
    if brokers < replication_factor as usize {
        let topic = name.clone();
        turn.notice(Notice::InternalTopicWaits {
            topic,
            replication_factor,
            brokers,
        });
    }
    let setting = |name: &'static str, value: Str| CreatableTopicConfig {
        name: Str::from_static(name),
        value: Some(value),
        ..CreatableTopicConfig::default()
    };
    let number = |name: &'static str, value: u32| setting(name, value.to_string().into());
    let mut configs = Vec::from([setting("cleanup.policy", Str::from_static("compact"))]);
    let (num_partitions, segment_bytes) = if *name == OFFSETS_TOPIC {
        configs.push(setting("compression.type", Str::from_static("producer")));
        (config.offsets_partitions, config.offsets_segment_bytes)
    } else {
        let min_isr = config
            .wanted_transactions_min_isr
            .min(replication_factor.into())
            .max(config.transactions_min_insync_replicas);
        configs.push(setting(
            "compression.type",
            Str::from_static("uncompressed"),
        ));
        // A lowered value would outlast the addition of replicas, whereas the default rises with them.
        if min_isr > 1
            || min_isr == config.wanted_transactions_min_isr
            || !turn.image.has_safe_defaults()
        {
            configs.push(number("min.insync.replicas", min_isr.unsigned_abs()));
        }
        configs.push(setting(
            "unclean.leader.election.enable",
            Str::from_static("false"),
        ));
        (
            config.transactions_partitions,
            config.transactions_segment_bytes,
        )
    };
    configs.extend(segment_bytes.map(|bytes| number("segment.bytes", bytes)));
    Some(CreatableTopic {
        name: name.clone(),
        num_partitions,
        replication_factor,
        wanted_replicas: factor.wanted,
        configs,
        ..CreatableTopic::default()
    })
}

/// Creates an internal topic, and handles the request again once it exists. While there are too few brokers, the client gets `refused`.
pub(super) fn create_internal(
    turn: &mut Turn<'_>,
    asked: &Asked,
    name: Str,
    body: Body,
    refused: Response,
) {
    let (topic, brokers) = (internal_topic(turn, &name), usable_brokers(turn.image));
    let Some(topic) = topic.filter(|topic| brokers >= topic.replication_factor as usize) else {
        return turn.reply(asked.id, refused);
    };
    let then = Then::again(asked.again(body), Some(refused));
    create_needed(turn, asked, Vec::from([topic]), then);
}
