//! Matches the text of a search, in any case, and also where JSON has escaped it.

pub(super) struct Needle {
    /// In lower case.
    text: String,
    /// Set if the text looks like JSON, which the page shows with other white space than the record has.
    compact: Option<String>,
}

impl Needle {
    /// Ignores the white space around the text, which comes with pasting. Returns `None` if nothing else is there.
    pub(super) fn new(typed: &str) -> Option<Self> {
        let text = typed.trim().to_lowercase();
        let compact = text.contains('"').then(|| compact(&text));
        (!text.is_empty()).then_some(Self { text, compact })
    }

    pub(super) fn is_in(&self, bytes: &[u8]) -> bool {
        let has = |text: &str| {
            let text = text.to_lowercase();
            text.contains(&self.text)
                || (self.compact.as_ref()).is_some_and(|needle| compact(&text).contains(needle))
        };
        let text = String::from_utf8_lossy(bytes);
        has(&text) || text.contains('\\') && has(&unescape(&text))
    }
}

/// Removes the white space around the punctuation of JSON.
fn compact(text: &str) -> String {
    let mut compact = String::with_capacity(text.len());
    for piece in text.split_inclusive([':', ',', '{', '}', '[', ']']) {
        let content = piece.trim_end_matches([':', ',', '{', '}', '[', ']']);
        compact.extend([content.trim(), &piece[content.len()..]]);
    }
    compact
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

    fn contains(record: &[u8], typed: &str) -> bool {
        Needle::new(typed).unwrap().is_in(record)
    }

    #[test]
    fn json_is_found_as_the_page_shows_it() {
        for record in [
            r#"{"name":"Ann Lee","n":7}"#,
            "{ \"name\" : \"Ann Lee\",\n\"n\": 7 }",
        ] {
            for typed in [r#""name": "Ann Lee""#, r#"lee","n":7"#, "Lee "] {
                assert!(contains(record.as_bytes(), typed), "{typed} in {record}");
            }
            assert!(!contains(record.as_bytes(), r#""name": "AnnLee""#));
        }
    }

    #[test]
    fn text_is_found_as_written_and_as_meant() {
        let record = br#"{"a":"JOS\u00c9 \ud83d\ude80 a\/b \\u00fc \ud83d"}\"#;
        for needle in ["josé \u{1f680} a/b", r"\u00c9"] {
            assert!(contains(record, needle), "{needle}");
        }
        assert!(!contains(record, "ü"));
    }
}
