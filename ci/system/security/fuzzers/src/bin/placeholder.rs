//! The placeholders of config providers and JAAS files. None may go unnoticed, because its text could become a password.
#![no_main]

use highwater_security::placeholder::expand;

libfuzzer_sys::fuzz_target!(|text: &str| {
    let mut found = 0;
    let kept = expand(text, |placeholder| {
        found += 1;
        let has_provider = placeholder.reference().is_some();
        assert_eq!(has_provider, placeholder.name.contains(':'));
        Ok::<_, ()>(None)
    });
    assert_eq!(kept.as_deref(), Ok(text));
    let has_placeholder = |text: &str| text.find("${").is_some_and(|at| text[at..].contains('}'));
    assert_eq!(found > 0, has_placeholder(text));
    let replaced = expand(text, |_| Ok::<_, ()>(Some("x".to_owned())));
    assert_eq!(replaced.map(|text| has_placeholder(&text)), Ok(false));
});
