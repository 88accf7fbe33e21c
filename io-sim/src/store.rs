//! The object store of `highwater-io-real`, in memory. A simulation has one, whatever URL its nodes give.
//!
//! [`set_knobs`] makes requests slow and fail. A write or a deletion that fails may still take effect, at once or later, even after its
//! node has died.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::time::Duration;
use std::{fmt, mem};

use bytes::Bytes;
use madsim::task::NodeId;

use crate::{clock, entropy, machine};

/// Where a store is, and how to log in.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Location {
    /// `s3://bucket/prefix`, `gs://bucket/prefix`, `az://container/prefix` or `file:///directory`.
    pub url: String,
    /// The server's URL, if it is not the cloud provider's.
    pub endpoint: Option<String>,
    /// S3's region.
    pub region: Option<String>,
    /// S3's access key id and secret, or Azure's account and its key. They replace the environment's credentials.
    pub keys: Option<(String, String)>,
    /// Credentials may come from the machine's metadata service.
    pub allows_instance_credentials: bool,
}

impl fmt::Debug for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Location")
            .field("url", &self.url)
            .field("endpoint", &self.endpoint)
            .field("region", &self.region)
            .field(
                "allows_instance_credentials",
                &self.allows_instance_credentials,
            )
            .finish_non_exhaustive()
    }
}

/// An object or a directory.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Entry {
    /// Its key. A directory's ends with a slash.
    pub key: String,
    /// An object's length.
    pub len: u64,
}

/// How the store behaves. The default is a store without faults.
#[derive(Clone, Debug, Default)]
pub struct StoreKnobs {
    /// How long a request takes, beyond one millisecond.
    pub latency_ms: Range<u64>,
    /// Requests in a million that fail.
    pub fail_per_million: u32,
    /// Their error. `None` is a timeout.
    pub error: Option<ErrorKind>,
    /// Failed writes and deletions in a million that take effect all the same.
    pub succeed_unseen_per_million: u32,
    /// How long after its failure such a request takes effect.
    pub late_ms: Range<u64>,
}

/// A key and its new content. `None` deletes it, or the directory.
type Change = (String, Option<Bytes>);

#[derive(Debug, Default)]
pub(crate) struct Bucket {
    objects: BTreeMap<String, Bytes>,
    /// Requests that have yet to take effect, with the time at which they do.
    pending: Vec<(Duration, Change)>,
    knobs: StoreKnobs,
    requests: u64,
    /// The node that first uploaded each key, and what it sent.
    uploads: BTreeMap<String, (NodeId, Bytes)>,
    /// The first key that was uploaded with two different contents.
    overwritten: Option<String>,
    /// When each key was last uploaded.
    uploaded_at: BTreeMap<String, Duration>,
    contended: BTreeSet<String>,
    /// The keys that each node has tried to delete.
    deletions: BTreeSet<(NodeId, String)>,
    /// The nodes that get a store of their own when they next open one.
    private: BTreeSet<NodeId>,
    expiring_suffix: Option<&'static str>,
    /// The keys that were deleted so.
    expired: Vec<String>,
}

/// Starts the keys of a node's private store.
const PRIVATE: char = '\0';

fn with_bucket<T>(with: impl FnOnce(&mut Bucket) -> T) -> T {
    let now = clock::mono();
    machine::with_world(|world| {
        let bucket = &mut world.bucket;
        bucket.pending.sort_by_key(|(at, _)| *at);
        for (_, (key, content)) in bucket.pending.extract_if(.., |(at, _)| *at <= now) {
            match content {
                Some(bytes) => drop(bucket.objects.insert(key, bytes)),
                None => bucket.objects.retain(|other, _| {
                    *other != key && !(key.ends_with('/') && other.starts_with(&key))
                }),
            }
        }
        with(bucket)
    })
}

/// Changes how the store behaves from now on.
pub fn set_knobs(knobs: StoreKnobs) {
    with_bucket(|bucket| bucket.knobs = knobs);
}

/// Returns all objects of the shared store.
pub fn objects() -> BTreeMap<String, Bytes> {
    let mut objects = with_bucket(|bucket| bucket.objects.clone());
    objects.retain(|key, _| !key.starts_with(PRIVATE));
    objects
}

/// Returns the setting of [`set_private`].
pub fn is_private(node: NodeId) -> bool {
    with_bucket(|bucket| bucket.private.contains(&node))
}

