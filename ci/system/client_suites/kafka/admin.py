"""Topics and configs by Kafka's tools."""
import re

from system.client_suites.kafka.steps import brokers, configs, create, describe, has, hasnt, same
from system.client_suites.kafka.tools import need, scenario


@scenario("topics-create-describe")
def _(c):
    t = create(c, 3, retention_ms=1234567, cleanup_policy="compact")
    out = describe(c, t)
    has(out, r"PartitionCount: 3\b", r"ReplicationFactor: \d", r"TopicId: [\w-]{22}", r"cleanup.policy=compact", r"retention.ms=1234567")
    same(3, len(re.findall(r"Partition: \d+\s+Leader: \d+\s+Replicas: [\d,]+\s+Isr: [\d,]+", out)), "partition lines")


@scenario("topics-create-defaults")
def _(c):
    t = c.unique()
    c.tool("topics", "--create", "--topic", t)
    n = re.search(r"num.partitions=(\d+)", configs(c, "brokers", brokers(c)[0], "--describe", "--all").out).group(1)
    has(describe(c, t), rf"PartitionCount: {n}\b", r"ReplicationFactor: [1-9]")


@scenario("topics-create-replica-assignment")
def _(c):
    b, t = brokers(c)[-1], c.unique()
    c.tool("topics", "--create", "--topic", t, "--replica-assignment", f"{b},{b},{b}")
    same(3, len(re.findall(rf"Leader: {b}\s+Replicas: {b}\s+Isr: {b}", describe(c, t))), "partitions on that broker")


@scenario("topics-create-again")
def _(c):
    t = create(c)
    has(c.tool("topics", "--create", "--topic", t, code=1).all, "already exists")
    c.tool("topics", "--create", "--topic", t, "--if-not-exists")


@scenario("topics-create-refused")
def _(c):
    t = c.unique()
    for args, error in ((["--replication-factor", "99"], "Unable to replicate|InvalidReplicationFactor|replication factor"),
                        (["--config", "retention.ms=soon"], "Invalid value soon|InvalidConfiguration"),
                        (["--replica-assignment", "99999"], "broker|InvalidReplicaAssignment")):
        has(c.tool("topics", "--create", "--topic", t, *args, code=1).all, error)
    has(c.tool("topics", "--create", "--topic", "x" * 250, code=1).all, "length is illegal|longer than|InvalidTopic|[Ii]llegal")
    hasnt(c.tool("topics", "--list").out, rf"^{t}$")


@scenario("topics-list")
def _(c):
    a, b = create(c, word="aa"), create(c, word="bb")
    c.tool("consumer-groups", "--group", c.unique("g"), "--topic", a, "--reset-offsets", "--to-earliest", "--execute")
    got = c.tool("topics", "--list").lines
    need(a in got and b in got and "__consumer_offsets" in got, f"missing in {len(got)} names")
    need("__consumer_offsets" not in c.tool("topics", "--list", "--exclude-internal").lines, "internal topic in spite of --exclude-internal")
    same([a], c.tool("topics", "--list", "--topic", a[:-2] + ".*").lines, "by pattern")


@scenario("topics-alter-partitions")
def _(c):
    t = create(c, 2)
    c.tool("topics", "--alter", "--topic", t, "--partitions", 5)
    c.until("5 partitions", lambda: "PartitionCount: 5" in describe(c, t))
    refused = c.tool("topics", "--alter", "--topic", t, "--partitions", 3, code=1).all
    has(refused, "would not be an increase|the new count must be higher|InvalidPartitions")


@scenario("topics-delete")
def _(c):
    t = create(c)
    ident = lambda: re.search(r"TopicId: (\S+)", describe(c, t)).group(1)
    old = ident()
    c.tool("topics", "--delete", "--topic", t)
    c.until("deletion", lambda: t not in c.tool("topics", "--list").lines)
    has(c.tool("topics", "--delete", "--topic", t, code=1).all, "does not exist")
    c.tool("topics", "--delete", "--topic", t, "--if-exists")
    c.tool("topics", "--create", "--topic", t)
    need(ident() != old, "the new topic has the old id")


