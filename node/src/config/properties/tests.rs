use super::*;

fn settings(text: &str) -> Result<(Settings, Vec<String>), SettingsError> {
    Settings::from_properties(text, "here")
}

const ONE: &str = "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:10093\n\
    controller.listener.names=CONTROLLER\nlog.dirs=/data\nbroker.rack=rack-0\nnum.partitions=4\n\
    offsets.topic.num.partitions=5\nlisteners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:10093\n\
    advertised.listeners=PLAINTEXT://127.0.0.1:9092\n\
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n";

#[test]
fn an_operators_file_starts_a_node() {
    let (settings, warnings) = settings(ONE).expect("a good file");
    assert_eq!(settings.listeners[0].listen, "127.0.0.1:9092");
    assert_eq!(settings.data, PathBuf::from("/data"));
    assert_eq!(settings.config.partitions, 4);
    assert_eq!(settings.config.rack.as_deref(), Some("rack-0"));
    assert_eq!(settings.config.offsets_partitions, 5);
    assert_eq!(warnings, Vec::<String>::new());
}

fn refused(extra: &str) -> String {
    settings(&format!("{ONE}{extra}\n"))
        .expect_err("a bad file is refused")
        .0
}

fn warnings(extra: &str) -> Vec<String> {
    settings(&format!("{ONE}{extra}\n")).expect("a good file").1
}

#[test]
fn consumer_group_settings_take_effect_and_a_plugin_only_warns() {
    let lines = "group.consumer.session.timeout.ms=9000\ngroup.consumer.assignors=com.example.Own, range\n\
        group.consumer.migration.policy=UPGRADE\ngroup.coordinator.rebalance.protocols=classic";
    let (settings, warnings) = settings(&format!("{ONE}{lines}\n")).expect("a good file");
    let groups = settings.config.consumer_groups;
    assert_eq!(
        (groups.session_timeout_ms, groups.is_enabled),
        (9_000, false)
    );
    assert_eq!(
        groups.assignors,
        [highwater_core::coordinator::Assignor::Range]
    );
    assert!(groups.migration_policy.allows_upgrade && !groups.migration_policy.allows_downgrade);
    assert!(
        matches!(&warnings[..], [one] if one.contains("com.example.Own is ignored")),
        "{warnings:?}"
    );
    assert!(refused("group.consumer.migration.policy=sideways").contains("must be bidirectional"));
}

#[test]
fn streams_group_settings_take_effect() {
    let lines = "group.streams.num.standby.replicas=1\ngroup.streams.initial.rebalance.delay.ms=0\n\
        group.coordinator.rebalance.protocols=classic,consumer";
    let (settings, warnings) = settings(&format!("{ONE}{lines}\n")).expect("a good file");
    let groups = settings.config.streams_groups;
    assert_eq!(groups.num_standby_replicas, 1);
    assert_eq!(groups.initial_rebalance_delay_ms, 0);
    assert!(!groups.is_enabled && settings.config.consumer_groups.is_enabled);
    assert_eq!(warnings, [""; 0]);
    assert!(refused("group.streams.max.size=0").contains("group.streams.max.size"));
}

#[test]
fn harmless_keys_are_named_in_one_line() {
    assert_eq!(
        warnings("background.threads=8\nsocket.send.buffer.bytes=102400"),
        [
            "ignoring keys that tune parts of Kafka which Highwater does not have: background.threads, socket.send.buffer.bytes"
        ]
    );
}

#[test]
fn what_is_not_heeded_says_what_follows_from_it() {
    assert_eq!(warnings("log.cleanup.policy=compact"), Vec::<String>::new());
    assert!(warnings("log.cleaner.io.max.bytes.per.second=5")[0].contains("not throttled"));
    assert_eq!(
        warnings("cruise.control.x=1"),
        [
            "properties line 12: 'cruise.control.x' is not a Kafka 4.4 broker setting, and is ignored"
        ]
    );
}

