//! The request decoder: a byte for the API, a byte for the version and the listener, and the body.
#![no_main]

use bytes::Bytes;
use highwater_core::api::{Client, Origin};
use highwater_core::api;

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    if let [key, version, body @ ..] = data {
        let origin = if version & 0x80 == 0 {
            Origin::Client
        } else {
            Origin::Broker
        };
        let client = Client {
            origin,
            ..Client::default()
        };
        let _ = api::decode(
            (*key).into(),
            (version & 0x1f).into(),
            client,
            Bytes::copy_from_slice(body),
        );
    }
});
