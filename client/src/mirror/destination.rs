//! Appends to mirrors, and finds where they end.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::mirror::source_epoch;
use highwater_core::wire::generated::MirrorAppendRequest;
use highwater_core::wire::generated::mirror_append_request::MirrorAppendPartition;
use highwater_core::wire::generated::mirror_append_response::MirroredPartition;
use highwater_core::{ErrorCode, Offset};

use super::cluster::{Cluster, Named, Offsets, Place, Results, Row};
use super::error::{Error, Result};
use super::source::{Position, fingerprint, headers, retry_if_outside};

/// One partition of a MirrorAppend request.
#[derive(Clone, Debug)]
pub struct Append {
    pub expected_end: Offset,
    pub start: Offset,
    pub batches: Bytes,
}

impl Cluster {
    pub async fn append(
        &mut self,
        rows: Vec<(Place, Append)>,
    ) -> BTreeMap<Place, Result<MirroredPartition>> {
        let timeout_ms = self.timeout_ms();
        let partition = |row: &Row<Append>| MirrorAppendPartition {
            topic_id: row.id,
            partition: row.partition,
            expected_end: row.value.expected_end,
            log_start_offset: row.value.start,
            batches: row.value.batches.clone(),
        };
        let build = |rows: &[Row<Append>], _| MirrorAppendRequest {
            timeout_ms,
            partitions: rows.iter().map(partition).collect(),
        };
        self.scatter(rows, None, build, |response| {
            let rows = response
                .partitions
                .into_iter()
                .map(|row| (Named::Id(row.topic_id), row.partition, row.error_code, row));
            (
                response.error_code,
                response.throttle_time_ms,
                rows.collect(),
            )
        })
        .await
    }

    /// Returns the committed state of each mirror's log.
    pub async fn probe(&mut self, places: &[Place]) -> BTreeMap<Place, Result<MirroredPartition>> {
        let probe = Append {
            expected_end: -1,
            start: 0,
            batches: Bytes::new(),
        };
        self.append(
            places
                .iter()
                .map(|place| (place.clone(), probe.clone()))
                .collect(),
        )
        .await
    }

    /// Fails with a retriable error unless every leader knows that its topic is promoted, and so accepts producers.
    pub async fn check_promoted(&mut self, places: &[Place]) -> Result<()> {
        self.probe(places)
            .await
            .into_iter()
            .try_for_each(|(place, result)| match result {
                Err(error) if error.is(ErrorCode::PolicyViolation) => Ok(()),
                Err(error) => Err(error),
                Ok(_) => Err(Error::retriable(format!(
                    "the leader of {place} has not seen the promotion yet"
                ))),
            })
    }

    /// Moves each mirror's log start to the first offset if its log ends at the second. Fails with a retriable error until that is stored.
    pub async fn trim(&mut self, ranges: &BTreeMap<Place, (Offset, Offset)>) -> Result<()> {
        let rows = ranges.iter().map(|(place, &(start, expected_end))| {
            (
                place.clone(),
                Append {
                    expected_end,
                    start,
                    batches: Bytes::new(),
                },
            )
        });
        let rows = rows.collect();
        for (place, log) in self.append(rows).await {
            if log.map_err(retry_if_outside)?.log_start_offset < ranges[&place].0 {
                return Err(Error::retriable(format!(
                    "the log start of {place} has not moved yet"
                )));
            }
        }
        Ok(())
    }

    /// Returns where each mirror ends.
    pub(super) async fn positions(&mut self, places: &[Place]) -> Results<Position> {
        let (mut results, mut searches) = (Results::new(), BTreeMap::new());
        for (place, log) in self.probe(places).await {
            let position = log.map(|log| {
                searches.insert(place.clone(), log.log_start_offset..log.end_offset);
                let open = log
                    .open_transactions
                    .iter()
                    .map(|one| (one.producer_id, one.first_offset));
                Position {
                    end: log.end_offset,
                    open: open.collect(),
                    ..Position::default()
                }
            });
            results.insert(place, position);
        }
        // The last batch has the source's epoch, unless it fills a gap. The search then goes back in growing steps.
        let mut step: Offset = 1;
        loop {
            searches.retain(|_, range| !range.is_empty());
            if searches.is_empty() {
                return results;
            }
            let from = Offsets::from_iter(
                searches
                    .iter()
                    .map(|(place, range)| (place.clone(), range.start.max(range.end - step))),
            );
            let inspect = |place: &Place, bytes: &Bytes| {
                let first = highwater_core::records::Header::parse(bytes)?;
                let earlier =
                    headers(bytes).filter(|(header, _)| header.base_offset < searches[place].end);
                let copied =
                    earlier.filter_map(|(header, _)| Some((source_epoch(&header)?, header)));
                Some((first.base_offset, copied.last()))
            };
            for (place, found) in self.peek(from.clone(), inspect).await {
                let range = searches.remove(&place).expect("it was asked for");
                let unread = || {
                    Error::retriable(format!(
                        "cannot read the last batch of the mirror {place} yet"
                    ))
                };
                match (
                    found.and_then(|found| found.ok_or_else(unread)),
                    results.get_mut(&place),
                ) {
                    (Ok((_, Some((epoch, last)))), Some(Ok(position))) => {
                        (position.last, position.fingerprint) =
                            (Some((epoch, last.end_offset())), fingerprint(&last))
                    }
                    (Ok((first, _)), _) => {
                        _ = searches.insert(place.clone(), range.start..first.min(from[&place]))
                    }
                    (Err(error), _) => _ = results.insert(place, Err(retry_if_outside(error))),
                }
            }
            step = step.saturating_mul(2);
        }
    }
}
