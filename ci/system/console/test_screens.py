"""Every page, wide and narrow, light and dark. The screenshots go to target/console."""
import shutil

import pytest
from playwright.sync_api import expect

from support import cargo
from support.console import announced, serve, visit
from support.node import HOST, steady_port
from system.console import shop

SCREENSHOTS = cargo.TARGET / "console"
SIZES = {"wide": {"width": 1280, "height": 800}, "narrow": {"width": 390, "height": 800}}
# The path, what shows that the page is complete, and what to click first.
PAGES = {
    "overview": ("/", ".chart svg"),
    "broker": ("/broker?name=1&q=log", "table"),
    "all-brokers": ("/broker?name=all&q=throttled", "table"),
    "change": ("/topic?name=orders&tab=configs&q=retention.ms", "dialog", "text=Change"),
    "manual": ("/manual?name=dead brokers", ".manual p"),
    "earlier": ("/topic?name=orders&from=97", "text=Show earlier"),
    "topics": ("/topics?internal=true", "table"),
    "records": ("/topic?name=orders&search=item-14", ".content", ".record summary"),
    "odd-records": ("/topic?name=oddities&from=start", ".content", ".record:nth-child(2) summary"),
    "record": ("/topic?name=oddities&partition=0&offset=0", ".content"),
    "partitions": ("/topic?name=orders&tab=partitions", "table"),
    "readers": ("/topic?name=orders&tab=groups", "table"),
    "configs": ("/topic?name=orders&tab=configs&q=retention", "table"),
    "groups": ("/groups", "table"),
    "group": ("/group?name=shipping", ".chart svg"),
    "streams": ("/group?name=totals", ".chart svg"),
    "queues": ("/queues", "table"),
    "queue": ("/group?name=jobs", ".chart svg"),
    "jobs": ("/queue?name=jobs&tab=jobs", "table"),
    "create-queue": ("/queues", "dialog", "text=Create queue"),
    "delete-queue": ("/queue?name=jobs", "dialog input", "text=Delete"),
    "acls": ("/acls", ".notice"),
    "create": ("/topics", "dialog", "text=Create topic"),
    "produce": ("/topic?name=orders", "dialog", "button:text-is('Produce')"),
    "delete": ("/topic?name=orders", "dialog table", "text=Delete"),
    "redrive": ("/group?name=jobs", "dialog table", "text=Redrive"),
    "missing": ("/nowhere", ".empty"),
}


@pytest.fixture(scope="module", autouse=True)
def prepared(cli):
    shutil.rmtree(SCREENSHOTS, ignore_errors=True)
    shop.queue_with_dead_letter(cli, "jobs")


def capture(page, name, path, ready, *clicks):
    page.goto(path)
    for selector in clicks:
        page.locator(selector).first.click()
    expect(page.locator(ready).first).to_be_visible()
    for size, viewport in SIZES.items():
        page.set_viewport_size(viewport)
        assert page.evaluate("document.documentElement.scrollWidth") <= viewport["width"], f"{name} is too wide for a {size} screen"
        for theme in "light", "dark":
            page.emulate_media(color_scheme=theme)
            page.screenshot(path=SCREENSHOTS / f"{name}-{size}-{theme}.png", full_page=not ready.startswith("dialog"))


@pytest.mark.parametrize("name", PAGES)
def test_a_page_fits_the_screen(page, name):
    capture(page, name, *PAGES[name])


def test_the_pages_of_a_sandbox_fit_the_screen(binary, browser):
    with announced(binary, "sandbox", "--console", f"{HOST}:0") as console, visit(browser, console) as page:
        capture(page, "empty", "/", ".empty")
        capture(page, "faults", "/faults", "text=killed", "[aria-label='Kill node 3']")
        assert console.post("create-topic", name="orders", partitions=3, replicas=2).status == 200
        capture(page, "unhealthy", "/", "#health:has-text('Dead brokers')")


def test_the_pages_without_a_cluster_fit_the_screen(binary, browser, tmp_path):
    (tmp_path / "sasl").write_text("security.protocol=SASL_PLAINTEXT\n")
    for name, ready, options in ("unreachable", ".notice", []), ("login", ".login", ["--command-config", tmp_path / "sasl"]):
        with serve(binary, f"{HOST}:{steady_port()}", *options) as console, visit(browser, console) as page:
            capture(page, name, "/", ready)
