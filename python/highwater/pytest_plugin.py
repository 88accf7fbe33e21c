"""The fixtures `highwater_sandbox` and `highwater_test`. pytest loads this module through the wheel's entry point."""
import itertools
import pathlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any

import pytest

from ._run import Result, StrPath, run_test
from ._sandbox import Sandbox, start


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "highwater_sandbox(*arguments): the command-line arguments for the fixture highwater_sandbox")


@pytest.fixture
def highwater_sandbox(request: pytest.FixtureRequest) -> Iterator[Sandbox]:
    """A new cluster for each test. Give it arguments with `@pytest.mark.highwater_sandbox("--topic", "orders:3")`."""
    marker = request.node.get_closest_marker("highwater_sandbox")
    if marker and marker.kwargs:
        raise TypeError('the marker highwater_sandbox takes command-line arguments, such as "--nodes", "1", and no keywords')
    with start(*map(str, marker.args if marker else ())) as sandbox:
        yield sandbox


@pytest.fixture
def highwater_test(tmp_path: pathlib.Path) -> Callable[..., Result]:
    """A function like `highwater.run_test` that writes its files into `tmp_path`, and fails the test unless the verdict is `passed`.

    With `must_pass=False` it returns the result, whatever the verdict.
    """
    numbers = itertools.count(1)

    def run(command: Sequence[StrPath] = (), *, must_pass: bool = True, **options: Any) -> Result:
        __tracebackhide__ = True
        options.setdefault("out", tmp_path / f"highwater-{next(numbers)}")
        result = run_test(command, **options)
        if must_pass:
            result.raise_unless_passed()
        return result

    return run
