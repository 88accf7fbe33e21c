//! The copier's loop for group offsets: it takes a cut, waits until the mirrors have reached it, and commits its offsets.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;

use highwater_core::mutant;
use highwater_core::wire::Str;

use super::cluster::Edge;
use super::cut::{Cut, PendingCut, clamp};
use super::error::{Error, Kind, Result};
use super::progress::{Cause, Problem};
use super::survey::{Pair, State, Survey};
use super::{Filter, Mirror};
use crate::io::clock;

/// A cut on its way to the destination.
struct Underway {
    /// From before the cut, so that its offsets are committed under a `mirror.epoch` that is no later than they are.
    before: Survey,
    pending: PendingCut,
    /// `None` while transactions are open.
    cut: Option<Cut>,
}

impl Underway {
    /// Leaves out the topics that were deleted or promoted meanwhile. Returns false if another change has spoiled the cut.
    fn adapt_to(&mut self, now: &Survey) -> bool {
        let has_left = |name: &Str| {
            self.pending.deleted.contains(name)
                || now
                    .0
                    .get(name)
                    .is_some_and(|pair| pair.state == State::Promoted)
        };
        if let Some(cut) = &mut self.cut {
            cut.ends.retain(|place, _| !has_left(&place.0));
            clamp(&mut cut.groups, &cut.ends);
        }
        let mut mirrored = self.before.topics(&State::Mirroring);
        mirrored.retain(|name| !has_left(name));
        let covered = self
            .pending
            .written
            .keys()
            .filter(|place| place.1 == 0 && !has_left(&place.0));
        covered.map(|place| &place.0).eq(&mirrored)
            && mirrored.iter().all(|name| {
                now.0.get(name).is_some_and(|pair| {
                    pair.state == State::Mirroring && pair.source == self.before.0[name].source
                })
            })
    }
}

/// Any topic may hold the output of any group, so one that is not copied holds all groups back.
fn uncopied_topic((name, pair): (&Str, &Pair)) -> Option<Problem> {
    let what = match pair.state {
        State::Independent => "is not a mirror",
        State::Stopped(_) => "has stopped",
        _ => return None,
    };
    Some(Cause::TopicNotMirrored.with(format!(
        "{name} {what}, and may have a group's output; if it has moved already or is not needed, run the copier with --exclude-topics {name}"
    )))
}

impl Mirror {
    pub(super) async fn follow_groups(mut self) -> Infallible {
        self.idle_without_groups().await;
        let mut underway = None;
        loop {
            let outcome = self.advance_cut(&mut underway).await;
            self.report_offsets(outcome);
            clock::sleep(self.options.interval).await;
        }
    }

