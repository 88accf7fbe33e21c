//! The running copier: loops for records, topics, cuts and comparisons. They coordinate only through the clusters.

use std::collections::BTreeMap;
use std::convert::Infallible;

use highwater_core::mirror::VERIFIED;
use highwater_core::wire::Str;

use super::cluster::{Edge, Offsets};
use super::error::{Kind, Result};
use super::records::Records;
use super::status::TopicStatus;
use super::survey::{Pair, State};
use super::{Mirror, Options};
use crate::io::clock;
use crate::mirror_retry;

/// Copies until the future is dropped. `on_status` gets each measurement of the lag, or `None` if one has failed.
///
/// # Errors
/// Only at the start, if a cluster cannot be used. Later errors are reported and retried.
pub async fn run(
    options: &Options,
    on_status: &(dyn Fn(Option<Vec<TopicStatus>>) + Sync),
) -> Result<Infallible> {
    let mut topics = Mirror::new(options)?;
    let [mut even, mut odd] = Records::lanes(&topics)?;
    let start = async {
        mirror_retry!(topics.source.retry_timeout(), {
            let survey = topics.survey().await?;
            if let Err(error) = topics.create_mirrors(&survey).await {
                // One topic that cannot be created must not keep a restarted copier from the others.
                if survey.topics(&State::Mirroring).is_empty() {
                    return Err(error);
                }
            }
            Ok(())
        })
    };
    tokio::join!(
        Box::pin(start),
        Box::pin(even.prepare()),
        Box::pin(odd.prepare())
    )
    .0?;
    let (cuts, comparisons) = (topics.sibling()?, topics.sibling()?);
    tokio::select! {
        biased;
        never = Box::pin(topics.follow_topics(on_status)) => Ok(never),
        never = Box::pin(cuts.follow_groups()) => Ok(never),
        never = Box::pin(comparisons.follow_gaps()) => Ok(never),
        never = Box::pin(even.run()) => Ok(never),
        never = Box::pin(odd.run()) => Ok(never),
    }
}

impl Mirror {
    pub(super) async fn pause(&self, result: Result<()>, context: &str) {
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
                let mut status = self.status(&survey).await;
                let published = self.publish(&mut status, &State::Mirroring).await;
                on_status(Some(status));
                created.and(updated).and(published)
            };
            let result = result.await;
            self.pause(result, "cannot follow the topics").await;
        }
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
