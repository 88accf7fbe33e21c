"""The parts of the lane `tiering`."""
