"""Celery sends and runs tasks over kombu's Kafka transport, with late acknowledgements."""
import subprocess

from support.cache import python
from system.applications.rig import PROGRAMS, Output, PipeInput, Rig

PACKAGES = ["celery==5.7.0", "kombu==5.7.0", "confluent-kafka==2.16.1"]


def run(rig: Rig) -> None:
    interpreter, done = python(PACKAGES), rig.directory / "done.txt"
    done.touch()
    variables = {"PYTHONPATH": str(PROGRAMS), "SERVERS": rig.address, "DONE": str(done)}
    options = ["--pool", "solo", "--without-mingle", "--without-gossip", "--loglevel", "info"]
    rig.spawn("worker", [interpreter, "-m", "celery", "--app", "celery_tasks", "worker", *options], variables)
    sender = rig.spawn("sender", [interpreter, "-m", "celery_tasks"], variables, stdin=subprocess.PIPE)
    rig.exercise(PipeInput(sender), [Output("the tasks", lambda: list(map(int, done.read_text().split())))], per_second=15)
