"""The parts of `ci/lane compat`. docs/upgrading.md states the promise that they check."""
