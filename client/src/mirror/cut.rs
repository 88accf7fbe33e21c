//! A cut: group offsets, and log ends below which all output for the consumed input is present and committed.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::wire::{Str, Uuid};

use super::Filter;
use super::cluster::{Cluster, Edge, Offsets};
use super::error::{BACKOFF, Result};
use super::groups::Groups;
use super::progress::{Cause, Problem};
use super::shares::Shares;
use crate::io::clock;
use crate::mirror_retry;

#[derive(Clone, Debug)]
pub struct Cut {
    pub groups: Groups,
    /// Says which of the groups are share groups.
    pub shares: Shares,
    pub ends: Offsets,
}

impl Cut {
    pub(super) fn consumer_groups(&self) -> Groups {
        let mut groups = self.groups.clone();
        groups.retain(|name, _| !self.shares.contains_key(name));
        groups
    }

    /// Returns the topics that the cut covers.
    pub fn topics(&self) -> Vec<Str> {
        self.ends
            .keys()
            .filter(|place| place.1 == 0)
            .map(|place| place.0.clone())
            .collect()
    }
}

/// A cut that waits for the transactions that were open at its beginning. Later transactions do not delay it.
pub struct PendingCut {
    pub groups: Groups,
    pub shares: Shares,
    /// When the group offsets were read.
    pub time_ms: i64,
    /// The high watermarks just after that. The cut's ends will be no lower.
    pub written: Offsets,
    /// The topics that were deleted meanwhile, and are left out.
    pub deleted: Vec<Str>,
    ids: BTreeMap<Str, Uuid>,
    /// The part of `written` that the last stable offsets have not reached yet.
    unstable: Offsets,
    obstacle: Option<String>,
}

impl PendingCut {
    /// Names a transaction that the last poll has found open.
    pub fn obstacle(&self) -> Option<&str> {
        self.obstacle.as_deref()
    }

    /// Refreshes the metadata, and returns the cut if its transactions have ended. An error loses no progress.
    pub async fn poll(&mut self, cluster: &mut Cluster) -> Result<Option<Cut>> {
        cluster.refresh().await?;
        self.drop_deleted(cluster).await?;
        let places = |offsets: &Offsets| Vec::from_iter(offsets.keys().cloned());
        let stable = cluster
            .offsets(&places(&self.unstable), Edge::Stable)
            .await?;
        self.unstable.retain(|place, end| stable[place] < *end);
        // A log that has lost records may never reach its former high watermark.
        let ends = cluster
            .offsets(&places(&self.unstable), Edge::LogEnd)
            .await?;
        self.unstable.retain(|place, _| stable[place] < ends[place]);
        self.obstacle = self.unstable.keys().next().map(|place| {
            format!(
                "a transaction stays open at offset {} of {place} in {}",
                stable[place], cluster.role
            )
        });
        if self.obstacle.is_some() {
            return Ok(None);
        }
        let ends = cluster
            .offsets(&places(&self.written), Edge::HighWatermark)
            .await?;
        let mut groups = self.groups.clone();
        clamp(&mut groups, &ends);
        Ok(Some(Cut {
            groups,
            shares: self.shares.clone(),
            ends,
        }))
    }

    /// Polls, less and less often, for about `period`.
    pub(super) async fn wait(
        &mut self,
        cluster: &mut Cluster,
        period: Duration,
    ) -> Result<Option<Cut>> {
        let mut pause = BACKOFF;
        loop {
            let cut = self.poll(cluster).await?;
            if cut.is_some() || pause > period {
                return Ok(cut);
            }
            clock::sleep(pause).await;
            pause *= 4;
        }
    }

    pub(super) fn problem(&self) -> Option<Problem> {
        let advice = "wait for its end, or leave that topic out with --exclude-topics";
        Some(Cause::Transaction.with(format!("{}; {advice}", self.obstacle()?)))
    }

    pub(super) async fn drop_deleted(&mut self, cluster: &mut Cluster) -> Result<()> {
        let mut unlisted = self.ids.clone();
        unlisted.retain(|name, id| cluster.topics.get(name).is_none_or(|topic| topic.id != *id));
        for (name, id) in unlisted {
            cluster.confirm_deleted(&name, id).await?;
            self.ids.remove(&name);
            self.written.retain(|place, _| place.0 != name);
            self.unstable.retain(|place, _| place.0 != name);
            clamp(&mut self.groups, &self.written);
            self.deleted.push(name);
        }
        Ok(())
    }
}

impl Cluster {
    /// Reads the group offsets of a cut, with retries.
    pub async fn begin_cut(
        &mut self,
        topics: &Filter,
        groups: Option<&Filter>,
    ) -> Result<PendingCut> {
        let time_ms = clock::wall_ms();
        let (mut groups, shares) = mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            self.offsets_and_shares(groups, topics).await
        })?;
        // An offset is visible only once its transaction is decided, so its output is below these offsets. Its markers may not be.
        let written = mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            let places = self.places(&self.selected(topics));
            self.offsets(&places, Edge::HighWatermark).await
        })?;
        clamp(&mut groups, &written);
        let ids = self
            .selected(topics)
            .into_iter()
            .map(|name| (name.clone(), self.topics[&name].id));
        Ok(PendingCut {
            groups,
            shares,
            time_ms,
            deleted: Vec::new(),
            ids: ids.collect(),
            unstable: written.clone(),
            written,
            obstacle: None,
        })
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
