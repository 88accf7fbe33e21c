//! The audit trail: who has asked for which administrative change, from where, and with what result.
//!
//! The node that the client is connected to logs it. A request is logged also if its connection closes before the response, because
//! the change may be made all the same.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::sync::LazyLock;

use highwater_core::ErrorCode;
use highwater_core::api::{Body, Control, Request};
use highwater_core::metadata::{ResourceType, dynamic_configs, is_valid_topic_config};
use highwater_core::security::{Operation, Pattern, Permission, Resource, ScramMechanism};
use highwater_core::wire::{Str, Uuid};

/// A connection's commits from outside a group that are logged. One that makes more is a consumer that assigns partitions itself.
const MAX_LOGGED_COMMITS: u8 = 10;

const CHANGES_PER_LINE: usize = 20;
const MAX_UNCONFIRMED_LINES: usize = 50;
const MAX_LINE_BYTES: usize = 64 * 1_024;

/// The most bytes of a name or a value that are logged.
const MAX_TEXT_BYTES: usize = 1_024;

/// Parts of the names of configs whose values are not logged.
const SECRET: [&str; 5] = ["ssl.", "sasl.", "password", "secret", "key"];

/// The configs that can change at run time. Any other key may be a plugin's secret, whatever its name.
static KNOWN: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
    let names = dynamic_configs().into_iter().map(|(_, name, _)| name);
    // The configs of client metrics.
    names.chain(["metrics", "interval.ms", "match"]).collect()
});

/// A request for changes. It is logged when it is dropped.
#[derive(Debug)]
pub(crate) struct Audit {
    principal: Str,
    host: Str,
    client_id: String,
    changes: BTreeSet<String>,
    /// The error codes in the response. `None` until that is sent.
    errors: Option<Vec<i16>>,
}

impl Audit {
    /// Returns `None` for a request that changes nothing, and for one that another node has logged. `commits` counts for the connection.
    pub(crate) fn of(request: &Request, commits: &mut u8) -> Option<Box<Self>> {
        let client = &request.client;
        if let Body::OffsetCommit(commit) = &request.body {
            if commit.generation_id_or_member_epoch >= 0 || *commits >= MAX_LOGGED_COMMITS {
                return None;
            }
            *commits += 1;
        }
        let changes = match &request.body {
            _ if client.identity.forwarder.is_some() => return None,
            Body::Control(control) => of_metadata(control)?,
            body => of_offsets(body)?,
        };
        Some(Box::new(Self {
            principal: client.identity.principal.clone(),
            host: client.host.clone(),
            client_id: clip(&client.id).to_owned(),
            changes,
            errors: None,
        }))
    }

    /// Logs the topics that another request creates implicitly.
    pub(crate) fn log_implicit(topics: &[Str], principal: &Str, host: &Str, client_id: &str) {
        drop(Self {
            principal: principal.clone(),
            host: host.clone(),
            client_id: clip(client_id).to_owned(),
            changes: topics
                .iter()
                .map(|name| format!("create topic {} automatically", quote(name)))
                .collect(),
            errors: None,
        });
    }

    pub(crate) fn on_response(&mut self, errors: &[i16]) {
        self.errors = Some(errors.to_vec());
    }
}

impl Drop for Audit {
    fn drop(&mut self) {
        let changes = Vec::from_iter(self.changes.iter().map(String::as_str));
        let codes = BTreeSet::from_iter(self.errors.iter().flatten().copied());
        let result = match &self.errors {
            None => "unknown".to_owned(),
            Some(_) if codes.is_empty() => "ok".to_owned(),
            Some(_) => join(codes, |code| name(ErrorCode::from_code(code), code)),
        };
        // Any client can send requests that are denied, so those must not fill the log.
        let denials = [Resource::Topic, Resource::Group, Resource::Cluster]
            .map(|resource| resource.denied().code());
        let denied = self
            .errors
            .iter()
            .flatten()
            .filter(|code| denials.contains(code))
            .count();
        let lines = if denied >= changes.len() {
            1
        } else if self.errors.is_none() {
            MAX_UNCONFIRMED_LINES
        } else {
            usize::MAX
        };
        for line in changes.chunks(CHANGES_PER_LINE).take(lines) {
            let line = line.join("; ");
            tracing::info!(
                event = "audit",
                principal = self.principal.as_str(),
                host = self.host.trim_start_matches('/'),
                client_id = self.client_id.as_str(),
                result = result.as_str(),
                changes = &line[..line.floor_char_boundary(MAX_LINE_BYTES)],
                total = changes.len(),
                "a client requested changes"
            );
        }
    }
}

fn clip(text: &str) -> &str {
    &text[..text.floor_char_boundary(MAX_TEXT_BYTES)]
}

/// Quotes a client's text, so that it cannot pass for another change.
fn quote(text: &str) -> String {
    format!(
        "'{}'",
        clip(text).replace('\\', "\\\\").replace('\'', "\\'")
    )
}

