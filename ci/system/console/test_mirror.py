"""A mirror's state and lag on its topic's page."""
from playwright.sync_api import expect

from support.console import serve, visit
from system.mirror.rig import Rig


def test_a_topic_shows_the_lag_of_its_mirror_and_then_its_way_back(binary, browser, tmp_path):
    with Rig(binary, tmp_path) as rig:
        old, new = (rig.cli(rig.highwater(name, 1).address) for name in ("old", "new"))
        old.run("produce orders", b"a\n")
        new.run("topics create abandoned -c mirror.source=gone/topic")
        rig.copier(new, f"run --source {old.bootstrap} --interval 200ms")
        rig.catch_up(new, f"--source {old.bootstrap}")
        with serve(binary, new.bootstrap) as console, visit(browser, console) as page:
            page.goto("/topic?name=abandoned&tab=partitions")
            expect(page.locator("main")).to_contain_text("Its lag is unknown")
            expect(page.locator("main")).to_contain_text("of cluster gone")
            page.goto("/topics")
            expect(page.locator("tbody tr", has_text="orders")).to_contain_text("mirror")
            page.goto("/topic?name=orders")
            expect(page.locator(".stats")).to_contain_text("Lag in records0")
            produce = page.get_by_role("button", name="Produce", exact=True)
            expect(produce).to_be_hidden()
            new.run("cluster health")
            new.run(f"mirror promote --source {old.bootstrap} --quiet-period 100ms")
            expect(page.locator("main")).to_contain_text("The way back is open")
            expect(produce).to_be_visible()
