//! How values of configs are written, and which are taken.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use core::net::IpAddr;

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

    /// What is wrong with a value on a node that flushes by `flush`, if anything is.
    pub(super) fn fault(&self, value: &str, flush: FlushPolicy) -> Option<String> {
        match self {
            Self::Number(least) => no_number(value, *least, i64::MAX),
            Self::Int(least, most) => no_number(value, *least, *most),
            Self::NonZero(..) if value.parse() == Ok(0) => Some("must not be 0".into()),
            Self::NonZero(least, most) => no_number(value, *least, *most),
            Self::Flush(least) => no_number(value, *least, i64::MAX).or_else(|| {
                let idle = flush == FlushPolicy::Sync || value.parse() == Ok(i64::MAX);
                (!idle).then(|| "is not supported on a node with flush=os".into())
            }),
            Self::Bool => {
                let known = ["true", "false"].iter().any(|one| is(value, one));
                (!known).then(|| "must be true or false".into())
            }
            Self::Fraction => match value.parse::<f64>() {
                Ok(number) if (0.0..=1.0).contains(&number) => None,
                _ => Some("must be a number from 0 to 1".into()),
            },
            Self::ListOf([]) => None,
            Self::ListOf(values) => {
                let known = |part: &str| part.is_empty() || values.contains(&part);
                let all = value.split(',').map(str::trim).all(known);
                (!all).then(|| format!("must be one of {}", values.join(", ")))
            }
            Self::OneOf(values) => {
                (!values.contains(&value)).then(|| format!("must be one of {}", values.join(", ")))
            }
            Self::Decimal => match value.parse::<f64>() {
                Ok(number) if number >= 0.0 => None,
                _ => Some("must be a number of at least 0".into()),
            },
            Self::Text => None,
            Self::Replicas => {
                let number = |text: &str| text.parse::<u32>().is_ok();
                let all = value == "*" || pairs(value).all(|(a, b)| number(a) && number(b));
                (!all).then(|| "must be *, or a list of PARTITION:BROKER".into())
            }
            Self::Addresses => addresses(value).err(),
        }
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

fn no_number(value: &str, least: i64, most: i64) -> Option<String> {
    match value.parse::<i64>() {
        Ok(number) if number < least => Some(format!("must be at least {least}")),
        Ok(number) if number > most => Some(format!("must be at most {most}")),
        Ok(_) => None,
        Err(_) => Some("must be a number".into()),
    }
}

/// Kafka reads switches in any case.
fn is(value: &str, word: &str) -> bool {
    value.eq_ignore_ascii_case(word)
}
