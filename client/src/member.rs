//! A consumer's membership in a group, by the classic protocol, which every cluster speaks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_core::Offset;
use highwater_core::wire::Str;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::leave_group_request::MemberIdentity;
use highwater_core::wire::generated::{
    HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest,
};

use crate::assign::{Share, share, subscription};
use crate::assignors::{COOPERATIVE_STICKY, RANGE, assign, subscription_of};
use crate::client::{Client, REST, Whom, passes};
use crate::commit::Committed;
use crate::config::Assignor;
use crate::error::Error;
use crate::io::clock;
use crate::subscription::Subscription;

/// How long a member may be silent before the group goes on without it: as long as with Kafka's own consumers, for whoever prints may have to
/// wait for whoever reads that.
const SESSION: Duration = Duration::from_secs(45);

/// How often a member gives a sign of life.
const BEAT: Duration = Duration::from_secs(3);

/// How often who leads a group looks whether there are more partitions to share out.
const LOOK: Duration = Duration::from_secs(5);

/// How long the others have to join once somebody has.
const REBALANCE: Duration = Duration::from_secs(60);

/// The one protocol type of consumers.
const CONSUMERS: &str = "consumer";

pub(crate) const ILLEGAL_GENERATION: i16 = 22;
pub(crate) const UNKNOWN_MEMBER: i16 = 25;
pub(crate) const REBALANCING: i16 = 27;
const MEMBER_ID_REQUIRED: i16 = 79;
pub(crate) const FENCED_INSTANCE: i16 = 82;

/// A member of a group that reads one or more topics.
#[derive(Clone, Debug)]
pub struct Member {
    group: String,
    subscription: Subscription,
    pub(crate) assignor: Assignor,
    pub(crate) instance_id: Option<Str>,
    /// Empty until the coordinator has given one.
    id: Str,
    generation: i32,
    pub(crate) session_timeout: Duration,
    pub(crate) rebalance_timeout: Duration,
    /// When it last gave a sign of life.
    heard: Duration,
    /// What it has shared out, if it leads the group.
    shared: Option<Shared>,
}

/// What there was to share out.
#[derive(Clone, Debug)]
struct Shared {
    /// How many partitions each topic had.
    counts: BTreeMap<Str, i32>,
    /// When that was looked up last.
    looked: Duration,
}

impl Member {
    /// One that is yet to join.
    pub fn new(group: &str, topic: &str) -> Self {
        Self::subscribing(group, Subscription::of_names(&[topic]))
    }

    pub(crate) fn subscribing(group: &str, subscription: Subscription) -> Self {
        Self {
            group: group.to_owned(),
            subscription,
            assignor: Assignor::Range,
            instance_id: None,
            id: Str::default(),
            generation: -1,
            session_timeout: SESSION,
            rebalance_timeout: REBALANCE,
            heard: Duration::ZERO,
            shared: None,
        }
    }

    /// Joins, or joins again, and returns the partitions of the first topic that are this member's until the next
    /// [`Member::beat`] says otherwise. Others may take a minute to join.
    ///
    /// # Errors
    /// If the group does not take it in.
    pub async fn join(&mut self, client: &mut Client) -> Result<Vec<i32>, Error> {
        let mut assignment = self.join_all(client, &Share::new()).await?;
        Ok(assignment
            .remove(self.subscription.first_name())
            .unwrap_or_default())
    }

    /// Like [`Member::join`], but returns the assigned partitions of all subscribed topics. `owned` has those that the member keeps meanwhile.
    ///
    /// # Errors
    /// If the coordinator rejects the member, or has evicted one that owns partitions.
    pub(crate) async fn join_all(
        &mut self,
        client: &mut Client,
        owned: &Share,
    ) -> Result<Share, Error> {
        let owned_since = if owned.is_empty() {
            -1
        } else {
            self.generation
        };
        let timeout = client.retry_timeout.saturating_add(self.rebalance_timeout);
        let end = clock::mono().saturating_add(timeout);
        loop {
            let error = match self.join_once(client, owned, owned_since).await {
                Ok(partitions) => return Ok(partitions),
                Err(error) => error,
            };
            match error.code() {
                Some(REBALANCING | MEMBER_ID_REQUIRED) => {}
                Some(UNKNOWN_MEMBER | ILLEGAL_GENERATION) => {
                    self.id = Str::default();
                    if !owned.is_empty() {
                        return Err(error);
                    }
                }
                _ if passes(Whom::Coordinator(&self.group), &error) => {
                    client.doubt();
                    clock::sleep(REST).await;
                }
                _ => return Err(error),
            }
            if clock::mono() >= end {
                return Err(error);
            }
        }
    }

