//! Deletes the directory of a log that was deleted or reassigned. The core requests that only once, so a failure is retried here.

use std::io::{self, ErrorKind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::probe;
use highwater_core::wire::Uuid;
use tokio::sync::Semaphore;

use super::exhaustion::{RETRY_BACKOFF, with_descriptors};
use super::folders::{Turn, remove_damaged, remove_renamed, take_away};
use crate::io::{clock, disk};

const MAX_BACKOFF: Duration = Duration::from_secs(16);

#[derive(Debug)]
pub(super) struct Removal {
    pub(super) data: PathBuf,
    pub(super) directory: String,
    pub(super) topic_id: Uuid,
    /// Held until the directory's name is free. Without it, a retry could delete a log that has been created since.
    pub(super) turn: Option<Turn>,
    /// Limits the removals that run at a time.
    pub(super) permits: Arc<Semaphore>,
}

impl Removal {
    pub(super) async fn run(mut self) {
        let Err(error) = self.attempt(false).await else {
            return;
        };
        tracing::warn!(event = "directory_removal_failed", folder = self.directory, %error, "failed to remove the directory of a deleted topic; will retry");
        probe!(RemovalRetried);
        let mut backoff = RETRY_BACKOFF;
        loop {
            let due = clock::mono() + backoff;
            clock::sleep(RETRY_BACKOFF).await;
            while clock::mono() < due && !self.blocks_other_work() {
                clock::sleep(RETRY_BACKOFF).await;
            }
            match self.attempt(true).await {
                Err(error) if error.kind() != ErrorKind::NotFound => {}
                _ => return,
            }
            backoff = MAX_BACKOFF.min(2 * backoff);
        }
    }

    fn blocks_other_work(&self) -> bool {
        self.turn.as_ref().is_some_and(Turn::is_awaited)
    }

    async fn attempt(&mut self, is_retry: bool) -> io::Result<()> {
        let _permit = self.permits.acquire().await;
        let (data, name, topic_id) = (&self.data, &self.directory, self.topic_id);
        if self.turn.is_some() {
            let gone = with_descriptors(|| take_away(data, name, topic_id)).await;
            let damaged = with_descriptors(|| remove_damaged(data, name, topic_id)).await;
            // A failure that lasts must not keep the next log with this name from opening, or from reporting its own failure.
            if gone.is_ok() && damaged.is_ok() || is_retry && self.blocks_other_work() {
                self.turn = None;
            }
            if let Some(gone) = gone? {
                with_descriptors(|| disk::remove_dir_all(&gone)).await?;
            }
            damaged?;
        }
        if is_retry {
            remove_renamed(data, name).await?;
        }
        Ok(())
    }
}
