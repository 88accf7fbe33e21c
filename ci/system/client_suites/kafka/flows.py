"""Kafka Streams: the programs of its system tests, and small ones of our own (Flows.java), whose results must be exact."""
import re
import shutil
import time

from support.kafka import classpath

from system.client_suites.kafka import HERE, compiled
from system.client_suites.kafka.steps import has
from system.client_suites.kafka.tools import RUN, VERSION, Context, Fault, need, scenario

POM = HERE / "streams.xml"
TESTS = "org.apache.kafka.streams.tests."
SMOKE = ["data", "fk", "echo", "max", "min", "min-raw", "min-suppressed", "dif", "sum", "sws-raw", "sws-suppressed", "cnt", "avg", "tagg"]
GUARANTEE = {"alos": "at_least_once", "eos": "exactly_once_v2"}


def program(c, name, *arguments, **how):
    """Starts a program that needs the jars of Streams."""
    return c.start(name, *arguments, bootstrap=None, folder=classpath(VERSION, POM), **how)


def topics(c, names, parts):
    """These programs have fixed topic names: removes what an earlier one left, and creates them afresh."""
    delete(c, names)
    for t in names:
        c.tool("topics", "--create", "--topic", t, "--partitions", parts)
    for t in names:
        c.until("leaders", lambda: len(c.tool("get-offsets", "--topic", f"^{t}$", code=None).lines) == parts, every=0.1)


def delete(c, names):
    for t in names:
        c.tool("topics", "--delete", "--topic", t, "--if-exists")
    c.until("deletion", lambda: not set(names) & set(c.tool("topics", "--list").lines))


def state(c, word="state"):
    folder = c.folder / word
    folder.mkdir(exist_ok=True)
    return folder


def protocol(c: Context) -> str:
    """Returns the `group.protocol` of a scenario, which its name says."""
    return "streams" if "streams" in c.name else "classic"


def smoke(name, guarantee, kill=False):
    """Three instances process what the driver generates, one of them ended hard and started again if `kill`; the driver then verifies every output topic."""
    @scenario(name, limit=400)
    def _(c):
        topics(c, SMOKE, 4)
        app = c.unique("app")

        def properties(i):
            lines = {"bootstrap.servers": c.address, "processing.guarantee": GUARANTEE[guarantee], "application.id": app, "group.protocol": protocol(c),
                     "state.dir": state(c, f"state-{i}"), "client.id": f"i{i}", "acceptable.recovery.lag": 2**63 - 1, "commit.interval.ms": 1000,
                     "auto.offset.reset": "earliest"}
            return c.file("".join(f"{key}={value}\n" for key, value in lines.items()))

        def run(i):
            return program(c, TESTS + "StreamsSmokeTest", properties(i), "process", heap="384m")

        instances = [run(i) for i in range(3)]
        for one in instances:
            c.until("instances", lambda: "REBALANCING -> RUNNING" in one.log.read_text() or one.poll() is not None)
            need(one.poll() is None, f"an instance ended: {one.log.read_text().strip().splitlines()[-1:]}")
        driver = program(c, TESTS + "StreamsSmokeTest", properties(9), "run")
        if kill:
            # The driver spreads its records over a minute and a half.
            time.sleep(25)
            instances[0].kill()
            instances[0].wait()
            instances[0] = run(0)
        out = c.finish(driver, code=None).out
        verdict = [line for line in out.splitlines() if "fail" in line.lower() or "SUCCESS" in line or "FAILURE" in line]
        need("SUCCESS" in out and "FAILURE" not in out, f"driver: {verdict[:1] or out.strip().splitlines()[-1:]}")
        need("ALL-RECORDS-DELIVERED" in out or guarantee == "alos" and "PROCESSED-MORE-THAN-GENERATED" in out, f"driver: {verdict[:1]}")
        for one in instances:
            died = next((line for line in one.log.read_text().splitlines() if "uncaught" in line.lower()), None)
            need(died is None, f"a stream thread died: {died}")
            one.terminate()
        for one in instances:
            c.finish(one, code=None)


smoke("smoke-alos-classic", "alos")
smoke("smoke-eos-classic", "eos", kill=True)
smoke("smoke-alos-streams", "alos")
smoke("smoke-eos-streams", "eos", kill=True)


def compatibility(guarantee):
    @scenario(f"broker-compatibility-{guarantee}", limit=120)
    def _(c):
        # The other guarantee's run has counted the same record.
        app = "kafka-streams-system-test-broker-compatibility"
        delete(c, [t for t in c.tool("topics", "--list").lines if t.startswith(f"{app}-")])
        c.tool("consumer-groups", "--delete", "--group", app, code=None)
        topics(c, ["brokerCompatibilitySourceTopic", "brokerCompatibilitySinkTopic"], 2)
        c.tool("consumer-groups", "--delete", "--group", "broker-compatibility-consumer", code=None)
        file = c.file(f"bootstrap.servers={c.address}\nstate.dir={state(c)}\n")
        out = c.finish(program(c, TESTS + "BrokerCompatibilityTest", file, GUARANTEE[guarantee])).out
        need("wait for result" in out and "close Kafka Streams" in out and "exception" not in out.lower(), f"output {out.strip().splitlines()[-1:]}")


compatibility("alos")
compatibility("eos")


@scenario("close-deadlock", limit=90)
def _(c):
    """The program's processor throws at the first record, its handler exits, and a shutdown hook closes Streams: it must end, with code 1."""
    topics(c, ["source"], 1)
    c.tool("console-producer", "--topic", "source", "--reader-property", "parse.key=true", "--reader-property", "key.separator=:", stdin="k:v\n")
    file = c.file(f"bootstrap.servers={c.address}\nstate.dir={state(c)}\n")
    c.finish(program(c, TESTS + "StreamsSmokeTest", file, "close-deadlock-test"), code=1)


