//! The cut that a run is writing, and the checkpoints from which the next run resumes it.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_core::Offset;
use highwater_core::records::crc;
use highwater_core::wire::Str;

use super::archive::{Archive, CHECKPOINTS, CutName, PARALLEL, Step};
use super::document::Document;
use super::manifest::{Extent, Log, Manifest, Unfinished};
use super::{Console, advise, index};
use crate::io::clock;
use crate::mirror::{Error, Groups, Place, Result};

const BUFFER_BYTES: u64 = 16 << 20;
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(10);

/// A fast run copies this many times the size of a checkpoint before it writes the next.
const CHECKPOINT_RATIO: u64 = 50;

pub(super) struct Draft {
    archive: Archive,
    pub(super) name: CutName,
    /// It begins as the previous cut's, or as a checkpoint.
    pub(super) manifest: Manifest,
    /// The id and the log ends of each topic in the previous cut of this cluster.
    pub(super) previous_topics: Option<BTreeMap<String, (String, Vec<Offset>)>>,
    pub(super) previous_groups: Groups,
    pub(super) added_bytes: u64,
    pub(super) is_resumed: bool,
    previous: Option<CutName>,
    /// The key and the bytes of each topic's next object. Topics share none, because their records expire at different times.
    buffers: BTreeMap<Str, (Rc<str>, Vec<u8>)>,
    objects: u64,
    /// Numbers the indexes and checkpoints of all runs for this cut.
    sequence: u64,
    /// The keys of the checkpoints that the next one replaces.
    checkpoints: Vec<String>,
    checkpoint_len: u64,
    /// When the last checkpoint was written, and `added_bytes` at that time.
    saved: (Duration, u64),
}

impl Draft {
    /// Continues the last checkpoint, or else the latest cut. If `is_full`, it continues only a checkpoint of another full run.
    pub(super) async fn open(archive: Archive, cluster_id: &str, is_full: bool) -> Result<Self> {
        let previous = archive.cuts().await?.pop();
        let base = match &previous {
            None => None,
            Some(cut) => match archive.manifest(cut).await {
                Ok(base) if base.cluster_id == cluster_id => Some(base),
                _ if is_full => None,
                other => {
                    return Err(Error::fatal(format!(
                        "this backup is of cluster {}, not of {cluster_id}: use another location, or --full",
                        other?.cluster_id
                    )));
                }
            },
        };
        let name = CutName::after(previous.as_ref());
        let mut steps = archive.steps(CHECKPOINTS).await?;
        steps.retain(|step| step.cut == name.number);
        let unfinished = Unfinished {
            after: previous.as_ref().map(|cut| cut.text.clone()),
            is_full,
        };
        let mut draft = Self {
            archive,
            name,
            manifest: Manifest {
                cluster_id: cluster_id.to_owned(),
                unfinished: Some(unfinished),
                ..Manifest::default()
            },
            previous_topics: base.as_ref().map(|base| {
                let topics = base.topics.iter().map(|(name, topic)| {
                    let ends = topic.partitions.iter().map(|log| log.end);
                    (name.clone(), (topic.id.clone(), ends.collect()))
                });
                topics.collect()
            }),
            previous_groups: base.as_ref().map(Manifest::groups).unwrap_or_default(),
            added_bytes: 0,
            is_resumed: false,
            previous,
            buffers: BTreeMap::new(),
            objects: 0,
            sequence: steps.last().map_or(0, |step| step.sequence),
            checkpoints: steps.iter().map(|step| step.key.clone()).collect(),
            checkpoint_len: 0,
            saved: (clock::mono(), 0),
        };
        if let Some(step) = steps.last()
            && let Err(why) = draft.resume(step).await
        {
            (draft.console().warn)(&format!("cannot resume the unfinished run: {why}"));
        }
        if let Some(base) = base {
            draft.inherit(base).await?;
        }
        Ok(draft)
    }

    /// Adds the previous cut's topics, except those of the checkpoint, whose run may have selected fewer.
    async fn inherit(&mut self, mut base: Manifest) -> Result<()> {
        base.topics
            .retain(|name, _| !self.manifest.topics.contains_key(name));
        if base.topics.is_empty()
            || self
                .manifest
                .unfinished
                .as_ref()
                .is_some_and(|run| run.is_full)
        {
            return Ok(());
        }
        let loaded = index::load(&self.archive, &mut base, None).await;
        loaded.map_err(|error| {
            advise(
                &error,
                "if it stays unreadable, run `highwater backup create --full`",
            )
        })?;
        self.archive.check_present(&base).await?;
        self.manifest.topics.extend(base.topics);
        self.manifest.time_ms = base.time_ms;
        Ok(())
    }

