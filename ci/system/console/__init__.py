"""Tests of the web console, which `ci/lane console` runs."""
