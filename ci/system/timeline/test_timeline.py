"""Opens timelines in headless Chromium. `ci/lane examples` writes them, and names their directory in TIMELINES."""
import os
import pathlib
import re
import shutil

import pytest
from playwright.sync_api import expect, sync_playwright


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=shutil.which("chromium") or shutil.which("chromium-headless-shell"))


@pytest.fixture
def timeline(browser):
    """Opens the timeline of a test. The page must raise no error and request nothing else."""
    page, problems = browser.new_page(viewport={"width": 1200, "height": 800}), []
    page.on("pageerror", problems.append)
    page.on("request", lambda request: request.is_navigation_request() or problems.append(request.url))

    def open_page(test):
        [path] = pathlib.Path(os.environ["TIMELINES"]).glob(f"*{test}*.html")
        page.goto(path.as_uri())
        page.wait_for_selector("body[data-ready]")
        return page

    yield open_page
    assert not problems


def test_a_failure_shows_its_fault_its_violating_step_and_its_messages(timeline):
    page = timeline("duplicates_orders")
    expect(page.locator("#property")).to_have_text("Failed: exactly-once (duplicated records)")
    expect(page.locator("#steps button:not(.mark)").first).to_contain_text(re.compile(r"^[\d.]+ s: .*(billing|node \d)"))
    expect(page.locator("#legend")).to_contain_text("leads orders-0")
    expect(page.locator("#events tr.mark").first).to_contain_text("duplicated record")
    expect(page.locator("#events")).to_contain_text("Produce request")
    assert int(page.get_attribute("body", "data-arrows")) > 0


def test_the_controls_change_the_view(timeline):
    page = timeline("duplicates_orders")
    events = page.locator("#events")
    expect(events).not_to_contain_text(re.compile(r"node \d → node \d"))
    page.check("#internal")
    expect(events).to_contain_text(re.compile(r"node \d → node \d"))
    arrows = page.get_attribute("body", "data-arrows")
    page.hover("#detail")
    for _ in range(5):
        page.mouse.wheel(0, 100)
    expect(page.locator("body")).not_to_have_attribute("data-arrows", arrows)
    page.click("#overview", position={"x": 1100, "y": 30})
    expect(page.locator("#events tr.mark")).to_have_count(0)
    page.locator("#steps button.mark").last.click()
    expect(page.locator("#events tr.mark").first).to_be_visible()


def test_text_from_the_run_stays_text(timeline):
    page = timeline("markup")
    for part in ("#what", "#steps", "#events"):
        expect(page.locator(part)).to_contain_text("</script><!--<img src=x")
    expect(page.locator("#events")).to_contain_text("\\n1 0 0 0 0 forged line")
    page.fill("#search", "<img")
    expect(page.locator("#story")).to_contain_text("</script><!--<img src=x")
    assert page.locator("img").count() == 0
    assert page.title() == "markup, seed 1"


def test_a_million_events_open(timeline):
    page = timeline("million")
    events = int(re.search(r"([\d,]+) events", page.text_content("#run"))[1].replace(",", ""))
    assert events >= 1_000_000
    print(f"timeline_events={events} timeline_open_ms={page.get_attribute('body', 'data-ready')} ")


def test_the_page_opens_with_the_record_s_story_and_finds_other_records(timeline):
    page = timeline("duplicates_orders")
    story = page.locator("#story")
    expect(page.locator("#search")).to_have_value(re.compile(r'^"order-\d+"$'))
    for step in ("produced to orders", "delivered to billing", "written by billing to invoices", "fault: ", "delivered again to billing"):
        expect(story).to_contain_text(step)
    page.fill("#search", '"order-0"')
    expect(story.locator("tr").first).to_contain_text('"order-0" produced')
    story.locator("tr").first.click()
    expect(page.locator("#events")).to_contain_text('"order-0" produced')
    page.fill("#search", "MEMBER_ID_REQUIRED")
    expect(story).to_contain_text("JoinGroup response")
