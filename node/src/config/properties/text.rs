//! Parses a properties file as `java.util.Properties` does.

use java_properties::{LineContent, PropertiesIter};

/// One key and its value.
pub(super) struct Entry {
    pub(super) line: usize,
    pub(super) key: String,
    pub(super) value: String,
}

/// Decodes a file as UTF-8 if that is valid, and otherwise as ISO-8859-1, the encoding that Java uses.
pub(super) fn decode(bytes: &[u8]) -> Result<String, &'static str> {
    if bytes.contains(&0) {
        return Err("the file is UTF-16 or binary: save it as UTF-8 or ISO-8859-1");
    }
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    Ok(match str::from_utf8(bytes) {
        Ok(text) => text.to_owned(),
        Err(_) => bytes.iter().map(|&byte| char::from(byte)).collect(),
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
    fn encodings_and_line_ends_are_read_as_in_java() {
        assert_eq!(
            read(b"# f\xfcr\ra=M\xfcnchen\rb=2"),
            ["2:a=München", "3:b=2"]
        );
        assert_eq!(
            read("\u{feff}a=München\r\n\r\nb\u{a0}= 2 ".as_bytes()),
            ["1:a=München", "3:b=2"]
        );
        assert!(decode(b"\xff\xfea\0=\x001\0").is_err());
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
