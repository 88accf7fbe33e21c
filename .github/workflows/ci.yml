name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  ci:
    runs-on: ubuntu-24.04
    # A run without the cache has taken up to 56 minutes on two cores.
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      # Keeps only third-party crates and their artifacts, by Cargo.lock and the compiler's version.
      - uses: Swatinem/rust-cache@v2
        with:
          # .ci/run and these files also decide how the crates are compiled.
          key: ${{ hashFiles('.ci/run', '.cargo/*.toml') }}
      - run: .ci/run
