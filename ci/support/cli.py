"""Runs the `highwater` command against a cluster on loopback."""
import dataclasses
import json
import os
import pathlib
import shlex
import subprocess
from typing import Any

from support.run import Failed


@dataclasses.dataclass
class Cli:
    binary: pathlib.Path
    directory: pathlib.Path
    bootstrap: str = ""

    def run(self, command: str, stdin: bytes = b"", exit_code: int = 0) -> str:
        """Returns the command's stdout. The user's own HIGHWATER_* variables do not apply."""
        env = {name: value for name, value in os.environ.items() if not name.startswith("HIGHWATER_")}
        env |= {"HIGHWATER_BOOTSTRAP": self.bootstrap, "NO_COLOR": "1"}
        done = subprocess.run([self.binary, *shlex.split(command)], input=stdin, env=env, cwd=self.directory, capture_output=True,
                              timeout=120)
        if done.returncode != exit_code:
            raise Failed(f"`highwater {command}` exited with {done.returncode}, not {exit_code}: {(done.stderr or done.stdout).decode()}")
        return done.stdout.decode()

    def json(self, command: str, stdin: bytes = b"", exit_code: int = 0) -> list[Any]:
        """Returns the documents that the command prints with `--output json`."""
        text, documents = self.run(f"{command} --output json", stdin, exit_code), []
        while text := text.lstrip():
            document, end = json.JSONDecoder().raw_decode(text)
            documents.append(document)
            text = text[end:]
        return documents
