"""Finds the items of a public crate that a release promises, and hides the others in its rustdoc JSON.

cargo-semver-checks ignores an item that the release marks `#[doc(hidden)]`. These items are promised:

1. An item that the user's pages or the examples import or name by its path, and a type that the crate's pages name as code.
2. A method, field, constant or variant of a promised type, if those pages name it as code, or they or the examples use it.
3. A type in the signature of a promised item, such as the `Cluster` that `Simulation::run` passes to its closure.
"""
import pathlib
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from support import projects
from support.run import Failed

HIDDEN = {"other": "#[doc(hidden)]"}
Item = dict[str, Any]


class Shown(NamedTuple):
    # The names of rule 1.
    roots: set[str]
    # The names of rule 2.
    words: set[str]


def shown_names(tree: pathlib.Path, package: str) -> Shown:
    crate = package.replace("-", "_")
    pages = [text for page in projects.user_pages(tree) if package in (text := page.read_text()) or crate in text]
    spans = "\n".join(span for page in pages for span in re.findall(r"`([^`]+)`", re.sub(r"```.*?```", "", page, flags=re.S)))
    sources = [file.read_text() for file in (tree / "examples").rglob("*.rs")]
    sources += [block for page in pages for block in projects.rust_blocks(page)]
    code = "\n".join([spans, *(re.sub(r"(?m)^\s*//.*", "", source) for source in sources)])
    paths = " ".join(re.findall(rf"\b{crate}::(\{{[^;]*\}}|[\w:]+)", code))
    # Neither `highwater-client` nor a variable `client` shows a method of that name.
    words = {*re.findall(r"(?<![\w-])\w+", spans), *re.findall(r"(?:\.|\b[A-Z]\w*::)(\w+)", code)}
    return Shown({*re.findall(r"\w+", paths), *re.findall(r"\b[A-Z]\w*", spans)}, words)


def ids_under(keys: set[str], value: Any, is_under: bool = False) -> Iterator[str]:
    """Yields the item ids that a part of the JSON has under one of these keys, at any depth."""
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from ids_under(keys, inner, key in keys)
    elif isinstance(value, list):
        for inner in value:
            yield from ids_under(keys, inner, is_under)
    elif is_under and isinstance(value, int):
        yield str(value)


def hide_others(crate: dict[str, Any], shown: Shown) -> list[Item]:
    """Marks each item that is not promised as hidden, and returns the promised ones that are declared `pub`."""
    index: dict[str, Item] = crate["index"]
    root = index[str(crate["root"])]
    pending = []
    for key in ids_under({"items"}, root["inner"]):
        export = index[key]["inner"].get("use", index[key])
        if export["name"] in shown.roots:
            pending.append(str(export["id"]))
    promised: dict[str, Item] = {}
    while pending:
        key = pending.pop()
        # Items of other crates are not in the index. Variants and the items of traits have the visibility "default".
        if key in promised or key not in index or index[key]["visibility"] not in ("public", "default"):
            continue
        item = promised[key] = index[key]
        if "impl" not in item["inner"]:
            pending += ids_under({"id", "impls"}, item["inner"])
        for member in ids_under({"items", "fields", "tuple", "variants"}, item["inner"]):
            name = index.get(member, {}).get("name") or ""
            if name in shown.words or name.isdigit():
                pending.append(member)
    if not promised:
        raise Failed(f"the user's pages and the examples show no item of {root['name']}")
    for key, item in index.items():
        is_private_module = "module" in item["inner"] and item["visibility"] != "public"
        if key not in promised and item is not root and "use" not in item["inner"] and not is_private_module:
            item["attrs"].append(HIDDEN)
    return [item for item in promised.values() if item["visibility"] == "public"]
