//! The options that select the topics and groups of a mirror, a backup or a restore.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use clap::Args;
use highwater_client::backup::access;
use highwater_client::mirror::{Cluster, Filter};
use highwater_client::{Client, Whom};
use highwater_core::ErrorCode;
use highwater_core::wire::generated::MetadataRequest;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use regex_lite::Regex;

use crate::out::{Failure, warn};

/// Only a right for all topics covers this name.
pub(super) const ANY_TOPIC: &str = "-any-topic";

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

    /// Returns a warning for each `--topics`, and each name in a list such as `a|b`, that matches none of these names.
    pub(crate) fn unmatched(&self, names: &[&str]) -> Vec<String> {
        let patterns =
            self.topics
                .topics
                .iter()
                .flat_map(|pattern| match plain_names(as_typed(pattern)) {
                    Some(_) => as_typed(pattern).split('|').flat_map(whole_name).collect(),
                    None => vec![pattern.clone()],
                });
        let unmatched = patterns.filter(|pattern| !names.iter().any(|name| pattern.is_match(name)));
        unmatched
            .map(|pattern| format!("--topics {} matches no topic", as_typed(&pattern)))
            .collect()
    }

    /// Prints the result of [`Self::omissions`], and returns false if it is an error.
    pub(super) async fn warn_of_omissions(&self, cluster: &mut Cluster) -> bool {
        let found = self.omissions(cluster).await;
        match &found {
            Ok(warnings) => warnings.iter().for_each(|text| warn(text)),
            Err(Failure::Said(why)) => warn(why),
            Err(_) => {}
        }
        found.is_ok()
    }

    /// Returns warnings about topics that the cluster's last listing may lack, because ACLs shorten it without notice.
    ///
    /// # Errors
    /// If an ACL hides a topic that `--topics` names.
    pub(crate) async fn omissions(&self, cluster: &mut Cluster) -> Result<Vec<String>, Failure> {
        let (client, role, is_selected) = (&mut cluster.client, cluster.role, self.topics());
        let listed = Vec::from_iter(cluster.topics.keys().map(|name| name.as_str()));
        let mut warnings = self.unmatched(&listed);
        let named = Vec::from_iter(
            self.topics
                .topics
                .iter()
                .map(|pattern| plain_names(as_typed(pattern))),
        );
        let missing = named
            .iter()
            .flatten()
            .flatten()
            .filter(|name| is_selected(name) && !listed.contains(&name.as_str()));
        if let Some(name) = denied(client, missing).await?.first() {
            return Err(Failure::Said(format!(
                "ACLs hide the topic {name} in {role}: allow Describe on it, or remove it from --topics"
            )));
        }
        if !named.is_empty() && named.iter().all(Option::is_some) {
            return Ok(warnings);
        }
        // The broker decides whether an ACL applies to this user, so each denial is tried with a name that it covers.
        let mut probes = BTreeMap::from([(ANY_TOPIC.to_owned(), "topics".to_owned())]);
        let acls = access::read_acls(client).await;
        if let Err(why) = &acls {
            warnings.push(format!(
                "cannot tell whether ACLs hide topics in {role}: {why}"
            ));
        }
        for (name, is_prefix) in acls.iter().flatten().filter_map(access::Acl::denied_topic) {
            let example = format!("{name}x");
            if is_prefix
                && !self
                    .topics
                    .exclude_topics
                    .iter()
                    .any(|pattern| pattern.is_match(&example))
            {
                probes.insert(example, format!("the topics that begin with '{name}'"));
            } else if !is_prefix && name != "*" && is_selected(name) {
                probes.insert(name.to_owned(), format!("the topic {name}"));
            }
        }
        let hidden = denied(client, probes.keys()).await?;
        warnings.extend(hidden.iter().filter_map(|name| probes.get(name)).map(|what| {
            format!("ACLs may hide {what} from this user in {role}, and hidden topics are left out")
        }));
        Ok(warnings)
    }
}

/// Undoes [`whole_name`].
fn as_typed(pattern: &Regex) -> &str {
    let text = pattern.as_str();
    &text["^(?:".len()..text.len() - ")$".len()]
}

/// Returns the topics in a pattern such as `orders|hr.payroll`, or `None` if it is more than a list of names.
fn plain_names(pattern: &str) -> Option<Vec<String>> {
    let is_name = |name: &str| {
        !name.is_empty()
            && name
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
    };
    pattern
        .replace("\\.", ".")
        .split('|')
        .map(|name| is_name(name).then(|| name.to_owned()))
        .collect()
}

/// Returns the names that the user may not describe, whether or not they exist.
pub(super) async fn denied(
    client: &mut Client,
    names: impl Iterator<Item = &String>,
) -> Result<BTreeSet<String>, Failure> {
    let topics = Vec::from_iter(names.map(|name| MetadataRequestTopic {
        name: Some(name.as_str().into()),
        ..Default::default()
    }));
    if topics.is_empty() {
        return Ok(BTreeSet::new());
    }
    let request = MetadataRequest {
        topics: Some(topics),
        allow_auto_topic_creation: false,
        ..Default::default()
    };
    let response = client
        .ask(Whom::Anyone, "describe topics", &request, |_| (0, None))
        .await?;
    let rows = response
        .topics
        .into_iter()
        .filter(|row| row.error_code == ErrorCode::TopicAuthorizationFailed.code());
    Ok(rows.filter_map(|row| Some(row.name?.to_string())).collect())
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