#[test]
fn protection_that_is_not_there_is_no_start() {
    for line in [
        "authorizer.class.name=com.example.Authorizer",
        "delegation.token.secret.key=secret",
        "listener.name.plaintext.ssl.clinet.auth=required",
        "super.users=User:admin",
        "allow.everyone.if.no.acl.found=false",
        "sasl.enabled.mechanisms=SCRAM-SHA-512",
        "sasl.jaas.config=secret",
        "ssl.keystore.location=/keys",
        "ssl.client.auth=required",
        "security.inter.broker.protocol=SASL_SSL",
        "listener.name.plaintext.sasl.jaas.config=secret",
        "listener.name.plaintext.scram-sha-256.sasl.jaas.config=secret",
        "create.topic.policy.class.name=com.example.Policy",
    ] {
        let why = refused(line);
        let key = line.split('=').next().expect("a key");
        assert!(why.contains(key), "{line}: {why}");
        assert!(!why.replace(key, "").contains("secret"), "{why}");
    }
    for line in [
        "sasl.enabled.mechanisms=GSSAPI",
        "security.inter.broker.protocol=PLAINTEXT",
        "allow.everyone.if.no.acl.found=true",
        "delete.topic.enable=TRUE",
        "ssl.client.auth=none",
        "ssl.endpoint.identification.algorithm=",
        "ssl.enabled.protocols=TLSv1.2, TLSv1.3",
        "authorizer.class.name=",
    ] {
        assert_eq!(warnings(line), Vec::<String>::new(), "{line}");
    }
}

#[test]
fn the_table_has_each_key_once() {
    let table = keys::table();
    // Kafka's 379, two of its authorizer, and ours.
    assert_eq!(table.len(), 417);
    let mut names: Vec<&str> = table.iter().map(|key| key.name).collect();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), table.len());
    let understood = |key: &&keys::Key| key.class == keys::Class::Understood;
    assert_eq!(table.iter().filter(understood).count(), 218);
}

#[test]
fn the_finest_unit_counts() {
    let kept_ms = |lines: &str| {
        let (settings, warnings) = settings(&format!("{ONE}{lines}\n")).expect("a good file");
        assert_eq!(warnings, Vec::<String>::new());
        settings.config.retention_ms
    };
    assert_eq!(kept_ms("log.retention.hours=2"), 7_200_000);
    assert_eq!(
        kept_ms("log.retention.minutes=3\nlog.retention.hours=2"),
        180_000
    );
    assert_eq!(kept_ms("log.retention.hours=2\nlog.retention.ms=5"), 5);
    assert_eq!(kept_ms("log.retention.hours=-1"), -1);
    assert_eq!(
        kept_ms(&format!("log.retention.hours={}", i64::MAX)),
        i64::MAX
    );
}

#[test]
fn values_out_of_range_are_errors_that_say_the_range() {
    for (line, range) in [
        ("num.partitions=0", "from 1 to 2147483647"),
        ("num.partitions=many", "from 1 to"),
        ("offsets.topic.num.partitions=-5", "from 1 to"),
        ("broker.id=-1", "from 0 to"),
        ("message.max.bytes=0", "from 1 to"),
        ("socket.request.max.bytes=0", "from 1 to"),
        ("log.segment.bytes=0", "from 1 to"),
        ("replica.lag.time.max.ms=0", "from 1 to"),
        ("group.min.session.timeout.ms=-5", "from 0 to"),
        ("min.insync.replicas=0", "from 1 to"),
        ("default.replication.factor=0", "from 1 to 32767"),
        ("auto.create.topics.enable=yes", "must be true or false"),
        ("connections.max.idle.ms=never", "must be a whole number"),
        ("delete.topic.enable=no", "must be true or false"),
    ] {
        let why = refused(line);
        assert!(why.contains(line) && why.contains(range), "{line}: {why}");
    }
    assert!(refused("group.min.session.timeout.ms=2000000").contains("is greater than"));
}