    async fn join_once(
        &mut self,
        client: &mut Client,
        owned: &Share,
        owned_since: i32,
    ) -> Result<Share, Error> {
        let metadata = subscription(self.subscription.resolve(client).await?, owned, owned_since);
        let assignors: &[&str] = match self.assignor {
            Assignor::Range => &[RANGE, COOPERATIVE_STICKY],
            Assignor::CooperativeSticky => &[COOPERATIVE_STICKY],
        };
        let protocols = assignors.iter().map(|name| JoinGroupRequestProtocol {
            name: (*name).into(),
            metadata: metadata.clone(),
        });
        let whom = Whom::Coordinator(&self.group);
        let request = JoinGroupRequest {
            group_id: self.group.as_str().into(),
            session_timeout_ms: i32::try_from(self.session_timeout.as_millis()).unwrap_or(i32::MAX),
            rebalance_timeout_ms: i32::try_from(self.rebalance_timeout.as_millis())
                .unwrap_or(i32::MAX),
            member_id: self.id.clone(),
            protocol_type: CONSUMERS.into(),
            protocols: protocols.collect(),
            group_instance_id: self.instance_id.clone(),
            ..JoinGroupRequest::default()
        };
        let joined = client
            .patiently(whom, &request, self.rebalance_timeout)
            .await?;
        if !joined.member_id.is_empty() {
            self.id = joined.member_id.clone();
        }
        self.no_fault(joined.error_code)?;
        self.generation = joined.generation_id;
        self.shared = None;
        let assignments = if joined.leader == joined.member_id {
            let topics: BTreeSet<Str> = joined
                .members
                .iter()
                .flat_map(|member| subscription_of(member).topics)
                .collect();
            let counts = counts(client, topics.iter()).await?;
            let assignments = match joined.skip_assignment {
                true => Vec::new(),
                false => assign(
                    joined.protocol_name.as_deref().unwrap_or(RANGE),
                    &joined.members,
                    &counts,
                ),
            };
            let looked = clock::mono();
            self.shared = Some(Shared { counts, looked });
            assignments
        } else {
            Vec::new()
        };
        let request = SyncGroupRequest {
            group_id: self.group.as_str().into(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            protocol_type: Some(CONSUMERS.into()),
            protocol_name: joined.protocol_name,
            group_instance_id: self.instance_id.clone(),
            assignments,
            ..SyncGroupRequest::default()
        };
        let synced = client
            .patiently(
                Whom::Coordinator(&self.group),
                &request,
                self.rebalance_timeout,
            )
            .await?;
        self.no_fault(synced.error_code)?;
        self.heard = clock::mono();
        Ok(share(&synced.assignment))
    }

    /// Gives a sign of life if it is time for one. `false`: the partitions are to be shared out anew, or there are others; commit, and
    /// join again.
    ///
    /// # Errors
    /// If the coordinator cannot be reached.
    pub async fn beat(&mut self, client: &mut Client) -> Result<bool, Error> {
        if clock::mono() < self.heard + self.heartbeat_interval() {
            return Ok(true);
        }
        let request = self.heartbeat_request();
        let what = format!("group {}", self.group);
        let whom = Whom::Coordinator(&self.group);
        match client
            .ask(whom, &what, &request, |answer| (answer.error_code, None))
            .await
        {
            Ok(_) => {
                self.heard = clock::mono();
                Ok(!self.has_more(client).await)
            }
            Err(error) => match error.code() {
                Some(REBALANCING | UNKNOWN_MEMBER | ILLEGAL_GENERATION) => Ok(false),
                _ => Err(error),
            },
        }
    }

    /// Sends one heartbeat, without retries. Any error code is an error.
    pub(crate) async fn heartbeat(&self, client: &mut Client) -> Result<(), Error> {
        let request = self.heartbeat_request();
        let response = client
            .once(Whom::Coordinator(&self.group), &request)
            .await?;
        self.no_fault(response.error_code)
    }

    fn heartbeat_request(&self) -> HeartbeatRequest {
        HeartbeatRequest {
            group_id: self.group.as_str().into(),
            generation_id: self.generation,
            member_id: self.id.clone(),
            group_instance_id: self.instance_id.clone(),
            ..HeartbeatRequest::default()
        }
    }

    /// True if this member leads the group, and there are other partitions than those that it has shared out. Also true if its
    /// patterns match other topics.
    pub(crate) async fn has_more(&mut self, client: &mut Client) -> bool {
        if self.subscription.has_changed(client).await {
            return true;
        }
        let Some(shared) = &mut self.shared else {
            return false;
        };
        if clock::mono() < shared.looked + LOOK {
            return false;
        }
        shared.looked = clock::mono();
        let now = counts(client, shared.counts.keys()).await;
        // What cannot be told now is looked up again.
        now.is_ok_and(|now| now != shared.counts)
    }

    /// Notes how far this member is. `false`: the group has gone on without it, and somebody else reads on from what was
    /// noted before.
    ///
    /// # Errors
    /// If nothing was noted for another reason.
    pub async fn commit(
        &self,
        client: &mut Client,
        offsets: &BTreeMap<i32, Offset>,
    ) -> Result<bool, Error> {
        let offsets =
            Committed::from([(self.subscription.first_name().to_owned(), offsets.clone())]);
        self.commit_all(client, &offsets).await
    }

    /// Like [`Member::commit`], but for offsets in several topics.
    ///
    /// # Errors
    /// If the commit fails for a reason other than a rebalance.
    pub async fn commit_all(
        &self,
        client: &mut Client,
        offsets: &Committed,
    ) -> Result<bool, Error> {
        let member = (self.id.clone(), self.generation);
        let committed = client.commit_all(&self.group, member, offsets).await;
        match committed {
            Ok(()) => Ok(true),
            Err(error) => match error.code() {
                // While partitions are shared out anew the old generation may still commit, or may not any more.
                Some(REBALANCING | UNKNOWN_MEMBER | ILLEGAL_GENERATION) => Ok(false),
                _ => Err(error),
            },
        }
    }

    /// Leaves, so that the others need not wait to find out.
    ///
    /// # Errors
    /// If the coordinator does not hear of it; it will notice.
    pub async fn leave(self, client: &mut Client) -> Result<(), Error> {
        let group_id = Str::from(self.group.as_str());
        let request = LeaveGroupRequest {
            group_id,
            members: vec![MemberIdentity {
                member_id: self.id,
                ..MemberIdentity::default()
            }],
            ..LeaveGroupRequest::default()
        };
        client
            .once(Whom::Coordinator(&self.group), &request)
            .await?;
        Ok(())
    }

    pub(crate) fn heartbeat_interval(&self) -> Duration {
        BEAT.min(self.session_timeout / 3)
    }

    /// Returns the group ID, the member ID and the generation.
    pub(crate) fn identity(&self) -> (&str, Str, i32) {
        (&self.group, self.id.clone(), self.generation)
    }

    fn no_fault(&self, code: i16) -> Result<(), Error> {
        match code {
            0 => Ok(()),
            code => {
                let why = (code == FENCED_INSTANCE)
                    .then_some("a later consumer has the same Config::group_instance_id");
                Err(Error::refused(format!("group {}", self.group), code, why))
            }
        }
    }
}

/// How many partitions each of these topics has.
async fn counts(
    client: &mut Client,
    topics: impl Iterator<Item = &Str>,
) -> Result<BTreeMap<Str, i32>, Error> {
    let names: Vec<&str> = topics.map(Str::as_str).collect();
    let described = client.metadata(&names, false).await?.topics.into_iter();
    let known = described.filter_map(|topic| Some((topic.name?, topic.partitions.len() as i32)));
    Ok(known.collect())
}
