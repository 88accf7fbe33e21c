"""The long lane has every step that it should, and a release needs a subset of them."""
import ast
import re
import unittest

from support import fault_matrix, long_lane
from support.run import ROOT


class Steps(unittest.TestCase):
    def test_no_two_steps_share_a_row(self) -> None:
        names = [" ".join(step) for steps in long_lane.PARTS.values() for step in steps()]
        self.assertEqual(len(names), len(set(names)))

    def test_a_release_cuts_only_jepsen_and_services(self) -> None:
        self.assertEqual(list(long_lane.RELEASE), list(long_lane.PARTS))
        cut = [part for part, steps in long_lane.PARTS.items() if long_lane.RELEASE[part] is not steps]
        self.assertEqual(cut, ["jepsen", "services"])
        for part in cut:
            self.assertLess(set(long_lane.RELEASE[part]()), set(long_lane.PARTS[part]()))

    def test_a_release_runs_each_fault_and_each_mix_once(self) -> None:
        cells = fault_matrix.release_cells()
        self.assertCountEqual([fault for _, _, fault in cells if fault != "mix"], fault_matrix.FAULTS)
        self.assertCountEqual([workload for workload, _, fault in cells if fault == "mix"], fault_matrix.WORKLOADS)
        self.assertEqual({cell[:2] for cell in cells}, {cell[:2] for cell in fault_matrix.all_cells()})

    def test_every_model_bound_is_a_step(self) -> None:
        source = (ROOT / "models" / "src" / "explorations.rs").read_text().partition("const MODELS")[2].partition("\n];")[0]
        self.assertEqual([step[1] for step in long_lane.models()], re.findall(r'"([\w-]+)"', source))

    def test_every_part_of_the_security_lane_is_a_step(self) -> None:
        module = ast.parse((ROOT / "ci" / "lanes" / "security.py").read_text())
        parts, = (node.value for node in module.body if isinstance(node, ast.AnnAssign) and ast.unparse(node.target) == "PARTS")
        self.assertCountEqual([step[1] for step in long_lane.security()], [key.value for key in parts.keys])


class Nightly(unittest.TestCase):
    def test_the_workflow_runs_every_part(self) -> None:
        workflow = (ROOT / ".github" / "workflows" / "nightly.yml").read_text()
        jobs = re.findall(r"^ +- (\w+)(?: --shard (\d+/\d+))?$", workflow, re.M)
        # `arm` needs Debian, whose package sources also serve other architectures. The release workflow builds on an Arm runner.
        self.assertEqual({part for part, _ in jobs}, set(long_lane.PARTS) - {"arm"})
        for part in long_lane.PARTS:
            shards = [shard or "1/1" for name, shard in jobs if name == part]
            self.assertEqual(shards, [f"{number + 1}/{len(shards)}" for number in range(len(shards))], part)
