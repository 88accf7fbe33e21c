//! No response carries records to a client whose right to read them is revoked in the broker's metadata. Nor may such a client write.

use std::collections::BTreeMap;

use highwater_core::api::{Body, Reply, Response};
use highwater_core::security::{Acl, Operation, Pattern, Permission, Resource};
use highwater_core::wire::{Records, Str, Uuid};
use highwater_core::{BrokerId, Effect, Event, Node, ReqId};

use super::{Checked, require};

/// What a working client needs.
#[derive(Clone, Debug)]
pub(crate) struct Right {
    pub(crate) resource: Resource,
    pub(crate) name: Str,
    pub(crate) operation: Operation,
}

impl Right {
    /// The principal of all clients. Only revocations name it.
    pub(crate) const PRINCIPAL: Str = Str::from_static("User:client");

    pub(crate) fn read_topic(name: &Str) -> Self {
        Self {
            resource: Resource::Topic,
            name: name.clone(),
            operation: Operation::Read,
        }
    }

    pub(crate) fn write_topic(name: &Str) -> Self {
        Self {
            operation: Operation::Write,
            ..Self::read_topic(name)
        }
    }

    pub(crate) fn read_group(name: &Str) -> Self {
        Self {
            resource: Resource::Group,
            ..Self::read_topic(name)
        }
    }

    /// Returns the ACL that takes this right from a host.
    pub(crate) fn revocation(self, host: Str) -> Acl {
        Acl {
            resource: self.resource,
            pattern: Pattern::Literal,
            name: self.name,
            principal: Self::PRINCIPAL,
            host,
            operation: self.operation,
            permission: Permission::Deny,
        }
    }

    /// It does not ask the node's authorizer, which is what is being checked.
    fn is_revoked(&self, node: &Node, host: &Str) -> bool {
        (node.image().security.acls).contains(&self.clone().revocation(host.clone()))
    }
}

#[derive(Debug)]
enum Request {
    Fetch {
        host: Str,
        share_group: Option<Str>,
    },
    /// A Produce request for a topic that its client could not write to when the request arrived.
    ForbiddenWrite {
        host: Str,
    },
}

#[derive(Debug, Default)]
pub(super) struct Rights {
    unanswered: BTreeMap<(BrokerId, ReqId), Request>,
}

fn topic_name<'a>(node: &'a Node, name: &'a Str, id: Uuid) -> &'a Str {
    node.image().names.get(&id).unwrap_or(name)
}

fn has_records(records: Option<&Records>) -> bool {
    records.is_some_and(|it| !matches!(it, Records::Inline(bytes) if bytes.is_empty()))
}

impl Rights {
    pub(super) fn on_event(&mut self, me: BrokerId, node: &Node, event: &Event) {
        let Event::Request(id, request) = event else {
            return;
        };
        let host = request.client.host.clone();
        let checked = match &request.body {
            Body::Fetch(_) => Some(Request::Fetch {
                host,
                share_group: None,
            }),
            Body::ShareFetch(fetch) => Some(Request::Fetch {
                host,
                share_group: fetch.group_id.clone(),
            }),
            Body::Produce(produce) => (produce.topics.iter())
                .all(|it| {
                    Right::write_topic(topic_name(node, &it.name, it.id)).is_revoked(node, &host)
                })
                .then_some(Request::ForbiddenWrite { host }),
            _ => None,
        };
        match checked {
            Some(request) => self.unanswered.insert((me, *id), request),
            None => self.unanswered.remove(&(me, *id)),
        };
    }

    pub(super) fn on_effect(&mut self, me: BrokerId, node: &Node, effect: &Effect) -> Checked {
        let Effect::Reply(id, reply) = effect else {
            return Ok(());
        };
        let (host, group) = match (self.unanswered.remove(&(me, *id)), reply) {
            (Some(Request::Fetch { host, share_group }), _) => (host, share_group),
            (Some(Request::ForbiddenWrite { host }), Reply::Body(Response::Produce(response))) => {
                let mut rows = response
                    .responses
                    .iter()
                    .flat_map(|it| &it.partition_responses);
                return require(rows.all(|row| row.error_code != 0), "acl-holds", || {
                    format!("{host} writes without the right to: {response:?}")
                });
            }
            _ => return Ok(()),
        };
        let unnamed = Str::default();
        let topics: Vec<&Str> = match reply {
            Reply::Fetch(reply) => (reply.response.responses.iter())
                .filter(|it| {
                    it.partitions
                        .iter()
                        .any(|row| has_records(row.records.as_ref()))
                })
                .map(|it| topic_name(node, &it.topic, it.topic_id))
                .collect(),
            Reply::ShareFetch(reply) => (reply.response.responses.iter())
                .filter(|it| {
                    it.partitions
                        .iter()
                        .any(|row| has_records(row.records.as_ref()))
                })
                .map(|it| topic_name(node, &unnamed, it.topic_id))
                .collect(),
            Reply::Body(_) | Reply::Nothing => Vec::new(),
        };
        let of_group = group
            .iter()
            .filter(|_| !topics.is_empty())
            .map(Right::read_group);
        let mut needed = topics
            .iter()
            .map(|name| Right::read_topic(name))
            .chain(of_group);
        let revoked = needed.find(|right| right.is_revoked(node, &host));
        require(revoked.is_none(), "acl-holds", || {
            format!("{host} gets records without {revoked:?}")
        })
    }
}