/// Decides whether a node gets a store of its own the next time that it opens one. Returns the former setting.
pub fn set_private(node: NodeId, is_private: bool) -> bool {
    with_bucket(|bucket| match is_private {
        true => !bucket.private.insert(node),
        false => bucket.private.remove(&node),
    })
}

/// Makes each new object whose key has this suffix vanish as soon as its upload has succeeded.
pub fn set_expiring_suffix(suffix: Option<&'static str>) {
    with_bucket(|bucket| bucket.expiring_suffix = suffix);
}

/// Returns true if [`set_expiring_suffix`] has deleted this object.
pub fn has_expired(key: &str) -> bool {
    with_bucket(|bucket| bucket.expired.iter().any(|expired| expired == key))
}

/// Returns true if the shared store never kept an object with this key.
pub fn never_kept(key: &str) -> bool {
    has_expired(key) || !was_uploaded(key)
}

/// Returns true if the shared store has ever accepted an object with this key.
pub fn was_uploaded(key: &str) -> bool {
    has_expired(key) || with_bucket(|bucket| bucket.uploads.contains_key(key))
}

/// Returns true if [`set_expiring_suffix`] has deleted an object whose key ends with this.
pub fn has_expired_with_suffix(suffix: &str) -> bool {
    with_bucket(|bucket| {
        bucket
            .expired
            .iter()
            .any(|expired| expired.ends_with(suffix))
    })
}

/// Returns the keys that this node was the first to upload.
pub fn written_by(node: NodeId) -> Vec<String> {
    with_bucket(|bucket| {
        let own = bucket.uploads.iter().filter(|(_, (by, _))| *by == node);
        own.map(|(key, _)| key.clone()).collect()
    })
}

/// Returns true if this node has sent a request to delete this key.
pub fn has_tried_to_delete(node: NodeId, key: &str) -> bool {
    with_bucket(|bucket| bucket.deletions.contains(&(node, key.to_owned())))
}

/// Returns a key that nodes have uploaded with two different contents.
pub fn overwritten() -> Option<String> {
    with_bucket(|bucket| bucket.overwritten.clone())
}

/// Returns the keys that two nodes have uploaded, or one node twice within a second.
pub fn contended() -> BTreeSet<String> {
    with_bucket(|bucket| bucket.contended.clone())
}

/// Returns true if a request has yet to take effect.
pub fn has_pending_changes() -> bool {
    with_bucket(|bucket| !bucket.pending.is_empty())
}

/// Replaces an object, or deletes it, behind the nodes' backs.
pub fn replace(key: &str, content: Option<Bytes>) {
    with_bucket(|bucket| {
        bucket
            .pending
            .push((Duration::ZERO, (key.to_owned(), content)))
    });
}

/// Sends a request that makes these changes.
async fn request(changes: Vec<Change>) -> io::Result<()> {
    let knobs = with_bucket(|bucket| {
        bucket.requests += 1;
        bucket.knobs.clone()
    });
    let latency = Duration::from_millis(1 + entropy::within(&knobs.latency_ms));
    let fails = entropy::chance(knobs.fail_per_million);
    if !fails || entropy::chance(knobs.succeed_unseen_per_million) {
        let late = Duration::from_millis(if fails {
            entropy::within(&knobs.late_ms)
        } else {
            0
        });
        let at = clock::mono() + latency + late;
        with_bucket(|bucket| {
            bucket
                .pending
                .extend(changes.into_iter().map(|change| (at, change)))
        });
    }
    clock::sleep(latency).await;
    if fails {
        Err(knobs.error.unwrap_or(ErrorKind::TimedOut).into())
    } else {
        Ok(())
    }
}

/// A connection to the store.
#[derive(Clone, Debug)]
pub struct Store {
    prefix: String,
}

impl Store {
    /// Prepares the store for use.
    ///
    /// # Errors
    /// None here.
    pub fn open(_: &Location) -> io::Result<Self> {
        let node = madsim::plugin::node();
        let is_private = with_bucket(|bucket| bucket.private.contains(&node));
        let prefix = is_private.then(|| format!("{PRIVATE}{node}/"));
        Ok(Self {
            prefix: prefix.unwrap_or_default(),
        })
    }

    /// As [`Store::open`], because this store has no TLS.
    pub fn open_with_tls(
        location: &Location,
        _is_required: bool,
        _tls: &dyn Fn() -> Option<Box<dyn std::any::Any>>,
    ) -> io::Result<Self> {
        Self::open(location)
    }

