//! The running copier: one loop each for records, topics, cuts and comparisons. They share nothing but the clusters.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;

use highwater_core::mirror::VERIFIED;
use highwater_core::mutant;
use highwater_core::wire::Str;

use super::cluster::{Edge, Offsets};
use super::cut::Cut;
use super::error::{Error, Kind, Result};
use super::records::Records;
use super::status::TopicStatus;
use super::survey::{Pair, State, Survey};
use super::{Filter, Mirror, Options};
use crate::io::clock;
use crate::mirror_retry;

/// How many intervals a cut waits for open transactions before it reports one.
const CUT_INTERVALS: u32 = 12;

/// Copies until the future is dropped. `on_status` gets each measurement of the lag, or `None` if one has failed.
///
/// # Errors
/// Only at the start, if a cluster cannot be used. Later errors are reported and retried.
pub async fn run(
    options: &Options,
    on_status: &(dyn Fn(Option<Vec<TopicStatus>>) + Sync),
) -> Result<Infallible> {
    let mut topics = Mirror::new(options)?;
    mirror_retry!(topics.source.retry_timeout(), {
        let survey = topics.survey().await?;
        if let Err(error) = topics.create_mirrors(&survey).await {
            // One topic that cannot be created must not keep a restarted copier from the others.
            if survey.topics(&State::Mirroring).is_empty() {
                return Err(error);
            }
        }
        Ok(())
    })?;
    let records = Records::new(Mirror::new(options)?);
    let (cuts, comparisons) = (Mirror::new(options)?, Mirror::new(options)?);
    tokio::select! {
        biased;
        never = Box::pin(topics.follow_topics(on_status)) => Ok(never),
        never = Box::pin(cuts.follow_groups()) => Ok(never),
        never = Box::pin(comparisons.follow_gaps()) => Ok(never),
        never = Box::pin(records.run()) => Ok(never),
    }
}

impl Mirror {
    async fn pause(&self, result: Result<()>, context: &str) {
        if let Err(error) = result {
            self.report(format!("{context}: {error}"));
        }
        clock::sleep(self.options.interval).await;
    }

    async fn follow_topics(
        mut self,
        on_status: &(dyn Fn(Option<Vec<TopicStatus>>) + Sync),
    ) -> Infallible {
        let mut states = BTreeMap::new();
        loop {
            let result = async {
                let survey = self.survey().await.inspect_err(|_| on_status(None))?;
                for (name, Pair { state, .. }) in &survey.0 {
                    if states.get(name) != Some(state) {
                        self.report(match state.problem() {
                            Some(why) => format!("{name} is not copied: {why}"),
                            None if *state == State::Independent => format!("{name} is not copied: the destination has a topic of its own with that name"),
                            None => format!("{name} is {}", state.name()),
                        });
                    }
                }
                states = survey
                    .0
                    .iter()
                    .map(|(name, pair)| (name.clone(), pair.state.clone()))
                    .collect();
                let (created, updated) = (
                    self.create_mirrors(&survey).await,
                    self.update_mirrors(&survey).await,
                );
                let status = self.status(&survey).await;
                let published = self.publish(&status).await;
                on_status(Some(status));
                created.and(updated).and(published)
            };
            let result = result.await;
            self.pause(result, "cannot follow the topics").await;
        }
    }

    async fn follow_groups(mut self) -> Infallible {
        if self.options.groups.is_none() {
            return std::future::pending().await;
        }
        let mut pending = None;
        loop {
            let result = self.advance_cut(&mut pending).await;
            self.pause(result, "group offsets are not copied").await;
        }
    }

