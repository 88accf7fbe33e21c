//! The options that select the topics and groups of a mirror, a backup or a restore.

use std::sync::Arc;

use clap::Args;
use highwater_client::Client;
use highwater_client::mirror::Filter;
use highwater_core::ErrorCode;
use regex_lite::Regex;

#[derive(Args, Debug)]
pub(crate) struct Topics {
    /// Only the topics whose whole name matches. Can be repeated [default: all but the internal ones].
    #[arg(long, value_name = "REGEX", value_parser = whole_name)]
    topics: Vec<Regex>,
    /// Leave out the topics that match. Can be repeated.
    #[arg(long, value_name = "REGEX", value_parser = whole_name)]
    exclude_topics: Vec<Regex>,
}

impl Topics {
    pub(super) fn filter(&self) -> Filter {
        filter(&self.topics, &self.exclude_topics)
    }
}

#[derive(Args, Debug)]
pub(crate) struct Selection {
    #[command(flatten)]
    topics: Topics,
    /// Only the groups whose whole name matches. Can be repeated [default: all].
    #[arg(long, value_name = "REGEX", value_parser = whole_name)]
    groups: Vec<Regex>,
    /// Leave out the groups that match. Can be repeated.
    #[arg(long, value_name = "REGEX", value_parser = whole_name)]
    exclude_groups: Vec<Regex>,
    /// Leave out all groups.
    #[arg(long, conflicts_with_all = ["groups", "exclude_groups"])]
    no_groups: bool,
}

impl Selection {
    pub(crate) fn topics(&self) -> Filter {
        self.topics.filter()
    }

    pub(crate) fn groups(&self) -> Option<Filter> {
        (!self.no_groups).then(|| filter(&self.groups, &self.exclude_groups))
    }
}

fn whole_name(pattern: &str) -> Result<Regex, regex_lite::Error> {
    // The pattern must be valid by itself, because `a)|(b` would escape the anchors.
    Regex::new(pattern).and_then(|_| Regex::new(&format!("^(?:{pattern})$")))
}

fn filter(included: &[Regex], excluded: &[Regex]) -> Filter {
    let (included, excluded) = (included.to_vec(), excluded.to_vec());
    Arc::new(move |name| {
        let matches = |patterns: &[Regex]| patterns.iter().any(|pattern| pattern.is_match(name));
        (included.is_empty() || matches(&included)) && !matches(&excluded)
    })
}

/// Returns a warning if the user lacks a right for all topics. A listing leaves the forbidden ones out without notice.
pub(crate) async fn hidden_topics(client: &mut Client) -> Option<String> {
    let code = client.topic("-any-topic", false).await.err()?.code()?;
    (code == ErrorCode::TopicAuthorizationFailed.code())
        .then(|| "ACLs may hide topics from this user, and those are left out".to_owned())
}
