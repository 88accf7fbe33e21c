"""The programs of Kafka's performance and system tests."""
import json
import re
import time

from system.client_suites.job import end
from system.client_suites.kafka.steps import brokers, committed, consume, create, has, offsets, produce, same, values
from system.client_suites.kafka.tools import RUN, need, scenario


@scenario("producer-perf-test")
def _(c):
    t = create(c, 2)
    out = c.program("producer-perf-test", "--topic", t, "--num-records", 20000, "--record-size", 200, "--throughput", -1, "--command-property",
                    "acks=all", "compression.type=lz4").out
    has(out, r"^20000 records sent, [\d.]+ records/sec")
    same(20000, sum(offsets(c, t).values()), "records in the log")


@scenario("producer-perf-test-transactional")
def _(c):
    t = create(c, 1)
    out = c.program("producer-perf-test", "--topic", t, "--num-records", 2000, "--record-size", 100, "--throughput", 1000, "--transactional-id",
                    c.unique("x"), "--transaction-duration-ms", 200).out
    has(out, r"^2000 records sent")
    same(2000, len(consume(c, t, "--from-beginning", "--isolation-level", "read_committed", n=2000)), "committed records")
    need(offsets(c, t)[0] > 2003, "no transaction markers in the log")


def perf_count(out):
    """Records consumed, from the column of that name in the last table of a perf tool."""
    rows = [[x.strip() for x in l.split(",")] for l in out.splitlines() if l.count(",") >= 4]
    head = max(i for i, r in enumerate(rows) if any("nMsg" in x for x in r))
    return int(rows[head + 1][next(i for i, x in enumerate(rows[head]) if x.endswith("in.nMsg"))])


def consumer_perf_test(name, protocol):
    @scenario(name)
    def _(c):
        t = create(c, 2)
        c.program("producer-perf-test", "--topic", t, "--num-records", 10000, "--record-size", 100, "--throughput", -1)
        out = c.program("consumer-perf-test", "--topic", t, "--num-records", 10000, "--group", c.unique("g"), "--timeout", 20000,
                        "--command-property", f"group.protocol={protocol}").out
        same(10000, perf_count(out), "records consumed")


consumer_perf_test("consumer-perf-test", "classic")
consumer_perf_test("consumer-perf-test-consumer-protocol", "consumer")


@scenario("e2e-latency")
def _(c):
    t = create(c, 1)
    out = c.program("e2e-latency", "--topic", t, "--num-records", 500, "--producer-acks", "all", "--record-size", 100).out
    has(out, r"^Avg latency: [\d.]+ ms", r"Percentiles: 50th = \d+")


def events(text):
    return [json.loads(l) for l in text.splitlines() if l.startswith("{")]


@scenario("verifiable-producer")
def _(c):
    t = create(c, 2)
    ev = events(c.program("verifiable-producer", "--topic", t, "--max-messages", 500, "--throughput", -1, "--acks", -1, "--value-prefix", 7).out)
    data = next(e for e in ev if e["name"] == "tool_data")
    same((500, 500), (data["sent"], data["acked"]), "sent, acked")
    same(500, len([e for e in ev if e["name"] == "producer_send_success"]), "success events")
    same(500, sum(offsets(c, t).values()), "records")


def verifiable_consumer(proto):
    @scenario(f"verifiable-consumer-{proto}")
    def _(c):
        t, g = create(c, 3), c.unique("g")
        produce(c, t, values(500), "--batch-size", 50)
        ev = events(
            c.program("verifiable-consumer", "--topic", t, "--group-id", g, "--group-protocol", proto, "--reset-policy", "earliest", "--max-messages",
                      500, "--verbose").out
        )
        same(500, sum(e["count"] for e in ev if e["name"] == "records_consumed"), "records consumed")
        same(500, len({(e["partition"], e["offset"]) for e in ev if e["name"] == "record_data"}), "distinct records")
        same(3, sum(len(e["partitions"]) for e in ev if e["name"] == "partitions_assigned"), "partitions assigned")
        need(all(e["success"] for e in ev if e["name"] == "offsets_committed"), "a commit failed")
        same(500, sum(v[0] for v in committed(c, g).values()), "offsets committed")


