"""`ci/lane compat` tells a break from an addition."""
import unittest

from system.compatibility import snapshot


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
