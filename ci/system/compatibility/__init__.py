"""The parts of `ci/lane compat`. docs/internals/compatibility.md states the promise that they check."""
