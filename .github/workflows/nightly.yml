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
        # The parts in ci/support/long_lane.py.
        part:
          - sim
          - models --shard 1/4
          - models --shard 2/4
          - models --shard 3/4
          - models --shard 4/4
          - mutants --shard 1/4
          - mutants --shard 2/4
          - mutants --shard 3/4
          - mutants --shard 4/4
          - devtools
          - interleavings
          - shrink
          - examples
          - compat
          - rustdoc
          - errors
          - clients
          - console
          - suites
          - applications
          - release
          - deploy
          - growth
          - elastic
          - faults
          - jepsen --shard 1/4
          - jepsen --shard 2/4
          - jepsen --shard 3/4
          - jepsen --shard 4/4
          - security
          - tiering
          - mirror
          - queues
          - services
    steps:
      - uses: actions/checkout@v4
        with:
          # `compat` builds the last release.
          fetch-depth: 0
      - uses: ./.github/actions/setup
      # For every part, because it takes seconds, and a list of the parts that need it would go out of date.
      - uses: mamba-org/setup-micromamba@v2
      - name: Run the part
        # Below the job's limit, so that a part that hangs still uploads its logs.
        timeout-minutes: 330
        # Naming the shell turns on pipefail.
        shell: bash
        run: |
          mkdir -p target
          as_root=()
          # Their disk faults need loop devices, which only root can mount. `deploy` starts containers, and `clients` has tests for root.
          if [[ $PART == faults || $PART == jepsen* || $PART == deploy || $PART == clients ]]; then
            as_root=(sudo --preserve-env env "PATH=$PATH" "HOME=$HOME")
          fi
          "${as_root[@]}" ci/test --long ${{ matrix.part }} 2>&1 | tee target/long-lane.log
        env:
          PART: ${{ matrix.part }}
      - name: Summarise
        if: always()
        run: sed -n '/^--- all lanes/,$s/^/    /p' target/long-lane.log >> "$GITHUB_STEP_SUMMARY"
      # A passing run of `suites` has the logs of the tests that needed a retry.
      - name: Collect failures
        id: collect
        if: failure() || matrix.part == 'suites'
        # One archive, because root owns some files, and an artifact cannot have every file name. Exit code 1 means that a file changed.
        run: >-
          sudo tar --create --gzip --sparse --ignore-failed-read --file failures.tar.gz
          target/long-lane.log target/highwater-sim target/jepsen target/services target/fuzz/{crash,timeout,oom}-* /tmp/highwater-suites
          /tmp/highwater-deploy-* /tmp/highwater-applications-*
          || test $? = 1
      - if: always() && steps.collect.outcome == 'success'
        uses: actions/upload-artifact@v4
        with:
          name: failures-${{ strategy.job-index }}-attempt-${{ github.run_attempt }}
          path: failures.tar.gz
          retention-days: 30
