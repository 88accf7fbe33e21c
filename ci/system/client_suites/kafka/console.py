"""The console producer and consumer."""
from system.client_suites.kafka.steps import consume, create, has, offsets, produce, same, table, values
from system.client_suites.kafka.tools import need, scenario


@scenario("console-roundtrip")
def _(c):
    t = create(c, 1)
    produce(c, t, [f"k{i}:v{i}" for i in range(50)], "--reader-property", "parse.key=true", "--reader-property", "key.separator=:")
    same([f"k{i}-v{i}" for i in range(50)],
         consume(c, t, "--from-beginning", "--formatter-property", "print.key=true", "--formatter-property", "key.separator=-", n=50), "lines")


@scenario("console-headers")
def _(c):
    t = create(c, 1)
    produce(c, t, ["h1=a,h2=b\tk\tv", "NIL\tk2\tv2"], "--reader-property", "parse.key=true", "--reader-property", "parse.headers=true",
            "--reader-property", "headers.separator=,", "--reader-property", "headers.key.separator==", "--reader-property", "null.marker=NIL")
    props = sum((["--formatter-property", f"print.{p}=true"] for p in ("headers", "timestamp", "offset", "partition", "key")), [])
    got = consume(c, t, "--from-beginning", *props, n=2)
    has(got[0], r"^CreateTime:\d{13}\tPartition:0\tOffset:0\th1=?:?a,h2=?:?b\tk\tv$")
    has(got[1], r"Offset:1\tNO_HEADERS\tk2\tv2$")


for codec in ("gzip", "snappy", "lz4", "zstd"):

    @scenario(f"console-codec-{codec}")
    def _(c, codec=codec):
        t = create(c, 1)
        produce(c, t, values(300, "value-" * 20), "--compression-codec", codec, "--batch-size", 4000)
        same(values(300, "value-" * 20), consume(c, t, "--from-beginning", n=300), "lines")


@scenario("console-acks")
def _(c):
    t = create(c, 1)
    for acks in ("0", "1", "all"):
        c.tool("console-producer", "--topic", t, "--request-required-acks", acks, stdin="".join(f"{acks}-{i}\n" for i in range(20)))
    same(sorted(f"{a}-{i}" for a in ("0", "1", "all") for i in range(20)), sorted(consume(c, t, "--from-beginning", n=60)), "lines")


@scenario("console-partition-offset")
def _(c):
    t = create(c, 2)
    produce(c, t, [f"k{i}:v{i}" for i in range(60)], "--reader-property", "parse.key=true", "--reader-property", "key.separator=:")
    ends = offsets(c, t)
    same(60, sum(ends.values()), "records")
    need(all(ends.values()), f"a partition without records: {ends}")
    got = consume(c, t, "--partition", 1, "--offset", 3, "--formatter-property", "print.offset=true", n=ends[1] - 3)
    same([f"Offset:{i}" for i in range(3, ends[1])], [l.split("\t")[0] for l in got], "offsets")
    same(ends[0], len(consume(c, t, "--partition", 0, "--offset", "earliest", n=ends[0])), "from the earliest")
    same([], consume(c, t, "--partition", 0, "--offset", "latest", idle=1500), "from the latest")


@scenario("console-group-resume")
def _(c):
    t, g = create(c, 1), c.unique("g")
    produce(c, t, values(30))
    same(values(12), consume(c, t, "--group", g, "--from-beginning", n=12), "first twelve")
    same(values(30)[12:], consume(c, t, "--group", g, "--from-beginning", n=18), "the rest")
    same([], consume(c, t, "--group", g, "--from-beginning", idle=2500), "after the rest")


@scenario("console-group-consumer-protocol")
def _(c):
    t, g = create(c, 3), c.unique("g")
    produce(c, t, values(30), "--batch-size", 10)
    same(sorted(values(30)), sorted(consume(c, t, "--group", g, "--from-beginning", "--command-property", "group.protocol=consumer", n=30)), "lines")
    c.until("offsets",
            lambda: sum(int(r["CURRENT-OFFSET"]) for r in table(c.tool("consumer-groups", "--describe", "--group", g).out) if r["CURRENT-OFFSET"] != "-")
            == 30)


@scenario("console-include")
def _(c):
    base = c.unique("inc")
    for s in "ab":
        c.tool("topics", "--create", "--topic", f"{base}-{s}", "--partitions", 1)
        produce(c, f"{base}-{s}", values(10, s))
    got = c.tool("console-consumer", "--include", base + "-.*", "--from-beginning", "--max-messages", 20, "--timeout-ms", 15000).out.splitlines()
    same(sorted(values(10, "a") + values(10, "b")), sorted(got), "lines")


@scenario("console-tombstone")
def _(c):
    t = create(c, 1, cleanup_policy="compact")
    produce(c, t, ["k:v", "k:NIL"], "--reader-property", "parse.key=true", "--reader-property", "key.separator=:",
            "--reader-property", "null.marker=NIL")
    same(["k=v", "k=null"],
         consume(c, t, "--from-beginning", "--formatter-property", "print.key=true", "--formatter-property", "key.separator==", n=2), "lines")


@scenario("console-auto-create")
def _(c):
    t = c.unique("auto")
    produce(c, t, values(3))
    same(values(3), sorted(consume(c, t, "--from-beginning", n=3)), "lines")
