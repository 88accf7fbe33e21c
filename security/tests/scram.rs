//! The server's side of SCRAM.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use highwater_core::security::{ScramCredential, ScramMechanism, Security};
use highwater_security::Keys;
use highwater_security::sasl::{Context, Server, salted_password};

const MECHANISM: ScramMechanism = ScramMechanism::Sha256;

/// Logs in as alice. `final_nonce` maps the server's nonce to the one that the client signs and sends.
fn logs_in(password: &str, final_nonce: fn(&str) -> String) -> bool {
    let derive = |password| {
        let salted = salted_password(MECHANISM, password, b"salt", 4096);
        (
            MECHANISM.client_key(&salted),
            ScramCredential::derive(MECHANISM, &salted, b"salt", 4096),
        )
    };
    let mut security = Security::default();
    security.apply_record(&derive("right").1.to_record(&"alice".into(), MECHANISM));
    let pairs = BTreeMap::from([(
        "sasl.enabled.mechanisms".to_owned(),
        MECHANISM.name().to_owned(),
    )]);
    let server = Server::load(&Keys::new(&pairs), None, [1; 16]).unwrap();
    let context = Context {
        credentials: &security.credentials,
        nonce: [2; 16],
        now_ms: 0,
    };
    let mut exchange = server.begin(MECHANISM.name()).unwrap();
    let first = String::from_utf8(
        server
            .step(&mut exchange, b"n,,n=alice,r=abc", context)
            .unwrap()
            .reply,
    )
    .unwrap();
    let unproven = format!(
        "c=biws,r={}",
        final_nonce(&first.split(',').next().unwrap()[2..])
    );
    let (client_key, credential) = derive(password);
    let signature = MECHANISM.hmac(
        &credential.stored_key,
        format!("n=alice,r=abc,{first},{unproven}").as_bytes(),
    );
    let proof = Vec::from_iter(client_key.iter().zip(signature).map(|(a, b)| a ^ b));
    let last = format!("{unproven},p={}", BASE64_STANDARD.encode(proof));
    server
        .step(&mut exchange, last.as_bytes(), context)
        .is_ok_and(|step| step.authenticated.is_some())
}

#[test]
fn only_the_right_password_logs_in() {
    assert!(logs_in("right", str::to_owned) && !logs_in("wrong", str::to_owned));
}

/// CVE-2024-56128.
#[test]
fn the_final_nonce_must_be_the_servers() {
    assert!(!logs_in("right", |_| "abc".to_owned()));
    assert!(
        logs_in("right", |nonce| format!("abc{nonce}")),
        "as old librdkafka sends it"
    );
}

#[test]
fn every_node_gives_an_unknown_user_the_same_salt_in_the_form_of_a_real_one() {
    let mut security = Security::default();
    let credential = ScramCredential::derive(MECHANISM, b"key", b"1x2y3z4k5l6m7n8o9p0qrstuv", 8192);
    security.apply_record(&credential.to_record(&"alice".into(), MECHANISM));
    let pairs = BTreeMap::from([(
        "sasl.enabled.mechanisms".to_owned(),
        MECHANISM.name().to_owned(),
    )]);
    let challenge = |seed, user: &str| {
        let server = Server::load(&Keys::new(&pairs), None, [seed; 16]).unwrap();
        server.set_cluster_key([9; 16]);
        let context = Context {
            credentials: &security.credentials,
            nonce: [2; 16],
            now_ms: 0,
        };
        let mut exchange = server.begin(MECHANISM.name()).unwrap();
        let step = server.step(
            &mut exchange,
            format!("n,,n={user},r=abc").as_bytes(),
            context,
        );
        String::from_utf8(step.unwrap().reply).unwrap()
    };
    let unknown = challenge(1, "bob");
    assert_eq!(unknown, challenge(2, "bob"));
    assert_ne!(unknown, challenge(1, "carol"));
    let (salt, iterations) = unknown
        .split_once(",s=")
        .unwrap()
        .1
        .split_once(",i=")
        .unwrap();
    let salt = BASE64_STANDARD.decode(salt).unwrap();
    assert_eq!((salt.len(), iterations), (credential.salt.len(), "8192"));
    assert!(salt.iter().all(u8::is_ascii_alphanumeric));
}
