"""The views, against three nodes."""
import functools
import re
import urllib.parse

import pytest
from playwright.sync_api import expect

from support.node import eventually
from system.console import shop, views
from system.console.views import row, stat


def test_the_overview(page):
    views.overview(page, brokers=3)


def test_topics(page):
    views.topics(page, replicas=3)


@pytest.mark.parametrize("check", [views.lagging_group, views.group_types, views.find_record, views.odd_records])
def test_the_shop(page, check):
    check(page)


def test_following_shows_new_records(page, cli, topic):
    cli.run(f"produce {topic}", b"old\n")
    page.goto(f"/topic?name={topic}")
    page.get_by_role("button", name="Follow").click()
    expect(page.get_by_text("Following, newest first.")).to_be_visible()
    cli.run(f"produce {topic}", b"new\nnewer\n")
    expect(page.locator(".record .value")).to_have_text(["newer", "new", "old"])
    cli.run(f"produce {topic}", b"flood\n" * 1000 + b"last\n")
    expect(page.locator(".record .value").first).to_have_text("last")
    expect(page.get_by_text("some are left out")).to_be_visible()


def test_a_search_stops_at_its_budget_and_continues(page, cli, topic):
    cli.run(f"produce {topic} --compression zstd", b"needle 1\n" + (b"x" * 999 + b"\n") * 1500 + b"needle 2\n")
    page.goto(f"/topic?name={topic}&search=needle&budget=1MiB&from=start")
    expect(page.get_by_text(re.compile("1.0 MiB. The byte budget is used up"))).to_be_visible()
    expect(page.locator(".record .value")).to_have_text(["needle 1"])
    page.get_by_role("button", name="Search further").click()
    expect(page.get_by_text(re.compile("Searched 1,502 records.*the end of the log"))).to_be_visible()
    expect(page.locator(".record .value")).to_have_text(["needle 1", "needle 2"])


def test_older_records_follow_the_newest_and_a_search_begins_with_the_newest(page):
    page.goto("/topic?name=orders")
    page.get_by_role("button", name="Show older").click()
    expect(page.locator(".record .key")).to_have_text([f"order-{n}" for n in range(299, 199, -1)])
    page.goto("/topic?name=orders&search=ITEM-14")
    expect(page.locator(".record .key")).to_have_text([f"order-{n}" for n in (*range(149, 139, -1), 14)])
    expect(page.get_by_text("This is the start of the log.")).to_be_visible()


def test_keys_and_values_are_shown_as_chosen(page, cli, topic):
    shop.produce(cli, topic, [{"key_base64": "f/////////8=", "value": r'{"name": "Jos\u00e9"}'}])
    page.goto(f"/topic?name={topic}&search=josé")
    expect(page.locator(".record .value")).to_have_text('{"name": "José"}')
    page.get_by_label("Keys as").select_option("integer")
    page.get_by_label("Values as").select_option("uuid")
    page.get_by_role("button", name="Show", exact=True).click()
    expect(page.locator(".record .key")).to_have_text(str(2**63 - 1))
    expect(page.locator(".record .value")).to_contain_text("no uuid 7b 22")


def test_escapes_are_expanded_only_in_json_and_are_copied_as_stored(page, cli, topic):
    log, short, long = r"[INFO] C:\ubead", r'{"a": "\u00e9"}', r'{"b": "\u00e9' + "x" * 5000 + '"}'
    shop.produce(cli, topic, [{"value": value, "partition": 0} for value in (short, log, long, "\ufeffa")])
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.goto(f"/topic?name={topic}&from=start")
    expect(page.locator(".record")).to_have_count(4)
    assert [text[:15] for text in page.locator(".record .value").all_inner_texts()[:3]] == ['{"a": "é"}', log, '{"b": "éxxxxxxx']
    for query, stored in ("offset=0", short), ("offset=3&values=text", "\ufeffa"):
        page.goto(f"/topic?name={topic}&partition=0&{query}")
        page.get_by_role("button", name="Copy value").click()
        expect(page.locator("#toast")).to_have_text("Copied the value.")
        assert page.evaluate("navigator.clipboard.readText()") == stored


def test_a_page_does_not_stay_healthy_while_the_console_hangs(page):
    page.clock.install()
    page.goto("/")
    expect(page.locator("#health")).to_contain_text("is healthy")
    page.evaluate("""() => new Promise((requested) => {
        const original = fetch;
        const resumed = new Promise((resolve) => window.resume = resolve);
        window.fetch = (...given) => (requested(), resumed.then(() => original(...given)));
    })""")
    page.clock.run_for(16_000)
    assert "The current state is unknown" in page.inner_text("main")
    assert page.locator("#health").count() == 0
    page.evaluate("resume()")
    expect(page.locator("#health")).to_contain_text("is healthy")


def test_a_broker_shows_its_version_and_disk_and_configs_are_explained(page, cli):
    page.goto("/broker?name=1")
    expect(stat(page, "Version")).to_have_text(cli.json("version")[0]["version"])
    expect(stat(page, "Leaders")).to_have_text(re.compile(r"^[1-9]"))
    expect(page.get_by_role("table", name="Disks")).to_contain_text("iB")
    expect(row(page, "Configs", "node.id").last).to_be_empty()
    page.goto("/topic?name=orders&tab=configs")
    expect(row(page, "Configs", "retention.ms")).to_contain_text([re.compile(r"retention.ms \w+ "), "1 d 0 h"])


