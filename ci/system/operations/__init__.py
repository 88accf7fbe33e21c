"""Tests of running a cluster: failover, membership, replica moves, recovery, metrics and the command line."""
