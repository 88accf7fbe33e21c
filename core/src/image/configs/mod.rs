//! Configs of topics, brokers, groups and client metrics: what was set, what holds without, and where a value comes from
//! (KIP-226, KIP-339).

mod brokers;
mod ignored;
mod mirror;
mod others;
mod samples;
mod topics;
mod values;

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

pub(crate) use others::DEAD_LETTER_TOPIC;

use super::state::Image;
use crate::config::{Config, FlushPolicy, Setting, ValueType};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::mutant;
use crate::wire::Str;
use mirror::MIRROR_CONFIGS;
use topics::{TOPIC_CONFIGS, TopicConfig};
use values::Kind;

pub(crate) use mirror::is_mirror_config;
pub use mirror::{is_valid_topic_config, normalize_topic_config};
pub use samples::dynamic_configs;
pub use topics::broker_synonym;
pub use values::addresses;

/// What has configs. The numbers are Kafka's.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[repr(i8)]
pub enum ResourceType {
    /// A topic, by its name.
    Topic = 2,
    /// A broker, by its id; all brokers, if the name is empty.
    Broker = 4,
    /// Who sends metrics of clients, and which (KIP-714).
    ClientMetrics = 16,
    /// A group, by its id.
    Group = 32,
}

/// The resource type of a broker's log levels. They are not in the metadata, so it is no [`ResourceType`].
pub const BROKER_LOGGER: i8 = 8;

impl ResourceType {
    /// The type with this number, if it has configs here.
    pub fn of(code: i8) -> Option<Self> {
        let all = [Self::Topic, Self::Broker, Self::ClientMetrics, Self::Group];
        all.into_iter().find(|one| *one as i8 == code)
    }
}

/// Where a value comes from. The numbers are Kafka's.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[repr(i8)]
pub(crate) enum ConfigSource {
    Topic = 1,
    Broker = 2,
    AllBrokers = 3,
    /// The broker's `server.properties`.
    File = 4,
    Default = 5,
    Logger = 6,
    ClientMetrics = 7,
    Group = 8,
}

/// A value, and where it comes from.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Value {
    /// The key that it was set by.
    pub(crate) name: Str,
    pub(crate) value: Option<Str>,
    pub(crate) source: ConfigSource,
}

/// A config, with all values that there are for it: the first holds.
pub(crate) struct Described {
    pub(crate) name: Str,
    /// In the unit of the config itself.
    pub(crate) value: Option<Str>,
    pub(crate) value_type: ValueType,
    /// True if it cannot be changed while the broker runs.
    pub(crate) read_only: bool,
    pub(crate) about: Str,
    pub(crate) values: Vec<Value>,
}

impl Described {
    /// Returns the value that holds, as clients are shown it. The metadata has it as it was typed.
    pub(crate) fn normalized(&self) -> Option<Str> {
        Some(self.value_type.normalize(self.value.as_ref()?).into())
    }

    /// Where the value that holds comes from.
    pub(crate) fn source(&self) -> ConfigSource {
        let first = self.values.first();
        first.map_or(ConfigSource::Default, |one| one.source)
    }
}

/// A value as Kafka reads it: without the white space around it.
fn trimmed<'a>(configs: &'a BTreeMap<Str, Str>, name: &str) -> Option<&'a str> {
    configs.get(name).map(|value| value.as_str().trim())
}

/// Milliseconds in the unit that a key of a broker ends in, where its value is a time.
fn scale(key: &str) -> i64 {
    match key.rsplit('.').next() {
        Some("hours") => 3_600_000,
        Some("minutes") => 60_000,
        _ => 1,
    }
}

impl Image {
    /// What was set for a resource that is no topic.
    fn set_for(&self, kind: ResourceType, name: &str) -> Option<&BTreeMap<Str, Str>> {
        self.configs.get(&(kind, Str::from(name)))
    }

