"""The tests of Go clients, from their published modules: one process for each test."""
import hashlib
import json
import pathlib
import re
import shutil

from support.cache import CACHE, locked
from support.run import say, sh

from system.client_suites.job import Job

ENVIRONMENT = {"GOTOOLCHAIN": "local", "GOFLAGS": "", "GOWORK": "off"}
# TestOAuthAuth sends unsigned tokens, which Highwater never accepts. It gets signed ones instead, and its assertions stay.
SIGNED_TOKENS = {"pkg/kgo/client_test.go": {
    '\t"reflect"\n': '\t"os"\n\t"reflect"\n',
    """auth := oauth.Auth{Token: enc([]byte(`{"alg":"none"}`)) + "." + enc([]byte(claims)) + "."}""": """_, _ = enc, claims
        auth := oauth.Auth{Token: os.Getenv("KGO_TEST_OAUTH_VALID")}
        if exp.Before(time.Now()) {
            auth.Token = os.Getenv("KGO_TEST_OAUTH_EXPIRED")
        }""",
}}
# TestGroupSimple reads what the broker supports before its process has asked, and would skip its KIP-848 part.
ASK_FIRST = {"pkg/kgo/consumer_test.go": {"func TestGroupSimple(t *testing.T) {\n": "func TestGroupSimple(t *testing.T) {\n\tadm()\n"}}


def patched_copy(source: str, copy: pathlib.Path, patches: dict[str, dict[str, str]]) -> None:
    """Copies a module out of Go's read-only cache, and replaces text in its files."""
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(source, copy, copy_function=shutil.copyfile)
    for directory in [copy, *filter(pathlib.Path.is_dir, copy.rglob("*"))]:
        directory.chmod(0o755)
    for name, replacements in patches.items():
        text = (copy / name).read_text()
        for old, new in replacements.items():
            assert text.count(old) == 1, f"{name} no longer has {old!r} exactly once: adapt the patch"
            text = text.replace(old, new)
        (copy / name).write_text(text)


def build(module, version, packages, tags="", patches=None):
    """For each of these packages the binary of its tests and the folder that they run in, built once."""
    variant = f"-{hashlib.sha256(json.dumps(patches).encode()).hexdigest()[:12]}" if patches else ""
    home = CACHE / f"{module.rsplit('/', 1)[1]}-{version}{variant}"
    ready = home / "binaries.json"
    with locked(f"{home.name}.lock"):
        if ready.exists():
            return json.loads(ready.read_text())
        say(f"building the tests of {module}, once")
        home.mkdir(parents=True, exist_ok=True)

        def go(*words):
            return sh(["go", *words], ENVIRONMENT, quiet=True, cwd=home).stdout

        (home / "go.mod").write_text("module tests\n")
        paths = {package: f"{module}/{package}".rstrip("/") for package in packages}
        go("get", "-t", *(f"{path}@{version}" for path in paths.values()))
        if patches:
            patched_copy(go("list", "-m", "-f", "{{.Dir}}", module).strip(), home / "source", patches)
            go("mod", "edit", f"-replace={module}=./source")
        built = {}
        for package, path in paths.items():
            binary = home / f"{package.replace('/', '-')}.test"
            go("test", "-c", "-tags", tags, "-o", binary, path)
            built[package] = [str(binary), go("list", "-f", "{{.Dir}}", path).strip()]
        ready.write_text(json.dumps(built))
        return built


def install(package, version):
    """A program of a Go module, built once."""
    home = CACHE / f"{package.replace('/', '-')}-{version}"
    with locked(f"{home.name}.lock"):
        if not (home / "ready").exists():
            say(f"building {package}, once")
            sh(["go", "install", f"{package}@{version}"], ENVIRONMENT | {"GOBIN": str(home)}, quiet=True)
            (home / "ready").touch()
    return home / package.rsplit("/", 1)[1]


def franz_go(address, tests):
    built = build("github.com/twmb/franz-go", "v1.22.3", ["pkg/kgo"], patches=SIGNED_TOKENS | ASK_FIRST)
    return jobs(built, tests, {"KGO_SEEDS": address, "KGO_TEST_RF": "1", "KGO_LOG_LEVEL": "none", "KGO_TEST_RECORDS": "50000"})


def kafka_go(_, tests):
    """It knows one address, `localhost:9092`."""
    built = build("github.com/segmentio/kafka-go", "v0.4.51", ["", "compress", "topics"])
    # For newer releases it skips tests that they pass.
    return jobs(built, tests, {"KAFKA_VERSION": "2.8.1", "KAFKA_SKIP_NETTEST": "1"})


def jobs(built, tests, environment):
    """A process for each test with all its parts, or for a part if Kafka does not pass the whole."""
    whole = {test.name for test in tests if "/" not in test.name}
    together = {}
    for test in tests:
        top = test.name.split("/")[0]
        together.setdefault(top if top in whole else test.name, []).append(test)
    places = {name: place for place in built.values() for name in sh([place[0], "-test.list", "."], quiet=True, cwd=place[1]).stdout.split()}
    return [one(unit, settled, *places[unit.split("/")[0]], environment) for unit, settled in together.items()]


def read(text, _):
    """The verdict of each test that says one."""
    panic = re.search(r"^panic: .*", text, re.M)

    def why(name, verdict):
        said = re.search(rf"^=== RUN +{re.escape(name)}$(.*?)^ *--- ", text, re.M | re.S)
        # A test logs in the form in which it fails, so the last such line has the failure.
        faults = re.findall(r"\.go:\d+: *(?:\n.*)*?Error: +.*|\.go:\d+: *\S.*", said[1]) if said else []
        return (panic or faults[-1:] or [verdict.lower()])[0]

    verdicts = re.findall(r"^ *--- (\w+): (\S+) \(", text, re.M)
    return {name: "" if verdict == "PASS" else why(name, verdict) for verdict, name in verdicts}


def one(unit, tests, binary, folder, environment):
    chosen = "/".join(f"^{re.escape(part)}$" for part in unit.split("/"))
    return Job([test.name for test in tests], [binary, "-test.v", "-test.timeout=0", "-test.run", chosen], read,
               seconds=max(60, 5 * max(test.seconds for test in tests)), cwd=folder, env=environment)
