//! Finds out whether anything still writes to some topics, or commits offsets in them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::wire::Str;
use highwater_core::wire::generated::describe_transactions_response::TransactionState;
use highwater_core::wire::generated::{DescribeTransactionsRequest, ListTransactionsRequest};

use super::Filter;
use super::cluster::{Cluster, Edge};
use super::cut::{Cut, clamp};
use super::error::{Error, Result, check};
use crate::io::clock;
use crate::mirror_retry;
use crate::routing::Route;

/// The states in which a transaction has markers to write.
pub(super) const UNFINISHED: [&str; 4] = [
    "Ongoing",
    "PrepareCommit",
    "PrepareAbort",
    "PrepareEpochFence",
];

pub(super) fn only(topics: &[Str]) -> Filter {
    let topics = BTreeSet::from_iter(topics.iter().cloned());
    Arc::new(move |name| topics.contains(name))
}

impl Cluster {
    /// Sends one request to a transaction's coordinator.
    pub(super) async fn call_coordinator<R: highwater_core::wire::Request>(
        &mut self,
        id: &str,
        request: &R,
    ) -> Result<R::Response> {
        let address = self.client.find(Route::TransactionCoordinator(id)).await?;
        let pending = self.client.send(&address, request).await?;
        Ok(self
            .client
            .answer(&address, pending, self.client.patience)
            .await?)
    }

    /// Returns a transaction if it has markers to write.
    pub(super) async fn unfinished(&mut self, id: &Str) -> Result<Option<TransactionState>> {
        let request = DescribeTransactionsRequest {
            transactional_ids: vec![id.clone()],
        };
        let state = self
            .call_coordinator(id, &request)
            .await?
            .transaction_states
            .pop();
        let state =
            state.filter(|state| state.error_code != ErrorCode::TransactionalIdNotFound.code());
        check(
            state.as_ref().map_or(0, |state| state.error_code),
            None,
            || format!("transactional ID {id} in {}", self.role),
        )?;
        Ok(state.filter(|state| UNFINISHED.contains(&&*state.transaction_state)))
    }

    /// Returns all transactions that have markers to write, or an error if the listing could be incomplete.
    pub async fn open_transactions(&mut self) -> Result<Vec<TransactionState>> {
        let mut open = Vec::new();
        for id in self.list_transactions(&UNFINISHED).await? {
            open.extend(self.unfinished(&id).await?);
        }
        Ok(open)
    }

    /// Returns the IDs of the transactions that are committed, and whose markers are still being written.
    pub async fn committing_transactions(&mut self) -> Result<BTreeSet<Str>> {
        self.list_transactions(&["PrepareCommit"]).await
    }

    async fn list_transactions(&mut self, wanted: &[&str]) -> Result<BTreeSet<Str>> {
        // Only a right for all ids covers this one.
        let request = DescribeTransactionsRequest {
            transactional_ids: vec!["?any".into()],
        };
        let states = self.call(None, &request, None).await?.transaction_states;
        if states
            .iter()
            .any(|state| state.error_code == ErrorCode::TransactionalIdAuthorizationFailed.code())
        {
            return Err(Error::fatal(format!(
                "ACLs may hide transactions in {}: allow Describe on all transactional IDs",
                self.role
            )));
        }
        let request = ListTransactionsRequest {
            state_filters: wanted.iter().copied().map(Str::from).collect(),
            ..Default::default()
        };
        let mut ids = BTreeSet::new();
        for response in self
            .ask_coordinators(TRANSACTIONS_TOPIC, &request, |response| {
                response.transaction_states.is_empty()
            })
            .await?
        {
            check(response.error_code, None, || {
                format!("the transactions of {}", self.role)
            })?;
            ids.extend(
                response
                    .transaction_states
                    .into_iter()
                    .map(|listed| listed.transactional_id),
            );
        }
        Ok(ids)
    }

    /// Returns the log ends and the group offsets of these topics. They are a cut only if nothing is written.
    pub(super) async fn snapshot(
        &mut self,
        topics: &[Str],
        groups: Option<&Filter>,
    ) -> Result<Cut> {
        mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            if let Some(topic) = topics
                .iter()
                .find(|topic| !self.topics.contains_key(*topic))
            {
                return Err(Error::retriable(format!(
                    "{} does not list the topic {topic}",
                    self.role
                )));
            }
            let (mut groups, shares) = self.offsets_and_shares(groups, &only(topics)).await?;
            let ends = self.offsets(&self.places(topics), Edge::LogEnd).await?;
            clamp(&mut groups, &ends);
            Ok(Cut {
                groups,
                shares,
                ends,
            })
        })
    }

    /// Waits for `period`, and returns a sentence for each sign of activity since `before`.
    pub(super) async fn activity_since(
        &mut self,
        before: &Cut,
        groups: Option<&Filter>,
        period: Duration,
    ) -> Result<Vec<String>> {
        let (topics, role, mut signs) = (before.topics(), self.role, Vec::new());
        let mut open = mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            self.open_transactions().await
        })?;
        clock::sleep(period).await;
        // A transaction that has only added a partition still appends a marker. One with offsets does not say for which topics.
        let has_offsets = |one: &TransactionState| {
            groups.is_some() && one.topics.iter().any(|row| row.topic == OFFSETS_TOPIC)
        };
        open.retain(has_offsets);
        let (later, stable) = mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            Ok((
                self.open_transactions().await?,
                self.offsets(&self.places(&topics), Edge::Stable).await?,
            ))
        })?;
        let identity = |one: &TransactionState| (one.producer_id, one.transaction_start_time_ms);
        for one in &later {
            let id = &one.transactional_id;
            if let Some(row) = one.topics.iter().find(|row| {
                self.unprefixed(&row.topic)
                    .is_some_and(|name| topics.contains(&name))
            }) {
                signs.push(format!(
                    "transaction {id} is open on {} in {role}",
                    row.topic
                ));
            } else if open
                .iter()
                .any(|earlier| identity(earlier) == identity(one))
            {
                signs.push(format!("transaction {id} in {role} has stayed open for the quiet period, and may still commit group offsets"));
            }
        }
        let after = self.snapshot(&topics, groups).await?;
        for (place, end) in &after.ends {
            if before.ends.get(place) != Some(end) {
                signs.push(format!("{place} is still written to in {role}"));
            } else if stable.get(place) != Some(end) {
                signs.push(format!(
                    "{place} has an open transaction or uncommitted records in {role}"
                ));
            }
        }
        let moved = after
            .groups
            .iter()
            .filter(|(group, offsets)| before.groups.get(*group) != Some(offsets));
        signs.extend(
            moved.map(|(group, _)| format!("group {group} still commits offsets in {role}")),
        );
        Ok(signs)
    }
}
