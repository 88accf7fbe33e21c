//! Makes mirrors writable, after checking that they are complete.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::mirror::{EPOCH, GAP, SOURCE, STOPPED, VERIFIED, WAY_BACK};
use highwater_core::wire::Str;

use super::Mirror;
use super::back::verified::{COPIED, PROMOTED, note};
use super::cluster::{Cluster, Edge, Offsets, Place, all};
use super::cut::Cut;
use super::error::{Error, Kind, Result};
use super::groups::{is_active, is_share};
use super::move_group::moved_subject;
use super::shares::share_warnings;
use super::survey::{Pair, State, Survey};
use crate::mirror_retry;

/// The result of the checks before a promotion.
#[derive(Default, Debug)]
pub struct Promotion {
    /// The mirrors to promote, each with its source's identity.
    pub topics: BTreeMap<Str, String>,
    /// The topics that an earlier attempt has promoted.
    pub promoted: Vec<Str>,
    /// What a promotion now would lose.
    pub obstacles: Vec<String>,
    pub warnings: Vec<String>,
    ends: Offsets,
}

impl Cluster {
    /// Promotes mirrors, and waits until their leaders accept producers. A topic's value is its `mirror.way.back`.
    pub async fn promote(&mut self, topics: &BTreeMap<Str, Option<String>>) -> Result<()> {
        let changes = Vec::from_iter(topics.iter().map(|(topic, way_back)| {
            let mut changes = Vec::from(
                [SOURCE, EPOCH, STOPPED, GAP, VERIFIED].map(|name| (name.to_owned(), None)),
            );
            changes.extend(
                way_back
                    .is_some()
                    .then(|| (WAY_BACK.to_owned(), way_back.clone())),
            );
            (topic.clone(), changes)
        }));
        let places = self.places(&Vec::from_iter(topics.keys().cloned()));
        mirror_retry!(self.retry_timeout(), {
            self.refresh().await?;
            self.alter(&changes).await?;
            self.check_promoted(&places).await
        })
    }
}

impl Mirror {
    /// Watches the source for `quiet_period`, and copies the final group offsets if nothing else stands in the way.
    ///
    /// # Errors
    /// If the destination's mirrors cannot be listed, or have several sources. Any other failure is an obstacle.
    pub async fn prepare_promotion(&mut self, quiet_period: Duration) -> Result<Promotion> {
        let mut promotion = Promotion::default();
        let configs = mirror_retry!(self.destination.retry_timeout(), {
            self.destination.refresh().await?;
            self.destination
                .configs(&self.selected_in_destination())
                .await
        })?;
        for (topic, configs) in configs {
            match configs.get(SOURCE) {
                // A restore's topic has no cluster as its source, and only the restore knows when it is complete.
                Some(source) if source.contains('/') => {
                    _ = promotion.topics.insert(topic, source.to_owned())
                }
                None if configs.get(WAY_BACK).is_some() => promotion.promoted.push(topic),
                _ => {}
            }
        }
        if let Err(error) = Box::pin(self.find_obstacles(&mut promotion, quiet_period)).await {
            promotion.obstacles.push(format!(
                "an unknown number of records and group offsets may be missing: {error}"
            ));
        }
        // A source that does not respond cannot say which mirrors are its own.
        let clusters = BTreeSet::from_iter(
            promotion
                .topics
                .values()
                .map(|source| source.rsplit_once('/').map(|(cluster, _)| cluster)),
        );
        if clusters.len() > 1 {
            return Err(Error::fatal(
                "the selected topics are mirrors of several clusters: select those of one"
                    .to_owned(),
            ));
        }
        if !promotion.obstacles.is_empty() {
            let places = self
                .destination
                .places(&Vec::from_iter(promotion.topics.keys().cloned()));
            for (place, log) in self.destination.probe(&places).await {
                let first = log.ok().and_then(|log| {
                    log.open_transactions
                        .iter()
                        .map(|one| one.first_offset)
                        .min()
                });
                promotion.obstacles.extend(first.map(|first| format!("the transactions that are open from offset {first} of the mirror {place} would be aborted")));
            }
        }
        Ok(promotion)
    }