    /// Commits the pending cut if the mirrors have reached it, and takes the next. `pending` has the survey from before its cut.
    async fn advance_cut(&mut self, pending: &mut Option<(Survey, Cut)>) -> Result<()> {
        let survey = self.survey().await?;
        let mut committed = Ok(());
        if let Some((before, cut)) = pending {
            let is_same = |(name, old): (&Str, &Pair)| {
                survey
                    .0
                    .get(name)
                    .is_some_and(|new| (&new.state, &new.source) == (&old.state, &old.source))
            };
            if before.0.iter().all(is_same)
                && cut
                    .topics()
                    .iter()
                    .all(|topic| before.0.contains_key(topic))
            {
                let ends = self
                    .destination
                    .offsets(
                        &Vec::from_iter(cut.ends.keys().cloned()),
                        Edge::HighWatermark,
                    )
                    .await?;
                let is_reached = cut.ends.iter().all(|(place, end)| ends[place] >= *end);
                mutant!(OffsetsCopiedBeforeCut => is_reached = cut.groups.values().flatten().all(|(place, (offset, _))| ends[place] >= *offset));
                if !is_reached {
                    return Ok(());
                }
                committed = self.commit_cut(before, cut).await;
            }
        }
        *pending = None;
        // Any topic may hold the output of any group.
        if let Some((name, _)) = survey
            .0
            .iter()
            .find(|(_, pair)| matches!(pair.state, State::Missing | State::Stopped(_)))
        {
            return Err(Error::retriable(format!("{name} is not being mirrored")));
        }
        let mirrored = BTreeSet::from_iter(survey.topics(&State::Mirroring));
        if !mirrored.is_empty() {
            if let Some(name) = survey.topics(&State::Independent).first() {
                return Err(Error::retriable(format!(
                    "{name} is not a mirror in the destination: delete it there, or exclude it"
                )));
            }
            let others = BTreeSet::from_iter(
                self.source
                    .topics
                    .keys()
                    .filter(|name| !mirrored.contains(*name))
                    .cloned(),
            );
            let selected = self.options.topics.clone();
            let topics: Filter = Arc::new(move |name| selected(name) && !others.contains(name));
            let cut = self
                .source
                .cut(
                    &topics,
                    self.group_filter().as_ref(),
                    self.options.interval * CUT_INTERVALS,
                )
                .await?;
            *pending = Some((survey, cut));
        }
        committed
    }

    /// Returns the filter for the source's groups. Within one cluster, it leaves the copies out.
    pub(super) fn group_filter(&self) -> Option<Filter> {
        let (filter, prefix) = (self.options.groups.clone()?, self.options.prefix.clone());
        let is_one_cluster = self.source.id == self.destination.id;
        Some(Arc::new(move |name| {
            filter(name) && !(is_one_cluster && name.starts_with(&prefix))
        }))
    }

    /// Commits the offsets that differ in the destination. A cache would miss another copier's commit of an older cut.
    async fn commit_cut(&mut self, survey: &Survey, cut: &Cut) -> Result<()> {
        let names = Vec::from_iter(cut.groups.keys().cloned());
        let mut result = Ok(());
        for (group, current) in self
            .destination
            .group_offsets(&names, &self.options.topics)
            .await?
        {
            let mut changed = cut.groups[&group].clone();
            changed.retain(|place, offset| current.get(place) != Some(offset));
            match self
                .destination
                .commit_copied(&group, &changed, &|topic| survey.0[topic].epoch)
                .await
            {
                Ok(kept) if kept.is_empty() => {}
                Ok(_) => self.report(format!(
                    "group {group} is in use in the destination, and keeps its offsets there"
                )),
                Err(error) if error.kind == Kind::Retriable => return Err(error),
                Err(error) => result = Err(error),
            }
        }
        result
    }

    async fn follow_gaps(mut self) -> Infallible {
        let mut pending = BTreeMap::new();
        loop {
            let result = self.verify_gaps(&mut pending).await;
            self.pause(result, "cannot compare a compacted topic yet")
                .await;
        }
    }

    /// Compares each flagged topic, once its mirror has all that the source had after the flag was set.
    async fn verify_gaps(&mut self, pending: &mut BTreeMap<Str, (String, Offsets)>) -> Result<()> {
        let mut survey = self.survey().await?;
        survey
            .0
            .retain(|_, pair| pair.state == State::Mirroring && pair.unverified.is_some());
        pending.retain(|topic, _| survey.0.contains_key(topic));
        for (topic, pair) in &survey.0 {
            let Some((flag, wanted)) = pending.get(topic) else {
                let ends = self
                    .source
                    .offsets(
                        &self.source.places(std::slice::from_ref(topic)),
                        Edge::HighWatermark,
                    )
                    .await?;
                pending.extend(
                    pair.unverified
                        .clone()
                        .map(|flag| (topic.clone(), (flag, ends))),
                );
                continue;
            };
            let places = Vec::from_iter(wanted.keys().cloned());
            let ends = self.destination.offsets(&places, Edge::Stable).await?;
            if wanted.iter().all(|(place, end)| ends[place] >= *end) {
                match self.verify_compacted(&places).await {
                    Ok(()) => {
                        self.destination
                            .alter(&[(topic.clone(), pair.set(VERIFIED, flag.clone()))])
                            .await?
                    }
                    Err(error) if error.kind == Kind::Diverged => {
                        self.stop(topic, pair, &error).await?
                    }
                    Err(error) => return Err(error),
                }
                pending.remove(topic);
            }
        }
        Ok(())
    }
}
