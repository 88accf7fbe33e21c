"""100 simulated brokers with 50,000 partitions lose a rack, and the controller's costs are measured: scale."""
from support import cargo
from support.run import lane, sh


def main() -> dict[str, object]:
    sh(["cargo", "run", "--locked", "--release", "--package", "highwater-core", "--example", "controller-cost"])
    cargo.test("--", "scale::", "--ignored", "--nocapture", optimised=True, env={"HIGHWATER_TIMEOUT_SECONDS": "1200"})
    return {"brokers": 100, "partitions": 50_000}


if __name__ == "__main__":
    lane("scale", main)
