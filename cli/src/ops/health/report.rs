//! The results of the health checks. The fields are the keys of their JSON output.

use std::collections::BTreeSet;

use highwater_client::health::{Diagnosis, Found, Health, Problem, ids};
use highwater_core::finding::{Cause, Kind};
use serde::Serialize;
use serde_json::{Value, json};

use crate::ops::moves::Move;
use crate::ops::quorum::Progress;
use crate::ops::topics::{self, is_offline};

/// A diagnosis has this many findings of each problem. With a broker down, there can be one for every partition.
const MAX_FINDINGS: usize = 100;

#[derive(Serialize)]
pub(crate) struct Report {
    pub(crate) healthy: bool,
    pub(crate) cluster: String,
    pub(crate) controller: Option<i32>,
    pub(crate) silent_voters: Vec<i32>,
    pub(crate) nodes_that_went_back: BTreeSet<i32>,
    pub(crate) nodes_of_another_cluster: BTreeSet<i32>,
    pub(crate) wrong_clock_nodes: BTreeSet<i32>,
    pub(crate) live_brokers: Vec<i32>,
    pub(crate) dead_brokers: Vec<i32>,
    pub(crate) unreachable_brokers: Vec<i32>,
    pub(crate) topics: usize,
    pub(crate) partitions: usize,
    pub(crate) offline_partitions: Vec<String>,
    pub(crate) under_replicated_partitions: Vec<String>,
    pub(crate) under_min_isr_partitions: Vec<String>,
    pub(crate) non_preferred_leaders: Vec<String>,
    pub(crate) corrupt_replicas: Vec<String>,
    pub(crate) failed_replicas: Vec<String>,
    pub(crate) suspended_replicas: Vec<String>,
    pub(crate) lost_replicas: Vec<String>,
    pub(crate) unrecovered_replicas: Vec<String>,
    pub(crate) unrecovered_objects: Vec<String>,
    pub(crate) lost_objects: Vec<String>,
    pub(crate) unreadable_objects: Vec<String>,
    pub(crate) groups_beyond_log_end: Vec<String>,
    pub(crate) groups_before_log_start: Vec<String>,
    pub(crate) hanging_transactions: Vec<String>,
    pub(crate) rolled_back_producers: BTreeSet<String>,
    pub(crate) failing_store_brokers: BTreeSet<i32>,
    pub(crate) wrong_store_brokers: BTreeSet<i32>,
    pub(crate) other_histories: Vec<String>,
    pub(crate) short_internal_topics: Vec<String>,
    pub(crate) differing_defaults: Vec<String>,
    pub(crate) incomplete_checks: Vec<&'static str>,
    pub(crate) diagnoses: Vec<Value>,
    /// The names of the problems that fail the check, without their consequences.
    #[serde(skip)]
    pub(crate) problems: Vec<&'static str>,
}

