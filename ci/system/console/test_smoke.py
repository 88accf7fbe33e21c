"""One pass through the web console in Chromium. `ci/lane console` has the other tests."""
from playwright.sync_api import expect

from support.cli import Cli
from support.console import chromium, serve, visit

MARKUP = "<img src=x onerror=alert(1)>"


def test_a_lagging_group_leads_to_its_next_record(binary, node, tmp_path):
    cli = Cli(binary, tmp_path, node.address)
    cli.run("produce orders", f'first\n{{"id":73314510714175488,"note":"{MARKUP}"}}\n'.encode())
    cli.run(f"groups reset '{MARKUP}' --topic orders --to 1")
    with chromium() as browser, serve(binary, node.address) as console, visit(browser, console) as page:
        page.goto("/")
        expect(page.locator("#health")).to_have_text("The cluster is healthy")
        page.get_by_role("link", name="Groups").click()
        page.get_by_role("link", name=MARKUP).click()
        page.get_by_role("table", name="Offsets").get_by_role("link", name="1", exact=True).click()
        page.locator(".record summary").click()
        expect(page.locator(".record .content")).to_contain_text(f'"id": 73314510714175488,\n  "note": "{MARKUP}"')
        expect(page.locator("main img")).to_have_count(0)
