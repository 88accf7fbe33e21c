"""What the tiering tests need from an object store's server."""
import abc
import dataclasses
from typing import Self

from support.server import Server

BUCKET = "history"


@dataclasses.dataclass(frozen=True)
class Object:
    key: str
    size: int
    is_multipart: bool


class ObjectStore(Server, abc.ABC):
    """A server with one bucket, which runs inside a `with` block."""

    # The error code for a request with a wrong key.
    wrong_key_code: str

    def __enter__(self) -> Self:
        try:
            self.start()
            self.create_bucket()
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()

    def settings(self) -> dict[str, str]:
        """Returns the settings with which a node uses the bucket."""
        return {f"remote.log.storage.{key}": value for key, value in self.location().items()}

    def objects(self) -> list[Object]:
        """Returns all objects but the clusters' markers."""
        return [entry for entry in self.list_all() if "/markers/" not in entry.key]

    def interrupt(self) -> None:
        """Begins an outage that loses no object."""
        self.kill()

    @abc.abstractmethod
    def location(self) -> dict[str, str]: ...

    @abc.abstractmethod
    def start(self) -> None: ...

    @abc.abstractmethod
    def create_bucket(self) -> None: ...

    @abc.abstractmethod
    def list_all(self) -> list[Object]: ...

    @abc.abstractmethod
    def delete(self, key: str) -> None: ...

    @abc.abstractmethod
    def sent_bytes(self) -> float: ...
