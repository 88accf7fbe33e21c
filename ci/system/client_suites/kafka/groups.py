"""Groups and their offsets by Kafka's tools."""
import re
import time

from system.client_suites.kafka.steps import committed, create, has, hasnt, produce, same, table, values
from system.client_suites.kafka.tools import need, scenario


def live(name, proto):
    @scenario(name, limit=90)
    def _(c):
        t, g = create(c, 2), c.unique("g")
        produce(c, t, values(20))
        p = c.start("console-consumer", "--topic", t, "--group", g, "--from-beginning", "--command-property", f"group.protocol={proto}",
                    "--command-property", "client.id=live")
        cg = lambda *a, code=0: c.tool("consumer-groups", *a, "--group", g, code=code).out
        c.until("records", lambda: len(p.log.read_text().splitlines()) >= 20 or p.poll() is not None)
        need(p.poll() is None, f"the consumer ended: {next((l for l in p.log.read_text().splitlines() if 'Exception' in l), '')}")
        c.until("stable", lambda: re.search(rf"{g}\s.*Stable\s+1\b", cg("--describe", "--state")))
        c.until("offsets", lambda: sum(int(r["CURRENT-OFFSET"]) for r in table(cg("--describe")) if r["CURRENT-OFFSET"].isdigit()) == 20)
        rows = table(cg("--describe"))
        same(2, len(rows), "offset rows")
        need(all(r["TOPIC"] == t and r["CLIENT-ID"] == "live" and r["HOST"].startswith("/") and r["LAG"] in ("0", "-") for r in rows), f"rows {rows}")
        members = cg("--describe", "--members", "--verbose")
        has(members, rf"{g}\s.*\slive\s.*\s2\s", rf"{t}[:(]0,1|{t}:0,{t}:1")
        has(c.tool("consumer-groups", "--list", "--state").out, rf"^{g}\s+Stable")
        has(c.tool("consumer-groups", "--list", "--type").out, rf"^{g}\s+{'Consumer' if proto == 'consumer' else 'Classic'}")
        has(c.tool("groups", "--list").out, rf"^{g}\s+{'Consumer' if proto == 'consumer' else 'Classic'}\s+consumer")
        has(c.tool("consumer-groups", "--delete", "--group", g, code=None).all, "GroupNotEmptyException")
        has(c.tool("consumer-groups", "--reset-offsets", "--to-earliest", "--topic", t, "--execute", "--group", g, code=None).all, "inactive|Stable")
        p.terminate()
        c.finish(p, code=None)
        c.until("empty", lambda: re.search(rf"{g}\s.*Empty\s+0\b", cg("--describe", "--state")))


live("consumer-groups-live-classic", "classic")
live("consumer-groups-live-consumer", "consumer")


def reset(name):
    def deco(fn):
        @scenario("reset-offsets-" + name)
        def _(c):
            t, g = create(c, 1), c.unique("g")
            produce(c, t, values(10))
            go = lambda *a, code=0: c.tool("consumer-groups", "--reset-offsets", "--group", g, *a, code=code)
            go("--topic", t, "--to-offset", 6, "--execute")
            same({(t, 0): (6, 4)}, committed(c, g), "start")
            fn(c, t, g, go, lambda: committed(c, g)[(t, 0)][0])

        return fn

    return deco


@reset("earliest-latest")
def _(c, t, g, go, at):
    go("--topic", t, "--to-earliest", "--execute")
    same(0, at(), "earliest")
    go("--topic", t, "--to-latest", "--execute")
    same(10, at(), "latest")
    go("--all-topics", "--to-earliest", "--execute")
    same(0, at(), "all topics")


@reset("dry-run")
def _(c, t, g, go, at):
    has(go("--topic", t, "--to-earliest", "--dry-run").out, rf"{g}\s+{t}\s+0\s+0\b")
    same(6, at(), "after a dry run")


@reset("shift")
def _(c, t, g, go, at):
    go("--topic", t, "--shift-by", -2, "--execute")
    same(4, at(), "shifted back")
    go("--topic", t, "--shift-by", 3, "--execute")
    same(7, at(), "shifted on")
    go("--topic", t, "--shift-by", 100, "--execute")
    same(10, at(), "shifted past the end")


