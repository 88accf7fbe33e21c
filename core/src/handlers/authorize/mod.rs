//! Authorizes each request before its handler sees it, by its rule in [`rules`].
//!
//! A rule allows the request, denies it, or removes the forbidden resources from it. In the last case the handler serves the rest,
//! and `turn/restrictions.rs` adds the denied rows when the response is ready. It also hides what the client may not see in listings.
//! A request that waited is authorized again before it is handled again, so a revocation applies to it too.
#![allow(
    clippy::needless_pass_by_ref_mut,
    reason = "all rules have one signature"
)]

pub(super) mod admin;
pub(super) mod data;
pub(super) mod groups;
mod rules;
pub(super) mod share;
pub(super) mod streams_groups;
pub(super) mod transactions;

pub(crate) use rules::unanswered;

use alloc::vec::Vec;

use super::once::once;
use crate::config::Config;
use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::ids::ConnId;
use crate::image::Image;
use crate::mutant;
use crate::notice::Notice;
use crate::protocol::{Asked, Body, Control, Decided, Origin, Refuse, Reply, Response};
use crate::security::{Access, CLUSTER_NAME, Denial, Operation, Resource};
use crate::turn::Turn;
use crate::wire::{Request, Str, Uuid};

/// What a rule decides.
pub(super) enum Verdict<R> {
    /// The handler serves the request as it is.
    Allow,
    /// The handler serves what is left of the request. The response needs these denied rows, or needs filtering.
    Restrict(Option<R>),
    /// This is the response, and the handler does not run.
    Deny(R),
    /// The handler runs, but every partition in its response is replaced by a denial. Only for Fetch.
    DenyPartitions,
    /// The connection is closed.
    Disconnect,
}

impl<R> Verdict<R> {
    pub(super) fn map<T>(self, convert: impl FnOnce(R) -> T) -> Verdict<T> {
        match self {
            Self::Allow => Verdict::Allow,
            Self::Restrict(denied) => Verdict::Restrict(denied.map(convert)),
            Self::Deny(response) => Verdict::Deny(convert(response)),
            Self::DenyPartitions => Verdict::DenyPartitions,
            Self::Disconnect => Verdict::Disconnect,
        }
    }

    /// Returns `Allow` if no row was denied, and otherwise the response that `respond` makes of the rows.
    fn unless<T>(denied: Vec<T>, respond: impl FnOnce(Vec<T>) -> R) -> Self {
        if denied.is_empty() {
            Self::Allow
        } else {
            Self::Restrict(Some(respond(denied)))
        }
    }

    /// Also has the response filtered.
    fn filtered(self) -> Self {
        if matches!(self, Self::Allow) {
            Self::Restrict(None)
        } else {
            self
        }
    }
}

/// What a rule works with.
pub(super) struct Guard<'a> {
    access: Access<'a>,
    image: &'a Image,
    config: &'a Config,
    version: i16,
    origin: Origin,
    /// The first check that failed, for the log.
    denial: Option<Denial>,
}

impl Guard<'_> {
    /// Decides, and remembers a denial.
    fn check(&mut self, operation: Operation, resource: Resource, name: &str) -> bool {
        let is_allowed = self.access.allows(operation, resource, name);
        if !is_allowed && self.denial.is_none() {
            self.denial = Some(self.access.denial(operation, resource, name));
        }
        is_allowed
    }

    fn check_cluster(&mut self, operation: Operation) -> bool {
        self.check(operation, Resource::Cluster, CLUSTER_NAME)
    }

    /// Checks a topic that a request names by name or by id. An unknown id passes, and the handler rejects it.
    fn check_topic(&mut self, operation: Operation, by_id: bool, name: &Str, id: Uuid) -> bool {
        let name = if by_id {
            self.image.names.get(&id)
        } else {
            Some(name)
        };
        name.is_none_or(|name| self.check(operation, Resource::Topic, name))
    }

    /// Removes the rows whose resource is forbidden, and returns them.
    fn remove_denied<T>(
        &mut self,
        rows: &mut Vec<T>,
        operation: Operation,
        resource: Resource,
        name: fn(&T) -> &Str,
    ) -> Vec<T> {
        rows.extract_if(.., |row| !self.check(operation, resource, name(row)))
            .collect()
    }

    /// As [`Guard::remove_denied`], for a list of names. Like the handlers, it returns a repeated name once.
    fn remove_denied_names(
        &mut self,
        names: &mut Vec<Str>,
        operation: Operation,
        resource: Resource,
    ) -> Vec<Str> {
        let denied = names.extract_if(.., |name| !self.check(operation, resource, name));
        once(denied, Str::clone).collect()
    }
}

fn refused<R: Default + Refuse>(code: ErrorCode) -> R {
    let mut response = R::default();
    response.refuse(code);
    response
}

/// The rule of an API that any client may use.
pub(super) fn open<Q: Request>(_: &mut Guard<'_>, _: &mut Q) -> Verdict<Q::Response> {
    Verdict::Allow
}

/// The rule of an API that needs an operation on the cluster, and has one error code.
pub(super) fn cluster<Q: Request<Response: Default + Refuse>>(
    operation: Operation,
) -> impl FnOnce(&mut Guard<'_>, &mut Q) -> Verdict<Q::Response> {
    move |guard, _| match guard.check_cluster(operation) {
        true => Verdict::Allow,
        false => Verdict::Deny(refused(ErrorCode::ClusterAuthorizationFailed)),
    }
}

