//! Compares an application's input with its output.

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;

use crate::quoted;

/// An input record, or an output: a record or another effect.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Entry {
    /// An output has the ID of the input record that caused it.
    pub id: Bytes,
    /// An input record's key, within which the order is kept.
    pub key: Option<Bytes>,
    /// The sequence that the entry is in, such as `orders-2`. Entries of one sequence are listed in their order.
    pub sequence: String,
    /// The position in the sequence, such as `offset 23`.
    pub position: String,
    /// Milliseconds since the Unix epoch.
    pub timestamp: i64,
}

impl Entry {
    /// Returns an entry without a key.
    pub fn new(id: Bytes, sequence: String, position: String, timestamp: i64) -> Self {
        Self {
            id,
            key: None,
            sequence,
            position,
            timestamp,
        }
    }

    /// Returns the entry of a record in a partition.
    pub fn record(
        id: Bytes,
        key: Option<Bytes>,
        (topic, partition, offset): (&str, i32, i64),
        timestamp: i64,
    ) -> Self {
        Self {
            key,
            ..Self::new(
                id,
                format!("{topic}-{partition}"),
                format!("offset {offset}"),
                timestamp,
            )
        }
    }
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.sequence, self.position)
    }
}

/// What is wrong. If several things are, the checker reports the first in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Kind {
    /// Two input records have one ID, so a duplicate of one could hide the loss of the other.
    RepeatedInput,
    /// An output has no input record.
    Unexpected,
    /// An input record has several outputs.
    Duplicated,
    /// An input record has no output.
    Lost,
    /// The outputs of one key are not in the order of its input records.
    Reordered,
    /// There is nothing to compare.
    Empty,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::RepeatedInput => "repeated input IDs",
            Self::Unexpected => "unexpected records",
            Self::Duplicated => "duplicated records",
            Self::Lost => "lost records",
            Self::Reordered => "reordered records",
            Self::Empty => "no records",
        })
    }
}

/// A broken guarantee.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Violation {
    /// What is wrong.
    pub kind: Kind,
    /// A sentence about the earliest record that shows it.
    pub what: String,
    /// The entries of that record.
    pub evidence: Vec<Entry>,
    /// False if more output could still repair it.
    pub is_final: bool,
}

/// A guarantee between an input and an output.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Checker {
    /// Every input record needs an output. The default is true.
    pub forbids_loss: bool,
    /// No input record may have two outputs. The default is true.
    pub forbids_duplicates: bool,
    /// The outputs of each key must be in the order of its input records. Where duplicates are allowed, it is enough that one
    /// output of each record is in order, because a redelivery repeats a run of records. The default is false.
    pub is_ordered: bool,
    input: String,
    output: String,
}

/// The input and the output entries that have one ID.
type Matched<'a> = (Vec<&'a Entry>, Vec<&'a Entry>);

impl Checker {
    /// Returns a checker of exactly-once delivery. The names appear in its messages.
    pub fn new(input: &str, output: &str) -> Self {
        Self {
            forbids_loss: true,
            forbids_duplicates: true,
            is_ordered: false,
            input: input.to_owned(),
            output: output.to_owned(),
        }
    }

    /// Compares the input with the output.
    ///
    /// # Errors
    /// If the guarantee is broken, or there is nothing to compare.
    pub fn check(&self, input: &[Entry], output: &[Entry]) -> Result<(), Violation> {
        if input.is_empty() {
            return Err(empty(&self.input));
        }
        let mut by_id: BTreeMap<&Bytes, Matched<'_>> = BTreeMap::new();
        input
            .iter()
            .for_each(|entry| by_id.entry(&entry.id).or_default().0.push(entry));
        output
            .iter()
            .for_each(|entry| by_id.entry(&entry.id).or_default().1.push(entry));
        let counted = self.check_counts(&by_id);
        if counted.as_ref().is_err_and(|violation| violation.is_final) {
            return counted;
        }
        match self.check_order(input, output, &by_id) {
            Err(violation) if violation.is_final || counted.is_ok() => Err(violation),
            _ if counted.is_ok() && output.is_empty() => Err(empty(&self.output)),
            _ => counted,
        }
    }

