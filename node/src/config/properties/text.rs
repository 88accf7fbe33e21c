//! Parses a properties file as `java.util.Properties` does, except that the encoding is never ISO-8859-1.

use java_properties::{LineContent, PropertiesIter};

/// One key and its value.
pub(super) struct Entry {
    pub(super) line: usize,
    pub(super) key: String,
    pub(super) value: String,
}

/// Decodes a properties file. A comment may have any bytes, because Java's tools write ISO-8859-1.
pub(super) fn decode(bytes: &[u8]) -> Result<String, String> {
    let mut is_continuation = false;
    highwater_security::text::decode_with_comments(bytes, |line| {
        let start = line.trim_start_matches([' ', '\t', '\x0c']);
        let is_comment = !is_continuation && start.starts_with(['#', '!']);
        let backslashes = line.len() - line.trim_end_matches('\\').len();
        is_continuation = !is_comment && backslashes % 2 == 1;
        is_comment
    })
}

/// Replaces each escaped surrogate pair, as in `\uD83D\uDE80`, with its character. The parser would reject each half.
fn join_surrogates(mut rest: &str) -> String {
    let pair = |text: &str| {
        let unit = |at| u16::from_str_radix(text.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
        let first = char::decode_utf16([unit(0)?, unit(6)?]).next()?;
        first.ok().filter(|c| c.len_utf16() == 2)
    };
    let mut joined = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        if let Some(character) = pair(rest) {
            joined.push(character);
            rest = &rest[12..];
        } else {
            // An escaped backslash does not begin an escape.
            let len = first.len_utf8() + usize::from(rest.starts_with(r"\\"));
            joined.push_str(&rest[..len]);
            rest = &rest[len..];
        }
    }
    joined
}

/// Returns the entries in file order, or the number of a line with a malformed `\uXXXX` escape.
pub(super) fn parse(text: &str) -> Result<Vec<Entry>, usize> {
    // The parser drops a last line that ends in a backslash, so one more line end follows.
    let text = join_surrogates(text)
        .replace("\r\n", "\n")
        .replace('\r', "\n")
        + "\n";
    let is_comment = |line: usize| {
        let line = text.lines().nth(line - 1).unwrap_or_default();
        line.trim_start().starts_with(['#', '!'])
    };
    let mut entries = Vec::new();
    for parsed in PropertiesIter::new_with_encoding(text.as_bytes(), encoding_rs::UTF_8) {
        match parsed.map(|line| (line.line_number(), line.consume_content())) {
            // Kafka trims values. Trimming keys removes a no-break space pasted from a web page.
            Ok((line, LineContent::KVPair(key, value))) => entries.push(Entry {
                line,
                key: key.trim().to_owned(),
                value: value.trim().to_owned(),
            }),
            Ok((_, LineContent::Comment(_))) => {}
            // Unlike Java, the parser unescapes comments, and fails on one such as `# C:\users`.
            Err(error) if error.line_number().is_some_and(is_comment) => {}
            Err(error) => return Err(error.line_number().unwrap_or(1)),
        }
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(bytes: &[u8]) -> Vec<String> {
        let entries = parse(&decode(bytes).expect("text")).expect("valid escapes");
        Vec::from_iter(
            entries
                .iter()
                .map(|entry| format!("{}:{}={}", entry.line, entry.key, entry.value)),
        )
    }

    #[test]
    fn byte_order_marks_and_all_line_ends_are_read() {
        assert_eq!(
            read(b"# f\xfcr\ra=M\\u00fcnchen\rb=2"),
            ["2:a=München", "3:b=2"]
        );
        assert_eq!(
            read("\u{feff}a=München\r\n\r\nb\u{a0}= 2 ".as_bytes()),
            ["1:a=München", "3:b=2"]
        );
        assert_eq!(read(b"\xff\xfea\0=\0\xfc\0"), ["1:a=ü"]);
    }

    #[test]
    fn only_a_comment_may_have_any_bytes() {
        assert_eq!(
            read(b" ! \x80\0\\\n#\xfc\na=\\uFFFD\\\\\n#\xfc"),
            ["3:a=\u{fffd}\\"]
        );
        for bytes in [
            &b"# f\xfcr\na=M\xfcnchen"[..],
            b"a=1\\\r\n  #\xfc",
            b"# a\\\nb=\xfc",
            b"#\0\n\0a\0=\x001\0",
        ] {
            let why = decode(bytes).unwrap_err();
            assert!(
                why.contains("line 2") && why.contains("save it as UTF-8"),
                "{why}"
            );
        }
    }

    #[test]
    fn only_a_final_backslash_continues_a_line() {
        assert_eq!(
            read(b"a=1\\ \nb=2\\\n  3\nc=4\\"),
            ["1:a=1", "2:b=23", "4:c=4"]
        );
    }

    #[test]
    fn a_malformed_escape_is_an_error_except_in_a_comment() {
        assert_eq!(read(b"# C:\\users\na=1"), ["2:a=1"]);
        assert_eq!(parse("a=1\nb=C:\\users").err(), Some(2));
    }

    #[test]
    fn a_surrogate_pair_is_one_character() {
        assert_eq!(
            read(br"\ud83d\ude80=\u00e9\uD83D\uDD11\\"),
            ["1:\u{1f680}=é\u{1f511}\\"]
        );
        for lone in [r"a=\uD83D", r"a=\\uD83D\uDE80", r"a=\uDE80\uD83D"] {
            assert_eq!(parse(lone).err(), Some(1), "{lone}");
        }
    }
}
