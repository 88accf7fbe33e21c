//! Counts and sizes as people write them.

use crate::out::warn;

/// Splits `1.5 MiB` or `1e6` into the number and the unit after it.
pub(crate) fn number_and_unit(text: &str) -> Result<(f64, &str), String> {
    let text = text.trim();
    let (number, unit) = text.split_at(
        text.trim_end_matches(|c: char| c.is_alphabetic() || c == '/')
            .len(),
    );
    let number = number.trim_end();
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let groups: Vec<&str> = whole
        .split([',', ' ', '\'', '\u{a0}', '\u{202f}'])
        .collect();
    let is_grouped = (1..=3).contains(&groups[0].len())
        && !groups[0].starts_with('0')
        && groups[1..].iter().all(|group| group.len() == 3);
    // In much of the world 1,500 KB is one and a half kilobytes, and 500.000 is half a million.
    let is_decimal_comma = groups.len() > 1
        && (!is_grouped
            || (whole.matches(',').count() == 1 && fraction.is_empty() && !unit.is_empty()));
    let is_grouping_point = fraction.len() == 3
        && fraction.bytes().all(|byte| byte.is_ascii_digit())
        && unit.is_empty();
    if is_decimal_comma || is_grouping_point {
        return Err(format!(
            "'{number}' is ambiguous: omit thousands separators, and use '.' only for decimals"
        ));
    }
    let digits = format!("{}{}", groups.concat(), &number[whole.len()..]).replace('_', "");
    match digits.parse::<f64>() {
        Ok(number) if number.is_finite() && number >= 0.0 => Ok((number, unit)),
        _ => Err("expected a number that is not negative".to_owned()),
    }
}

/// Parses `500000`, `500,000`, `500_000`, `500k` or `1e6`.
pub(crate) fn count(text: &str) -> Result<u64, String> {
    if let Ok(count) = text.parse() {
        return Ok(count);
    }
    let hint = "write a whole number such as 500000, 500k or 1e6";
    let (number, unit) = number_and_unit(text).map_err(|why| format!("{why}; {hint}"))?;
    let count = match unit {
        "" => number,
        "k" | "K" => number * 1e3,
        "m" | "M" => number * 1e6,
        "g" | "G" => number * 1e9,
        _ => return Err(hint.to_owned()),
    };
    match (count - count.round()).abs() < 1e-6 && count < 1e15 {
        true => Ok(count.round() as u64),
        false => Err(hint.to_owned()),
    }
}

/// Parses `500`, `1KB`, `1.5MiB`, `5MB/s` or `100Mbit/s` into bytes.
pub(crate) fn size(text: &str) -> Result<u64, String> {
    let hint = "write a size such as 500, 1KB, 1.5MiB, 5MB/s or 100Mbit/s";
    let (number, unit) = number_and_unit(text).map_err(|why| format!("{why}; {hint}"))?;
    let rate_unit = ["/s", "/sec", "ps"]
        .iter()
        .find_map(|suffix| unit.strip_suffix(suffix));
    let bare = rate_unit.unwrap_or(unit);
    let lower = bare.to_ascii_lowercase();
    let suffix = ["bytes", "byte", "bits", "bit", "b", ""]
        .into_iter()
        .find(|suffix| lower.ends_with(suffix))
        .unwrap_or_default();
    let factor = match &lower[..lower.len() - suffix.len()] {
        "" => 1.0,
        "k" => 1e3,
        "m" => 1e6,
        "g" => 1e9,
        "t" => 1e12,
        "ki" => 1024.0,
        "mi" => 1024.0 * 1024.0,
        "gi" => 1024.0 * 1024.0 * 1024.0,
        "ti" => 1024.0 * 1024.0 * 1024.0 * 1024.0,
        _ => return Err(hint.to_owned()),
    };
    // `Mb` is the symbol for megabits, but `mb` is how people type megabytes in a hurry.
    let has_bit_symbol = bare.ends_with('b') && bare != lower;
    let is_bits = suffix.starts_with("bit")
        || unit.ends_with("bps")
        || (has_bit_symbol && rate_unit.is_some());
    if has_bit_symbol && !is_bits {
        warn(&format!(
            "reading '{text}' as bytes; write {bare}it for bits"
        ));
    }
    let bytes = number * factor / if is_bits { 8.0 } else { 1.0 };
    match (1.0..1e15).contains(&bytes) {
        true => Ok(bytes.round() as u64),
        false => Err(hint.to_owned()),
    }
}

/// Formats a size in decimal units, with three significant digits.
pub(crate) fn bytes(bytes: u128) -> String {
    let (mut number, mut unit) = (bytes as f64, "B");
    for next in ["KB", "MB", "GB", "TB", "PB", "EB"] {
        if number < 999.5 {
            break;
        }
        (number, unit) = (number / 1000.0, next);
    }
    let digits = match number {
        _ if unit == "B" || number >= 99.95 => 0,
        10.0.. => 1,
        _ => 2,
    };
    format!("{number:.digits$} {unit}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_are_parsed() {
        for text in [
            "500000", "500k", "500 K", "500,000", "500_000", "500 000", "5e5", "0.5M",
        ] {
            assert_eq!(count(text), Ok(500_000), "{text}");
        }
        for wrong in [
            "",
            "k",
            "-1",
            "1.5",
            "500.000",
            "1,5k",
            "1,500k",
            "0,500",
            "1.000.000",
            "5x",
            "inf",
        ] {
            assert!(count(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn sizes_are_parsed() {
        for (text, expected) in [
            ("500", 500),
            ("1KB", 1000),
            ("1kb", 1000),
            ("1 KiB", 1024),
            ("1kib", 1024),
            ("1.5MiB", 1_572_864),
            ("2Mi", 2 << 20),
            ("5MB/s", 5_000_000),
            ("5MBps", 5_000_000),
            ("100Mb/s", 12_500_000),
            ("100mbps", 12_500_000),
            ("1Gbit/s", 125_000_000),
        ] {
            assert_eq!(size(text), Ok(expected), "{text}");
        }
        for wrong in [
            "", "KB", "-1", "0", "1XB", "nan", "1e99", "1,5MB", "1.024", "5MB/h",
        ] {
            assert!(size(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn sizes_are_formatted() {
        assert_eq!(
            [0, 999, 1000, 12_345, 999_999].map(bytes),
            ["0 B", "999 B", "1.00 KB", "12.3 KB", "1.00 MB"]
        );
    }
}
