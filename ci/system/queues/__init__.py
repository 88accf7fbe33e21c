"""Tests of share groups, and the raw share consumer that they share with the benchmarks."""
