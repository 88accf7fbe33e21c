"""The first tier, `cargo test`: unit, golden, property and scripted tests, and a few seeds and models, without optimisation."""
from support import cargo
from support.run import lane


def tests() -> dict[str, int]:
    return {"tests": cargo.test()}


if __name__ == "__main__":
    lane("tests", tests)
