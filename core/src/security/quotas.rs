//! Quotas by user, client id and address (KIP-546), and which one applies to a client.

use alloc::collections::BTreeMap;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::net::IpAddr;

use super::MAX_NAME_BYTES;
use crate::command::Record;
use crate::wire::generated::QuotaRecord;
use crate::wire::generated::quota_record::QuotaEntityPart;
use crate::wire::{Float64, Str};

/// What a quota limits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum QuotaKind {
    /// Bytes of Produce requests per second.
    Produce,
    /// Bytes of records in Fetch responses per second.
    Fetch,
    /// Percent of one thread's time.
    Request,
    /// Partitions created or deleted per second.
    Mutation,
    /// New connections per second from one address.
    Connection,
}

impl QuotaKind {
    /// All kinds.
    pub const ALL: [Self; 5] = [
        Self::Produce,
        Self::Fetch,
        Self::Request,
        Self::Mutation,
        Self::Connection,
    ];

    /// Returns Kafka's key.
    pub fn key(self) -> &'static str {
        match self {
            Self::Produce => "producer_byte_rate",
            Self::Fetch => "consumer_byte_rate",
            Self::Request => "request_percentage",
            Self::Mutation => "controller_mutation_rate",
            Self::Connection => "connection_creation_rate",
        }
    }

    pub(crate) fn from_key(key: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.key() == key)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum EntityType {
    User,
    ClientId,
    Ip,
}

impl EntityType {
    const ALL: [Self; 3] = [Self::User, Self::ClientId, Self::Ip];

    fn name(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::ClientId => "client-id",
            Self::Ip => "ip",
        }
    }

    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|one| one.name() == name)
    }
}

/// What an entity says about one entity type.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) enum EntityName {
    #[default]
    Absent,
    Default,
    Is(Str),
}

impl EntityName {
    /// Converts a name from the wire. An address gets one spelling.
    pub(crate) fn new(of: EntityType, name: Option<&Str>) -> Self {
        match name.map(|name| (name, name.parse::<IpAddr>())) {
            None => Self::Default,
            Some((_, Ok(address))) if of == EntityType::Ip => {
                Self::Is(address.to_canonical().to_string().into())
            }
            Some((name, _)) => Self::Is(name.detach()),
        }
    }
}

/// The clients that a quota is for, by [`EntityType`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub(crate) struct Entity([EntityName; 3]);

impl Entity {
    /// Reads the types and names of a request or a record.
    pub(crate) fn new<'a>(
        parts: impl Iterator<Item = (&'a Str, Option<&'a Str>)>,
    ) -> Result<Self, &'static str> {
        let mut entity = Self::default();
        for (of, name) in parts {
            let of =
                EntityType::from_name(of).ok_or("the entity type must be user, client-id or ip")?;
            match name {
                _ if entity.has(of) => return Err("an entity type appears twice"),
                Some(name) if name.is_empty() || name.len() > MAX_NAME_BYTES => {
                    return Err("an entity name must have 1 to 1024 bytes");
                }
                Some(name) if of == EntityType::Ip && name.parse::<IpAddr>().is_err() => {
                    return Err("an ip entity must be an IP address");
                }
                _ => entity.0[of as usize] = EntityName::new(of, name),
            }
        }
        match (
            entity.has(EntityType::Ip),
            entity.has(EntityType::User) || entity.has(EntityType::ClientId),
        ) {
            (false, false) => Err("the entity is empty"),
            (true, true) => Err("an ip entity cannot have a user or a client id"),
            _ => Ok(entity),
        }
    }

    pub(crate) fn name(&self, of: EntityType) -> &EntityName {
        &self.0[of as usize]
    }

    pub(crate) fn has(&self, of: EntityType) -> bool {
        *self.name(of) != EntityName::Absent
    }

    /// Returns the types and names for the wire.
    pub(crate) fn parts(&self) -> impl Iterator<Item = (Str, Option<Str>)> + '_ {
        EntityType::ALL
            .into_iter()
            .filter_map(|of| match self.name(of) {
                EntityName::Absent => None,
                EntityName::Default => Some((Str::from_static(of.name()), None)),
                EntityName::Is(name) => Some((Str::from_static(of.name()), Some(name.clone()))),
            })
    }

    /// Returns the record that sets a quota, or removes it.
    pub(crate) fn record(&self, kind: QuotaKind, value: Option<Float64>) -> Record {
        let part = |(entity_type, entity_name)| QuotaEntityPart {
            entity_type,
            entity_name,
            ..QuotaEntityPart::default()
        };
        Record::Quota(QuotaRecord {
            entity: self.parts().map(part).collect(),
            key: Str::from_static(kind.key()),
            value: value.unwrap_or_default(),
            removed: value.is_none(),
            ..QuotaRecord::default()
        })
    }
}

