//! The variables of wurstmeister's and Debezium's images, which are not keys of Kafka 4.4. Debezium's have no prefix.
//!
//! As in those images, a key that is set itself takes precedence.

use std::collections::BTreeMap;

use highwater_core::wire::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig,
};

use super::{Properties, error, listeners};
use crate::config::settings::{SettingsError, split};

/// Without their prefix.
pub(super) const NAMES: [&str; 6] = [
    "ADVERTISED_HOST_NAME",
    "ADVERTISED_PORT",
    "CREATE_TOPICS",
    "CREATE_TOPICS_SEPARATOR",
    "HOST_NAME",
    "PORT",
];

/// Other programs use `PORT` and `HOST_NAME` too, so those count only beside one of these.
const DEBEZIUMS: [&str; 7] = [
    "ADVERTISED_HOST_NAME",
    "ADVERTISED_PORT",
    "BROKER_ID",
    "CREATE_TOPICS",
    "NODE_ID",
    "NODE_ROLE",
    "ZOOKEEPER_CONNECT",
];

/// wurstmeister's shell commands, the key that makes each one needless, and the variable to use instead.
const COMMANDS: [(&str, &str, &str); 4] = [
    ("HOSTNAME_COMMAND", ADVERTISED, "KAFKA_ADVERTISED_LISTENERS"),
    ("PORT_COMMAND", ADVERTISED, "KAFKA_ADVERTISED_LISTENERS"),
    ("BROKER_ID_COMMAND", "broker.id", "KAFKA_BROKER_ID"),
    ("RACK_COMMAND", "broker.rack", "KAFKA_BROKER_RACK"),
];

const ADVERTISED: &str = "advertised.listeners";

/// The variables that are not empty.
pub(super) struct Variables(pub(super) BTreeMap<String, String>);

impl Variables {
    fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(|value| value.trim())
    }

    fn is_debeziums(&self) -> bool {
        DEBEZIUMS.iter().any(|name| self.0.contains_key(*name))
    }

    /// Returns the full name and the value of one of [`NAMES`]. Kubernetes and Docker's links set `KAFKA_PORT` to a URL.
    fn find(&self, name: &str) -> Option<(&str, &str)> {
        let prefixes = ["KAFKA_", "KAFKA_CFG_"].into_iter();
        prefixes
            .chain(self.is_debeziums().then_some(""))
            .filter_map(|prefix| self.0.get_key_value(&format!("{prefix}{name}")))
            .map(|(name, value)| (name.as_str(), value.trim()))
            .find(|(_, value)| !value.starts_with("tcp://"))
    }
}

fn is_set(properties: &Properties, key: &str) -> bool {
    properties.get(key).is_some_and(|value| !value.is_empty())
}

/// Sets the keys for the node's identity and addresses.
pub(super) fn translate(variables: &Variables, to: &mut Properties) -> Result<(), SettingsError> {
    let has_id = is_set(to, "node.id") || is_set(to, "broker.id");
    for (name, key) in [
        ("NODE_ID", "node.id"),
        ("BROKER_ID", "node.id"),
        ("NODE_ROLE", "process.roles"),
        ("ZOOKEEPER_CONNECT", "zookeeper.connect"),
    ] {
        if let Some(value) = variables.get(name)
            && !is_set(to, key)
            && !(has_id && key == "node.id")
        {
            to.set(key, &value.replace("combined", "broker,controller"), name);
        }
    }
    addresses(variables, to);
    for (command, key, instead) in COMMANDS {
        let placeholder = format!("_{{{command}}}");
        let is_needed = variables.get(command).is_some() && !is_set(to, key);
        if is_needed
            || to
                .pairs()
                .values()
                .any(|value| value.contains(&placeholder))
        {
            return error(format!(
                "{command} would be ignored, because the node runs no commands: remove it, and write its result into {instead}"
            ));
        }
    }
    Ok(())
}

