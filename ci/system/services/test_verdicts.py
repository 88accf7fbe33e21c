"""`highwater test` passes only what it has checked, and fails only what is wrong. `ci/lane services --verdicts` runs these."""
import os
import pathlib
import shlex
import subprocess
import sys

import pytest

ROUTER = pathlib.Path(__file__).with_name("python") / "router.py"
SHORT = ["--reads", "orders", "--faults", "lose-response", "--duration", "1s", "--seed", "1"]
PASSED, VIOLATION, UNKNOWN = 0, 1, 2
SAME_KEYS = """'keys() { grep -o "record-[0-9]*" "$1" | sort -u; }; [ "$(keys {input})" = "$(keys {output})" ]'"""


@pytest.mark.parametrize(("variant", "options", "code", "expected"), [
    ("retry", "--writes invoices --topic retry", PASSED, "retry (other)"),
    ("late-retry", "--writes invoices --writes retry", UNKNOWN, "use --topic retry"),
    ("late-retry", "--writes invoices --topic retry --timeout 20s", UNKNOWN, "waits in retry"),
    ("correct", "--writes invoices --topic refunds", PASSED, "(empty-topic): no record went through refunds"),
    ("correct", "--writes invoices --reads refunds", PASSED, "refunds (input)"),
    ("correct", "--writes invoices --also-writes audit", UNKNOWN, "wrote nothing to audit"),
    ("correct", "--writes invoices --check false", UNKNOWN, "never passed"),
    ("all-dead", "--writes invoices --writes dead", UNKNOWN, "wrote nothing to invoices"),
    ("some-dead", "--writes invoices --topic dead", UNKNOWN, "add --writes dead"),
    ("some-dead", "--writes invoices --writes dead", PASSED, "dead (alternative)"),
    ("filter", "--writes invoices", VIOLATION, "Usual fix: If the program filters"),
    ("partial-audit", "--writes invoices --writes audit", UNKNOWN, "--also-writes audit"),
    ("partial-audit", "--writes invoices --also-writes audit", VIOLATION, "without sending it to audit"),
    ("parts", "--writes invoices", UNKNOWN, "could hide the loss of another"),
    ("uncommitted", "--writes invoices --faults aborted-input", PASSED, "Warning (aborted-input)"),
    ("uncommitted", f"--topic invoices --check {SAME_KEYS} --faults aborted-input", VIOLATION, "from an aborted transaction"),
    ("uncommitted", f"--topic invoices --check {SAME_KEYS} --faults all --skip-faults kill,pause,sigterm,delay,errors,broker",
     PASSED, "aborted-input; see --faults"),
    ("tls", "--writes invoices", UNKNOWN, "tried to connect with TLS"),
    ("sasl", "--writes invoices", UNKNOWN, "tried to connect with SASL"),
])
def test_verdict(tmp_path, variant, options, code, expected):
    check(tmp_path, ROUTER, variant, options, code, expected)


@pytest.mark.parametrize(("service", "variant", "options", "code", "expected"), [
    ("reshaper", "grown", "", PASSED, "Passed"),
    ("reshaper", "recreated", "", UNKNOWN, "may have been deleted"),
    ("reshaper", "batches", "", PASSED, "Passed"),
    ("reshaper", "undecodable", "--match json:id", UNKNOWN, "cannot decode the record at invoices"),
    ("reshaper", "commit-first", "", PASSED, "Warning (early-commit)"),
    ("retrier", "correct", "--faults errors", PASSED, "Warning (dead-letters)"),
    ("retrier", "gives-up", "--faults errors", VIOLATION, "instance 1: giving up on record-"),
])
def test_verdict_on_a_copy(tmp_path, service, variant, options, code, expected):
    check(tmp_path, ROUTER.with_stem(service), variant, f"--writes invoices {options}", code, expected)


def check(tmp_path, script, variant, options, code, expected):
    program = [sys.executable, "-B", script, variant, "{bootstrap}", "1", "{dir}"]
    command = [os.environ["HIGHWATER_BINARY"], "test", "--out", tmp_path, *SHORT, *shlex.split(options), "--", *program]
    done = subprocess.run(command, capture_output=True, text=True, timeout=600, check=False)
    assert (done.returncode, expected in done.stdout) == (code, True), done.stdout + done.stderr
