//! A client's SASL messages: a byte for the mechanism, and messages with 0xff between them. None may log in.
#![no_main]

use std::collections::BTreeMap;
use std::sync::LazyLock;

use highwater_security::Keys;
use highwater_security::sasl::{Context, Mechanism, Server};

static SERVER: LazyLock<Server> = LazyLock::new(|| {
    // The fuzzer learns the operands of comparisons, but passwords are compared as digests.
    let jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required user_a=a-long-password-that-is-not-guessed;";
    let pairs = [
        (
            "sasl.enabled.mechanisms",
            "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
        ),
        ("sasl.jaas.config", jaas),
        (
            "sasl.oauthbearer.jwks.endpoint.url",
            concat!("file:", env!("CARGO_MANIFEST_DIR"), "/jwks.json"),
        ),
        ("sasl.oauthbearer.expected.issuer", "i"),
        ("sasl.oauthbearer.expected.audience", "a"),
    ];
    let pairs = BTreeMap::from(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())));
    Server::load(&Keys::of_listener(&pairs, "fuzz"), None, [1; 16]).expect("valid settings")
});

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let Some((mechanism, messages)) = data.split_first() else {
        return;
    };
    let mut exchange = SERVER
        .begin(Mechanism::ALL[usize::from(mechanism % 4)].name())
        .expect("enabled");
    let context = Context {
        credentials: &Default::default(),
        nonce: [0; 16],
        now_ms: 0,
    };
    for message in messages.split(|byte| *byte == 0xff) {
        match SERVER.step(&mut exchange, message, context) {
            Ok(step) => assert_eq!(step.authenticated, None),
            Err(_) => return,
        }
    }
});