    /// What was set while the cluster ran, for the topic or for its broker: it holds before what the broker's own settings say.
    pub(crate) fn dynamic<'a>(
        &'a self,
        me: BrokerId,
        topic: &'a BTreeMap<Str, Str>,
        name: &str,
    ) -> Option<&'a str> {
        mutant!(TombstoneRetentionExpiresRecords => if name == "retention.ms" && topic.contains_key("delete.retention.ms") {
            return trimmed(topic, "delete.retention.ms");
        });
        if let Some(value) = trimmed(topic, name) {
            return Some(value);
        }
        let config = TOPIC_CONFIGS.iter().find(|config| config.name == name)?;
        self.dynamic_of_broker(me, config.synonyms.first()?)
    }

    /// What was set for the broker, or for all brokers, while they ran.
    pub(crate) fn dynamic_of_broker(&self, me: BrokerId, key: &str) -> Option<&str> {
        if self.configs.is_empty() {
            return None;
        }
        let of = |name: &str| trimmed(self.set_for(ResourceType::Broker, name)?, key);
        of(&me.to_string()).or_else(|| of(""))
    }

    /// All that was set for the broker, or for all brokers, while they ran.
    pub(crate) fn all_dynamic_of_broker(&self, me: BrokerId) -> BTreeMap<Str, Str> {
        let mut all = BTreeMap::new();
        for name in ["", &me.to_string()] {
            let set = self
                .set_for(ResourceType::Broker, name)
                .into_iter()
                .flatten();
            all.extend(set.map(|(name, value)| (name.clone(), value.clone())));
        }
        all
    }

    /// Every config of a topic on this broker. `is_min_isr_raised` says that the default of `min.insync.replicas` is 2 for all its partitions.
    pub(crate) fn topic_configs(
        &self,
        broker: &Config,
        topic: &BTreeMap<Str, Str>,
        is_min_isr_raised: bool,
    ) -> Vec<Described> {
        let of_mirror = MIRROR_CONFIGS
            .iter()
            .filter(|config| topic.contains_key(config.name));
        let all = TOPIC_CONFIGS.iter().chain(of_mirror);
        let mut all = Vec::from_iter(all.map(|config| self.topic_config(broker, topic, config)));
        if is_min_isr_raised
            && self.inherited_min_isr(broker).is_none()
            && let Some(min) = all.iter_mut().find(|it| *it.name == *"min.insync.replicas")
            && min.source() == ConfigSource::Default
        {
            min.value = Some("2".into());
            min.values
                .iter_mut()
                .for_each(|it| it.value = Some("2".into()));
        }
        all
    }

    fn topic_config(
        &self,
        broker: &Config,
        topic: &BTreeMap<Str, Str>,
        config: &TopicConfig,
    ) -> Described {
        let mut values = Vec::new();
        if let Some(value) = topic.get(config.name) {
            values.push(Value {
                name: Str::from_static(config.name),
                value: Some(value.clone()),
                source: ConfigSource::Topic,
            });
        }
        let settings = config.synonyms.iter().filter_map(|key| broker.setting(key));
        let settings: Vec<_> = settings.collect();
        for source in [
            ConfigSource::Broker,
            ConfigSource::AllBrokers,
            ConfigSource::File,
            ConfigSource::Default,
        ] {
            for setting in &settings {
                values.extend(self.broker_value(broker, setting, source));
            }
        }
        let value = match values.first() {
            Some(first) => first.value.as_ref().map(|value| scaled(&first.name, value)),
            None => Some(Str::from_static(config.default)),
        };
        Described {
            name: Str::from_static(config.name),
            value,
            value_type: config.kind.value_type(),
            read_only: false,
            about: Str::from_static(config.about),
            values,
        }
    }

    fn broker_value(
        &self,
        broker: &Config,
        setting: &Setting,
        source: ConfigSource,
    ) -> Option<Value> {
        let name = Str::from(setting.name.as_str());
        let id = broker.broker.to_string();
        let of = |resource: &str| {
            let set = self.set_for(ResourceType::Broker, resource)?;
            set.get(&name).cloned()
        };
        let value = match source {
            ConfigSource::Broker => of(&id),
            ConfigSource::AllBrokers => of(""),
            ConfigSource::File => setting.value.as_deref().map(Str::from),
            _ if setting.name == "min.insync.replicas"
                && let Some(min) = self.inherited_min_isr(broker) =>
            {
                Some(min.to_string().into())
            }
            _ => setting.default.as_deref().map(Str::from),
        };
        value.map(|value| Value {
            name,
            value: Some(value),
            source,
        })
    }

    /// Every setting of this broker.
    pub(crate) fn broker_configs(&self, broker: &Config) -> Vec<Described> {
        let sources = [
            ConfigSource::Broker,
            ConfigSource::AllBrokers,
            ConfigSource::File,
            ConfigSource::Default,
        ];
        // Some can be set while the broker runs only, and are shown once they are.
        let is_listed = |name: &Str| broker.settings.iter().any(|one| one.name == **name);
        let set = self.all_dynamic_of_broker(broker.broker).into_keys();
        let unlisted = set.filter(|name| !is_listed(name)).map(|name| Setting {
            name: name.to_string(),
            value: None,
            default: None,
            value_type: kind_of(ResourceType::Broker, &name)
                .map_or(ValueType::String, Kind::value_type),
            about: match name.ends_with(".replication.throttled.rate") {
                true => "The bytes per second for replicas outside the ISR.".to_string(),
                false => "Has no effect in Highwater.".to_string(),
            },
        });
        let settings = broker.settings.iter().cloned().chain(unlisted);
        let settings = settings.map(|setting| {
            let values = sources.into_iter();
            let values: Vec<Value> = values
                .filter_map(|source| self.broker_value(broker, &setting, source))
                .collect();
            Described {
                name: Str::from(setting.name.as_str()),
                value: values.first().and_then(|first| first.value.clone()),
                value_type: setting.value_type,
                read_only: kind_of(ResourceType::Broker, &setting.name).is_none(),
                about: Str::from(setting.about.as_str()),
                values,
            }
        });
        settings.collect()
    }

    /// Returns the values of the broker's key that a group config defaults to, in the order of their precedence.
    fn broker_synonyms(&self, broker: &Config, kind: ResourceType, name: &str) -> Vec<Value> {
        let key = match name {
            "streams.assignor.name" => "group.streams.assignors".into(),
            _ => format!("group.{name}"),
        };
        let setting = broker.setting(&key).filter(|_| kind == ResourceType::Group);
        let sources = [
            ConfigSource::Broker,
            ConfigSource::AllBrokers,
            ConfigSource::File,
            ConfigSource::Default,
        ];
        (sources.into_iter())
            .filter_map(|source| self.broker_value(broker, setting?, source))
            .collect()
    }

    /// The configs of a group or of client metrics; what was set for one broker or for all, without any defaults.
    pub(crate) fn own_configs(
        &self,
        broker: &Config,
        kind: ResourceType,
        name: &str,
    ) -> Vec<Described> {
        let source = match kind {
            ResourceType::Topic => ConfigSource::Topic,
            ResourceType::Broker if name.is_empty() => ConfigSource::AllBrokers,
            ResourceType::Broker => ConfigSource::Broker,
            ResourceType::ClientMetrics => ConfigSource::ClientMetrics,
            ResourceType::Group => ConfigSource::Group,
        };
        let value = |name: &Str, value: Str, source| Value {
            name: name.clone(),
            value: Some(value),
            source,
        };
        let mut values: BTreeMap<Str, Vec<Value>> = BTreeMap::new();
        for (name, set) in self.set_for(kind, name).into_iter().flatten() {
            let values = values.entry(name.clone()).or_default();
            values.push(value(name, set.clone(), source));
        }
        // Commands find the dead letters by this, so it names only a topic that exists.
        let dead_letters = (kind == ResourceType::Group)
            .then(|| broker.share_groups.default_dead_letter_topic(self, name))
            .flatten()
            .filter(|topic| self.topics.contains_key(topic));
        for (name, _, default) in others::all(kind) {
            if let Some(default) = default {
                let of_broker = broker.consumer_groups.group_config(name);
                let of_broker = of_broker.or_else(|| broker.streams_groups.group_config(name));
                let default = of_broker.map_or_else(
                    || Str::from_static(default),
                    |(value, ..)| value.to_string().into(),
                );
                let of_broker = broker.share_groups.bounds(name);
                let default = of_broker.map_or(default, |bounds| bounds.default.to_string().into());
                let default = (dead_letters.clone().filter(|_| *name == DEAD_LETTER_TOPIC))
                    .unwrap_or(default);
                let name = Str::from_static(name);
                let values = values.entry(name.clone()).or_default();
                match self.broker_synonyms(broker, kind, &name) {
                    synonyms if synonyms.is_empty() => {
                        values.push(value(&name, default, ConfigSource::Default))
                    }
                    synonyms => values.extend(synonyms),
                }
            }
        }
        let described = values.into_iter().map(|(name, values)| Described {
            value: values.first().and_then(|first| first.value.clone()),
            value_type: kind_of(kind, &name).map_or(ValueType::String, Kind::value_type),
            read_only: false,
            about: Str::default(),
            name,
            values,
        });
        described.collect()
    }
}