fn quote_or(text: Option<&Str>, absent: &str) -> String {
    text.map_or_else(|| absent.to_owned(), |text| quote(text))
}

fn topic(name: &str, id: Uuid) -> String {
    if id == Uuid::ZERO {
        quote(name)
    } else {
        format!("with id {id}")
    }
}

/// Returns the name of an enumeration's value, or its number if it has none.
fn name(known: Option<impl Debug>, code: impl Into<i16>) -> String {
    known.map_or_else(|| format!("#{}", code.into()), |known| format!("{known:?}"))
}

fn join<T>(items: impl IntoIterator<Item = T>, describe: impl Fn(T) -> String) -> String {
    Vec::from_iter(items.into_iter().map(describe)).join(", ")
}

fn each<T>(items: impl IntoIterator<Item = T>, describe: impl Fn(T) -> String) -> BTreeSet<String> {
    items.into_iter().map(describe).collect()
}

fn config(key: &str, operator: &str, value: Option<&Str>) -> String {
    let is_unknown =
        value.is_some_and(|value| !KNOWN.contains(key) && !is_valid_topic_config(key, value));
    let is_secret = is_unknown || SECRET.iter().any(|part| key.contains(part));
    let value = if is_secret {
        "[hidden]".to_owned()
    } else {
        quote_or(value, "default")
    };
    format!("{}{operator}{value}", quote(key))
}

fn resource(kind: i8, resource_name: &str) -> String {
    format!(
        "{} {}",
        name(ResourceType::of(kind), kind),
        quote(resource_name)
    )
}

/// `codes` are those of the permission, the operation, the pattern type and the resource type.
fn acl(codes: [i8; 4], texts: [Option<&Str>; 3]) -> String {
    let [permission, operation, pattern, resource] = codes;
    let [principal, host, resource_name] = texts.map(|text| quote_or(text, "any"));
    let or_any = |name: String| name.replace("#1", "any").replace("#2", "matching");
    format!(
        "{} {principal} from {host} to {} on {} {} {resource_name}",
        or_any(name(Permission::from_code(permission), permission)),
        or_any(name(Operation::from_code(operation), operation)),
        or_any(name(Pattern::from_code(pattern), pattern)),
        or_any(name(Resource::from_code(resource), resource)),
    )
}

