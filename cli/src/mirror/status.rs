//! `highwater mirror status` and `verify`.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::mirror::{
    GroupsAhead, Kind, Lag, Mirror, Problem, State, Survey, TopicStatus,
};
use highwater_client::mirror_retry;
use highwater_core::wire::Str;
use serde_json::{Value, json};

use super::progress;
use super::selection::Selection;
use crate::out::{Failure, Out, warn};

const NOT_A_MIRROR: &str =
    "it is not copied, because this cluster has a topic of its own with that name";

async fn survey(mirror: &mut Mirror) -> Result<Survey, Failure> {
    let survey = mirror_retry!(mirror.source.retry_timeout(), mirror.survey().await)?;
    match survey.0.is_empty() {
        true => Err(Failure::Said("no topic matches".to_owned())),
        false => Ok(survey),
    }
}

/// The lag and the groups of each topic, which both commands show.
struct Overview {
    topics: Vec<TopicStatus>,
    ahead: Option<GroupsAhead>,
    /// A named topic is hidden, or group offsets are blocked.
    has_failed: bool,
}

impl Overview {
    /// Also prints the warnings.
    async fn read(mirror: &mut Mirror, survey: &Survey, selection: &Selection) -> Self {
        let is_complete = selection.warn_of_omissions(&mut mirror.source).await;
        let (mut topics, timeout) = (mirror.status(survey).await, mirror.source.retry_timeout());
        let published = mirror_retry!(timeout, {
            mirror.destination.refresh().await?;
            mirror.add_published(&mut topics).await
        });
        if let Err(error) = published {
            warn(&format!("the copier's state is unknown: {error}"));
        }
        let ahead = mirror.groups_ahead(survey).await;
        let ahead = ahead
            .inspect_err(|error| warn(&format!("cannot compare the groups: {error}")))
            .ok();
        let problems = Vec::from_iter(
            topics
                .iter()
                .filter_map(|topic| topic.offsets_problem.as_ref()),
        );
        for text in BTreeSet::from_iter(problems.iter().map(|problem| &problem.text)) {
            warn(&format!("group offsets are held back: {text}"));
        }
        let has_failed = !is_complete || problems.into_iter().any(Problem::is_failure);
        Self {
            topics,
            ahead: ahead.filter(|_| selection.groups().is_some()),
            has_failed,
        }
    }

    /// Adds the fields about groups to the rows, and prints them.
    fn print(&self, columns: &[&str], rows: &mut [Value], out: &mut Out) -> Result<(), Failure> {
        let topics = BTreeMap::from_iter(self.topics.iter().map(|one| (one.topic.as_str(), one)));
        for row in &mut *rows {
            let topic = topics[row["topic"].as_str().expect("each row has a topic")];
            let names = |groups: &BTreeMap<Str, BTreeSet<Str>>| {
                Value::from_iter(
                    groups
                        .get(&topic.topic)
                        .into_iter()
                        .flatten()
                        .map(Str::as_str),
                )
            };
            row["offsets_age_seconds"] = json!(topic.offsets_age_seconds());
            row["offsets_problem"] = json!(topic.offsets_problem.as_ref().map(|one| &one.text));
            row["groups_ahead_in_source"] =
                json!(self.ahead.as_ref().map(|all| names(&all.in_source)));
            row["groups_ahead_here"] =
                json!(self.ahead.as_ref().map(|all| names(&all.in_destination)));
        }
        out.rows(
            &[columns, &["offsets_age_seconds", "problem"]].concat(),
            rows,
        )?;
        let Some(ahead) = self.ahead.as_ref().filter(|_| !out.is_json()) else {
            return Ok(());
        };
        for (groups, title) in [
            (
                &ahead.in_source,
                "the source, and need `highwater mirror move-group` before they run here",
            ),
            (&ahead.in_destination, "this cluster"),
        ] {
            let names = Vec::from_iter(BTreeSet::from_iter(
                groups.values().flatten().map(Str::as_str),
            ));
            if !names.is_empty() {
                out.text(&format!(
                    "groups that have read on in {title}: {}",
                    names.join(", ")
                ))?;
            }
        }
        Ok(())
    }
}

