//! Decodes the text files that users give: UTF-8, or UTF-16 with a byte order mark. No encoding is guessed.
//!
//! The module is in this crate because nodes, clients and the command line all depend on it.

use std::path::Path;

/// Reads and decodes a file. It blocks.
///
/// # Errors
/// If the file cannot be read, or as [`decode`]. The caller adds the file's name.
pub fn read(path: impl AsRef<Path>) -> Result<String, String> {
    decode(&std::fs::read(path).map_err(|error| error.to_string())?)
}

/// Returns the text without its byte order mark.
///
/// # Errors
/// If the bytes are in another encoding. The message has the line and the remedy but no content, which may be secret.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    decode_with_comments(bytes, |_| false)
}

/// As [`decode`], but a comment line may have any bytes. `is_comment` gets the lines in order.
///
/// # Errors
/// As [`decode`].
pub fn decode_with_comments(
    bytes: &[u8],
    mut is_comment: impl FnMut(&str) -> bool,
) -> Result<String, String> {
    let (text, encoding, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    let lines = text.lines().flat_map(|line| line.split('\r'));
    for (number, line) in (1_usize..).zip(lines) {
        if is_comment(line) {
            continue;
        }
        // ASCII text in UTF-16 without a byte order mark is valid UTF-8.
        if line.contains('\0') {
            return Err(format!(
                "line {number} has a NUL byte, so the file may be UTF-16 without a byte order mark: save it as UTF-8"
            ));
        }
        if is_malformed && line.contains(char::REPLACEMENT_CHARACTER) {
            return Err(format!(
                "the file is not valid {} in line {number}: save it as UTF-8",
                encoding.name()
            ));
        }
    }
    Ok(text.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_byte_order_mark_selects_the_encoding() {
        for bytes in [
            &b"\xc3\xa9a"[..],
            b"\xef\xbb\xbf\xc3\xa9a",
            b"\xff\xfe\xe9\0a\0",
            b"\xfe\xff\0\xe9\0a",
        ] {
            assert_eq!(decode(bytes).as_deref(), Ok("éa"));
        }
        assert_eq!(decode("\u{fffd}".as_bytes()).as_deref(), Ok("\u{fffd}"));
    }

    #[test]
    fn other_bytes_are_rejected_with_their_line() {
        for (bytes, expected) in [
            (&b"5 \x80"[..], "not valid UTF-8 in line 1"),
            (b"a\r\nb\rc\n\x93\x8c\x8b\x9e", "not valid UTF-8 in line 4"),
            (b"\xff\xfea\0b", "not valid UTF-16LE in line 1"),
            (b"a\0b\0", "line 1 has a NUL byte"),
            (b"\0a\0b", "line 1 has a NUL byte"),
            // UTF-32 begins with the byte order mark of UTF-16.
            (b"\xff\xfe\0\0a\0\0\0", "line 1 has a NUL byte"),
        ] {
            let why = decode(bytes).unwrap_err();
            assert!(why.contains(expected), "{why}");
            assert!(why.ends_with("save it as UTF-8"), "{why}");
        }
    }
}
