"""Runs the types that a log's threads share under shuttle, which tries many orders of their locks and atomics."""
from support import cargo
from support.run import ROOT, lane

MANIFEST = ROOT / "ci" / "system" / "interleavings" / "Cargo.toml"


def interleavings() -> dict[str, int]:
    cargo.clippy(MANIFEST, "--tests")
    return {"tests": cargo.test(f"--manifest-path={MANIFEST}")}


if __name__ == "__main__":
    lane("interleavings", interleavings)
