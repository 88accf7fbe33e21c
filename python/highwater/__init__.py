"""Tests Kafka applications under faults: `run_test` runs `highwater test`, and `start` runs `highwater sandbox`."""
from ._binary import HighwaterError, find_binary
from ._run import NotPassedError, Result, Violation, WarningReport, run_test
from ._sandbox import Sandbox, SandboxError, start

__all__ = [
    "HighwaterError",
    "NotPassedError",
    "Result",
    "Sandbox",
    "SandboxError",
    "Violation",
    "WarningReport",
    "find_binary",
    "run_test",
    "start",
]