#[test]
fn what_release_de8bfa8_accepted_starts_with_a_warning() {
    let accepted = |line: &str| {
        let (settings, warnings) = settings(&format!("log.dirs=data\n{line}")).expect(line);
        assert_eq!(warnings.len(), 1, "{line}: {warnings:?}");
        settings
    };
    assert_eq!(
        accepted("log.segment.bytes=65536").config.segment_bytes,
        65_536
    );
    let keeps_all = accepted("log.retention.hours=0").config;
    let reported = keeps_all
        .settings
        .iter()
        .find(|s| s.name == "log.retention.hours");
    assert_eq!(keeps_all.retention_ms, -1);
    assert_eq!(reported.and_then(|s| s.value.as_deref()), Some("-1"));
    assert_eq!(
        accepted("replica.lag.time.max.ms=500")
            .config
            .replica_fetch_wait_max_ms,
        250
    );
    let renamed = accepted(
        "listeners=PLAINTEXT://:1\nadvertised.listeners=OTHER://there:1\nlistener.security.protocol.map=OTHER:PLAINTEXT",
    );
    assert_eq!(renamed.listeners[0].advertise.as_deref(), Some("there:1"));
}

#[test]
fn a_file_is_read_as_java_reads_it() {
    let text = format!(
        "\u{feff}{ONE}default.replication.factor 1\n! a comment\nmin.insync.replicas:1\nlog.dir\\\n   s=/data\n\
         broker.rack = a\\u0062\\=c\nnum.partitions=7\nauto.create.topics.enable=False\n"
    );
    let (settings, warnings) = settings(&text).expect("a good file");
    assert_eq!(settings.config.rack.as_deref(), Some("ab=c"));
    assert_eq!(
        (
            settings.config.partitions,
            settings.config.auto_create_topics
        ),
        (7, false)
    );
    let twice = [
        "properties line 17: 'broker.rack' is set twice: this line overrides line 6",
        "properties line 18: 'num.partitions' is set twice: this line overrides line 7",
    ];
    assert_eq!(warnings, twice);
}

fn listening(lines: &str) -> Result<Settings, String> {
    let file = settings(&format!("log.dirs=/data,\n{lines}\n"));
    file.map(|(settings, _)| settings).map_err(|error| error.0)
}

#[test]
fn a_listener_is_told_by_its_name() {
    let told = |lines: &str| {
        let settings = listening(lines).expect("a good file");
        let told = |listener| settings.advertised(listener, 9).expect("an address").0;
        let told: Vec<String> = settings.listeners.iter().map(told).collect();
        told.join(" ")
    };
    assert_eq!(told("listeners=PLAINTEXT://:9092"), "here");
    assert_eq!(told("listeners=plaintext://h:9092"), "h");
    assert_eq!(told("listeners=PLAINTEXT://[::1]:9092"), "::1");
    let map = "listener.security.protocol.map=INTERNAL:PLAINTEXT\nlisteners=INTERNAL://:9092\n";
    assert_eq!(
        told(&format!("{map}advertised.listeners=internal://a:1")),
        "a"
    );
    let other = listening(&format!("{map}advertised.listeners=EXTERNAL://a:1"));
    assert!(
        other
            .expect_err("of another name")
            .contains("listeners has only INTERNAL")
    );
    let two = listening("listeners=PLAINTEXT://:1,SSL://:2").expect_err("no key store");
    assert!(two.contains("needs a key store"), "{two}");
    let two = "listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT\nlisteners=A://:1,B://:2";
    assert_eq!(told(two), "here here");
    // The order says nothing.
    let both = format!("{two}\nadvertised.listeners=b://y:2,A://x:1");
    assert_eq!(told(&both), "x y");
    assert_eq!(
        told(&format!("{two}\nadvertised.listeners=A://x:1")),
        "x here"
    );
    let unmapped = listening("listeners=INTERNAL://:1").expect_err("no protocol");
    assert!(unmapped.contains("add INTERNAL:PLAINTEXT or"), "{unmapped}");
    let bare = listening("listeners=PLAINTEXT://127.0.0.1").expect_err("no port");
    assert!(bare.contains("expected HOST:PORT"), "{bare}");
}