    /// Returns only if the copier is to copy group offsets.
    #[expect(
        clippy::needless_pass_by_ref_mut,
        reason = "a future that shares the copier would not be Send"
    )]
    pub(super) async fn idle_without_groups(&mut self) {
        if self.options.groups.is_none() {
            let problem = Cause::NotCopying.with("the copier runs with --no-groups");
            self.progress
                .lock()
                .on_offsets(Ok(Some(problem)), clock::mono());
            std::future::pending().await
        }
    }

    pub(super) fn report_offsets(&self, outcome: Result<Option<Problem>>) {
        let problem = self.progress.lock().on_offsets(outcome, clock::mono());
        if let Some(problem) = problem {
            self.report(format!("group offsets are held back: {}", problem.text));
        }
    }

    /// Commits the cut if the mirrors have reached it, and begins the next. Returns what holds offsets back.
    async fn advance_cut(&mut self, underway: &mut Option<Underway>) -> Result<Option<Problem>> {
        let survey = self.survey().await?;
        if let Some(one) = underway {
            // An ACL that hides a topic must not keep this cut for good.
            if let Err(error) = one.pending.drop_deleted(&mut self.source).await {
                underway.take_if(|_| error.kind != Kind::Retriable);
                return Err(error);
            }
        }
        underway.take_if(|one| !one.adapt_to(&survey));
        let mut committed = Ok(None);
        if let Some(Underway {
            before,
            pending,
            cut: Some(cut),
        }) = underway
        {
            if let Some(lag) = self.unreached(cut).await? {
                return Ok(Some(lag));
            }
            committed = self.commit_cut(before, cut).await;
            match &committed {
                Ok(_) => self
                    .progress
                    .lock()
                    .on_cut_copied(cut.topics(), pending.time_ms),
                Err(error) if error.kind == Kind::Retriable => return committed,
                Err(_) => {}
            }
            *underway = None;
        }
        let one = match underway {
            Some(one) => one,
            None if survey.topics(&State::Mirroring).is_empty() => return committed,
            None => match survey.0.iter().find_map(uncopied_topic) {
                Some(problem) => return Ok(Some(problem)),
                None => underway.insert(self.begin_cut(survey).await?),
            },
        };
        one.cut = one
            .pending
            .wait(&mut self.source, self.options.interval)
            .await?;
        Ok(committed?.or_else(|| one.pending.problem()))
    }

    async fn begin_cut(&mut self, before: Survey) -> Result<Underway> {
        if let Some(name) = before.topics(&State::Missing).first() {
            return Err(Error::retriable(format!("{name} has no mirror yet")));
        }
        let is_other = |name: &&Str| {
            before
                .0
                .get(*name)
                .is_none_or(|pair| pair.state != State::Mirroring)
        };
        let others = BTreeSet::from_iter(self.source.topics.keys().filter(is_other).cloned());
        // A topic that is newer than the survey gets into the cut, and so spoils it.
        let selected = self.options.topics.clone();
        let topics: Filter = Arc::new(move |name| selected(name) && !others.contains(name));
        let pending = self
            .source
            .begin_cut(&topics, self.group_filter().as_ref())
            .await?;
        Ok(Underway {
            before,
            pending,
            cut: None,
        })
    }

    async fn unreached(&mut self, cut: &Cut) -> Result<Option<Problem>> {
        let places = Vec::from_iter(cut.ends.keys().cloned());
        let ends = self
            .destination
            .offsets(&places, Edge::HighWatermark)
            .await?;
        let behind = cut.ends.iter().find(|(place, end)| ends[*place] < **end);
        mutant!(OffsetsCopiedBeforeCut => behind = cut.groups.values().flatten().map(|(place, (offset, _))| (place, offset)).find(|(place, offset)| ends[*place] < **offset));
        Ok(behind.map(|(place, end)| {
            Cause::Lag.with(format!(
                "the mirror {place} has not reached offset {end} yet"
            ))
        }))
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
    async fn commit_cut(&mut self, survey: &Survey, cut: &Cut) -> Result<Option<Problem>> {
        let names = Vec::from_iter(cut.consumer_groups().into_keys());
        let mut result = Ok(None);
        for (group, current) in self
            .destination
            .group_offsets(&names, &self.options.topics)
            .await?
        {
            let mut changed = cut.groups[&group].clone();
            changed.retain(|place, offset| current.get(place) != Some(offset));
            // A group that has moved is ahead in the destination, and misses nothing.
            let is_behind =
                |place| current.get(place).map(|own| own.0) < changed.get(place).map(|new| new.0);
            let kept = self
                .destination
                .commit_copied(&group, &changed, &|topic| survey.0[topic].epoch)
                .await;
            match &kept {
                Ok(kept) if kept.iter().any(is_behind) => {
                    result = result.map(|_| Some(Cause::GroupInUse.with(format!(
                        "group {group} has members or offsets of its own in the destination; move it with `highwater mirror move-group`, or use --exclude-groups"
                    ))));
                }
                Ok(_) => {}
                Err(error) if error.kind == Kind::Retriable => return Err(error.clone()),
                Err(error) => result = Err(error.clone()),
            }
        }
        match self.copy_shares(cut).await {
            Ok(None) => result,
            Ok(Some(group)) => result.map(|_| Some(Cause::GroupInUse.with(format!(
                "share group {group} has members in the destination; stop them until the promotion, or use --exclude-groups"
            )))),
            Err(error) => Err(error),
        }
    }

    /// Copies a cut's share groups. Returns one that is in use in the destination, and so has kept its offsets.
    pub(super) async fn copy_shares(&mut self, cut: &Cut) -> Result<Option<Str>> {
        let mut result = Ok(None);
        for (group, configs) in &cut.shares {
            let Some(offsets) = cut.groups.get(group) else {
                continue;
            };
            match self
                .destination
                .follow_share(group, offsets, configs.as_ref())
                .await
            {
                Ok(true) => {}
                Ok(false) => result = result.map(|_| Some(group.clone())),
                Err(error) if error.kind == Kind::Retriable => return Err(error),
                Err(error) => result = Err(error),
            }
        }
        result
    }
}
