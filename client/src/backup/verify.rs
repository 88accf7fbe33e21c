//! Reads and checks the objects that a restore needs.

use std::collections::BTreeSet;

use futures_util::{StreamExt, stream};

use super::archive::{Archive, CutName, PARALLEL};
use super::index;
use super::manifest::{Extent, Manifest, total_len};
use super::meter::{Meter, bytes_of};
use crate::mirror::Result;

/// Returns the cut with this number, or each cut, with the result of its check.
pub async fn verify(archive: &Archive, number: Option<u64>) -> Result<Vec<(CutName, Result<()>)>> {
    let (mut intact, mut meter) = (BTreeSet::new(), Meter::new(archive.console));
    let (mut last_intact, mut results) = (None, Vec::new());
    for cut in archive.select(number).await? {
        let checked = async {
            let mut manifest = archive.manifest(&cut).await?;
            index::load(archive, &mut manifest, last_intact.as_ref()).await?;
            read_cut(archive, (&cut, &manifest), &mut intact, &mut meter).await?;
            last_intact = Some(manifest);
            Ok(())
        };
        let checked = checked.await;
        results.push((cut, checked));
    }
    Ok(results)
}

/// Reads and checks a cut's extents, except those that are known to be `intact`.
pub(super) async fn read_cut(
    archive: &Archive,
    (cut, manifest): (&CutName, &Manifest),
    intact: &mut BTreeSet<Extent>,
    meter: &mut Meter,
) -> Result<()> {
    let new = Vec::from_iter(
        manifest
            .extents()
            .filter(|extent| !intact.contains(*extent)),
    );
    let (mut done, total) = (0, total_len(new.iter().copied()));
    let mut reads = stream::iter(new)
        .map(|extent| async move { (extent, archive.read(extent).await) })
        .buffered(PARALLEL);
    while let Some((extent, bytes)) = reads.next().await {
        done += bytes?.len() as u64;
        meter.report(|| {
            format!(
                "cut {}: verified {}",
                cut.number,
                bytes_of(archive.console, done, total)
            )
        });
        intact.insert(extent.clone());
    }
    Ok(())
}