#[test]
fn bootstrap_servers_of_others_are_no_cluster_of_one() {
    let with = |servers: &str| {
        listening(&format!(
            "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.bootstrap.servers={servers}\n\
             listeners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.listener.names=CONTROLLER\n\
             listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL"
        ))
    };
    for own in ["localhost:9093", "here:9093", "127.0.0.1:9093"] {
        assert!(
            with(own).is_ok_and(|settings| settings.is_standalone()),
            "{own}"
        );
    }
    for others in ["a:9093,b:9093,here:9093", "a:9093", "localhost:9094"] {
        assert!(
            with(others).is_ok_and(|settings| !settings.is_standalone()),
            "{others}"
        );
    }
    assert!(
        with("x")
            .expect_err("no port")
            .contains("expected HOST:PORT")
    );
    assert!(with("a:9093,b:9093\ncontroller.quorum.voters=1@a:9093").is_ok());
}

#[test]
fn a_slip_of_the_pen_is_an_error() {
    assert_eq!(
        refused("num.partition=3"),
        "properties line 12: 'num.partition' is an unknown key: did you mean 'num.partitions'?"
    );
    assert!(refused("log.retention.hour=3").contains("'log.retention.hours'"));
    assert!(refused("auto.create.topic=false").contains("'auto.create.topics.enable'"));
}

#[test]
fn contradictions_are_errors() {
    assert!(refused("broker.id=7").contains("contradict"));
}

/// A node of three, as operators' tools write it.
const THREE: &str = "process.roles=broker,controller\nnode.id=2\n\
    controller.quorum.voters=1@127.0.0.1:10093,2@127.0.0.1:10094,3@127.0.0.1:10095\n\
    controller.listener.names=CONTROLLER\ninter.broker.listener.name=PLAINTEXT\nlog.dirs=/data\nbroker.rack=rack-1\n\
    offsets.topic.replication.factor=3\noffsets.topic.num.partitions=5\n\
    transaction.state.log.replication.factor=3\ntransaction.state.log.min.isr=2\n\
    transaction.state.log.num.partitions=5\nshare.coordinator.state.topic.replication.factor=3\n\
    share.coordinator.state.topic.min.isr=2\ndefault.replication.factor=3\nnum.partitions=4\n\
    group.initial.rebalance.delay.ms=0\nlisteners=PLAINTEXT://127.0.0.1:9093,CONTROLLER://127.0.0.1:10094\n\
    advertised.listeners=PLAINTEXT://127.0.0.1:9093\n\
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT\n";

#[test]
fn an_operators_file_starts_a_node_of_three() {
    let (settings, warnings) = settings(THREE).expect("a good file");
    let voters = [1, 2, 3].map(|id| (id, format!("127.0.0.1:{}", 10_092 + id)));
    assert_eq!(settings.voters, voters.into());
    assert_eq!(settings.brokers_listen.as_deref(), Some("127.0.0.1:10094"));
    assert_eq!(settings.listeners[0].listen, "127.0.0.1:9093");
    assert_eq!(settings.config.replication_factor, 3);
    assert_eq!(settings.config.offsets_replication_factor, 3);
    assert_eq!(settings.config.transactions_replication_factor, 3);
    assert_eq!(settings.config.transactions_min_insync_replicas, 2);
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    for (warning, about) in warnings.iter().zip(["controller listener", "share groups"]) {
        assert!(warning.contains(about), "{warning}");
    }
}

#[test]
fn one_voter_is_a_cluster_of_one() {
    let (settings, _) = settings(ONE).expect("a good file");
    assert_eq!(settings.voters.len(), 1);
    assert!(settings.is_standalone() && settings.brokers_listen.is_some());
    assert_eq!(settings.config.offsets_replication_factor, 1);
}

