//! The backup's directory in the simulated object store.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::ops::Range;

use bytes::Bytes;
use highwater_client::backup::{Archive, Console, CutName, Entry, Request, Store};
use highwater_io_sim::store;

use crate::library::timeline;

pub(crate) const DIRECTORY: &str = "backup/";

const CONSOLE: Console = Console {
    progress: |text| timeline::note(format_args!("backup: {text}")),
    warn: |text| timeline::note(format_args!("backup: warning: {text}")),
    bytes: |bytes| format!("{bytes} B"),
};

/// Opens the backup as a command does, with the store's latency and failures.
pub(super) fn open() -> Archive {
    let store = store::Store::open(&Default::default()).expect("the simulated store always opens");
    Archive::new(Live(store), "backup", CONSOLE)
}

/// Returns the backup as it is at this moment. Reading it takes no time, and no fault affects it.
pub(super) fn snapshot() -> Archive {
    let objects = store::objects().into_iter();
    let own =
        objects.filter_map(|(key, bytes)| Some((key.strip_prefix(DIRECTORY)?.to_owned(), bytes)));
    Archive::new(Snapshot(own.collect()), "backup", CONSOLE)
}

/// Returns true if the store has this cut's manifest.
pub(super) fn has_cut(text: &str) -> bool {
    store::objects().contains_key(&manifest_key(text))
}

pub(super) fn remove_cut(cut: &CutName) {
    store::replace(&manifest_key(&cut.text), None);
}

fn manifest_key(text: &str) -> String {
    format!("{DIRECTORY}cuts/{text}")
}

struct Live(store::Store);

impl Store for Live {
    fn list<'a>(&'a self, directory: &'a str) -> Request<'a, Vec<Entry>> {
        Box::pin(async move {
            let entries = self.0.list(&format!("{DIRECTORY}{directory}")).await?;
            Ok(Vec::from_iter(entries.iter().map(|entry| Entry {
                key: entry.key[DIRECTORY.len()..].to_owned(),
                len: entry.len,
            })))
        })
    }

    fn read<'a>(&'a self, key: &'a str, range: Range<u64>) -> Request<'a, Bytes> {
        Box::pin(async move {
            let mut download = self.0.download(&format!("{DIRECTORY}{key}"), range).await?;
            download.read(download.left() as usize).await
        })
    }

    fn write<'a>(&'a self, key: &'a str, bytes: &'a [u8]) -> Request<'a, ()> {
        Box::pin(async move {
            let mut upload = self.0.upload(&format!("{DIRECTORY}{key}"));
            upload.write(bytes).await?;
            upload.finish().await
        })
    }

    fn delete<'a>(&'a self, keys: &'a [String]) -> Request<'a, ()> {
        let keys = Vec::from_iter(keys.iter().map(|key| format!("{DIRECTORY}{key}")));
        Box::pin(async move { self.0.delete(&keys).await })
    }
}

struct Snapshot(BTreeMap<String, Bytes>);

fn ready<'a, T: 'a>(result: io::Result<T>) -> Request<'a, T> {
    Box::pin(std::future::ready(result))
}

impl Store for Snapshot {
    /// Leaves out subdirectories, which only an expiry lists.
    fn list<'a>(&'a self, directory: &'a str) -> Request<'a, Vec<Entry>> {
        let is_inside = |key: &str| {
            key.strip_prefix(directory)
                .is_some_and(|name| !name.contains('/'))
        };
        let objects = self.0.iter().filter(|(key, _)| is_inside(key));
        ready(Ok(Vec::from_iter(objects.map(|(key, bytes)| Entry {
            key: key.clone(),
            len: bytes.len() as u64,
        }))))
    }

    fn read<'a>(&'a self, key: &'a str, range: Range<u64>) -> Request<'a, Bytes> {
        let part = |bytes: &Bytes| {
            let [start, end] =
                [range.start, range.end].map(|at| at.min(bytes.len() as u64) as usize);
            bytes.slice(start..end)
        };
        ready(
            self.0
                .get(key)
                .map(part)
                .ok_or_else(|| ErrorKind::NotFound.into()),
        )
    }

    fn write<'a>(&'a self, _: &'a str, _: &'a [u8]) -> Request<'a, ()> {
        ready(Err(ErrorKind::ReadOnlyFilesystem.into()))
    }

    fn delete<'a>(&'a self, _: &'a [String]) -> Request<'a, ()> {
        ready(Err(ErrorKind::ReadOnlyFilesystem.into()))
    }
}