verifiable_consumer("classic")
verifiable_consumer("consumer")


@scenario("verifiable-consumer-static", limit=90)
def _(c):
    t, g = create(c, 2), c.unique("g")
    ps = [
        c.start("verifiable-consumer", "--topic", t, "--group-id", g, "--group-protocol", "classic", "--group-instance-id", f"i{i}", "--reset-policy",
                "earliest", "--session-timeout", 30000)
        for i in range(2)
    ]
    held = lambda p: ([e for e in events(p.log.read_text()) if e["name"] == "partitions_assigned"] or [{"partitions": []}])[-1]["partitions"]
    c.until("one each", lambda: all(len(held(p)) == 1 for p in ps))
    produce(c, t, values(50), "--batch-size", 10)
    eaten = lambda: sum(e["count"] for p in ps for e in events(p.log.read_text()) if e["name"] == "records_consumed")
    c.until("records", lambda: eaten() == 50)
    for p in ps:
        p.terminate()
        c.finish(p, code=None)
    has(c.tool("consumer-groups", "--describe", "--group", g, "--members").out, r"\si0\b", r"\si1\b")


@scenario("client-compatibility-test", limit=90)
def _(c):
    t = create(c, 1)
    asked = ("offsets-for-times", "cluster-id", "create-topics", "describe-acls", "describe-configs", "idempotent-producer")
    args = [word for what in asked for word in (f"--{what}-supported", "True")]
    c.tool("topics", "--delete", "--topic", "newtopic", "--if-exists")  # the program makes this topic and leaves it
    c.until("deletion", lambda: "newtopic" not in c.tool("topics", "--list").lines)
    has(c.program("client-compatibility-test", "--topic", t, *args, "--expect-record-too-large-exception", "False",
                  "--num-cluster-nodes", len(brokers(c))).out, "SUCCESS")


@scenario("transactional-message-copier", limit=150)
def _(c):
    """Copies through two hops with random aborts, each hop ended hard and started again once; the committed result must be exact."""
    n = 600
    a, b, d = create(c, 1), create(c, 1), create(c, 1)
    produce(c, a, values(n))

    def hop(src, dst, name, *more):
        args = ["--broker-list", c.address, "--input-topic", src, "--input-partition", 0, "--output-topic", dst, "--transactional-id",
                c.name + name + RUN, "--consumer-group", f"{c.name}-{name}-{RUN}", "--transaction-size", 23, "--transaction-timeout", 5000,
                "--enable-random-aborts", *more]
        p = c.start("transactional-message-copier", *args, bootstrap=None)
        c.until("progress", lambda: offsets(c, dst)[0] > 60 or p.poll() is not None, every=0.1)
        p.kill()
        p.wait()
        p = c.start("transactional-message-copier", *args, bootstrap=None)
        # It ends by itself only when its input holds no aborted record, as it counts offsets; so watch the output.
        c.until("all copied",
                lambda: len(consume(c, dst, "--from-beginning", "--isolation-level", "read_committed", idle=2500)) >= n or p.poll() not in (None, 0),
                every=1)
        need(p.poll() in (None, 0), f"the copier ended with {p.poll()}: {p.log.read_text().strip().splitlines()[-1:]}")
        time.sleep(1)
        end(p)

    hop(a, b, "one")
    hop(b, d, "two", "--use-group-metadata")
    for t in (b, d):
        same(values(n), consume(c, t, "--from-beginning", "--isolation-level", "read_committed", idle=3000), "committed copies")
    need(len(consume(c, b, "--from-beginning", n=n + 1)) == n + 1, "no aborted record for an uncommitted reader")


