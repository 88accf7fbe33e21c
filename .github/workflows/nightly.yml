name: Long lane

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        # The parts in ci/kit/long_lane.py.
        part: [sim, models, mutants, shrink, examples, compat, rustdoc, errors, clients, suites, release, growth, elastic, faults, jepsen, security, tiering, queues]
    steps:
      - uses: actions/checkout@v4
        with:
          # `compat` builds the last release.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      - if: matrix.part == 'clients' || matrix.part == 'tiering'
        uses: mamba-org/setup-micromamba@v2
      - if: matrix.part != 'faults' && matrix.part != 'jepsen'
        run: ci/test --long ${{ matrix.part }}
      # Their disk faults need loop devices, which only root can mount.
      - if: matrix.part == 'faults' || matrix.part == 'jepsen'
        run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" ci/test --long ${{ matrix.part }}
