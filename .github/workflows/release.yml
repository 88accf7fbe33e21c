name: Release

# A tag needs a current ledger, and also publishes the image and drafts the release. A manual run on a branch only builds.
on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    # Naming the shell turns on pipefail.
    shell: bash

jobs:
  ledger:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
      - if: github.ref_type == 'tag'
        run: ci/test --release --status

  build:
    needs: ledger
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 17
      - name: Install the tools
        if: runner.os == 'Linux'
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq buildah umoci netcat-openbsd
          command -v busybox || sudo apt-get install -y -qq busybox
          # buildah needs a user namespace, which Ubuntu restricts by default.
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install the Dockerfile's version of Rust
        run: rustup default "$(sed -n 's/^FROM rust:\([0-9.]*\)-.*/\1/p' deploy/Dockerfile)"
      - name: Compile and package
        run: |
          # For a tag, the job `ledger` has made the check once for all platforms.
          ci/release --allow-stale
          mvn -B -f java "-Dhighwater.directory=$PWD/target/dist" install
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: test "v$(target/dist/highwater --version | cut -d ' ' -f 2)" = "$GITHUB_REF_NAME"
      - name: Run the image, and the wheel on glibc 2.28
        if: runner.os == 'Linux'
        run: |
          sudo ci/lane deploy image --binary target/dist/highwater --image target/dist/*.oci.tar
          docker run --rm --volume "$PWD/target/dist:/dist:ro" python:3.11-slim-buster \
            sh -c 'pip install --no-index /dist/*.whl && highwater sandbox -- highwater topics list -b "{bootstrap}"'
      - name: Run the examples with the wheel and the jar
        run: |
          python3 -m venv "$RUNNER_TEMP/wheel"
          "$RUNNER_TEMP/wheel/bin/pip" install --no-index target/dist/*.whl
          "$RUNNER_TEMP/wheel/bin/pip" install -r examples/python/requirements.txt
          "$RUNNER_TEMP/wheel/bin/pytest" examples/python
          mvn -B -f examples/java test
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ runner.os }}-${{ runner.arch }}
          path: target/dist/highwater-*
          if-no-files-found: error

  publish:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          path: packages
          merge-multiple: true
      - name: Package the chart
        run: |
          (cd packages && sha256sum --check ./*.sha256)
          helm package deploy/helm/highwater --destination packages
      - name: Combine the platforms, and push the image index
        run: |
          ci/tools/combine packages/highwater-*.tar.gz
          version=${GITHUB_REF_NAME#v}
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$GH_TOKEN"
          skopeo copy --all "oci-archive:packages/highwater-$version.oci.tar" "docker://ghcr.io/${GITHUB_REPOSITORY,,}:$version"
      - name: Draft the release
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." packages/*
