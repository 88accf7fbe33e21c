"""A row of the table, and the summary of its response."""

import dataclasses
from typing import Any

from kafka.errors import for_code  # type: ignore[import-untyped]

from support.protocol import Message, api
from support.secured_node import OPERATIONS, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES


@dataclasses.dataclass
class Row:
    """A request, and the rights of the user that sends it. Rights have the form of `secured_node.acl`, separated by commas.

    In `body`, a `topic_id` is the name of a topic. A `producer_id`, a `producer_epoch` or `records` may be a transactional id.
    """

    # The API, and then what is special about the request.
    label: str
    body: Message
    # Exactly the rights that the request needs. It is also sent without each of them, and in every version without any.
    needs: str | None = None
    # Rights that are too few for any part of the request to take effect.
    refused: str | None = None
    # Any other rights. A row without `needs`, `refused` or `given` is sent by a super user.
    given: str | None = None
    version: int | None = None
    oldest: int = 0
    # The request starts work in the background, and is repeated until that is complete.
    is_repeated: bool = False

    @property
    def api(self) -> str:
        return self.label.split()[0]

    @property
    def versions(self) -> list[int]:
        return [v for v in api(self.api).versions if self.oldest <= v and (self.version is None or v <= self.version)]

    @property
    def rights(self) -> tuple[str, ...] | None:
        text = next((text for text in (self.needs, self.refused, self.given) if text is not None), None)
        return None if text is None else tuple(filter(None, text.split(", ")))


NAMES = ["name", "topic", "topic_name", "resource_name", "group_id", "transactional_id", "key", "user", "feature", "principal", "host"]
ENUMS = {"pattern_type": PATTERN_TYPES, "permission_type": PERMISSIONS, "operation": OPERATIONS}
VALUES = ["entity_type", "entity_name", "value", "mechanism", "iterations", "num_partitions"]
# Only the presence of these is compared.
PRESENT = ["configs", "records", "brokers", "active_producers", "current_voters"]
IGNORED = ["api_keys", "supported_features", "finalized_features", "node_endpoints", "nodes", "current_leader"]


def _error_name(code: int) -> str:
    if code == -1:
        return "UNKNOWN_SERVER_ERROR"
    error = for_code(code)
    return str(error.message) if error.errno == code else f"ERROR_{code}"


def summary(message: Message, topic_names: dict[bytes, str]) -> str:
    """Returns the names, errors and authorized operations in a response. Nested parts are sorted, and stand in brackets."""
    words = [message[key] for key in NAMES if message.get(key) and (key != "host" or "principal" in message)]
    parts: list[str] = []
    if any(message.get("topic_id", b"")):
        words.append(f"id({topic_names.get(message['topic_id'], 'new')})")
    if "pattern_type" in message:
        words.append(RESOURCE_TYPES[message["resource_type"]])
    for key, value in message.items():
        if key in PRESENT:
            words += [f"+{key}"] if value else []
        elif key == "committed_offset":
            words += ["+offset"] if value >= 0 else []
        elif key in ENUMS:
            words.append(ENUMS[key][value])
        elif key in VALUES:
            words.append(f"{key}={value}")
        elif key.endswith("error_code") and value:
            words.append(("configs:" if key == "topic_config_error_code" else "") + _error_name(value))
        elif key.endswith("authorized_operations") and value != -(1 << 31):
            words.append(f"may({' '.join(name for bit, name in enumerate(OPERATIONS) if value >> bit & 1)})")
        elif key not in IGNORED:
            items: list[Any] = value if isinstance(value, list) else [value]
            parts += [summary(item, topic_names) for item in items if isinstance(item, dict)]
    if parts and (words or parts != ["ok"]):
        words.append(f"[{', '.join(sorted(parts))}]")
    return " ".join(words) or "ok"