@scenario("topics-describe-filters")
def _(c):
    t = create(c, 2, min_insync_replicas=1)
    d = lambda *a: c.tool("topics", "--describe", "--topic", t, *a).out
    for flag in ("--unavailable-partitions", "--under-replicated-partitions", "--under-min-isr-partitions"):
        hasnt(d(flag), f"Topic: {t}")
    if len(brokers(c)) == 1:
        same(2, len(re.findall(f"Topic: {t}", d("--at-min-isr-partitions"))), "partitions at min isr")
    has(c.tool("topics", "--describe", "--topics-with-overrides").out, f"Topic: {t}")


@scenario("topics-describe-by-id")
def _(c):
    t = create(c)
    i = re.search(r"TopicId: (\S+)", describe(c, t)).group(1)
    has(c.tool("topics", "--describe", "--topic-id", i).out, f"Topic: {t}")
    has(c.tool("topics", "--describe", "--topic-id", "AAAAAAAAAAAAAAAAAAAAAQ", code=None).all, "does not exist|UnknownTopicId|IllegalArgument")


@scenario("configs-topic")
def _(c):
    t = create(c)
    configs(c, "topics", t, "--alter", "--add-config", "retention.ms=4242,cleanup.policy=[compact,delete],max.message.bytes=9999")
    out = configs(c, "topics", t, "--describe").out
    has(out, "retention.ms=4242", r"cleanup.policy=compact,delete", "max.message.bytes=9999", r"synonyms=\{DYNAMIC_TOPIC_CONFIG:retention.ms=4242")
    configs(c, "topics", t, "--alter", "--delete-config", "retention.ms,max.message.bytes")
    out = configs(c, "topics", t, "--describe").out
    hasnt(out, "retention.ms=4242", "max.message.bytes")
    has(out, "cleanup.policy=compact,delete")


@scenario("configs-topic-all")
def _(c):
    t = create(c, flush_messages=77)
    out = configs(c, "topics", t, "--describe", "--all").out
    has(out, r"flush.messages=77 .*DYNAMIC_TOPIC_CONFIG:flush.messages=77, DEFAULT_CONFIG:log.flush.interval.messages=\d+",
        r"delete.retention.ms=86400000 .*DEFAULT_CONFIG:log.cleaner.delete.retention.ms=86400000", "segment.bytes=1073741824")


@scenario("configs-topic-refused")
def _(c):
    t = create(c)
    has(configs(c, "topics", t, "--alter", "--add-config", "retention.ms=soon", code=1).all, "InvalidConfigurationException|Invalid value")
    has(configs(c, "topics", t, "--alter", "--add-config", "no.such=1", code=1).all, "InvalidConfigurationException|Unknown topic config")
    has(configs(c, "topics", c.unique("none"), "--alter", "--add-config", "retention.ms=1", code=1).all, "UnknownTopicOrPartition|does not exist")


@scenario("configs-broker-dynamic")
def _(c):
    b, key = brokers(c)[0], "log.cleaner.delete.retention.ms"
    configs(c, "brokers", b, "--alter", "--add-config", f"{key}=86300000")
    c.until("own value", lambda: re.search(rf"{key}=86300000 .*DYNAMIC_BROKER_CONFIG", configs(c, "brokers", b, "--describe").out))
    configs(c, "brokers", b, "--alter", "--delete-config", key)
    c.until("deletion", lambda: key not in configs(c, "brokers", b, "--describe").out)


@scenario("configs-broker-default")
def _(c):
    b, key = brokers(c)[0], "log.segment.delete.delay.ms"
    configs(c, "brokers", None, "--alter", "--add-config", f"{key}=61000")
    c.until("default value", lambda: re.search(rf"{key}=61000", configs(c, "brokers", None, "--describe").out))
    c.until("seen by the broker",
            lambda: re.search(rf"{key}=61000 .*DYNAMIC_DEFAULT_BROKER_CONFIG", configs(c, "brokers", b, "--describe", "--all").out))
    configs(c, "brokers", None, "--alter", "--delete-config", key)
    c.until("deletion", lambda: key not in configs(c, "brokers", None, "--describe").out)