fn scaled(key: &str, value: &Str) -> Str {
    let scale = scale(key);
    match value.trim().parse::<i64>() {
        Ok(number) if scale > 1 && number > 0 => {
            Str::from(number.saturating_mul(scale).to_string())
        }
        _ => value.clone(),
    }
}

/// As long as a value may be: Kafka writes its length in two bytes.
pub(crate) const LONGEST: usize = i16::MAX as usize;

/// How a config of a resource is written, if it has one of this name that can be set.
fn kind_of(of: ResourceType, name: &str) -> Option<&'static Kind> {
    let topics = TOPIC_CONFIGS.iter();
    match of {
        ResourceType::Topic => topics
            .chain(MIRROR_CONFIGS)
            .find(|config| config.name == name)
            .map(|config| &config.kind),
        // Those that stand in for configs of topics, and some of its own.
        ResourceType::Broker => topics
            .clone()
            .find(|config| config.synonyms.first() == Some(&name))
            .map(|config| &config.kind)
            .or_else(|| brokers::kind(name)),
        other => others::kind(other, name),
    }
}

/// Nothing that clients choose may have it: at the end of a journal that was torn, it could pass for the head of something that was written whole,
/// and the journal for one that was damaged.
pub(crate) fn has_nul(text: &str) -> bool {
    text.contains('\0')
}