#[test]
fn the_numbers_of_replication_are_read() {
    let (settings, warnings) = settings(&format!(
        "{THREE}min.insync.replicas=2\nbroker.session.timeout.ms=9000\nbroker.heartbeat.interval.ms=2000\n\
         controller.quorum.election.timeout.ms=700\nreplica.lag.time.max.ms=10000\n\
         replica.fetch.wait.max.ms=100\nreplica.socket.timeout.ms=5000\nreplica.fetch.max.bytes=4096\nreplica.fetch.response.max.bytes=8192\n\
         num.replica.fetchers=4\nreplica.fetch.min.bytes=1\n"
    ))
    .expect("a good file");
    assert_eq!(settings.config.min_insync_replicas, 2);
    assert_eq!(settings.config.broker_session_timeout_ms, 9_000);
    assert_eq!(settings.config.broker_heartbeat_interval_ms, 2_000);
    assert_eq!(settings.election_timeout_ms, 700);
    assert_eq!(settings.config.replica_lag_time_max_ms, 10_000);
    assert_eq!(settings.replica_socket_timeout_ms, 5_000);
    assert_eq!(settings.config.replica_fetch_wait_max_ms, 100);
    assert_eq!(settings.config.replica_fetch_max_bytes, 4_096);
    assert_eq!(settings.config.replica_fetch_response_max_bytes, 8_192);
    assert!(warnings.iter().any(|w| w.contains("num.replica.fetchers")));
}

/// As in Kafka, where the first batch comes all the same.
#[test]
fn followers_fetch_something_whatever_the_file_says() {
    let lines = "replica.fetch.max.bytes=0\nreplica.fetch.response.max.bytes=0\nreplica.fetch.wait.max.ms=0";
    let (settings, _) = settings(&format!("{ONE}{lines}\n")).expect("a good file");
    assert_eq!(settings.config.replica_fetch_max_bytes, 1);
    assert_eq!(settings.config.replica_fetch_response_max_bytes, 1);
    assert_eq!(settings.config.replica_fetch_wait_max_ms, 1);
}

#[test]
fn a_file_says_where_the_data_goes() {
    for nowhere in ["", "log.dirs=", "log.dirs= , ", "log.dir="] {
        let read = settings(&format!("{nowhere}\nlisteners=PLAINTEXT://:9092\n"));
        let why = read.expect_err("there is no folder").0;
        assert!(why.contains("log.dirs is missing"), "{why}");
    }
}

#[test]
fn operators_are_shown_the_node_where_the_file_says() {
    let listen = |extra: &str| {
        let read = settings(&format!("{ONE}{extra}\n"));
        read.expect("a good file").0.metrics_listen
    };
    assert_eq!(listen("metrics.listen=:9644").as_deref(), Some(":9644"));
    assert_eq!(listen("metrics.listen="), None);
    assert_eq!(listen(""), None);
}

#[test]
fn connections_are_limited_as_the_file_says() {
    let of = |extra: &str| settings(&format!("{ONE}{extra}\n"));
    let lines = "max.connections=5\nmax.connections.per.ip=3\n\
        max.connections.per.ip.overrides=127.0.0.1:2, ::1:0,[::2]:1";
    let (read, warnings) = of(lines).expect("a good file");
    assert_eq!(warnings, Vec::<String>::new());
    let limits = read.max_connections;
    let own: Vec<(String, u32)> = limits.of.iter().map(|(a, n)| (a.to_string(), *n)).collect();
    assert_eq!((limits.all, limits.of_address), (5, 3));
    let wanted = [("127.0.0.1", 2), ("::1", 0), ("::2", 1)];
    assert_eq!(own, wanted.map(|(a, n)| (a.to_owned(), n)));
    for bad in ["localhost:2", "127.0.0.1", "127.0.0.1:-1", "127.0.0.1:x"] {
        let why = refused(&format!("max.connections.per.ip.overrides={bad}"));
        assert!(why.contains("ADDRESS:NUMBER"), "{why}");
    }
}