impl From<&Health> for Report {
    fn from(health: &Health) -> Self {
        let seen = &health.seen;
        let of = |kind| health.findings.iter().filter(move |it| it.kind == kind);
        let labels = |kind| Vec::from_iter(of(kind).map(Found::label));
        let sorted = |kinds: &[Kind]| {
            Vec::from_iter(BTreeSet::from_iter(
                kinds.iter().flat_map(|kind| labels(*kind)),
            ))
        };
        let nodes = |kind| BTreeSet::from_iter(of(kind).filter_map(Found::node));
        let partitions = || {
            seen.topics.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(move |one| (topics::name(topic), one))
            })
        };
        let moved = partitions().filter(|(_, one)| {
            !is_offline(one) && one.replica_nodes.first() != Some(&one.leader_id)
        });
        let failures = health
            .diagnoses
            .iter()
            .filter(|it| !it.problem.is_warning());
        Self {
            healthy: health.is_healthy(),
            cluster: seen.brokers.cluster_id.clone(),
            controller: seen.controller,
            silent_voters: seen.silent_voters.clone(),
            nodes_that_went_back: nodes(Kind::WentBack),
            nodes_of_another_cluster: nodes(Kind::ForeignNode),
            wrong_clock_nodes: nodes(Kind::WrongClock),
            live_brokers: seen.live.clone(),
            dead_brokers: ids(&seen.brokers.dead),
            unreachable_brokers: seen.unreachable.clone(),
            topics: seen.topics.len(),
            partitions: partitions().count(),
            offline_partitions: labels(Kind::OfflinePartition),
            under_replicated_partitions: labels(Kind::UnderReplicated),
            under_min_isr_partitions: of(Kind::UnderReplicated)
                .filter(|it| it.cause == Some(Cause::BelowMinIsr))
                .map(Found::label)
                .collect(),
            non_preferred_leaders: moved
                .map(|(topic, one)| format!("{topic}-{}", one.partition_index))
                .collect(),
            corrupt_replicas: sorted(&[Kind::CorruptReplica]),
            failed_replicas: sorted(&[Kind::FailedReplica]),
            suspended_replicas: sorted(&[Kind::SuspendedReplica]),
            lost_replicas: sorted(&[Kind::LostReplica]),
            unrecovered_replicas: sorted(&[
                Kind::LaterMetadata,
                Kind::RolledBack,
                Kind::UnrecoveredCopy,
            ]),
            unrecovered_objects: sorted(&[Kind::UnrecoveredObjects]),
            lost_objects: sorted(&[Kind::LostObject]),
            unreadable_objects: sorted(&[Kind::UnreadableObject]),
            groups_beyond_log_end: labels(Kind::GroupBeyondEnd),
            groups_before_log_start: labels(Kind::GroupBeforeStart),
            hanging_transactions: labels(Kind::HangingTransaction),
            rolled_back_producers: of(Kind::RolledBackProducer).map(Found::label).collect(),
            failing_store_brokers: nodes(Kind::FailingStore),
            wrong_store_brokers: nodes(Kind::WrongStore),
            other_histories: sorted(&[Kind::OtherHistory]),
            short_internal_topics: sorted(&[Kind::ShortInternalTopic]),
            differing_defaults: labels(Kind::DifferingDefault),
            incomplete_checks: health.incomplete.clone(),
            diagnoses: health.diagnoses.iter().map(diagnosis).collect(),
            problems: failures.map(|it| it.problem.name).collect(),
        }
    }
}

fn diagnosis(diagnosis: &Diagnosis) -> Value {
    let part = |(problem, findings): (&Problem, &Vec<Found>)| json!({"problem": problem.name, "count": findings.len(), "findings": Vec::from_iter(findings.iter().take(MAX_FINDINGS).map(finding))});
    let mut row = part((&diagnosis.problem, &diagnosis.findings));
    row["is_warning"] = diagnosis.problem.is_warning().into();
    row["consequences"] = diagnosis.consequences.iter().map(part).collect();
    row["commands"] = diagnosis.commands().into();
    row["manual"] = diagnosis.problem.manual().into();
    row
}

fn finding(found: &Found) -> Value {
    json!({
        "kind": found.kind.name(),
        "subject": &*found.subject,
        "broker": found.broker,
        "cause": found.cause.map(Cause::name),
        "first_offset": found.offsets.as_ref().map(|it| it.start),
        "end_offset": found.offsets.as_ref().map(|it| it.end),
        "text": found.to_string(),
    })
}

#[derive(Serialize)]
pub(crate) struct StopCheck {
    pub(crate) node: i32,
    pub(crate) can_stop: bool,
    pub(crate) loses_quorum: bool,
    pub(crate) partitions_at_risk: Vec<String>,
    #[serde(skip)]
    pub(crate) problems: Vec<&'static str>,
}

#[derive(Serialize)]
pub(crate) struct Overview {
    #[serde(flatten)]
    pub(crate) report: Report,
    pub(crate) is_quorum_denied: bool,
    pub(crate) brokers: Vec<Value>,
    pub(crate) voters: Vec<Progress>,
    /// `None` if the reassignments are unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) moves: Option<Vec<Move>>,
}
