//! Configs: what is set, what holds, and where it comes from.

use core::time::Duration;

use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::Record;
use highwater_core::wire::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig,
};
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::describe_configs_response::DescribeConfigsResourceResult;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    BrokerChangeRecord, CreateTopicsRequest, DescribeConfigsRequest,
    IncrementalAlterConfigsRequest, ListConfigResourcesRequest,
};
use highwater_core::{BrokerId, ErrorCode, FlushPolicy, Setting, ValueType};

use crate::alone::Alone;

const TOPIC: i8 = 2;
pub(crate) const BROKER: i8 = 4;
const GROUP: i8 = 32;

pub(crate) const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

fn node() -> Alone {
    retaining(2)
}

/// A node that is set to keep records for so many hours.
fn retaining(span: i64) -> Alone {
    Alone::with(|config| {
        let hours = |name: &str, value: Option<&str>, default: Option<&str>| Setting {
            name: name.into(),
            value: value.map(Into::into),
            default: default.map(Into::into),
            value_type: ValueType::Long,
            about: "a time".into(),
        };
        config.settings = vec![
            hours("log.retention.hours", Some(&span.to_string()), Some("168")),
            hours("log.retention.ms", None, None),
        ];
        config.retention_ms = (span * 3_600_000).max(-1);
    })
}

