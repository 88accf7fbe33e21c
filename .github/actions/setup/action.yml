name: Set up
description: Installs the toolchains that the lanes need. The lanes install their other dependencies themselves.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        rustup toolchain install 1.95.0 --profile minimal --component clippy,rustfmt
        rustup default 1.95.0
        # The lanes would install these themselves, but only as root.
        sudo apt-get update -qq
        sudo apt-get install -y -qq nftables kcat strace valgrind libssl-dev libzstd-dev rapidjson-dev zlib1g-dev
        # Some lanes create user namespaces, which Ubuntu restricts by default.
        sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
    - uses: actions/setup-python@v5
      with:
        python-version: "3.11"
    - uses: actions/setup-go@v5
      with:
        go-version: "1.26"
        cache: false
    - uses: actions/setup-node@v4
      with:
        node-version: "20"
    - uses: actions/setup-java@v4
      with:
        distribution: temurin
        java-version: "17"