fn of_metadata(request: &Control) -> Option<BTreeSet<String>> {
    Some(match request {
        Control::CreateAcls(request) => each(&request.creations, |row| {
            let codes = [
                row.permission_type,
                row.operation,
                row.resource_pattern_type,
                row.resource_type,
            ];
            format!(
                "create ACL {}",
                acl(
                    codes,
                    [&row.principal, &row.host, &row.resource_name].map(Some)
                )
            )
        }),
        Control::DeleteAcls(request) => each(&request.filters, |row| {
            let codes = [
                row.permission_type,
                row.operation,
                row.pattern_type_filter,
                row.resource_type_filter,
            ];
            let texts = [
                &row.principal_filter,
                &row.host_filter,
                &row.resource_name_filter,
            ];
            format!("delete ACLs {}", acl(codes, texts.map(Option::as_ref)))
        }),
        Control::AlterUserScramCredentials(request) => {
            let deleted = request
                .deletions
                .iter()
                .map(|row| ("delete", row.mechanism, &row.name));
            let set = request
                .upsertions
                .iter()
                .map(|row| ("set", row.mechanism, &row.name));
            each(deleted.chain(set), |(verb, code, user)| {
                let mechanism =
                    ScramMechanism::from_code(code).map_or("SCRAM", ScramMechanism::name);
                format!("{verb} the {mechanism} credential of {}", quote(user))
            })
        }
        Control::AlterClientQuotas(request) if !request.validate_only => {
            each(&request.entries, |row| {
                let entity = join(&row.entity, |part| {
                    format!(
                        "{}={}",
                        quote(&part.entity_type),
                        quote_or(part.entity_name.as_ref(), "default")
                    )
                });
                let values = join(&row.ops, |op| match op.remove {
                    true => format!("{}=none", quote(&op.key)),
                    false => format!("{}={}", quote(&op.key), op.value.value()),
                });
                format!("set the quotas of {entity} to {values}")
            })
        }
        Control::AlterConfigs(request) if !request.validate_only => {
            each(&request.resources, |row| {
                let configs = join(&row.configs, |one| {
                    config(&one.name, "=", one.value.as_ref())
                });
                format!(
                    "replace the configs of {} by [{configs}]",
                    resource(row.resource_type, &row.resource_name)
                )
            })
        }
        Control::IncrementalAlterConfigs(request) if !request.validate_only => {
            each(&request.resources, |row| {
                let configs = join(&row.configs, |one| match one.config_operation {
                    1 => config(&one.name, "=", None),
                    2 => config(&one.name, "+=", one.value.as_ref()),
                    3 => config(&one.name, "-=", one.value.as_ref()),
                    _ => config(&one.name, "=", one.value.as_ref()),
                });
                format!(
                    "configure {} with [{configs}]",
                    resource(row.resource_type, &row.resource_name)
                )
            })
        }
        Control::CreateTopics(request) if !request.validate_only => each(&request.topics, |row| {
            let configs = join(&row.configs, |one| {
                config(&one.name, "=", one.value.as_ref())
            });
            let verb = if row.restore_source.is_empty() {
                "create"
            } else {
                "restore"
            };
            format!("{verb} topic {} with [{configs}]", quote(&row.name))
        }),
        Control::DeleteTopics(request) => {
            let by_name = request.topic_names.iter().map(|name| quote(name));
            let rows = request
                .topics
                .iter()
                .map(|row| topic(row.name.as_deref().unwrap_or_default(), row.topic_id));
            each(by_name.chain(rows), |topic| format!("delete topic {topic}"))
        }
        Control::CreatePartitions(request) if !request.validate_only => {
            each(&request.topics, |row| {
                format!("give topic {} {} partitions", quote(&row.name), row.count)
            })
        }
        Control::AlterPartitionReassignments(request) => each(&request.topics, |row| {
            let targets = join(&row.partitions, |one| match &one.replicas {
                Some(replicas) => format!("{} to {replicas:?}", one.partition_index),
                None => format!("{} back", one.partition_index),
            });
            format!("move partitions of topic {}: {targets}", quote(&row.name))
        }),
        Control::ElectLeaders(request) => {
            let kind = if request.election_type == 0 {
                "preferred"
            } else {
                "unclean"
            };
            match &request.topic_partitions {
                Some(topics) => each(topics, |row| {
                    format!(
                        "elect {kind} leaders of topic {}: {:?}",
                        quote(&row.topic),
                        row.partitions
                    )
                }),
                None => [format!("elect {kind} leaders of all partitions")].into(),
            }
        }
        Control::UpdateFeatures(request) if !request.validate_only => {
            each(&request.feature_updates, |row| {
                format!(
                    "set feature {} to level {}",
                    quote(&row.feature),
                    row.max_version_level
                )
            })
        }
        Control::UnregisterBroker(request) => {
            [format!("unregister broker {}", request.broker_id)].into()
        }
        Control::AddRaftVoter(request) => [format!("add voter {}", request.voter_id)].into(),
        Control::RemoveRaftVoter(request) => [format!("remove voter {}", request.voter_id)].into(),
        _ => return None,
    })
}

fn of_offsets(request: &Body) -> Option<BTreeSet<String>> {
    // One change for all topics, or the group id would make the log far larger than the request.
    let of_group = |verb: &str, group: &str, topics: String| {
        [format!(
            "{verb} offsets of group {} in {topics}",
            quote(group)
        )]
        .into()
    };
    Some(match request {
        Body::OffsetCommit(request) => {
            let topics = join(&request.topics, |row| {
                let offsets = join(&row.partitions, |one| {
                    format!("{}={}", one.partition_index, one.committed_offset)
                });
                format!("topic {} [{offsets}]", topic(&row.name, row.topic_id))
            });
            of_group("set", &request.group_id, topics)
        }
        Body::AlterShareGroupOffsets(request) => {
            let topics = join(&request.topics, |row| {
                let offsets = join(&row.partitions, |one| {
                    format!("{}={}", one.partition_index, one.start_offset)
                });
                format!("topic {} [{offsets}]", quote(&row.topic_name))
            });
            of_group("set", &request.group_id, topics)
        }
        Body::OffsetDelete(request) => of_group(
            "delete",
            &request.group_id,
            join(&request.topics, |row| quote(&row.name)),
        ),
        Body::DeleteShareGroupOffsets(request) => of_group(
            "delete",
            &request.group_id,
            join(&request.topics, |row| quote(&row.topic_name)),
        ),
        Body::DeleteGroups(request) => each(&request.groups_names, |group| {
            format!("delete group {}", quote(group))
        }),
        Body::DeleteRecords(request) => each(&request.topics, |row| {
            let offsets = join(&row.partitions, |one| {
                format!("{}={}", one.partition_index, one.offset)
            });
            format!(
                "delete the records of topic {} below {offsets}",
                quote(&row.name)
            )
        }),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_values_of_known_configs_are_logged() {
        let logged = |key| config(key, "=", Some(&"7".into()));
        for key in [
            "retention.ms",
            "log.retention.ms",
            "share.delivery.count.limit",
        ] {
            assert_eq!(logged(key), format!("'{key}'='7'"));
        }
        for key in ["vendor.api.token", "DB_PASSWORD", "ssl.key.password"] {
            assert_eq!(logged(key), format!("'{key}'=[hidden]"));
        }
    }
}
