//! Times and durations as people write them.

use std::ops::Range;
use std::time::Duration;

use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{Span, SpanRelativeTo, Timestamp, Unit, Zoned};

use crate::units::number_and_unit;

const DAY_MS: f64 = 86_400_000.0;

/// Epoch timestamps that are plausible as seconds, and before 1974 as milliseconds.
pub(crate) const SECONDS_LIKE: Range<i64> = 100_000_000..100_000_000_000;

/// Returns the current time in milliseconds since the Unix epoch.
pub(crate) fn now() -> i64 {
    Timestamp::now().as_millisecond()
}

/// Formats milliseconds since the Unix epoch as RFC 3339 in UTC. Kafka uses -1 for a missing timestamp.
pub(crate) fn moment(ms: i64) -> String {
    match Timestamp::from_millisecond(ms) {
        _ if ms < 0 => "-".to_owned(),
        Ok(time) => format!("{time:.3}"),
        Err(_) => format!("@{ms}"),
    }
}

/// Parses `90s`, `1.5d`, `7 days`, `1h30m` or `PT15M`. A year has 365 days.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    let hint = || "write a duration with a unit, such as 500ms, 90s, 15m, 12h, 7d or 1w".to_owned();
    let days = match number_and_unit(text) {
        Ok((_, "M")) => {
            return Err(
                "'M' could mean minutes or months: write m for minutes, or 30d for a month"
                    .to_owned(),
            );
        }
        // jiff allows fractions only up to hours, and needs a date for years.
        Ok((number, unit)) => match unit.to_ascii_lowercase().as_str() {
            "d" | "day" | "days" => Some(number),
            "w" | "week" | "weeks" => Some(number * 7.0),
            "y" | "year" | "years" => Some(number * 365.0),
            _ => None,
        },
        // jiff also reads `09:30:00` as a duration, where a user probably means a time of day.
        Err(_) if text.contains([':', ',']) => return Err(hint()),
        Err(_) => None,
    };
    let ms = match days {
        Some(days) => days * DAY_MS,
        None => {
            let span: Span = text
                .trim()
                .to_ascii_lowercase()
                .parse()
                .map_err(|_| hint())?;
            span.total((Unit::Millisecond, SpanRelativeTo::days_are_24_hours()))
                .map_err(|_| hint())?
        }
    };
    match (0.0..365_000.0 * DAY_MS).contains(&ms) {
        true => Ok(Duration::from_millis(ms.round() as u64)),
        false => Err(hint()),
    }
}

/// Parses a date and time, `@MILLIS`, `now` or an age into milliseconds since the Unix epoch.
///
/// The result is never negative, because ListOffsets gives negative timestamps special meanings.
pub(crate) fn instant(text: &str) -> Result<i64, String> {
    let text = text.trim();
    let ms = if let Some(number) = text.strip_prefix('@') {
        epoch(number)?
    } else if text.eq_ignore_ascii_case("now") {
        now()
    } else if text.get(..5).is_some_and(|start| {
        start.ends_with('-') && start.starts_with(|c: char| c.is_ascii_digit())
    }) {
        date_time(text).ok_or("invalid date or time: write 2026-12-17, 2026-12-17T09:30:00 (UTC) or 2026-12-17T09:30:00+01:00")?
    } else {
        let age = text
            .strip_prefix('-')
            .or_else(|| text.strip_suffix(" ago"))
            .unwrap_or(text);
        let age = duration(age).map_err(|why| {
            format!(
                "write a time such as 2026-12-17T09:30:00Z or @1797499800000; for an age, {why}"
            )
        })?;
        now() - age.as_millis() as i64
    };
    Ok(ms.max(0))
}

