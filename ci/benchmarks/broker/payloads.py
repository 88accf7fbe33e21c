"""JSON records that compress about as well as an application's events."""
import json
import pathlib
import random
import uuid

STATES = ("created", "paid", "packed", "shipped", "delivered", "returned")
CITIES = ("Amsterdam", "Berlin", "Lagos", "Lima", "Mumbai", "Osaka", "Sydney", "Toronto")


def write_json(path: pathlib.Path, count: int = 20_000) -> float:
    """Writes the same `count` records on every call, one per line. Returns their mean length."""
    draw, lines = random.Random(1), []
    for number in range(count):
        items = [{"sku": f"SKU-{draw.randrange(5000):05}", "quantity": draw.randint(1, 5), "price_cents": draw.randrange(100, 20_000),
                  "currency": "EUR", "gift_wrap": draw.random() < 0.1} for _ in range(draw.randint(1, 6))]
        lines.append(json.dumps({
            "order_id": str(uuid.UUID(int=draw.getrandbits(128))), "created_at_ms": 1_700_000_000_000 + 37 * number,
            "state": draw.choice(STATES), "customer": {"id": draw.randrange(10**6), "city": draw.choice(CITIES)}, "items": items}))
    path.write_text("\n".join(lines) + "\n")
    return sum(map(len, lines)) / count
