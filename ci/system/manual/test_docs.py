"""The manual: its commands run, and its links lead somewhere."""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

import pytest

from support.cache import apt
from support.node import HOST, steady_port
from support.run import ROOT
from system.compatibility.releases import RELEASES

FENCE = re.compile(r"^ *```.*?^ *```$", re.M | re.S)
# A node or a console that the reader leaves running in its own terminal.
FOREGROUND = re.compile(r"^(?:target/release/)?highwater (start|console)\b[^&\n]*$", re.M)
DEFAULT_PORTS = {"start": "9092", "console": "8080"}
# What a browser loads from the console for its pages Overview, Topics and Groups. Each response becomes one line.
BROWSE = """curl -fsS "$address/" > /dev/null
for view in overview topics groups; do echo -n "$view "; curl -fsS "$address/api/$view"; echo; done"""


def script_of(page: str) -> str:
    """Returns the page's shell blocks as one script, with free ports in place of the page's."""
    text = "".join(re.findall(r"^```sh\n(.*?)^```$", (ROOT / page).read_text(), re.M | re.S))
    text = re.sub(r"^cargo run --release -p highwater\b.*", "target/release/highwater start", text, flags=re.M)
    text = re.sub(r"^cargo .*\n", "", text, flags=re.M)

    def in_background(command: re.Match[str]) -> str:
        words, is_console = command[0].partition("#")[0], command[1] == "console"
        listen = "" if "--listen" in words else f"--listen {HOST}:{DEFAULT_PORTS[command[1]]}"
        return "\n".join([
            "mkfifo first-line",
            f"{words} {listen} > first-line &",
            "exec {output}< first-line",
            "read -r word address <&$output",
            "rm first-line",
            'echo "$word $address"',
            f'test "$word" = {"console" if is_console else "ready"}',
            BROWSE if is_console else "",
        ])

    text = f"export HIGHWATER_BOOTSTRAP={HOST}:{DEFAULT_PORTS['start']}\n{FOREGROUND.sub(in_background, text)}"
    port = re.compile(r"\b(?:9\d{3}|8080)\b")
    ports = {number: str(steady_port()) for number in set(port.findall(text))}
    return port.sub(lambda found: ports[found[0]], text)


def run_page(page: str, binary: pathlib.Path, directory: pathlib.Path, installed_in: str = "bin") -> list[str]:
    """Runs the page's commands, and returns the lines that they print. Only `bin` is on the PATH from the start."""
    (directory / installed_in).mkdir(parents=True)
    (directory / installed_in / "highwater").symlink_to(binary.resolve())
    environment = os.environ | {"PATH": f"{directory / 'bin'}:{os.environ['PATH']}", "no_proxy": HOST}
    stdout, stderr = directory / "stdout", directory / "stderr"
    with stdout.open("w") as out, stderr.open("w") as err:
        shell = subprocess.Popen(["bash", "-euxo", "pipefail", "-c", script_of(page)], cwd=directory, env=environment,
                                 stdin=subprocess.DEVNULL, stdout=out, stderr=err, start_new_session=True)
    try:
        code = shell.wait(240)
    finally:
        # The shell's process group has the nodes that the page leaves running.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
    assert code == 0, stderr.read_text()[-4000:]
    return [line.strip() for line in stdout.read_text().splitlines()]


def console_view(lines: list[str], view: str) -> dict:
    """Returns what the page's console served for one of the views in `BROWSE`."""
    return next(json.loads(line.removeprefix(view)) for line in lines if line.startswith(f"{view} {{"))


def test_the_commands_of_the_readme(binary, tmp_path):
    apt("curl", "curl")
    lines = run_page("README.md", binary, tmp_path, installed_in="target/release")
    assert "hello" in lines
    assert [row["group"] for row in console_view(lines, "groups")["rows"]] == ["me"]


def test_the_commands_of_getting_started(binary, tmp_path):
    apt("kcat", "kcat")
    apt("curl", "curl")
    lines = run_page("docs/getting-started.md", binary, tmp_path)
    assert lines.count("alice:book") == 2, "both highwater and kcat read it"
    assert "carol:desk" in lines
    assert "2000" in lines, "no record is lost with the disk"
    assert any(line.startswith('highwater_group_lag{group="audit"') for line in lines)
    assert len(console_view(lines, "overview")["health"]["brokers"]) == 3
    assert [(row["topic"], int(row["records"])) for row in console_view(lines, "topics")["rows"]] == [("events", 2000)]
    assert [(row["group"], int(row["lag"])) for row in console_view(lines, "groups")["rows"]] == [("audit", 1500)]


def test_the_commands_of_security(binary, tmp_path):
    lines = run_page("docs/security.md", binary, tmp_path)
    assert sum(line.startswith("ready ") for line in lines) == 3
    assert "created orders: partitions 3, replicas 3" in lines
    assert "hello" in lines and "denied" in lines
    assert "the configs of orders are not shown" in (tmp_path / "stderr").read_text()
    assert "TOPIC_AUTHORIZATION_FAILED" in (tmp_path / "stderr").read_text(), "an ACL denies the topic, and not another error"


