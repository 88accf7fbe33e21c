//! Adds a cut to a backup: copies the records up to it, and then writes its manifest.

use std::time::Duration;

use super::archive::{Archive, CutName};
use super::copy::{Run, has_topic};
use super::draft::Draft;
use super::manifest::Manifest;
use super::{access, advise};
use crate::mirror::{Cluster, Filter, Result};

#[derive(Clone)]
pub struct CreateOptions {
    pub topics: Filter,
    /// `None` stores no group offsets.
    pub groups: Option<Filter>,
    /// Copy all records again, and use no object of an earlier cut.
    pub is_full: bool,
    /// Store ACLs and quotas.
    pub has_access: bool,
    pub transaction_wait: TransactionWait,
}

/// How long a cut waits for the transactions that are open at its beginning, and what it does then.
#[derive(Clone, Copy)]
pub enum TransactionWait {
    LeaveOpenAfter(Duration),
    FailAfter(Duration),
}

/// A run that has copied nothing yet.
pub struct Creation {
    run: Run,
    options: CreateOptions,
    /// They go into the cut, but not into checkpoints.
    pub warnings: Vec<String>,
}

pub struct Created {
    pub cut: CutName,
    pub manifest: Manifest,
    pub added_bytes: u64,
}

impl Creation {
    /// Finds the cut or the checkpoint to continue. `cluster` must have been refreshed.
    pub async fn begin(
        mut cluster: Cluster,
        archive: Archive,
        options: CreateOptions,
    ) -> Result<Self> {
        let mut draft = Draft::open(archive, &cluster.id, options.is_full).await?;
        (draft.manifest.acls, draft.manifest.quotas) = match options.has_access {
            true => (
                Some(access::read_acls(&mut cluster.client).await?),
                Some(access::read_quotas(&mut cluster.client).await?),
            ),
            false => (None, None),
        };
        Ok(Self {
            run: Run::new(cluster, draft, options.topics.clone()),
            options,
            warnings: Vec::new(),
        })
    }

    /// Returns the name that the cut will have.
    pub fn cut(&self) -> &CutName {
        &self.run.draft.name
    }

    pub fn cluster(&mut self) -> &mut Cluster {
        &mut self.run.cluster
    }

    /// Copies the records, and adds the cut.
    pub async fn finish(self) -> Result<Created> {
        let Self {
            mut run,
            options,
            mut warnings,
        } = self;
        if let Err(error) = run
            .reach_cut(options.groups.as_ref(), options.transaction_wait)
            .await
        {
            let is_saved = run.draft.added_bytes > 0 && run.draft.checkpoint().await.is_ok();
            return Err(match is_saved {
                true => advise(&error, "the next run resumes this one"),
                false => error,
            });
        }
        warnings.extend(dropped_topics(&run));
        let mut draft = run.draft;
        draft.manifest.warnings.extend(warnings);
        draft.commit().await?;
        Ok(Created {
            cut: draft.name,
            manifest: draft.manifest,
            added_bytes: draft.added_bytes,
        })
    }
}

/// Returns a warning for each topic of the previous cut that this one lacks.
fn dropped_topics(run: &Run) -> impl Iterator<Item = String> {
    let previous = run.draft.name.number - 1;
    run.draft
        .previous_topics
        .iter()
        .flatten()
        .filter_map(move |(name, (id, _))| {
            Some(match run.draft.manifest.topics.get(name) {
                Some(topic) if topic.id == *id => return None,
                Some(_) => format!(
                    "{name} was created again: cut {previous} is the last with its earlier records"
                ),
                None if has_topic(&run.cluster, name, id) => format!(
                    "{name} is no longer selected, so its records expire with the earlier cuts"
                ),
                None => format!(
                    "{name} was deleted, or ACLs hide it: cut {previous} is the last that has it"
                ),
            })
        })
}
