"""Reads the commands and their arguments from the help texts."""
import re
from collections.abc import Iterator

from support.cli import Cli

# Aliases that the help texts do not show. Each must still parse.
HIDDEN_ALIASES = [
    *["topic", "group", "queue", "config", "transaction", "txn", "acl", "user", "quota", "logs"],
    *["cluster logdirs", "cluster reassignments", "produce --input=text", "produce --input=binary"],
    *(f"configs show {kind}" for kind in ("topics", "brokers", "broker-loggers", "groups")),
    *(f"consume --isolation-level=read-{level}" for level in ("committed", "uncommitted")),
    *(f"{command} --partitions=0" for command in ("consume", "groups reset", "groups delete-offsets", "topics delete-records",
                                                  "topics elect", "transactions producers", "transactions find-hanging")),
]


def entries(text: str) -> Iterator[tuple[str, str, str]]:
    """Yields the section, the name and the description of each entry of a short help text."""
    for section, body in re.findall(r"^([A-Z][^\n:]*):\n((?:  .*\n)+)", text, re.MULTILINE):
        # A description may be on the following lines, indented further than any name.
        for line in re.sub(r"\n {8,}", "  ", body).splitlines():
            name, _, description = line.strip().partition("  ")
            yield section, name, description


def listed(label: str, description: str) -> list[str]:
    """Returns the items of a note such as `[possible values: a, b]`."""
    return [item for items in re.findall(rf"\[{label}: ([^]]*)]", description) for item in items.split(", ")]


def value_facts(subject: str, description: str) -> Iterator[str]:
    yield from (f"value {subject} accepts {value}" for value in listed("possible values", description))
    yield from (f"value {subject} from ${name}" for name in re.findall(r"\[env: (\w+)", description))
    # A default of several words is prose, which may be reworded.
    yield from (f"value {subject} defaults to {value}" for value in re.findall(r"\[default: ([^] ]+)]", description))


def command_facts(cli: Cli, command: str) -> Iterator[str]:
    text = cli.run(f"{command.removeprefix('highwater')} -h")
    yield f"command {command}"
    # What is in brackets is optional.
    usage = re.sub(r"\[.*?]", "", text.partition("Usage: ")[2].partition("\n")[0])
    yield from (f"required {command}: {flag}" for flag in re.findall(r" (--[\w-]+|<COMMAND>)", usage))
    position = 0
    for section, name, description in entries(text):
        aliases = listed("alias(?:es)?", description)
        if section == "Commands" and name != "help":
            yield from command_facts(cli, f"{command} {name}")
            yield from (f"command {command} {alias}" for alias in aliases)
        elif section == "Arguments":
            position += 1
            subject = f"{command}: {position}"
            yield f"argument {subject}"
            yield from value_facts(subject, description)
            if name.startswith("<"):
                yield f"required {subject}"
            if name.endswith("..."):
                yield f"argument {subject} repeats"
        elif option := re.match(r"(?:(-\w), )?(--[\w-]+)( <)?", name):
            short, flag, value = option.groups()
            yield f"flag {command}: {flag}{' VALUE' if value else ''}"
            yield from (f"flag {command}: {alias} means {flag}" for alias in (short, *aliases) if alias)
            yield from value_facts(f"{command}: {flag}", description)


def facts(cli: Cli) -> Iterator[str]:
    yield from command_facts(cli, "highwater")
    for alias in HIDDEN_ALIASES:
        cli.run(f"{alias} -h")
