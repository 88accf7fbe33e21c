//! `ssl.principal.mapping.rules`: maps a certificate's distinguished name to a user name (KIP-371).
//!
//! ```
//! let rules = highwater_security::mapping::Rules::parse("RULE:^CN=(.*?),OU=Apps.*$/$1/L, DEFAULT")?;
//! assert_eq!(rules.apply("CN=Billing,OU=Apps").as_deref(), Some("billing"));
//! # Ok::<(), String>(())
//! ```

use regex_lite::{Captures, Regex, RegexBuilder};

/// The most memory that one compiled pattern may take.
const PATTERN_BYTES: usize = 1 << 20;

/// The rules, in order. The first that matches the whole name applies.
#[derive(Clone, Debug)]
pub struct Rules(Vec<Option<Rule>>);

#[derive(Clone, Debug)]
struct Rule {
    pattern: Regex,
    anchored: Regex,
    replacement: String,
    case: Option<fn(&str) -> String>,
}

impl Rules {
    /// Parses a comma-separated list of `DEFAULT` and `RULE:PATTERN/REPLACEMENT/[L|U]`.
    ///
    /// # Errors
    /// If a rule is malformed, or its pattern needs look-around or backreferences.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut rules = Vec::new();
        let mut rest = text;
        loop {
            rest = rest.trim_start_matches(|c: char| c == ',' || c.is_whitespace());
            if rest.is_empty() {
                return Ok(Self(rules));
            }
            let (item, after) = match rest.strip_prefix("DEFAULT") {
                Some(after) => (None, after),
                None => Rule::parse(rest).map(|(rule, after)| (Some(rule), after))?,
            };
            rules.push(item);
            rest = after.trim_start();
            if !rest.is_empty() && !rest.starts_with(',') {
                return Err(format!("expected a comma before '{rest}'"));
            }
        }
    }

    /// Returns the user name, or `None` if no rule matches.
    pub fn apply(&self, name: &str) -> Option<String> {
        self.0.iter().find_map(|rule| match rule {
            None => Some(name.to_owned()),
            Some(rule) => rule.apply(name),
        })
    }
}

impl Rule {
    fn parse(text: &str) -> Result<(Self, &str), String> {
        let parts = text.strip_prefix("RULE:").and_then(until_slash);
        let parts = parts.and_then(|(pattern, rest)| Some((pattern, until_slash(rest)?)));
        let Some((pattern, (replacement, rest))) = parts else {
            return Err(format!(
                "'{text}' is neither DEFAULT nor RULE:PATTERN/REPLACEMENT/[L|U]"
            ));
        };
        let (case, rest) = match rest.split_at_checked(1) {
            Some(("L", rest)) => (Some(str::to_lowercase as fn(&str) -> String), rest),
            Some(("U", rest)) => (Some(str::to_uppercase as fn(&str) -> String), rest),
            _ => (None, rest),
        };
        let compile = |source: &str| {
            let built = RegexBuilder::new(source).size_limit(PATTERN_BYTES).build();
            built.map_err(|error| format!("cannot use the pattern '{pattern}': {error}"))
        };
        let rule = Self {
            pattern: compile(pattern)?,
            anchored: compile(&format!("^(?:{pattern})$"))?,
            replacement: replacement.to_owned(),
            case,
        };
        let mut chars = replacement.chars();
        while let Some(c) = chars.next() {
            if c == '\\' {
                chars.next();
            } else if c == '$'
                && let Some(after) = chars.as_str().strip_prefix('{')
            {
                let name = after.split_once('}').map(|(name, _)| name);
                if name.is_none() || !rule.pattern.capture_names().any(|known| known == name) {
                    return Err(format!(
                        "the replacement '{replacement}' names a group that the pattern lacks"
                    ));
                }
            }
        }
        Ok((rule, rest))
    }

    /// Replaces every match as Java's `replaceAll` does, including an empty match right after another one.
    fn apply(&self, name: &str) -> Option<String> {
        if !self.anchored.is_match(name) {
            return None;
        }
        let (mut result, mut copied, mut from) = (String::new(), 0, 0);
        while from <= name.len()
            && let Some(groups) = self.pattern.captures_at(name, from)
        {
            let found = groups.get(0)?;
            result.push_str(&name[copied..found.start()]);
            self.expand(&groups, &mut result);
            copied = found.end();
            let skipped = name[copied..].chars().next().map_or(1, char::len_utf8);
            from = copied + if found.is_empty() { skipped } else { 0 };
        }
        result.push_str(&name[copied..]);
        Some(self.case.map(|convert| convert(&result)).unwrap_or(result))
    }

    /// Appends the replacement. A `$N` that names no group stays as it is.
    fn expand(&self, groups: &Captures<'_>, result: &mut String) {
        let mut chars = self.replacement.chars().peekable();
        while let Some(c) = chars.next() {
            if c == '$' && chars.next_if_eq(&'{').is_some() {
                let name = String::from_iter(chars.by_ref().take_while(|c| *c != '}'));
                result.push_str(groups.name(&name).map_or("", |found| found.as_str()));
                continue;
            }
            let mut group = None;
            while c == '$'
                && let Some(digit) = chars.peek().and_then(|digit| digit.to_digit(10))
                && let longer = group.unwrap_or(0) * 10 + digit as usize
                && longer < groups.len()
            {
                group = Some(longer);
                chars.next();
            }
            match group {
                Some(group) => {
                    result.push_str(groups.get(group).map_or("", |found| found.as_str()))
                }
                None if c == '\\' => result.extend(chars.next()),
                None => result.push(c),
            }
        }
    }
}

/// Splits at the first slash that is not escaped.
fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut chars = text.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '/' => return Some((&text[..at], &text[at + 1..])),
            '\\' => _ = chars.next(),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_matching_rule_applies() {
        let text = r"RULE:^CN=(.*?),OU=Apps.*$/$1/L, RULE:^CN=(.*?),OU=(.*?),O=x$/$1@$2$3/U,RULE:CN=a\/(.*)/b\/$10/, RULE:O=.*/o/";
        let rules = Rules::parse(text).expect("valid");
        for (name, user) in [
            ("CN=Billing,OU=Apps,O=x", Some("billing")),
            ("CN=bo,OU=ops,O=x", Some("BO@OPS$3")),
            ("CN=a/c", Some("b/c0")),
            ("O=y", Some("o")),
            ("L=z,O=y", None),
        ] {
            assert_eq!(rules.apply(name).as_deref(), user, "{name}");
        }
        assert_eq!(
            Rules::parse("RULE:.*/x/")
                .expect("valid")
                .apply("é")
                .as_deref(),
            Some("xx")
        );
    }

    #[test]
    fn a_named_group_is_expanded() {
        let rules = Rules::parse(r"RULE:^CN=(?<cn>[^,]+).*$/${cn}-\${x}/").expect("valid");
        assert_eq!(rules.apply("CN=alice,O=y").as_deref(), Some("alice-${x}"));
    }

    #[test]
    fn malformed_rules_are_rejected() {
        for text in [
            "default",
            "DEFAULTS",
            "RULE:a/b",
            "RULE:a/b/X",
            "RULE:(/b/",
            "RULE:a)|(b/c/",
            "RULE:(?=a)/b/",
            "RULE:(?<a>.*)/${b}/",
            "RULE:(?<a>.*)/${a/",
        ] {
            assert!(Rules::parse(text).is_err(), "{text}");
        }
    }
}
