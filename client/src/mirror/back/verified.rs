//! Compares promoted topics with their former sources, from offsets that are noted in the destination.

use highwater_core::Offset;
use highwater_core::wire::Str;

use crate::mirror::Mirror;
use crate::mirror::cluster::{Cluster, Edge, Offsets, Place};
use crate::mirror::compare::{Comparison, Rules, compare, differs};
use crate::mirror::configs::TopicConfigs;
use crate::mirror::error::Result;

/// The notes of the offsets below which both sides were equal. A copier compares from there on before it writes.
pub(in crate::mirror) const COPIED: &str = "back";
/// The notes of the log ends at the promotion.
pub(in crate::mirror) const PROMOTED: &str = "promoted";

pub(in crate::mirror) async fn note(
    destination: &mut Cluster,
    kind: &str,
    ends: &Offsets,
) -> Result<()> {
    let notes = ends
        .iter()
        .map(|(place, end)| (place.clone(), end.to_string()))
        .collect();
    destination.write_notes(kind, notes).await
}

pub(super) fn rules(configs: &TopicConfigs, from: Offset) -> Rules {
    Rules {
        from,
        is_compacted: configs.has_policy("compact"),
        ignores_timestamps: configs.get("message.timestamp.type") == Some("LogAppendTime"),
        is_way_back: true,
    }
}

impl Mirror {
    /// Compares a promoted topic with its former source.
    pub async fn verify_back(&mut self, place: &Place) -> Result<Comparison> {
        let configs = self.source.configs(std::slice::from_ref(&place.0)).await?;
        let copied = self.source.offset(place, Edge::HighWatermark).await?;
        self.compare_back(place, rules(&configs[&place.0], 0), copied)
            .await
    }

    /// Compares what the former sources have after the offsets in the notes of this `kind`, or all of it if a note has expired.
    pub(in crate::mirror) async fn verify_since(
        &mut self,
        kind: &str,
        topics: &[Str],
    ) -> Result<()> {
        self.source.refresh().await?;
        self.destination.refresh().await?;
        let notes = self.destination.read_notes(kind).await?;
        let configs = self.source.configs(topics).await?;
        for (place, end) in self
            .source
            .offsets(&self.source.places(topics), Edge::HighWatermark)
            .await?
        {
            let from = notes
                .get(&place)
                .and_then(|note| note.parse().ok())
                .unwrap_or(0);
            if end > from {
                self.report(format!("comparing {place} from offset {from}"));
                self.compare_back(&place, rules(&configs[&place.0], from), end)
                    .await?;
            }
        }
        Ok(())
    }

    pub(super) async fn compare_back(
        &mut self,
        place: &Place,
        rules: Rules,
        copied: Offset,
    ) -> Result<Comparison> {
        let compared = compare(&mut self.destination, &mut self.source, place, rules).await?;
        let end = self.destination.offset(place, Edge::HighWatermark).await?;
        match copied > end && compared.upto >= end {
            true => Err(differs(
                place,
                end,
                "the source has been written to beyond the destination's end",
            )),
            false => Ok(compared),
        }
    }
}
