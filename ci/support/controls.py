"""Control runs: a check that fails with a mutant proves something only if it passes without the mutant."""
import json
import os
import pathlib
import shlex

from support import cargo
from support.run import Failed, say, tee


class Passes:
    """The argument lists with which one build of a program has passed, kept in a file."""

    def __init__(self, file: pathlib.Path, build: str) -> None:
        self.file, self.build = file, build
        try:
            saved = json.loads(file.read_text())
            self.passed: set[tuple[str, ...]] = {tuple(one) for one in saved["passed"]} if saved["build"] == build else set()
        except (FileNotFoundError, ValueError, KeyError, TypeError):
            # Without a usable record every control runs again, which is safe.
            self.passed = set()

    def record(self, arguments: tuple[str, ...]) -> None:
        self.passed.add(arguments)
        self.file.parent.mkdir(parents=True, exist_ok=True)
        temporary = self.file.with_suffix(f".{os.getpid()}.tmp")
        temporary.write_text(json.dumps({"build": self.build, "passed": sorted(self.passed)}))
        temporary.replace(self.file)


def passes_of(binary: str | pathlib.Path) -> Passes:
    """Returns the argument lists with which this build of `binary` has passed without a mutant."""
    path = pathlib.Path(binary)
    status = path.stat()
    return Passes(cargo.TARGET / "controls" / f"{path.name}.json", f"{status.st_size} {status.st_mtime_ns}")


def require_pass(binary: str | pathlib.Path, *arguments: str, env: dict[str, str] | None = None, seconds: int = 0) -> None:
    """Fails unless the command passes without a mutant, within `seconds` if that is not 0. A pass is remembered for each build."""
    passes = passes_of(binary)
    if arguments in passes.passed:
        return
    code, lines = tee(["timeout", "--foreground", seconds, binary, *arguments], env, shows=False)
    if code:
        say("\n".join(lines))
        raise Failed(f"the control run `{shlex.join([str(binary), *arguments])}` fails without a mutant too (exit code {code})")
    passes.record(arguments)
