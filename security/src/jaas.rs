//! Parses JAAS configuration: the value of `sasl.jaas.config`, and the file that `java.security.auth.login.config` names.
//!
//! ```
//! let entries = highwater_security::jaas::parse(r#"a.b.PlainLoginModule required username="alice" password=secret;"#)?;
//! assert_eq!(entries[0].option("username"), Some("alice"));
//! # Ok::<(), &str>(())
//! ```

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

use crate::keys::{ConfigError, Keys, Secret};
use crate::placeholder;

/// The key of the inline form.
pub(crate) const INLINE: &str = "sasl.jaas.config";

/// The key of the file form. Kafka takes it as a system property of the JVM.
const FILE: &str = "java.security.auth.login.config";

/// A key with this prefix is a system property of the JVM, which `${NAME}` in the file form refers to.
pub const SYSTEM_PROPERTY: &str = "-D";

/// One login module with its options.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The module's class name.
    pub module: String,
    /// Its options, by name.
    pub options: BTreeMap<String, Secret>,
}

impl Entry {
    /// Returns the value of an option.
    pub fn option(&self, name: &str) -> Option<&str> {
        self.options.get(name).map(Secret::expose)
    }
}

#[derive(PartialEq, Eq)]
enum Token {
    Text(String),
    Symbol(char),
}

type Tokens = Peekable<std::vec::IntoIter<Token>>;

/// Parses one or more entries of the form `MODULE FLAG NAME=VALUE ...;`.
///
/// # Errors
/// Says what is wrong without quoting the text, which contains passwords.
pub fn parse(text: &str) -> Result<Vec<Entry>, &'static str> {
    let tokens = &mut tokenize(text)?;
    let mut entries = vec![entry(tokens)?];
    while tokens.peek().is_some() {
        entries.push(entry(tokens)?);
    }
    Ok(entries)
}

/// Parses sections of the form `NAME { ENTRIES };`.
///
/// # Errors
/// As [`parse`].
pub fn parse_file(text: &str) -> Result<BTreeMap<String, Vec<Entry>>, &'static str> {
    let tokens = &mut tokenize(text)?;
    let mut sections = BTreeMap::new();
    while let Some(token) = tokens.next() {
        let (Token::Text(name), Some(Token::Symbol('{'))) = (token, tokens.next()) else {
            return Err("expected a section name and '{'");
        };
        let mut entries = Vec::new();
        while tokens.next_if_eq(&Token::Symbol('}')).is_none() {
            entries.push(entry(tokens)?);
        }
        tokens
            .next_if_eq(&Token::Symbol(';'))
            .ok_or("a section must end with '};'")?;
        if sections.insert(name, entries).is_some() {
            return Err("a section appears twice");
        }
    }
    Ok(sections)
}

fn entry(tokens: &mut Tokens) -> Result<Entry, &'static str> {
    let Some(Token::Text(module)) = tokens.next() else {
        return Err("expected the class name of a login module");
    };
    let is_flag = |flag: &str| {
        ["required", "requisite", "sufficient", "optional"].contains(&&*flag.to_ascii_lowercase())
    };
    if !matches!(tokens.next(), Some(Token::Text(flag)) if is_flag(&flag)) {
        return Err("expected 'required' after the login module");
    }
    let mut options = BTreeMap::new();
    while tokens.next_if_eq(&Token::Symbol(';')).is_none() {
        match (tokens.next(), tokens.next(), tokens.next()) {
            (Some(Token::Text(name)), Some(Token::Symbol('=')), Some(Token::Text(value))) => {
                options.insert(name, Secret::from(&*value));
            }
            (None, ..) => return Err("an entry must end with ';'"),
            _ => return Err("expected an option of the form NAME=\"VALUE\""),
        }
    }
    Ok(Entry { module, options })
}

fn tokenize(text: &str) -> Result<Tokens, &'static str> {
    let is_word = |c: &char| !c.is_whitespace() && !"=;{}\"'/".contains(*c);
    let chars = &mut text.chars().peekable();
    let mut tokens = Vec::new();
    while let Some(c) = chars.next() {
        match c {
            '=' | ';' | '{' | '}' => tokens.push(Token::Symbol(c)),
            '"' | '\'' => tokens.push(Token::Text(quoted(chars, c)?)),
            '/' => skip_comment(chars)?,
            _ if c.is_whitespace() => {}
            _ => {
                let rest = std::iter::from_fn(|| chars.next_if(is_word));
                tokens.push(Token::Text([c].into_iter().chain(rest).collect()));
            }
        }
    }
    Ok(tokens.into_iter().peekable())
}