def flow(c, command, guarantee, *arguments):
    """Starts one of our own programs."""
    jars = classpath(VERSION, POM)
    folder = f"{compiled(VERSION, 'Flows.java', jars)}:{jars}"
    return c.start("Flows", command, c.address, f"{c.name}-{RUN}", protocol(c), GUARANTEE[guarantee], state(c), *arguments, bootstrap=None, folder=folder, heap="512m")


def finish(c, process, code=0):
    done = c.finish(process, code=None)
    if done.code != code:
        raise Fault(next((line for line in done.lines if line.startswith("FAIL")), f"it ended with {done.code}, not {code}"))


def exact(name, command, guarantee):
    @scenario(name, limit=180)
    def _(c):
        if command == "relational":
            delete(c, ["in-article", "in-comment", "out-augmented-article", "out-augmented-comment"])
        finish(c, flow(c, command, guarantee))


exact("wordcount-alos-classic", "wordcount", "alos")
exact("wordcount-eos-classic", "wordcount", "eos")
exact("join-classic", "join", "alos")
exact("suppress-classic", "suppress", "eos")
exact("repartition-classic", "repartition", "alos")
exact("relational-classic", "relational", "eos")
exact("standby-classic", "standby", "alos")
exact("wordcount-alos-streams", "wordcount", "alos")
exact("wordcount-eos-streams", "wordcount", "eos")
exact("join-streams", "join", "alos")
exact("suppress-streams", "suppress", "eos")
exact("repartition-streams", "repartition", "alos")
exact("relational-streams", "relational", "eos")
exact("standby-streams", "standby", "alos")


def copy_crash(c: Context, crashes: int) -> None:
    """An exactly-once program that halts in the middle of its work, several times, then runs to the end."""
    count = 4000
    finish(c, flow(c, "copy-prepare", "eos", count))
    for life in range(crashes):
        finish(c, flow(c, "copy-run", "eos", 700 + 100 * life), code=7)
        if life == 1:
            # What it kept on its own disk is lost: its counters must come from the changelog.
            shutil.rmtree(state(c))
    last = flow(c, "copy-run", "eos", 0)
    judge = flow(c, "copy-verify", "eos", count, 120)
    c.until("verdict", lambda: judge.poll() is not None or last.poll() is not None)
    need(last.poll() is None, f"the last run ended: {last.log.read_text().strip().splitlines()[:1]}")
    finish(c, judge)


@scenario("copy-crash-classic", limit=240)
def _(c: Context) -> None:
    copy_crash(c, 3)


@scenario("copy-crash-streams", limit=300)
def _(c: Context) -> None:
    """One crash, because each costs the session timeout of 45 s."""
    copy_crash(c, 1)


@scenario("streams-groups-tool", limit=150)
def _(c: Context) -> None:
    running = flow(c, "serve", "alos")
    c.until("the program", lambda: "SERVING" in running.log.read_text() or running.poll() is not None)
    need(running.poll() is None, f"it ended: {running.log.read_text().strip().splitlines()[:1]}")
    group, topic = f"{c.name}-{RUN}-app", f"{c.name}-{RUN}-in"

    def tool(*arguments: str) -> str:
        return c.tool("streams-groups", *arguments, "--group", group).out

    has(c.tool("streams-groups", "--list").out, rf"^{group}\b")
    has(c.tool("streams-groups", "--list", "--state", "Stable").out, rf"^{group}\b")
    has(c.tool("groups", "--list").out, rf"^{group}\s+Streams")
    has(tool("--describe", "--state"), rf"{group}\s.*Stable\s+1\b")
    has(tool("--describe", "--members"), rf"{group}\s")
    has(tool("--describe", "--members", "--verbose"), "ACTIVE|active")
    c.until("offsets", lambda: re.search(rf"{group}\s+{topic}\s+\d\s+\d+", tool("--describe", "--offsets")))
    has(c.tool("streams-groups", "--delete", "--group", group, code=None).all, "GroupNotEmpty|active")
    running.terminate()
    c.finish(running, code=None)
    c.until("an empty group", lambda: re.search(rf"{group}\s.*Empty\s+0\b", tool("--describe", "--state")), every=1)
    has(tool("--reset-offsets", "--all-input-topics", "--to-earliest", "--execute"), rf"{group}\s+{topic}\s+0\s+0\b")
    tool("--delete")
    need(group not in c.tool("streams-groups", "--list").out, "the group is still listed")


@scenario("application-reset-tool", limit=120)
def _(c):
    running = flow(c, "serve", "alos")
    c.until("the program", lambda: "SERVING" in running.log.read_text() or running.poll() is not None)
    need(running.poll() is None, f"it ended: {running.log.read_text().strip().splitlines()[:1]}")
    group, topic = f"{c.name}-{RUN}-app", f"{c.name}-{RUN}-in"

    def reset():
        return c.tool("streams-application-reset", "--application-id", group, "--input-topics", topic, code=None).code

    need(any(name.startswith(group) for name in c.tool("topics", "--list").lines), "no internal topics")
    need(reset() != 0, "reset of a running program was not refused")
    running.terminate()
    c.finish(running, code=None)
    c.until("reset", lambda: reset() == 0, every=2)
    left = [name for name in c.tool("topics", "--list").lines if name.startswith(group)]
    need(not left, f"internal topics are left: {left}")
    out = c.tool("consumer-groups", "--describe", "--group", group).out
    need(re.search(rf"{topic}\s+0\s+0\s", out), f"offsets are not at the start: {out[:150]!r}")
