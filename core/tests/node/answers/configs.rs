use highwater_core::api::{Body, Reply, Response};
use highwater_core::wire::Str;
use highwater_core::wire::generated::alter_configs_request::{
    AlterConfigsResource as Whole, AlterableConfig as Given,
};
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    AlterConfigsRequest, DescribeConfigsRequest, FindCoordinatorRequest,
    IncrementalAlterConfigsRequest, ListConfigResourcesRequest,
};

use super::Asked;
use crate::alone::Alone;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const LOGGER: i8 = 8;
const CLIENT_METRICS: i8 = 16;
const GROUP: i8 = 32;

/// What is set where coordinators write.
const OF_COORDINATORS: &[&str] = &[
    "cleanup.policy",
    "compression.type",
    "min.insync.replicas",
    "segment.bytes",
    "unclean.leader.election.enable",
];

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

/// Where a config is set: the type of the resource, and its name.
type Of<'a> = (i8, &'a str);

fn changed((kind, name): Of<'_>, operation: i8, key: &str, value: &str) -> AlterConfigsResource {
    let config = AlterableConfig {
        name: key.into(),
        config_operation: operation,
        value: Some(value).filter(|value| !value.is_empty()).map(Str::from),
    };
    AlterConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configs: vec![config],
    }
}

fn described((kind, name): Of<'_>, keys: &[&str]) -> DescribeConfigsResource {
    DescribeConfigsResource {
        resource_type: kind,
        resource_name: name.into(),
        configuration_keys: Some(keys.iter().map(|key| (*key).into()).collect()),
    }
}

#[test]
fn configs_are_set_shown_and_taken_back() {
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.transactions_partitions) = (1, 1);
    });
    for key_type in [0, 1] {
        let find = of!(FindCoordinatorRequest {
            key: "x".into(),
            key_type: key_type
        });
        alone.ask(3, Body::FindCoordinator(find));
    }
    let mut asked = Asked::new(alone);
    let (topic, me) = ((TOPIC, "t"), (BROKER, "1"));
    asked.ask(
        "before anything is set",
        1,
        ListConfigResourcesRequest::default(),
    );
    for (why, of, operation, key, value) in [
        ("a topic's", topic, SET, "retention.ms", "1000"),
        (
            "a value that will not do",
            topic,
            SET,
            "retention.ms",
            "soon",
        ),
        ("no value", topic, SET, "retention.ms", ""),
        ("no such config", topic, SET, "no.such", "1"),
        ("no such operation", topic, 9, "retention.ms", "1"),
        (
            "one more of a list",
            topic,
            APPEND,
            "cleanup.policy",
            "compact",
        ),
        ("one less", topic, SUBTRACT, "cleanup.policy", "delete"),
        ("what is no list", topic, APPEND, "retention.ms", "1"),
        ("it is taken back", topic, DELETE, "retention.ms", ""),
        ("no such topic", (TOPIC, "none"), SET, "retention.ms", "1"),
        ("this broker's", me, SET, "message.max.bytes", "2000"),
        (
            "all brokers'",
            (BROKER, ""),
            SET,
            "message.max.bytes",
            "3000",
        ),
        (
            "another broker's",
            (BROKER, "2"),
            SET,
            "message.max.bytes",
            "1",
        ),
        ("no broker's", (BROKER, "x"), SET, "message.max.bytes", "1"),
        ("what holds from a start on", me, SET, "broker.id", "2"),
        (
            "a group's",
            (GROUP, "g"),
            SET,
            "consumer.session.timeout.ms",
            "50000",
        ),
        (
            "nobody's",
            (GROUP, ""),
            SET,
            "consumer.session.timeout.ms",
            "1",
        ),
        (
            "what clients are to tell",
            (CLIENT_METRICS, "m"),
            SET,
            "interval.ms",
            "1000",
        ),
        ("what is logged", (LOGGER, "1"), SET, "kafka", "DEBUG"),
        ("of what nobody knows", (99, "x"), SET, "x", "1"),
    ] {
        for validate_only in [true, false] {
            let resources = vec![changed(of, operation, key, value)];
            let request = of!(IncrementalAlterConfigsRequest {
                resources: resources,
                validate_only: validate_only
            });
            asked.ask(why, 1, request);
        }
    }
    let twice = vec![
        changed(topic, SET, "retention.ms", "7"),
        changed(topic, SET, "retention.bytes", "7"),
    ];
    asked.ask(
        "named twice",
        1,
        of!(IncrementalAlterConfigsRequest { resources: twice }),
    );
    let mut one = changed(topic, SET, "retention.ms", "7");
    one.configs.push(one.configs[0].clone());
    asked.ask(
        "a config that is named twice",
        1,
        of!(IncrementalAlterConfigsRequest {
            resources: vec![one]
        }),
    );
    {
        for (why, of, keys) in [
            (
                "a topic",
                topic,
                &["retention.ms", "cleanup.policy", "max.message.bytes"][..],
            ),
            (
                "where groups are kept",
                (TOPIC, "__consumer_offsets"),
                OF_COORDINATORS,
            ),
            (
                "where transactions are",
                (TOPIC, "__transaction_state"),
                OF_COORDINATORS,
            ),
            ("no such topic", (TOPIC, "none"), &[]),
            (
                "this broker",
                me,
                &["message.max.bytes", "broker.id", "ssl.key.password"],
            ),
            ("all brokers", (BROKER, ""), &[]),
            ("another broker", (BROKER, "2"), &[]),
            ("a group", (GROUP, "g"), &["consumer.session.timeout.ms"]),
            ("a group without a name", (GROUP, ""), &[]),
            ("what clients are to tell", (CLIENT_METRICS, "m"), &[]),
            ("what is logged", (LOGGER, "1"), &[]),
            ("what nobody knows", (99, "x"), &[]),
        ] {
            for (version, tells) in [(1, false), (4, true)] {
                let request = of!(DescribeConfigsRequest {
                    resources: vec![described(of, keys), described(of, keys)],
                    include_synonyms: tells,
                    include_documentation: tells && version > 2
                });
                asked.ask(why, version, request);
            }
        }
    }

    let whole = |(kind, name): Of<'_>, key: &str, value: Option<&str>| Whole {
        resource_type: kind,
        resource_name: name.into(),
        configs: vec![Given {
            name: key.into(),
            value: value.map(Str::from),
        }],
    };
    for (why, validate_only, resources) in [
        (
            "if this were all",
            true,
            vec![whole(topic, "retention.ms", Some("9"))],
        ),
        (
            "this is all",
            false,
            vec![whole(topic, "retention.ms", Some("8"))],
        ),
        (
            "what is set is set again",
            false,
            vec![whole(topic, "retention.ms", Some("8"))],
        ),
        ("no value", false, vec![whole(topic, "retention.ms", None)]),
        (
            "no such topic",
            false,
            vec![whole((TOPIC, "none"), "retention.ms", Some("8"))],
        ),
        (
            "named twice",
            false,
            vec![
                whole(topic, "retention.ms", Some("7")),
                whole(topic, "retention.ms", Some("6")),
            ],
        ),
    ] {
        let request = of!(AlterConfigsRequest {
            resources: resources,
            validate_only: validate_only
        });
        asked.ask(why, 2, request);
    }
    let keys = ["retention.ms", "cleanup.policy"];
    asked.ask(
        "what is left",
        4,
        of!(DescribeConfigsRequest {
            resources: vec![described(topic, &keys)]
        }),
    );

    for (why, version, types) in [
        ("what clients are to tell", 0, vec![]),
        ("all that has configs", 1, vec![]),
        ("topics", 1, vec![TOPIC]),
        ("brokers and groups", 1, vec![BROKER, GROUP]),
        ("what is logged", 1, vec![LOGGER]),
        ("what nobody knows", 1, vec![TOPIC, 99]),
    ] {
        asked.ask(
            why,
            version,
            of!(ListConfigResourcesRequest {
                resource_types: types
            }),
        );
    }
    asked.compare("configs");
}

