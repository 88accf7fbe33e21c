use super::*;

const FILE: &str = r#"
    package p;
    import "google/protobuf/any.proto";
    import "confluent/meta.proto";
    import "confluent/type/decimal.proto";
    message A { optional google.protobuf.Any any = 1; }
    message B {
        map<string, int32> m = 1;
        message C { required confluent.type.Decimal d = 1 [(confluent.field_meta) = { params: [{ key: "a", value: "b" }] }]; }
    }"#;

fn registered(text: &str) -> Protobuf {
    Protobuf::parse(text, &Imports::default()).unwrap()
}

/// The schema is a local file.
fn schema() -> Protobuf {
    Protobuf {
        is_registered: false,
        ..registered(FILE)
    }
}

fn json(schema: &Protobuf, indexes: &[usize], bytes: &[u8]) -> String {
    schema.decode(indexes, bytes).unwrap().0
}

fn any(name: &str, value: Vec<u8>) -> Vec<u8> {
    let any = prost_types::Any {
        type_url: format!("t/{name}"),
        value,
    };
    [vec![10], any.encode_length_delimited_to_vec()].concat()
}

#[test]
fn a_message_is_never_guessed() {
    let schema = schema();
    assert_eq!(schema.find(Some("p.B.C")).unwrap(), [1, 0]);
    assert!(schema.find(None).unwrap_err().contains("A, B"));
    assert!(schema.find(Some("C")).is_err());
    assert!(schema.decode(&[2], &[]).is_err());
    assert!(
        schema
            .decode(&[0], &[16, 1])
            .unwrap_err()
            .contains("no field number 2")
    );
    assert!(
        schema
            .encode(&[1, 0], "{}")
            .unwrap_err()
            .contains("required")
    );
}

#[test]
fn nested_messages_are_counted_as_the_serializers_do() {
    let nested = "message Paid { optional int32 n = 1; } message Sent { optional string s = 1; }";
    let entry = "repeated MEntry m = 1; message MEntry { option map_entry = true; optional string key = 1; optional string value = 2; }";
    let name = |fields: &str, index, bytes: &[u8]| {
        let schema = registered(&format!("message A {{ {fields} {nested} }}"));
        schema.decode(&[0, index], bytes).unwrap().1
    };
    assert_eq!(name(entry, 1, &[]), "A.Paid");
    let map = "map<string, string> m = 1;";
    assert_eq!(name(map, 1, &[]), "A.Sent");
    // These indexes are from generated code, and the other reading does not fit.
    assert_eq!(name(map, 1, &[8, 1]), "A.Paid");
    assert_eq!(name(map, 2, &[]), "A.Sent");
}