    /// Does nothing if the checkpoint belongs to another kind of run.
    async fn resume(&mut self, step: &Step) -> Result<()> {
        let mut saved: Manifest = self.archive.document(&step.key).await?;
        let runs = saved
            .unfinished
            .as_ref()
            .zip(self.manifest.unfinished.as_ref());
        if saved.cluster_id != self.manifest.cluster_id
            || !runs.is_some_and(|(saved, own)| {
                saved.after == own.after && (saved.is_full || !own.is_full)
            })
        {
            return Ok(());
        }
        index::load(&self.archive, &mut saved, None).await?;
        self.archive.check_present(&saved).await?;
        (self.console().progress)(&format!("resuming cut {}", self.name.number));
        (self.manifest, self.is_resumed) = (saved, true);
        Ok(())
    }

    pub(super) fn console(&self) -> Console {
        self.archive.console
    }

    pub(super) fn log(&mut self, place: &Place) -> &mut Log {
        self.manifest
            .log_mut(place)
            .expect("the partition was added")
    }

    /// Returns where a partition of the manifest ends in the previous cut, or 0.
    pub(super) fn previous_end(&self, place: &Place) -> Offset {
        let name = place.0.as_str();
        let before = self.previous_topics.as_ref().and_then(|all| all.get(name));
        let before = before.filter(|(id, _)| *id == self.manifest.topics[name].id);
        before
            .and_then(|(_, ends)| ends.get(place.1 as usize).copied())
            .unwrap_or(0)
    }

    pub(super) fn warn(&mut self, text: String) {
        self.manifest.warnings.insert(text);
    }

    pub(super) fn warn_of_deleted_records(&mut self, place: &Place) {
        self.warn(format!(
            "some records of {} were deleted before they were copied",
            place.0
        ));
    }

    /// Adds batches that end at offset `end` to a partition.
    pub(super) fn append(&mut self, place: &Place, batches: &[u8], end: Offset) {
        let (key, bytes) = self.buffers.entry(place.0.clone()).or_insert_with(|| {
            self.objects += 1;
            (self.name.object_key(self.objects).into(), Vec::new())
        });
        let extent = Extent {
            object: Rc::clone(key),
            position: bytes.len() as u64,
            len: batches.len() as u32,
            crc: crc(batches),
            end,
        };
        bytes.extend_from_slice(batches);
        self.added_bytes += batches.len() as u64;
        let log = self.log(place);
        log.bytes += batches.len() as u64;
        log.extents.push(extent);
    }

    /// Writes the buffered records, and a checkpoint, if either is due.
    pub(super) async fn write_due(&mut self) -> Result<()> {
        let buffered = self.buffers.values().map(|(_, bytes)| bytes.len() as u64);
        if clock::mono() - self.saved.0 >= CHECKPOINT_INTERVAL
            || self.added_bytes - self.saved.1
                >= BUFFER_BYTES.max(self.checkpoint_len * CHECKPOINT_RATIO)
        {
            self.checkpoint().await?;
        } else if buffered.sum::<u64>() >= BUFFER_BYTES {
            self.write_records().await?;
        }
        Ok(())
    }

    async fn write_records(&mut self) -> Result<()> {
        stream::iter(self.buffers.values())
            .map(|(key, bytes)| self.archive.write(key, bytes))
            .buffered(PARALLEL)
            .try_collect::<()>()
            .await?;
        // Only now, because the checkpoint after a failure must not list records that were never written.
        self.buffers.clear();
        Ok(())
    }

    /// Writes all that the manifest refers to, and returns the name of this step.
    async fn write_step(&mut self) -> Result<String> {
        self.write_records().await?;
        self.sequence += 1;
        let name = self.name.step_name(self.sequence);
        index::write(&self.archive, &name, &mut self.manifest).await?;
        Ok(name)
    }

    pub(super) async fn checkpoint(&mut self) -> Result<()> {
        if self.added_bytes > self.saved.1 {
            let key = format!("{CHECKPOINTS}{}", self.write_step().await?);
            let bytes = self.manifest.encode();
            self.archive.write(&key, &bytes).await?;
            self.delete_checkpoints().await;
            self.checkpoints.push(key);
            (self.checkpoint_len, self.saved) =
                (bytes.len() as u64, (clock::mono(), self.added_bytes));
        }
        Ok(())
    }

    async fn delete_checkpoints(&mut self) {
        // A run needs no right to delete. `backup expire` removes what stays.
        let _ = self
            .archive
            .delete(CHECKPOINTS, &std::mem::take(&mut self.checkpoints))
            .await;
    }

    /// Adds the cut to the backup.
    pub(super) async fn commit(&mut self) -> Result<()> {
        self.write_step().await?;
        // `backup expire` spares only the objects of a run that follows the latest cut.
        if self.archive.cuts().await?.pop() != self.previous {
            return Err(Error::fatal("another `highwater backup create` has added a cut meanwhile, so this one is dropped".to_owned()));
        }
        self.manifest.unfinished = None;
        self.archive
            .write(&self.name.manifest_key(), &self.manifest.encode())
            .await?;
        self.delete_checkpoints().await;
        Ok(())
    }
}