    async fn find_obstacles(
        &mut self,
        promotion: &mut Promotion,
        quiet_period: Duration,
    ) -> Result<()> {
        let timeout = self.source.retry_timeout();
        let mut survey = mirror_retry!(timeout, self.survey().await)?;
        promotion
            .topics
            .retain(|topic, _| survey.0.contains_key(topic));
        for (topic, pair) in &survey.0 {
            promotion
                .obstacles
                .extend(pair.state.problem().map(|why| format!("{topic}: {why}")));
            match pair.state {
                State::Mirroring => _ = promotion.topics.insert(topic.clone(), pair.source.clone()),
                State::Independent => promotion.obstacles.push(format!(
                    "{topic} is not a mirror in the destination; if it has moved already, use --exclude-topics {topic}"
                )),
                _ => {}
            }
        }
        let mut promoted = survey.topics(&State::Promoted);
        promoted.retain(|topic| self.source.topics.contains_key(topic));
        if !promoted.is_empty()
            && let Err(error) = mirror_retry!(timeout, self.verify_since(COPIED, &promoted).await)
        {
            promotion.obstacles.push(format!(
                "a topic that is promoted already may lack records of its source: {error}"
            ));
        }
        let (topics, groups) = (survey.topics(&State::Mirroring), self.group_filter());
        if topics.is_empty() {
            return Ok(());
        }
        let last = self.source.snapshot(&topics, groups.as_ref()).await?;
        // Between the two snapshots, so a copier that has seen the new epoch reads the final offsets too.
        mirror_retry!(timeout, self.raise_epochs(&topics, &mut survey).await)?;
        promotion.obstacles.extend(
            self.source
                .activity_since(&last, groups.as_ref(), quiet_period)
                .await?,
        );
        promotion
            .obstacles
            .extend(mirror_retry!(timeout, self.missing_records(&last).await)?);
        if promotion.obstacles.is_empty() {
            promotion.obstacles.extend(mirror_retry!(
                timeout,
                self.finish_copy(&last, &mut survey).await
            )?);
        }
        let is_final = promotion.obstacles.is_empty();
        promotion.obstacles.extend(mirror_retry!(
            timeout,
            self.different_groups(&last, is_final).await
        )?);
        promotion
            .warnings
            .extend(mirror_retry!(timeout, self.reductions(&topics).await)?);
        let is_promoted = |topic: &str| survey.0.contains_key(topic);
        promotion
            .warnings
            .extend(share_warnings(&last.shares, is_promoted));
        for (name, group) in mirror_retry!(timeout, {
            self.source.refresh().await?;
            self.source.list_groups(groups.as_ref()).await
        })? {
            if !is_share(&group) && is_active(&group) && last.groups.contains_key(&name) {
                promotion.warnings.push(format!("group {name} still has members in the source, whose later commits need `highwater mirror move-group`"));
            }
        }
        if promotion.obstacles.is_empty() {
            // A comparison can take long.
            let now = self.source.snapshot(&topics, groups.as_ref()).await?;
            if (&now.ends, &now.groups) != (&last.ends, &last.groups) {
                promotion
                    .obstacles
                    .push("the source was written to during the checks".to_owned());
            }
        }
        promotion.ends = last.ends;
        Ok(())
    }

    /// Raises `mirror.epoch`, so that no delayed commit of an older cut can replace the final offsets.
    async fn raise_epochs(&mut self, topics: &[Str], survey: &mut Survey) -> Result<()> {
        self.destination.refresh().await?;
        let mut changes = Vec::new();
        for (topic, configs) in self.destination.configs(topics).await? {
            let pair = survey.0.get_mut(&topic).expect("it was surveyed");
            pair.epoch = pair.epoch.max(Pair::new(&configs, State::Mirroring).epoch) + 1;
            changes.push((topic, pair.set(EPOCH, pair.epoch.to_string())));
        }
        // The broker that described the configs may have been behind.
        self.destination.alter(&changes).await.map_err(|error| {
            match error.is(ErrorCode::InvalidConfig) {
                true => Error::retriable(error.to_string()),
                false => error,
            }
        })
    }

    async fn missing_records(&mut self, last: &Cut) -> Result<Vec<String>> {
        self.source.refresh().await?;
        self.destination.refresh().await?;
        let positions = all(self
            .destination
            .positions(&self.destination.places(&last.topics()))
            .await)?;
        let mut missing = Vec::new();
        for topic in last.topics() {
            if self.destination.partition_count(&topic) > self.source.partition_count(&topic) {
                missing.push(format!("the mirror {topic} has more partitions than its source, so its keys would change partition"));
            }
        }
        for (place, end) in self
            .source
            .offsets(&self.source.places(&last.topics()), Edge::LogEnd)
            .await?
        {
            match positions.get(&place).map(|position| position.end) {
                None => missing.push(format!("{place} has no mirror yet")),
                Some(copied) if copied < end => missing.push(format!(
                    "offsets {copied} to {} of {place} are not copied",
                    end - 1
                )),
                Some(copied) if copied > end => missing.push(format!(
                    "the mirror {place} ends at offset {copied}, after the source's end {end}"
                )),
                Some(_) => {}
            }
        }
        let starts = self
            .destination
            .offsets(&self.destination.places(&last.topics()), Edge::Start)
            .await?;
        // A source that was restored can have deleted records again.
        for (place, start) in self
            .source
            .offsets(&self.source.places(&last.topics()), Edge::Start)
            .await?
        {
            missing.extend(starts.get(&place).filter(|copied| start < **copied).map(|copied| {
                format!("the mirror {place} starts at offset {copied}, after the source's start {start}: delete the mirror to copy it again")
            }));
        }
        // A log that was restored from objects can serve a transaction as committed although it has lost the marker.
        for (place, copy) in &positions {
            let kept = copy
                .open
                .values()
                .filter(|first| Some(*first) >= starts.get(place));
            missing.extend(kept.min().map(|first| {
                format!("the mirror {place} has no marker for the transaction at offset {first}")
            }));
        }
        for error in self
            .source
            .check_positions(&mut Vec::from_iter(positions))
            .await
            .into_values()
        {
            match error.kind {
                Kind::Diverged => missing.push(error.to_string()),
                _ => return Err(error),
            }
        }
        Ok(missing)
    }

