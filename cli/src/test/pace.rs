//! Adapts the test to a program that commits rarely, or writes only in large batches.

use std::time::Duration;

use highwater_io_real::clock;

use super::Run;
use super::faults::REQUEST_WAIT;
use super::judge::Stop;

/// Batches of up to about twice the last size are found.
const BATCH_SIZES: [u64; 5] = [32, 64, 128, 256, 512];
const BATCH_WAIT: Duration = Duration::from_secs(1);

impl Run<'_> {
    /// Returns the measured commit interval if the usual waits are too short for it, and otherwise zero.
    pub(super) fn long_commit_interval(&self) -> Duration {
        let interval = self.gateway.state().application.commit_interval();
        interval
            .filter(|interval| *interval > REQUEST_WAIT)
            .unwrap_or_default()
    }

    /// Returns the time within which a working program commits.
    pub(super) fn commit_wait(&self) -> Duration {
        REQUEST_WAIT + self.long_commit_interval() * 5 / 4
    }

    pub(super) fn advise_on_commits(&self, observation: &str) {
        let setting = match self.gateway.state().application.is_kafka_streams() {
            true => "set commit.interval.ms=500",
            false => "lower its commit interval if it has one, such as auto.commit.interval.ms=500",
        };
        self.note(&format!(
            "the program {observation}: for a shorter test, {setting}"
        ));
    }

    /// Names a long commit interval, once.
    pub(super) fn report_commit_interval(&mut self) {
        let interval = self.long_commit_interval();
        if !interval.is_zero() && !std::mem::replace(&mut self.has_reported_interval, true) {
            self.advise_on_commits(&format!(
                "commits about every {:.0} s",
                interval.as_secs_f64()
            ));
        }
    }

    /// Gives more and more input to a program that has neither written nor committed, because it may wait for a full batch.
    pub(super) async fn find_batch_size(&mut self) -> Result<(), Stop> {
        let (gateway, options) = (self.gateway, self.options);
        let has_reacted =
            || gateway.processed(options) > 0 || !gateway.state().application.sent().is_empty();
        // A program without any output may be working slowly, and one without a group may never commit.
        let sizes = match options.topics().count() > options.reads.len() {
            _ if has_reacted() => &[],
            true => &BATCH_SIZES[..],
            false if gateway.state().application.groups().is_empty() => &[],
            false => &BATCH_SIZES[..3],
        };
        for &size in sizes {
            self.feed.set_batch_size(size);
            self.feed.burst();
            let deadline = clock::mono() + BATCH_WAIT;
            while clock::mono() < deadline {
                self.supervisor.sleep(BATCH_WAIT / 20).await?;
                if has_reacted() {
                    self.feed.set_batch_size(2 * size);
                    return Ok(());
                }
            }
        }
        self.feed.set_batch_size(0);
        Ok(())
    }
}
