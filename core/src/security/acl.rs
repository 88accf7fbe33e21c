//! ACLs, indexed so that a decision reads only those for its resource and its principal.

use alloc::collections::{BTreeMap, BTreeSet};
use core::net::IpAddr;
use core::ops::Bound;

use crate::command::Record;
use crate::error::ErrorCode;
use crate::mutant;
use crate::wire::Str;
use crate::wire::generated::AclRecord;

/// The name of the one cluster resource.
pub const CLUSTER_NAME: &str = "kafka-cluster";

/// As a literal name or a host, it matches all.
pub(super) const WILDCARD: &str = "*";

/// In a filter, this number matches every value of an enumeration.
const ANY: i8 = 1;

/// In a filter, this pattern type matches every ACL that applies to the name.
const MATCH: i8 = 2;

macro_rules! enumeration {
    ($(#[$doc:meta])* $name:ident { $($variant:ident = $code:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        #[repr(i8)]
        #[allow(missing_docs, reason = "the names and numbers are Kafka's")]
        pub enum $name {
            $($variant = $code,)+
        }

        impl $name {
            /// All values.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Returns the value with this number on the wire.
            pub fn from_code(code: i8) -> Option<Self> {
                Self::ALL.iter().copied().find(|one| *one as i8 == code)
            }
        }
    };
}

enumeration! {
    /// The type of a resource.
    Resource { Topic = 2, Group = 3, Cluster = 4, TransactionalId = 5, DelegationToken = 6, User = 7, }
}

enumeration! {
    /// How an ACL's name is compared with a resource's.
    Pattern { Literal = 3, Prefixed = 4, }
}

enumeration! {
    /// What is done to a resource.
    Operation {
        All = 2, Read = 3, Write = 4, Create = 5, Delete = 6, Alter = 7, Describe = 8, ClusterAction = 9, DescribeConfigs = 10,
        AlterConfigs = 11, IdempotentWrite = 12, CreateTokens = 13, DescribeTokens = 14, TwoPhaseCommit = 15,
    }
}

enumeration! {
    /// Whether an ACL allows or denies.
    Permission { Deny = 2, Allow = 3, }
}

impl Resource {
    /// Returns the error for a denied request.
    pub fn denied(self) -> ErrorCode {
        match self {
            Self::Topic => ErrorCode::TopicAuthorizationFailed,
            Self::Group => ErrorCode::GroupAuthorizationFailed,
            Self::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
            Self::Cluster | Self::DelegationToken | Self::User => {
                ErrorCode::ClusterAuthorizationFailed
            }
        }
    }
}

/// One ACL.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[allow(missing_docs, reason = "the fields are those of CreateAcls")]
pub struct Acl {
    pub resource: Resource,
    pub pattern: Pattern,
    pub name: Str,
    pub principal: Str,
    pub host: Str,
    pub operation: Operation,
    pub permission: Permission,
}

impl Acl {
    /// Returns `None` if a number in the record is not a concrete value.
    pub(crate) fn from_record(record: &AclRecord) -> Option<Self> {
        Some(Self {
            resource: Resource::from_code(record.resource_type)?,
            pattern: Pattern::from_code(record.pattern_type)?,
            name: record.resource_name.detach(),
            principal: record.principal.detach(),
            host: record.host.detach(),
            operation: Operation::from_code(record.operation)?,
            permission: Permission::from_code(record.permission_type)?,
        })
    }

    /// Returns the record that adds or removes this ACL.
    pub fn to_record(self, removed: bool) -> Record {
        Record::Acl(AclRecord {
            resource_type: self.resource as i8,
            pattern_type: self.pattern as i8,
            resource_name: self.name,
            principal: self.principal,
            host: self.host,
            operation: self.operation as i8,
            permission_type: self.permission as i8,
            removed,
            ..AclRecord::default()
        })
    }

    fn rule(&self) -> Rule {
        Rule {
            host: self.host.clone(),
            operation: self.operation,
            permission: self.permission,
        }
    }
}

/// An ACL without its resource and its principal.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Rule {
    host: Str,
    operation: Operation,
    pub(super) permission: Permission,
}

impl Rule {
    /// Returns true if the rule decides about `operation` from `host`. Only an allow implies other operations.
    pub(super) fn applies(&self, operation: Operation, host: &str) -> bool {
        use Operation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
        let is_implied = matches!(
            (self.operation, operation),
            (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs)
        );
        let covers = self.operation == All
            || self.operation == operation
            || is_implied && self.permission == Permission::Allow;
        covers
            && (self.host == WILDCARD
                || self.host == host
                || contains(&self.host, host) == Some(true))
    }
}

