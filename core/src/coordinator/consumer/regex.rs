//! Resolves the patterns that members subscribe to.

use alloc::collections::BTreeSet;
use alloc::format;
use core::ops::Bound;

use super::batching::Series;
use super::edit::Edit;
use super::group::Matches;
use super::records::Change;
use super::settings::Context;
use crate::error::{ErrorCode, Reject};
use crate::ids::MetaIndex;
use crate::image::Image;
use crate::pattern::Pattern;
use crate::wire::Str;

/// The size limit of a compiled pattern. It bounds the time for compiling it, and for matching one name.
const MAX_COMPILED_BYTES: usize = 512 << 10;

/// The [`Pattern::work`] after which a heartbeat stops matching. The member's next heartbeat continues.
const MAX_WORK: usize = 2_000_000;

/// The work of checking the ACLs of one topic.
const WORK_PER_TOPIC: usize = 100;

/// A pattern that has been matched against some of the topics.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Matching {
    /// The metadata and the hash of the topic ids when it began. A later change causes another pass.
    began: (MetaIndex, u64),
    /// The last topic that was tried.
    last: Str,
    topics: BTreeSet<Str>,
}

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
        let checked = &mut self.group.checked;
        let changes = checked.topic_changes.remove(regex);
        let mut matching = match (
            checked.matching.remove(regex),
            checked.regexes.get_mut(regex).filter(|_| is_recent),
        ) {
            (Some(matching), _) => matching,
            (None, Some((index, _))) if *index == image.index => return Ok(()),
            (None, last_match) => {
                let hash = hash_of_topic_ids(image);
                if let Some((index, matched_hash)) = last_match {
                    if *matched_hash == hash {
                        *index = image.index;
                        return Ok(());
                    }
                    let series = match changes {
                        Some((known, series)) if known == hash => series,
                        _ => Series::extend(changes.map(|(_, series)| series), self.wall),
                    };
                    // A member that joins causes a rebalance in any case.
                    if context.batches_changes(&self.group.name)
                        && !self.has_raised_epoch
                        && series.is_open(self.wall)
                    {
                        checked.topic_changes.insert(regex.clone(), (hash, series));
                        return Ok(());
                    }
                }
                Matching {
                    began: (image.index, hash),
                    last: Str::default(),
                    topics: BTreeSet::new(),
                }
            }
        };
        if !matching.advance(context, regex, may_describe)? {
            checked.matching.insert(regex.clone(), matching);
            return Ok(());
        }
        checked.regexes.insert(regex.clone(), matching.began);
        let has_changed = before.is_none_or(|before| before.topics != matching.topics);
        if has_changed {
            self.raise_epoch();
        }
        if has_changed || !is_recent {
            let (topics, resolved_at) = (matching.topics, self.wall);
            self.write(Change::Regex(
                regex.clone(),
                Some(Matches {
                    topics,
                    resolved_at,
                }),
            ));
        }
        Ok(())
    }
}

impl Matching {
    /// Tries further topics. Returns true if none is left.
    fn advance(
        &mut self,
        context: Context<'_>,
        regex: &str,
        may_describe: &dyn Fn(&str) -> bool,
    ) -> Result<bool, Reject> {
        let mut pattern = Pattern::new(regex, MAX_COMPILED_BYTES).ok_or_else(|| {
            let why = format!(
                "SubscribedTopicRegex is not a valid regular expression, uses a Unicode class, or is too large: {regex}"
            );
            Reject::new(ErrorCode::InvalidRegularExpression, why)
        })?;
        let names = (context.image.topics)
            .range::<Str, _>((Bound::Excluded(self.last.clone()), Bound::Unbounded));
        for (tried, (name, _)) in names.enumerate() {
            if pattern.work() + tried * WORK_PER_TOPIC > MAX_WORK {
                return Ok(false);
            }
            if pattern.is_match(name) && may_describe(name) {
                self.topics.insert(name.clone());
            }
            self.last = name.clone();
        }
        Ok(true)
    }
}

/// FNV-1a. Clients do not choose topic ids, so they cannot provoke a collision.
fn hash_of_topic_ids(image: &Image) -> u64 {
    let bytes = image.names.keys().flat_map(|id| id.0);
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    })
}
