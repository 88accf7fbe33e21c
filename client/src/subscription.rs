//! The topics that a member subscribes to, by name or by pattern.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_core::pattern::Pattern;
use highwater_core::wire::Str;
use highwater_core::wire::generated::MetadataRequest;

use crate::client::{Client, Whom};
use crate::error::Error;
use crate::io::clock;

/// How often patterns are matched again. Each time the broker describes every topic.
const MATCH_INTERVAL: Duration = Duration::from_secs(15);

/// The size limit of a compiled pattern.
const MAX_PATTERN_BYTES: usize = 10 << 20;

#[derive(Clone, Debug)]
pub(crate) struct Subscription {
    names: BTreeSet<Str>,
    patterns: Vec<String>,
    /// The topics that the patterns matched at the last join.
    matches: BTreeSet<Str>,
    next_match: Duration,
}

/// As in librdkafka, a pattern need not match the whole name.
fn compile(pattern: &str) -> Result<Pattern, Error> {
    // It must be valid by itself, because `a)(b` would be valid inside the group.
    let whole = Pattern::new(pattern, MAX_PATTERN_BYTES)
        .and_then(|_| Pattern::new(&format!(".*(?:{pattern}).*"), MAX_PATTERN_BYTES));
    whole.ok_or_else(|| {
        Error::Missing(format!(
            "the subscription {pattern:?} is not a valid regular expression"
        ))
    })
}

impl Subscription {
    /// An entry that begins with `^` is a pattern. No topic's name has that character.
    pub(crate) fn new(entries: &[&str]) -> Result<Self, Error> {
        if entries.is_empty() {
            return Err(Error::Missing(
                "a consumer must subscribe to at least one topic".to_owned(),
            ));
        }
        let (patterns, names): (Vec<&str>, Vec<&str>) =
            entries.iter().partition(|entry| entry.starts_with('^'));
        patterns
            .iter()
            .try_for_each(|pattern| compile(pattern).map(drop))?;
        Ok(Self {
            patterns: patterns.into_iter().map(str::to_owned).collect(),
            ..Self::of_names(&names)
        })
    }

    pub(crate) fn of_names(names: &[&str]) -> Self {
        Self {
            names: names.iter().map(|name| Str::from(*name)).collect(),
            patterns: Vec::new(),
            matches: BTreeSet::new(),
            next_match: Duration::ZERO,
        }
    }

    /// Returns the first topic that is subscribed to by name.
    pub(crate) fn first_name(&self) -> &str {
        self.names.first().map_or("", Str::as_str)
    }

    /// Returns the topics for a join.
    pub(crate) async fn resolve(&mut self, client: &mut Client) -> Result<Vec<Str>, Error> {
        self.matches = self.find_matches(client).await?;
        Ok(self.names.union(&self.matches).cloned().collect())
    }

    /// Returns true if the patterns match other topics than at the last join. After an error, a later call finds out.
    pub(crate) async fn has_changed(&mut self, client: &mut Client) -> bool {
        clock::mono() >= self.next_match
            && self
                .find_matches(client)
                .await
                .is_ok_and(|found| found != self.matches)
    }

    async fn find_matches(&mut self, client: &mut Client) -> Result<BTreeSet<Str>, Error> {
        if self.patterns.is_empty() {
            return Ok(BTreeSet::new());
        }
        self.next_match = clock::mono() + MATCH_INTERVAL;
        let request = MetadataRequest {
            topics: None,
            ..MetadataRequest::default()
        };
        let topics = client.once(Whom::Anyone, &request).await?.topics;
        let mut patterns: Vec<Pattern> = self
            .patterns
            .iter()
            .map(|pattern| compile(pattern))
            .collect::<Result<_, _>>()?;
        let names = topics
            .into_iter()
            .filter(|topic| !topic.is_internal)
            .filter_map(|topic| topic.name);
        Ok(names
            .filter(|name| patterns.iter_mut().any(|pattern| pattern.is_match(name)))
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_is_anchored_only_where_it_says() {
        let matches = |pattern| {
            ["orders", "orders-eu", "old-orders"]
                .map(|name| compile(pattern).unwrap().is_match(name))
        };
        assert_eq!(matches("^orders"), [true, true, false]);
        assert_eq!(matches("^orders$"), [true, false, false]);
        assert_eq!(matches("^old|eu"), [false, true, true]);
        assert!(Subscription::new(&["^a)(b"]).is_err());
    }
}
