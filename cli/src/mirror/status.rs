//! `highwater mirror status` and `verify`.

use highwater_client::mirror::{Kind, Lag, Mirror, State, Survey};
use highwater_client::mirror_retry;
use serde_json::json;

use super::progress;
use crate::out::{Failure, Out};

const NOT_A_MIRROR: &str =
    "it is not copied, because this cluster has a topic of its own with that name";

async fn survey(mirror: &mut Mirror) -> Result<Survey, Failure> {
    let survey = mirror_retry!(mirror.source.retry_timeout(), mirror.survey().await)?;
    match survey.0.is_empty() {
        true => Err(Failure::Said("no topic matches".to_owned())),
        false => Ok(survey),
    }
}

pub(super) async fn status(
    mut mirror: Mirror,
    by_partition: bool,
    out: &mut Out,
) -> Result<(), Failure> {
    let (survey, mut rows) = (survey(&mut mirror).await?, Vec::new());
    let mut has_failed = false;
    for topic in mirror.status(&survey).await {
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
            state => state.problem(),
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
    out.rows(
        &[
            &["topic", "state"],
            offsets,
            &["lag_records", "lag_seconds", "problem"],
        ]
        .concat(),
        &rows,
    )?;
    match has_failed {
        true => Err(Failure::Told),
        false => Ok(()),
    }
}

pub(super) async fn verify(mut mirror: Mirror, out: &mut Out) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for (topic, pair) in survey(&mut mirror).await?.0 {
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
        for place in original.places(std::slice::from_ref(&topic)) {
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
    out.rows(
        &[
            "topic",
            "partition",
            "result",
            "from",
            "upto",
            "records",
            "not_copied",
            "problem",
        ],
        &rows,
    )?;
    rows.iter()
        .all(|row| row["result"] == "equal")
        .then_some(())
        .ok_or(Failure::Told)
}
