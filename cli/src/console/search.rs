//! Matches the text of a search, in any case, and also where JSON has escaped it.

/// `needle` must be in lower case.
pub(super) fn contains(bytes: &[u8], needle: &str) -> bool {
    let text = String::from_utf8_lossy(bytes);
    text.to_lowercase().contains(needle)
        || text.contains('\\') && unescape(&text).to_lowercase().contains(needle)
}

/// Expands the escapes of JSON. Any other backslash stays.
fn unescape(mut rest: &str) -> String {
    let mut plain = String::with_capacity(rest.len());
    while let Some(at) = rest.find('\\') {
        // An escape such as \", one such as \u00e9, or a surrogate pair.
        let expanded = [2, 6, 12].into_iter().find_map(|len| {
            let quoted = format!("\"{}\"", rest.get(at..at + len)?);
            Some((serde_json::from_str(&quoted).ok()?, len))
        });
        let (character, len) = expanded.unwrap_or(('\\', 1));
        plain.push_str(&rest[..at]);
        plain.push(character);
        rest = &rest[at + len..];
    }
    plain + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_found_as_written_and_as_meant() {
        let record = br#"{"a":"JOS\u00c9 \ud83d\ude80 a\/b \\u00fc \ud83d"}\"#;
        for needle in ["josé \u{1f680} a/b", r"\u00c9"] {
            assert!(contains(record, needle), "{needle}");
        }
        assert!(!contains(record, "ü"));
    }
}
