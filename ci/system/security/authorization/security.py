"""Requests for ACLs, quotas and SCRAM credentials. The user `existing` has one of each."""

from collections.abc import Iterator

from support.protocol import Message
from support.secured_node import acl, scram_credential

from .row import Row

EXACT, DEFAULT, SPECIFIED = 0, 1, 2


def acl_filter(user: str | None, **fields: object) -> Message:
    """Returns a filter that matches all ACLs of the user, unless `fields` narrow it."""
    anything = {"resource_type_filter": 1, "resource_name_filter": None, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}
    return {**anything, "host_filter": None, "principal_filter": user and f"User:{user}", **fields}


def acls() -> Iterator[Row]:
    valid = acl("created", "Read Topic:a")
    yield Row("DescribeAcls", acl_filter("existing"), needs="Describe Cluster")
    yield Row("CreateAcls", {"creations": [valid]}, needs="Alter Cluster")
    yield Row("DeleteAcls", {"filters": [acl_filter("existing")]}, needs="Alter Cluster")
    yield Row("CreateAcls again", {"creations": [valid, valid]})
    yield Row("CreateAcls none", {"creations": []})
    yield Row("CreateAcls mixed", {"creations": [valid, valid | {"resource_name": ""}]})
    # UNKNOWN (0), ANY (1) and MATCH (2) are left out: Kafka closes the connection or reports UNKNOWN_SERVER_ERROR, and Highwater
    # reports INVALID_REQUEST.
    invalid: dict[str, list[object]] = {
        "resource_type": [4, 6, 7, 99],
        "resource_name": [""],
        "resource_pattern_type": [99],
        "principal": ["", "name", "User:", "Group:name"],
        "host": ["", "a.test", "::1", "127.0.0.0/8", "127.0.0.1/8", "127.0.0.0/33", "a.test/8", "::1/128", "::ffff:127.0.0.0/104"],
        "operation": [9, 15, 99],
        "permission_type": [99],
    }
    for key, values in invalid.items():
        for value in values:
            yield Row(f"CreateAcls {key}={value!r}", {"creations": [acl("unusual", "Read Topic:a") | {key: value}]})
    rights = ["Read Topic:abc", "Write Topic:ab*", "Deny All Topic:*", "Read Group:abc from 127.0.0.1"]
    yield Row("CreateAcls for the filters", {"creations": [acl("filtered", right) for right in rights]})
    filters: list[Message] = [
        *({"resource_name_filter": name, "pattern_type_filter": pattern} for name in ("abc", "ab", "*") for pattern in (1, 2, 3, 4)),
        *({"pattern_type_filter": pattern} for pattern in (2, 4)),
        *({"operation": operation} for operation in (2, 3, 8)),
        *({"host_filter": host} for host in ("*", "127.0.0.1")),
        {"resource_name_filter": ""},
        {"resource_type_filter": 3},
        {"permission_type": 2},
        {"principal_filter": "name"},
    ]
    for fields in filters:
        yield Row(f"DescribeAcls {' '.join(f'{key}={value!r}' for key, value in fields.items())}", acl_filter("filtered") | fields)
    for key in "resource_type_filter", "pattern_type_filter", "operation", "permission_type":
        yield Row(f"DescribeAcls {key}=99", acl_filter("filtered") | {key: 99})
        yield Row(f"DeleteAcls {key}=99", {"filters": [acl_filter("filtered") | {key: 99}]})
    yield Row("DeleteAcls no match", {"filters": [acl_filter("unknown")]})
    yield Row("DeleteAcls overlapping", {"filters": [acl_filter("filtered", operation=3), acl_filter("filtered", resource_type_filter=3)]})
    yield Row("DeleteAcls matching", {"filters": [acl_filter("filtered", resource_name_filter="abc", pattern_type_filter=2)]})


def quota(*entity: tuple[str, str | None], key: str = "producer_byte_rate", value: float = 1e9, remove: bool = False) -> Message:
    """Returns an entry for AlterClientQuotas."""
    return {
        "entity": [{"entity_type": entity_type, "entity_name": name} for entity_type, name in entity],
        "ops": [{"key": key, "value": value, "remove": remove}],
    }


def quota_filter(*components: tuple[str, int, str | None], strict: bool = False) -> Message:
    return {"components": [dict(zip(["entity_type", "match_type", "match"], one, strict=True)) for one in components], "strict": strict}


