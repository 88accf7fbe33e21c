//! Deletes old cuts, and the objects that no remaining cut needs.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_core::mutant;

use super::archive::{Archive, CutName};
use super::meter::Meter;
use super::verify::read_cut;
use super::{advise, index};
use crate::io::clock;
use crate::mirror::Result;

/// Deletes the cuts that are older than `age`, except the latest. Returns them, and the size of the deleted records.
pub async fn expire(archive: &Archive, age: Duration) -> Result<(Vec<CutName>, u64)> {
    let cuts = archive.select(None).await?;
    let latest = cuts.last().map_or(0, |cut| cut.number);
    let limit = clock::wall_ms().saturating_sub(i64::try_from(age.as_millis()).unwrap_or(i64::MAX));
    let (mut expired, mut needed, mut last_kept) = (Vec::new(), BTreeSet::new(), None);
    // An unreadable manifest or index ends the command, because any object may belong to it.
    for cut in cuts {
        let mut manifest = archive.manifest(&cut).await?;
        if cut.number < latest && manifest.time_ms < limit {
            expired.push(cut);
            continue;
        }
        let earlier = last_kept.as_ref().filter(|_| cut.number < latest);
        let advice = format!(
            "cut {} needs it, so nothing expires: see docs/backup.md#expire",
            cut.number
        );
        mutant!(ExpiryKeepsOnlyLatest => if cut.number < latest { continue });
        let indexes = index::load(archive, &mut manifest, earlier).await;
        needed.extend(indexes.map_err(|error| advise(&error, &advice))?);
        needed.extend(manifest.extents().map(|extent| extent.object.to_string()));
        // Otherwise an expired cut may be the last one that can be restored.
        if cut.number == latest {
            archive.check_present(&manifest).await?;
            if !expired.is_empty() {
                read_cut(
                    archive,
                    (&cut, &manifest),
                    &mut BTreeSet::new(),
                    &mut Meter::new(archive.console),
                )
                .await?;
            }
        }
        last_kept = Some(manifest);
    }
    let bytes = archive.expire(&expired, &needed, latest).await?;
    Ok((expired, bytes))
}