/// Checks a config of a resource, on a node that flushes by `flush`.
///
/// # Errors
/// What is wrong with it, for the person who set it.
pub(crate) fn check_config(
    of: ResourceType,
    name: &str,
    value: &str,
    flush: FlushPolicy,
) -> Result<(), String> {
    let kind = kind_of(of, name).ok_or_else(|| match of {
        ResourceType::Topic => format!("Unknown topic config name: {name}"),
        ResourceType::Group => format!("Unknown group config name: {name}"),
        ResourceType::ClientMetrics => format!("Unknown client metrics configuration: {name}"),
        ResourceType::Broker => {
            let cure = match TOPIC_CONFIGS.iter().find(|it| it.synonyms.contains(&name)) {
                Some(config) => format!("set {} instead", config.synonyms[0]),
                None => "set it in server.properties, and restart".into(),
            };
            format!("'{name}' cannot be changed while the broker runs: {cure}")
        }
    })?;
    if value.len() > LONGEST {
        return Err(format!(
            "{name}: the value must not be longer than {LONGEST} bytes"
        ));
    }
    if has_nul(value) {
        return Err(format!(
            "{name}: the value must not contain a NUL character"
        ));
    }
    let invalid = |value: &str| match kind.fault(value, flush) {
        Some(why) => Err(format!(
            "Invalid value {value} for configuration {name}: {why}"
        )),
        None => Ok(()),
    };
    match kind {
        Kind::ListOf([_, ..]) if value.trim().is_empty() => Ok(()),
        Kind::ListOf([_, ..]) => value.split(',').try_for_each(|item| match item.trim() {
            "" => Err(format!("Configuration '{name}' values must not be empty.")),
            item => invalid(item),
        }),
        // The metadata keeps the text, so each of its items must be valid.
        Kind::Replicas => invalid(value.trim()),
        _ => invalid(&kind.value_type().normalize(value)),
    }
}

/// Checks all that is set for a resource together.
///
/// # Errors
/// What contradicts what, for the person who set it.
pub(crate) fn check_together(of: ResourceType, set: &BTreeMap<Str, Str>) -> Result<(), String> {
    let number = |name: &str| trimmed(set, name).and_then(|value| value.parse::<i64>().ok());
    let (least, most) = ("min.compaction.lag.ms", "max.compaction.lag.ms");
    if of == ResourceType::Topic
        && let (Some(min), Some(max)) = (number(least), number(most))
        && min > max
    {
        return Err(format!("{least}={min} is greater than {most}={max}"));
    }
    let spans = [
        "log.retention.ms",
        "log.retention.minutes",
        "log.retention.hours",
    ];
    if let Some(span) = spans.iter().find(|span| number(span) == Some(0))
        && of == ResourceType::Broker
    {
        // It looks like "no limit", and nothing would be left in any topic.
        return Err(format!(
            "{span}=0: must be at least 1, or -1 for no time limit"
        ));
    }
    let (none, but) = ("max.connections.per.ip", "max.connections.per.ip.overrides");
    if of == ResourceType::Broker
        && number(none) == Some(0)
        && trimmed(set, but).is_none_or(str::is_empty)
    {
        return Err(format!(
            "{none}=0 would lock out all clients: first allow some addresses in {but}"
        ));
    }
    Ok(())
}

/// What a wrong config is refused with. As in Kafka, a broker's is no wrong value, but a wrong request.
pub(crate) fn refusal(kind: ResourceType) -> ErrorCode {
    match kind {
        ResourceType::Broker => ErrorCode::InvalidRequest,
        _ => ErrorCode::InvalidConfig,
    }
}

/// What holds without a value, if the config's value is a list, to which can be added.
pub(crate) fn list_default(name: &str) -> Option<&'static str> {
    let named = |config: &&TopicConfig| config.name == name || config.synonyms.contains(&name);
    let config = TOPIC_CONFIGS.iter().find(named);
    let list = config.filter(|config| config.kind.value_type() == ValueType::List);
    let others = [ResourceType::Group, ResourceType::ClientMetrics].into_iter();
    let mut others = others.filter_map(|kind| others::kind(kind, name));
    let is_other = others.any(|kind| kind.value_type() == ValueType::List);
    list.map(|config| config.default)
        .or_else(|| is_other.then_some(""))
}