def quotas() -> Iterator[Row]:
    user, client, ip = ("user", "u"), ("client-id", "c"), ("ip", "127.0.0.9")
    rate = "connection_creation_rate"
    yield Row("DescribeClientQuotas", quota_filter(), needs="DescribeConfigs Cluster")
    yield Row("AlterClientQuotas", {"entries": [quota(user)]}, needs="AlterConfigs Cluster")
    changes = {
        "user and client id": [quota(user, client)],
        "defaults": [quota(("user", None), client), quota(user, ("client-id", None))],
        "client id": [quota(client, key="consumer_byte_rate")],
        "fractions": [quota(user, key="request_percentage", value=1.5), quota(client, key="controller_mutation_rate", value=1.5)],
        "ip": [quota(ip, key=rate, value=100)],
        "remove absent": [quota(("user", "absent"), remove=True)],
        "remove unknown key": [quota(user, key="unknown", remove=True)],
        "no entity": [quota()],
        "unknown type": [quota(("group", "g"))],
        "empty name": [quota(("user", ""))],
        "ip and user": [quota(ip, user, key=rate, value=100)],
        "byte rate of an ip": [quota(ip)],
        "connection rate of a user": [quota(user, key=rate, value=100)],
        "fractional connection rate": [quota(ip, key=rate, value=1.5)],
        "huge connection rate": [quota(ip, key=rate, value=1e10)],
        "unknown key": [quota(user, key="unknown")],
        **{f"byte rate {value}": [quota(user, value=value)] for value in (0, -1, 1.5, 1e19)},
        "key twice": [quota(user) | {"ops": quota(user)["ops"] * 2}],
        "mixed": [quota(("user", "v")), quota(user, key="unknown")],
    }
    for label, entries in changes.items():
        yield Row(f"AlterClientQuotas {label}", {"entries": entries})
    yield Row("AlterClientQuotas validation", {"entries": [quota(("user", "validated"))], "validate_only": True})
    filters = {
        "user": quota_filter(("user", EXACT, "u")),
        "user, strict": quota_filter(("user", EXACT, "u"), strict=True),
        "default user": quota_filter(("user", DEFAULT, None)),
        "any user, strict": quota_filter(("user", SPECIFIED, None), strict=True),
        "any client id": quota_filter(("client-id", SPECIFIED, None)),
        "any ip": quota_filter(("ip", SPECIFIED, None)),
        "nothing, strict": quota_filter(strict=True),
        "unknown type": quota_filter(("group", EXACT, "g")),
        "empty type": quota_filter(("", EXACT, "g")),
        "type twice": quota_filter(("user", EXACT, "u"), ("user", EXACT, "v")),
        "ip and user": quota_filter(("user", EXACT, "u"), ("ip", SPECIFIED, None)),
        "exact without a name": quota_filter(("user", EXACT, None)),
        "default with a name": quota_filter(("user", DEFAULT, "u")),
        "any with a name": quota_filter(("user", SPECIFIED, "u")),
        "unknown match type": quota_filter(("user", 9, None)),
    }
    for label, body in filters.items():
        yield Row(f"DescribeClientQuotas {label}", body)


def credentials() -> Iterator[Row]:
    valid, deletion = scram_credential("u"), {"name": "u", "mechanism": 1}
    yield Row("DescribeUserScramCredentials", {"users": []}, needs="Describe Cluster")
    yield Row("DescribeUserScramCredentials by name", {"users": [{"name": "existing"}, {"name": "unknown"}]}, needs="Describe Cluster")
    # Only as a super user: Kafka 4.4 throws a NullPointerException while it refuses this request, and sends no response.
    yield Row("DescribeUserScramCredentials null", {"users": None})
    yield Row("AlterUserScramCredentials", {"upsertions": [valid], "deletions": [deletion | {"name": "existing"}]}, needs="Alter Cluster")
    invalid: dict[str, list[object]] = {
        "name": [""],
        "mechanism": [0, 3],
        "iterations": [-1, 4095, 16384, 16385],
        "salt": [b""],
        "salted_password": [b"short"],
    }
    for key, values in invalid.items():
        for value in values:
            yield Row(f"AlterUserScramCredentials {key}={value!r}", {"upsertions": [valid | {key: value}]})
    changes: dict[str, Message] = {
        "second mechanism": {"upsertions": [scram_credential("u", 512)]},
        "user twice": {"upsertions": [valid, valid]},
        "both mechanisms": {"upsertions": [scram_credential("both"), scram_credential("both", 512)]},
        "upsert and delete": {"upsertions": [valid], "deletions": [deletion]},
        "mixed": {"upsertions": [scram_credential("v"), valid | {"iterations": 1}]},
        "delete unknown user": {"deletions": [deletion | {"name": "unknown"}]},
        "delete empty name": {"deletions": [deletion | {"name": ""}]},
        "delete unknown mechanism": {"deletions": [deletion | {"mechanism": 0}]},
        "delete absent mechanism": {"deletions": [{"name": "v", "mechanism": 2}]},
    }
    for label, body in changes.items():
        yield Row(f"AlterUserScramCredentials {label}", body)
    for names in [], ["u", "unknown"], ["u", "u", "v"], [""]:
        yield Row(f"DescribeUserScramCredentials {names}", {"users": [{"name": name} for name in names]})


def delegation_tokens() -> Iterator[Row]:
    for verb in "Create", "Renew", "Expire", "Describe":
        yield Row(f"{verb}DelegationToken", {}, needs="")
