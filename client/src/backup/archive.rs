//! A backup's objects. `docs/internals/backup.md` describes their keys.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::io;
use std::ops::Range;

use bytes::Bytes;
use futures_util::future::LocalBoxFuture;
use futures_util::{StreamExt, stream};
use highwater_core::mutant;
use highwater_core::records::crc;

use super::Console;
use super::document::Document;
use super::manifest::{Extent, Manifest, total_len};
use crate::io::entropy;
use crate::mirror::{Error, Result};

/// The requests to the store that run at a time.
pub(super) const PARALLEL: usize = 8;

const CUTS: &str = "cuts/";
const RECORDS: &str = "records/";
pub(super) const INDEXES: &str = "indexes/";
pub(super) const CHECKPOINTS: &str = "checkpoints/";

/// An object, or a directory, whose key ends with a slash.
#[derive(Debug)]
pub struct Entry {
    pub key: String,
    pub len: u64,
}

pub type Request<'a, T> = LocalBoxFuture<'a, io::Result<T>>;

/// The place of a backup. It is a trait so that this crate needs no client of an object store.
pub trait Store {
    /// Returns the objects and directories in a directory, in order.
    fn list<'a>(&'a self, directory: &'a str) -> Request<'a, Vec<Entry>>;

    /// Returns a range of an object, or as much of it as the object has.
    fn read<'a>(&'a self, key: &'a str, range: Range<u64>) -> Request<'a, Bytes>;

    /// Writes an object, which appears whole or not at all.
    fn write<'a>(&'a self, key: &'a str, bytes: &'a [u8]) -> Request<'a, ()>;

    /// Deletes objects, and directories with all that they contain.
    fn delete<'a>(&'a self, keys: &'a [String]) -> Request<'a, ()>;
}

fn failure(subject: impl Display, why: impl Display) -> Error {
    Error::fatal(format!("{subject}: {why}"))
}

/// A cut's number, and a random part that keeps the objects of two runs apart.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CutName {
    pub number: u64,
    pub text: String,
}

impl CutName {
    pub(super) fn after(previous: Option<&Self>) -> Self {
        let number = previous.map_or(1, |cut| cut.number + 1);
        Self {
            number,
            text: format!(
                "{number:010}-{:016x}",
                u128::from_le_bytes(entropy::bytes16()) as u64
            ),
        }
    }

    fn parse(key: &str) -> Option<Self> {
        let text = key.split('/').nth(1)?;
        let (number, _) = text
            .split_once('-')
            .filter(|(number, random)| (number.len(), random.len()) == (10, 16))?;
        Some(Self {
            number: number.parse().ok()?,
            text: text.to_owned(),
        })
    }

    pub(super) fn manifest_key(&self) -> String {
        format!("{CUTS}{}", self.text)
    }

    pub(super) fn object_key(&self, index: u64) -> String {
        format!("{RECORDS}{}/{index}", self.text)
    }

    /// Returns the name of an index or a checkpoint. The random part comes last, so that a resumed run's names sort later.
    pub(super) fn step_name(&self, sequence: u64) -> String {
        self.text.replacen('-', &format!("-{sequence:08}-"), 1)
    }
}

/// An index or a checkpoint.
pub(super) struct Step {
    pub(super) key: String,
    pub(super) cut: u64,
    pub(super) sequence: u64,
}

impl Step {
    fn parse(Entry { key, .. }: Entry) -> Option<Self> {
        match Vec::from_iter(key.split(['/', '-']))[..] {
            [_, cut, sequence, random]
                if (cut.len(), sequence.len(), random.len()) == (10, 8, 16) =>
            {
                Some(Self {
                    cut: cut.parse().ok()?,
                    sequence: sequence.parse().ok()?,
                    key,
                })
            }
            _ => None,
        }
    }
}

pub struct Archive {
    store: Box<dyn Store>,
    name: String,
    pub(super) console: Console,
}

impl Archive {
    /// `name` is the location, for errors.
    pub fn new(store: impl Store + 'static, name: &str, console: Console) -> Self {
        Self {
            store: Box::new(store),
            name: name.to_owned(),
            console,
        }
    }

    pub(super) fn failure(&self, key: &str, why: impl Display) -> Error {
        failure(format_args!("{}/{key}", self.name), why)
    }

    pub(super) async fn list(&self, directory: &str) -> Result<Vec<Entry>> {
        self.store
            .list(directory)
            .await
            .map_err(|error| self.failure(directory, error))
    }

    pub(super) async fn steps(&self, directory: &str) -> Result<Vec<Step>> {
        Ok(self
            .list(directory)
            .await?
            .into_iter()
            .filter_map(Step::parse)
            .collect())
    }

    /// Returns all cuts, the latest last.
    pub async fn cuts(&self) -> Result<Vec<CutName>> {
        Ok(self
            .list(CUTS)
            .await?
            .iter()
            .filter_map(|entry| CutName::parse(&entry.key))
            .collect())
    }

