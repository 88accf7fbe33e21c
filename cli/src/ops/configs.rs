//! Reads and changes the configs of topics, brokers and groups.

pub(crate) mod effects;

use clap::ValueEnum;
use highwater_client::admin::brokers::{BROKER_RESOURCE, api_versions_request};
use highwater_client::{Client, Error, Whom};
use highwater_core::metadata::{BROKER_LOGGER, dynamic_configs};
use highwater_core::wire::Str;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{DescribeConfigsRequest, IncrementalAlterConfigsRequest};

use crate::out::Failure;
use crate::{text, time, units};

/// A name and a value.
pub(crate) type Pair = (String, String);

/// `ConfigOperation` of IncrementalAlterConfigs.
pub(crate) const SET: i8 = 0;
pub(crate) const DELETE: i8 = 1;
pub(crate) const APPEND: i8 = 2;
pub(crate) const SUBTRACT: i8 = 3;

pub(crate) const TOPIC_RESOURCE: i8 = 2;

const INVALID_REQUEST: i16 = 42;

/// A config and its effective value.
pub(crate) struct Setting {
    pub(crate) name: String,
    /// `None` if it is not set, or is secret.
    pub(crate) value: Option<String>,
    pub(crate) source: &'static str,
    /// True if the value is the resource's own override.
    pub(crate) is_own: bool,
    /// The value that applies without the resource's own override, if the broker reports it.
    pub(crate) inherited: Option<String>,
    pub(crate) description: Option<String>,
    pub(crate) is_read_only: bool,
}

/// The type of resource that has configs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Kind {
    /// A topic, by name.
    #[value(alias = "topics")]
    Topic,
    /// A broker, by ID, or `all` for the cluster-wide defaults.
    #[value(alias = "brokers")]
    Broker,
    /// A broker's log levels, by ID, such as root=DEBUG. They last until it restarts.
    #[value(alias = "broker-loggers")]
    BrokerLogger,
    /// A consumer, share or Streams group, by name. The group need not exist yet.
    #[value(alias = "groups")]
    Group,
}

/// Converts a duration such as `3d`, or a size such as `10GiB`, to the unit that the config's name ends with.
pub(crate) fn in_plain_unit(name: &str, value: &str) -> Result<String, Failure> {
    let is_size = [".bytes", ".size", ".throttled.rate", ".bytes.per.second"];
    let converted = match value.trim() {
        value if value.is_empty() || value.parse::<f64>().is_ok() => Ok(value.to_owned()),
        value if name.ends_with(".ms") => {
            time::duration(value).map(|it| it.as_millis().to_string())
        }
        value if is_size.iter().any(|end| name.ends_with(end)) && !name.ends_with(".pool.size") => {
            units::size(value).map(|bytes| bytes.to_string())
        }
        value => Ok(value.to_owned()),
    };
    converted.map_err(|why| Failure::Said(format!("{name}={value}: {why} (INVALID_CONFIG)")))
}

/// As [`in_plain_unit`], for what a user has typed as `NAME=VALUE`.
pub(crate) fn in_plain_units(configs: &[Pair]) -> Result<Vec<Pair>, Failure> {
    let convert = |(name, value): &Pair| {
        let name = name.trim();
        Ok((name.to_owned(), in_plain_unit(name, value)?))
    };
    configs.iter().map(convert).collect()
}

/// Adds a suggestion if a broker has rejected one of `names` that is close to a known config.
pub(crate) fn explain<'a>(
    error: Error,
    resource_type: i8,
    mut names: impl Iterator<Item = &'a str>,
) -> Failure {
    let (known, text) = (dynamic_configs(), error.to_string());
    let known = known.iter().filter(|one| one.0 as i8 == resource_type);
    let known = known.map(|one| one.1);
    let unknown = names.find(|name| text.contains(name) && known.clone().all(|one| one != *name));
    let hint = unknown
        .filter(|_| text.contains("Unknown"))
        .map(|name| text::suggest(name, known));
    Failure::Said(text + &hint.unwrap_or_default())
}

