//! What a change of a config would do.

use highwater_core::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::wire::generated::describe_configs_response::DescribeConfigsResourceResult;

use super::{APPEND, Kind, SET, SUBTRACT, origin};

/// A coordinator's batches can be about as large as the default `max.message.bytes`.
const MIN_INTERNAL_BATCH_BYTES: i64 = 1_000_000;

/// Returns the value that applies without the one from `own_source`, in the config's own unit.
pub(super) fn inherited(
    config: &DescribeConfigsResourceResult,
    own_source: &str,
) -> Option<String> {
    if origin(config.config_source) != own_source {
        return Some(config.value.as_ref()?.to_string());
    }
    let mut others = config
        .synonyms
        .iter()
        .filter(|one| origin(one.source) != own_source);
    let (name, value) = others.find_map(|one| Some((&one.name, one.value.as_ref()?)))?;
    let unit_ms = match name
        .rsplit('.')
        .next()
        .filter(|_| config.name.ends_with(".ms"))
    {
        Some("hours") => 3_600_000,
        Some("minutes") => 60_000,
        _ => return Some(value.to_string()),
    };
    // Any negative time means "no limit".
    Some(
        value
            .parse::<i64>()
            .ok()?
            .saturating_mul(unit_ms)
            .max(-1)
            .to_string(),
    )
}

/// Returns the harm, if the change would lose or block the state that the brokers keep in an internal topic.
pub(crate) fn harm(
    (kind, topic): (Kind, &str),
    config: &str,
    operation: i8,
    value: Option<&str>,
) -> Option<String> {
    if kind != Kind::Topic || (OFFSETS_TOPIC != topic && TRANSACTIONS_TOPIC != topic) {
        return None;
    }
    let value = value.unwrap_or_default().trim();
    let effect = match (config, operation, value) {
        ("cleanup.policy", SET | APPEND, "compact") | ("cleanup.policy", SUBTRACT, "delete") => {
            return None;
        }
        ("cleanup.policy", ..) => "must be compacted only, or retention deletes",
        ("max.message.bytes", SET, _) if value.parse::<i64>().ok()? < MIN_INTERNAL_BATCH_BYTES => {
            "must accept large batches, or the brokers cannot store"
        }
        _ => return None,
    };
    Some(format!(
        "{config}: {topic} {effect} the state of groups or transactions"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::configs::DELETE;

    #[test]
    fn an_internal_topic_stays_compacted_and_writable() {
        for (config, operation, value, is_harmful) in [
            ("cleanup.policy", SET, Some("compact"), false),
            ("cleanup.policy", SUBTRACT, Some("delete"), false),
            ("cleanup.policy", SET, Some("compact,delete"), true),
            ("cleanup.policy", APPEND, Some("delete"), true),
            ("cleanup.policy", SUBTRACT, Some("compact"), true),
            ("cleanup.policy", DELETE, None, true),
            ("max.message.bytes", SET, Some("100"), true),
            ("max.message.bytes", SET, Some("9000000"), false),
            ("min.insync.replicas", SET, Some("1"), false),
        ] {
            let harms = |topic| harm((Kind::Topic, topic), config, operation, value).is_some();
            assert_eq!(
                harms("__transaction_state"),
                is_harmful,
                "{config} {value:?}"
            );
            assert!(!harms("orders"));
        }
    }
}