@scenario("transactional-message-copier-group-mode", limit=120)
def _(c):
    n, a, b = 500, create(c, 2), create(c, 2)
    produce(c, a, values(n), "--batch-size", 50)
    ps = [
        c.start("transactional-message-copier", "--broker-list", c.address, "--input-topic", a, "--input-partition", -1, "--output-topic", b,
                "--transactional-id", c.unique("x"), "--consumer-group", f"{c.name}-{RUN}", "--transaction-size", 20, "--transaction-timeout", 5000,
                "--enable-random-aborts", "--group-mode", "--use-group-metadata", bootstrap=None)
        for _ in range(2)
    ]
    c.until("all copied", lambda: sum(v[0] for v in committed(c, f"{c.name}-{RUN}").values()) == n or all(p.poll() is not None for p in ps), every=1)
    for p in ps:
        end(p)
    same(sorted(values(n)), sorted(consume(c, b, "--from-beginning", "--isolation-level", "read_committed", n=n)), "copies")


def open_transaction(c, t, x):
    p = c.start("producer-perf-test", "--topic", t, "--num-records", 100000, "--record-size", 10, "--throughput", 20, "--transactional-id", x,
                "--transaction-duration-ms", 600000, "--command-property", "transaction.timeout.ms=90000", "linger.ms=0")
    c.until("an open transaction", lambda: offsets(c, t)[0] > 0)
    return p


@scenario("transactions-list-describe")
def _(c):
    t, x = create(c, 1), c.unique("x")
    open_transaction(c, t, x)
    has(c.tool("transactions", "list").out, rf"^{x}\s+\d+\s+\d+\s+Ongoing")
    has(c.tool("transactions", "describe", "--transactional-id", x).out, rf"\s{x}\s+\d+\s+\d+\s+Ongoing\s+90000\s.*{t}-0|{x}.*Ongoing.*{t}-0")
    out = c.tool("transactions", "describe-producers", "--topic", t, "--partition", 0).out
    has(out, r"CurrentTransactionStartOffset", r"^\d+\s+\d+\s+-?\d+\s+\d+\s+\d{13}\s+0\s*$")
    has(c.tool("transactions", "find-hanging", "--topic", t, "--partition", 0, "--max-transaction-timeout", 15).out, "Topic|^$")


@scenario("transactions-abort")
def _(c):
    t, x = create(c, 1), c.unique("x")
    p = open_transaction(c, t, x)
    same([], consume(c, t, "--from-beginning", "--isolation-level", "read_committed", idle=1500), "before the abort")
    c.tool("transactions", "abort", "--topic", t, "--partition", 0, "--start-offset", 0)
    end(p)
    produce(c, t, ["after"])
    about = lambda: c.tool("transactions", "describe-producers", "--topic", t, "--partition", 0).out
    c.until("no open transaction", lambda: re.search(r"^\d+\s+\d+\s+-?\d+\s+-?\d+\s+\d{13}\s+None\s*$", about(), re.M))


@scenario("transactions-force-terminate")
def _(c):
    t, x = create(c, 1), c.unique("x")
    p = open_transaction(c, t, x)
    c.tool("transactions", "forceTerminateTransaction", "--transactionalId", x)
    end(p)
    produce(c, t, ["after"])
    c.until("aborted", lambda: re.search(rf"{x}.*(CompleteAbort|Empty)", c.tool("transactions", "describe", "--transactional-id", x).out))
    same(["after"], consume(c, t, "--from-beginning", "--isolation-level", "read_committed", n=1), "committed records")


@scenario("replica-verification")
def _(c):
    t = create(c, 2)
    produce(c, t, values(100))
    p = c.start("replica-verification", "--broker-list", c.address, "--topics-include", t, "--report-interval-ms", 500, bootstrap=None)
    c.until("report", lambda: re.search(r"max lag is \d+ for partition", p.log.read_text()) or p.poll() is not None)
    need(p.poll() is None, f"ended: {p.log.read_text()[-200:]}")
    has(p.log.read_text(), "max lag is 0 for partition")
