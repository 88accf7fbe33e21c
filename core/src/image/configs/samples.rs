//! Lists the configs that can change at run time, with valid values. The simulator draws from the list.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::topics::TOPIC_CONFIGS;
use super::values::Kind;
use super::{ResourceType, brokers, others};

/// Returns each dynamic config of topics, brokers and groups, with sample values. A config of free text has none.
pub fn dynamic_configs() -> Vec<(ResourceType, &'static str, Vec<String>)> {
    let mut all = Vec::new();
    let mut add = |resource, name, kind| all.push((resource, name, samples(kind)));
    for config in TOPIC_CONFIGS {
        add(ResourceType::Topic, config.name, &config.kind);
        if let Some(name) = config.synonyms.first() {
            add(ResourceType::Broker, name, &config.kind);
        }
    }
    for (name, kind) in brokers::CHANGEABLE {
        add(ResourceType::Broker, name, kind);
    }
    for (name, kind, _) in others::all(ResourceType::Group) {
        add(ResourceType::Group, name, kind);
    }
    all
}

fn samples(kind: &Kind) -> Vec<String> {
    let numbers = |min: i64, max: i64| {
        let between = [1, 100, 1_000, 10_000, 1 << 20, 1 << 30].into_iter();
        let between = between.filter(|number| min < *number && *number < max);
        Vec::from_iter(between.chain([min, max]).map(|number| number.to_string()))
    };
    let words: &[&str] = match *kind {
        Kind::Number(min) | Kind::Flush(min) => return numbers(min, i64::MAX),
        Kind::Int(min, max) | Kind::NonZero(min, max) => return numbers(min, max),
        Kind::Decimal => return numbers(0, i64::MAX),
        Kind::Bool => &["true", "false"],
        Kind::Fraction => &["0", "0.5", "1"],
        Kind::ListOf(words) | Kind::OneOf(words) => words,
        Kind::Replicas => &["*", "", "0:1,0:2,1:3"],
        Kind::Text | Kind::Addresses => &[],
    };
    words.iter().map(ToString::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::FlushPolicy;
    use crate::image::configs::check_config;

    #[test]
    fn every_sample_is_valid() {
        for (resource, name, values) in dynamic_configs() {
            for value in values {
                assert_eq!(
                    check_config(resource, name, &value, FlushPolicy::Sync),
                    Ok(())
                );
            }
        }
    }
}