#[test]
fn a_decimal_is_text_only_in_json() {
    let (text, bytes) = (r#"{"d":{"decimal":"-0.01"}}"#, [10, 5, 10, 1, 255, 24, 2]);
    assert_eq!(schema().encode(&[1, 0], text).unwrap(), bytes);
    assert_eq!(json(&schema(), &[1, 0], &bytes), text);
}

#[test]
fn an_any_shows_what_is_known_of_it() {
    for (bytes, expected) in [
        (
            any("shop.Order", vec![8, 1]),
            r#"{"@type":"t/shop.Order","@base64":"CAE="}"#,
        ),
        (
            any("p.B.C", vec![8, 1]),
            r#"{"@type":"t/p.B.C","@base64":"CAE="}"#,
        ),
        (
            any("google.protobuf.Int32Value", vec![8, 1]),
            r#"{"@type":"t/google.protobuf.Int32Value","value":1}"#,
        ),
        (vec![10, 0], "{}"),
    ] {
        assert_eq!(
            json(&schema(), &[0], &bytes),
            format!(r#"{{"any":{expected}}}"#)
        );
    }
}

#[test]
fn an_odd_field_does_not_hide_the_others() {
    let schema = registered(
        "import 'google/protobuf/timestamp.proto'; import 'google/protobuf/field_mask.proto';
        message A { optional int32 id = 1; optional string s = 2; optional google.protobuf.Timestamp t = 3; optional google.protobuf.FieldMask m = 4; }",
    );
    for (bytes, expected) in [
        (&b"\x12\x01\xe9"[..], r#""s":{"@base64":"6Q=="}"#),
        (
            b"\x1a\x07\x08\x80\x80\x80\x80\x80\x40",
            r#""t":{"seconds":"2199023255552","nanos":0}"#,
        ),
        (b"\x22\x05\x0a\x03a_1", r#""m":{"paths":["a_1"]}"#),
        (b"\x28\x01", r#""@unknown":{"@base64":"KAE="}"#),
    ] {
        assert_eq!(
            json(&schema, &[0], &[bytes, &[8, 7]].concat()),
            format!(r#"{{"id":7,{expected}}}"#)
        );
    }
}

#[test]
fn nan_in_a_wrapper_is_not_null() {
    let schema = registered(
        "import 'google/protobuf/wrappers.proto'; message A { optional google.protobuf.DoubleValue d = 1; }",
    );
    for (value, expected) in [
        (f64::NAN, r#""NaN""#),
        (f64::NEG_INFINITY, r#""-Infinity""#),
        (0.5, "0.5"),
    ] {
        let bytes = [&[10, 9, 9][..], &value.to_le_bytes()].concat();
        assert_eq!(
            json(&schema, &[0], &bytes),
            format!(r#"{{"d":{expected}}}"#)
        );
    }
}

#[test]
fn repeated_items_are_merged_as_protobuf_specifies() {
    let schema = registered(
        "message A { optional sint32 n = 1; repeated int32 r = 2; optional A a = 3; oneof o { bool x = 4; bool y = 5; }
            optional group G = 6 { optional int32 i = 1; } extensions 9; } extend A { optional fixed32 e = 9; }",
    );
    let bytes = [
        8, 1, 8, 3, 16, 1, 18, 2, 2, 3, 26, 2, 8, 2, 26, 2, 16, 4, 40, 1, 32, 1, 51, 8, 5, 52, 77,
        1, 1, 0, 0,
    ];
    let expected = r#"{"n":-2,"r":[1,2,3],"a":{"n":1,"r":[4]},"x":true,"g":{"i":5},"[e]":257}"#;
    assert_eq!(json(&schema, &[0], &bytes), expected);
    for end in [1, 8, 25, 30] {
        assert!(schema.decode(&[0], &bytes[..end]).is_err(), "{end}");
    }
}

#[test]
fn the_depth_is_limited_through_any() {
    let decode = |levels| {
        json(
            &schema(),
            &[0],
            &(0..levels).fold(Vec::new(), |inner, _| any("p.A", inner)),
        )
    };
    assert_eq!(decode(15).matches("@type").count(), 15);
    assert!(decode(1000).matches("@type").count() <= 50);
}

#[test]
fn deep_messages_do_not_overflow_the_stack() {
    let schema = registered("message A { optional A a = 1; }");
    let json = format!("{}null{}", r#"{"a":"#.repeat(500), "}".repeat(500));
    assert!(schema.encode(&[0], &json).is_err());
    let bytes = (0..500).fold(vec![10, 0], |inner: Vec<u8>, _| inner.encode_to_vec());
    assert!(
        schema
            .decode(&[0], &bytes)
            .unwrap_err()
            .contains("nested deeper")
    );
}

#[test]
fn an_integer_is_never_rounded() {
    let schema = registered("message A { repeated uint64 n = 1; optional double d = 2; }");
    let encode = |number| schema.encode(&[0], &format!(r#"{{"n":[{number}],"d":1e30}}"#));
    assert!(encode("9007199254740993.0").is_err());
    assert!(encode("18446744073709551616").is_err());
    assert!(
        json(&schema, &[0], &encode("18446744073709551615").unwrap())
            .contains("18446744073709551615")
    );
}
