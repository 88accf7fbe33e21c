"""What Kafka's tools say of logs and of the cluster."""
import json
import re
import time

from system.client_suites.kafka.steps import brokers, consume, create, describe, has, hasnt, offsets, produce, same, values
from system.client_suites.kafka.tools import need, scenario


@scenario("get-offsets")
def _(c):
    t = create(c, 3)
    produce(c, t, values(20), "--batch-size", 10)
    end = offsets(c, t)
    same((3, 20), (len(end), sum(end.values())), "end offsets")
    same(end, offsets(c, t, "--time", "latest"), "latest by name")
    same({0: 0, 1: 0, 2: 0}, offsets(c, t, "--time", "-2"), "earliest")
    same({0: 0, 1: 0, 2: 0}, offsets(c, t, "--time", "earliest-local"), "earliest local")
    u = create(c, 1)
    produce(c, u, values(3))
    time.sleep(0.02)
    produce(c, u, values(1))
    same({0: 3}, offsets(c, u, "--time", "-3"), "max timestamp")
    same({}, {p: o for p, o in offsets(c, u, "--time", "-5").items() if o >= 0}, "latest tiered")
    same({}, {p: o for p, o in offsets(c, u, "--time", "-6").items() if o >= 0}, "earliest pending upload")


@scenario("get-offsets-by-time")
def _(c):
    t = create(c, 1)
    produce(c, t, values(5))
    time.sleep(0.3)
    now = int(time.time() * 1000)
    time.sleep(0.3)
    produce(c, t, values(5))
    same({0: 5}, offsets(c, t, "--time", now), "between the two")
    same({0: 0}, offsets(c, t, "--time", 1), "long ago")
    same({}, {p: o for p, o in offsets(c, t, "--time", now + 10**9).items() if o >= 0}, "in the future")


@scenario("get-offsets-selection")
def _(c):
    t = create(c, 4)
    same([f"{t}:1:0", f"{t}:2:0"], c.tool("get-offsets", "--topic-partitions", f"{t}:1-3").lines, "range")
    same([f"{t}:0:0", f"{t}:3:0"], c.tool("get-offsets", "--topic", t, "--partitions", "0,3").lines, "partitions")
    hasnt(c.tool("get-offsets", "--exclude-internal-topics").out, "^__consumer_offsets")


@scenario("delete-records")
def _(c):
    t = create(c, 1)
    produce(c, t, values(10))
    ask = lambda o: c.file(json.dumps({"partitions": [{"topic": t, "partition": 0, "offset": o}], "version": 1}))
    has(c.tool("delete-records", "--offset-json-file", ask(4)).out, rf"partition: {t}-0\s+low_watermark: 4")
    same({0: 4}, offsets(c, t, "--time", "-2"), "start")
    same(values(10)[4:], consume(c, t, "--from-beginning", n=6), "left")
    has(c.tool("delete-records", "--offset-json-file", ask(99), code=None).all, "OffsetOutOfRange|out of range|not within|requested offset")
    has(c.tool("delete-records", "--offset-json-file", ask(-1)).out, "low_watermark: 10")


@scenario("log-dirs")
def _(c):
    t = create(c, 2)
    produce(c, t, values(50))
    out = c.tool("log-dirs", "--describe", "--topic-list", t).out
    got = json.loads(next(l for l in out.splitlines() if l.startswith("{")))
    parts = [p for b in got["brokers"] for d in b["logDirs"] for p in d["partitions"]]
    same({f"{t}-0", f"{t}-1"}, {p["partition"] for p in parts}, "partitions")
    need(sum(p["size"] for p in parts) > 200 and all(p["offsetLag"] == 0 and not p["isFuture"] for p in parts), f"sizes {parts}")
    need(all(d["error"] is None for b in got["brokers"] for d in b["logDirs"]), "error")


@scenario("features-describe")
def _(c):
    out = c.tool("features", "describe").out
    has(out, r"Feature: metadata.version\s+SupportedMinVersion: \S+\s+SupportedMaxVersion: \S+\s+FinalizedVersionLevel: \S+\s+Epoch: \d+")


@scenario("features-refused")
def _(c):
    need(c.tool("features", "upgrade", "--feature", "metadata.version=9999", "--dry-run", code=None).code != 0, "metadata.version=9999 accepted")
    need(c.tool("features", "upgrade", "--feature", "no.such.feature=1", "--dry-run", code=None).code != 0, "unknown feature accepted")


