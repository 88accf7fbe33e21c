#!/bin/sh
# Copies rskafka to vendor/rskafka, and makes it depend on madsim-tokio in place of tokio. Its Rust sources stay as published.
# Cargo's [patch] cannot do this, because madsim-tokio itself needs the real tokio.
set -eu
cd "$(dirname "$0")"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
cargo init --quiet --vcs none --name scratch "$scratch"
(cd "$scratch" && cargo add --quiet rskafka@=0.6.0 --no-default-features && cargo vendor --quiet --respect-source-config)
rm -rf vendor
mkdir vendor
cp -R "$scratch/vendor/rskafka" vendor/
sed '/^\[dependencies\.tokio\]$/{n;s/.*/version = "0.2.30"\
package = "madsim-tokio"/;}' "$scratch/vendor/rskafka/Cargo.toml" > vendor/rskafka/Cargo.toml
