//! The authorization decision, with the semantics of Kafka's `StandardAuthorizer`.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;

use super::acl::{Acls, Operation, Pattern, Permission, Principals, Resource, WILDCARD};
use super::{CLUSTER_NAME, MAX_NAME_BYTES, ScramMechanism, Security};
use crate::mutant;
use crate::wire::Str;

/// The principal of a client that has not authenticated.
pub const ANONYMOUS: Str = Str::from_static("User:ANONYMOUS");

const ALL_USERS: &str = "User:*";

/// Who a client is.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Identity {
    /// `User:NAME`.
    pub principal: Str,
    /// Set if the client logged in with a SCRAM credential of the metadata log. Deleting that credential ends its access.
    pub scram: Option<ScramMechanism>,
    /// Set if a broker forwards the client's request.
    pub forwarder: Option<Box<Forwarder>>,
}

impl Default for Identity {
    fn default() -> Self {
        Self {
            principal: ANONYMOUS,
            scram: None,
            forwarder: None,
        }
    }
}

impl Identity {
    /// Returns the principal without its type, as quotas and credentials name it.
    pub fn user(&self) -> &str {
        self.principal
            .strip_prefix("User:")
            .unwrap_or(&self.principal)
    }

    /// Returns true if the credential that the client logged in with has been deleted.
    fn is_revoked(&self, security: &Security) -> bool {
        let is_deleted = self
            .scram
            .is_some_and(|mechanism| security.credentials.get(self.user(), mechanism).is_none());
        mutant!(DeletedUserStays => is_deleted = false);
        is_deleted
    }
}

/// The broker that forwards a request. The receiving driver fills this in from the connection.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Forwarder {
    /// Who it is.
    pub identity: Identity,
    /// Its address, as in [`crate::api::Client::host`].
    pub host: Str,
}

/// The settings of the authorizer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Authorizer {
    /// `super.users`.
    pub super_users: BTreeSet<Str>,
    /// `allow.everyone.if.no.acl.found`.
    pub allows_if_no_acl: bool,
}

/// What a client was not allowed to do.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the fields are those of an ACL")]
pub struct Denial {
    pub principal: Str,
    pub host: Str,
    pub operation: Operation,
    pub resource: Resource,
    pub name: Str,
}

/// What one principal at one address may do.
#[derive(Clone, Copy, Debug)]
pub struct Access<'a> {
    principal: &'a str,
    host: &'a str,
    rights: Rights<'a>,
}

#[derive(Clone, Copy, Debug)]
enum Rights<'a> {
    All,
    None,
    ByAcl { acls: &'a Acls, if_no_acl: bool },
}

impl<'a> Access<'a> {
    /// `security` is `None` until the node has caught up with the metadata log. Only super users have access until then, because
    /// the node may lack a revocation.
    pub fn new(
        authorizer: Option<&'a Authorizer>,
        security: Option<&'a Security>,
        identity: &'a Identity,
        host: &'a str,
    ) -> Self {
        let principal = identity.principal.as_str();
        let rights = match (authorizer, security) {
            (_, Some(security)) if identity.is_revoked(security) => Rights::None,
            (None, _) => Rights::All,
            (Some(authorizer), _) if authorizer.super_users.contains(principal) => Rights::All,
            (Some(_), None) => Rights::None,
            (Some(authorizer), Some(security)) => Rights::ByAcl {
                acls: &security.acls,
                if_no_acl: authorizer.allows_if_no_acl,
            },
        };
        Self {
            principal,
            host: host.trim_start_matches('/'),
            rights,
        }
    }

    /// Returns true if the client may do everything.
    pub(crate) fn is_unrestricted(&self) -> bool {
        matches!(self.rights, Rights::All)
    }

    /// Returns true if no ACL can help the client: the node has not loaded them yet, or the client's credential is deleted.
    pub(crate) fn is_locked_out(&self) -> bool {
        matches!(self.rights, Rights::None)
    }

    /// Decides. A deny wins over any allow.
    pub fn allows(&self, operation: Operation, resource: Resource, name: &str) -> bool {
        let Rights::ByAcl { acls, if_no_acl } = self.rights else {
            return self.is_unrestricted();
        };
        let rules = [self.principal, ALL_USERS]
            .into_iter()
            .flat_map(|principal| acls.rules(principal, resource, name));
        let mut is_allowed = false;
        for rule in rules.filter(|rule| rule.applies(operation, self.host)) {
            match rule.permission {
                Permission::Deny => return false,
                Permission::Allow => is_allowed = true,
            }
        }
        is_allowed
            || if_no_acl
                && acls.named(resource, Pattern::Literal, name).is_none()
                && acls.covering(resource, name).next().is_none()
    }

    /// Decides about the cluster resource.
    pub fn allows_cluster(&self, operation: Operation) -> bool {
        self.allows(operation, Resource::Cluster, CLUSTER_NAME)
    }

    /// Returns true if the operation is allowed on some resource of this type, whether or not that resource exists.
    pub(crate) fn allows_any(&self, operation: Operation, resource: Resource) -> bool {
        let Rights::ByAcl { acls, if_no_acl } = self.rights else {
            return self.is_unrestricted();
        };
        let has = |principals: &Principals, wanted| {
            self.permissions(principals, operation)
                .any(|permission| permission == wanted)
        };
        let mut literal = acls.of_pattern(resource, Pattern::Literal);
        let mut prefixed = acls.of_pattern(resource, Pattern::Prefixed);
        if_no_acl && acls.named(resource, Pattern::Literal, WILDCARD).is_none()
            || literal.any(|(name, principals)| {
                has(principals, Permission::Allow) && self.allows(operation, resource, name)
            })
            || prefixed.any(|(name, principals)| {
                has(principals, Permission::Allow)
                    && !acls
                        .covering(resource, name)
                        .any(|one| has(one, Permission::Deny))
            })
    }

    /// Returns those of the `supported` operations that are allowed, as the bit field of KIP-430.
    pub(crate) fn operations(&self, resource: Resource, name: &str, supported: i32) -> i32 {
        let is_allowed = |operation: &&Operation| {
            supported & (1 << **operation as i8) != 0 && self.allows(**operation, resource, name)
        };
        Operation::ALL
            .iter()
            .filter(is_allowed)
            .map(|operation| 1 << *operation as i8)
            .sum()
    }

    /// Describes a denial, for the log.
    pub fn denial(&self, operation: Operation, resource: Resource, name: &str) -> Denial {
        let name = name[..name.floor_char_boundary(MAX_NAME_BYTES)].into();
        Denial {
            principal: self.principal.into(),
            host: self.host.into(),
            operation,
            resource,
            name,
        }
    }

    fn permissions(
        &self,
        principals: &Principals,
        operation: Operation,
    ) -> impl Iterator<Item = Permission> {
        let rules = [self.principal, ALL_USERS]
            .into_iter()
            .filter_map(|principal| principals.get(principal))
            .flatten();
        rules
            .filter(move |rule| rule.applies(operation, self.host))
            .map(|rule| rule.permission)
    }
}
