"""The second tier, `cargo test-optimised`: the slow tests of the simulator and the models. Arguments go to Cargo."""
import sys

from support import cargo
from support.run import lane

if __name__ == "__main__":
    lane("optimised", lambda: {"tests": cargo.test(*sys.argv[1:], optimised=True)})
