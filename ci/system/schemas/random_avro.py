"""Random Avro schemas, and random values of any schema together with the JSON that docs/schemas.md promises."""
import base64
import decimal
import random
from typing import Any

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
NAMED = ("record", "error", "enum", "fixed")
NAMESPACES = ["shop", "shop-db.public.orders", "db.2024_sales"]
TEXTS = ["", "plain", "Zoë \U0001f680", '"quoted"\\', "two\nlines\0", "\u202e<b>"]
LOGICAL = [{"type": "int", "logicalType": "date"}, {"type": "long", "logicalType": "timestamp-micros"},
           {"type": "string", "logicalType": "uuid"}, {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 4},
           {"type": "string", "connect.name": "io.debezium.data.Json"}]


def kind_of(schema: Any) -> str:
    return str(schema["type"] if isinstance(schema, dict) else schema)


def random_schema(rng: random.Random, names: list[str], depth: int = 0) -> Any:
    """`names` has the named types so far, which later fields may refer to."""
    def named(kind: str) -> dict[str, Any]:
        names.append(f"{rng.choice(NAMESPACES)}.T{len(names)}")
        namespace, _, name = names[-1].rpartition(".")
        spelling = rng.choice([{"name": names[-1]}, {"name": name, "namespace": namespace}])
        return {"type": kind, "doc": rng.choice([None, "Text"]), **spelling}

    def inner() -> Any:
        return random_schema(rng, names, depth + 1)

    kinds = ["primitive", "primitive", "logical", "enum", "fixed", *(["record", "array", "map", "union", "reference"] if depth < 4 else [])]
    match "record" if depth == 0 and rng.random() < 0.8 else rng.choice(kinds):
        case "record":
            fields = rng.sample(["id", "größe", "order-id", "type", "name", "2nd", "a b"], rng.randint(0, 7))
            return named("record") | {"fields": [{"name": name, "type": inner()} for name in fields]}
        case "enum":
            return named("enum") | {"symbols": ["A", "b_2", "null"]}
        case "fixed":
            return named("fixed") | rng.choice([{"size": 3}, {"size": 8, "logicalType": "decimal", "precision": 18, "scale": 2}])
        case "array":
            return {"type": "array", "items": inner()}
        case "map":
            return {"type": "map", "values": inner()}
        case "union":
            branches, last = rng.sample(PRIMITIVES, rng.randint(1, 3)), inner()
            return [*branches, last] if isinstance(last, dict) and kind_of(last) not in branches else last
        case "reference" if names:
            # Null ends a recursion.
            return ["null", rng.choice(names)]
        case "logical" if depth:
            return rng.choice(LOGICAL)
    return rng.choice(PRIMITIVES[not depth:])


def random_value(rng: random.Random, schema: Any, types: dict[str, Any], depth: int = 0) -> tuple[Any, Any]:
    """Returns a value for fastavro, and its JSON. `schema` and `types` are as fastavro parses them."""
    def inner(of: Any) -> tuple[Any, Any]:
        return random_value(rng, of, types, depth + 1)

    def count() -> int:
        return rng.randint(0, 3) if depth < 5 else 0

    if isinstance(schema, list):
        branch: Any = "null" if depth > 6 and "null" in schema else rng.choice(schema)
        name = branch["name"] if kind_of(branch) in NAMED else kind_of(branch)
        value, text = inner(branch)
        is_ambiguous = sum(kind_of(one) != "null" for one in schema) > 1
        return (None, None) if name == "null" else ((name, value), {name: text} if is_ambiguous else text)
    match kind_of(schema):
        case "record" | "error":
            pairs = {field["name"]: inner(field["type"]) for field in schema["fields"]}
        case "map":
            pairs = {key: inner(schema["values"]) for key in rng.sample(TEXTS, count())}
        case "array":
            items = [inner(schema["items"]) for _ in range(count())]
            return [value for value, _ in items], [text for _, text in items]
        case name if name in types:
            return inner(types[name])
        case _:
            return random_scalar(rng, schema if isinstance(schema, dict) else {"type": schema})
    return {key: value for key, (value, _) in pairs.items()}, {key: text for key, (_, text) in pairs.items()}


def random_scalar(rng: random.Random, schema: dict[str, Any]) -> tuple[Any, Any]:
    kind, logical = schema["type"], schema.get("logicalType")
    if kind in ("bytes", "fixed") and logical == "decimal":
        limit = 10 ** schema["precision"]
        number = decimal.Decimal(f"{rng.randrange(1 - limit, limit)}e-{schema.get('scale', 0)}")
        return number, f"{number:f}"
    if kind in ("bytes", "fixed"):
        data = rng.randbytes(schema.get("size", rng.randint(0, 9)))
        return data, base64.b64encode(data).decode()
    # Python must be able to convert a value of a logical type.
    choices: dict[str, list[Any]] = {
        "null": [None], "boolean": [False, True], "enum": schema.get("symbols", []),
        "int": [0, 19_000] if logical else [0, -1, 2**31 - 1, -2**31], "long": [0, 80_000_000] if logical else [7, 2**63 - 1, -2**63],
        "float": [0.0, -1.5, 1024.25], "double": [0.1 + 0.2, 5e-324, -1e300, rng.random()],
        "string": ["123e4567-e89b-12d3-a456-426614174000"] if logical else TEXTS,
    }
    value = rng.choice(choices[kind])
    return value, value
