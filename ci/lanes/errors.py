"""Fails each file operation of a simulated node once, and checks that nothing is lost. The second tier fails every 13th."""
from support import cargo
from support.run import lane

TEST = "every_failed_file_operation_loses_nothing"

if __name__ == "__main__":
    lane("errors", lambda: {"tests": cargo.test("--", "--ignored", TEST, optimised=True)})
