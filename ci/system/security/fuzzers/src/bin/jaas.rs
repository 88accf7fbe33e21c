//! Both forms of JAAS configuration.
#![no_main]

use highwater_security::jaas;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let _ = jaas::parse(text);
    let _ = jaas::parse_file(text);
});
