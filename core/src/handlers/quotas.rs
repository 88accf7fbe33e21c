//! DescribeClientQuotas and AlterClientQuotas (KIP-546), and the quota on controller mutations (KIP-599). The driver enforces the
//! other quotas, because they measure its bytes and its time.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use core::time::Duration;

use crate::command::Record;
use crate::controller::{Changes, Controller, Ruling};
use crate::error::{ErrorCode, Reject};
use crate::ids::ConnId;
use crate::protocol::{Asked, Control, Decided, Origin, Response};
use crate::security::{
    Entity, EntityName, EntityType, MAX_ENTRIES, Meters, Operation, Quota, QuotaKind,
};
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::alter_client_quotas_request::OpData;
use crate::wire::generated::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, DescribeClientQuotasRequest,
    DescribeClientQuotasResponse, alter_client_quotas_response as altered,
    describe_client_quotas_response as described,
};

fn invalid(why: &str) -> Reject {
    Reject::new(ErrorCode::InvalidRequest, why)
}

pub(crate) fn describe_client_quotas(
    turn: &Turn<'_>,
    request: &DescribeClientQuotasRequest,
) -> Response {
    let mut response = DescribeClientQuotasResponse {
        error_message: None,
        entries: None,
        ..Default::default()
    };
    match filter(request) {
        Ok(filter) => {
            let is_wanted = |entity: &Entity| {
                let matches = |(of, name): (&EntityType, &Option<EntityName>)| {
                    name.as_ref()
                        .map_or_else(|| entity.has(*of), |name| entity.name(*of) == name)
                };
                filter.iter().all(matches)
                    && (!request.strict || entity.parts().count() == filter.len())
            };
            let entities = turn
                .image
                .security
                .quotas
                .entities
                .iter()
                .filter(|(entity, _)| is_wanted(entity));
            let rows = entities.map(|(entity, values)| {
                let part = |(entity_type, entity_name)| described::EntityData {
                    entity_type,
                    entity_name,
                    ..Default::default()
                };
                let values = values.iter().map(|(kind, &value)| described::ValueData {
                    key: Str::from_static(kind.key()),
                    value,
                    ..Default::default()
                });
                described::EntryData {
                    entity: entity.parts().map(part).collect(),
                    values: values.collect(),
                    ..Default::default()
                }
            });
            response.entries = Some(rows.collect());
        }
        Err(reject) => {
            (response.error_code, response.error_message) =
                (reject.code.code(), Some(reject.message.into()))
        }
    }
    Response::DescribeClientQuotas(response)
}

/// Returns the name that each entity type must have. `None` is any name, including the default.
fn filter(
    request: &DescribeClientQuotasRequest,
) -> Result<BTreeMap<EntityType, Option<EntityName>>, Reject> {
    let mut filter = BTreeMap::new();
    for component in &request.components {
        let code = if component.entity_type.is_empty() {
            ErrorCode::InvalidRequest
        } else {
            ErrorCode::UnsupportedVersion
        };
        let of = EntityType::from_name(&component.entity_type)
            .ok_or_else(|| Reject::new(code, "the entity type must be user, client-id or ip"))?;
        let name = match (component.match_type, &component.match_) {
            (0, name @ Some(_)) | (1, name @ None) => Some(EntityName::new(of, name.as_ref())),
            (2, None) => None,
            _ => {
                return Err(invalid(
                    "the match type is unknown, or does not fit the name",
                ));
            }
        };
        if filter.insert(of, name).is_some() {
            return Err(invalid("an entity type appears twice"));
        }
    }
    if filter.len() > 1 && filter.contains_key(&EntityType::Ip) {
        return Err(invalid("an ip entity cannot have a user or a client id"));
    }
    Ok(filter)
}

pub(crate) fn alter_client_quotas(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &AlterClientQuotasRequest,
) -> Ruling<AlterClientQuotasResponse> {
    let mut response = request.unanswered(0);
    let mut changes = Changes::new(request.validate_only);
    let existing = &controller.planned(turn.image).security.quotas.entities;
    let (mut seen, mut count) = (BTreeSet::new(), existing.len());
    for (entry, row) in request.entries.iter().zip(&mut response.entries) {
        (row.error_code, row.error_message) = changes.plan(|| {
            let entity = Entity::new(
                entry
                    .entity
                    .iter()
                    .map(|part| (&part.entity_type, part.entity_name.as_ref())),
            )
            .map_err(invalid)?;
            let keys = BTreeSet::from_iter(entry.ops.iter().map(|op| &op.key));
            if !seen.insert(entity.clone()) || keys.len() < entry.ops.len() {
                return Err(invalid(
                    "the entity, or one of its keys, appears more than once in the request",
                ));
            }
            let records = entry
                .ops
                .iter()
                .filter_map(|op| plan(&entity, op).transpose())
                .collect::<Result<_, _>>()?;
            if !existing.contains_key(&entity) && entry.ops.iter().any(|op| !op.remove) {
                count += 1;
                if count > MAX_ENTRIES {
                    return Err(Reject::new(
                        ErrorCode::PolicyViolation,
                        format!("a cluster can have quotas for at most {MAX_ENTRIES} entities"),
                    ));
                }
            }
            Ok(records)
        });
    }
    (response, controller.maybe_propose(turn, changes.records()))
}

