"""Pathway copies a topic."""
import json

from support.cache import python
from system.applications.rig import PROGRAMS, Rig

PACKAGES = ["pathway==0.33.0", "opentelemetry-sdk==1.38.0"]


def run(rig: Rig) -> None:
    rig.create_topics("in", "out")
    rig.spawn("pathway", [python(PACKAGES), PROGRAMS / "pathway_copy.py", rig.address], {"OTEL_SDK_DISABLED": "true"})
    rig.exercise(rig.topic_input("in", '{"number": %d}'), [rig.topic_output("out", lambda value: json.loads(value)["number"])])
