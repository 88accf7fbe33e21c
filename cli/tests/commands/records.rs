//! `produce` and `consume`.

use serde_json::Value;

use crate::node::{Node, numbers};

#[test]
fn json_copies_a_topic_faithfully() {
    let node = Node::start("copy");
    node.ok("topics create source -p 2");
    node.ok("topics create copy -p 2");
    let records = [
        r#"{"headers":[{"name":"h","value":null},{"name_base64":"/w==","value_base64":"/g=="}],"key_base64":"/wA=","offset":0,"partition":1,"timestamp":7,"topic":"copy","value":null}"#,
        r#"{"headers":[],"key":null,"offset":1,"partition":1,"timestamp":3,"topic":"copy","value":""}"#,
        r#"{"headers":[],"key":"","offset":2,"partition":1,"timestamp":-1,"topic":"copy","value":"a\r\n\u202e"}"#,
    ];
    node.pipe("produce source --input json", records.join("\n"));
    node.pipe(
        "produce copy --input json",
        node.ok("consume source -o json"),
    );
    assert_eq!(
        node.ok("consume copy -o json").lines().collect::<Vec<_>>(),
        records
    );

    let seconds = node.run(
        "produce old -i json",
        r#"{"value":"","timestamp":1797499800}"#,
    );
    assert!(seconds.stderr.contains("read as milliseconds"));

    node.fails("produce single --input json", records[0], "--repartition");
    let pretty = format!("{:#}", records[1].parse::<Value>().unwrap());
    node.pipe("produce single --input json --repartition", pretty);
    assert_eq!(node.ok("consume single --format %p:%T"), "0:3");
    assert!(
        node.run("produce other", records[0])
            .stderr
            .contains("--input json")
    );
}

#[test]
fn text_input_options() {
    let node = Node::start("text");
    node.pipe(r"produce t -k \t -Z", "\u{feff}a\t1\r\n\r\nb\t\r\n");
    node.pipe(
        "produce t -k = --null-marker NULL --acks 1",
        "NULL=2\nc=NULL\nd=\n",
    );
    node.pipe(
        "produce t --input raw --key e --timestamp @5 --acks 0",
        "x\r\ny",
    );
    node.wait_for("consume t --from 5 --format %T", "5");
    assert_eq!(
        node.ok("consume t -k = --null-marker NULL"),
        "a=1\nb=NULL\nNULL=2\nc=NULL\nd=\ne=x\r\ny\n"
    );
    assert!(
        node.run("consume t", "")
            .stderr
            .contains("tombstone at offset 1")
    );
}

#[test]
fn the_lines_before_a_bad_one_are_stored() {
    let node = Node::start("bad-line");
    let good: String = (0..300).map(|number| format!("{number}:v\n")).collect();
    node.ok("topics create t -p 3");
    node.fails("produce t -k :", format!("{good}bad\nk:v\n"), "line 301");
    assert_eq!(node.ok("consume t").lines().count(), 300);

    node.ok("topics create small -p 3 -c max.message.bytes=1000");
    node.fails(
        "produce small -k :",
        format!("{good}k:{}\n", "x".repeat(2000)),
        "line 301",
    );
    assert_eq!(node.ok("consume small").lines().count(), 300);

    node.ok("topics create compact -c cleanup.policy=compact");
    node.fails(
        "produce compact -k : --null-marker -",
        format!("{good}-:v\n"),
        "line 301",
    );
    assert_eq!(node.ok("consume compact").lines().count(), 300);
}