/// Returns the effective value of a numeric topic config, or `None` if the broker does not report it.
pub(crate) async fn topic_number(client: &mut Client, topic: &str, config: &str) -> Option<usize> {
    let configs = read(client, Kind::Topic, topic, true).await.ok()?;
    configs
        .into_iter()
        .find(|one| one.name == config)?
        .value?
        .parse()
        .ok()
}

/// Returns the effective value of a group config, or `None` if the broker does not report it.
pub(crate) async fn group_value(
    client: &mut Client,
    group: &str,
    config: &str,
) -> Result<Option<String>, Failure> {
    let configs = read(client, Kind::Group, group, true).await?;
    let row = configs.into_iter().find(|one| one.name == config);
    Ok(row.and_then(|one| one.value))
}

/// Sets configs of a group.
pub(crate) async fn set_for_group(
    client: &mut Client,
    group: &str,
    configs: Vec<Pair>,
) -> Result<(), Failure> {
    let configs = configs
        .into_iter()
        .map(|(name, value)| (name, SET, Some(value)));
    alter(client, (Kind::Group, group), configs.collect(), false).await
}

/// Sets one config, or removes its override if `value` is `None`. With `validate_only` the broker only checks the change.
pub(crate) async fn change(
    client: &mut Client,
    (kind, name): (Kind, &str),
    (config, value): (&str, Option<&str>),
    validate_only: bool,
) -> Result<(), Failure> {
    let operation = if value.is_some() { SET } else { DELETE };
    let configs = vec![(config.to_owned(), operation, value.map(str::to_owned))];
    alter(client, (kind, name), configs, validate_only).await
}

/// Settings of a topic or a broker, with where they come from; those that are as by default only if `all` are wanted.
pub(crate) async fn read(
    client: &mut Client,
    kind: Kind,
    name: &str,
    all: bool,
) -> Result<Vec<Setting>, Failure> {
    Ok(describe_resource(client, resource(kind, name)?, name, all, false).await?)
}

/// Returns the configs that were set at run time for a broker that is down. Returns `None` for any other resource.
pub(crate) async fn read_if_down(
    client: &mut Client,
    kind: Kind,
    name: &str,
) -> Result<Option<Vec<Setting>>, Failure> {
    let (whom, resource_type, resource_name) = resource(kind, name)?;
    let Some(down) = why_down(client, kind, whom).await else {
        return Ok(None);
    };
    let through_other = (Whom::Anyone, resource_type, resource_name);
    match describe_resource(client, through_other, name, true, false).await {
        // The broker does not exist or is not fenced yet, or the cluster is Kafka.
        Err(error) if error.code() == Some(INVALID_REQUEST) => Err(down.into()),
        settings => Ok(Some(settings?)),
    }
}

/// Returns the error of a request to the broker whose configs are meant, if it does not respond.
async fn why_down(client: &mut Client, kind: Kind, whom: Whom<'_>) -> Option<Error> {
    if kind != Kind::Broker || whom == Whom::Anyone {
        return None;
    }
    client.once(whom, &api_versions_request()).await.err()
}

/// Returns all settings, with their descriptions.
pub(crate) async fn read_described(
    client: &mut Client,
    kind: Kind,
    name: &str,
) -> Result<Vec<Setting>, Failure> {
    match describe_resource(client, resource(kind, name)?, name, true, true).await {
        // Before Kafka 2.6 the request has no such field.
        Err(Error::Protocol(_)) => read(client, kind, name, true).await,
        settings => Ok(settings?),
    }
}

/// Returns the configs that are set for a topic, or `None` with a warning if the user may not read them.
pub(crate) async fn of_topic_if_allowed(
    client: &mut Client,
    topic: &str,
) -> Result<Option<Vec<Setting>>, Failure> {
    match describe_resource(client, resource(Kind::Topic, topic)?, topic, false, false).await {
        Err(error)
            if error.code() == Some(highwater_core::ErrorCode::TopicAuthorizationFailed.code()) =>
        {
            crate::out::warn(&format!(
                "the configs of {topic} are not shown: that needs the DescribeConfigs operation"
            ));
            Ok(None)
        }
        configs => Ok(Some(configs?)),
    }
}

