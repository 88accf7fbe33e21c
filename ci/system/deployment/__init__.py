"""Tests of the files in deploy/, and the parts of `ci/lane deploy`."""
