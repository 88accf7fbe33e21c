"""The actions, against three nodes. The command line checks their effects."""
import concurrent.futures
import contextlib
import json

from confluent_kafka import Producer
from playwright.sync_api import expect

from support.console import serve, visit
from support.node import eventually
from system.console import shop
from system.console.views import row, stat


def press(page, label):
    page.get_by_role("dialog").get_by_role("button", name=label).click()


def test_a_topic_is_created_written_changed_and_deleted(page, cli, topic):
    def retention():
        return cli.json(f"configs show topic {topic}")[0]

    page.goto("/topics")
    page.get_by_role("button", name="Create topic").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Name").first.fill("no spaces")
    press(page, "Create")
    expect(dialog.get_by_role("alert")).to_contain_text("INVALID_TOPIC")
    dialog.get_by_label("Name").first.fill(topic)
    dialog.get_by_label("Partitions").fill("2")
    dialog.get_by_label("Configs").fill("retention.ms=5000000")
    press(page, "Create")
    expect(page.get_by_role("heading", level=1)).to_have_text(topic)

    value = f'{{"b": {shop.LARGE_ID},  "a": 1.0}}'
    for count, encoding in enumerate(["text", "tombstone"], 1):
        page.get_by_role("button", name="Produce").click()
        for label, text in ("Key", "k"), ("Value", value), ("Headers", "a=b=c"):
            dialog.get_by_role("textbox", name=label).first.fill(text)
        dialog.get_by_label("Format").select_option(encoding)
        press(page, "Produce")
        expect(page.locator(".record")).to_have_count(count)
    cli.run(f"produce {topic} --key k", b"by the command\n")
    stored = cli.json(f"consume {topic}")
    assert [record["value"] for record in stored] == [value, None, "by the command"]
    assert len({record["partition"] for record in stored}) == 1 and stored[0]["headers"] == [{"name": "a", "value": "b=c"}]

    page.get_by_role("link", name="Configs").click()
    page.get_by_role("button", name="Change retention.ms", exact=True).click()
    dialog.get_by_label("Value").fill("soon")
    press(page, "Preview")
    expect(dialog.get_by_role("alert")).to_contain_text("INVALID_CONFIG")
    dialog.get_by_label("Value").fill("100m")
    press(page, "Preview")
    expect(row(page, "Preview", "retention.ms")).to_have_text(["retention.ms", "50000001 h 23 min", "60000001 h 40 min"])
    assert retention()[0]["value"] == "5000000"
    press(page, "Change config")
    eventually("the config changes", lambda: retention()[0]["value"] == "6000000")

    page.get_by_role("button", name="Delete", exact=True).click()
    expect(dialog).to_contain_text("partitions: 2, records: 3")
    expect(dialog.get_by_role("button", name="Cancel")).to_be_focused()
    assert topic in cli.run("topics list")
    dialog.get_by_label("to confirm").fill(topic[:-1])
    expect(dialog.get_by_role("button", name="Delete topic")).to_be_disabled()
    dialog.get_by_label("to confirm").fill(topic)
    press(page, "Delete topic")
    expect(page.get_by_role("heading", level=1)).to_have_text("Topics")
    eventually("the topic is gone", lambda: topic not in cli.run("topics list"))


def test_a_reset_sets_the_offsets_of_its_preview_and_a_group_is_deleted(page, cli, topic):
    def committed():
        return cli.json(f"groups lag {topic}")[0][0]["committed"]

    cli.run(f"produce {topic}", b"x\n" * 5)
    cli.run(f"groups reset {topic} --topic {topic} --to 1")
    page.goto(f"/group?name={topic}")
    page.get_by_role("button", name="Reset offsets").click()
    page.get_by_role("dialog").get_by_role("textbox").first.fill("end")
    press(page, "Preview")
    expect(page.get_by_role("dialog")).to_contain_text("will skip 4 records, and read 0 again")
    assert committed() == 1
    cli.run(f"produce {topic}", b"not in the preview\n")
    press(page, "Reset offsets")
    expect(stat(page, "Lag")).to_have_text("1records")
    assert committed() == 5
    page.get_by_role("button", name="Delete").click()
    page.get_by_label("to confirm").fill(topic)
    press(page, "Delete group")
    expect(page.get_by_role("heading", level=1)).to_have_text("Groups")
    assert topic not in cli.run("groups list")


def test_a_dead_letter_is_redriven_once(page, cli):
    shop.queue_with_dead_letter(cli, "jobs")
    page.goto("/queues")
    expect(row(page, "Queues", "jobs")).to_contain_text(["jobs", "stopped", "2", "0", "0", "1"])
    page.get_by_role("link", name="jobs").click()
    page.get_by_role("link", name="dlq.jobs").click()
    expect(page.locator(".record .value")).to_have_text(["poison"])
    page.go_back()
    page.get_by_role("button", name="Redrive").click()
    expect(row(page, "Preview", "jobs")).to_have_text(["jobs", "1"])
    assert cli.run("consume jobs").split() == ["poison", "resize", "email"]
    press(page, "Redrive")
    expect(stat(page, "Backlog")).to_have_text("3records")
    assert cli.run("consume jobs --share jobs").split() == ["resize", "email", "poison"]
    page.get_by_role("button", name="Redrive").click()
    expect(page.get_by_role("dialog")).to_contain_text("0 to send")