/// Of each config that can be set: which of these values it takes.
#[test]
fn each_config_takes_what_it_is_for() {
    const VALUES: &[&str] = &[
        "-2",
        "-1",
        "0",
        "1",
        "14",
        "5000",
        "2147483648",
        "9223372036854775807",
        "0.5",
        "-0.5",
        "1.5",
        "TRUE",
        "false",
        "delete",
        "compact, delete",
        "gzip",
        "producer",
        "CreateTime",
        "*",
        "0:1",
        "10.0.0.1:5",
        "x",
    ];
    let mut asked = Asked::new(Alone::new());
    // Of a broker only what was set is listed.
    let of_broker = [
        "broker.id",
        "log.cleaner.io.buffer.load.factor",
        "log.retention.ms",
        "max.connections",
        "max.connections.per.ip.overrides",
        "transaction.partition.verification.enable",
    ];
    let mut all = of_broker
        .map(|name| ((BROKER, "1"), Str::from(name)))
        .to_vec();
    for of in [(TOPIC, "t"), (GROUP, "g"), (CLIENT_METRICS, "m")] {
        let request = of!(DescribeConfigsRequest {
            resources: vec![described(of, &[])]
        });
        let told = asked.alone.ask(4, Body::DescribeConfigs(request));
        let Reply::Body(Response::DescribeConfigs(told)) = told else {
            panic!("an answer of the same kind");
        };
        let configs = told.results[0].configs.iter();
        all.extend(configs.map(|config| (of, config.name.clone())));
    }
    for (of, name) in all {
        let mut takes = |value: &str| {
            let request = of!(IncrementalAlterConfigsRequest {
                resources: vec![changed(of, SET, &name, value)],
                validate_only: true
            });
            let told = asked.alone.ask(1, Body::from(request));
            let Reply::Body(Response::IncrementalAlterConfigs(told)) = told else {
                panic!("an answer of the same kind");
            };
            told.responses[0].error_code == 0
        };
        let taken: Vec<&str> = VALUES.iter().copied().filter(|one| takes(one)).collect();
        asked.note(&format!("{name} of {}", of.1), &taken);
    }
    let mut lags = changed((TOPIC, "t"), SET, "min.compaction.lag.ms", "2000");
    let most = changed((TOPIC, "t"), SET, "max.compaction.lag.ms", "1000");
    lags.configs.extend(most.configs);
    let nobody = changed((BROKER, "1"), SET, "max.connections.per.ip", "0");
    for (why, resource) in [
        ("what contradicts itself", lags),
        ("nobody may come", nobody),
    ] {
        let request = of!(IncrementalAlterConfigsRequest {
            resources: vec![resource]
        });
        asked.ask(why, 1, request);
    }
    asked.compare("values");
}
