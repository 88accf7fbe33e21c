"""The interface of a binary as a set of facts, and the file that holds those of the last release.

A fact is a line `KIND SUBJECT` or `KIND SUBJECT: DETAIL`. A later binary may add facts, but must keep those of the release.
"""
import json
import pathlib
from collections.abc import Iterator
from typing import Any

FILE = pathlib.Path(__file__).with_name("released.txt")
JSON_TYPES = {dict: "object", list: "array", str: "string", bool: "boolean", int: "number", float: "number"}
# Aliases of the release that are commands of their own now. The file has their arguments only under the main name.
FORMER_ALIASES = {"highwater groups reset-offsets": "highwater groups reset"}


def read() -> tuple[str, set[str]]:
    """Returns the release's commit and its facts."""
    header, *facts = (line for line in FILE.read_text().splitlines() if not line.startswith("#"))
    return header.split()[-1], set(facts)


def write(version: str, commit: str, facts: set[str]) -> None:
    header = ["# Written by `ci/lane compat record`. Do not edit.", f"release {version} {commit}"]
    FILE.write_text("\n".join([*header, *sorted(facts)]) + "\n")


def json_facts(subject: str, value: Any, path: str = "") -> Iterator[str]:
    """Yields the path and the type of every value in a document. A null shows only that its key exists."""
    yield f"json {subject}: {path or '.'} {JSON_TYPES.get(type(value), 'exists')}"
    if isinstance(value, dict):
        for key, item in value.items():
            yield from json_facts(subject, item, f"{path}.{key if key.isidentifier() else json.dumps(key)}")
    elif isinstance(value, list):
        for item in value:
            yield from json_facts(subject, item, f"{path}[]")


def with_former_aliases(facts: set[str]) -> set[str]:
    return facts | {fact.replace(f" {name}:", f" {alias}:", 1) for alias, name in FORMER_ALIASES.items() for fact in facts}


def breaks(released: set[str], current: set[str]) -> list[str]:
    """Returns the differences that can break a program written against the release."""
    keys = {f"{fact.rpartition(' ')[0]} exists" for fact in current if fact.startswith("json ")}
    # For required arguments the rule is reversed: a released command may drop them, and must not add any.
    gone = [f"gone: {fact}" for fact in released - current - keys if not fact.startswith("required ")]
    required = [fact for fact in current - released if fact.startswith("required ")]
    return sorted(gone + [f"new: {fact}" for fact in required if fact.partition(":")[0].replace("required", "command", 1) in released])