@scenario("broker-api-versions")
def _(c):
    r = c.tool("broker-api-versions")
    has(r.out, r"Produce\(0\): \d+ to 1\d \[usable: 1\d\]", r"Fetch\(1\): 4 to 1\d", r"ApiVersions\(18\): 0 to \d", r"id: \d+ rack")
    # The tool has no names for Highwater's own APIs.
    hasnt(r.all, "ERROR", r"UNKNOWN(?!\(9\d{3}\))")


@scenario("cluster-id")
def _(c):
    has(c.tool("cluster", "cluster-id", "--bootstrap-server", c.address, bootstrap=None).out, r"Cluster ID: [\w-]{10,}")


@scenario("cluster-list-endpoints")
def _(c):
    out = c.tool("cluster", "list-endpoints", "--bootstrap-server", c.address, bootstrap=None).out
    for b in c.address.split(","):
        has(out, rf"^\d+\s+{re.escape(b.split(':')[0])}\s+{b.split(':')[1]}\s+\S+\s+unfenced")


@scenario("cluster-unregister-unknown")
def _(c):
    has(c.tool("cluster", "unregister", "--bootstrap-server", c.address, "--id", 99999, bootstrap=None, code=None).all,
        "BrokerIdNotRegistered|not registered|not found")


@scenario("metadata-quorum-status")
def _(c):
    has(c.tool("metadata-quorum", "describe", "--status").out, r"ClusterId:\s+\S+", r"LeaderId:\s+\d+", r"LeaderEpoch:\s+\d+",
        r"HighWatermark:\s+\d+", r"CurrentVoters:\s+\[")


@scenario("metadata-quorum-replication")
def _(c):
    out = c.tool("metadata-quorum", "describe", "--replication", "--human-readable").out
    has(out, r"^NodeId\s+DirectoryId\s+LogEndOffset\s+Lag", r"^\d+\s+\S+\s+\d+\s+0\s.*Leader")


@scenario("leader-election-preferred")
def _(c):
    t = create(c, 2)
    r = c.tool("leader-election", "--election-type", "preferred", "--topic", t, "--partition", 0)
    has(r.all, "Valid replica already elected|Successfully completed")
    f = c.file(json.dumps({"partitions": [{"topic": t, "partition": 1}]}))
    has(c.tool("leader-election", "--election-type", "preferred", "--path-to-json-file", f).all,
        "Valid replica already elected|Successfully completed")
    need(c.tool("leader-election", "--election-type", "preferred", "--topic", c.unique("none"), "--partition", 0, code=None).code != 0,
         "unknown topic accepted")


@scenario("reassign-noop")
def _(c):
    t, ids = create(c, 2), brokers(c)
    now = [[int(broker) for broker in replicas.split(",")] for replicas in re.findall(r"Replicas: ([\d,]+)", describe(c, t))]
    f = c.file(json.dumps({"version": 1, "partitions": [{"topic": t, "partition": i, "replicas": replicas} for i, replicas in enumerate(now)]}))
    move = lambda *args: c.tool("reassign-partitions", "--reassignment-json-file", f, *args).out
    has(move("--additional", "--execute"), "Successfully started partition reassignments")
    c.until("complete", lambda: len(re.findall(rf"Reassignment of partition {t}-\d is completed", move("--verify"))) == 2)
    hasnt(c.tool("reassign-partitions", "--list").out, t)
    g = c.file(json.dumps({"topics": [{"topic": t}], "version": 1}))
    has(c.tool("reassign-partitions", "--topics-to-move-json-file", g, "--broker-list", ",".join(map(str, ids)), "--generate").out,
        "Proposed partition reassignment configuration", f'"topic":"{t}"')


@scenario("acls")
def _(c):
    t = c.unique()
    c.tool("acls", "--add", "--allow-principal", "User:alice", "--operation", "Read", "--operation", "Describe", "--topic", t)
    c.until("listed",
            lambda: re.search(r"principal=User:alice, host=\*, operation=READ, permissionType=ALLOW", c.tool("acls", "--list", "--topic", t).out))
    c.tool("acls", "--add", "--allow-principal", "User:bob", "--producer", "--topic", t, "--resource-pattern-type", "prefixed")
    c.until("matched", lambda: "User:bob" in c.tool("acls", "--list", "--topic", t + "-more", "--resource-pattern-type", "match").out)
    c.tool("acls", "--remove", "--force", "--topic", t, "--resource-pattern-type", "any")
    c.until("removed", lambda: "User:" not in c.tool("acls", "--list", "--topic", t, "--resource-pattern-type", "any").out)
