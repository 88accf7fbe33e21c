//! Selects a group's records by the patterns of an AMQP topic exchange.
//!
//! A routing key and a pattern are words separated by dots. In a pattern, `*` matches one word and `#` any number of words.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::wire::Str;

/// The longest pattern and the longest routing key, as in AMQP.
const MAX_LEN: usize = 255;

/// Each record is tried against each pattern on the broker's main thread.
const MAX_PATTERNS: usize = 32;

const STEPS_PER_WORK: usize = 4;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Routing {
    patterns: Vec<Vec<Str>>,
    /// The header that has the routing key. Without one, it is the record's key.
    pub(super) header: Option<Str>,
}

impl Routing {
    pub(super) fn new(patterns: &str, header: Option<&str>) -> Self {
        let words = |pattern: &str| pattern.trim().split('.').map(Str::from).collect();
        Self {
            patterns: patterns.split(',').map(words).collect(),
            header: header.map(Str::from),
        }
    }

    /// Checks a value of `share.routing.patterns`.
    pub(super) fn check(patterns: &str) -> Result<(), String> {
        if patterns.split(',').count() > MAX_PATTERNS {
            return Err(format!("at most {MAX_PATTERNS} patterns are allowed"));
        }
        for pattern in patterns
            .split(',')
            .map(str::trim)
            .filter(|_| !patterns.is_empty())
        {
            if pattern.is_empty() || pattern.len() > MAX_LEN {
                return Err(format!("a pattern must have 1 to {MAX_LEN} bytes"));
            }
            // `order*` would match only itself, and the group would skip every record.
            if pattern
                .split('.')
                .any(|word| word.len() > 1 && word.contains(['*', '#']))
            {
                return Err(
                    "* and # must be whole words between dots, as in orders.*.eu or orders.#"
                        .into(),
                );
            }
        }
        Ok(())
    }

    /// Returns true if a pattern matches. A record without a routing key has no words, so only `#` matches it. Subtracts its steps from `work`.
    pub(super) fn matches(&self, key: &[u8], work: &mut usize) -> bool {
        let words = Vec::from_iter(
            key.split(|&byte| byte == b'.')
                .filter(|_| !key.is_empty())
                .take(MAX_LEN + 1),
        );
        let mut steps = 0;
        let matches = key.len() <= MAX_LEN
            && (self.patterns.iter()).any(|pattern| is_match(pattern, &words, &mut steps));
        *work = work.saturating_sub(steps / STEPS_PER_WORK);
        matches
    }
}

/// On a mismatch only the latest `#` takes one more word, which bounds the time by the product of the lengths.
fn is_match(pattern: &[Str], words: &[&[u8]], steps: &mut usize) -> bool {
    let (mut at, mut word, mut retry) = (0, 0, None);
    while word < words.len() {
        *steps += 1;
        match pattern.get(at).map(Str::as_str) {
            Some("#") => {
                at += 1;
                retry = Some((at, word + 1));
            }
            Some(one) if one == "*" || one.as_bytes() == words[word] => {
                (at, word) = (at + 1, word + 1)
            }
            _ => {
                let Some(resume) = retry else {
                    return false;
                };
                (at, word) = resume;
                retry = Some((at, word + 1));
            }
        }
    }
    pattern[at..].iter().all(|one| one.as_str() == "#")
}

#[cfg(test)]
mod tests {
    use super::Routing;

    #[test]
    fn patterns_match_as_in_a_topic_exchange() {
        for (patterns, key, expected) in [
            ("a.*.c", "a.b.c", true),
            ("a.*.c", "a.c", false),
            ("a.#", "a", true),
            ("a.#", "ab", false),
            ("#.c.d", "c.c.c.d", true),
            ("#.b.#.d", "a.b.c.b.e", false),
            ("#", "", true),
            ("*", "", false),
            ("x, a.*", "a.b", true),
            ("a", "a.b", false),
        ] {
            assert_eq!(
                Routing::new(patterns, None).matches(key.as_bytes(), &mut 0),
                expected,
                "{patterns} {key}"
            );
        }
    }

    #[test]
    fn a_pattern_that_looks_like_a_glob_is_rejected() {
        assert!(Routing::check("order*").is_err());
        assert!(Routing::check("a,,b").is_err());
        assert_eq!(Routing::check("orders.*, #.eu"), Ok(()));
        assert_eq!(Routing::check(""), Ok(()));
    }
}
