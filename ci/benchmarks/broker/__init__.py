"""The parts of `ci/lane bench`: its clients, loads, rounds, report and charts."""
