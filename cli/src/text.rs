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

/// Expands `\t`, `\n`, `\r`, `\0`, `\\` and `\xNN`. Any other backslash stands for itself.
pub(crate) fn unescape(text: &str) -> Vec<u8> {
    let (mut rest, mut bytes) = (text.as_bytes(), Vec::new());
    let hex = |digit: &u8| char::from(*digit).to_digit(16);
    loop {
        let (byte, len) = match rest {
            [] => return bytes,
            [b'\\', b't', ..] => (b'\t', 2),
            [b'\\', b'n', ..] => (b'\n', 2),
            [b'\\', b'r', ..] => (b'\r', 2),
            [b'\\', b'0', ..] => (0, 2),
            [b'\\', b'\\', ..] => (b'\\', 2),
            [b'\\', b'x', high, low, ..] => hex(high)
                .zip(hex(low))
                .map_or((b'\\', 1), |(high, low)| ((high * 16 + low) as u8, 4)),
            [byte, ..] => (*byte, 1),
        };
        bytes.push(byte);
        rest = &rest[len..];
    }
}

/// Parses a separator option, which may contain escape sequences.
pub(crate) fn separator(text: &str) -> Result<Bytes, String> {
    Ok(unescape(text).into())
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
        assert_eq!(unescape(r"\t\x1f\0\\n\q\xzz\"), b"\t\x1f\0\\n\\q\\xzz\\");
    }
}
