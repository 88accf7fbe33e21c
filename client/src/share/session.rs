//! A share session with one broker. It has its own connection, and the broker ends its locks when that closes.

use std::collections::BTreeSet;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::wire::generated::share_fetch_request::{
    FetchPartition, FetchTopic, ForgottenTopic,
};
use highwater_core::wire::generated::{
    ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
};
use highwater_core::wire::{Request, Uuid};

use super::PartitionId;
use super::acknowledgements::Acknowledgements;
use super::membership::Identity;
use crate::client::Client;
use crate::error::Error;
use crate::fetch::ANSWER_BYTES;
use crate::link::{Link, request_error};

const FINAL_EPOCH: i32 = -1;

/// The `ShareAcquireMode` in which `MaxRecords` is a strict limit (KIP-1206).
const RECORD_LIMIT: i8 = 1;

type Fetch = Pin<Box<dyn Future<Output = Result<(Link, ShareFetchResponse), Error>> + Send>>;

/// After any error, the session must be dropped.
pub(super) struct Session {
    /// Tells this session from earlier ones with the same broker.
    pub(super) id: u64,
    address: String,
    identity: Identity,
    /// The epoch of the next request. Epoch 0 opens the session.
    epoch: i32,
    /// `None` before the first response, while a request is in flight, and after a failed one.
    link: Option<Link>,
    /// The partitions of the latest fetch.
    pub(super) partitions: BTreeSet<PartitionId>,
    /// The fetch in flight, and the number of records that it may acquire.
    fetch: Option<(Fetch, usize)>,
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session")
            .field("id", &self.id)
            .field("epoch", &self.epoch)
            .finish_non_exhaustive()
    }
}

impl Session {
    pub(super) fn new(id: u64, address: &str, identity: Identity) -> Self {
        Self {
            id,
            address: address.to_owned(),
            identity,
            epoch: 0,
            link: None,
            partitions: BTreeSet::new(),
            fetch: None,
        }
    }

    /// Returns the number of records that the fetch in flight may acquire, if there is one.
    pub(super) fn reserved(&self) -> Option<usize> {
        self.fetch.as_ref().map(|(_, max_records)| *max_records)
    }

    /// Returns true if the session was opened, and has lost its connection.
    pub(super) fn is_broken(&self) -> bool {
        self.epoch != 0 && self.link.is_none() && self.fetch.is_none()
    }

    pub(super) fn start_fetch(
        &mut self,
        client: &Client,
        partitions: BTreeSet<PartitionId>,
        max_records: usize,
        wait: Duration,
    ) {
        let topics = by_topic(partitions.iter()).map(|(topic_id, indexes)| {
            let partitions = indexes.into_iter().map(|partition_index| FetchPartition {
                partition_index,
                ..FetchPartition::default()
            });
            FetchTopic {
                topic_id,
                partitions: partitions.collect(),
            }
        });
        let forgotten = by_topic(self.partitions.difference(&partitions));
        let limit = i32::try_from(max_records).unwrap_or(i32::MAX);
        let request = ShareFetchRequest {
            group_id: Some(self.identity.group.clone()),
            member_id: Some(self.identity.member.clone()),
            share_session_epoch: self.epoch,
            max_wait_ms: wait.as_millis() as i32,
            min_bytes: 1,
            max_bytes: ANSWER_BYTES,
            max_records: limit,
            batch_size: limit,
            share_acquire_mode: RECORD_LIMIT,
            topics: topics.collect(),
            forgotten_topics_data: forgotten
                .map(|(topic_id, partitions)| ForgottenTopic {
                    topic_id,
                    partitions,
                })
                .collect(),
            ..ShareFetchRequest::default()
        };
        self.advance_epoch();
        self.partitions = partitions;
        let (link, address, timeout) = (self.link.take(), self.address.clone(), client.patience);
        let (client_id, security) = (client.name.clone(), client.security.clone());
        let fetch = async move {
            let mut link = match link {
                Some(link) => link,
                None => Link::open(&address, &client_id, timeout, &security).await?,
            };
            let response = exchange(&mut link, &address, &request, timeout + wait).await?;
            link.throttle(response.throttle_time_ms);
            Ok((link, response))
        };
        self.fetch = Some((Box::pin(fetch), max_records));
    }

    /// Polls the fetch in flight. Without one, it is always pending.
    pub(super) fn poll_fetch(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<ShareFetchResponse, Error>> {
        let Some((fetch, _)) = &mut self.fetch else {
            return Poll::Pending;
        };
        let outcome = ready!(fetch.as_mut().poll(context));
        self.fetch = None;
        let (link, response) = outcome?;
        self.check(response.error_code, response.error_message.as_deref())?;
        self.link = Some(link);
        Poll::Ready(Ok(response))
    }

    /// Sends acknowledgements. No fetch may be in flight. The response may still have errors for single partitions.
    pub(super) async fn acknowledge(
        &mut self,
        pending: &Acknowledgements,
        timeout: Duration,
    ) -> Result<ShareAcknowledgeResponse, Error> {
        let request = ShareAcknowledgeRequest {
            group_id: Some(self.identity.group.clone()),
            member_id: Some(self.identity.member.clone()),
            share_session_epoch: self.epoch,
            is_renew_ack: pending.has_renewal(),
            topics: pending.topics(),
            ..ShareAcknowledgeRequest::default()
        };
        self.advance_epoch();
        let mut link = self.link.take().ok_or_else(|| lost(&self.identity))?;
        let response = exchange(&mut link, &self.address, &request, timeout).await?;
        self.check(response.error_code, response.error_message.as_deref())?;
        link.throttle(response.throttle_time_ms);
        self.link = Some(link);
        Ok(response)
    }

    /// Closes the session, and waits until the broker has released its records.
    pub(super) async fn close(mut self, timeout: Duration) {
        self.epoch = FINAL_EPOCH;
        // If this fails, closing the connection releases them a moment later.
        let _ = self
            .acknowledge(&Acknowledgements::default(), timeout)
            .await;
    }

    fn advance_epoch(&mut self) {
        self.epoch = self.epoch.checked_add(1).unwrap_or(1);
    }

    fn check(&self, code: i16, message: Option<&str>) -> Result<(), Error> {
        match code {
            0 => Ok(()),
            _ => Err(Error::refused(
                format!("share group {} at {}", self.identity.group, self.address),
                code,
                message,
            )),
        }
    }
}

/// Returns the error for acknowledgements whose session has ended.
pub(super) fn lost(identity: &Identity) -> Error {
    Error::refused(
        format!("acknowledgements of share group {}", identity.group),
        ErrorCode::ShareSessionNotFound.code(),
        Some("the session that held the records has ended, so they will be delivered again"),
    )
}

fn by_topic<'a>(
    partitions: impl Iterator<Item = &'a PartitionId>,
) -> impl Iterator<Item = (Uuid, Vec<i32>)> {
    let mut topics = std::collections::BTreeMap::<Uuid, Vec<i32>>::new();
    for (topic, partition) in partitions {
        topics.entry(*topic).or_default().push(*partition);
    }
    topics.into_iter()
}

async fn exchange<R: Request>(
    link: &mut Link,
    address: &str,
    request: &R,
    timeout: Duration,
) -> Result<R::Response, Error> {
    let version = link.ready::<R>().await?;
    let failed = |why| request_error(address, why);
    let sent = link.connection.send(request, version, timeout).await;
    sent.map_err(failed)?.answer(timeout).await.map_err(failed)
}