    /// Returns the cut with this number, or all. Fails if there is none.
    pub async fn select(&self, number: Option<u64>) -> Result<Vec<CutName>> {
        let mut cuts = self.cuts().await?;
        cuts.retain(|cut| number.is_none_or(|number| cut.number == number));
        match number {
            _ if !cuts.is_empty() => Ok(cuts),
            Some(number) => Err(failure(
                &self.name,
                format!("there is no cut {number}; see `highwater backup list`"),
            )),
            None => Err(failure(&self.name, "there is no backup here")),
        }
    }

    /// Returns the latest cut that has this number, and is no later than this time.
    pub async fn choose(
        &self,
        number: Option<u64>,
        time_ms: Option<i64>,
    ) -> Result<(CutName, Manifest)> {
        for cut in self.select(number).await?.into_iter().rev() {
            let manifest = self.manifest(&cut).await?;
            if time_ms.is_none_or(|limit| manifest.time_ms <= limit) {
                return Ok((cut, manifest));
            }
        }
        Err(failure(
            &self.name,
            "all cuts are later than that time; see `highwater backup list`",
        ))
    }

    async fn download(&self, key: &str, range: Range<u64>) -> Result<Bytes> {
        let read = self.store.read(key, range);
        read.await.map_err(|error| self.failure(key, error))
    }

    pub(super) async fn document<D: Document>(&self, key: &str) -> Result<D> {
        D::decode(&self.download(key, 0..u64::MAX).await?).map_err(|why| self.failure(key, why))
    }

    /// Returns a manifest, without the extents that are in indexes.
    pub async fn manifest(&self, cut: &CutName) -> Result<Manifest> {
        let mut manifest: Manifest = self.document(&cut.manifest_key()).await?;
        for log in manifest.logs_mut().filter(|log| log.newest.is_none()) {
            log.bytes = total_len(&log.extents);
        }
        Ok(manifest)
    }

    /// Returns an extent's batches, after checking them.
    pub(super) async fn read(&self, extent: &Extent) -> Result<Bytes> {
        let bytes = self
            .download(
                &extent.object,
                extent.position..extent.position.saturating_add(extent.len.into()),
            )
            .await?;
        match bytes.len() == extent.len as usize && crc(&bytes) == extent.crc {
            true => Ok(bytes),
            false => Err(self.failure(
                &extent.object,
                format!(
                    "the object is corrupt in the {} bytes from position {}",
                    extent.len, extent.position
                ),
            )),
        }
    }

    pub(super) async fn write(&self, key: &str, bytes: &[u8]) -> Result<()> {
        let result = self.store.write(key, bytes).await;
        result.map_err(|error| self.failure(key, error))
    }

    /// Fails if an object that a cut needs is missing or too short. It only lists the objects.
    pub(super) async fn check_present(&self, manifest: &Manifest) -> Result<()> {
        let runs = BTreeSet::from_iter(
            manifest
                .extents()
                .filter_map(|extent| Some(extent.object.rsplit_once('/')?.0)),
        );
        let mut sizes = BTreeMap::new();
        let mut listings = stream::iter(runs)
            .map(async |run| self.list(&format!("{run}/")).await)
            .buffered(PARALLEL);
        while let Some(objects) = listings.next().await {
            sizes.extend(objects?.into_iter().map(|object| (object.key, object.len)));
        }
        let is_missing = |extent: &&Extent| {
            sizes.get(&*extent.object) < Some(&extent.position.saturating_add(extent.len.into()))
        };
        match manifest.extents().find(is_missing) {
            Some(extent) => Err(self.failure(
                &extent.object,
                "the object is missing or truncated: run `highwater backup create --full`",
            )),
            None => Ok(()),
        }
    }

    pub(super) async fn delete(&self, directory: &str, keys: &[String]) -> Result<()> {
        self.store
            .delete(keys)
            .await
            .map_err(|error| self.failure(directory, error))
    }

    /// Deletes manifests, and then the objects that are not `needed`. Returns the size of their records.
    /// It spares the runs after cut `latest`, which may be in progress or be resumed.
    pub(super) async fn expire(
        &self,
        cuts: &[CutName],
        needed: &BTreeSet<String>,
        latest: u64,
    ) -> Result<u64> {
        let manifests = Vec::from_iter(cuts.iter().map(CutName::manifest_key));
        self.delete(CUTS, &manifests).await?;
        for directory in [CHECKPOINTS, INDEXES] {
            let steps = self.steps(directory).await?.into_iter();
            let unused = steps.filter(|step| step.cut <= latest && !needed.contains(&step.key));
            self.delete(directory, &Vec::from_iter(unused.map(|step| step.key)))
                .await?;
        }
        let mut bytes = 0;
        for run in self.list(RECORDS).await? {
            let has_ended = CutName::parse(&run.key).is_some_and(|cut| cut.number <= latest);
            mutant!(ExpiryTakesRunningBackup => has_ended = true);
            if has_ended {
                let (kept, unused): (Vec<_>, Vec<_>) = self
                    .list(&run.key)
                    .await?
                    .into_iter()
                    .partition(|object| needed.contains(&object.key));
                bytes += unused.iter().map(|object| object.len).sum::<u64>();
                let keys = if kept.is_empty() {
                    vec![run.key.clone()]
                } else {
                    unused.into_iter().map(|object| object.key).collect()
                };
                self.delete(&run.key, &keys).await?;
            }
        }
        Ok(bytes)
    }
}