    fn check_counts(&self, by_id: &BTreeMap<&Bytes, Matched<'_>>) -> Result<(), Violation> {
        let classify = |(inputs, outputs): &Matched<'_>| match (inputs.len(), outputs.len()) {
            (0, _) => Some(Kind::Unexpected),
            (2.., _) => Some(Kind::RepeatedInput),
            (_, 0) if self.forbids_loss => Some(Kind::Lost),
            (_, 2..) if self.forbids_duplicates => Some(Kind::Duplicated),
            _ => None,
        };
        let wrong = || {
            by_id
                .iter()
                .filter_map(|(id, matched)| Some((classify(matched)?, id, matched)))
        };
        let earliest = |(inputs, outputs): &Matched<'_>| {
            inputs
                .iter()
                .chain(outputs)
                .map(|entry| entry.timestamp)
                .min()
        };
        let Some((kind, id, (inputs, outputs))) =
            wrong().min_by_key(|(kind, _, matched)| (*kind, earliest(matched)))
        else {
            return Ok(());
        };
        let what = format!(
            "{} is {} but {} (wrong IDs: {} of {})",
            quoted(id),
            locations(&self.input, inputs),
            locations(&self.output, outputs),
            wrong().filter(|(other, ..)| *other == kind).count(),
            by_id.len(),
        );
        let evidence = if outputs.len() > inputs.len() {
            outputs
        } else {
            inputs
        };
        Err(Violation {
            kind,
            what,
            evidence: evidence.iter().copied().cloned().collect(),
            is_final: kind != Kind::Lost,
        })
    }

    /// Compares the order within each key and output sequence. There is no order between two sequences.
    fn check_order(
        &self,
        input: &[Entry],
        output: &[Entry],
        by_id: &BTreeMap<&Bytes, Matched<'_>>,
    ) -> Result<(), Violation> {
        if !self.is_ordered {
            return Ok(());
        }
        let mut ranks: BTreeMap<&Bytes, Vec<(usize, &Entry)>> = BTreeMap::new();
        output
            .iter()
            .enumerate()
            .for_each(|ranked| ranks.entry(&ranked.1.id).or_default().push(ranked));
        // The earliest output that keeps the order so far.
        let mut previous: BTreeMap<(&Bytes, &str, &str), (usize, &Entry)> = BTreeMap::new();
        let mut has_compared = false;
        for entry in input {
            let (Some(key), Some(outputs)) = (&entry.key, ranks.get(&entry.id)) else {
                continue;
            };
            let stream = (key, entry.sequence.as_str(), outputs[0].1.sequence.as_str());
            let before = previous.get(&stream).copied();
            has_compared |= before.is_some();
            if let Some(next) = outputs
                .iter()
                .find(|(rank, _)| before.is_none_or(|(last, _)| *rank > last))
            {
                previous.insert(stream, *next);
            } else if let Some((_, earlier)) = before {
                let what = format!(
                    "{} ({entry}) follows {} ({}) with the key {}, but precedes it in {}: {} before {earlier}",
                    quoted(&entry.id),
                    quoted(&earlier.id),
                    by_id[&earlier.id].0[0],
                    quoted(key),
                    self.output,
                    outputs[outputs.len() - 1].1,
                );
                return Err(Violation {
                    kind: Kind::Reordered,
                    what,
                    evidence: vec![earlier.clone()],
                    is_final: self.forbids_duplicates,
                });
            }
        }
        if has_compared || output.is_empty() {
            return Ok(());
        }
        let what = format!(
            "no two records of {} have one key and outputs in one partition, so there is no order to check",
            self.input
        );
        Err(Violation { what, ..empty("") })
    }
}

fn empty(name: &str) -> Violation {
    let what = format!("{name} has no records to compare, so the assertion would check nothing");
    Violation {
        kind: Kind::Empty,
        what,
        evidence: Vec::new(),
        is_final: false,
    }
}

fn locations(name: &str, entries: &[&Entry]) -> String {
    let places = Vec::from_iter(entries.iter().take(3).map(ToString::to_string)).join(", ");
    match entries.len() {
        0 => format!("not in {name}"),
        1 => format!("once in {name} ({places})"),
        count => format!(
            "{count} times in {name} ({places}{})",
            if count > 3 { ", ..." } else { "" }
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::Kind::{Duplicated, Empty, Lost, Reordered, RepeatedInput, Unexpected};
    use super::*;

    /// Returns an entry for each letter. Capital letters have one key, and small letters another.
    fn entries(ids: &str) -> Vec<Entry> {
        let entry = |(offset, id): (i64, u8)| {
            let key = Bytes::from(vec![id.is_ascii_uppercase().into()]);
            Entry::record(vec![id].into(), Some(key), ("t", 0, offset), offset)
        };
        (0..).zip(ids.bytes()).map(entry).collect()
    }

    /// Returns the results for at-least-once, at-most-once and exactly-once.
    fn check(input: &str, output: &str, is_ordered: bool) -> [Option<Kind>; 3] {
        [(true, false), (false, true), (true, true)].map(|(forbids_loss, forbids_duplicates)| {
            let checker = Checker {
                forbids_loss,
                forbids_duplicates,
                is_ordered,
                ..Checker::new("in", "out")
            };
            checker
                .check(&entries(input), &entries(output))
                .err()
                .map(|violation| violation.kind)
        })
    }

    #[test]
    fn each_guarantee_allows_only_its_own_anomaly() {
        for (input, output, expected) in [
            ("abc", "cab", [None, None, None]),
            ("aab", "aba", [Some(RepeatedInput); 3]),
            ("abc", "ac", [Some(Lost), None, Some(Lost)]),
            ("abc", "abbc", [None, Some(Duplicated), Some(Duplicated)]),
            (
                "abc",
                "cc",
                [Some(Lost), Some(Duplicated), Some(Duplicated)],
            ),
            ("abc", "abcx", [Some(Unexpected); 3]),
            ("", "", [Some(Empty); 3]),
            ("abc", "", [Some(Lost), Some(Empty), Some(Lost)]),
        ] {
            assert_eq!(check(input, output, false), expected, "{input} to {output}");
        }
    }

    #[test]
    fn order_counts_within_a_key_and_allows_redeliveries() {
        for (input, output, expected) in [
            ("aAbB", "ABab", [None, None, None]),
            ("aA", "aA", [Some(Empty); 3]),
            ("abc", "acb", [Some(Reordered); 3]),
            ("abc", "ac", [Some(Lost), None, Some(Lost)]),
            ("abc", "ca", [Some(Lost), Some(Reordered), Some(Reordered)]),
            ("abc", "bcabca", [None, Some(Duplicated), Some(Duplicated)]),
            (
                "abc",
                "bacca",
                [Some(Reordered), Some(Duplicated), Some(Duplicated)],
            ),
        ] {
            assert_eq!(check(input, output, true), expected, "{input} to {output}");
        }
    }
}
