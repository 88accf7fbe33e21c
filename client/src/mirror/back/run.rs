//! The running copier of the way back: one loop each for records, cuts and the status.

use std::convert::Infallible;

use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::sync::oneshot;

use super::WayBack;
use crate::io::clock;
use crate::mirror::cut::{Cut, PendingCut};
use crate::mirror::error::{BACKOFF, Kind, Result};
use crate::mirror::progress::{Cause, Problem};
use crate::mirror::{Mirror, State};

/// A cut for the loop that writes, and where to send the result of [`WayBack::commit_changes`].
type Job = (Cut, oneshot::Sender<Result<Vec<String>>>);

impl WayBack {
    /// Copies records, and group offsets at cuts, until the logs differ or another copier takes over.
    pub async fn run(&mut self) -> Result<Infallible> {
        let (cutter, watcher) = (self.mirror.sibling()?, self.mirror.sibling()?);
        let (sender, jobs) = channel(1);
        tokio::select! {
            biased;
            never = Box::pin(follow_groups(cutter, sender)) => Ok(never),
            never = Box::pin(watch(watcher)) => Ok(never),
            result = Box::pin(self.copy(jobs)) => result,
        }
    }

    async fn copy(&mut self, mut jobs: Receiver<Job>) -> Result<Infallible> {
        let mut pending = None;
        loop {
            pending = pending.or_else(|| jobs.try_recv().ok());
            let mut result = self.round().await;
            self.mirror.progress.lock().error = result.clone().err();
            if let Some((cut, done)) =
                pending.take_if(|(cut, _)| result.is_ok() && self.has_reached(cut))
            {
                let left = self.commit_changes(cut.consumer_groups()).await;
                _ = done.send(left.clone());
                result = left.and(result);
            }
            match result.map_err(|error| self.on_error(error)) {
                Ok(true) => {
                    self.mirror.progress.lock().advanced = Some(clock::mono());
                    continue;
                }
                Ok(false) => {}
                Err(error) if error.kind == Kind::Retriable => self.mirror.report(error),
                Err(error) => return Err(error),
            }
            clock::sleep(BACKOFF).await;
        }
    }
}

async fn follow_groups(mut mirror: Mirror, jobs: Sender<Job>) -> Infallible {
    mirror.idle_without_groups().await;
    let mut pending = None;
    loop {
        let outcome = advance_cut(&mut mirror, &mut pending, &jobs).await;
        pending.take_if(|_| {
            outcome
                .as_ref()
                .is_err_and(|error| error.kind != Kind::Retriable)
        });
        mirror.report_offsets(outcome);
        clock::sleep(mirror.options.interval).await;
    }
}

async fn advance_cut(
    mirror: &mut Mirror,
    pending: &mut Option<PendingCut>,
    jobs: &Sender<Job>,
) -> Result<Option<Problem>> {
    let (options, cluster) = (&mirror.options, &mut mirror.destination);
    let begun = match pending {
        Some(begun) => begun,
        None => pending.insert(
            cluster
                .begin_cut(&options.topics, options.groups.as_ref())
                .await?,
        ),
    };
    let Some(cut) = begun.wait(cluster, options.interval).await? else {
        return Ok(begun.problem());
    };
    let (topics, time_ms, (done, mut committed)) =
        (cut.topics(), begun.time_ms, oneshot::channel());
    *pending = None;
    _ = jobs.send((cut, done)).await;
    let left = loop {
        tokio::select! {
            biased;
            left = &mut committed => break left.expect("both loops end together")?,
            () = clock::sleep(options.interval) => {
                mirror.report_offsets(Ok(Some(Cause::Lag.with("the records before them are not copied back yet"))));
            }
        }
    };
    mirror.progress.lock().on_cut_copied(topics, time_ms);
    Ok(left.first().map(|why| Cause::GroupInUse.with(why)))
}

async fn watch(mut mirror: Mirror) -> Infallible {
    loop {
        let published = async {
            let mut survey = mirror.survey().await?;
            survey.0.retain(|_, pair| pair.state == State::Promoted);
            let mut status = mirror.status(&survey).await;
            mirror.publish(&mut status, &State::Promoted).await
        };
        let published = published.await;
        mirror.pause(published, "cannot publish the lag").await;
    }
}
