"""Runs a command against a container of Testcontainers for Python."""
import os
import subprocess
import sys

from testcontainers.kafka import KafkaContainer  # type: ignore[import-not-found]

with KafkaContainer("highwater:8.0.0").with_kraft() as kafka:
    bootstrap = kafka.get_bootstrap_server()
    subprocess.run(sys.argv[1:], env=os.environ | {"HIGHWATER_BOOTSTRAP": bootstrap}, check=True)
