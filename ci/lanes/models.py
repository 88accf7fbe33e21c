"""Explores the models exhaustively within their bounds: models [NAMES]."""
import sys

from support import cargo, controls
from support.run import Failed, say, tee


def main():
    try:
        binary = cargo.build("highwater-models")
    except Failed as failed:
        say(f"models: {failed}")
        print("models: failed to build")
        return 1
    passes = controls.passes_of(binary)
    code, _ = tee([binary, *sys.argv[1:]])
    if code == 0:
        # Saves the lane `mutants` a control run with the same arguments.
        passes.record(tuple(sys.argv[1:]))
    return code


if __name__ == "__main__":
    sys.exit(main())