pub(super) async fn status(
    mut mirror: Mirror,
    selection: &Selection,
    by_partition: bool,
    out: &mut Out,
) -> Result<(), Failure> {
    let (survey, mut rows) = (survey(&mut mirror).await?, Vec::new());
    let overview = Overview::read(&mut mirror, &survey, selection).await;
    let mut has_failed = overview.has_failed;
    for topic in &overview.topics {
        has_failed |= topic.problem.as_ref().is_some_and(Problem::is_failure);
        let is_ahead = topic
            .partitions
            .iter()
            .any(|one| one.end.is_some() && one.copied > one.end);
        has_failed |= is_ahead || matches!(topic.state, State::Stopped(_));
        let problem = match &topic.state {
            _ if is_ahead => {
                Some("the copy is ahead of its original; run `highwater mirror verify`")
            }
            State::Independent => Some(NOT_A_MIRROR),
            state => state
                .problem()
                .or_else(|| topic.problem.as_ref().map(|one| one.text.as_str())),
        };
        let row = |lag: Lag| {
            json!({
                "topic": topic.topic.as_str(),
                "state": topic.state.name(),
                "lag_records": lag.records,
                "lag_seconds": lag.ms.map(|ms| ms as f64 / 1000.0),
                "problem": problem,
            })
        };
        if !by_partition || topic.partitions.is_empty() {
            rows.push(row(topic.lag()));
            continue;
        }
        for one in &topic.partitions {
            let mut row = row(one.lag);
            (row["partition"], row["end"], row["copied"]) =
                (json!(one.partition), json!(one.end), json!(one.copied));
            rows.push(row);
        }
    }
    let offsets: &[&str] = if by_partition {
        &["partition", "end", "copied"]
    } else {
        &[]
    };
    let columns = [
        &["topic", "state"],
        offsets,
        &["lag_records", "lag_seconds"],
    ]
    .concat();
    overview.print(&columns, &mut rows, out)?;
    match has_failed {
        true => Err(Failure::Told),
        false => Ok(()),
    }
}

pub(super) async fn verify(
    mut mirror: Mirror,
    selection: &Selection,
    out: &mut Out,
) -> Result<(), Failure> {
    let (survey, mut rows) = (survey(&mut mirror).await?, Vec::new());
    for (topic, pair) in &survey.0 {
        if matches!(pair.state, State::Missing | State::Orphaned) {
            rows.push(json!({"topic": topic.as_str(), "result": "unknown", "problem": pair.state.problem()}));
            continue;
        }
        progress(&format!("comparing {topic}"));
        let original = if pair.state == State::Promoted {
            &mirror.destination
        } else {
            &mirror.source
        };
        for place in original.places(std::slice::from_ref(topic)) {
            let mut is_retry = false;
            let compared = mirror_retry!(mirror.source.retry_timeout(), {
                if std::mem::replace(&mut is_retry, true) {
                    mirror.source.refresh().await?;
                    mirror.destination.refresh().await?;
                }
                match pair.state {
                    State::Promoted => mirror.verify_back(&place).await,
                    _ => mirror.verify(&place, pair.is_compacted).await,
                }
            });
            let mut row = match compared {
                Ok(found)
                    if pair.state == State::Independent && found.upto < found.original_end =>
                {
                    json!({"result": "different", "problem": NOT_A_MIRROR})
                }
                Ok(found) if found.upto <= found.from && found.upto < found.original_end => {
                    json!({"result": "unknown", "problem": "none of its records is copied yet"})
                }
                Ok(found) => json!({
                    "result": if pair.state.problem().is_some() { "stopped" } else { "equal" },
                    "from": found.from,
                    "upto": found.upto,
                    "records": found.equal_records,
                    "not_copied": found.original_end - found.upto,
                    "problem": pair.state.problem(),
                }),
                Err(error) => {
                    json!({"result": if error.kind == Kind::Diverged { "different" } else { "unknown" }, "problem": error.to_string()})
                }
            };
            (row["topic"], row["partition"]) = (json!(topic.as_str()), json!(place.1));
            rows.push(row);
        }
    }
    let overview = Overview::read(&mut mirror, &survey, selection).await;
    overview.print(
        &[
            "topic",
            "partition",
            "result",
            "from",
            "upto",
            "records",
            "not_copied",
        ],
        &mut rows,
        out,
    )?;
    (!overview.has_failed && rows.iter().all(|row| row["result"] == "equal"))
        .then_some(())
        .ok_or(Failure::Told)
}