/// Parses an address, or a network in CIDR notation. Returns whether it is IPv4, its bits, and how many of them are free.
fn network(text: &str) -> Option<(bool, u128, u32)> {
    let (address, prefix) = text
        .split_once('/')
        .map_or((text, None), |(address, prefix)| (address, Some(prefix)));
    let (is_v4, bits, width) = match address.parse::<IpAddr>().ok()?.to_canonical() {
        IpAddr::V4(address) => (true, address.to_bits().into(), 32u32),
        IpAddr::V6(address) => (false, address.to_bits(), 128),
    };
    Some((
        is_v4,
        bits,
        width.checked_sub(prefix.map_or(Some(width), |prefix| prefix.parse().ok())?)?,
    ))
}

/// Compares addresses by value, because Java writes IPv6 addresses in full and Rust shortens them.
fn contains(pattern: &str, host: &str) -> Option<bool> {
    let ((is_v4, bits, free), (host_is_v4, host, _)) = (network(pattern)?, network(host)?);
    Some(is_v4 == host_is_v4 && (bits ^ host).checked_shr(free).unwrap_or(0) == 0)
}

/// Kafka accepts any text as a host, unless it looks like a network and is none.
pub(crate) fn is_valid_host(host: &str) -> bool {
    !host.is_empty() && (!host.contains('/') || network(host).is_some())
}

/// The rules of one resource pattern, by principal.
pub(super) type Principals = BTreeMap<Str, BTreeSet<Rule>>;

type RulesByString = BTreeMap<Str, BTreeSet<Rule>>;

/// Rules by the type of their resource pattern, and then by two strings. No inner map or set is empty.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Index(BTreeMap<(Resource, Pattern), BTreeMap<Str, RulesByString>>);

impl Index {
    /// Returns true if the rule is new.
    fn insert(&mut self, acl: &Acl, outer: &Str, inner: &Str) -> bool {
        let outers = self.0.entry((acl.resource, acl.pattern)).or_default();
        let inners = outers.entry(outer.clone()).or_default();
        inners.entry(inner.clone()).or_default().insert(acl.rule())
    }

    /// Returns true if the rule existed.
    fn remove(&mut self, acl: &Acl, outer: &Str, inner: &Str) -> bool {
        let key = (acl.resource, acl.pattern);
        let mut existed = false;
        if let Some(outers) = self.0.get_mut(&key)
            && let Some(inners) = outers.get_mut(outer)
            && let Some(rules) = inners.get_mut(inner)
        {
            existed = rules.remove(&acl.rule());
            if rules.is_empty() {
                inners.remove(inner);
            }
            if inners.is_empty() {
                outers.remove(outer);
            }
            if outers.is_empty() {
                self.0.remove(&key);
            }
        }
        existed
    }

    fn get(&self, resource: Resource, pattern: Pattern, outer: &str) -> Option<&RulesByString> {
        self.0.get(&(resource, pattern))?.get(outer)
    }
}

/// All ACLs of a cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Acls {
    /// By name, then by principal.
    by_name: Index,
    /// By principal, then by name, so that the patterns of other principals cost a decision nothing.
    by_principal: Index,
    len: usize,
}

impl Acls {
    pub(super) fn insert(&mut self, acl: &Acl) {
        self.by_principal.insert(acl, &acl.principal, &acl.name);
        self.len += usize::from(self.by_name.insert(acl, &acl.name, &acl.principal));
    }

    pub(super) fn remove(&mut self, acl: &Acl) {
        self.by_principal.remove(acl, &acl.principal, &acl.name);
        self.len -= usize::from(self.by_name.remove(acl, &acl.name, &acl.principal));
    }

