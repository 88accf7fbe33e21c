//! What an administrator asks of the active controller: configs, partitions, leaders, features, brokers. Here the answers are
//! put together; what may be done is decided in [`crate::controller`].

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::command::{
    KAFKA, METADATA_VERSION, Record, SAFE_DEFAULTS_METADATA_VERSION, TRANSACTION_VERSION,
};
use crate::controller::{
    Changes, ConfigChange, Controller, Ruling, elect_preferred, follow_default, plan_all_configs,
    plan_configs, plan_partitions, unregistered,
};
use crate::error::{ErrorCode, Reject};
use crate::handlers::MutationQuota;
use crate::handlers::once::{refuse_repeated_topic, repeated};
use crate::health::DESCRIBE_UNCLEAN_ELECTION;
use crate::ids::BrokerId;
use crate::protocol::Decided;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::alter_configs_response::AlterConfigsResourceResponse as Replaced;
use crate::wire::generated::create_partitions_request::CreatePartitionsTopic;
use crate::wire::generated::create_partitions_response::CreatePartitionsTopicResult;
use crate::wire::generated::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use crate::wire::generated::incremental_alter_configs_request::AlterableConfig;
use crate::wire::generated::incremental_alter_configs_response::AlterConfigsResourceResponse;
use crate::wire::generated::update_features_request::FeatureUpdateKey;
use crate::wire::generated::update_features_response::UpdatableFeatureResult;
use crate::wire::generated::{
    AlterConfigsRequest, AlterConfigsResponse, CreatePartitionsRequest, CreatePartitionsResponse,
    ElectLeadersRequest, ElectLeadersResponse, FeatureLevelRecord, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, RemoveBrokerRecord, UnregisterBrokerRequest,
    UnregisterBrokerResponse, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

/// `ElectionType` of an election that may lose records.
const UNCLEAN: i8 = 1;

pub(crate) fn incremental_alter_configs(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &IncrementalAlterConfigsRequest,
) -> Ruling<IncrementalAlterConfigsResponse> {
    let mut response = request.unanswered(0);
    let mut made = Changes::new(request.validate_only);
    let image = controller.planned(turn.image);
    let all = request.resources.iter();
    let again = repeated(all.map(|one| (one.resource_type, &one.resource_name)));
    for (resource, row) in request.resources.iter().zip(&mut response.responses) {
        let of = (resource.resource_type, &resource.resource_name);
        (row.error_code, row.error_message) = made.plan(|| {
            named_once(&again, of)?;
            let changes = resource.configs.iter().map(change);
            plan_configs(image, turn.config, of, changes.collect::<Result<_, _>>()?)
        });
    }
    (response, controller.maybe_propose(turn, made.records()))
}

/// A change would not see what another of the same request does.
fn named_once(again: &BTreeSet<(i8, &Str)>, of: (i8, &Str)) -> Result<(), Reject> {
    if again.contains(&of) {
        let why = format!("'{}' appears more than once in the request", of.1);
        return Err(Reject::new(ErrorCode::InvalidRequest, why));
    }
    Ok(())
}

/// What an operation does: SET, DELETE, APPEND or SUBTRACT.
fn change(config: &AlterableConfig) -> Result<(Str, ConfigChange), Reject> {
    let value = || some(&config.name, config.value.as_ref());
    let change = match config.config_operation {
        0 => ConfigChange::Set(value()?),
        1 => ConfigChange::Delete,
        2 => ConfigChange::Append(value()?),
        3 => ConfigChange::Subtract(value()?),
        other => {
            let why = format!("unknown config operation {other}");
            return Err(Reject::new(ErrorCode::InvalidRequest, why));
        }
    };
    Ok((config.name.detach(), change))
}

/// The value that a config is to have.
fn some(name: &Str, value: Option<&Str>) -> Result<Str, Reject> {
    value.map(Str::detach).ok_or_else(|| {
        let why = format!("the change of '{name}' has no value");
        Reject::new(ErrorCode::InvalidRequest, why)
    })
}

impl Decided for IncrementalAlterConfigsRequest {
    fn unanswered(&self, _: i16) -> IncrementalAlterConfigsResponse {
        let rows = self
            .resources
            .iter()
            .map(|one| AlterConfigsResourceResponse {
                resource_type: one.resource_type,
                resource_name: one.resource_name.detach(),
                ..AlterConfigsResourceResponse::default()
            });
        IncrementalAlterConfigsResponse {
            responses: rows.collect(),
            ..IncrementalAlterConfigsResponse::default()
        }
    }
}

/// The older way: what is not named is taken back.
pub(crate) fn alter_configs(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &AlterConfigsRequest,
) -> Ruling<AlterConfigsResponse> {
    let mut response = request.unanswered(0);
    let mut made = Changes::new(request.validate_only);
    let image = controller.planned(turn.image);
    let all = request.resources.iter();
    let again = repeated(all.map(|one| (one.resource_type, &one.resource_name)));
    for (resource, row) in request.resources.iter().zip(&mut response.responses) {
        let of = (resource.resource_type, &resource.resource_name);
        (row.error_code, row.error_message) = made.plan(|| {
            named_once(&again, of)?;
            let configs = resource.configs.iter();
            let configs =
                configs.map(|one| Ok((one.name.detach(), some(&one.name, one.value.as_ref())?)));
            plan_all_configs(image, turn.config, of, configs.collect::<Result<_, _>>()?)
        });
    }
    (response, controller.maybe_propose(turn, made.records()))
}

impl Decided for AlterConfigsRequest {
    fn unanswered(&self, _: i16) -> AlterConfigsResponse {
        let rows = self.resources.iter().map(|one| Replaced {
            resource_type: one.resource_type,
            resource_name: one.resource_name.detach(),
            ..Replaced::default()
        });
        AlterConfigsResponse {
            responses: rows.collect(),
            ..AlterConfigsResponse::default()
        }
    }
}

pub(crate) fn create_partitions(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    quota: &mut MutationQuota<'_>,
    request: &CreatePartitionsRequest,
) -> Ruling<CreatePartitionsResponse> {
    let mut response = request.unanswered(0);
    let mut made = Changes::new(request.validate_only);
    let image = controller.planned(turn.image);
    let repeated = repeated(request.topics.iter().map(|topic| &topic.name));
    for (topic, row) in request.topics.iter().zip(&mut response.results) {
        (row.error_code, row.error_message) = made.plan(|| {
            refuse_repeated_topic(&repeated, &&topic.name)?;
            let records = plan(image, topic)?;
            quota.charge(records.len())?;
            Ok(records)
        });
    }
    (response, controller.maybe_propose(turn, made.records()))
}

fn plan(image: &crate::image::Image, topic: &CreatePartitionsTopic) -> Result<Vec<Record>, Reject> {
    let chosen = topic.assignments.as_ref();
    let chosen: Option<Vec<Vec<i32>>> =
        chosen.map(|rows| rows.iter().map(|row| row.broker_ids.clone()).collect());
    plan_partitions(image, &topic.name, topic.count, chosen.as_deref())
}

impl Decided for CreatePartitionsRequest {
    fn unanswered(&self, _: i16) -> CreatePartitionsResponse {
        let rows = self.topics.iter().map(|topic| CreatePartitionsTopicResult {
            name: topic.name.detach(),
            ..CreatePartitionsTopicResult::default()
        });
        CreatePartitionsResponse {
            results: rows.collect(),
            ..CreatePartitionsResponse::default()
        }
    }
}

/// Preferred replicas lead again (KIP-460). Whoever asks for all partitions is told of those where that was to be done.
pub(crate) fn elect_leaders(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &ElectLeadersRequest,
) -> Ruling<ElectLeadersResponse> {
    let mut response = ElectLeadersResponse::default();
    let is_dry_run = request.election_type == DESCRIBE_UNCLEAN_ELECTION;
    let mut made = Changes::new(is_dry_run);
    let image = controller.planned(turn.image);
    let all = || {
        let topics = image.topics.iter();
        let numbers = |topic: &crate::image::Topic| (0..topic.partitions.len() as i32).collect();
        topics
            .map(|(name, topic)| (name.clone(), numbers(topic)))
            .collect()
    };
    let named = request.topic_partitions.as_ref().map(|topics| {
        let topics = topics.iter();
        topics
            .map(|topic| (topic.topic.detach(), topic.partitions.clone()))
            .collect()
    });
    let asked: Vec<(Str, Vec<i32>)> = named.clone().unwrap_or_else(all);
    let mut seen = BTreeSet::new();
    for (name, partitions) in asked {
        let id = image.topics.get(&name).map(|topic| topic.id);
        let mut is_new = |number: &i32| seen.insert((name.clone(), *number));
        let rows = partitions
            .into_iter()
            .filter(|number| is_new(number))
            .filter_map(|number| {
                let plain = |code| Reject::new(code, String::new());
                let mut outcome = None;
                let elected = match id {
                    None => Err(plain(ErrorCode::UnknownTopicOrPartition)),
                    Some(id) if request.election_type == UNCLEAN || is_dry_run => controller
                        .plan_unclean(image, (id, number), is_dry_run)
                        .map(|(records, text)| {
                            outcome = is_dry_run.then(|| text.into());
                            records
                        }),
                    Some(id) => elect_preferred(image, id, number)
                        .map(|record| Vec::from([record]))
                        .map_err(plain),
                };
                let code = elected.as_ref().err().map(|reject| reject.code);
                if code == Some(ErrorCode::ElectionNotNeeded) && named.is_none() {
                    return None;
                }
                let (error_code, why) = made.plan(|| elected);
                Some(PartitionResult {
                    partition_id: number,
                    error_code,
                    error_message: why.filter(|why| !why.is_empty()).or(outcome),
                    ..PartitionResult::default()
                })
            });
        let partition_result: Vec<PartitionResult> = rows.collect();
        if !partition_result.is_empty() {
            response
                .replica_election_results
                .push(ReplicaElectionResult {
                    topic: name,
                    partition_result,
                    ..ReplicaElectionResult::default()
                });
        }
    }
    (response, controller.maybe_propose(turn, made.records()))
}

impl Decided for ElectLeadersRequest {
    fn unanswered(&self, _: i16) -> ElectLeadersResponse {
        ElectLeadersResponse::default()
    }
}

/// A feature is used from now on at another level, which all brokers know (KIP-584). A level that was used is not left again.
pub(crate) fn update_features(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    version: i16,
    request: &UpdateFeaturesRequest,
) -> Ruling<UpdateFeaturesResponse> {
    let mut response = request.unanswered(version);
    let mut records = Vec::new();
    let image = controller.planned(turn.image);
    for update in &request.feature_updates {
        let (name, level) = (&update.feature, update.max_version_level);
        let used = image.features.get(name).copied().unwrap_or(0);
        let known = crate::command::FEATURES
            .iter()
            .find(|feature| *feature.name == **name);
        let (may_rise, may_fall) = directions(version, update);
        let why = match known {
            None if **name == *KAFKA.name && KAFKA.levels.contains(&level) => continue,
            None if **name == *KAFKA.name => {
                format!(
                    "'{name}' is fixed at the level of the Kafka version that Highwater implements"
                )
            }
            None => format!("unknown feature '{name}'"),
            Some(feature) if !feature.levels.contains(&level) => {
                let (least, most) = (feature.levels.start(), feature.levels.end());
                format!("feature '{name}' supports levels {least} to {most}, not {level}")
            }
            Some(_) if !(may_rise || may_fall) => {
                format!("the update of feature '{name}' is neither an upgrade nor a downgrade")
            }
            Some(_) if level > used && !may_rise => {
                format!("feature '{name}' is at level {used}, so {level} is not a downgrade")
            }
            Some(_) if level < used && !may_fall => {
                format!(
                    "feature '{name}' is at level {used}, so {level} is a downgrade, not an upgrade"
                )
            }
            Some(_) if level < used && **name != *TRANSACTION_VERSION => {
                format!(
                    "cannot downgrade feature '{name}' from level {used}: a lower level cannot read the data written since"
                )
            }
            Some(_) if level == used => continue,
            Some(_) if **name == *METADATA_VERSION => {
                match controller.plan_metadata_version(turn, level) {
                    Ok(record) => {
                        records.push(record);
                        let (image, growing) = (
                            controller.planned(turn.image),
                            request.growing_topics.iter(),
                        );
                        for row in growing.filter(|_| level >= SAFE_DEFAULTS_METADATA_VERSION) {
                            if let Some((name, topic)) = image.topic_by_id(row.topic_id) {
                                records.extend(follow_default(
                                    turn.config,
                                    name,
                                    topic,
                                    row.replicas,
                                ));
                            }
                        }
                        continue;
                    }
                    Err(why) => why,
                }
            }
            Some(feature) => {
                records.push(Record::FeatureLevel(FeatureLevelRecord {
                    name: Str::from_static(feature.name),
                    level,
                    ..FeatureLevelRecord::default()
                }));
                continue;
            }
        };
        response.error_code = ErrorCode::InvalidUpdateVersion.code();
        response.error_message = Some(Str::from(why));
    }
    if response.error_code != 0 || request.validate_only {
        records.clear();
    }
    for row in &mut response.results {
        row.error_code = response.error_code;
        row.error_message.clone_from(&response.error_message);
    }
    (response, controller.maybe_propose(turn, records))
}

/// Whether the level of a feature may rise, and whether it may fall: nobody is to lower one by mistake (KIP-778).
fn directions(version: i16, update: &FeatureUpdateKey) -> (bool, bool) {
    const UPGRADE: i8 = 1;
    const SAFE_DOWNGRADE: i8 = 2;
    const UNSAFE_DOWNGRADE: i8 = 3;
    match update.upgrade_type {
        _ if version == 0 => (true, update.allow_downgrade),
        UPGRADE => (true, false),
        SAFE_DOWNGRADE | UNSAFE_DOWNGRADE => (false, true),
        _ => (false, false),
    }
}

impl Decided for UpdateFeaturesRequest {
    fn unanswered(&self, version: i16) -> UpdateFeaturesResponse {
        let rows = self.feature_updates.iter().filter(|_| version < 2);
        let rows = rows.map(|update| UpdatableFeatureResult {
            feature: update.feature.detach(),
            ..UpdatableFeatureResult::default()
        });
        UpdateFeaturesResponse {
            results: rows.collect(),
            ..UpdateFeaturesResponse::default()
        }
    }
}

/// A broker will not come back: nobody waits for it any more. One that is alive would only register anew.
pub(crate) fn unregister_broker(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &UnregisterBrokerRequest,
) -> Ruling<UnregisterBrokerResponse> {
    let id = BrokerId(request.broker_id);
    let image = controller.planned(turn.image);
    let (code, why) = match image.brokers.get(&id) {
        // A controller-only node that will not return has no other way to withdraw its report.
        None if turn.later_metadata_nodes().all(|node| node != id) => {
            let why = format!("broker {id} is not registered");
            (ErrorCode::BrokerIdNotRegistered, why)
        }
        Some(broker) if !broker.fenced => {
            let why = format!("broker {id} is still running: stop it before you unregister it");
            (ErrorCode::InvalidRequest, why)
        }
        _ => {
            let mut records = unregistered(image, id);
            records.push(Record::RemoveBroker(RemoveBrokerRecord {
                broker_id: id.0,
                ..RemoveBrokerRecord::default()
            }));
            let proposal = controller.propose(turn, records);
            return (UnregisterBrokerResponse::default(), Some(proposal));
        }
    };
    let response = UnregisterBrokerResponse {
        error_code: code.code(),
        error_message: Some(Str::from(why)),
        ..UnregisterBrokerResponse::default()
    };
    (response, None)
}

impl Decided for UnregisterBrokerRequest {
    fn unanswered(&self, _: i16) -> UnregisterBrokerResponse {
        UnregisterBrokerResponse::default()
    }
}
