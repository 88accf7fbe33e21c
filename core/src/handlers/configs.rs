//! DescribeConfigs and ListConfigResources: what was set, what holds, and where it comes from. What is set is the controller's to
//! decide ([`crate::controller`]).

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;

use crate::config::ValueType;
use crate::coordinator::{Coordinators, Transactions};
use crate::error::{ErrorCode, Reject};
use crate::handlers::LogLevels;
use crate::handlers::once::once;
use crate::health;
use crate::ids::BrokerId;
use crate::image::{BROKER_LOGGER, Described, ResourceType};
use crate::protocol::Response;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::describe_configs_request::DescribeConfigsResource;
use crate::wire::generated::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use crate::wire::generated::list_config_resources_response::ConfigResource;
use crate::wire::generated::{
    DescribeConfigsRequest, DescribeConfigsResponse, ListConfigResourcesRequest,
    ListConfigResourcesResponse,
};

/// Groups and clients that a request may ask about though nothing was set for them: any name will do, and has all the defaults.
const UNSET: usize = 1000;

pub(crate) fn describe_configs(
    turn: &Turn<'_>,
    transactions: &Coordinators<Transactions>,
    log_levels: &LogLevels,
    request: &DescribeConfigsRequest,
) -> Response {
    let asked = once(&request.resources, |asked| {
        (asked.resource_type, &asked.resource_name)
    });
    let mut unset = 0;
    let results = asked.map(|asked| {
        let mut result = DescribeConfigsResult {
            resource_type: asked.resource_type,
            resource_name: asked.resource_name.detach(),
            ..DescribeConfigsResult::default()
        };
        let described = match asked.resource_type {
            BROKER_LOGGER => log_levels.describe(turn, &asked.resource_name),
            _ => describe(turn, asked, &mut unset),
        };
        match described {
            Ok(configs) => {
                let keys = asked.configuration_keys.as_ref();
                let keys = keys.filter(|keys| !keys.is_empty());
                let keys: Option<BTreeSet<&Str>> = keys.map(|keys| keys.iter().collect());
                let wanted =
                    |one: &Described| keys.as_ref().is_none_or(|keys| keys.contains(&one.name));
                let rows = configs.into_iter().filter(wanted);
                result.configs = rows.map(|one| row(one, request)).collect();
                if asked.resource_type == ResourceType::Broker as i8
                    && *asked.resource_name == *turn.me().to_string()
                {
                    let reports = keys
                        .iter()
                        .flatten()
                        .filter_map(|name| health_row(turn, transactions, name));
                    result.configs.extend(reports);
                }
            }
            Err(reject) => {
                result.error_code = reject.code.code();
                result.error_message = Some(Str::from(reject.message));
            }
        }
        result
    });
    Response::DescribeConfigs(DescribeConfigsResponse {
        results: results.collect(),
        ..DescribeConfigsResponse::default()
    })
}

fn describe(
    turn: &Turn<'_>,
    asked: &DescribeConfigsResource,
    unset: &mut usize,
) -> Result<Vec<Described>, Reject> {
    let (image, name) = (turn.image, &asked.resource_name);
    let invalid = |why: &str| Reject::new(ErrorCode::InvalidRequest, why);
    match ResourceType::of(asked.resource_type) {
        Some(ResourceType::Topic) => match image.topics.get(name) {
            Some(topic) => {
                let mut numbers = 0..topic.partitions.len() as i32;
                let is_raised = numbers.all(|it| image.default_min_isr(turn.me(), topic, it) > 1);
                Ok(image.topic_configs(turn.config, &topic.configs, is_raised))
            }
            None => Err(Reject::new(ErrorCode::UnknownTopicOrPartition, "")),
        },
        Some(ResourceType::Broker) if !name.is_empty() => {
            let me = turn.me().to_string();
            if **name == *me {
                return Ok(image.broker_configs(turn.config));
            }
            // Only a broker itself knows its file, but the metadata has what was set for it at run time.
            let other = (name.parse().ok()).and_then(|id| image.brokers.get(&BrokerId(id)));
            if other.is_some_and(|broker| broker.fenced) {
                return Ok(image.own_configs(turn.config, ResourceType::Broker, name));
            }
            let why =
                format!("Unexpected broker id, expected {me} or empty string, but received {name}");
            Err(invalid(&why))
        }
        Some(ResourceType::Group | ResourceType::ClientMetrics) if name.is_empty() => {
            Err(invalid("the resource name is empty"))
        }
        Some(kind) => {
            *unset += usize::from(!image.configs.contains_key(&(kind, name.clone())));
            if *unset > UNSET {
                let why = format!(
                    "the request describes more than {UNSET} groups or clients that have no configs: split it into several requests"
                );
                return Err(invalid(&why));
            }
            Ok(image.own_configs(turn.config, kind, name))
        }
        None => Err(invalid("this resource type has no configs")),
    }
}

