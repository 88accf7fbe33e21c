"""Runs the libFuzzer targets in ci/system/security/fuzzers, all at the same time."""

import os
import re
import subprocess

from support import cargo
from support.run import ROOT, Failed, sh

SECONDS = 600
BUILD = cargo.TARGET / "fuzz"
# What cargo-fuzz passes, without the sanitizers that need a nightly compiler. The code under test has no unsafe blocks.
COVERAGE = ["level=4", "inline-8bit-counters", "pc-table", "trace-compares"]
FLAGS = " ".join(["-Cpasses=sancov-module", *(f"-Cllvm-args=-sanitizer-coverage-{option}" for option in COVERAGE)])
SEEDS = {
    "jaas": [b'K { a.B required /* c */ x="\\101" y=z; };', b"a.B required x='y'; // c"],
    "mapping": [b"RULE:^CN=(.*?),OU=(.*)$/$1\\/$2/L,DEFAULT\nCN=a,OU=b"],
    "placeholder": [b'user_a="${file:/a/b.properties:key}" ${env:A}${name}'],
    "requests": [bytes([key, 3]) + bytes(24) for key in range(82)],
    "sasl": [
        b"\x00a\x00a\x00p",
        b"\x01n,a=a,n=a,r=x\xffc=bixhPWEs,r=x" + b"0" * 32 + b",p=AAAA",
        b"\x03n,,\x01auth=Bearer eyJhbGciOiJFZERTQSJ9.e30.AAAA\x01\x01",
    ],
}


def fuzz() -> dict[str, int]:
    """Returns how many inputs each target ran."""
    host = subprocess.check_output(["rustc", "--print", "host-tuple"], text=True).strip()
    manifest = ROOT / "ci/system/security/fuzzers/Cargo.toml"
    cargo.clippy(manifest, "--bins")
    # With --target, the flags do not apply to build scripts.
    options = ["--locked", "--manifest-path", str(manifest), "--target", host, "--target-dir", str(BUILD)]
    sh(["cargo", "build", *options], {"RUSTFLAGS": FLAGS})
    running = {}
    for name, seeds in SEEDS.items():
        corpus = BUILD / "corpus" / name
        corpus.mkdir(parents=True, exist_ok=True)
        for number, seed in enumerate(seeds):
            (corpus / f"seed-{number}").write_bytes(seed)
        command = [str(BUILD / host / "debug" / name), f"-max_total_time={SECONDS}", "-timeout=20", f"-artifact_prefix={BUILD}{os.sep}"]
        with (BUILD / f"{name}.log").open("w") as log:
            running[name] = subprocess.Popen([*command, str(corpus)], stdout=log, stderr=log)
    print(f"fuzzing for {SECONDS} s; the logs are in {BUILD}", flush=True)
    if failed := [name for name, process in running.items() if process.wait() != 0]:
        raise Failed(f"the fuzzer found a failure in {', '.join(failed)}: see the logs in {BUILD}")
    return {name: int(re.findall(r"Done (\d+) runs", (BUILD / f"{name}.log").read_text())[-1]) for name in SEEDS}
