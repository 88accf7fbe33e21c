"""Runs billing.py, unmodified, under `highwater test`."""
import pathlib
import sys

BILLING = [sys.executable, pathlib.Path(__file__).with_name("billing.py"), "{bootstrap}", "{instance}"]
# `faults` and `duration` keep these tests short. Leave them out to test your own service under all faults.
OPTIONS = {"reads": "orders", "writes": "invoices", "expect": "exactly-once", "faults": "kill", "duration": "1s"}


def test_without_a_transaction_a_crash_bills_an_order_twice(highwater_test):
    result = highwater_test(BILLING, **OPTIONS, must_pass=False)
    assert result.verdict == "violation", str(result)
    assert result.violation.kind == "duplicated records"
    assert "its offset was not committed" in result.violation.cause
    assert "delivered again" in str(result)


def test_with_a_transaction_each_order_is_billed_once(highwater_test):
    highwater_test([*BILLING, "--transactional"], **OPTIONS)
