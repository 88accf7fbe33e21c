//! Regular expressions that clients send.

use alloc::format;

use regex_automata::nfa::thompson;
use regex_automata::nfa::thompson::pikevm::PikeVM;
use regex_automata::util::syntax;

/// Compiles a pattern that must match a whole name. Returns `None` if it is invalid or compiles to more than `max_bytes`.
///
/// As with Kafka's RE2/J, matching takes time in proportion to the name and the pattern. Classes such as `\w` are ASCII.
pub(crate) fn whole(pattern: &str, max_bytes: usize) -> Option<PikeVM> {
    let syntax = syntax::Config::new().unicode(false).utf8(false);
    // The pattern must be valid by itself, because `a)|(b` would escape the anchors.
    syntax::parse_with(pattern, &syntax).ok()?;
    // Capture groups would make the matcher's memory quadratic in the pattern, and only a yes or no is needed.
    let limits = thompson::Config::new()
        .utf8(false)
        .which_captures(thompson::WhichCaptures::Implicit)
        .nfa_size_limit(Some(max_bytes));
    PikeVM::builder()
        .syntax(syntax)
        .thompson(limits)
        .build(&format!("^(?:{pattern})$"))
        .ok()
}
