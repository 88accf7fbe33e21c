//! What a reset of offsets does to a group.

use std::ops::Range;

use highwater_client::{Client, Committed};
use highwater_core::Offset;

use crate::ops::figure::Figure;
use crate::ops::{groups, share};
use crate::out::Failure;
use crate::position::Bounds;

pub(crate) struct Effect {
    /// Unfinished records that the group will not get.
    skipped: Figure,
    /// Finished records that the group will get again.
    repeated: Figure,
    /// Partitions in which the group has no offset yet.
    new_partitions: usize,
    is_share: bool,
}

impl Effect {
    pub(crate) async fn read(
        client: &mut Client,
        group: &str,
        before: &Committed,
        after: &Committed,
    ) -> Result<Self, Failure> {
        let is_share = groups::is_share_group(client, group).await;
        let shares = match is_share {
            true => share::offsets(client, group).await?,
            false => share::Offsets::new(),
        };
        let zero = Figure::new(Some(0));
        let mut effect = Self {
            skipped: zero,
            repeated: zero,
            new_partitions: 0,
            is_share,
        };
        for (topic, targets) in after {
            let logs =
                Bounds::read(client, topic, &Vec::from_iter(targets.keys().copied())).await?;
            for (partition, &target) in targets {
                let Some(&old) = before.get(topic).and_then(|all| all.get(partition)) else {
                    effect.new_partitions += 1;
                    continue;
                };
                // Records outside the log are neither skipped nor read.
                let end = logs.end[partition];
                let open = old.max(logs.start[partition]).min(end)..end;
                let backlog = match shares.get(topic) {
                    Some(all) => all
                        .iter()
                        .find(|one| one.partition_index == *partition)
                        .and_then(|one| share::total([one], |one| one.lag)),
                    None => Some(end - open.start),
                };
                let (skipped, repeated) = count(open, backlog, target.min(end));
                effect.skipped = effect.skipped.plus(skipped);
                effect.repeated = effect.repeated.plus(repeated);
            }
        }
        Ok(effect)
    }

    pub(crate) fn summary(&self, group: &str) -> String {
        let Self {
            skipped, repeated, ..
        } = self;
        let mut summary =
            format!("group {group} will skip {skipped} records, and read {repeated} again");
        if self.is_share {
            summary += "; a share group forgets which records after the new offset are finished, and their delivery counts";
        }
        if let new @ 1.. = self.new_partitions {
            summary += &format!(
                "; it will also skip all records before the new offset where it has none yet (partitions: {new})"
            );
        }
        summary
    }
}

/// Returns the skipped and the repeated records of a move to `target`. All records before `open` are finished, and `backlog` of those
/// in it are not. It is unknown which, because a share group finishes records in any order.
fn count(open: Range<Offset>, backlog: Option<i64>, target: Offset) -> (Figure, Figure) {
    let (size, remaining) = (open.end - open.start, open.end - target);
    let passed = (target - open.start).max(0);
    let Some(backlog) = backlog.map(|backlog| backlog.min(size)) else {
        return (
            Figure::at_most(Some(passed)),
            Figure::at_most(Some(remaining)),
        );
    };
    let (min_skipped, max_skipped) = ((backlog - remaining).max(0), backlog.min(passed));
    let figure = if min_skipped == max_skipped {
        Figure::new
    } else {
        Figure::at_most
    };
    (
        figure(Some(max_skipped)),
        figure(Some(remaining - (backlog - max_skipped))),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_that_were_finished_out_of_order_are_read_again() {
        for (backlog, target, expected) in [
            (Some(18), 5, "3, 0"),
            (Some(18), 0, "0, 2"),
            (Some(1), 2, "0, 17"),
            (Some(1), 0, "0, 19"),
            (Some(1), 20, "1, 0"),
            (Some(4), 10, "at most 4, at most 10"),
            (None, 2, "0, at most 18"),
        ] {
            let (skipped, repeated) = count(2..20, backlog, target);
            assert_eq!(format!("{skipped}, {repeated}"), expected);
        }
    }
}
