//! Every setting that Kafka has, as clients are shown it: what the operator wrote, what holds otherwise, and what becomes of it
//! here.

use std::collections::BTreeMap;

use highwater_core::{Config, Setting, ValueType};

use super::Pairs;
use super::keys::{Class, table};

const DEFAULTS: &str = include_str!("kafka-4.4.defaults");

/// Our own, which Kafka does not have.
const OURS: [(&str, ValueType, &str); 5] = [
    ("flush", ValueType::String, "sync"),
    ("log.flush.timeout.ms", ValueType::Int, "1500"),
    ("log.scrub.bytes.per.second", ValueType::Int, "4194304"),
    ("log.scrub.interval.ms", ValueType::Int, "3600000"),
    ("metrics.listen", ValueType::String, ""),
];

/// All settings, by name.
pub(super) fn listed(pairs: &Pairs) -> Vec<Setting> {
    let keys = table();
    let about: BTreeMap<&str, String> = keys
        .iter()
        .map(|key| {
            let about = match key.class {
                Class::Understood => key.consequence.to_owned(),
                Class::Tuning => "Without effect here, and without harm.".to_owned(),
                Class::Refused | Class::Missing => format!("Not heeded: {}.", key.consequence),
            };
            (key.name, about)
        })
        .collect();
    let setting = |name: &str, value_type: ValueType, default: Option<&str>| Setting {
        name: name.to_owned(),
        value: pairs.get(name).cloned(),
        default: default.map(str::to_owned),
        value_type,
        about: about.get(name).cloned().unwrap_or_default(),
    };
    let lines = DEFAULTS.lines().filter(|line| !line.starts_with('#'));
    let kafkas = lines.filter_map(|line| {
        let mut words = line.splitn(3, ' ');
        let (name, kind, default) = (words.next()?, words.next()?, words.next());
        Some(setting(name, value_type(kind)?, default))
    });
    let ours = OURS.map(|(name, kind, default)| setting(name, kind, Some(default)));
    let mut all: Vec<Setting> = kafkas.chain(ours).collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

/// Makes DescribeConfigs report the value in force where the file's value was replaced, with a warning.
pub(super) fn report_replaced(config: &mut Config) {
    for setting in &mut config.settings {
        let Some(value) = &mut setting.value else {
            continue;
        };
        if setting.name == "replica.fetch.wait.max.ms" {
            *value = config.replica_fetch_wait_max_ms.to_string();
        } else if [
            "log.retention.hours",
            "log.retention.minutes",
            "log.retention.ms",
        ]
        .contains(&&*setting.name)
            && value.parse() == Ok(0)
        {
            "-1".clone_into(value);
        }
    }
}

fn value_type(kind: &str) -> Option<ValueType> {
    Some(match kind {
        "BOOLEAN" => ValueType::Boolean,
        "STRING" => ValueType::String,
        "INT" => ValueType::Int,
        "SHORT" => ValueType::Short,
        "LONG" => ValueType::Long,
        "DOUBLE" => ValueType::Double,
        "LIST" => ValueType::List,
        "CLASS" => ValueType::Class,
        "PASSWORD" => ValueType::Password,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_is_listed_with_what_becomes_of_it() {
        let pairs = Pairs::from([("log.roll.ms".to_owned(), "5".to_owned())]);
        let listed = listed(&pairs);
        assert!(listed.len() > 350, "{}", listed.len());
        for setting in &listed {
            assert!(!setting.about.is_empty(), "{}", setting.name);
        }
        let names: Vec<&str> = listed.iter().map(|setting| &*setting.name).collect();
        // An authorizer's own.
        let elsewhere = ["allow.everyone.if.no.acl.found", "super.users"];
        for key in table() {
            let known = names.binary_search(&key.name).is_ok();
            assert!(known || elsewhere.contains(&key.name), "{}", key.name);
        }
        let roll = listed.iter().find(|setting| setting.name == "log.roll.ms");
        let roll = roll.expect("it is listed");
        assert_eq!((roll.value.as_deref(), &roll.default), (Some("5"), &None));
    }
}
