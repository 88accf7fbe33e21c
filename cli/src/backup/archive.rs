//! A backup's objects. `docs/internals/backup.md` describes their keys.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use futures_util::{StreamExt, stream};
use highwater::Properties;
use highwater_core::records::crc;
use highwater_io_real::store::{Entry, Store};
use highwater_io_real::{entropy, process};

use super::document::Document;
use super::manifest::{Extent, Manifest, total_len};
use crate::out::Failure;

/// The requests to the store that run at a time.
pub(super) const PARALLEL: usize = 8;

const CUTS: &str = "cuts/";
const RECORDS: &str = "records/";
pub(super) const INDEXES: &str = "indexes/";
pub(super) const CHECKPOINTS: &str = "checkpoints/";

#[derive(Args, Debug)]
pub(super) struct Location {
    /// A directory, or a URL such as s3://bucket/prefix.
    location: String,
    /// A properties file with the store's endpoint and credentials, in the remote.log.storage.* keys of a broker.
    #[arg(long, value_name = "FILE")]
    store_config: Option<PathBuf>,
}

fn failure(subject: impl Display, why: impl Display) -> Failure {
    Failure::Said(format!("{subject}: {why}"))
}

/// Recognises `KEY:SECRET@bucket`, where the secret may have a slash, and a query such as a signature.
fn has_credentials(location: &str) -> bool {
    location.split_once("://").is_some_and(|(scheme, rest)| {
        let authority = rest.split('/').next().unwrap_or_default();
        authority.contains([':', '@'])
            || scheme != "file"
                && rest
                    .split_once('?')
                    .is_some_and(|(_, query)| query.contains('='))
    })
}

impl Location {
    pub(super) fn open(&self) -> Result<Archive, Failure> {
        if has_credentials(&self.location) {
            return Err(Failure::Said("the location must have the form s3://bucket/prefix: put the endpoint and the credentials into the file of --store-config".to_owned()));
        }
        let failed = |why: &dyn Display| failure(&self.location, why);
        let url = match self.location.contains("://") {
            true => self.location.clone(),
            false => format!(
                "file://{}",
                std::path::absolute(&self.location)
                    .map_err(|error| failed(&error))?
                    .display()
            ),
        };
        if let Some(path) = url.strip_prefix("file://") {
            // Other users must not read the records, as in a data directory.
            process::hide_new_files_from_others();
            DirBuilder::new()
                .recursive(true)
                .mode(0o750)
                .create(path)
                .map_err(|error| failed(&error))?;
        }
        let mut properties = Properties::default();
        if let Some(path) = &self.store_config {
            let bytes = std::fs::read(path).map_err(|error| failure(path.display(), error))?;
            properties
                .read_file(&path.display().to_string(), &bytes)
                .map_err(|error| failed(&error))?;
        }
        // The broker's parser demands these, and the store does not use them.
        for (key, value) in [("node.id", "1"), ("log.dirs", "unused")] {
            if properties.get(key).is_none() {
                properties.set(key, value, "the command line");
            }
        }
        properties.set("remote.log.storage.url", &url, "the command line");
        let (settings, _) = properties
            .into_settings("localhost")
            .map_err(|error| failed(&error))?;
        Ok(Archive {
            store: settings.open_store().map_err(|error| failed(&error))?,
            name: self.location.trim_end_matches('/').to_owned(),
        })
    }

    /// As [`Self::open`], but does not create a directory.
    pub(super) fn open_existing(&self) -> Result<Archive, Failure> {
        match self.location.contains("://") || Path::new(&self.location).is_dir() {
            true => self.open(),
            false => Err(failure(&self.location, "there is no such directory")),
        }
    }
}

/// A cut's number, and a random part that keeps the objects of two runs apart.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct CutName {
    pub(super) number: u64,
    pub(super) text: String,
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

pub(super) struct Archive {
    store: Store,
    name: String,
}

impl Archive {
    pub(super) fn failure(&self, key: &str, why: impl Display) -> Failure {
        failure(format_args!("{}/{key}", self.name), why)
    }

    pub(super) async fn list(&self, directory: &str) -> Result<Vec<Entry>, Failure> {
        self.store
            .list(directory)
            .await
            .map_err(|error| self.failure(directory, error))
    }

    pub(super) async fn steps(&self, directory: &str) -> Result<Vec<Step>, Failure> {
        Ok(self
            .list(directory)
            .await?
            .into_iter()
            .filter_map(Step::parse)
            .collect())
    }

    /// Returns all cuts, the latest last.
    pub(super) async fn cuts(&self) -> Result<Vec<CutName>, Failure> {
        Ok(self
            .list(CUTS)
            .await?
            .iter()
            .filter_map(|entry| CutName::parse(&entry.key))
            .collect())
    }

    /// Returns the cut with this number, or all. Fails if there is none.
    pub(super) async fn select(&self, number: Option<u64>) -> Result<Vec<CutName>, Failure> {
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
    pub(super) async fn choose(
        &self,
        number: Option<u64>,
        time_ms: Option<i64>,
    ) -> Result<(CutName, Manifest), Failure> {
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

    async fn download(&self, key: &str, range: std::ops::Range<u64>) -> Result<Bytes, Failure> {
        let read = async {
            let mut download = self.store.download(key, range).await?;
            download.read(download.left() as usize).await
        };
        read.await.map_err(|error| self.failure(key, error))
    }

    pub(super) async fn document<D: Document>(&self, key: &str) -> Result<D, Failure> {
        D::decode(&self.download(key, 0..u64::MAX).await?).map_err(|why| self.failure(key, why))
    }

    /// Returns a manifest, without the extents that are in indexes.
    pub(super) async fn manifest(&self, cut: &CutName) -> Result<Manifest, Failure> {
        let mut manifest: Manifest = self.document(&cut.manifest_key()).await?;
        for log in manifest.logs_mut().filter(|log| log.newest.is_none()) {
            log.bytes = total_len(&log.extents);
        }
        Ok(manifest)
    }

    /// Returns an extent's batches, after checking them.
    pub(super) async fn read(&self, extent: &Extent) -> Result<Bytes, Failure> {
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

    pub(super) async fn write(&self, key: &str, bytes: &[u8]) -> Result<(), Failure> {
        let mut upload = self.store.upload(key);
        let written = async {
            upload.write(bytes).await?;
            upload.finish().await
        };
        let result = written.await;
        if result.is_err() {
            upload.abort().await;
        }
        result.map_err(|error| self.failure(key, error))
    }

    /// Fails if an object that a cut needs is missing or too short. It only lists the objects.
    pub(super) async fn check_present(&self, manifest: &Manifest) -> Result<(), Failure> {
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

    pub(super) async fn delete(&self, directory: &str, keys: &[String]) -> Result<(), Failure> {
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
    ) -> Result<u64, Failure> {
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
            if CutName::parse(&run.key).is_some_and(|cut| cut.number <= latest) {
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
