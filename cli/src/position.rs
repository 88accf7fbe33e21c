//! Positions in a partition: how users write them, and which offsets they stand for.

use std::collections::BTreeMap;

use highwater_client::{Client, When};
use highwater_core::Offset;

use crate::out::{Failure, warn};
use crate::time;

/// The placeholder for a [`Position`] in `--help`.
pub(crate) const POSITION: &str = "start|end|OFFSET|TIME|AGE";

/// An offset this large that is also beyond the log end is probably an epoch timestamp: in seconds, this is September 2001.
const TIMESTAMP_LIKE: Offset = 1_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Position {
    When(When),
    Offset(Offset),
}

/// Parses `start`, `end`, an offset, or anything that [`time::instant`] accepts.
pub(crate) fn position(text: &str) -> Result<Position, String> {
    let text = text.trim();
    match (text.parse::<i64>(), text.to_ascii_lowercase().as_str()) {
        (Ok(offset @ 0..), _) => Ok(Position::Offset(offset)),
        (Ok(_), _) => Err("an offset cannot be negative: write start or end, or see `consume --last` and `groups reset --shift-by`".to_owned()),
        (_, "start" | "earliest" | "beginning" | "oldest") => Ok(Position::When(When::Start)),
        (_, "end" | "latest" | "newest") => Ok(Position::When(When::End)),
        _ => match time::instant(text) {
            Ok(ms) => Ok(Position::When(When::At(ms))),
            Err(why) => Err(format!("expected 'start', 'end', an offset, a time or an age; {why}")),
        },
    }
}

/// The log start offset and the high watermark of some partitions of a topic.
pub(crate) struct Bounds<'a> {
    topic: &'a str,
    pub(crate) start: BTreeMap<i32, Offset>,
    pub(crate) end: BTreeMap<i32, Offset>,
}

impl<'a> Bounds<'a> {
    pub(crate) async fn read(
        client: &mut Client,
        topic: &'a str,
        partitions: &[i32],
    ) -> Result<Self, Failure> {
        let start = client.offsets(topic, partitions, When::Start).await?;
        let end = client.offsets(topic, partitions, When::End).await?;
        Ok(Self { topic, start, end })
    }

    /// Fails if `offset` is probably a timestamp, which would otherwise move to the log end and skip every record.
    pub(crate) fn reject_timestamp(&self, offset: Offset) -> Result<(), Failure> {
        let Some(&end) = self.end.values().max() else {
            return Ok(());
        };
        // A log that really has a billion records may be asked for an offset somewhat beyond its end.
        if offset < TIMESTAMP_LIKE || offset / 2 <= end || offset == Offset::MAX {
            return Ok(());
        }
        let unit = if offset < 100 * TIMESTAMP_LIKE {
            "s"
        } else {
            ""
        };
        Err(Failure::Said(format!(
            "offset {offset} is beyond the end of topic {} ({end}) (OFFSET_OUT_OF_RANGE); if it is a timestamp, write @{offset}{unit}",
            self.topic
        )))
    }

    /// Returns the offset in the partition's log that is closest to `offset`, with a warning if that is another offset.
    pub(crate) fn clamp(&self, partition: i32, offset: Offset) -> Offset {
        let (start, end) = (self.start[&partition], self.end[&partition]);
        let closest = offset.min(end).max(start);
        if closest != offset {
            warn(&format!(
                "{}-{partition}: offset {offset} is outside the log (start {start}, end {end}); using {closest}",
                self.topic
            ));
        }
        closest
    }
}

/// Returns the offset of `position` in each of `partitions`.
pub(crate) async fn resolve(
    client: &mut Client,
    topic: &str,
    partitions: &[i32],
    position: Position,
) -> Result<BTreeMap<i32, Offset>, Failure> {
    match position {
        Position::When(when) => {
            if let When::At(ms) = when
                && ms > time::now()
            {
                warn(&format!(
                    "{} is in the future; a time without an offset such as +01:00 is in UTC",
                    time::moment(ms)
                ));
            }
            Ok(client.offsets(topic, partitions, when).await?)
        }
        Position::Offset(offset) => {
            let bounds = Bounds::read(client, topic, partitions).await?;
            bounds.reject_timestamp(offset)?;
            Ok(partitions
                .iter()
                .map(|&partition| (partition, bounds.clamp(partition, offset)))
                .collect())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_are_parsed() {
        assert_eq!(position("Earliest"), Ok(Position::When(When::Start)));
        assert_eq!(position("latest"), Ok(Position::When(When::End)));
        assert_eq!(position("7"), Ok(Position::Offset(7)));
        assert_eq!(position("@7"), Ok(Position::When(When::At(7))));
        for wrong in [
            "",
            "-5",
            "1.5",
            "1,000",
            "1e6",
            "99999999999999999999",
            "soon",
        ] {
            assert!(position(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_timestamp_is_not_an_offset() {
        let bounds = |end| Bounds {
            topic: "t",
            start: [(0, 0)].into(),
            end: [(0, end)].into(),
        };
        assert!(bounds(10).reject_timestamp(1_798_265_000_000).is_err());
        assert!(bounds(10).reject_timestamp(1_798_265_000).is_err());
        assert!(bounds(10).reject_timestamp(500).is_ok());
        assert!(
            bounds(2_000_000_000)
                .reject_timestamp(1_798_265_000)
                .is_ok()
        );
    }
}