#[test]
fn a_factor_beyond_the_brokers_is_a_warning() {
    let more =
        ONE.to_owned() + "default.replication.factor=3\noffsets.topic.replication.factor=3\n";
    let (settings, warnings) =
        settings(&more).expect("as in Kafka, topics are refused, not the start");
    assert_eq!(settings.config.replication_factor, 3);
    assert_eq!(settings.config.offsets_replication_factor, 1);
    assert_eq!(warnings.len(), 2, "{warnings:?}");
}

#[test]
fn a_cluster_that_cannot_meet_is_an_error() {
    let refused = |from: &str, to: &str| {
        assert!(THREE.contains(from));
        settings(&THREE.replace(from, to))
            .expect_err("a bad file is refused")
            .0
    };
    assert!(
        refused("process.roles=broker,controller\nnode.id=2", "node.id=4")
            .contains("does not name this node")
    );
    assert!(refused("2@127.0.0.1:10094", "2@127.0.0.1:10099").contains("use the same port"));
    assert!(refused(",CONTROLLER://127.0.0.1:10094", "").contains("no controller listener"));
    assert!(
        refused("controller.listener.names=CONTROLLER", "").contains("controller.listener.names")
    );
    assert!(refused("3@127.0.0.1:10095", "2@127.0.0.1:10095").contains("twice"));
    assert!(refused("3@127.0.0.1:10095", "3:127.0.0.1").contains("ID@HOST:PORT"));
    assert!(refused("CONTROLLER:PLAINTEXT", "CONTROLLER:SSL").contains("needs a key store"));
    let beats = "broker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=3000";
    assert!(refused("num.partitions=4", beats).contains("session"));
}

/// Returns the settings that a file gives, as text, without the copy of the file that DescribeConfigs shows.
fn effect(extra: &str) -> Option<String> {
    let (mut settings, _) = settings(&format!("log.dir=/data\n{extra}")).ok()?;
    // These say where a value comes from, and not what it is.
    let config = &mut settings.config;
    config.settings.clear();
    config.has_turned_store_off = false;
    (
        config.sets_partitions,
        config.sets_replication_factor,
        config.inherits_min_isr,
    ) = (false, false, false);
    (config.sets_offsets_factor, config.sets_transactions_factor) = (false, false);
    Some(format!("{settings:?}"))
}

#[test]
fn every_supported_key_is_read() {
    // A key is read if some value changes the settings, or is rejected.
    let values = [
        "7",
        "true",
        "false",
        "x",
        "x y",
        "range",
        "A://h:1",
        "PLAINTEXT:SSL",
        "PLAINTEXT",
        "org.apache.kafka.common.replica.RackAwareReplicaSelector",
    ];
    let base = "listeners=PLAINTEXT://h:2";
    for key in keys::table()
        .iter()
        .filter(|key| key.class == keys::Class::Understood)
        // Only a listener with SASL reads it.
        .filter(|key| key.name != "connection.failed.authentication.delay.ms")
        // Only a placeholder, and a secured cluster, read these.
        .filter(|key| {
            !["config.providers", "controller.listener.allow.unprotected"].contains(&key.name)
        })
    {
        let changes = |value| effect(&format!("{base}\n{}={value}", key.name)) != effect(base);
        assert!(
            values.into_iter().any(changes),
            "nothing reads {}",
            key.name
        );
    }
}