fn plan(entity: &Entity, op: &OpData) -> Result<Option<Record>, Reject> {
    let kind = QuotaKind::from_key(&op.key)
        .filter(|kind| (*kind == QuotaKind::Connection) == entity.has(EntityType::Ip));
    if op.remove {
        return Ok(kind.map(|kind| entity.record(kind, None)));
    }
    let kind =
        kind.ok_or_else(|| invalid(&format!("'{}' is not a quota of this entity type", op.key)))?;
    let value = op.value.value();
    let is_valid = match kind {
        QuotaKind::Request | QuotaKind::Mutation => value.is_finite(),
        QuotaKind::Produce | QuotaKind::Fetch => value as i64 as f64 == value,
        QuotaKind::Connection => f64::from(value as i32) == value,
    };
    if !is_valid || value <= 0.0 {
        return Err(invalid(&format!(
            "{} must be greater than 0, and a rate of bytes or connections must be a whole number",
            op.key
        )));
    }
    Ok(Some(entity.record(kind, Some(op.value))))
}

impl Decided for AlterClientQuotasRequest {
    fn unanswered(&self, _: i16) -> AlterClientQuotasResponse {
        let rows = self.entries.iter().map(|entry| {
            let parts = entry.entity.iter().map(|part| altered::EntityData {
                entity_type: part.entity_type.detach(),
                entity_name: part.entity_name.as_ref().map(Str::detach),
                ..Default::default()
            });
            altered::EntryData {
                entity: parts.collect(),
                error_message: None,
                ..Default::default()
            }
        });
        AlterClientQuotasResponse {
            entries: rows.collect(),
            ..Default::default()
        }
    }
}

/// One request's use of its client's `controller_mutation_rate`.
pub(crate) struct MutationQuota<'a> {
    meters: &'a mut Meters,
    quota: Option<Quota>,
    /// The client understands THROTTLING_QUOTA_EXCEEDED. An older one is only delayed.
    is_strict: bool,
    now: Duration,
    burst: Duration,
    throttle: Duration,
}

impl<'a> MutationQuota<'a> {
    pub(crate) fn new(
        meters: &'a mut Meters,
        turn: &Turn<'_>,
        asked: &Asked,
        request: &Control,
    ) -> Self {
        let (client, version) = (&asked.client, asked.version);
        let strict_from = match request {
            Control::CreateTopics(_) => Some(6),
            Control::DeleteTopics(_) => Some(5),
            Control::CreatePartitions(_) => Some(3),
            _ => None,
        };
        let is_node = || {
            client.origin == Origin::Broker
                && client.identity.forwarder.is_none()
                && (asked.id.conn == ConnId::OWN
                    || turn.access(client).allows_cluster(Operation::ClusterAction))
        };
        let applies = strict_from.is_some() && !is_node();
        let quotas = &turn.image.security.quotas;
        Self {
            meters,
            quota: applies
                .then(|| quotas.of_client(QuotaKind::Mutation, client.identity.user(), &client.id))
                .flatten(),
            is_strict: strict_from.is_some_and(|first| version >= first),
            now: Duration::from_millis(turn.now.wall.0.unsigned_abs()),
            burst: Duration::from_millis(turn.config.mutation_burst_ms),
            throttle: Duration::ZERO,
        }
    }

    /// Charges for partitions that are about to be created or deleted.
    pub(super) fn charge(&mut self, partitions: usize) -> Result<(), Reject> {
        let Some(quota) = &self.quota else {
            return Ok(());
        };
        self.throttle = self.meters.charge(quota, 0.0, self.now, self.burst);
        if self.is_strict && !self.throttle.is_zero() {
            return Err(Reject::new(
                ErrorCode::ThrottlingQuotaExceeded,
                "the client has exceeded its controller_mutation_rate",
            ));
        }
        self.throttle = self
            .meters
            .charge(quota, partitions as f64, self.now, self.burst);
        Ok(())
    }

    pub(crate) fn throttle_time_ms(&self) -> i32 {
        self.throttle
            .as_micros()
            .div_ceil(1_000)
            .try_into()
            .unwrap_or(i32::MAX)
    }
}
