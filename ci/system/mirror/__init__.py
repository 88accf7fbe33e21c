"""Mirrors, moves and backups on real processes, beside Apache Kafka."""