#[test]
fn every_reported_default_is_the_value_in_force() {
    let (node, _) = settings("log.dir=/data").expect("a good file");
    let table = keys::table();
    let is_supported = |name: &str| {
        table
            .iter()
            .any(|key| key.name == name && key.class == keys::Class::Understood)
    };
    for setting in node
        .config
        .settings
        .iter()
        .filter(|setting| is_supported(&setting.name))
        // Its default is the upper bound of an adaptive interval, and setting it fixes the interval.
        .filter(|setting| &*setting.name != "group.consumer.heartbeat.interval.ms")
        // Its default says when a group may be evicted, and setting it expires every group then.
        .filter(|setting| &*setting.name != "offsets.retention.minutes")
    {
        if let Some(default) = setting.default.as_ref().filter(|_| setting.value.is_none()) {
            assert_eq!(
                effect(&format!("{}={default}", setting.name)),
                effect(""),
                "{}={default}",
                setting.name
            );
        }
    }
}

#[test]
fn ignored_keys_are_warned_about_in_the_file_and_at_run_time() {
    use highwater_core::FlushPolicy::{Os, Sync};
    for line in [
        "listener.name.plaintext.max.connections.per.ip=2",
        "inter.broker.listener.name=NOPE",
        "log.segment.delete.delay.ms=5",
    ] {
        assert!(warnings(line)[0].contains(line), "{line}");
    }
    for (key, value, flush, is_ignored) in [
        ("max.connection.creation.rate", "5", Sync, false),
        ("leader.replication.throttled.rate", "5", Sync, false),
        ("log.flush.interval.messages", "1", Os, true),
        ("log.flush.interval.messages", "1", Sync, false),
        (
            "transaction.partition.verification.enable",
            "true",
            Sync,
            false,
        ),
        ("max.connections", "5", Sync, false),
    ] {
        assert_eq!(
            consequence(key, value, flush).is_some(),
            is_ignored,
            "{key}"
        );
    }
}

#[test]
fn values_that_kafka_accepts_are_accepted() {
    let config = |line: &str| listening(line).expect(line).config;
    assert_eq!(
        config("broker.heartbeat.interval.ms=3000").broker_session_timeout_ms,
        13_500
    );
    assert_eq!(
        config("log.cleaner.backoff.ms=0").compaction_check_interval_ms,
        1
    );
    let never = config(&format!("log.retention.check.interval.ms={}", i64::MAX));
    assert_eq!(
        i64::from(never.retention_check_interval_ms),
        i64::from(i32::MAX)
    );
    let reported = config("auto.create.topics.enable=FALSE").settings;
    let reported = reported
        .iter()
        .find(|one| one.name == "auto.create.topics.enable");
    assert_eq!(reported.and_then(|one| one.value.as_deref()), Some("false"));
}

#[test]
fn a_message_names_the_real_cause() {
    assert!(refused("retention.ms=5").contains("the broker's key, log.retention.ms"));
    assert!(warnings("zookeeper.connect=z:2181")[0].contains("a cluster of its own"));
    assert!(refused("log.retention=24").contains("'log.retention.hours'"));
}

#[test]
fn a_node_has_one_role_or_both() {
    let controller = "process.roles=controller\ncontroller.listener.names=CONTROLLER\nlisteners=CONTROLLER://:9093";
    let settings = listening(controller).expect("a controller");
    assert!(!settings.config.is_broker && settings.listeners.is_empty());
    assert_eq!(settings.peer_address(9093).as_deref(), Some("here:9093"));
    for quorum in ["bootstrap.servers=c:9093", "voters=1@c:9093"] {
        let lines = format!(
            "process.roles=broker\nnode.id=2\ncontroller.quorum.{quorum}\nlisteners=PLAINTEXT://:9092\nadvertised.listeners=PLAINTEXT://b:9092"
        );
        let settings = listening(&lines).expect("a broker");
        assert!(!settings.is_controller && settings.config.offsets_replication_factor == 3);
        assert_eq!(
            (
                settings.brokers_listen.as_deref(),
                settings.peer_address(7).as_deref()
            ),
            (Some(":0"), Some("b:7"))
        );
    }
    for (lines, expected) in [
        ("process.roles=observer", "must be"),
        ("process.roles=", "must be"),
        ("process.roles=controller", "no controller listener"),
        (
            &format!("{controller},PLAINTEXT://:9092"),
            "serves no clients",
        ),
    ] {
        assert!(
            listening(lines).expect_err(lines).contains(expected),
            "{lines}"
        );
    }
}

