"""Generated tables in the docs. A page's text ends at its first table, and the rest is generated."""
import pathlib
from collections.abc import Iterable, Sequence


def rows(page: pathlib.Path) -> dict[str, list[str]]:
    """Returns the cells of each row, by the name in backticks in its first cell."""
    lines = (line for line in page.read_text().splitlines() if line.startswith("| `"))
    cells = ([cell.strip() for cell in line.strip("|").split("|")] for line in lines)
    return {row[0].strip("`"): row[1:] for row in cells}


def write(page: pathlib.Path, columns: Sequence[str], table: Iterable[tuple[str, list[str]]]) -> None:
    text = page.read_text().partition("\n| ")[0]
    lines = [columns, ["---"] * len(columns), *([f"`{name}`", *cells] for name, cells in table)]
    page.write_text(text + "".join(f"\n| {' | '.join(cells)} |" for cells in lines) + "\n")
