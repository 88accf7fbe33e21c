"""System tests, by subject. ci/README.md names the lane that runs each."""