/// Parses an epoch timestamp in milliseconds. A number that looks like another unit needs an explicit suffix.
pub(crate) fn epoch(text: &str) -> Result<i64, String> {
    let (digits, unit) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let invalid = || "write milliseconds since the Unix epoch, such as @1797499800000".to_owned();
    let number = digits
        .parse::<i64>()
        .ok()
        .filter(|number| *number >= 0)
        .ok_or_else(invalid)?;
    match (unit, number) {
        ("", _) if SECONDS_LIKE.contains(&number) => Err(format!(
            "{number} looks like seconds, not milliseconds: write @{number}s or @{number}ms"
        )),
        ("", 100_000_000_000_000..) => Err(format!(
            "{number} is too large for milliseconds: write @{number}us or @{number}ns"
        )),
        ("" | "ms", _) => Ok(number),
        ("s", _) => number.checked_mul(1000).ok_or_else(invalid),
        ("us", _) => Ok(number / 1000),
        ("ns", _) => Ok(number / 1_000_000),
        _ => Err(invalid()),
    }
}

fn date_time(text: &str) -> Option<i64> {
    if text.contains('[') {
        return Some(text.parse::<Zoned>().ok()?.timestamp().as_millisecond());
    }
    let text = text.replace(" +", "+").replace(" -", "-");
    let text = text.trim_end_matches(" UTC");
    if let Ok(time) = text.parse::<Timestamp>() {
        return Some(time.as_millisecond());
    }
    // Explicit formats, because `DateTime::from_str` would ignore a UTC offset, and rejects fields without leading zeros.
    let local = text.trim_end_matches('Z').replacen([' ', 't'], "T", 1);
    let local = if local.contains('T') {
        local
    } else {
        local + "T00:00"
    };
    let formats = ["%Y-%m-%dT%H:%M:%S%.f", "%Y-%m-%dT%H:%M"];
    let time = formats
        .iter()
        .find_map(|format| DateTime::strptime(format, &local).ok())?;
    Some(Offset::UTC.to_timestamp(time).ok()?.as_millisecond())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_parsed() {
        for text in [
            "2026-12-17T09:30:00.000Z",
            "2026-12-17T09:30:00.000",
            "2026-12-17T10:30:00+01:00",
            "2026-12-17 10:30:00 +0100",
            "2026-12-17 09:30",
            "2026-12-17T9:30Z",
            "2026-12-17 09:30:00 UTC",
            "@1797499800000",
            "@1797499800s",
            "@1797499800000000us",
        ] {
            assert_eq!(instant(text), Ok(1_797_499_800_000), "{text}");
        }
        assert_eq!(instant("1970-1-2"), Ok(86_400_000));
        assert_eq!(instant("1969-12-31T23:59:59.999Z"), Ok(0));
        for wrong in [
            "",
            "2026-02-30",
            "2026-12-17T25:00",
            "2026-12-17 09:30 CET",
            "17-12-2026",
            "01/02/2026",
            "09:30:00",
            "@1797499800",
            "@-1",
            "@1797499800000000",
            "soon",
        ] {
            assert!(instant(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn an_age_counts_back_from_now() {
        for text in ["2h", "-2h", "2 hours ago"] {
            let (before, parsed, after) = (now(), instant(text).unwrap(), now());
            assert!((before..=after).contains(&(parsed + 7_200_000)), "{text}");
        }
    }

    #[test]
    fn durations_are_parsed() {
        for text in [
            "7d",
            "7D",
            "1w",
            "7days",
            "7 days",
            "604800000ms",
            "168h",
            "6d24h",
            "P7D",
            "10080m",
        ] {
            assert_eq!(duration(text), Ok(Duration::from_secs(604_800)), "{text}");
        }
        assert_eq!(duration("1.5d"), duration("36h"));
        assert_eq!(duration("1y"), duration("365d"));
        for wrong in ["", "7", "m", "1M", "1mo", "-1d", "1,500h", "9999999999d"] {
            assert!(duration(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn times_are_formatted() {
        assert_eq!(
            [1_797_499_805_123, 0, -1].map(moment),
            ["2026-12-17T09:30:05.123Z", "1970-01-01T00:00:00.000Z", "-"]
        );
        assert_eq!(moment(i64::MAX), "@9223372036854775807");
    }
}
