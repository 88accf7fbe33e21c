//! `ssl.principal.mapping.rules` on the first line, and a distinguished name after it.
#![no_main]

use highwater_security::mapping::Rules;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let (rules, name) = text.split_once('\n').unwrap_or((text, "CN=é,OU=b"));
    if let Ok(rules) = Rules::parse(rules) {
        let _ = rules.apply(name);
    }
});