def test_a_queue_is_created_inspected_purged_and_deleted(page, cli, topic):
    page.goto("/queues")
    page.get_by_role("button", name="Create queue").click()
    page.get_by_label("Name").fill(topic)
    page.get_by_label("Backoff").fill("1h")
    press(page, "Create")
    expect(page.get_by_role("heading", level=1)).to_have_text(topic)
    assert "3600000" in cli.run(f"configs show group {topic}")
    cli.run(f"produce {topic}", shop.MARKUP.encode())
    page.get_by_role("link", name="Jobs", exact=True).click()
    expect(row(page, "Jobs", "0 @ 0")).to_contain_text(["waiting", shop.MARKUP])
    for action, preview, outcome in ("Purge", "1 waiting jobs", "no unfinished jobs"), ("Delete", f"dlq.{topic}", "deleted queue"):
        page.get_by_role("button", name=action).click()
        expect(page.get_by_role("dialog")).to_contain_text(preview)
        page.get_by_label("to confirm").fill(topic)
        press(page, f"{action} queue")
        expect(page.locator("body")).to_contain_text(outcome)
    eventually("the topics are gone", lambda: topic not in cli.run("topics list"))


def test_a_long_record_is_copied_downloaded_and_produced_again(page, cli, topic):
    record = {"key_base64": "/wA=", "value": "long " * 2000, "headers": [{"name": "h", "value": None}], "partition": 1}
    cli.run(f"topics create {topic} --partitions 3")
    shop.produce(cli, topic, [record])
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.goto(f"/topic?name={topic}")
    page.locator(".record summary").click()
    page.get_by_role("button", name="Copy value").click()
    expect(page.locator("#toast")).to_have_text("Copied the value.")
    assert page.evaluate("navigator.clipboard.readText()") == record["value"]
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    cli.run(f"produce {topic} --input json", download.value.path().read_bytes())
    page.get_by_role("button", name="Produce again").click()
    press(page, "Produce again")
    expect(page.locator(".record")).to_have_count(3)
    assert [{key: one[key] for key in record} for one in cli.json(f"consume {topic}")] == [record] * 3


def test_a_console_that_stops_during_a_redrive_sends_nothing_twice(binary, cli, topic):
    def sent():
        return cli.run(f"consume {topic}").split()

    cli.run(f"queues create {topic} --partitions 2")
    # Alternating partitions give each dead letter a Produce request of its own.
    fields = [{"group": topic, "topic": topic, "partition": n % 2, "offset": n} for n in range(1000)]
    letters = [{"value": str(one["offset"]), "partition": 0, "headers": [{"name": f"__dlq.errors.{key}", "value": str(value)}
                                                                        for key, value in one.items()]} for one in fields]
    cli.run(f"produce dlq.{topic} --input json", "".join(json.dumps(one) + "\n" for one in letters).encode())
    with concurrent.futures.ThreadPoolExecutor() as pool, serve(binary, cli.bootstrap) as console:
        assert console.post("redrive", name=topic, confirm="another").status == 409
        pool.submit(console.post, "redrive", name=topic, confirm=f"dlq.{topic}")
        eventually("the redrive has begun", sent)
    assert len(sent()) < len(letters)
    cli.run(f"queues redrive {topic}")
    assert sorted(map(int, sent())) == list(range(len(letters)))


def test_a_reset_is_rejected_if_its_preview_is_out_of_date(console, cli, topic):
    cli.run(f"topics create {topic} --partitions 2")
    cli.run(f"produce {topic} --partition 0", b"x\n" * 5)
    cli.run(f"groups reset {topic} --topic {topic}:0 --to 5")
    preview = console.post("reset-offsets", name=topic, to="end").json
    assert "skip 0 records" in preview["summary"] and "(partitions: 1)" in preview["summary"]
    cli.run(f"groups reset {topic} --topic {topic}:0 --to 0")
    assert console.post("reset-offsets", name=topic, confirm=preview["confirm"]).status == 409
    assert [row["committed"] for row in cli.json(f"groups lag {topic}")[0]] == [0]


def test_an_internal_topic_is_not_deleted(console):
    response = console.post("delete-topic", name="__consumer_offsets")
    assert response.status == 400 and "the state of groups" in response.text


def test_a_search_names_the_offsets_that_a_transaction_hides(page, cli, topic):
    cli.run(f"topics create {topic} --partitions 1")
    with contextlib.ExitStack() as stack:
        producer = Producer({"bootstrap.servers": cli.bootstrap, "transactional.id": topic, "transaction.timeout.ms": 600_000})
        producer.init_transactions()
        producer.begin_transaction()
        stack.callback(producer.abort_transaction)
        producer.produce(topic, b"open")
        producer.flush()
        cli.run(f"produce {topic}", b"needle\n")
        page.goto(f"/topic?name={topic}&search=needle")
        expect(page.get_by_text("The last 2 offsets are hidden until an open transaction ends")).to_be_visible()


