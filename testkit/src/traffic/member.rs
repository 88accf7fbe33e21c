//! The members of groups, and the requests that remove them.

use highwater_core::wire::Str;
use highwater_core::wire::generated::leave_group_request::MemberIdentity;
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatRequest, LeaveGroupRequest, ShareGroupHeartbeatRequest,
    StreamsGroupHeartbeatRequest,
};

/// The member epoch of a heartbeat that leaves the group.
const LEAVE_EPOCH: i32 = -1;

/// A group protocol.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Protocol {
    /// JoinGroup and SyncGroup.
    Classic,
    /// ConsumerGroupHeartbeat (KIP-848).
    Consumer,
    /// ShareGroupHeartbeat (KIP-932).
    Share,
    /// StreamsGroupHeartbeat (KIP-1071).
    Streams,
}

/// A member of a group.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct Member {
    /// The group's protocol.
    pub protocol: Protocol,
    /// `group.id`.
    pub group: String,
    /// The member ID. It is empty until the coordinator has assigned one.
    pub id: String,
    /// `group.instance.id`.
    pub instance_id: Option<String>,
}

/// A request that removes a member from its group. Anyone can send it to the group's coordinator.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Leave {
    /// For [`Protocol::Classic`].
    Classic(LeaveGroupRequest),
    /// For [`Protocol::Consumer`].
    Consumer(ConsumerGroupHeartbeatRequest),
    /// For [`Protocol::Share`].
    Share(ShareGroupHeartbeatRequest),
    /// For [`Protocol::Streams`].
    Streams(Box<StreamsGroupHeartbeatRequest>),
}

impl Member {
    /// Returns the request that has the effect of this member's session timeout.
    pub fn leave(&self) -> Leave {
        let (group_id, member_id) = (Str::from(self.group.as_str()), Str::from(self.id.as_str()));
        let (instance_id, member_epoch) = (self.instance_id.as_deref().map(Str::from), LEAVE_EPOCH);
        match self.protocol {
            Protocol::Classic => {
                let members = vec![MemberIdentity {
                    member_id,
                    group_instance_id: instance_id,
                    reason: None,
                }];
                Leave::Classic(LeaveGroupRequest {
                    group_id,
                    members,
                    ..Default::default()
                })
            }
            Protocol::Consumer => Leave::Consumer(ConsumerGroupHeartbeatRequest {
                group_id,
                member_id,
                member_epoch,
                instance_id,
                ..Default::default()
            }),
            Protocol::Share => Leave::Share(ShareGroupHeartbeatRequest {
                group_id,
                member_id,
                member_epoch,
                ..Default::default()
            }),
            Protocol::Streams => Leave::Streams(Box::new(StreamsGroupHeartbeatRequest {
                group_id,
                member_id,
                member_epoch,
                instance_id,
                ..Default::default()
            })),
        }
    }
}
