"""Control runs: a check that fails with a mutant proves something only if it passes without the mutant."""
import pathlib
import shlex

from support import cargo
from support.long_lane import Progress
from support.run import Failed, say, tee


def passes_of(binary: str | pathlib.Path) -> Progress:
    """Returns the argument lists with which this build of `binary` has passed without a mutant."""
    path = pathlib.Path(binary)
    status = path.stat()
    return Progress(cargo.TARGET / "controls" / f"{path.name}.json", f"{status.st_size} {status.st_mtime_ns}")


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