#[test]
fn json_lines_are_counted_across_reads_and_layouts() {
    let node = Node::start("json-lines");
    let layouts = "{\"value\":\"a\"}\n{\"value\":\"b\"}\r\n\n{\n\"value\":\"c\"} \n".repeat(20_000);
    for (topic, bad) in [("two", r#"{"value":"d"}{"value":"e"}"#), ("none", "{}")] {
        node.ok(&format!("topics create {topic} -p 1"));
        let command = format!("produce {topic} -i json");
        node.fails(
            &command,
            format!("{layouts}{{\"value\":\"a\"}}\n{bad}\n"),
            "line 100002",
        );
        assert!(node.ok(&format!("consume {topic}")) == "a\nb\nc\n".repeat(20_000) + "a\n");
    }
}

#[test]
fn keyed_lines_keep_their_order_over_many_rounds_and_partitions() {
    let node = Node::start("rounds");
    node.ok("topics create t -p 20");
    let padding = "x".repeat(2000);
    let line = |number| format!("{}:{number} {padding}\n", number % 50);
    node.pipe("produce t -k :", String::from_iter((0..10_000).map(line)));
    let printed = node.ok("consume t -k :");
    let mut lines = Vec::from_iter(printed.split_inclusive('\n'));
    lines.sort_by_key(|line| line.split(':').next().unwrap().parse::<u32>().unwrap());
    let by_key = (0..50).flat_map(|key| (key..10_000).step_by(50));
    assert!(lines.into_iter().eq(by_key.map(line)));
}

#[test]
fn a_json_array_is_stored_before_it_ends() {
    let node = Node::start("array");
    node.ok("topics create t");
    let mut producer = node.spawn("produce t -i json");
    let element = format!(r#"{{"value": "{}"}},"#, "x".repeat(10_000));
    producer.write(&format!("\u{feff}[{}", element.repeat(200)));
    node.wait_for("consume t -n 1", "xxx");

    let input = "[]\n [{\"value\": \"a\"},\r\n{\"value\": \"b\"}] [{\"value\": \"c\"}]\n{\"value\": \"d\"}\nbad";
    node.fails("produce u -i json", input, "line 5");
    node.fails("produce u -i json", r#"[{"value": "e"}, 7]"#, "element 2");
    node.fails("produce u -i json", r#"[{"value": "f"}"#, "invalid JSON");
    assert_eq!(node.ok("consume u"), "a\nb\nc\nd\ne\nf\n");
}

#[test]
fn an_ambiguous_option_gets_a_message() {
    let node = Node::start("ambiguous");
    node.pipe(r"produce t -D \001", "a\x01b");
    assert_eq!(node.ok("consume t"), "a\nb\n");
    let refused = node.run(r"produce t -D \u0001", "c");
    assert!(refused.stderr.contains("unknown escape"));
    node.fails("consume t --from 1h --until 2h", "", "swap them");
    let empty = node.run("consume t --from end --until 1", "");
    assert!(empty.stderr.contains("the range is empty"));
}

#[test]
fn batches_are_split_to_fit_the_topic() {
    let node = Node::start("split");
    for acks in ["all", "0"] {
        node.ok(&format!("topics create t{acks} -c max.message.bytes=5000"));
        node.pipe(
            &format!("produce t{acks} --acks {acks} -H trace={}", "a".repeat(200)),
            numbers(500),
        );
        assert_eq!(
            node.ok(&format!("consume t{acks} --follow --until 500")),
            numbers(500)
        );
    }
}

#[test]
fn ranges_topics_and_partitions() {
    let node = Node::start("ranges");
    let timed: String = (0..10)
        .map(|number| {
            format!(
                "{{\"value\":\"{number}\",\"timestamp\":{}}}\n",
                number * 1000
            )
        })
        .collect();
    node.pipe("produce a -i json", timed);
    assert_eq!(node.ok("consume a --from-beginning --until 2"), "0\n1\n");
    assert_eq!(
        node.ok("consume a --from @3000 --until 1970-01-01T01:00:05.000+01:00"),
        "3\n4\n"
    );
    assert_eq!(node.ok("consume a --last 2"), "8\n9\n");
    assert_eq!(node.ok("consume a --last 2 --until 4"), "2\n3\n");
    assert_eq!(node.ok("consume a --last 99"), numbers(10));
    node.fails("consume a --from 1798265000000", "", "@1798265000000");
    assert!(
        node.run("consume a --from 11", "")
            .stderr
            .contains("outside the log")
    );

    node.ok("topics create b -p 3");
    for partition in 0..3 {
        node.pipe(&format!("produce b -p {partition}"), "x\n");
    }
    let sorted = |words| {
        let mut lines: Vec<String> = node.ok(words).lines().map(str::to_owned).collect();
        lines.sort();
        lines
    };
    assert_eq!(sorted(r"consume b -p 0,2 --format %p\n"), ["0", "2"]);
    assert_eq!(
        sorted(r"consume a b --last 1 --format %t%p:%v\n"),
        ["a0:9", "b0:x", "b1:x", "b2:x"]
    );
}

#[test]
fn follow_reads_added_partitions() {
    let node = Node::start("follow");
    node.pipe("produce t", "before\n");
    let consumer = node.spawn("consume t --follow --last 1");
    assert_eq!(consumer.read_line(), "before");
    node.ok("topics add-partitions t 1");
    node.pipe("produce t -p 1", "first\nsecond\n");
    assert_eq!(
        [consumer.read_line(), consumer.read_line()],
        ["first", "second"]
    );
}

#[test]
fn a_json_schema_file_is_used_and_an_unresolved_registry_login_is_refused() {
    let node = Node::start("json-schema");
    let write = |name, text| std::fs::write(node.directory.join(name), text).unwrap();
    write("order.json", r#"{"type": "object"}"#);
    node.pipe(
        "produce t --value-schema order.json",
        r#"{"id":9007199254740993}"#,
    );
    node.fails("produce t --value-schema order.json", "{", "JSON");
    let record = node.json("consume t --value-schema order.json");
    assert_eq!(record["value_decoded"]["id"], 9_007_199_254_740_993_u64);

    write("login", "bearer.auth.token=${vault:token}");
    let registry = format!(
        "--schema-registry http://{} --command-config login",
        node.address
    );
    node.fails(&format!("consume t {registry}"), "", "cannot be resolved");
}

#[test]
fn a_schema_file_is_decoded_by_its_byte_order_mark_or_rejected() {
    let node = Node::start("encodings");
    let (start, end) = (
        r#"{"type": "record", "name": "R", "fields": [{"name": "v", "type": "string", "default": "5 "#,
        r#""}]}"#,
    );
    let (file, produce) = (
        node.directory.join("r.avsc"),
        "produce t --value-schema r.avsc",
    );
    let windows_1252 = [start.as_bytes(), b"\x80", end.as_bytes()].concat();
    std::fs::write(&file, windows_1252).unwrap();
    node.fails(
        produce,
        "{}\n",
        "r.avsc: the file is not valid UTF-8 in line 1: save it as UTF-8",
    );
    let text = format!("\u{feff}{start}€{end}");
    std::fs::write(
        &file,
        Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)),
    )
    .unwrap();
    node.pipe(produce, "{}\n");
    assert!(node.ok("consume t --value-schema r.avsc").contains("5 €"));
}
