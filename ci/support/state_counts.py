"""Compares a model's run with its row in models/bounds.md."""

# Most changes to the core change the counts a little. A model that has collapsed or exploded changes them by more.
FACTOR = 2


def agree(listed: list[str] | None, current: list[str] | None) -> bool:
    """Returns whether two rows have the same bounds and search, and state counts within `FACTOR` of each other."""
    if not listed or not current or listed[:-1] != current[:-1]:
        return False
    counts = [row[-1].replace(",", "") for row in (listed, current)]
    if not all(count.isdecimal() for count in counts):
        # A new bound has no count until it has run. That must not fail the runs of other bounds.
        return listed == current
    low, high = sorted(map(int, counts))
    return high <= FACTOR * low
