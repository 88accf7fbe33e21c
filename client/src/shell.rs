//! Puts users' text into the commands that are printed for copying.

/// Returns true for characters that control a terminal, reorder the text around them, or are invisible.
pub fn is_unprintable(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}')
}

/// Returns `text` as one word of a shell. Returns `NAME` if it has unprintable characters, because their escapes would be another name.
pub fn word(text: &str) -> String {
    match shlex::try_quote(text) {
        Ok(word) if !text.contains(is_unprintable) => word.into_owned(),
        _ => "NAME".to_owned(),
    }
}

/// As [`word`], for a command's last argument, which must not be read as an option.
pub fn last_argument(text: &str) -> String {
    let separator = if text.starts_with('-') { "-- " } else { "" };
    format!("{separator}{}", word(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_one_argument_or_a_placeholder() {
        for name in ["night jobs", "$(reboot)", "it's", "a;b"] {
            assert_eq!(shlex::split(&word(name)).unwrap(), [name]);
        }
        assert_eq!(last_argument("-x"), "-- -x");
        assert_eq!(word("a\x1b[31m"), "NAME");
    }
}
