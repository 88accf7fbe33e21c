"""The parts of the lane `security`."""