def test_a_preview_does_not_confirm_the_deletion_of_a_new_topic(console, cli, topic):
    cli.run(f"topics create {topic}")
    confirm = eventually("the topic is known", lambda: console.post("delete-topic", name=topic).json.get("confirm"))
    cli.run(f"topics delete {topic}")
    cli.run(f"topics create {topic}")
    eventually("the new topic is known", lambda: console.post("delete-topic", name=topic).json.get("confirm", confirm) != confirm)
    assert console.post("delete-topic", name=topic, confirm=confirm).status == 409
    assert topic in cli.run("topics list")


def test_a_read_only_console_offers_no_action(binary, browser, cli):
    with serve(binary, cli.bootstrap, "--read-only", "--cluster-name", "staging") as console, visit(browser, console) as page:
        page.goto("/topic?name=orders&tab=configs")
        expect(row(page, "Configs", "retention.ms").first).to_be_visible()
        expect(page.get_by_role("button")).to_have_count(0)
        expect(page.get_by_role("banner")).to_contain_text("read-only")
        expect(page.get_by_role("banner")).to_contain_text("staging")


def test_a_purge_spares_what_another_group_has_not_read(page, cli, topic):
    cli.run(f"queues create {topic}")
    cli.run(f"groups reset {topic}-analytics --topic {topic} --to start")
    cli.run(f"produce {topic}", b"job\n" * 6)
    cli.run(f"consume {topic} --share {topic} -n 6")
    page.goto(f"/queue?name={topic}")
    page.get_by_role("button", name="Purge").click()
    page.get_by_label("Only the finished jobs").check()
    press(page, "Preview")
    expect(page.get_by_role("dialog")).to_contain_text(f"keeps 6 records for the groups that have not read them ({topic}-analytics)")
    page.get_by_label("to confirm").fill(topic)
    press(page, "Purge queue")
    expect(page.get_by_role("dialog")).to_have_count(0)
    assert cli.run(f"consume {topic}").split() == ["job"] * 6


def test_a_queue_that_cannot_be_created_leaves_nothing_behind(page, cli, topic):
    for label, value, reason in ("Partitions", "2000000", "partitions"), ("Replicas", "9", "only 3"), ("Deliveries", "300", "10"):
        page.goto("/queues")
        page.get_by_role("button", name="Create queue").click()
        page.get_by_label("Name").fill(topic)
        page.get_by_role("dialog").get_by_label(label).fill(value)
        press(page, "Create")
        alert = page.get_by_role("dialog").get_by_role("alert")
        expect(alert).to_contain_text(reason)
        expect(alert).not_to_contain_text("--")
        assert topic not in cli.run("topics list") and "share.queue" not in cli.run(f"configs show group {topic}")


def test_a_config_of_all_brokers_is_set_and_removed_on_their_page(page, console, cli):
    rate = "leader.replication.throttled.rate"
    page.goto("/")
    page.get_by_role("link", name="Configs of all brokers").click()
    page.get_by_role("button", name=f"Change {rate}").click()
    page.get_by_role("dialog").get_by_label("Value").fill("1GiB")
    press(page, "Preview")
    press(page, "Change config")
    page.goto("/broker?name=1")
    expect(row(page, "Configs", rate)).to_contain_text([str(2**30), "all-brokers"])
    expect(page.locator("tr", has_text="Has no effect").get_by_role("button")).to_have_count(0)
    page.get_by_role("button", name=f"Change {rate}").click()
    expect(page.get_by_role("dialog")).not_to_contain_text("Remove the override")
    assert "no override" in console.post("change-config", kind="broker", name=1, config=rate, unset="true").text
    page.goto("/broker?name=all")
    page.get_by_role("button", name=f"Change {rate}").click()
    page.get_by_label("Remove the override").check()
    press(page, "Preview")
    press(page, "Change config")
    eventually("the throttle is gone", lambda: rate not in cli.run("configs show broker all"))


def test_a_reset_is_not_offered_for_an_active_group_and_a_lost_response_is_no_failure(page, cli, topic):
    def preview(group):
        page.goto(f"/group?name={group}")
        page.get_by_role("button", name="Reset offsets").click()
        page.get_by_role("dialog").get_by_role("textbox").first.fill("end")
        press(page, "Preview")

    preview("shipping")
    expect(page.get_by_role("dialog").get_by_role("alert")).to_contain_text("stop its consumers first")
    expect(page.get_by_role("dialog").get_by_role("button", name="Reset offsets")).to_have_count(0)
    cli.run(f"groups reset {topic} --topic orders --to start")
    preview(topic)
    expect(page.get_by_role("dialog")).to_contain_text("will skip")
    page.route("**/api/reset-offsets", lambda route: route.abort())
    press(page, "Reset offsets")
    expect(page.get_by_role("dialog")).to_contain_text("The change may have been made")