#[test]
fn a_broker_that_names_no_other_controller_keeps_both_roles() {
    let listed = "controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\ncontroller.quorum.voters=1@a:9093,2@b:9093";
    for more in ["", listed] {
        assert!(
            listening(&format!("process.roles=broker\nnode.id=1\n{more}"))
                .unwrap()
                .is_controller
        );
    }
}

#[test]
fn bootstrap_servers_replace_the_voters_of_a_former_single_node() {
    let with = |servers| {
        listening(&format!("node.id=1\ncontroller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n\
        controller.quorum.voters=1@a:9093\ncontroller.quorum.bootstrap.servers={servers}")).unwrap()
    };
    let grown = with("a:9093,b:9093");
    assert!(grown.voters.is_empty() && !grown.is_standalone());
    assert_eq!(grown.peer_address(9093).as_deref(), Some("a:9093"));
    assert!(with("a:9093").is_standalone());
}

#[test]
fn oauthbearer_does_not_start_without_keys_issuer_and_audience() {
    let all = [
        "jwks.endpoint.url=file:/nowhere",
        "expected.issuer=i",
        "expected.audience=a",
    ];
    for missing in all {
        let rest = String::from_iter(
            all.iter()
                .filter(|one| **one != missing)
                .map(|one| format!("\nsasl.oauthbearer.{one}")),
        );
        let text = format!(
            "log.dirs=d\nlisteners=SASL_PLAINTEXT://h:1\nsasl.enabled.mechanisms=OAUTHBEARER{rest}"
        );
        let why = Settings::from_properties(&text, "h")
            .expect_err("incomplete")
            .0;
        assert!(
            why.contains(missing.split('=').next().expect("a key")),
            "{why}"
        );
    }
}

#[test]
fn an_unprotected_controller_listener_is_local_or_needs_consent() {
    let with = |more: &str| {
        listening(&format!(
            "listeners=SASL_PLAINTEXT://:1,C://:2\ncontroller.listener.names=C\nlistener.security.protocol.map=C:PLAINTEXT\n\
             sasl.enabled.mechanisms=SCRAM-SHA-512\n{more}"
        ))
    };
    let bound = |more: &str| with(more).unwrap().brokers_listen.unwrap();
    let consent = "controller.listener.allow.unprotected=true";
    assert_eq!(bound("controller.quorum.voters=1@a:2"), "127.0.0.1:2");
    assert_eq!(with("").unwrap().peer_address(2).unwrap(), "here:2");
    assert_eq!(bound(consent), ":2");
    for others in ["voters=1@a:2,2@b:2", "bootstrap.servers=b:2"] {
        let others = format!("controller.quorum.{others}\n");
        assert!(with(&others).unwrap_err().contains(consent));
        assert_eq!(bound(&(others + consent)), ":2");
    }
}

#[test]
fn a_refused_controller_listener_names_the_setting_that_accepts_it() {
    let cluster = "log.dirs=/data\nprocess.roles=broker\nnode.id=2\ncontroller.quorum.voters=1@h:1\ncontroller.listener.names=C\n\
        listeners=A://:2,C://:3\nlistener.security.protocol.map=A:SASL_PLAINTEXT,C:PLAINTEXT\ninter.broker.listener.name=A\n\
        sasl.enabled.mechanisms=SCRAM-SHA-512\nsasl.kerberos.service.name=kafka\nlistener.name.a.max.connections=2\n";
    let waiver = "controller.listener.allow.unprotected=true";
    assert!(
        settings(cluster)
            .expect_err("unprotected")
            .0
            .contains(waiver)
    );
    let (node, _) = settings(&format!("{cluster}{waiver}")).expect("accepted");
    assert_eq!(node.security.clients["A"].max_connections, Some(2));
}
