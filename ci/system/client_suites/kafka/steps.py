"""What most scenarios do, and how they check what a tool says."""
import re

from system.client_suites.kafka.tools import need


def create(c, parts=1, word="t", **config):
    t = c.unique(word)
    settings = [word for key, value in config.items() for word in ("--config", f"{key.replace('_', '.')}={value}")]
    c.tool("topics", "--create", "--topic", t, "--partitions", parts, *settings)
    # Ready when the leaders answer; before that, batches in flight can overtake a refused first one.
    c.until("leaders", lambda: len(c.tool("get-offsets", "--topic", t, code=None).lines) == parts, every=0.1)
    return t


def describe(c, topic):
    """What the topics tool says of a topic that exists, also where the answering broker has not heard of it yet."""
    return c.until("description", lambda: (lambda r: r.code == 0 and r.out)(c.tool("topics", "--describe", "--topic", topic, code=None)), every=0.1)


def produce(c, topic, values, *args):
    c.tool("console-producer", "--topic", topic, *args, stdin="".join(f"{v}\n" for v in values))


def consume(c, topic, *args, n=None, idle=4000):
    """Lines that the console consumer prints: n of them, or all until nothing comes for `idle` ms."""
    count = ["--max-messages", n] if n is not None else []
    return c.tool("console-consumer", "--topic", topic, "--timeout-ms", 15000 if n is not None else idle, *count, *args).out.splitlines()


def offsets(c, topic, *args):
    rows = c.tool("get-offsets", "--topic", topic, *args).lines
    return {int(r.split(":")[1]): int(r.split(":")[2] or -1) for r in rows}


def values(n, word="v"):
    return [f"{word}{i}" for i in range(n)]


def same(want, got, what=""):
    need(want == got, f"{what}: want {str(want)[:120]}, got {str(got)[:160]}")


def has(text, *parts):
    for p in parts:
        need(re.search(p, text, re.M), f"no {p!r} in the output: {' | '.join(text.split(chr(10)))[:160]}")


def hasnt(text, *parts):
    for p in parts:
        need(not re.search(p, text, re.M), f"{p!r} in the output: {re.search(p, text, re.M) and re.search(p, text, re.M).group(0)}")


def table(text):
    """Rows of a column table as dictionaries by heading."""
    lines = [l for l in text.splitlines() if l.strip()]
    head = next((i for i, l in enumerate(lines) if re.match(r"\s*[A-Z][A-Z-]+\s+[A-Z#]", l)), None)
    if head is None:
        return []
    cols = re.split(r"\s\s+|\s(?=[A-Z#])", lines[head].strip())
    return [dict(zip(cols, re.split(r"\s+", l.strip()))) for l in lines[head + 1 :] if not re.match(r"\s*GROUP\s", l)]


def brokers(c):
    rows = [l.split() for l in c.tool("cluster", "list-endpoints", "--bootstrap-server", c.address, bootstrap=None).lines[1:]]
    return [int(r[0]) for r in rows]


def configs(c, kind, name, *args, code=0):
    return c.tool("configs", "--entity-type", kind, *(["--entity-name", name] if name else ["--entity-default"]), *args, code=code)


def committed(c, g):
    rows = table(c.tool("consumer-groups", "--describe", "--group", g).out)
    return {(r["TOPIC"], int(r["PARTITION"])): (int(r["CURRENT-OFFSET"]), int(r["LAG"])) for r in rows if r["CURRENT-OFFSET"].isdigit()}
