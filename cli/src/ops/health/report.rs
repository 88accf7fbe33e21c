//! The results of the health checks. The fields are the keys of their JSON output.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::ops::brokers::Broker;
use crate::ops::moves::Move;
use crate::ops::quorum::Progress;

#[derive(Serialize)]
pub(crate) struct Report {
    pub(crate) healthy: bool,
    pub(crate) cluster: String,
    pub(crate) controller: Option<i32>,
    pub(crate) silent_voters: Vec<i32>,
    pub(crate) nodes_that_went_back: BTreeSet<i32>,
    pub(crate) nodes_of_another_cluster: BTreeSet<i32>,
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
    pub(crate) lost_replicas: Vec<String>,
    pub(crate) unrecovered_replicas: Vec<String>,
    pub(crate) unrecovered_objects: Vec<String>,
    pub(crate) lost_objects: Vec<String>,
    pub(crate) unreadable_objects: Vec<String>,
    pub(crate) groups_beyond_log_end: Vec<String>,
    pub(crate) hanging_transactions: Vec<String>,
    pub(crate) rolled_back_producers: BTreeSet<String>,
    pub(crate) failing_store_brokers: BTreeSet<i32>,
    pub(crate) wrong_store_brokers: BTreeSet<i32>,
    pub(crate) other_histories: Vec<String>,
    pub(crate) short_internal_topics: Vec<String>,
    pub(crate) differing_defaults: Vec<String>,
    pub(crate) incomplete_checks: Vec<&'static str>,
    /// The checks that have failed.
    #[serde(skip)]
    pub(crate) problems: Vec<&'static str>,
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
    pub(crate) brokers: Vec<Broker>,
    pub(crate) voters: Vec<Progress>,
    /// `None` if the reassignments are unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) moves: Option<Vec<Move>>,
}
