//! The offsets at which `consume` starts and stops.

use std::collections::BTreeMap;

use highwater_client::{Client, Fetcher, When};
use highwater_core::Offset;

use super::Consume;
use super::batches::start_of_last;
use crate::out::{Failure, warn};
use crate::position::{Bounds, Position, resolve};
use crate::time;

pub(super) type Offsets = BTreeMap<i32, Offset>;

const INVERTED: &str = "--from is later than --until";

pub(super) struct Range<'a> {
    command: &'a Consume,
    /// The time in `--follow --until TIME`, until it has passed.
    pending_until: Option<i64>,
}

impl<'a> Range<'a> {
    pub(super) fn new(command: &'a Consume) -> Result<Self, Failure> {
        let is_inverted = match command.from.zip(command.until) {
            Some((Position::Offset(from), Position::Offset(until))) => from > until,
            Some((Position::When(When::At(from)), Position::When(When::At(until)))) => from > until,
            _ => false,
        };
        if is_inverted {
            return Err(Failure::Said(format!(
                "{INVERTED}; swap them, as in --from 2h --until 1h"
            )));
        }
        let pending_until = match command.until {
            Some(Position::When(When::At(ms))) if command.follow && ms > time::now() => Some(ms),
            _ => None,
        };
        Ok(Self {
            command,
            pending_until,
        })
    }

    /// Returns true if no end offsets are known yet, or there are none.
    pub(super) fn is_endless(&self) -> bool {
        self.command.follow && (self.command.until.is_none() || self.pending_until.is_some())
    }

    /// Returns true once, when the time in `--until` has passed. The ends must then be read again.
    pub(super) fn take_passed_until(&mut self) -> bool {
        self.pending_until
            .take_if(|until| *until <= time::now())
            .is_some()
    }

    /// Returns the offsets that `--from` or `--last` selects.
    pub(super) async fn starts(
        &self,
        client: &mut Client,
        topic: &str,
        partitions: &[i32],
        ends: &Offsets,
    ) -> Result<Offsets, Failure> {
        if partitions.is_empty() {
            return Ok(Offsets::new());
        }
        let from = self.command.from.unwrap_or(Position::When(When::Start));
        let mut starts = resolve(client, topic, partitions, from).await?;
        let is_after_end = |(partition, start)| ends.get(partition).is_some_and(|end| start > end);
        if self.command.from.and(self.command.until).is_some() && starts.iter().all(is_after_end) {
            warn(&format!("{topic}: {INVERTED}, so the range is empty"));
        }
        if let Some(count) = self.command.last {
            let fetcher = &mut Fetcher::new(self.command.isolation());
            let readable = client.offsets(topic, partitions, self.command.readable_end());
            for (partition, end) in readable.await? {
                let end = ends.get(&partition).map_or(end, |until| end.min(*until));
                let (key, log) = ((topic.to_owned(), partition), starts[&partition]..end);
                starts.insert(
                    partition,
                    start_of_last(client, fetcher, &key, log, count).await?,
                );
            }
        }
        Ok(starts)
    }

    /// Returns where to stop. A partition without an entry is followed.
    pub(super) async fn ends(
        &self,
        client: &mut Client,
        topic: &str,
        partitions: &[i32],
    ) -> Result<Offsets, Failure> {
        let mut ends = match self.command.until.filter(|_| self.pending_until.is_none()) {
            None => Offsets::new(),
            Some(Position::When(when)) => client.offsets(topic, partitions, when).await?,
            Some(Position::Offset(offset)) => {
                let bounds = Bounds::read(client, topic, partitions).await?;
                bounds.reject_timestamp(offset)?;
                partitions.iter().map(|one| (*one, offset)).collect()
            }
        };
        if !self.command.follow {
            let readable = client.offsets(topic, partitions, self.command.readable_end());
            for (partition, end) in readable.await? {
                let until = ends.entry(partition).or_insert(end);
                *until = end.min(*until);
            }
        }
        Ok(ends)
    }
}