fn addresses(variables: &Variables, to: &mut Properties) {
    let found = [
        "ADVERTISED_HOST_NAME",
        "ADVERTISED_PORT",
        "HOST_NAME",
        "PORT",
    ]
    // The default port asks for nothing.
    .map(|name| {
        variables
            .find(name)
            .filter(|(_, value)| name != "PORT" || *value != "9092")
    });
    let origin = found.iter().flatten().next().map(|(name, _)| *name);
    let [advertised_host, advertised_port, host, port] =
        found.map(|one| one.map(|(_, value)| value));
    let is_advertised = is_set(to, ADVERTISED);
    let has_quorum = variables.is_debeziums()
        && (is_set(to, "controller.quorum.voters")
            || is_set(to, "controller.quorum.bootstrap.servers"));
    if !is_set(to, "listeners") && (has_quorum || origin.is_some() && !is_advertised) {
        let host = host.unwrap_or_default();
        let clients = (to.get("process.roles") != Some("controller"))
            .then(|| format!("PLAINTEXT://{host}:{}", port.unwrap_or("9092")));
        let controller_port = variables.get("CONTROLLER_PORT").unwrap_or("9093");
        let nodes = has_quorum.then(|| format!("CONTROLLER://{host}:{controller_port}"));
        let all = Vec::from_iter(clients.into_iter().chain(nodes));
        to.set(
            "listeners",
            &all.join(","),
            origin.unwrap_or("Debezium's defaults"),
        );
    }
    let names = "controller.listener.names";
    let has_controller = to
        .get("listeners")
        .is_some_and(|all| all.contains("CONTROLLER://"));
    if variables.is_debeziums() && has_controller && !is_set(to, names) {
        to.set(names, "CONTROLLER", "Debezium's defaults");
    }
    let Some(origin) = origin else {
        return;
    };
    if is_advertised {
        return to.warn(format!(
            "{origin} has no effect, because {ADVERTISED} is set"
        ));
    }
    // An invalid listener is reported with the other settings.
    let own = listeners::listed(to.pairs(), "listeners").unwrap_or_default();
    let clients = (own.iter()).filter(|(name, _)| !listeners::is_controllers(to.pairs(), name));
    let advertised = clients.enumerate().filter_map(|(index, (name, address))| {
        let (host, port) = split(address).ok()?;
        let host = advertised_host.unwrap_or(if host == "0.0.0.0" { "" } else { &host });
        let port = (advertised_port.filter(|_| index == 0))
            .map_or_else(|| port.to_string(), str::to_owned);
        Some(format!("{name}://{host}:{port}"))
    });
    to.set(ADVERTISED, &Vec::from_iter(advertised).join(","), origin);
}

/// Returns the topics of `KAFKA_CREATE_TOPICS`.
pub(super) fn topics(variables: &Variables) -> Result<Vec<CreatableTopic>, SettingsError> {
    let Some((origin, list)) = variables.find("CREATE_TOPICS") else {
        return Ok(Vec::new());
    };
    // It is the shell's IFS, so each of its characters separates.
    let separators = variables.0.get("KAFKA_CREATE_TOPICS_SEPARATOR");
    let separators = separators.map_or(",", String::as_str);
    let mut topics: Vec<CreatableTopic> = Vec::new();
    let entries = list
        .split(|c| c == '\n' || separators.contains(c))
        .map(str::trim);
    for entry in entries.filter(|entry| !entry.is_empty()) {
        let Some(topic) = topic(entry) else {
            return error(format!(
                "{origin}: {entry:?} is not a topic: write NAME:PARTITIONS:REPLICAS, and optionally :compact or :delete"
            ));
        };
        match topics.iter().find(|earlier| earlier.name == topic.name) {
            None => topics.push(topic),
            Some(earlier) if *earlier == topic => {}
            Some(_) => {
                return error(format!(
                    "{origin} has {} twice: remove one entry",
                    topic.name
                ));
            }
        }
    }
    Ok(topics)
}

