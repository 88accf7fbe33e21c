//! Opens the directory or the bucket of a backup.

use std::fmt::Display;
use std::fs::DirBuilder;
use std::ops::Range;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use clap::Args;
use highwater::Properties;
use highwater_client::backup::{Archive, Entry, Request, Store};
use highwater_io_real::{process, store};

use super::CONSOLE;
use crate::out::Failure;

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
        let store = ObjectStore(settings.open_store().map_err(|error| failed(&error))?);
        Ok(Archive::new(
            store,
            self.location.trim_end_matches('/'),
            CONSOLE,
        ))
    }

    /// As [`Self::open`], but does not create a directory.
    pub(super) fn open_existing(&self) -> Result<Archive, Failure> {
        match self.location.contains("://") || Path::new(&self.location).is_dir() {
            true => self.open(),
            false => Err(failure(&self.location, "there is no such directory")),
        }
    }
}

struct ObjectStore(store::Store);

impl Store for ObjectStore {
    fn list<'a>(&'a self, directory: &'a str) -> Request<'a, Vec<Entry>> {
        Box::pin(async move {
            let entries = self.0.list(directory).await?.into_iter();
            Ok(entries
                .map(|store::Entry { key, len }| Entry { key, len })
                .collect())
        })
    }

    fn read<'a>(&'a self, key: &'a str, range: Range<u64>) -> Request<'a, Bytes> {
        Box::pin(async move {
            let mut download = self.0.download(key, range).await?;
            download.read(download.left() as usize).await
        })
    }

    fn write<'a>(&'a self, key: &'a str, bytes: &'a [u8]) -> Request<'a, ()> {
        Box::pin(async move {
            let mut upload = self.0.upload(key);
            let written = async {
                upload.write(bytes).await?;
                upload.finish().await
            };
            let result = written.await;
            if result.is_err() {
                upload.abort().await;
            }
            result
        })
    }

    fn delete<'a>(&'a self, keys: &'a [String]) -> Request<'a, ()> {
        Box::pin(self.0.delete(keys))
    }
}
