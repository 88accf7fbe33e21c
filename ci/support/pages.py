"""Prepares the page cache for a benchmark."""
import pathlib


def recycle_pages(directory: pathlib.Path, size: int) -> None:
    """Writes and removes a file, so that the next `size` bytes of page cache come from recently used pages.

    On a virtual machine the first touch of a page can cost more than all of a broker's work. A long-running broker does not pay that.
    """
    path, block = directory / "pages", bytes(1 << 20)
    with open(path, "wb") as file:
        for _ in range(size * 5 // 4 >> 20):
            file.write(block)
    path.unlink()