    /// Returns the number of requests so far, of all nodes.
    pub fn requests(&self) -> u64 {
        with_bucket(|bucket| bucket.requests)
    }

    /// Starts to write an object. It appears whole once the upload is finished, and not before.
    pub fn upload(&self, key: &str) -> Upload {
        Upload {
            key: self.prefix.clone() + key,
            buffer: Vec::new(),
        }
    }

    /// Starts to read a range of an object, or as much of it as the object has.
    ///
    /// # Errors
    /// `UnexpectedEof` if the range starts at or after the object's end.
    pub async fn download(&self, key: &str, range: Range<u64>) -> io::Result<Download> {
        request(Vec::new()).await?;
        let bytes = with_bucket(|bucket| bucket.objects.get(&(self.prefix.clone() + key)).cloned())
            .ok_or_else(|| crate::named("read", key, ErrorKind::NotFound))?;
        let end = range.end.min(bytes.len() as u64);
        if range.start >= end {
            return Err(crate::named("read", key, ErrorKind::UnexpectedEof));
        }
        Ok(Download(bytes.slice(range.start as usize..end as usize)))
    }

    /// Returns the objects and directories in a directory, in order. `directory` is empty or ends with a slash.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn list(&self, directory: &str) -> io::Result<Vec<Entry>> {
        let entry = |(key, bytes): (&String, &Bytes)| {
            let key = key
                .strip_prefix(&self.prefix)
                .filter(|key| !key.starts_with(PRIVATE))?;
            Some(match key.strip_prefix(directory)?.find('/') {
                Some(slash) => Entry {
                    key: key[..=directory.len() + slash].to_owned(),
                    len: 0,
                },
                None => Entry {
                    key: key.to_owned(),
                    len: bytes.len() as u64,
                },
            })
        };
        // The listing is out of date when it arrives.
        let mut entries =
            with_bucket(|bucket| Vec::from_iter(bucket.objects.iter().filter_map(entry)));
        entries.dedup();
        request(Vec::new()).await.map(|()| entries)
    }

    /// Deletes objects, and directories with all that they contain.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn delete(&self, keys: &[String]) -> io::Result<()> {
        let node = madsim::plugin::node();
        with_bucket(|bucket| (bucket.deletions).extend(keys.iter().map(|key| (node, key.clone()))));
        request(
            keys.iter()
                .map(|key| (self.prefix.clone() + key, None))
                .collect(),
        )
        .await
    }
}

/// An object that is being written.
#[derive(Debug)]
pub struct Upload {
    key: String,
    buffer: Vec<u8>,
}

impl Upload {
    /// Appends to the object.
    ///
    /// # Errors
    /// None here.
    pub async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.buffer.extend_from_slice(bytes);
        Ok(())
    }

    /// Completes the object.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn finish(&mut self) -> io::Result<()> {
        let (key, content) = (self.key.clone(), Bytes::from(mem::take(&mut self.buffer)));
        let node = madsim::plugin::node();
        let now = clock::mono();
        let expires = with_bucket(|bucket| {
            let first = bucket.uploads.entry(key.clone());
            if first.or_insert_with(|| (node, content.clone())).1 != content {
                bucket.overwritten.get_or_insert_with(|| key.clone());
            }
            let before = bucket.uploaded_at.insert(key.clone(), now);
            if bucket.uploads[&key].0 != node
                || before.is_some_and(|at| now < at + Duration::from_secs(1))
            {
                bucket.contended.insert(key.clone());
            }
            let expires = (bucket.expiring_suffix).is_some_and(|suffix| key.ends_with(suffix));
            bucket.expired.extend(expires.then(|| key.clone()));
            expires
        });
        request(vec![(key, Some(content).filter(|_| !expires))]).await
    }

    /// Drops what was written.
    pub async fn abort(self) {}
}

/// A range of an object that is being read.
#[derive(Debug)]
pub struct Download(Bytes);

impl Download {
    /// Returns the bytes that are not read yet.
    pub fn left(&self) -> u64 {
        self.0.len() as u64
    }

    /// Reads the next `len` bytes.
    ///
    /// # Errors
    /// `UnexpectedEof` if there are fewer.
    pub async fn read(&mut self, len: usize) -> io::Result<Bytes> {
        if len > self.0.len() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        Ok(self.0.split_to(len))
    }
}