fn skip_comment(chars: &mut Peekable<Chars<'_>>) -> Result<(), &'static str> {
    match chars.next() {
        Some('/') => while chars.next_if(|c| *c != '\n').is_some() {},
        Some('*') => {
            while chars.next().ok_or("a comment is not closed")? != '*'
                || chars.next_if_eq(&'/').is_none()
            {}
        }
        _ => return Err("a value that contains '/' must be quoted"),
    }
    Ok(())
}

/// Reads a quoted string with the escapes of Java's `StreamTokenizer`.
fn quoted(chars: &mut Peekable<Chars<'_>>, quote: char) -> Result<String, &'static str> {
    const UNCLOSED: &str = "a quoted value is not closed";
    let mut text = String::new();
    loop {
        text.push(match chars.next().ok_or(UNCLOSED)? {
            c if c == quote => return Ok(text),
            '\n' | '\r' => return Err(UNCLOSED),
            '\\' => match chars.next().ok_or(UNCLOSED)? {
                first @ '0'..='7' => {
                    let more = std::iter::from_fn(|| chars.next_if(|c| c.is_digit(8)))
                        .take(if first <= '3' { 2 } else { 1 });
                    char::from(
                        [first]
                            .into_iter()
                            .chain(more)
                            .fold(0, |code, digit| code * 8 + (digit as u8 - b'0')),
                    )
                }
                'a' => '\x07',
                'b' => '\x08',
                'f' => '\x0c',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'v' => '\x0b',
                other => other,
            },
            c => c,
        });
    }
}

/// Returns the entry for the login module `class`, which has no package name. Blocks to read the file form.
pub(crate) fn find(keys: &Keys<'_>, class: &str) -> Result<Option<Entry>, ConfigError> {
    let is_wanted = |entry: &Entry| {
        entry
            .module
            .starts_with("org.apache.kafka.common.security.")
            && entry.module.rsplit('.').next() == Some(class)
    };
    // Kafka's listeners read only the key with the mechanism's prefix. The others apply here too, but never instead of the file.
    let is_ignored = keys.get(FILE).is_some() && !keys.is_most_specific(INLINE);
    if let Some(text) = keys.get(INLINE).filter(|_| !is_ignored) {
        let entries = parse(text).map_err(|why| keys.error(INLINE, why))?;
        // A listener ignores the key without a prefix if it is meant for another mechanism.
        let is_shared = keys.listener().is_some() && keys.name(INLINE) == INLINE;
        match &entries[..] {
            [entry] if is_wanted(entry) => return Ok(Some(entry.clone())),
            [entry] if is_shared && entry.module.starts_with("org.apache.kafka.") => {}
            _ => {
                return Err(keys.error(
                    INLINE,
                    format!("this mechanism needs exactly one entry, for Kafka's {class}"),
                ));
            }
        }
    }
    let Some(path) = keys.get(FILE) else {
        return Ok(None);
    };
    let failed = |why: &dyn std::fmt::Display| keys.error(FILE, format!("{path}: {why}"));
    let text = crate::text::read(path).map_err(|why| failed(&why))?;
    let sections = parse_file(&text).map_err(|why| failed(&why))?;
    let section = match keys.listener() {
        Some(name) => sections
            .get(&format!("{name}.KafkaServer"))
            .or_else(|| sections.get("KafkaServer")),
        None => sections.get("KafkaClient"),
    };
    let mut found: Option<Entry> = None;
    for entry in section
        .into_iter()
        .flatten()
        .filter(|entry| is_wanted(entry))
    {
        let merged = found.get_or_insert_with(|| Entry {
            module: entry.module.clone(),
            options: BTreeMap::new(),
        });
        for (name, value) in &entry.options {
            let value = expand(keys, value.expose()).map_err(|()| {
                failed(&format!("the option {name} has a placeholder without a value: add -DNAME=VALUE to KAFKA_OPTS"))
            })?;
            merged.options.entry(name.clone()).or_insert(value);
        }
    }
    Ok(found)
}

/// Replaces `${NAME}` by a system property, as Java does in a file.
fn expand(keys: &Keys<'_>, value: &str) -> Result<Secret, ()> {
    let expanded = placeholder::expand(value, |found| match found.name {
        "/" => Ok(Some("/".to_owned())),
        name => {
            let value = keys.raw(&format!("{SYSTEM_PROPERTY}{name}"));
            value.map(|value| Some(value.to_owned())).ok_or(())
        }
    });
    Ok(expanded?.as_str().into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_escapes_and_comments_are_read_as_java_reads_them() {
        let text =
            "a.B REQUIRED /* x=y */ user_a=\"p;=\\\"\\101\\n\" // no\n user_b='it' c=bare-word;";
        let entries = parse(text).expect("valid");
        let options = Vec::from_iter(
            entries[0]
                .options
                .iter()
                .map(|(name, value)| (&**name, value.expose())),
        );
        assert_eq!(
            options,
            [("c", "bare-word"), ("user_a", "p;=\"A\n"), ("user_b", "it")]
        );
        assert!(!format!("{entries:?}").contains("bare-word"));
    }

    #[test]
    fn malformed_entries_are_rejected() {
        for text in [
            "",
            "a.B;",
            "a.B required",
            "a.B required x;",
            "a.B required x=\"y;",
            "a.B required x=a/b;",
            "a.B required; /*",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_file_has_sections() {
        let sections = parse_file(
            "KafkaServer { a.B required x=y; a.C required; };\nKafkaClient { a.B required; };",
        )
        .expect("valid");
        assert_eq!(
            (sections["KafkaServer"].len(), sections["KafkaClient"].len()),
            (2, 1)
        );
        assert!(parse_file("KafkaServer { a.B required;").is_err());
    }
}
