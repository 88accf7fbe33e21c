"""Tests of the manual: its commands, links and reference tables."""