async fn describe_resource(
    client: &mut Client,
    (whom, resource_type, resource_name): (Whom<'_>, i8, Str),
    name: &str,
    all: bool,
    include_documentation: bool,
) -> Result<Vec<Setting>, Error> {
    let own_source = match (resource_type, whom) {
        (TOPIC_RESOURCE, _) => "topic",
        (BROKER_LOGGER, _) => "logger",
        (_, Whom::Broker(_)) => "broker",
        _ if resource_name.is_empty() => "all-brokers",
        (BROKER_RESOURCE, _) => "broker",
        _ => "group",
    };
    let request = DescribeConfigsRequest {
        resources: vec![DescribeConfigsResource {
            resource_type,
            resource_name,
            configuration_keys: None,
        }],
        include_synonyms: true,
        include_documentation,
        ..DescribeConfigsRequest::default()
    };
    let what = format!("configs of {name}");
    let answer = client
        .ask(whom, &what, &request, |answer| {
            answer.results.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    let configs = answer.results.into_iter().flat_map(|one| one.configs);
    let mut configs: Vec<_> = configs
        .filter(|one| all || origin(one.config_source) != "default")
        .collect();
    configs.sort_by(|a, b| a.name.cmp(&b.name));
    let shown = configs.iter().map(|one| Setting {
        name: one.name.to_string(),
        value: one.value.as_ref().map(Str::to_string),
        source: origin(one.config_source),
        is_own: origin(one.config_source) == own_source,
        inherited: effects::inherited(one, own_source),
        description: one.documentation.as_ref().map(Str::to_string),
        is_read_only: one.read_only,
    });
    Ok(shown.collect())
}

/// `ConfigSource` of DescribeConfigs.
fn origin(source: i8) -> &'static str {
    match source {
        1 => "topic",
        2 => "broker",
        3 => "all-brokers",
        4 => "config-file",
        5 => "default",
        6 => "logger",
        8 => "group",
        _ => "other",
    }
}

/// Who is to be asked about it, and its type and name on the wire.
fn resource(kind: Kind, name: &str) -> Result<(Whom<'static>, i8, Str), Failure> {
    match kind {
        Kind::Topic => Ok((Whom::Anyone, TOPIC_RESOURCE, name.into())),
        Kind::Group => Ok((Whom::Anyone, 32, name.into())),
        Kind::Broker if name == "all" => Ok((Whom::Anyone, 4, Str::default())),
        Kind::BrokerLogger => match name.parse() {
            Ok(id) => Ok((Whom::Broker(id), BROKER_LOGGER, name.into())),
            Err(_) => Err(Failure::Said(format!(
                "invalid broker ID '{name}': write a number"
            ))),
        },
        Kind::Broker => match name.parse() {
            // Only a broker itself knows what its own file says.
            Ok(id) => Ok((Whom::Broker(id), 4, name.into())),
            Err(_) => Err(Failure::Said(format!(
                "invalid broker ID '{name}': write a number, or 'all'"
            ))),
        },
    }
}

pub(crate) async fn alter(
    client: &mut Client,
    (kind, name): (Kind, &str),
    configs: Vec<(String, i8, Option<String>)>,
    validate_only: bool,
) -> Result<(), Failure> {
    let (mut whom, resource_type, resource_name) = resource(kind, name)?;
    // Kafka accepts the change only at the broker itself. Highwater accepts it anywhere, and its controller rejects an unknown ID.
    if why_down(client, kind, whom).await.is_some() {
        whom = Whom::Anyone;
    }
    let configs = configs
        .into_iter()
        .map(|(name, config_operation, value)| AlterableConfig {
            name: name.into(),
            config_operation,
            value: value.map(Str::from),
        });
    let request = IncrementalAlterConfigsRequest {
        resources: vec![AlterConfigsResource {
            resource_type,
            resource_name,
            configs: configs.collect(),
        }],
        validate_only,
    };
    let what = format!("configs of {name}");
    client
        .ask(whom, &what, &request, |answer| {
            answer.responses.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await
        .map_err(|error| {
            let names = request.resources[0]
                .configs
                .iter()
                .map(|one| one.name.as_str());
            explain(error, resource_type, names)
        })?;
    Ok(())
}
