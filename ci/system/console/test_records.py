"""A list of records shows all that it claims, and keeps its state."""
import re

from playwright.sync_api import expect

from support.node import eventually
from system.console import shop


def read_to_the_end(page, label):
    status, more = page.locator("p", has_text="Records shown"), page.get_by_role("button", name=label)
    while True:
        expect(status).to_be_visible()
        if "offsets are left" not in status.inner_text():
            return status
        more.click()


def test_a_search_counts_each_record_once_and_keeps_its_first_rows(page, cli, topic):
    cli.run(f"topics create {topic} --partitions 3")
    shop.produce(cli, topic, [{"value": f'{{"n": {n}, "tenth": {n % 10}}}', "partition": n % 3} for n in range(6000)])
    for direction in "", "&from=start":
        page.goto(f"/topic?name={topic}&where=tenth = 7{direction}")
        expect(read_to_the_end(page, "Search further")).to_contain_text("Records shown: 600. Searched 6,000 records")
        assert len(set(page.locator(".record .value").all_inner_texts())) == 600


def test_following_starts_again_when_the_topic_is_replaced(page, cli, topic):
    cli.run(f"produce {topic}", b"old\n" * 20)
    page.goto(f"/topic?name={topic}&follow=true")
    expect(page.locator(".record")).to_have_count(20)
    cli.run(f"topics delete {topic}")
    cli.run(f"topics create {topic}")
    cli.run(f"produce {topic}", b"new\n" * 30)
    expect(page.get_by_text("The topic was deleted and created again")).to_be_visible()
    expect(page.locator(".record .value")).to_have_text(["new"] * 30)


def test_the_newest_record_is_first_although_other_partitions_exceed_the_budget(page, console, cli, topic):
    cli.run(f"topics create {topic} --partitions 24")
    old = [{"value": "x" * 9000, "partition": n % 24, "timestamp": shop.minutes_ago(10) + n} for n in range(2400)]
    shop.produce(cli, topic, old)
    cli.run(f"produce {topic} --partition 0", b"newest\n")
    eventually("the record is committed", lambda: console.get("record", topic=topic, partition=0, offset=100).status == 200)
    page.goto(f"/topic?name={topic}")
    expect(page.locator(".record .value").first).to_have_text("newest")


def test_newer_records_behind_an_old_one_are_reported(page, cli, topic):
    cli.run(f"topics create {topic} --partitions 2")
    shop.produce(cli, topic, [{"value": "v", "partition": partition, "timestamp": shop.minutes_ago(age)}
                              for partition, age, count in ((1, 60, 100), (0, 0, 20), (0, 1000, 1)) for _ in range(count)])
    page.goto(f"/topic?name={topic}")
    expect(page.locator("main")).to_contain_text("artition 0 has timestamps up to")


def test_following_reads_the_partitions_in_turn_while_the_traffic_exceeds_the_budget(console, cli, topic):
    cli.run(f"topics create {topic} --partitions 4")
    params, seen = {"topic": topic, "budget": "1KiB"}, set()
    cursor = console.post("records", **params).json["cursor"]
    for _ in range(4):
        shop.produce(cli, topic, [{"value": "x" * 2000, "partition": partition} for partition in range(4)])
        found = console.post("records", **params, cursor=cursor, **{"from": "end"}).json
        cursor = found["cursor"]
        seen |= {record["partition"] for record in found["records"]}
    assert len(seen) == 4


def test_back_from_a_record_finds_the_list_as_it_was(page):
    page.goto("/topic?name=orders")
    page.get_by_role("button", name="Show older").click()
    page.locator(".record summary", has_text="order-210").click()
    page.get_by_role("link", name="Open this record").click()
    expect(page.locator(".record")).to_have_count(1)
    page.go_back()
    expect(page.locator(".record")).to_have_count(100)
    expect(page.locator(".record[open]")).to_be_in_viewport()


def test_the_records_before_a_position_can_be_shown(page):
    page.goto("/topic?name=orders&from=90")
    page.get_by_role("button", name="Show earlier").click()
    expect(page.locator(".record .key")).to_have_text([f"order-{n}" for n in range(220, 300)])


def test_producing_keeps_the_filter_and_follows_on(page, cli, topic):
    cli.run(f"produce {topic}", b"hay\nneedle 0\n")
    for number, follow, shown in (1, "", ["needle 1", "needle 0"]), (2, "&follow=true", ["needle 2"]):
        page.goto(f"/topic?name={topic}&search=needle{follow}")
        expect(page.get_by_text(re.compile("Records shown|Following"))).to_be_visible()
        page.get_by_role("button", name="Produce", exact=True).click()
        dialog = page.get_by_role("dialog")
        dialog.get_by_label("Value", exact=True).fill(f"needle {number}")
        dialog.get_by_role("textbox", name="Headers").fill("a = b")
        dialog.get_by_role("button", name="Produce").click()
        expect(page.locator(".record .value")).to_have_text(shown)
        assert page.url.endswith(f"search=needle{follow}")
    assert cli.json(f"consume {topic}")[-1]["headers"] == [{"name": "a", "value": "b"}]


def test_text_is_found_as_it_was_copied_from_the_page(page, cli, topic):
    cli.run(f"produce {topic}", b'{"name":"Ann","id":"a1"}\n{"name":"Bo","id":"b2"}\n')
    page.goto(f"/topic?name={topic}")
    for text, name in ('"name": "Ann"', "Ann"), ("b2 ", "Bo"):
        page.get_by_label("Contains").fill(text)
        page.get_by_label("Contains").press("Enter")
        expect(page.locator(".record .value")).to_have_text([re.compile(name)])
