"""Fails each file operation of a simulated node once, and checks that nothing is lost. `cargo test` fails every 13th."""
from support import cargo
from support.run import Failed, lane, sh

TEST = "every_failed_file_operation_loses_nothing"


def errors() -> dict[str, int]:
    runs = [sh([executable, "--ignored", TEST], quiet=True) for executable in cargo.tests()["sim/node"]]
    if not any("1 passed" in run.stdout for run in runs):
        raise Failed(f"the test {TEST} did not run")
    return {"tests": 1}


if __name__ == "__main__":
    lane("errors", errors)