/// The rule of an API that needs an operation on the cluster, and has an error code in each row.
pub(super) fn cluster_rows<Q: Decided<Response: Refuse>>(
    operation: Operation,
) -> impl FnOnce(&mut Guard<'_>, &mut Q) -> Verdict<Q::Response> {
    move |guard, request| {
        if guard.check_cluster(operation) {
            return Verdict::Allow;
        }
        let mut response = request.unanswered(guard.version);
        response.refuse(ErrorCode::ClusterAuthorizationFailed);
        Verdict::Deny(response)
    }
}

/// The rule of an API that needs an operation on one group.
pub(super) fn group<Q: Request<Response: Default + Refuse>>(
    operation: Operation,
    name: fn(&Q) -> &Str,
) -> impl FnOnce(&mut Guard<'_>, &mut Q) -> Verdict<Q::Response> {
    move |guard, request| match guard.check(operation, Resource::Group, name(request)) {
        true => Verdict::Allow,
        false => Verdict::Deny(refused(ErrorCode::GroupAuthorizationFailed)),
    }
}

/// Authorizes a request. Returns false if the request has been answered and must not be handled.
///
/// `image` is what the request will be decided on: for the active controller, that includes the changes that it has proposed.
pub(crate) fn admit(turn: &mut Turn<'_>, image: &Image, asked: &Asked, body: &mut Body) -> bool {
    let identity = &asked.client.identity;
    if turn.config.authorizer.is_none() && identity.scram.is_none() && identity.forwarder.is_none()
        || asked.id.conn == ConnId::OWN
    {
        return true;
    }
    let (verdict, denial) = decide(turn, image, asked, body);
    if let Some(denial) = denial {
        turn.notice(Notice::AccessDenied {
            api: body.key(),
            denial,
        });
    }
    // A closed connection is the only error that a producer with acks=0 notices.
    let has_response = !matches!(body, Body::Produce(produce) if produce.acks == 0);
    match verdict {
        Verdict::Allow => {}
        Verdict::Restrict(denied) if has_response => {
            turn.admitted.restrict(asked).denied.extend(denied)
        }
        Verdict::Restrict(_) => turn.push(Effect::Close(asked.id.conn)),
        Verdict::DenyPartitions => turn.admitted.restrict(asked).denies_partitions = true,
        Verdict::Deny(response) if has_response => {
            turn.reply(asked.id, response);
            return false;
        }
        Verdict::Deny(_) | Verdict::Disconnect => {
            turn.admitted.remove(asked.id);
            turn.push(Effect::Reply(asked.id, Reply::Nothing));
            turn.push(Effect::Close(asked.id.conn));
            return false;
        }
    }
    true
}

fn decide(
    turn: &Turn<'_>,
    image: &Image,
    asked: &Asked,
    body: &mut Body,
) -> (Verdict<Response>, Option<Denial>) {
    let (config, client) = (turn.config, &asked.client);
    let security = turn.has_caught_up.then_some(&image.security);
    let guard = |identity, host| Guard {
        access: Access::new(config.authorizer.as_ref(), security, identity, host),
        image,
        config,
        version: asked.version,
        origin: client.origin,
        denial: None,
    };
    if let Some(forwarder) = &client.identity.forwarder {
        let mut node = guard(&forwarder.identity, &forwarder.host);
        if !node.check_cluster(Operation::ClusterAction) {
            return (Verdict::Disconnect, node.denial);
        }
        // A node that is not the active controller only answers NOT_CONTROLLER.
        let is_checked_by_controller = matches!(body, Body::Control(_)) && !turn.is_controller();
        mutant!(ForwardedAsBroker => is_checked_by_controller = true);
        if is_checked_by_controller {
            return (Verdict::Allow, None);
        }
    }
    let mut guard = guard(&client.identity, &client.host);
    let may_be_node = client.origin == Origin::Broker && client.identity.forwarder.is_none();
    let verdict = match body {
        Body::ApiVersions(_) => Verdict::Allow,
        _ if may_be_node
            && is_sent_by_nodes(body)
            && guard.access.allows_cluster(Operation::ClusterAction) =>
        {
            Verdict::Allow
        }
        // An authorization error is fatal to a client, while a closed connection makes it log in again or try another node.
        _ if guard.access.is_locked_out() => Verdict::Disconnect,
        // The controller listener believes a follower's id.
        Body::Fetch(_) | Body::Produce(_)
            if client.origin == Origin::Broker
                && !guard.check_cluster(Operation::ClusterAction) =>
        {
            Verdict::Disconnect
        }
        // A fetch can wait, and its credential can be deleted meanwhile.
        Body::Fetch(_) if client.identity.scram.is_some() => rules::authorize(body, &mut guard),
        _ if guard.access.is_unrestricted() => Verdict::Allow,
        _ => rules::authorize(body, &mut guard),
    };
    (verdict, guard.denial)
}

/// Returns true for the APIs of clients that nodes use too: to replicate, to run transactions and share groups, and to create topics on demand.
fn is_sent_by_nodes(body: &Body) -> bool {
    matches!(
        body,
        Body::Fetch(_)
            | Body::ListOffsets(_)
            | Body::Produce(_)
            | Body::AddPartitionsToTxn(_)
            | Body::WriteTxnMarkers(_)
            | Body::Control(Control::CreateTopics(_))
    )
}