fn topic(entry: &str) -> Option<CreatableTopic> {
    let mut fields = entry.splitn(4, ':').map(str::trim);
    let is_legal = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    let name = fields
        .next()
        .filter(|name| (1..250).contains(&name.len()) && name.bytes().all(is_legal))?;
    // -1 stands for the broker's default.
    let mut count = || match fields.next().unwrap_or_default() {
        "" | "-1" => Some(-1),
        text => text.parse::<i32>().ok().filter(|count| *count > 0),
    };
    let (num_partitions, replication_factor) = (count()?, count()?.try_into().ok()?);
    let policy = fields.next().filter(|policy| !policy.is_empty());
    if policy.is_some_and(|policy| {
        !highwater_core::metadata::is_valid_topic_config("cleanup.policy", policy)
    }) {
        return None;
    }
    let config = policy.map(|policy| CreatableTopicConfig {
        name: "cleanup.policy".into(),
        value: Some(policy.into()),
    });
    Some(CreatableTopic {
        name: name.into(),
        num_partitions,
        replication_factor,
        configs: Vec::from_iter(config),
        ..CreatableTopic::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Settings;

    fn read(variables: &str) -> Result<Settings, SettingsError> {
        let pairs = variables.split(' ').filter_map(|pair| pair.split_once('='));
        let mut properties = Properties::default();
        properties.set("log.dirs", "/data", "test");
        properties.read_environment(pairs.map(|(name, value)| (name.into(), value.into())))?;
        properties.derive_listeners();
        Ok(properties.into_settings("here")?.0)
    }

    #[test]
    fn host_and_port_variables_become_listeners() {
        for (variables, listen, advertised) in [
            ("KAFKA_ADVERTISED_HOST_NAME=a", ":9092", "a:9092"),
            (
                "KAFKA_ADVERTISED_HOST_NAME=a KAFKA_ADVERTISED_PORT=1 KAFKA_PORT=2",
                ":2",
                "a:1",
            ),
            (
                "KAFKA_ADVERTISED_HOST_NAME=a KAFKA_LISTENERS=PLAINTEXT://b:1",
                "b:1",
                "a:1",
            ),
            (
                "KAFKA_ADVERTISED_HOST_NAME=a KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://b:1",
                ":1",
                "b:1",
            ),
            ("ADVERTISED_HOST_NAME=a HOST_NAME=b PORT=1", "b:1", "a:1"),
            ("NODE_ID=1 HOST_NAME=0.0.0.0", "0.0.0.0:9092", "here:9092"),
            (
                "NODE_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093",
                ":9092",
                "here:9092",
            ),
            (
                "PORT=1 KAFKA_PORT=tcp://a:1 KAFKA_UI_PORT=tcp://a:1 KAFKA_UI_SERVICE_HOST=a",
                "127.0.0.1:9092",
                "127.0.0.1:9092",
            ),
        ] {
            let node = read(variables).expect(variables);
            let (host, port) = node.advertised(&node.listeners[0], 0).unwrap();
            assert_eq!(
                (&*node.listeners[0].listen, &*format!("{host}:{port}")),
                (listen, advertised),
                "{variables}"
            );
        }
    }

    #[test]
    fn a_command_is_refused_if_its_result_is_needed() {
        for more in [
            "",
            "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://_{HOSTNAME_COMMAND}:1",
        ] {
            let why = read(&format!("HOSTNAME_COMMAND=hostname {more}"))
                .unwrap_err()
                .0;
            assert!(why.contains("KAFKA_ADVERTISED_LISTENERS"), "{why}");
        }
        read("HOSTNAME_COMMAND=hostname KAFKA_ADVERTISED_HOST_NAME=a").unwrap();
    }

    #[test]
    fn topics_are_parsed() {
        let topics = |variables| {
            let show = |topic: &CreatableTopic| {
                let policy = topic
                    .configs
                    .first()
                    .and_then(|config| config.value.as_deref());
                format!(
                    "{} {} {} {}",
                    topic.name,
                    topic.num_partitions,
                    topic.replication_factor,
                    policy.unwrap_or("-")
                )
            };
            read(variables).map(|node| Vec::from_iter(node.initial_topics.iter().map(show)))
        };
        assert_eq!(
            topics("CREATE_TOPICS=a:6:1:compact,\nb,b,").unwrap(),
            ["a 6 1 compact", "b -1 -1 -"]
        );
        let separated =
            "KAFKA_CREATE_TOPICS=a:1:2:compact,delete;b:2:1 KAFKA_CREATE_TOPICS_SEPARATOR=;";
        assert_eq!(
            topics(separated).unwrap(),
            ["a 1 2 compact,delete", "b 2 1 -"]
        );
        for wrong in [
            "CREATE_TOPICS=a:0:1",
            "CREATE_TOPICS=a/b:1:1",
            "CREATE_TOPICS=a:1:1:keep",
            "CREATE_TOPICS=a:1,a:2",
        ] {
            assert!(topics(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn only_a_broker_that_may_be_alone_founds_a_directory_with_zookeepers_variables() {
        for (more, is_refused) in [
            ("", false),
            (
                "KAFKA_BROKER_ID=0 KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
                false,
            ),
            (
                "KAFKA_BROKER_ID=1001 KAFKA_ADVERTISED_HOST_NAME=kafka-1",
                false,
            ),
            ("KAFKA_ADVERTISED_HOST_NAME=10.0.0.2", false),
            (
                "BROKER_ID=2 KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093",
                false,
            ),
            ("BROKER_ID=2", true),
            (
                "KAFKA_BROKER_ID=2 KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1",
                true,
            ),
            ("KAFKA_BROKER_ID=1 KAFKA_DEFAULT_REPLICATION_FACTOR=2", true),
            ("KAFKA_MIN_INSYNC_REPLICAS=2", true),
            ("KAFKA_ADVERTISED_HOST_NAME=kafka2", true),
            ("BROKER_ID=0 ADVERTISED_HOST_NAME=kafka-0", true),
            ("BROKER_ID=1 PORT=9093", true),
        ] {
            let node = read(&format!("ZOOKEEPER_CONNECT=zk:2181 {more}")).expect(more);
            assert_eq!(!node.founding_refusals.is_empty(), is_refused, "{more}");
        }
    }
}
