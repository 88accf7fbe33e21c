//! Resolves the patterns that members subscribe to.

use alloc::collections::BTreeSet;
use alloc::format;

use super::edit::Edit;
use super::group::Matches;
use super::records::Change;
use super::settings::Context;
use crate::controller::Reject;
use crate::error::ErrorCode;
use crate::metadata::Image;
use crate::pattern;
use crate::wire::Str;

/// The size limit of a compiled pattern. Matching takes time in proportion to it, and runs on the main thread.
const MAX_COMPILED_BYTES: usize = 128 << 10;

impl Edit<'_> {
    /// Matches a member's pattern against the topics that its client may describe.
    ///
    /// This happens when the pattern is new and when a topic is created or deleted. It also happens every
    /// `group.consumer.regex.refresh.interval.ms`, so that changed ACLs take effect.
    ///
    /// # Errors
    /// `INVALID_REGULAR_EXPRESSION`.
    pub(super) fn resolve_regex(
        &mut self,
        context: Context<'_>,
        regex: &Str,
        may_describe: &dyn Fn(&str) -> bool,
    ) -> Result<(), Reject> {
        let image = context.image;
        let before = self.group.stored.regexes.get(regex);
        let interval = i64::from(context.settings().regex_refresh_interval_ms);
        let is_recent =
            before.is_some_and(|one| self.wall.0.saturating_sub(one.resolved_at.0) < interval);
        let checked = self.group.checked.regexes.get(regex).filter(|_| is_recent);
        if checked.is_some_and(|(index, _)| *index == image.index) {
            return Ok(());
        }
        let hash = hash_of_topic_ids(image);
        if checked.is_none_or(|(_, before)| *before != hash) {
            let topics = matching_topics(image, regex, may_describe)?;
            let has_changed = before.is_none_or(|before| before.topics != topics);
            if has_changed {
                self.raise_epoch();
            }
            if has_changed || !is_recent {
                let resolved_at = self.wall;
                let matches = Matches {
                    topics,
                    resolved_at,
                };
                self.write(Change::Regex(regex.clone(), Some(matches)));
            }
        }
        let checked = &mut self.group.checked.regexes;
        checked.insert(regex.clone(), (image.index, hash));
        Ok(())
    }
}

fn matching_topics(
    image: &Image,
    regex: &str,
    may_describe: &dyn Fn(&str) -> bool,
) -> Result<BTreeSet<Str>, Reject> {
    let pattern = pattern::whole(regex, MAX_COMPILED_BYTES).ok_or_else(|| {
        let why = format!(
            "SubscribedTopicRegex is not a valid regular expression, uses a Unicode class, or is too large: {regex}"
        );
        Reject::new(ErrorCode::InvalidRegularExpression, why)
    })?;
    let mut cache = pattern.create_cache();
    let names = image.topics.keys().filter(|name| may_describe(name));
    let names = names.filter(|name| pattern.is_match(&mut cache, name.as_str()));
    Ok(names.cloned().collect())
}

/// FNV-1a. Clients do not choose topic ids, so they cannot provoke a collision.
fn hash_of_topic_ids(image: &Image) -> u64 {
    let bytes = image.names.keys().flat_map(|id| id.0);
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
