//! Appends a cut's records to the mirrors of a restore.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_core::records::build::hole;
use highwater_core::{ErrorCode, Offset, mutant};

use super::archive::{Archive, PARALLEL};
use super::manifest::{Extent, Log, total_len};
use super::meter::{Meter, bytes_of, waiting_for};
use crate::mirror::{Append, Cluster, Error, Offsets, Place, Result, abort, headers};
use crate::mirror_retry;

const ROUND_BYTES: u64 = 8 << 20;

fn next_extent(log: &Log, end: Offset) -> Option<&Extent> {
    log.extents
        .get(log.extents.partition_point(|extent| extent.end <= end))
}

/// Returns the next batches for a mirror that ends at `end`.
async fn next_batches(archive: &Archive, log: &Log, end: Offset) -> Result<Bytes> {
    let malformed = || Error::fatal(format!("the manifest lists no records after offset {end}"));
    let Some(extent) = next_extent(log, end) else {
        // All records were deleted, and only the offsets remain.
        return (log.start == log.end)
            .then(|| hole(log.end - 1, log.end - 1, -1).bytes().clone())
            .ok_or_else(malformed);
    };
    let bytes = archive.read(extent).await?;
    let restored = headers(&bytes)
        .take_while(|(header, _)| header.base_offset < end)
        .map(|(_, bytes)| bytes.len());
    Some(bytes.slice(restored.sum::<usize>()..))
        .filter(|rest| !rest.is_empty())
        .map(|rest| replace_excluded(log, extent, rest))
        .ok_or_else(malformed)
}

/// Turns the commits that the cut excludes into aborts, and the other batches that it leaves out into holes.
fn replace_excluded(log: &Log, extent: &Extent, batches: Bytes) -> Bytes {
    if extent.end <= log.stable() {
        return batches;
    }
    let replaced = headers(&batches).map(|(header, bytes)| {
        let offset = header.base_offset;
        if (log.excluded.binary_search_by_key(&offset, |it| it.marker)).is_ok() {
            abort(header.producer_id, offset)
        } else if !header.is_transactional() && log.plain_end.is_some_and(|end| end <= offset) {
            hole(offset, header.last_offset(), -1).bytes().clone()
        } else {
            batches.slice_ref(bytes)
        }
    });
    Vec::from_iter(replaced).concat().into()
}

pub(super) async fn replay(
    cluster: &mut Cluster,
    archive: &Archive,
    logs: &BTreeMap<Place, &Log>,
) -> Result<()> {
    let (mut unknown, mut ends) = (Vec::from_iter(logs.keys().cloned()), Offsets::new());
    let (mut meter, mut deadline) = (Meter::new(archive.console), None);
    let mut reached = Offsets::new();
    while !(unknown.is_empty() && ends.is_empty()) {
        let (mut round, mut bytes) = (Vec::new(), 0);
        while bytes < ROUND_BYTES
            && let Some((place, end)) = ends.pop_first()
        {
            bytes += next_extent(logs[&place], end).map_or(0, |extent| u64::from(extent.len));
            round.push((place, end));
        }
        let reads = stream::iter(round).map(|(place, expected_end)| async move {
            let batches = next_batches(archive, logs[&place], expected_end).await?;
            Ok::<_, Error>((
                place,
                Append {
                    expected_end,
                    start: 0,
                    batches,
                },
            ))
        });
        let mut results = cluster
            .append(reads.buffered(PARALLEL).try_collect().await?)
            .await;
        deadline.take_if(|_| results.values().any(Result::is_ok));
        let probed = cluster.probe(&std::mem::take(&mut unknown)).await;
        mutant!(RestoreSkipsStartedLog => probed = probed.into_iter().filter(|(_, log)| !log.as_ref().is_ok_and(|log| log.end_offset > 0)).collect());
        results.extend(probed);
        let mut failure = None;
        for (place, result) in results {
            reached.extend(result.iter().map(|log| (place.clone(), log.end_offset)));
            match result {
                Ok(log) if log.end_offset >= logs[&place].end => {}
                Ok(log) => _ = ends.insert(place, log.end_offset),
                Err(error) => {
                    // An earlier attempt has been appended after all.
                    failure = Some(error)
                        .filter(|error| !error.is(ErrorCode::OffsetOutOfRange))
                        .or(failure);
                    unknown.push(place);
                }
            }
        }
        meter.report(|| {
            let done = reached.iter().flat_map(|(place, end)| {
                logs[place]
                    .extents
                    .iter()
                    .filter(|extent| extent.end <= *end)
            });
            let total = logs.values().map(|log| log.bytes).sum();
            format!(
                "restored {}{}",
                bytes_of(archive.console, total_len(done), total),
                waiting_for(failure.as_ref())
            )
        });
        if let Some(error) = failure {
            error
                .back_off(&mut deadline, cluster.retry_timeout())
                .await?;
            mirror_retry!(cluster.retry_timeout(), cluster.refresh().await)?;
        }
    }
    Ok(())
}