fn health_row(
    turn: &Turn<'_>,
    transactions: &Coordinators<Transactions>,
    name: &Str,
) -> Option<DescribeConfigsResourceResult> {
    let value = health::keys::value(turn.image, transactions, name)?;
    Some(DescribeConfigsResourceResult {
        name: name.detach(),
        value: Some(value),
        read_only: true,
        config_type: ValueType::List as i8,
        ..DescribeConfigsResourceResult::default()
    })
}

fn row(config: Described, request: &DescribeConfigsRequest) -> DescribeConfigsResourceResult {
    let sensitive = config.value_type == ValueType::Password;
    let shown = |value: Option<Str>| value.filter(|_| !sensitive);
    let (source, value) = (config.source(), config.normalized());
    let synonyms = config
        .values
        .into_iter()
        .filter(|_| request.include_synonyms);
    let synonyms = synonyms.map(|one| DescribeConfigsSynonym {
        name: one.name,
        value: shown(one.value),
        source: one.source as i8,
        ..DescribeConfigsSynonym::default()
    });
    DescribeConfigsResourceResult {
        name: config.name,
        value: shown(value),
        read_only: config.read_only,
        config_source: source as i8,
        is_sensitive: sensitive,
        synonyms: synonyms.collect(),
        config_type: config.value_type as i8,
        documentation: Some(config.about).filter(|_| request.include_documentation),
        ..DescribeConfigsResourceResult::default()
    }
}

/// What has configs, or could have. Version 0 knows client metrics only.
pub(crate) fn list_config_resources(
    turn: &Turn<'_>,
    version: i16,
    request: &ListConfigResourcesRequest,
) -> Response {
    let image = turn.image;
    let types: BTreeSet<i8> = request.resource_types.iter().copied().collect();
    let wanted = |kind: ResourceType| match version {
        0 => kind == ResourceType::ClientMetrics,
        _ => types.is_empty() || types.contains(&(kind as i8)),
    };
    let mut names: BTreeSet<(ResourceType, Str)> = BTreeSet::new();
    names.extend(image.configs.keys().cloned());
    let topics = image.topics.keys().cloned();
    names.extend(topics.map(|name| (ResourceType::Topic, name)));
    let brokers = image.brokers.keys().map(|id| Str::from(id.to_string()));
    names.extend(brokers.map(|name| (ResourceType::Broker, name)));
    let listed = names.into_iter();
    let listed = listed.filter(|(kind, name)| wanted(*kind) && !name.is_empty());
    let resources = listed.map(|(kind, resource_name)| ConfigResource {
        resource_name,
        resource_type: kind as i8,
        ..ConfigResource::default()
    });
    let unsupported = (request.resource_types.iter())
        .any(|code| *code != BROKER_LOGGER && ResourceType::of(*code).is_none());
    let code = if unsupported {
        ErrorCode::UnsupportedVersion
    } else {
        ErrorCode::None
    };
    Response::ListConfigResources(ListConfigResourcesResponse {
        error_code: code.code(),
        config_resources: resources.filter(|_| !unsupported).collect(),
        ..ListConfigResourcesResponse::default()
    })
}