/// The quota of one client. Clients with equal values share it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Quota {
    kind: QuotaKind,
    /// The bits of the rate. A changed rate therefore starts without the debt of the old one.
    rate: u64,
    shared_by: Entity,
}

impl Quota {
    /// A quota that all clients share.
    pub fn shared(kind: QuotaKind, rate: f64) -> Self {
        Self {
            kind,
            rate: rate.to_bits(),
            shared_by: Entity::default(),
        }
    }

    /// Returns the limit per second.
    pub fn rate(&self) -> f64 {
        f64::from_bits(self.rate)
    }

    /// Returns what the quota limits.
    pub fn kind(&self) -> QuotaKind {
        self.kind
    }
}

/// All quotas of a cluster.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Quotas {
    /// No inner map is empty.
    pub(crate) entities: BTreeMap<Entity, BTreeMap<QuotaKind, Float64>>,
}

impl Quotas {
    /// Returns true if no quota is set.
    pub fn is_empty(&self) -> bool {
        self.entities.is_empty()
    }

    /// Returns the quota of a client, in Kafka's order: a user's entries, then the default user's, then those for client ids alone.
    pub fn of_client(&self, kind: QuotaKind, user: &str, client_id: &str) -> Option<Quota> {
        use EntityName::{Absent, Default, Is};
        // No configured name is as long as a shortened one.
        let [user, client_id] = [user, client_id]
            .map(|name| Is(name[..name.floor_char_boundary(MAX_NAME_BYTES + 4)].into()));
        let (default, absent) = (Default, Absent);
        let users = [&user, &default, &absent].into_iter();
        let mut candidates = users.flat_map(|of_user| {
            [&client_id, &default, &absent].map(|of_client| (of_user, of_client))
        });
        candidates.find_map(|(of_user, of_client)| {
            let rate = self.rate(kind, &Entity([of_user.clone(), of_client.clone(), Absent]))?;
            let own = |configured: &EntityName, name: &EntityName| {
                if *configured == Absent {
                    Absent
                } else {
                    name.clone()
                }
            };
            Some(Quota {
                kind,
                rate,
                shared_by: Entity([own(of_user, &user), own(of_client, &client_id), Absent]),
            })
        })
    }

    /// Returns the quota on new connections from an address.
    pub fn of_address(&self, address: IpAddr) -> Option<Quota> {
        let kind = QuotaKind::Connection;
        let entity = |name| Entity([EntityName::Absent, EntityName::Absent, name]);
        let shared_by = entity(EntityName::Is(address.to_canonical().to_string().into()));
        let rate = self
            .rate(kind, &shared_by)
            .or_else(|| self.rate(kind, &entity(EntityName::Default)))?;
        Some(Quota {
            kind,
            rate,
            shared_by,
        })
    }

    fn rate(&self, kind: QuotaKind, entity: &Entity) -> Option<u64> {
        Some(self.entities.get(entity)?.get(&kind)?.0)
    }

    pub(super) fn apply(&mut self, record: &QuotaRecord) {
        let entity = Entity::new(
            record
                .entity
                .iter()
                .map(|part| (&part.entity_type, part.entity_name.as_ref())),
        );
        let (Ok(entity), Some(kind)) = (entity, QuotaKind::from_key(&record.key)) else {
            return;
        };
        let values = self.entities.entry(entity.clone()).or_default();
        if record.removed {
            values.remove(&kind);
        } else {
            values.insert(kind, record.value);
        }
        if values.is_empty() {
            self.entities.remove(&entity);
        }
    }

    pub(super) fn records(&self) -> Vec<Record> {
        let all = self.entities.iter();
        all.flat_map(|(entity, values)| {
            values
                .iter()
                .map(|(kind, value)| entity.record(*kind, Some(*value)))
        })
        .collect()
    }
}
