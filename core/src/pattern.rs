//! Regular expressions that clients send.

use alloc::format;
use alloc::string::String;

use regex_automata::Anchored;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson;
use regex_automata::util::{start, syntax};

/// A pattern that must match a whole name.
///
/// As with Kafka's RE2/J, matching takes at most time in proportion to the name and the pattern. Classes such as `\w` are ASCII.
pub struct Pattern {
    dfa: DFA,
    cache: Cache,
    work: usize,
}

impl Pattern {
    /// Returns `None` if the pattern is invalid, or compiles to more than `max_bytes`.
    pub fn new(pattern: &str, max_bytes: usize) -> Option<Self> {
        // The parser needs memory in proportion to the text.
        let pattern = from_re2(Some(pattern).filter(|text| text.len() <= max_bytes / 8)?);
        let syntax = syntax::Config::new().unicode(false).utf8(false);
        // The pattern must be valid by itself, because `a)|(b` would escape the anchors.
        syntax::parse_with(&pattern, &syntax).ok()?;
        let limits = thompson::Config::new()
            .utf8(false)
            .nfa_size_limit(Some(max_bytes));
        let dfa = DFA::builder()
            .configure(DFA::config().skip_cache_capacity_check(true))
            .syntax(syntax)
            .thompson(limits)
            .build(&format!("^(?:{pattern})$"))
            .ok()?;
        let cache = dfa.create_cache();
        Some(Self {
            dfa,
            cache,
            work: 0,
        })
    }

    /// Returns true if the whole name matches.
    pub fn is_match(&mut self, name: &str) -> bool {
        self.is_match_within(name, usize::MAX)
    }

    /// As [`Self::is_match`], but returns false once [`Self::work`] exceeds `max_work`.
    pub(crate) fn is_match_within(&mut self, name: &str, max_work: usize) -> bool {
        self.walk(name, max_work).unwrap_or(false)
    }

    /// Returns an upper bound of the steps that all matches so far have taken.
    pub(crate) fn work(&self) -> usize {
        self.work
    }

    /// Runs the lazy DFA. Only a transition that is not cached yet depends on the size of the pattern.
    fn walk(&mut self, name: &str, max_work: usize) -> Option<bool> {
        let (dfa, cache) = (&self.dfa, &mut self.cache);
        let start = start::Config::new().anchored(Anchored::Yes);
        let mut state = dfa.start_state(cache, &start).ok()?;
        self.work += name.len();
        for byte in name.bytes() {
            if state.is_dead() || self.work > max_work {
                return Some(false);
            }
            if state.is_tagged() || dfa.next_state_untagged(cache, state, byte).is_unknown() {
                self.work += dfa.get_nfa().states().len();
            }
            state = dfa.next_state(cache, state, byte).ok()?;
        }
        Some(dfa.next_eoi_state(cache, state).ok()?.is_match())
    }
}

/// Rewrites what RE2 and Rust's syntax disagree on: `\Q...\E`, and the characters that only Rust gives a meaning in a class.
fn from_re2(mut rest: &str) -> String {
    let (mut out, mut is_in_class) = (String::new(), false);
    let literal = |out: &mut String, one: char| match one.is_ascii_punctuation() || one == ' ' {
        true => out.push_str(&format!(r"\x{:02x}", one as u8)),
        false => out.push(one),
    };
    while let Some(next) = rest.chars().next() {
        let after = &rest[next.len_utf8()..];
        let len = match next {
            '\\' if !is_in_class && after.starts_with('Q') => {
                let (quoted, after) = after[1..]
                    .split_once(r"\E")
                    .unwrap_or_else(|| (&after[1..], ""));
                quoted.chars().for_each(|one| literal(&mut out, one));
                rest = after;
                continue;
            }
            '\\' if is_in_class
                && after.starts_with(['w', 'W', 'd', 'D', 's', 'S'])
                && after[1..].starts_with('-') =>
            {
                out.push_str(&rest[..2]);
                literal(&mut out, '-');
                rest = &rest[3..];
                continue;
            }
            '\\' => 1 + after.chars().next().map_or(0, char::len_utf8),
            '[' if !is_in_class => {
                is_in_class = true;
                // A class can begin with a literal bracket.
                let open = ["[^]", "[]", "[^", "["]
                    .into_iter()
                    .find(|open| rest.starts_with(open));
                open.map_or(1, str::len)
            }
            '[' if after.starts_with(':')
                && let Some(end) = rest.bytes().take(12).position(|byte| byte == b']') =>
            {
                end + 1
            }
            '[' | '&' | '~' if is_in_class => {
                literal(&mut out, next);
                rest = after;
                continue;
            }
            _ => {
                is_in_class &= next != ']';
                next.len_utf8()
            }
        };
        out.push_str(&rest[..len]);
        rest = &rest[len..];
    }
    out
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::Pattern;

    #[test]
    fn patterns_mean_what_they_do_in_re2() {
        for (pattern, name, expected) in [
            (r"\Qd.a-b\E", "d.a-b", true),
            (r"\Qd.a-b\E", "dxa-b", false),
            (r"a\Q.", "a.", true),
            (r"[\w-.]+", "a-b.c_", true),
            (r"[\d-z]", "a", false),
            (r"[a&&b]", "a", true),
            (r"[[a]+", "a[", true),
            (r"[]a]\.[[:alpha:]-]+", "].x-y", true),
            ("a|ab", "ab", true),
            ("a", "ab", false),
            ("", "", true),
        ] {
            let is_match = Pattern::new(pattern, 1 << 20).map(|mut one| one.is_match(name));
            assert_eq!(is_match, Some(expected), "{pattern} {name}");
        }
    }

    proptest! {
        #[test]
        fn any_text_compiles_or_is_rejected(pattern in r"[\[\]\\QEw:^&é.*()|-]{0,12}") {
            if let Some(mut compiled) = Pattern::new(&pattern, 1 << 20) {
                prop_assert_eq!(compiled.is_match("w.Q"), compiled.is_match("w.Q"));
            }
        }
    }
}
