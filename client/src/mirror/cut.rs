//! A cut: group offsets, and log ends below which all output for the consumed input is present and committed.

use highwater_core::wire::Str;

use super::Filter;
use super::cluster::{Cluster, Edge, Offsets};
use super::error::{Error, Result};
use super::groups::Groups;
use crate::mirror_retry;

#[derive(Clone, Debug)]
pub struct Cut {
    pub groups: Groups,
    pub ends: Offsets,
}

impl Cut {
    /// Returns the topics that the cut covers.
    pub fn topics(&self) -> Vec<Str> {
        self.ends
            .keys()
            .filter(|place| place.1 == 0)
            .map(|place| place.0.clone())
            .collect()
    }
}

impl Cluster {
    /// Takes a cut. It waits for the transactions that are open when it begins, and retries, for up to `timeout` at each step.
    pub async fn cut(
        &mut self,
        topics: &Filter,
        groups: Option<&Filter>,
        timeout: std::time::Duration,
    ) -> Result<Cut> {
        let mut groups = mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            self.all_group_offsets(groups, topics).await
        })?;
        // An offset is visible only once its transaction is decided, so its output is below these offsets. Its markers may not be.
        let mut written = mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            let places = self.places(&self.selected(topics));
            self.offsets(&places, Edge::HighWatermark).await
        })?;
        let places = Vec::from_iter(written.keys().cloned());
        let mut is_stale = false;
        let ends = mirror_retry!(timeout, {
            if std::mem::replace(&mut is_stale, true) {
                self.refresh().await?;
            }
            let stable = self
                .offsets(&Vec::from_iter(written.keys().cloned()), Edge::Stable)
                .await?;
            written.retain(|place, end| stable[place] < *end);
            if let Some((place, _)) = written.first_key_value() {
                is_stale = false;
                return Err(Error::retriable(format!(
                    "a transaction stays open at offset {} of {place} in {}",
                    stable[place], self.role
                )));
            }
            self.offsets(&places, Edge::HighWatermark).await
        })?;
        clamp(&mut groups, &ends);
        Ok(Cut { groups, ends })
    }
}

/// Keeps only the offsets in these partitions, and none beyond a log's end.
pub(super) fn clamp(groups: &mut Groups, ends: &Offsets) {
    groups.retain(|_, offsets| {
        offsets.retain(|place, (offset, _)| {
            ends.get(place)
                .inspect(|end| *offset = (**end).min(*offset))
                .is_some()
        });
        !offsets.is_empty()
    });
}