    /// Returns true if exactly this ACL exists.
    pub fn contains(&self, acl: &Acl) -> bool {
        let rules = self
            .named(acl.resource, acl.pattern, &acl.name)
            .and_then(|principals| principals.get(&acl.principal));
        rules.is_some_and(|rules| rules.contains(&acl.rule()))
    }

    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Returns all ACLs, grouped by resource pattern.
    pub fn iter(&self) -> impl Iterator<Item = Acl> + '_ {
        self.by_name
            .0
            .iter()
            .flat_map(|(&(resource, pattern), names)| {
                let principals = names.iter().flat_map(|(name, principals)| {
                    principals.iter().map(move |entry| (name, entry))
                });
                principals.flat_map(move |(name, (principal, rules))| {
                    rules.iter().map(move |rule| Acl {
                        resource,
                        pattern,
                        name: name.clone(),
                        principal: principal.clone(),
                        host: rule.host.clone(),
                        operation: rule.operation,
                        permission: rule.permission,
                    })
                })
            })
    }

    pub(super) fn of_pattern(
        &self,
        resource: Resource,
        pattern: Pattern,
    ) -> impl Iterator<Item = (&Str, &Principals)> {
        self.by_name
            .0
            .get(&(resource, pattern))
            .into_iter()
            .flatten()
    }

    pub(super) fn named(
        &self,
        resource: Resource,
        pattern: Pattern,
        name: &str,
    ) -> Option<&Principals> {
        self.by_name.get(resource, pattern, name)
    }

    /// Returns the wildcard and the prefixed patterns that match `name`.
    pub(super) fn covering<'a>(
        &'a self,
        resource: Resource,
        name: &'a str,
    ) -> impl Iterator<Item = &'a Principals> {
        let prefixed = self.by_name.0.get(&(resource, Pattern::Prefixed));
        self.named(resource, Pattern::Literal, WILDCARD)
            .into_iter()
            .chain(prefixes(prefixed, name))
    }

    /// Returns the rules of exactly this principal, from all patterns that match `name`.
    pub(super) fn rules<'a>(
        &'a self,
        principal: &str,
        resource: Resource,
        name: &'a str,
    ) -> impl Iterator<Item = &'a Rule> + use<'a> {
        let literal = self.by_principal.get(resource, Pattern::Literal, principal);
        let prefixed = self
            .by_principal
            .get(resource, Pattern::Prefixed, principal);
        let exact = [name, WILDCARD]
            .into_iter()
            .filter_map(move |name| literal?.get(name));
        exact.chain(prefixes(prefixed, name)).flatten()
    }
}

/// Returns the values of the keys that `name` starts with.
fn prefixes<'a, T>(
    prefixed: Option<&'a BTreeMap<Str, T>>,
    name: &'a str,
) -> impl Iterator<Item = &'a T> {
    let mut bound = Bound::Included(name);
    // Each step finds a prefix, or shortens the bound to what the nearest name shares with `name`.
    core::iter::from_fn(move || {
        loop {
            let (nearest, value) = prefixed?
                .range::<str, _>((Bound::Unbounded, bound))
                .next_back()?;
            let shared = nearest
                .bytes()
                .zip(name.bytes())
                .take_while(|(a, b)| a == b)
                .count();
            if shared == nearest.len() {
                bound = Bound::Excluded(&name[..shared]);
                return Some(value);
            }
            mutant!(PrefixSearchStopsEarly => return None);
            bound = Bound::Included(&name[..name.floor_char_boundary(shared)]);
        }
    })
}

/// A filter of DescribeAcls or DeleteAcls.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AclFilter<'a> {
    pub(crate) resource: i8,
    pub(crate) pattern: i8,
    pub(crate) name: Option<&'a Str>,
    pub(crate) principal: Option<&'a Str>,
    pub(crate) host: Option<&'a Str>,
    pub(crate) operation: i8,
    pub(crate) permission: i8,
}

impl AclFilter<'_> {
    /// Returns true if every number has a meaning.
    pub(crate) fn is_valid(&self) -> bool {
        (self.resource == ANY || Resource::from_code(self.resource).is_some())
            && (matches!(self.pattern, ANY | MATCH) || Pattern::from_code(self.pattern).is_some())
            && (self.operation == ANY || Operation::from_code(self.operation).is_some())
            && (self.permission == ANY || Permission::from_code(self.permission).is_some())
    }

    pub(crate) fn matches(&self, acl: &Acl) -> bool {
        let is = |wanted: i8, code: i8| wanted == ANY || wanted == code;
        let is_named = self
            .name
            .is_none_or(|name| match (self.pattern, acl.pattern) {
                (MATCH, Pattern::Literal) => acl.name == *name || acl.name == WILDCARD,
                (MATCH, Pattern::Prefixed) => name.starts_with(&*acl.name),
                _ => acl.name == *name,
            });
        is_named
            && is(self.resource, acl.resource as i8)
            && (self.pattern == MATCH || is(self.pattern, acl.pattern as i8))
            && self
                .principal
                .is_none_or(|principal| *principal == acl.principal)
            && self.host.is_none_or(|host| *host == acl.host)
            && is(self.operation, acl.operation as i8)
            && is(self.permission, acl.permission as i8)
    }
}