    /// Copies the configs, log starts and group offsets a last time. Returns the obstacle that it finds instead.
    async fn finish_copy(&mut self, last: &Cut, raised: &mut Survey) -> Result<Option<String>> {
        let topics = last.topics();
        // A broker that shows this epoch also shows every `mirror.gap` from before the last append.
        self.raise_epochs(&topics, raised).await?;
        let survey = mirror_retry!(self.destination.retry_timeout(), {
            let survey = self.survey().await?;
            match topics.iter().all(|topic| {
                survey
                    .0
                    .get(topic)
                    .is_some_and(|pair| pair.epoch >= raised.0[topic].epoch)
            }) {
                true => Ok(survey),
                false => Err(Error::retriable(
                    "the destination's metadata is behind".to_owned(),
                )),
            }
        })?;
        self.update_mirrors(&survey).await?;
        for topic in &topics {
            let pair = &survey.0[topic];
            if let Some(why) = pair.state.problem() {
                return Ok(Some(format!("{topic}: {why}")));
            }
            if let Some(flag) = &pair.unverified {
                self.report(format!("comparing {topic}, which the source has compacted"));
                match self
                    .verify_compacted(&self.source.places(std::slice::from_ref(topic)))
                    .await
                {
                    Err(error) if error.kind == Kind::Diverged => {
                        return Ok(Some(error.to_string()));
                    }
                    compared => compared?,
                }
                self.destination
                    .alter(&[(topic.clone(), pair.set(VERIFIED, flag.clone()))])
                    .await?;
            }
        }
        let starts = self
            .source
            .offsets(&Vec::from_iter(last.ends.keys().cloned()), Edge::Start)
            .await?;
        self.destination
            .trim(
                &last
                    .ends
                    .iter()
                    .map(|(place, end)| (place.clone(), (starts[place], *end)))
                    .collect(),
            )
            .await?;
        for (group, offsets) in &last.consumer_groups() {
            self.destination
                .commit_copied(group, offsets, &|topic| survey.0[topic].epoch)
                .await?;
        }
        Ok(self.copy_shares(last).await?.map(|group| {
            format!("share group {group} has members in the destination: stop them, or leave it out with --exclude-groups")
        }))
    }

    /// If `is_final`, the last offsets were just copied, so a group can differ only by offsets of its own.
    async fn different_groups(&mut self, last: &Cut, is_final: bool) -> Result<Vec<String>> {
        self.destination.refresh().await?;
        let (names, topics) = (last.consumer_groups().into_keys(), &self.options.topics);
        let mut copied = self
            .destination
            .group_offsets(&Vec::from_iter(names), topics)
            .await?;
        for group in last.shares.keys() {
            copied.insert(
                group.clone(),
                self.destination.share_offsets(group, topics).await?,
            );
        }
        let mut different = Vec::new();
        for (group, offsets) in &last.groups {
            let there = |place: &Place| copied[group].get(place).map(|(offset, _)| *offset);
            let mut unequal = offsets.clone();
            unequal.retain(|place, (offset, _)| there(place) != Some(*offset));
            if !unequal.is_empty() {
                let moved = self.destination.read_notes(&moved_subject(group)).await?;
                unequal.retain(|place, (offset, _)| {
                    there(place).is_none()
                        || moved.get(place).and_then(|note| note.parse().ok()) != Some(*offset)
                });
            }
            let Some((place, (offset, _))) = unequal.pop_first() else {
                continue;
            };
            let there = there(&place).map_or_else(
                || "has no offset".to_owned(),
                |offset| format!("at {offset}"),
            );
            let advice = match is_final {
                true => {
                    ": if it runs in the destination, leave it out with --exclude-groups, and otherwise use `highwater mirror move-group`"
                }
                false => "",
            };
            different.push(format!("group {group} is at offset {offset} of {place} in the source, and {there} in the destination{advice}"));
        }
        Ok(different)
    }

    /// Promotes the mirrors. Only a promotion without obstacles can keep a way back.
    pub async fn promote(&mut self, promotion: &Promotion, keeps_way_back: bool) -> Result<()> {
        let keeps_way_back = keeps_way_back && promotion.obstacles.is_empty();
        if keeps_way_back {
            mirror_retry!(self.destination.retry_timeout(), {
                self.destination.refresh().await?;
                note(&mut self.destination, PROMOTED, &promotion.ends).await?;
                note(&mut self.destination, COPIED, &promotion.ends).await
            })?;
        }
        let topics = promotion
            .topics
            .iter()
            .map(|(topic, source)| (topic.clone(), keeps_way_back.then(|| source.clone())));
        let topics = topics
            .chain(promotion.promoted.iter().map(|topic| (topic.clone(), None)))
            .collect();
        self.destination.promote(&topics).await
    }
}