def test_a_tiered_topic_shows_its_remote_size_and_records(page, cli, topic):
    cli.run(f"topics create {topic} -c remote.storage.enable=true -c local.retention.ms=1")
    cli.run(f"produce {topic}", b"history\n")
    eventually("only the store has the record", lambda: cli.json(f"topics describe {topic}")[0]["partitions"][0].get("bytes") == 0)
    page.goto(f"/topics?q={topic}")
    expect(row(page, "Topics", topic).nth(5)).to_have_text(re.compile(r"^[1-9]\d* B$"))
    page.goto(f"/topic?name={topic}&tab=partitions")
    expect(row(page, "Partitions", "0")).to_contain_text(["0 B", re.compile(r"^[1-9]\d* B$"), "0 B"])
    page.get_by_role("link", name="Records").click()
    expect(page.locator(".record .value")).to_have_text(["history"])


def test_the_trend_and_the_throughput_follow_the_traffic(page, console, cli, topic):
    cli.run(f"produce {topic}", b"x\n" * 10_000)
    for group in "draining", "sinking":
        cli.run(f"groups reset {group} --topic {topic} --to start")

    def step():
        cli.run(f"produce {topic}", b"x\n" * 5)
        cli.run(f"groups reset draining --topic {topic} --shift-by 20")
        trends = {one["group"]: (one["trend"] or {}).get("direction") for one in console.get("groups", topic=topic).json["rows"]}
        return trends == {"draining": "catching up", "sinking": "falling behind"} and console.get("overview").json["rate"]

    eventually("the trends show", step, seconds=60, pause=0.2)
    page.goto("/group?name=draining")
    expect(stat(page, "Trend")).to_contain_text(re.compile("catching upabout .* left"))


def test_a_reset_is_no_trend(page, console, cli, topic):
    def is_sampled(lag):
        return [float(point[1]) for point in console.get("group", name=topic).json["history"]][-3:] == [lag] * 3

    for offset, lag in (10, 270), (70, 90):
        cli.run(f"groups reset {topic} --topic orders --to {offset}")
        eventually("the lag has three points", functools.partial(is_sampled, lag), seconds=60, pause=0.2)
    page.goto(f"/group?name={topic}")
    expect(stat(page, "Trend")).to_contain_text("stopped")
    cli.run(f"groups delete {topic}")


def test_an_unknown_broker_has_no_page(page):
    page.goto("/broker?name=9")
    expect(page.get_by_role("alert").first).to_contain_text("no broker 9")
    expect(page.locator(".stats")).to_have_count(0)


def test_long_lists_are_paged_by_the_server(page, console, cli, topic):
    cli.run(f"topics create {topic} --partitions 60")
    page.goto(f"/topic?name={topic}&tab=partitions")
    page.get_by_role("link", name="Next").click()
    expect(page.locator("tbody td:first-child")).to_have_text([str(n) for n in range(50, 60)])
    assert len(console.get("topic", name=topic).json["rows"]) == 50


@pytest.mark.parametrize("name", ["..", "a/b?c=d&e#f", "50% é日"])
def test_any_group_name_has_a_url(page, cli, name):
    cli.run(f"groups reset '{name}' --topic oddities --to end")
    page.goto(f"/groups?{urllib.parse.urlencode({'q': name})}")
    page.get_by_role("link", name=name).click()
    page.reload()
    expect(page.get_by_role("heading", level=1)).to_have_text(name)
    expect(stat(page, "Trend")).to_contain_text("caught up")


def test_the_keyboard_reaches_a_record_and_a_refresh_keeps_the_focus(page):
    def tab_to(text):
        for _ in range(30):
            page.keyboard.press("Tab")
            if text in page.evaluate("document.activeElement.textContent"):
                return
        pytest.fail(f"Tab does not reach {text}")

    page.goto("/")
    expect(page.locator("#health")).to_be_visible()
    tab_to("Topics")
    page.keyboard.press("Enter")
    page.keyboard.press("/")
    page.keyboard.type("oddi")
    expect(page.locator("tbody tr")).to_have_count(1)
    tab_to("oddities")
    for _ in range(2):
        page.wait_for_event("response", lambda response: "/api/topics" in response.url)
    page.keyboard.press("Enter")
    expect(page.locator(".record")).to_have_count(5)
    tab_to("tombstone")
    page.keyboard.press("Enter")
    expect(page.locator(".record[open] .content")).to_contain_text("deleted")
    page.go_back()
    expect(page.get_by_label("Filter topics")).to_have_value("oddi")


def test_the_theme_follows_the_system_until_one_is_chosen(page):
    def background():
        return page.evaluate("getComputedStyle(document.body).backgroundColor")

    page.goto("/")
    light = background()
    page.emulate_media(color_scheme="dark")
    assert background() != light
    page.get_by_label("Theme").select_option("light")
    page.reload()
    assert background() == light


def test_a_queue_shows_delayed_and_locked_jobs(page, cli):
    cli.run("queues create later --backoff 10m --prefetch 10")
    cli.run("produce later", b"fails\n")
    worker = shop.ShareConsumer({"bootstrap.servers": cli.bootstrap, "group.id": "later", "share.acknowledgement.mode": "explicit"})
    worker.subscribe(["later"])
    [job] = eventually("the job is delivered", lambda: list(worker.poll(0.2)))
    worker.acknowledge(job, shop.AcknowledgeType.RELEASE)
    worker.commit_sync()
    cli.run("produce later", b"slow\n")
    eventually("the next job is delivered", lambda: list(worker.poll(0.2)))
    page.goto("/queues")
    expect(row(page, "Queues", "later")).to_contain_text(["later", "stable", "2", "1", "1", "0"])
    worker.close()