@reset("to-offset")
def _(c, t, g, go, at):
    go("--topic", f"{t}:0", "--to-offset", 2, "--execute")
    same(2, at(), "topic:partition")
    go("--topic", t, "--to-offset", 999, "--execute")
    same(10, at(), "past the end")
    go("--topic", t, "--to-current", "--execute")
    same(10, at(), "current")


@reset("by-time")
def _(c, t, g, go, at):
    time.sleep(1.5)
    when = time.strftime("%Y-%m-%dT%H:%M:%S.000", time.gmtime(time.time()))
    time.sleep(1.5)
    produce(c, t, values(5))
    go("--topic", t, "--to-datetime", when, "--execute")
    same(10, at(), "to a date")
    go("--topic", t, "--by-duration", "PT1H", "--execute")
    same(0, at(), "an hour back")
    go("--topic", t, "--by-duration", "PT0S", "--execute")
    same(15, at(), "now")


@reset("from-file")
def _(c, t, g, go, at):
    csv = go("--topic", t, "--to-offset", 3, "--export", "--dry-run").out
    has(csv, rf'"?{t}"?,0,3')
    go("--from-file", c.file(csv), "--execute")
    same(3, at(), "from the file")


@scenario("reset-offsets-all-groups-refused")
def _(c):
    t, g = create(c), c.unique("g")
    has(c.tool("consumer-groups", "--reset-offsets", "--group", g, "--topic", t + "none", "--to-earliest", "--execute", code=None).all,
        "UnknownTopicOrPartition|does not (exist|host)|not exist")


@scenario("consumer-groups-describe-empty")
def _(c):
    t, g = create(c, 2), c.unique("g")
    produce(c, t, values(10))
    c.tool("consumer-groups", "--reset-offsets", "--group", g, "--topic", t, "--to-earliest", "--execute")
    same({(t, 0), (t, 1)}, set(committed(c, g)), "rows")
    same(10, sum(v[1] for v in committed(c, g).values()), "lag")
    r = c.tool("consumer-groups", "--describe", "--group", g)
    has(r.all, "has no active members")
    has(c.tool("consumer-groups", "--describe", "--group", g, "--state").out, rf"{g}\s+\S+:\d+ .*Empty\s+0")
    has(c.tool("consumer-groups", "--describe", "--all-groups").out, rf"{g}\s+{t}\s")
    has(c.tool("consumer-groups", "--list", "--state", "Empty").out, rf"^{g}\s")
    hasnt(c.tool("consumer-groups", "--list", "--state", "Stable").out, rf"^{g}\s")
    has(c.tool("consumer-groups", "--describe", "--group", c.unique("none"), code=None).all, "GroupIdNotFoundException|not found|does not exist")


@scenario("consumer-groups-delete")
def _(c):
    t, g = create(c), c.unique("g")
    c.tool("consumer-groups", "--reset-offsets", "--group", g, "--topic", t, "--to-earliest", "--execute")
    has(c.tool("consumer-groups", "--delete", "--group", g).out, "was successful")
    need(g not in c.tool("consumer-groups", "--list").lines, "still listed")
    has(c.tool("consumer-groups", "--delete", "--group", g, code=None).all, "GroupIdNotFoundException")


@scenario("consumer-groups-delete-offsets")
def _(c):
    t, u, g = create(c, 2), create(c, 1), c.unique("g")
    for x in (t, u):
        c.tool("consumer-groups", "--reset-offsets", "--group", g, "--topic", x, "--to-earliest", "--execute")
    c.tool("consumer-groups", "--delete-offsets", "--group", g, "--topic", f"{t}:1")
    same({(t, 0), (u, 0)}, set(committed(c, g)), "left")
    c.tool("consumer-groups", "--delete-offsets", "--group", g, "--topic", u)
    same({(t, 0)}, set(committed(c, g)), "left")


@scenario("groups-tool-list")
def _(c):
    t, g = create(c), c.unique("g")
    c.tool("consumer-groups", "--reset-offsets", "--group", g, "--topic", t, "--to-earliest", "--execute")
    has(c.tool("groups", "--list").out, rf"^{g}\s+Classic")
    has(c.tool("groups", "--list", "--consumer").out, rf"^{g}\s")
    hasnt(c.tool("groups", "--list", "--share").out, rf"^{g}\s")
    hasnt(c.tool("groups", "--list", "--group-type", "streams").out, rf"^{g}\s")
