//! Fetches from each leader independently, and sends each acknowledgement through the session that holds the record.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::task::Poll;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::ShareFetchResponse;

use super::acknowledgements::{AcknowledgeType, Acknowledgements};
use super::acquired::acquired;
use super::membership::{Identity, Membership};
use super::session::{Session, lost};
use super::{Lock, PartitionId, ShareRecord};
use crate::client::{Client, REST, Whom, passes};
use crate::error::Error;
use crate::io::clock;

/// `fetch.max.wait.ms`. An acknowledgement waits for at most this long behind a fetch.
const MAX_WAIT: Duration = Duration::from_millis(500);

/// A partition is idle after this many empty fetches in a row. The first may be empty because the leader is loading the group's state.
const IDLE_FETCHES: u32 = 2;

/// The assigned partitions that are not backing off, by the address of their leader.
pub(super) type Routes = BTreeMap<String, BTreeSet<PartitionId>>;

#[derive(Debug)]
pub(super) struct Sessions {
    identity: Identity,
    /// By broker address.
    open: BTreeMap<String, Session>,
    next_id: u64,
    names: BTreeMap<Uuid, String>,
    /// Acquired records that no poll has returned yet.
    records: Vec<ShareRecord>,
    /// By session id.
    pending: BTreeMap<u64, Acknowledgements>,
    /// How many fetches of each partition have been empty since it last had records or an error.
    empty_fetches: BTreeMap<PartitionId, u32>,
    /// The number of the fetch that last went to each broker.
    last_fetch: BTreeMap<String, u64>,
    fetches: u64,
    /// Partitions whose last fetch failed, and when to retry them.
    backoff: BTreeMap<PartitionId, Duration>,
    /// When retriable errors become fatal. Cleared when records arrive or all partitions have recovered.
    deadline: Option<Duration>,
    is_metadata_stale: bool,
}

impl Sessions {
    pub(super) fn new(identity: Identity) -> Self {
        Self {
            identity,
            open: BTreeMap::new(),
            next_id: 0,
            names: BTreeMap::new(),
            records: Vec::new(),
            pending: BTreeMap::new(),
            empty_fetches: BTreeMap::new(),
            last_fetch: BTreeMap::new(),
            fetches: 0,
            backoff: BTreeMap::new(),
            deadline: None,
            is_metadata_stale: false,
        }
    }

    pub(super) fn has_records(&self) -> bool {
        !self.records.is_empty()
    }

    pub(super) fn take_records(&mut self) -> Vec<ShareRecord> {
        std::mem::take(&mut self.records)
    }

    pub(super) fn is_idle(&self, assignment: &BTreeSet<PartitionId>) -> bool {
        let is_idle = |partition| self.empty_fetches.get(partition) >= Some(&IDLE_FETCHES);
        !self.has_records() && assignment.iter().all(is_idle)
    }

    pub(super) fn acknowledge(&mut self, lock: Lock, kind: AcknowledgeType) {
        let (session, partition, offset) = lock;
        let pending = self.pending.entry(session).or_default();
        pending.add(partition, offset, offset, kind as i8);
    }