def test_the_example_of_queues(binary, tmp_path, monkeypatch):
    # The worker needs this interpreter's confluent-kafka.
    monkeypatch.setenv("PATH", f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}")
    lines = run_page("docs/queues.md", binary, tmp_path)
    attempts = [line for line in lines if ": attempt" in line]
    assert attempts == ["resize: attempt 1", "poison: attempt 1", "email: attempt 1", "poison: attempt 2"]
    assert lines.count("poison") == 2, "once as a dead letter, and once after the redrive"


def files(*patterns: str) -> list[pathlib.Path]:
    """Returns the repository's files that match, including new ones."""
    names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *patterns], cwd=ROOT, text=True)
    return [ROOT / name for name in names.split("\0") if (ROOT / name).is_file()]


def anchors(markdown: str) -> set[str]:
    """Returns the anchors that GitHub gives to the headings."""
    found = set()
    for heading in re.findall(r"^#+ (.*)$", FENCE.sub("", markdown), re.M):
        name = re.sub(r"[^\w\- ]", "", heading.strip().lower()).replace(" ", "-")
        anchor, repeat = name, 0
        while anchor in found:
            repeat += 1
            anchor = f"{name}-{repeat}"
        found.add(anchor)
    return found


def exists(link: str, page: pathlib.Path) -> bool:
    """Returns whether a relative link on this page has a target."""
    path, _, anchor = link.partition("#")
    target = page.parent / path if path else page
    return target.exists() and (not anchor or (target.suffix == ".md" and anchor in anchors(target.read_text())))


@pytest.mark.parametrize("link", ["docs/no-such-page.md", "docs/upgrading.md#no-such-heading", "#no-such-heading"])
def test_a_broken_link_is_noticed(link):
    assert not exists(link, ROOT / "README.md")


def links_of(page: pathlib.Path) -> list[str]:
    return re.findall(r"\]\(([^)\s]+)\)", FENCE.sub("", page.read_text()))


def test_the_index_links_every_page():
    manual, internals = ROOT / "docs" / "README.md", ROOT / "docs" / "internals" / "README.md"
    linked = {(index.parent / link.partition("#")[0]).resolve() for index in (manual, internals) for link in links_of(index)}
    pages = set(files("*.md")) - {manual, ROOT / "README.md"}
    assert ROOT / "docs" / "internals" / "storage.md" in pages
    assert not [str(page.relative_to(ROOT)) for page in sorted(pages) if page.resolve() not in linked]


def test_relative_links_have_a_target():
    links = [(page, link) for page in files("*.md") for link in links_of(page)]
    assert links
    assert not [f"{page.relative_to(ROOT)}: {link}" for page, link in links if ":" not in link and not exists(link, page)]


def test_pages_named_in_sources_and_deployment_files_exist():
    named = re.compile(r"(?<![\w/])docs/[\w/-]+\.md(?:#[\w-]+)?")
    links = [(file, link) for file in files("*.rs", "deploy", "config") for link in named.findall(file.read_text())]
    assert links
    assert not [f"{file.relative_to(ROOT)}: {link}" for file, link in links if not exists(link, ROOT / "README.md")]


def sections(page: str) -> dict[str, str]:
    """Returns the text under each heading of a page in docs/, by its anchor."""
    parts = re.split(r"^##+ ", (ROOT / "docs" / page).read_text(), flags=re.MULTILINE)
    return {part.partition("\n")[0].lower().replace(" ", "-"): part for part in parts}


def test_a_log_line_points_to_the_procedure_that_names_its_event():
    pointing = re.compile(r'event = "(\w+)"(?:(?!event = ).){0,500}?docs/(troubleshooting\.md)#([\w-]+)', re.DOTALL)
    links = [link for file in files("node/src/*.rs") for link in pointing.findall(file.read_text())]
    assert links
    assert not [(event, anchor) for event, page, anchor in links if f"`{event}`" not in sections(page)[anchor]]


def test_each_problem_of_the_health_check_has_a_heading_with_its_words():
    names = re.findall(r'\(\s*"([a-z -]+)",\s*&\[Kind', (ROOT / "client/src/health/problem.rs").read_text())
    assert "dead brokers" in names
    assert not [name for name in names if name.replace(" ", "-") not in sections("troubleshooting.md")]


def test_the_pages_that_the_previous_release_names_in_its_messages_and_alerts_exist():
    *_, commit = RELEASES.values()
    command = ["git", "grep", "-h", "-E", r"docs/[a-z/-]+\.md", commit, "--", "cli/src", "node/src", "core/src", "client/src", "deploy"]
    lines = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    # Only the developers of a release read its comments, and cli/src/reference.rs is a test.
    shown = [line for line in lines if not line.lstrip().startswith(("//!", "#")) and "docs/cli.md" not in line]
    links = {link for line in shown for link in re.findall(r"docs/[\w/-]+\.md(?:#[\w-]+)?", line)}
    assert not [link for link in sorted(links) if not exists(link, ROOT / "README.md")]
