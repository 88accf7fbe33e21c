"""`ci/lane compat` tells a break from an addition."""
import pathlib
import tempfile
import unittest
from typing import Any

from system.compatibility import promised, snapshot


def json_breaks(before: object, after: object) -> list[str]:
    return snapshot.breaks(set(snapshot.json_facts("x", before)), set(snapshot.json_facts("x", after)))


class Breaks(unittest.TestCase):
    def test_a_missing_fact_of_any_kind_is_a_break(self) -> None:
        _, released = snapshot.read()
        for kind in "api", "argument", "command", "config", "flag", "json", "label", "metric", "route", "value":
            fact = min(fact for fact in released if fact.startswith(f"{kind} "))
            self.assertEqual(snapshot.breaks(released, released - {fact}), [f"gone: {fact}"])
            self.assertEqual(snapshot.breaks(released - {fact}, released), [])

    def test_only_a_new_command_may_require_more(self) -> None:
        relaxed, strict = {"command x"}, {"command x", "required x: --y"}
        self.assertEqual(snapshot.breaks(relaxed, strict), ["new: required x: --y"])
        self.assertEqual(snapshot.breaks(strict, relaxed), [])
        self.assertEqual(snapshot.breaks(set(), strict), [])

    def test_a_json_key_keeps_its_place_and_type(self) -> None:
        for after in [{"a": "1"}], [{"a": None}], [{"b": 1}], [], {"a": 1}:
            self.assertIn("gone: json x: [].a number", json_breaks([{"a": 1}], after))
        self.assertEqual(json_breaks({"a": None}, {}), ["gone: json x: .a exists"])
        self.assertEqual(json_breaks({"a": None}, {"a": 1, "b": 2}), [])


def item(name: str | None, inner: dict[str, Any]) -> dict[str, Any]:
    return {"name": name, "visibility": "public", "attrs": [], "inner": inner}


def method(name: str, returned: int) -> dict[str, Any]:
    return item(name, {"function": {"sig": {"output": {"resolved_path": {"id": returned}}}}})


class PromisedItems(unittest.TestCase):
    def test_only_shown_items_and_the_types_in_their_signatures_stay_visible(self) -> None:
        items = [
            item("highwater_sim", {"module": {"items": [1, 2, 3]}}),
            item(None, {"use": {"name": "Simulation", "id": 4}}),
            item(None, {"use": {"name": "Totals", "id": 9}}),
            method("run", 9),
            item("Simulation", {"struct": {"impls": [5]}}),
            item(None, {"impl": {"items": [6, 7]}}),
            method("run", 8),
            method("configure", 9),
            item("Report", {"struct": {"impls": []}}),
            item("Totals", {"struct": {"impls": []}}),
        ]
        crate = {"root": 0, "index": {str(number): entry | {"id": number} for number, entry in enumerate(items)}}
        with tempfile.TemporaryDirectory() as temporary:
            tree = pathlib.Path(temporary)
            (tree / "README.md").write_text("Totals, to configure.\n```rust\nuse highwater_sim::{Simulation};\nsimulation.run();\n```\n")
            promised.hide_others(crate, promised.shown_names(tree, "highwater-sim"))
        self.assertEqual([number for number, entry in enumerate(items) if promised.HIDDEN in entry["attrs"]], [3, 7, 9])