    pub(super) fn has_acknowledgements(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Starts a fetch to the leaders that have none in flight. Together, all fetches in flight acquire at most `max_records`.
    pub(super) fn start_fetches(&mut self, client: &Client, routes: Routes, max_records: usize) {
        self.open.retain(|_, session| !session.is_broken());
        let mut leaders = Vec::from_iter(routes);
        let share = max_records.div_ceil(leaders.len().max(1));
        // With fewer records than leaders, the leaders take turns, and a round should not take longer than one wait.
        let wait = MAX_WAIT / leaders.len().div_ceil(max_records).max(1) as u32;
        let reserved: usize = self.open.values().filter_map(Session::reserved).sum();
        let mut budget = max_records.saturating_sub(reserved);
        leaders.sort_by_key(|(address, _)| self.last_fetch.get(address).copied());
        for (address, partitions) in leaders {
            if budget == 0 {
                break;
            }
            let session = self.open.entry(address.clone()).or_insert_with(|| {
                self.next_id += 1;
                Session::new(self.next_id, &address, self.identity.clone())
            });
            if session.reserved().is_none() {
                session.start_fetch(client, partitions, share.min(budget), wait);
                budget -= share.min(budget);
                self.fetches += 1;
                self.last_fetch.insert(address, self.fetches);
            }
        }
    }

    pub(super) async fn route(
        &mut self,
        client: &mut Client,
        membership: &Membership,
    ) -> Result<Routes, Error> {
        let (assignment, now) = (membership.assignment(), clock::mono());
        self.backoff.retain(|one, _| assignment.contains(one));
        self.empty_fetches.retain(|one, _| assignment.contains(one));
        if self.backoff.is_empty() {
            self.deadline = None;
        }
        let is_due = |one: &PartitionId| self.backoff.get(one).is_none_or(|at| *at <= now);
        let due = Vec::from_iter(assignment.iter().copied().filter(is_due));
        let mut lookup_error = None;
        if std::mem::take(&mut self.is_metadata_stale)
            || due.iter().any(|one| self.leader(client, *one).is_none())
        {
            lookup_error = self.refresh_metadata(client, membership).await.err();
        }
        let (mut leaders, mut leaderless) = (BTreeMap::<_, BTreeSet<_>>::new(), Vec::new());
        for partition in due {
            match self.leader(client, partition) {
                Some(address) => drop(leaders.entry(address).or_default().insert(partition)),
                None => leaderless.push(partition),
            }
        }
        if let Some(first) = leaderless.first() {
            let code = ErrorCode::LeaderNotAvailable.code();
            let error =
                lookup_error.unwrap_or_else(|| Error::refused(self.name(*first), code, None));
            self.retry(client, leaderless, error)?;
        }
        Ok(leaders)
    }

    fn leader(&self, client: &Client, (topic, partition): PartitionId) -> Option<String> {
        client.leader(self.names.get(&topic)?, partition).cloned()
    }

    fn name(&self, (topic, partition): PartitionId) -> String {
        match self.names.get(&topic) {
            Some(name) => format!("{name}-{partition}"),
            None => format!("partition {partition} of topic ID {topic}"),
        }
    }

    async fn refresh_metadata(
        &mut self,
        client: &mut Client,
        membership: &Membership,
    ) -> Result<(), Error> {
        let topics = Vec::from_iter(membership.topics.iter().map(|topic| topic.as_str()));
        let mut result = Ok(());
        for topic in client.metadata(&topics, false).await?.topics {
            let name = topic.name.as_deref().unwrap_or_default().to_owned();
            match topic.error_code {
                0 => drop(self.names.insert(topic.topic_id, name)),
                code => result = Err(Error::refused(format!("topic {name}"), code, None)),
            }
        }
        result
    }

    /// Handles the next response from any broker. Returns without one at the time `until`, or when a retry is due.
    /// Safe to cancel, because the sessions own their fetches.
    pub(super) async fn await_response(
        &mut self,
        client: &mut Client,
        until: Duration,
    ) -> Result<(), Error> {
        let mut wait = until.saturating_sub(clock::mono());
        if !self.backoff.is_empty() {
            wait = wait.min(REST);
        }
        let (open, last_fetch) = (&mut self.open, &self.last_fetch);
        let next = poll_fn(|context| {
            // The oldest fetch comes first, so that a fast broker cannot starve the others.
            let mut sessions = Vec::from_iter(open.iter_mut());
            sessions.sort_by_key(|(address, _)| last_fetch.get(*address));
            for (address, session) in sessions {
                if let Poll::Ready(outcome) = session.poll_fetch(context) {
                    return Poll::Ready((address.clone(), outcome));
                }
            }
            Poll::Pending
        });
        let (address, outcome) = tokio::select! {
            biased;
            next = next => next,
            () = clock::sleep(wait) => return Ok(()),
        };
        self.receive(client, &address, outcome)
    }

    /// Waits for all fetches in flight. Safe to cancel.
    pub(super) async fn finish_fetches(&mut self, client: &mut Client) -> Result<(), Error> {
        for address in Vec::from_iter(self.open.keys().cloned()) {
            self.finish_fetch(client, &address).await?;
        }
        Ok(())
    }

    async fn finish_fetch(&mut self, client: &mut Client, address: &str) -> Result<(), Error> {
        let session = self.open.get_mut(address);
        let Some(session) = session.filter(|session| session.reserved().is_some()) else {
            return Ok(());
        };
        let outcome = poll_fn(|context| session.poll_fetch(context)).await;
        self.receive(client, address, outcome)
    }

    fn receive(
        &mut self,
        client: &mut Client,
        address: &str,
        outcome: Result<ShareFetchResponse, Error>,
    ) -> Result<(), Error> {
        let session = &self.open[address];
        let (id, mut empty) = (session.id, session.partitions.clone());
        let response = match outcome {
            Ok(response) => response,
            Err(error) => {
                self.discard(client, address, &error);
                return self.retry(client, empty, error);
            }
        };
        // An error must not end the loop, because later partitions may have acquired records.
        let mut result = Ok(());
        for topic in response.responses {
            for data in topic.partitions {
                let partition = (topic.topic_id, data.partition_index);
                if data.error_code != 0 {
                    let message = data.error_message.as_deref();
                    let error = Error::refused(self.name(partition), data.error_code, message);
                    empty.remove(&partition);
                    let retried = self.retry(client, [partition], error);
                    result = result.and(retried);
                } else if !data.acquired_records.is_empty() {
                    let name = self.names.get(&topic.topic_id).map_or("", String::as_str);
                    let found = acquired(name, data);
                    for (first, last, kind) in found.unused {
                        let pending = self.pending.entry(id).or_default();
                        pending.add(partition, first, last, kind);
                    }
                    let records = found.records.into_iter();
                    self.records
                        .extend(records.map(|(record, delivery_count)| ShareRecord {
                            record,
                            delivery_count,
                            topic_id: topic.topic_id,
                            session: id,
                        }));
                    empty.remove(&partition);
                    self.empty_fetches.remove(&partition);
                    self.backoff.remove(&partition);
                    self.deadline = None;
                    if let Some(error) = found.error {
                        result = result.and(Err(error));
                    }
                }
            }
        }
        for partition in empty {
            self.backoff.remove(&partition);
            let count = self.empty_fetches.entry(partition).or_default();
            *count = count.saturating_add(1);
        }
        result
    }

    /// Drops a failed session, with its records that the application has not seen.
    fn discard(&mut self, client: &mut Client, address: &str, error: &Error) {
        if let Some(session) = self.open.remove(address) {
            self.records.retain(|record| record.session != session.id);
        }
        if error.code().is_none() {
            // The client's own connection to this broker is probably dead too.
            client.links.remove(address);
            client.shunned = Some(address.to_owned());
        }
    }

    /// Schedules another attempt for `partitions`, and returns `error` if the application should see it.
    fn retry(
        &mut self,
        client: &Client,
        partitions: impl IntoIterator<Item = PartitionId>,
        error: Error,
    ) -> Result<(), Error> {
        let now = clock::mono();
        self.is_metadata_stale = true;
        for partition in partitions {
            self.empty_fetches.remove(&partition);
            self.backoff.insert(partition, now + REST);
        }
        let deadline = *self
            .deadline
            .get_or_insert_with(|| now.saturating_add(client.retry_timeout));
        if passes(Whom::Leader("", 0), &error) && now < deadline {
            return Ok(());
        }
        self.deadline = None;
        Err(error)
    }

    /// Sends all pending acknowledgements, and returns the first error.
    pub(super) async fn commit(&mut self, client: &mut Client) -> Result<(), Error> {
        let mut result = Ok(());
        while let Some(&id) = self.pending.keys().next() {
            result = result.and(self.commit_session(client, id).await);
        }
        result
    }

    async fn commit_session(&mut self, client: &mut Client, id: u64) -> Result<(), Error> {
        let found = self.open.iter().find(|(_, session)| session.id == id);
        let address = found
            .map(|(address, _)| address.clone())
            .unwrap_or_default();
        // A session's requests are numbered, so the acknowledgements must wait for its fetch.
        let fetched = self.finish_fetch(client, &address).await;
        let pending = self.pending.remove(&id).unwrap_or_default();
        let Some(session) = self.open.get_mut(&address) else {
            return Err(lost(&self.identity));
        };
        let acknowledged = session.acknowledge(&pending, client.patience).await;
        let response = acknowledged.inspect_err(|error| self.discard(client, &address, error))?;
        for topic in &response.responses {
            if let Some(failed) = topic.partitions.iter().find(|one| one.error_code != 0) {
                let name = self.name((topic.topic_id, failed.partition_index));
                return Err(Error::refused(
                    format!("acknowledgements for {name}"),
                    failed.error_code,
                    failed.error_message.as_deref(),
                ));
            }
        }
        fetched
    }

    /// Closes all sessions, which releases the records that they still hold.
    pub(super) async fn close(&mut self, client: &mut Client) {
        // A session that fails here has lost its connection, and with it its locks.
        let _ = self.finish_fetches(client).await;
        for session in std::mem::take(&mut self.open).into_values() {
            session.close(client.patience).await;
        }
    }
}
