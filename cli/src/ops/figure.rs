//! A count that knows whether it is complete, and how old it is.

use std::fmt;
use std::iter::Sum;
use std::time::Duration;

use highwater_io_real::clock;

/// The default is the sum of nothing: it has no value, and lacks nothing.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Figure {
    value: Option<i64>,
    may_be_higher: bool,
    may_be_lower: bool,
    /// When its oldest part was read.
    read_at: Option<Duration>,
}

impl Figure {
    /// Returns a count that was just read. `None` is an unknown count.
    pub(crate) fn new(value: Option<i64>) -> Self {
        Self {
            value,
            may_be_higher: value.is_none(),
            may_be_lower: false,
            read_at: Some(clock::mono()),
        }
    }

    pub(crate) fn unknown() -> Self {
        Self::new(None)
    }

    /// Returns a count of which only an upper bound is known.
    pub(crate) fn at_most(value: Option<i64>) -> Self {
        Self {
            may_be_lower: value > Some(0),
            ..Self::new(value)
        }
    }

    /// Returns a count of which only a lower bound is known.
    pub(crate) fn at_least(value: Option<i64>) -> Self {
        Self {
            may_be_higher: true,
            ..Self::new(value)
        }
    }

    /// Returns the known part. Show it together with [`Self::bound`].
    pub(crate) fn value(self) -> Option<i64> {
        self.value
    }

    /// Returns the value if it is complete.
    pub(crate) fn exact(self) -> Option<i64> {
        self.value.filter(|_| !self.is_partial())
    }

    pub(crate) fn is_partial(self) -> bool {
        self.may_be_higher || self.may_be_lower
    }

    pub(crate) fn age(self) -> Duration {
        self.read_at
            .map_or(Duration::ZERO, |at| clock::mono().saturating_sub(at))
    }

    /// Returns how the value relates to the true count, as JSON output names it.
    pub(crate) fn bound(self) -> &'static str {
        match (self.may_be_higher, self.may_be_lower) {
            (false, false) => "exact",
            _ if self.value.is_none() => "unknown",
            (true, false) => "at_least",
            (false, true) => "at_most",
            (true, true) => "roughly",
        }
    }

    /// A negative part counts as 0, so that a group beyond one log's end cannot hide its lag elsewhere.
    pub(crate) fn plus(self, other: Self) -> Self {
        self.combine(other, i64::saturating_add)
    }

    pub(crate) fn max(self, other: Self) -> Self {
        self.combine(other, i64::max)
    }

    fn combine(self, other: Self, values: fn(i64, i64) -> i64) -> Self {
        let known = self.value.into_iter().chain(other.value);
        Self {
            value: known.map(|value| value.max(0)).reduce(values),
            may_be_higher: self.may_be_higher || other.may_be_higher,
            may_be_lower: self.may_be_lower || other.may_be_lower,
            read_at: self.read_at.into_iter().chain(other.read_at).min(),
        }
    }
}

impl Sum for Figure {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        parts.fold(Self::default(), Self::plus)
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.value, self.is_partial()) {
            (None, false) => f.write_str("-"),
            (None, true) => f.write_str("unknown"),
            (Some(value), false) => write!(f, "{value}"),
            (Some(value), true) => write!(f, "{} {value}", self.bound().replace('_', " ")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sum_is_exact_only_if_all_its_parts_are() {
        let [three, negative, unknown] = [Some(3), Some(-9), None].map(Figure::new);
        let [bounded, empty] = [Some(5), Some(0)].map(Figure::at_most);
        for (parts, text, exact) in [
            (vec![], "-", None),
            (vec![three, negative, empty], "3", Some(3)),
            (vec![unknown], "unknown", None),
            (vec![three, unknown], "at least 3", None),
            (vec![three, bounded], "at most 8", None),
            (vec![bounded, unknown], "roughly 5", None),
        ] {
            let sum: Figure = parts.into_iter().sum();
            assert_eq!((sum.to_string().as_str(), sum.exact()), (text, exact));
        }
        assert_eq!(bounded.plus(three).read_at, three.read_at);
    }
}