/// Changes one config; the code that answers.
pub(crate) fn alter(
    alone: &mut Alone,
    of: (i8, &str),
    operation: i8,
    name: &str,
    value: &str,
) -> i16 {
    let config = AlterableConfig {
        name: name.into(),
        config_operation: operation,
        value: (operation != DELETE).then(|| value.into()),
        ..AlterableConfig::default()
    };
    let resource = AlterConfigsResource {
        resource_type: of.0,
        resource_name: of.1.into(),
        configs: vec![config],
        ..AlterConfigsResource::default()
    };
    let request = IncrementalAlterConfigsRequest {
        resources: vec![resource],
        ..IncrementalAlterConfigsRequest::default()
    };
    match alone.ask(1, Body::from(request)) {
        Reply::Body(Response::IncrementalAlterConfigs(answer)) => answer.responses[0].error_code,
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

fn describe(alone: &mut Alone, of: (i8, &str), name: &str) -> DescribeConfigsResourceResult {
    let resource = DescribeConfigsResource {
        resource_type: of.0,
        resource_name: of.1.into(),
        configuration_keys: Some(vec![name.into()]),
        ..DescribeConfigsResource::default()
    };
    let request = DescribeConfigsRequest {
        resources: vec![resource],
        include_synonyms: true,
        include_documentation: true,
        ..DescribeConfigsRequest::default()
    };
    match alone.ask(4, Body::DescribeConfigs(request)) {
        Reply::Body(Response::DescribeConfigs(mut answer)) => {
            assert_eq!(answer.results[0].error_code, 0);
            assert!(answer.results[0].configs.len() <= 1, "it is told once");
            answer.results[0].configs.pop().unwrap_or_default()
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

/// The value that holds, and the sources of all that there are.
fn value(alone: &mut Alone, name: &str) -> (String, Vec<i8>) {
    let described = describe(alone, (TOPIC, "t"), name);
    let sources = described.synonyms.iter().map(|one| one.source).collect();
    (
        described.value.as_deref().unwrap_or_default().into(),
        sources,
    )
}

#[test]
fn the_nearest_value_holds() {
    let mut alone = node();
    // From the file, in hours, and Kafka's default.
    let (time, sources) = value(&mut alone, "retention.ms");
    assert_eq!((&*time, &*sources), ("7200000", &[4, 5][..]));
    // For all brokers, for this one, for the topic.
    for (of, name, ms, source) in [
        ((BROKER, ""), "log.retention.ms", "30", 3),
        ((BROKER, "1"), "log.retention.ms", "20", 2),
        ((TOPIC, "t"), "retention.ms", "10", 1),
    ] {
        assert_eq!(alter(&mut alone, of, SET, name, ms), 0);
        let (time, sources) = value(&mut alone, "retention.ms");
        assert_eq!((&*time, sources[0]), (ms, source));
    }
    assert_eq!(
        alter(&mut alone, (TOPIC, "t"), DELETE, "retention.ms", ""),
        0
    );
    assert_eq!(value(&mut alone, "retention.ms").0, "20");
    let own = describe(&mut alone, (BROKER, "1"), "log.retention.ms");
    assert_eq!(own.value.as_deref(), Some("20"));
    let described = describe(&mut alone, (BROKER, "1"), "log.retention.ms");
    assert_eq!(described.value.as_deref(), Some("20"));
}

#[test]
fn what_is_set_has_effect_at_once() {
    let mut alone = node();
    let least = |alone: &Alone| {
        let mut partitions = alone.node.partitions();
        let topic = partitions.find(|partition| &*partition.topic == "t");
        topic.expect("it is here").settings.max_message_bytes
    };
    assert_eq!(least(&alone), 1_048_588);
    let broker = (BROKER, "");
    assert_eq!(
        alter(&mut alone, broker, SET, "message.max.bytes", "5000"),
        0
    );
    assert_eq!(least(&alone), 5_000);
    let topic = (TOPIC, "t");
    assert_eq!(alter(&mut alone, topic, SET, "max.message.bytes", "70"), 0);
    assert_eq!(least(&alone), 70);
}

#[test]
fn who_creates_a_topic_is_told_what_holds_for_it() {
    let mut alone = node();
    let topic = CreatableTopic {
        name: "new".into(),
        num_partitions: 1,
        replication_factor: 1,
        configs: vec![CreatableTopicConfig {
            name: "max.message.bytes".into(),
            value: Some("70".into()),
            ..CreatableTopicConfig::default()
        }],
        ..CreatableTopic::default()
    };
    let mut create = |topics: Vec<CreatableTopic>| {
        let request = CreateTopicsRequest {
            topics,
            validate_only: true,
            ..CreateTopicsRequest::default()
        };
        match alone.ask(7, Body::from(request)) {
            Reply::Body(Response::CreateTopics(answer)) => answer.topics[0].clone(),
            other => panic!("an answer of the same kind, not {other:?}"),
        }
    };
    let row = create(vec![topic.clone()]);
    assert_eq!((row.error_code, row.error_message), (0, None));
    let configs = row.configs.expect("configs");
    let of = |name: &str| {
        let found = configs.iter().find(|one| one.name == name);
        found.map(|one| (one.value.clone(), one.config_source))
    };
    assert_eq!(of("max.message.bytes"), Some((Some("70".into()), 1)));
    assert_eq!(of("cleanup.policy"), Some((Some("delete".into()), 5)));
    let many = (0..1001).map(|n| CreatableTopic {
        name: format!("new-{n}").into(),
        ..topic.clone()
    });
    let few = create(many.collect()).configs.map(|configs| configs.len());
    assert_eq!(few, Some(1), "an answer has its bounds");
}

#[test]
fn what_has_no_effect_is_kept_and_shown() {
    let mut alone = node();
    for (name, value) in [("preallocate", "true"), ("segment.jitter.ms", "5")] {
        assert_eq!(alter(&mut alone, (TOPIC, "t"), SET, name, value), 0);
        let described = describe(&mut alone, (TOPIC, "t"), name);
        assert_eq!(described.value.as_deref(), Some(value));
        let about = described.documentation.unwrap_or_default();
        assert!(about.starts_with("Has no effect"), "{name}: {about}");
    }
}

#[test]
fn lists_grow_and_shrink() {
    let mut alone = node();
    let topic = (TOPIC, "t");
    // What is added comes to what held before, though nobody had set it, and only once.
    for _ in 0..2 {
        assert_eq!(
            alter(&mut alone, topic, APPEND, "cleanup.policy", "compact"),
            0
        );
        assert_eq!(value(&mut alone, "cleanup.policy").0, "delete,compact");
    }
    assert_eq!(
        alter(&mut alone, topic, SUBTRACT, "cleanup.policy", "delete"),
        0
    );
    assert_eq!(value(&mut alone, "cleanup.policy").0, "compact");
    let no_list = alter(&mut alone, topic, APPEND, "retention.ms", "5");
    assert_eq!(no_list, ErrorCode::InvalidConfig.code());
}

#[test]
fn what_cannot_be_is_refused() {
    let mut alone = node();
    let invalid = ErrorCode::InvalidConfig.code();
    for (of, name, text, code) in [
        ((TOPIC, "t"), "retention.ms", "soon", invalid),
        ((TOPIC, "t"), "no.such.config", "1", invalid),
        ((TOPIC, "t"), "preallocate", "perhaps", invalid),
        ((TOPIC, "t"), "remote.storage.enable", "true", invalid),
        (
            (TOPIC, "t"),
            "leader.replication.throttled.replicas",
            "0:1,1",
            invalid,
        ),
        (
            (BROKER, "1"),
            "log.dirs",
            "elsewhere",
            ErrorCode::InvalidRequest.code(),
        ),
        (
            (BROKER, "9"),
            "log.retention.ms",
            "1",
            ErrorCode::InvalidRequest.code(),
        ),
        (
            (TOPIC, "none"),
            "retention.ms",
            "1",
            ErrorCode::UnknownTopicOrPartition.code(),
        ),
        (
            (99, "t"),
            "retention.ms",
            "1",
            ErrorCode::InvalidRequest.code(),
        ),
    ] {
        assert_eq!(
            alter(&mut alone, of, SET, name, text),
            code,
            "{name}={text}"
        );
    }
}

#[test]
fn a_broker_is_tuned_while_it_runs() {
    let mut alone = node();
    for (id, name, value) in [
        ("", "num.io.threads", "10"),
        ("", "max.connections.per.ip", "100"),
        ("1", "max.connections.per.ip", "7"),
        (
            "1",
            "max.connections.per.ip.overrides",
            "10.0.0.1:5,[::1]:6",
        ),
        ("1", "log.cleaner.io.max.bytes.per.second", "1.5E9"),
        ("1", "leader.replication.throttled.rate", "1000"),
    ] {
        assert_eq!(alter(&mut alone, (BROKER, id), SET, name, value), 0);
    }
    for (name, value) in [
        ("max.connections", "0"),
        ("max.connections.per.ip.overrides", "somewhere:1"),
        ("log.cleaner.io.max.bytes.per.second", "fast"),
    ] {
        let code = alter(&mut alone, (BROKER, "1"), SET, name, value);
        assert_eq!(code, ErrorCode::InvalidRequest.code(), "{name}={value}");
    }
    let rate = describe(
        &mut alone,
        (BROKER, "1"),
        "leader.replication.throttled.rate",
    );
    assert_eq!(rate.value.as_deref(), Some("1000"));
    // What is the driver's to heed.
    let told = |alone: &Alone| alone.configured.get("max.connections.per.ip").cloned();
    assert_eq!(told(&alone).as_deref(), Some("7"));
    assert_eq!(told(&alone.restart()).as_deref(), Some("7"));
    let own = (BROKER, "1");
    assert_eq!(
        alter(&mut alone, own, DELETE, "max.connections.per.ip", ""),
        0
    );
    assert_eq!(told(&alone).as_deref(), Some("100"));
}

#[test]
fn idle_producers_are_forgotten_as_soon_as_is_said_now() {
    let mut alone = node();
    let next = |alone: &Alone| alone.node.deadline().expect("timers are armed");
    let before = next(&alone);
    let name = "producer.id.expiration.ms";
    assert_eq!(alter(&mut alone, (BROKER, ""), SET, name, "5"), 0);
    let soon = alone.now.mono.after(Duration::from_millis(5));
    assert!(soon.as_micros() < before.as_micros());
    assert_eq!(next(&alone), soon);
    alone.now.mono = soon;
    alone.expire();
    assert_eq!(next(&alone), soon.after(Duration::from_millis(5)));
    // Who would have been forgotten soon is kept.
    assert_eq!(alter(&mut alone, (BROKER, ""), SET, name, "86400000"), 0);
    assert_eq!(next(&alone), before);
}

#[test]
fn a_list_grows_no_longer_than_can_be_written() {
    let mut alone = node();
    let name = "leader.replication.throttled.replicas";
    let replicas = |broker: i32| {
        let each = (0..4000).map(|partition| format!("{partition}:{broker}"));
        each.collect::<Vec<_>>().join(",")
    };
    let topic = (TOPIC, "t");
    assert_eq!(alter(&mut alone, topic, APPEND, name, &replicas(1)), 0);
    let too_long = alter(&mut alone, topic, APPEND, name, &replicas(2));
    assert_eq!(too_long, ErrorCode::InvalidConfig.code());
    assert_eq!(alter(&mut alone, topic, SUBTRACT, name, &replicas(1)), 0);
    assert_eq!(value(&mut alone, name).0, "");
    for (length, code) in [(32_767, 0), (32_768, too_long)] {
        let items = format!("1:{}", "0".repeat(length - 2));
        assert_eq!(alter(&mut alone, topic, SET, name, &items), code);
        assert_eq!(alter(&mut alone, topic, SUBTRACT, name, &items), code);
    }
}

#[test]
fn what_contradicts_itself_is_refused() {
    let mut alone = node();
    let topic = (TOPIC, "t");
    assert_eq!(
        alter(&mut alone, topic, SET, "max.compaction.lag.ms", "50"),
        0
    );
    let more = alter(&mut alone, topic, SET, "min.compaction.lag.ms", "51");
    assert_eq!(more, ErrorCode::InvalidConfig.code());
    // Nobody could take it back.
    let brokers = (BROKER, "");
    let nobody = alter(&mut alone, brokers, SET, "max.connections.per.ip", "0");
    assert_eq!(nobody, ErrorCode::InvalidRequest.code());
    let but = "max.connections.per.ip.overrides";
    assert_eq!(alter(&mut alone, brokers, SET, but, "10.0.0.1:5"), 0);
    let others = alter(&mut alone, brokers, SET, "max.connections.per.ip", "0");
    assert_eq!(others, 0);
    assert_ne!(alter(&mut alone, brokers, DELETE, but, ""), 0);
}

#[test]
fn a_resource_is_changed_once_in_a_request() {
    let mut alone = node();
    let resource = |operation, value: &str| AlterConfigsResource {
        resource_type: TOPIC,
        resource_name: "t".into(),
        configs: vec![AlterableConfig {
            name: "cleanup.policy".into(),
            config_operation: operation,
            value: Some(value.into()),
            ..AlterableConfig::default()
        }],
        ..AlterConfigsResource::default()
    };
    let request = IncrementalAlterConfigsRequest {
        resources: vec![resource(APPEND, "compact"), resource(SUBTRACT, "delete")],
        ..IncrementalAlterConfigsRequest::default()
    };
    let Reply::Body(Response::IncrementalAlterConfigs(answer)) = alone.ask(1, Body::from(request))
    else {
        panic!("an answer of the same kind");
    };
    let codes = answer.responses.iter().map(|row| row.error_code);
    assert!(codes.eq([ErrorCode::InvalidRequest.code(); 2]));
    assert_eq!(value(&mut alone, "cleanup.policy").0, "delete");
}

#[test]
fn a_group_shows_what_holds_for_it() {
    let mut alone = node();
    let (group, name) = ((GROUP, "g"), "consumer.session.timeout.ms");
    let shown = |alone: &mut Alone| describe(alone, group, name).value;
    assert_eq!(shown(&mut alone).as_deref(), Some("45000"));
    let refused = alter(&mut alone, group, SET, name, "soon");
    assert_eq!(refused, ErrorCode::InvalidConfig.code());
    assert_eq!(alter(&mut alone, group, SET, name, "50000"), 0);
    assert_eq!(shown(&mut alone).as_deref(), Some("50000"));
}

#[test]
fn a_refusal_of_what_is_long_is_short() {
    let mut alone = node();
    let name = "é".repeat(16_000);
    let code = alter(&mut alone, (TOPIC, "t"), SET, &name, "1");
    assert_eq!(code, ErrorCode::InvalidConfig.code());
}

#[test]
fn what_was_never_set_can_be_taken_back() {
    let mut alone = node();
    let before = alone.history.len();
    for (of, name) in [((TOPIC, "t"), "no.such.config"), ((BROKER, ""), "log.dirs")] {
        assert_eq!(alter(&mut alone, of, DELETE, name, ""), 0);
    }
    assert_eq!(alone.history.len(), before, "nothing was written down");
}

#[test]
fn a_restart_forgets_nothing() {
    let mut alone = node();
    assert_eq!(
        alter(&mut alone, (BROKER, ""), SET, "log.retention.ms", "30"),
        0
    );
    assert_eq!(alter(&mut alone, (TOPIC, "t"), SET, "segment.ms", "40"), 0);
    let alone = alone.restart();
    let mut partitions = alone.node.partitions();
    let topic = partitions.find(|partition| &*partition.topic == "t");
    let settings = topic.expect("it is here").settings;
    assert_eq!((settings.retention_ms, settings.segment_ms), (Some(30), 40));
}

/// It would make the end of a torn journal look like one that was damaged.
#[test]
fn no_config_has_the_character_nul() {
    let mut alone = Alone::new();
    let name = "share.routing.header";
    assert_eq!(alter(&mut alone, (GROUP, "g"), SET, name, "a"), 0);
    assert_ne!(alter(&mut alone, (GROUP, "g"), SET, name, "a\0b"), 0);
    assert_ne!(alter(&mut alone, (GROUP, "g\0"), SET, name, "a"), 0);
}

/// For a single topic it is somebody's wish, for all it is a slip of the pen.
#[test]
fn no_broker_keeps_records_for_no_time() {
    let mut alone = node();
    for (of, name, taken) in [
        ((BROKER, ""), "log.retention.ms", false),
        ((BROKER, "1"), "log.retention.ms", false),
        ((TOPIC, "t"), "retention.ms", true),
    ] {
        assert_eq!(alter(&mut alone, of, SET, name, "0") == 0, taken, "{of:?}");
    }
}

#[test]
fn a_group_is_listed_as_long_as_something_is_set_for_it() {
    let mut alone = node();
    let name = "consumer.session.timeout.ms";
    for (operation, listed) in [(SET, 1), (DELETE, 0)] {
        assert_eq!(alter(&mut alone, (GROUP, "g"), operation, name, "50000"), 0);
        let request = ListConfigResourcesRequest {
            resource_types: vec![GROUP],
            ..ListConfigResourcesRequest::default()
        };
        let answer = alone.ask(1, Body::ListConfigResources(request));
        let Reply::Body(Response::ListConfigResources(answer)) = answer else {
            panic!("an answer of the same kind");
        };
        assert_eq!(answer.config_resources.len(), listed);
    }
}

#[test]
fn values_at_the_edge_of_what_may_be_are_taken() {
    let mut alone = Alone::with(|config| config.flush = FlushPolicy::Os);
    for (name, value) in [
        ("min.compaction.lag.ms", 5),
        ("max.compaction.lag.ms", 5),
        ("flush.ms", i64::MAX),
    ] {
        let code = alter(&mut alone, (TOPIC, "t"), SET, name, &value.to_string());
        assert_eq!(code, 0, "{name}");
    }
}

#[test]
fn lists_of_brokers_and_of_client_metrics_are_added_to() {
    const CLIENT_METRICS: i8 = 16;
    let mut alone = node();
    for (of, name, more, all) in [
        (
            (BROKER, ""),
            "log.cleanup.policy",
            "compact",
            "delete,compact",
        ),
        ((CLIENT_METRICS, "m"), "metrics", "org", "org"),
    ] {
        assert_eq!(alter(&mut alone, of, APPEND, name, more), 0, "{name}");
        assert_eq!(describe(&mut alone, of, name).value.as_deref(), Some(all));
    }
}

#[test]
fn for_ever_is_the_same_in_any_unit() {
    assert_eq!(value(&mut retaining(-1), "retention.ms").0, "-1");
}

#[test]
fn no_password_is_shown() {
    let name = "ssl.key.password";
    let mut alone = Alone::with(|config| {
        config.settings = vec![Setting {
            name: name.into(),
            value: Some("secret".into()),
            default: None,
            value_type: ValueType::Password,
            about: String::new(),
        }];
    });
    let row = describe(&mut alone, (BROKER, "1"), name);
    assert!(row.is_sensitive);
    assert_eq!((&row.value, &row.synonyms[0].value), (&None, &None));
}

#[test]
fn a_fenced_broker_is_described_with_only_what_was_set_for_it() {
    const RATE: &str = "catchup.replication.throttled.rate";
    let mut alone = node();
    alone.register(BrokerId(2));
    alone.learn_of(Record::BrokerChange(BrokerChangeRecord {
        broker_id: 2,
        broker_epoch: alone.node.image().broker_epoch(BrokerId(2)).unwrap(),
        fenced: true,
        ..BrokerChangeRecord::default()
    }));
    assert_eq!(alter(&mut alone, (BROKER, "2"), SET, RATE, "1000"), 0);
    let rate = describe(&mut alone, (BROKER, "2"), RATE);
    assert_eq!(
        (rate.value.as_deref(), rate.config_source),
        (Some("1000"), 2)
    );
    // These would be the file and the version of the broker that responds.
    for name in ["log.retention.hours", highwater_core::health::VERSION] {
        assert_eq!(&*describe(&mut alone, (BROKER, "2"), name).name, "");
    }
}
