//! Text that users type or save: small files, escape sequences and misspelled names.

use std::io::Read;
use std::path::Path;

use bytes::Bytes;

/// Reads a small text file, or standard input for `-`.
pub(crate) fn read(path: &Path) -> Result<String, String> {
    let mut bytes = Vec::new();
    let read = open(path).and_then(|mut file| file.read_to_end(&mut bytes));
    read.map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    highwater_security::text::decode(&bytes)
        .map_err(|why| format!("cannot read {}: {why}", path.display()))
}

/// Opens a file, or standard input for `-`.
pub(crate) fn open(path: &Path) -> std::io::Result<Box<dyn Read + Send>> {
    Ok(match path == Path::new("-") {
        true => Box::new(std::io::stdin()),
        false => Box::new(std::fs::File::open(path)?),
    })
}

/// Returns the trimmed lines that are neither blank nor `#` comments, with their numbers. Lines end with LF, CRLF or CR.
pub(crate) fn content_lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text
        .lines()
        .flat_map(|line| line.split('\r'))
        .map(str::trim);
    (1..)
        .zip(lines)
        .filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
}

/// Expands `\t`, `\n`, `\r`, `\\`, `\xNN`, and octal escapes such as `\0` and `\001`. A backslash before another letter or digit is
/// an error, because it is probably meant as an escape. Any other stands for itself.
pub(crate) fn unescape(text: &str) -> Result<Vec<u8>, String> {
    let (mut rest, mut bytes) = (text.as_bytes(), Vec::new());
    let number =
        |digits: &[u8], radix| u8::from_str_radix(str::from_utf8(digits).ok()?, radix).ok();
    loop {
        let (byte, len) = match rest {
            [] => return Ok(bytes),
            [b'\\', b't', ..] => (Some(b'\t'), 2),
            [b'\\', b'n', ..] => (Some(b'\n'), 2),
            [b'\\', b'r', ..] => (Some(b'\r'), 2),
            [b'\\', b'\\', ..] => (Some(b'\\'), 2),
            [b'\\', b'x', high, _, ..] if high.is_ascii_hexdigit() => (number(&rest[2..4], 16), 4),
            [b'\\', b'0'..=b'7', ..] => {
                let is_octal = |digit: &&u8| matches!(digit, b'0'..=b'7');
                let count = rest[1..].iter().take(3).take_while(is_octal).count();
                (number(&rest[1..=count], 8), count + 1)
            }
            [b'\\', next, ..] if next.is_ascii_alphanumeric() => (None, 2),
            [byte, ..] => (Some(*byte), 1),
        };
        bytes.push(byte.ok_or_else(|| {
            format!(
                r"unknown escape {}: write \t, \n, \r, a byte such as \x01 or \001, or \\ for a backslash",
                String::from_utf8_lossy(&rest[..len])
            )
        })?);
        rest = &rest[len..];
    }
}

/// Parses a separator option, which may contain escape sequences.
pub(crate) fn separator(text: &str) -> Result<Bytes, String> {
    unescape(text).map(Bytes::from)
}

/// Returns `; did you mean 'NAME'?` for the closest of `names`, or an empty string if none is close.
pub(crate) fn suggest<'a>(typed: &str, names: impl IntoIterator<Item = &'a str>) -> String {
    let distances = names.into_iter().map(|name| {
        (
            strsim::damerau_levenshtein(&typed.to_lowercase(), &name.to_lowercase()),
            name,
        )
    });
    let closest = distances
        .min()
        .filter(|(distance, _)| *distance <= typed.len().div_ceil(4));
    closest.map_or_else(String::new, |(_, name)| format!("; did you mean '{name}'?"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_keep_their_numbers() {
        assert_eq!(
            content_lines("a\r\n\r\n# b\rc \nd").collect::<Vec<_>>(),
            [(1, "a"), (4, "c"), (5, "d")]
        );
    }

    #[test]
    fn escapes_are_expanded() {
        let expanded = unescape(r"\t\x1f\0\\n\0012\36\|\");
        assert_eq!(expanded.unwrap(), b"\t\x1f\0\\n\x012\x1e\\|\\");
        for unknown in [r"\u0001", r"\xzz", r"\x1", r"\e", r"\400", r"\8"] {
            assert!(unescape(unknown).is_err(), "{unknown}");
        }
    }
}
