//! How values of configs are written, and which are taken.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::Display;
use core::net::IpAddr;
use core::str::FromStr;

use crate::config::{FlushPolicy, ValueType};

/// How a value is written.
#[derive(Debug)]
pub(crate) enum Kind {
    /// A number of at least this.
    Number(i64),
    /// A number from the first to the second, of 32 bits.
    Int(i64, i64),
    /// The same, but for 0.
    NonZero(i64, i64),
    /// A number of at least this, by which records are on stable storage sooner than otherwise.
    Flush(i64),
    Bool,
    /// A number from 0 to 1.
    Fraction,
    /// A list of these, or of anything if there are none. It may be empty.
    ListOf(&'static [&'static str]),
    /// One of these.
    OneOf(&'static [&'static str]),
    /// A number that need not be whole, of at least 0.
    Decimal,
    /// Anything.
    Text,
    /// `*`, or a list of `PARTITION:BROKER`.
    Replicas,
    /// A list of `ADDRESS:NUMBER`.
    Addresses,
}

/// A number of 32 bits from 0 on.
pub(super) const NATURAL: Kind = Kind::Int(0, i32::MAX as i64);

/// The same, from 1 on.
pub(super) const COUNT: Kind = Kind::Int(1, i32::MAX as i64);

impl Kind {
    /// Kafka's name for it.
    pub(super) fn value_type(&self) -> ValueType {
        match self {
            Self::Number(_) | Self::Flush(_) => ValueType::Long,
            Self::Int(..) | Self::NonZero(..) => ValueType::Int,
            Self::Bool => ValueType::Boolean,
            Self::Fraction | Self::Decimal => ValueType::Double,
            Self::ListOf(_) | Self::Replicas => ValueType::List,
            Self::OneOf(_) | Self::Text | Self::Addresses => ValueType::String,
        }
    }

    /// Checks a normalised value, or one item of a list, on a node that flushes by `flush`. The reasons are in Kafka's words.
    pub(super) fn fault(&self, value: &str, flush: FlushPolicy) -> Option<String> {
        match self {
            Self::Number(min) => check_number(value, "LONG", *min, i64::MAX),
            Self::NonZero(..) if value.parse() == Ok(0) => Some("Value must not be 0".into()),
            Self::Int(min, max) | Self::NonZero(min, max) => {
                check_number(value, "INT", *min as i32, *max as i32)
            }
            Self::Flush(min) => check_number(value, "LONG", *min, i64::MAX).or_else(|| {
                let idle = flush == FlushPolicy::Sync || value.parse() == Ok(i64::MAX);
                (!idle).then(|| "A node with flush=os does not support it".into())
            }),
            Self::Bool => (!["true", "false"].contains(&value))
                .then(|| "Expected value to be either true or false".into()),
            Self::Fraction => check_number(value, "DOUBLE", 0.0, 1.0),
            Self::Decimal => check_number(value, "DOUBLE", 0.0, f64::INFINITY),
            Self::ListOf([]) | Self::Text => None,
            Self::ListOf(values) | Self::OneOf(values) => (!values.contains(&value))
                .then(|| format!("String must be one of: {}", values.join(", "))),
            Self::Replicas => {
                let number = |text: &str| text.parse::<u32>().is_ok();
                let all = value == "*" || pairs(value).all(|(a, b)| number(a) && number(b));
                (!all).then(|| "Value must be *, or a list of PARTITION:BROKER".into())
            }
            Self::Addresses => addresses(value).err(),
        }
    }
}

impl ValueType {
    /// Returns a value as Kafka describes it: parsed, and printed again. Text that is not of this type is only trimmed.
    pub(crate) fn normalize(self, value: &str) -> String {
        let value = value.trim();
        let printed = match self {
            Self::Boolean => (["true", "false"].into_iter())
                .find(|word| value.eq_ignore_ascii_case(word))
                .map(String::from),
            Self::Int | Self::Short | Self::Long => {
                value.parse::<i64>().ok().map(|number| number.to_string())
            }
            Self::Double => (value.parse::<f64>().ok())
                .filter(|number| number.is_finite())
                .map(java_double),
            Self::List => {
                let mut seen = BTreeSet::new();
                let items = value.split(',').map(str::trim);
                let items = items.filter(|item| !item.is_empty() && seen.insert(*item));
                Some(Vec::from_iter(items).join(","))
            }
            Self::String | Self::Class | Self::Password => None,
        };
        printed.unwrap_or_else(|| value.into())
    }
}

/// Formats a number as Java's `Double.toString` does.
fn java_double(number: f64) -> String {
    if number == 0.0 || (1e-3..1e7).contains(&number.abs()) {
        return format!("{number:?}");
    }
    match format!("{number:E}") {
        text if text.contains('.') => text,
        text => text.replace('E', ".0E"),
    }
}

/// The parts of a list, each split at its last colon.
fn pairs(list: &str) -> impl Iterator<Item = (&str, &str)> {
    let parts = list
        .split(',')
        .map(str::trim)
        .filter(|part| !part.is_empty());
    parts.map(|part| part.rsplit_once(':').unwrap_or((part, "")))
}

/// Reads a list of `ADDRESS:NUMBER`, as `max.connections.per.ip.overrides` is.
///
/// # Errors
/// What is wrong with it.
pub fn addresses(list: &str) -> Result<BTreeMap<IpAddr, u32>, String> {
    let read = |(address, number): (&str, &str)| {
        let bare = address.trim_start_matches('[').trim_end_matches(']');
        match (bare.parse::<IpAddr>(), number.parse()) {
            (Ok(address), Ok(number)) => Ok((address.to_canonical(), number)),
            _ => Err(format!(
                "'{address}:{number}' is not ADDRESS:NUMBER, such as 127.0.0.1:100 (the address must be an IP address)"
            )),
        }
    };
    pairs(list).map(read).collect()
}

fn check_number<T: FromStr + PartialOrd + Display>(
    value: &str,
    type_name: &str,
    min: T,
    max: T,
) -> Option<String> {
    match value.parse::<T>() {
        Ok(number) if number < min => Some(format!("Value must be at least {min}")),
        Ok(number) if number > max => Some(format!("Value must be no more than {max}")),
        // NaN fails all three comparisons.
        Ok(number) if number >= min => None,
        _ => Some(format!("Not a number of type {type_name}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_printed_as_in_kafka() {
        for (kind, typed, described) in [
            (
                ValueType::List,
                " compact , delete,compact,",
                "compact,delete",
            ),
            (ValueType::Long, " +0600", "600"),
            (ValueType::Long, " soon", "soon"),
            (ValueType::Boolean, "TRUE", "true"),
            (ValueType::Double, "1", "1.0"),
            (ValueType::Double, "0.0001", "1.0E-4"),
            (ValueType::Double, "12500000", "1.25E7"),
        ] {
            assert_eq!(kind.normalize(typed), described);
        }
        assert!(Kind::Fraction.fault("NaN", FlushPolicy::Sync).is_some());
    }
}
