"""Checks of the views that hold for the shop's data on Highwater and on Apache Kafka."""
import re

from playwright.sync_api import Locator, Page, expect

from system.console.shop import LARGE_ID, MARKUP


def row(page: Page, table: str, first_cell: str) -> Locator:
    """Returns the cells of the row that begins with this text."""
    first = page.locator("td:first-child", has_text=re.compile(rf"^{re.escape(first_cell)}( |$)"))
    return page.get_by_role("table", name=table).locator("tr", has=first).locator("td")


def stat(page: Page, label: str) -> Locator:
    return page.locator(".stats > div", has=page.get_by_text(label, exact=True)).locator("dd")


def overview(page: Page, brokers: int) -> None:
    page.goto("/")
    expect(page.locator("#health")).to_have_text("The cluster is healthy")
    expect(stat(page, "Brokers up")).to_have_text(f"{brokers} of {brokers}")
    expect(page.get_by_role("table", name="Quorum").get_by_text("leader")).to_have_count(1)
    expect(page.get_by_text("No reassignment is in progress")).to_be_visible()
    expect(page.get_by_role("img", name="Records per second")).to_be_visible()
    page.get_by_role("table", name="Brokers").get_by_role("link", name="1").click()
    expect(row(page, "Configs", "num.partitions").nth(1)).to_have_text("1")


def topics(page: Page, replicas: int) -> None:
    page.goto("/topics?sort=lag")
    expect(row(page, "Topics", "orders")).to_contain_text(["orders", "3", str(replicas), "300", "KiB", "4", "270"])
    expect(page.locator("tbody tr").first).to_contain_text("orders")
    page.get_by_role("link", name="orders", exact=True).click()
    page.get_by_role("link", name="Partitions").click()
    ids = re.compile(rf"^\d(,\d){{{replicas - 1}}} ?$")
    expect(row(page, "Partitions", "2")).to_have_text(["2", re.compile(r"^\d$"), ids, ids, "0", "100", re.compile("KiB")])
    page.get_by_role("navigation", name="Views").get_by_role("link", name="Groups").click()
    expect(page.locator("tbody td:first-child")).to_have_text(["billing", "shipping", "totals", "audit"])
    page.get_by_role("link", name="Configs").click()
    expect(row(page, "Configs", "retention.ms")).to_contain_text(["retention.ms", "86400000", "topic"])


def lagging_group(page: Page) -> None:
    page.goto("/groups")
    minutes = re.compile(r"1\d min \d+ s")
    billing = ["billing", "classic", "stopped", "orders", "270", minutes, "stopped"]
    expect(page.locator("tbody tr").first.locator("td")).to_have_text(billing)
    expect(row(page, "Groups", "audit")).to_contain_text(["audit", "0", "0 s", "caught up"])
    page.get_by_role("link", name="billing").click()
    expect(stat(page, "Lag")).to_contain_text("270")
    expect(stat(page, "Time behind")).to_contain_text(minutes)
    expect(page.get_by_role("img", name="Lag: from 270 to 270")).to_be_visible()
    page.get_by_role("table", name="Offsets").get_by_role("link", name="10").first.click()
    expect(page.locator(".record").first).to_contain_text("order-30")


def group_types(page: Page) -> None:
    for kind, group, lag, assigned in ("consumer", "shipping", "30", "orders-2"), ("streams", "totals", "3", "0_2"):
        page.goto("/groups")
        page.get_by_label("Type").select_option(kind)
        expect(page.locator("tbody td:first-child")).to_have_text([group])
        page.get_by_role("link", name=group).click()
        expect(stat(page, "State")).to_contain_text(f"{kind} group")
        expect(stat(page, "Lag")).to_have_text(f"{lag}records")
        expect(page.get_by_role("table", name="Members")).to_contain_text(re.compile(f"{group}-client.*{assigned}"))


def find_record(page: Page) -> None:
    page.goto("/topic?name=orders")
    keys = page.locator(".record .key")
    expect(keys).to_have_text([f"order-{n}" for n in range(299, 249, -1)])
    page.get_by_label("From").fill("start")
    page.get_by_label("From").press("Enter")
    page.get_by_role("button", name="Show more").click()
    expect(keys).to_have_text([f"order-{n}" for n in range(100)])
    page.get_by_label("From").fill(page.locator(".record summary .muted").nth(77).inner_text())
    page.get_by_label("From").press("Enter")
    expect(keys.first).to_have_text("order-77")
    page.get_by_label("Contains").fill('"item-142"')
    page.get_by_label("Contains").press("Enter")
    expect(keys).to_have_text(["order-142"])
    keys.click()
    page.get_by_role("link", name="Open this record").click()
    page.reload()
    assert page.url.endswith("/topic?name=orders&partition=1&offset=47")
    expect(page.locator(".record .content")).to_contain_text(f'"id": {LARGE_ID + 142},\n  "item": "item-142",\n  "price": 1.50')


def odd_records(page: Page) -> None:
    page.goto("/topic?name=oddities&from=start")
    expect(page.locator(".record .key")).to_have_text([MARKUP, "binary", "deleted", "long", r"reversed\u{202e}"])
    values = ["</pre><script>alert(2)</script>", "binary 00 ff 10 50 4e 47", "tombstone", "long text", "empty"]
    expect(page.locator(".record .value")).to_contain_text(values)
    for summary in page.locator(".record summary").all():
        summary.click()
    expect(page.get_by_role("table", name="Headers")).to_have_text([MARKUP * 2, "trace-id4bf92f35"])
    expect(page.locator(".dump")).to_contain_text("...PNG")
    expect(page.locator("main img, main script")).to_have_count(0)
    page.locator(".record", has_text="shortened").get_by_role("link").click()
    expect(page.locator(".record .content")).to_contain_text("long text the end")
    page.goto("/groups")
    page.get_by_role("link", name=MARKUP).click()
    expect(page.get_by_role("heading", level=1)).to_have_text(MARKUP)
    expect(stat(page, "Lag")).to_have_text("4records")
    expect(page.locator("main img")).to_have_count(0)
