"""The benchmarks. docs/internals/benchmarks.md has their methods and results."""