@scenario("configs-broker-all")
def _(c):
    out = configs(c, "brokers", brokers(c)[0], "--describe", "--all").out
    has(out, r"^ *num.partitions=\d", r"^ *listeners=\S+ .*STATIC_BROKER_CONFIG:listeners", r"^ *log.retention.ms=",
        r"message.max.bytes=\d+ .*DEFAULT_CONFIG:message.max.bytes")
    need(configs(c, "brokers", brokers(c)[0], "--alter", "--add-config", "auto.create.topics.enable=false", code=None).code != 0,
         "a read-only key was accepted")


@scenario("configs-client-quotas")
def _(c):
    u, i = c.unique("u"), c.unique("c")
    c.tool("configs", "--alter", "--add-config", "producer_byte_rate=1024,consumer_byte_rate=2048", "--entity-type", "users", "--entity-name", u,
           "--entity-type", "clients", "--entity-name", i)
    both = ["--entity-type", "users", "--entity-name", u, "--entity-type", "clients", "--entity-name", i]
    c.until("quota", lambda: re.search(r"producer_byte_rate=1024", c.tool("configs", "--describe", *both).out))
    has(c.tool("configs", "--describe", *both).out, "consumer_byte_rate=2048", f"user-principal '{u}'", f"client-id '{i}'")
    c.tool("configs", "--alter", "--delete-config", "producer_byte_rate,consumer_byte_rate", *both)
    c.until("deletion", lambda: "consumer_byte_rate" not in c.tool("configs", "--describe", *both).out)


@scenario("configs-default-quota")
def _(c):
    configs(c, "clients", None, "--alter", "--add-config", "request_percentage=100000")
    c.until("quota", lambda: re.search("default client-id.*request_percentage=100000", configs(c, "clients", None, "--describe").out))
    configs(c, "clients", None, "--alter", "--delete-config", "request_percentage")
    c.until("deletion", lambda: "request_percentage" not in configs(c, "clients", None, "--describe").out)


@scenario("configs-ip-quota")
def _(c):
    configs(c, "ips", "10.9.8.7", "--alter", "--add-config", "connection_creation_rate=500")
    c.until("quota", lambda: re.search("ip '10.9.8.7'.*connection_creation_rate=500", configs(c, "ips", "10.9.8.7", "--describe").out))
    configs(c, "ips", "10.9.8.7", "--alter", "--delete-config", "connection_creation_rate")
    c.until("deletion", lambda: "connection_creation_rate" not in configs(c, "ips", "10.9.8.7", "--describe").out)


@scenario("configs-scram-users")
def _(c):
    u = c.unique("u")
    configs(c, "users", u, "--alter", "--add-config", "SCRAM-SHA-256=[iterations=4096,password=secret]")
    configs(c, "users", u, "--alter", "--add-config", "SCRAM-SHA-512=[password=secret]")
    c.until("credentials", lambda: re.search(r"SCRAM-SHA-256=iterations=4096", configs(c, "users", u, "--describe").out))
    has(configs(c, "users", u, "--describe").out, r"SCRAM-SHA-512=iterations=\d+")
    configs(c, "users", u, "--alter", "--delete-config", "SCRAM-SHA-256")
    c.until("deletion", lambda: "SCRAM-SHA-256" not in configs(c, "users", u, "--describe").out)
    has(configs(c, "users", u, "--describe").out, "SCRAM-SHA-512")


@scenario("configs-groups")
def _(c):
    g = c.unique("g")
    configs(c, "groups", g, "--alter", "--add-config", "consumer.session.timeout.ms=50000")
    c.until("config", lambda: re.search(r"consumer.session.timeout.ms=50000 .*DYNAMIC_GROUP_CONFIG", configs(c, "groups", g, "--describe").out))
    has(configs(c, "groups", g, "--alter", "--add-config", "consumer.session.timeout.ms=1", code=1).all, "InvalidConfigurationException")
    configs(c, "groups", g, "--alter", "--delete-config", "consumer.session.timeout.ms")
    c.until("deletion", lambda: "consumer.session.timeout.ms=50000" not in configs(c, "groups", g, "--describe").out)
