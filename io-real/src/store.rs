//! An object store: S3, Google Cloud Storage, Azure or a directory.
//!
//! Errors have the kind `NotFound`, `PermissionDenied` or `StorageFull` where the store says so, and `ResourceBusy` for an object in an
//! archive tier. A write or a deletion that failed may still take effect.

#[cfg(feature = "store")]
mod cloud;
mod connect;
#[cfg(feature = "store")]
mod credentials;
#[cfg(feature = "store")]
mod http;

use std::any::Any;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::{fmt, mem};

use bytes::{Bytes, BytesMut};
use futures_util::stream::{self, BoxStream, StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{
    GetOptions, GetRange, GetResultPayload, MultipartUpload, ObjectStore, ObjectStoreExt,
};

use crate::blocking::or_error;

/// The size of a multipart upload's parts, and so the memory that an upload holds. S3 demands at least 5 MiB.
const PART_BYTES: usize = 8 << 20;

const SMALL_BYTES: usize = 4 << 10;

/// The error codes of S3 and Azure for an object in an archive tier. With the tags, no topic's name can match.
const ARCHIVED: [&str; 3] = [
    "<Code>InvalidObjectState</Code>",
    "<Code>BlobArchived</Code>",
    "<Code>BlobBeingRehydrated</Code>",
];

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

/// A connection to a store. Clones share it.
#[derive(Clone, Debug)]
pub struct Store {
    inner: Arc<dyn ObjectStore>,
    /// A client with longer timeouts and more retries.
    uploads: Arc<dyn ObjectStore>,
    /// A client that deletes one object per request, because some S3-compatible stores lack DeleteObjects.
    single_deletions: Option<Arc<dyn ObjectStore>>,
    /// Precedes every key. It is empty or ends with a slash.
    prefix: Arc<str>,
    /// The directory of a `file://` store.
    root: Option<Arc<PathBuf>>,
    requests: Arc<AtomicU64>,
}

impl Store {
    /// Prepares a store for use. It sends no request, but creates the directory of a `file://` store if it can.
    ///
    /// # Errors
    /// If the location is malformed, or has no credentials.
    pub fn open(location: &Location) -> io::Result<Self> {
        Self::open_with_tls(location, false, &|| None)
    }

    /// As [`Store::open`]. For a cloud location, `tls` may supply a `rustls::ClientConfig`. If `is_required`, an environment that
    /// rules out its use is an error.
    pub fn open_with_tls(
        location: &Location,
        is_required: bool,
        tls: &dyn Fn() -> Option<Box<dyn Any>>,
    ) -> io::Result<Self> {
        let (clients, prefix, root) = connect::connect(location, is_required, tls)?;
        Ok(Self {
            inner: clients.others,
            uploads: clients.uploads,
            single_deletions: clients.single_deletions,
            prefix: prefix.into(),
            root: root.map(Arc::new),
            requests: Arc::default(),
        })
    }

    /// Returns the number of requests so far. A listing or a deletion counts as one, however many keys it has.
    pub fn requests(&self) -> u64 {
        self.requests.load(Ordering::Relaxed)
    }

    fn request(&self) -> &dyn ObjectStore {
        self.requests.fetch_add(1, Ordering::Relaxed);
        &*self.inner
    }

    fn upload_request(&self) -> &dyn ObjectStore {
        self.requests.fetch_add(1, Ordering::Relaxed);
        &*self.uploads
    }

    fn path(&self, key: &str) -> io::Result<Path> {
        Path::parse(format!("{}{key}", self.prefix))
            .map_err(|error| io::Error::new(ErrorKind::InvalidInput, error))
    }

    /// Starts to write an object. It appears whole and durable once the upload is finished, and not before.
    pub fn upload(&self, key: &str) -> Upload {
        Upload {
            store: self.clone(),
            key: key.to_owned(),
            buffer: Vec::new(),
            multipart: None,
        }
    }

    /// Starts to read a range of an object, or as much of it as the object has.
    ///
    /// # Errors
    /// `UnexpectedEof` if the range starts at or after the object's end.
    pub async fn download(&self, key: &str, range: Range<u64>) -> io::Result<Download> {
        let wanted = if range.end == u64::MAX {
            GetRange::Offset(range.start)
        } else {
            GetRange::Bounded(range.clone())
        };
        let (path, options) = (
            self.path(key)?,
            GetOptions {
                range: Some(wanted),
                ..GetOptions::default()
            },
        );
        let error = match or_error(self.request().get_opts(&path, options)).await? {
            Ok(result) => {
                return Ok(Download {
                    left: result.range.end - result.range.start,
                    body: match result.payload {
                        GetResultPayload::File(file, _) => {
                            Body::File(Arc::new(file), result.range.start)
                        }
                        GetResultPayload::Stream(stream) => Body::Stream(stream, Bytes::new()),
                    },
                });
            }
            Err(error) => convert(error),
        };
        // object_store has no error of its own for a range that is out of bounds.
        let is_short = error.kind() == ErrorKind::Other
            && or_error(self.request().head(&path))
                .await?
                .is_ok_and(|object| object.size <= range.start);
        Err(if is_short {
            io::Error::new(ErrorKind::UnexpectedEof, format!("{key} is truncated"))
        } else {
            error
        })
    }

    /// Returns the objects and directories in a directory, in order. `directory` is empty or ends with a slash.
    ///
    /// # Errors
    /// If the store fails. A directory that does not exist is empty.
    pub async fn list(&self, directory: &str) -> io::Result<Vec<Entry>> {
        let path = self.path(directory)?;
        let listed = or_error(self.request().list_with_delimiter(Some(&path)))
            .await?
            .map_err(convert)?;
        let key = |path: &Path| path.as_ref().strip_prefix(&*self.prefix).map(str::to_owned);
        let objects = listed.objects.iter().filter_map(|object| {
            Some(Entry {
                key: key(&object.location)?,
                len: object.size,
            })
        });
        let directories = listed.common_prefixes.iter().filter_map(|path| {
            Some(Entry {
                key: key(path)? + "/",
                len: 0,
            })
        });
        let mut entries = Vec::from_iter(objects.chain(directories));
        entries.sort();
        Ok(entries)
    }

    /// Deletes objects, and directories with all that they contain.
    ///
    /// # Errors
    /// If the store fails. A key that does not exist is no error.
    pub async fn delete(&self, keys: &[String]) -> io::Result<()> {
        let result = self.delete_with(&*self.inner, keys).await;
        // Stores reject an unknown operation with various statuses, so any failure counts.
        match self.single_deletions.as_deref() {
            Some(client) if result.is_err() => self.delete_with(client, keys).await,
            _ => result,
        }
    }

    async fn delete_with(&self, client: &dyn ObjectStore, keys: &[String]) -> io::Result<()> {
        let mut objects = Vec::new();
        for key in keys {
            let path = self.path(key)?;
            match &self.root {
                _ if !key.ends_with('/') => objects.push(Ok(path)),
                // This also removes what unfinished uploads have left, which no listing shows.
                Some(root) => {
                    let directory = root.join(key);
                    unless_missing(
                        crate::task::compute(|| std::fs::remove_dir_all(directory)).await,
                    )?;
                }
                None => {
                    self.delete_all(
                        client,
                        self.request()
                            .list(Some(&path))
                            .map_ok(|object| object.location)
                            .boxed(),
                    )
                    .await?
                }
            }
        }
        if objects.is_empty() {
            return Ok(());
        }
        self.delete_all(client, stream::iter(objects).boxed()).await
    }

    async fn delete_all(
        &self,
        client: &dyn ObjectStore,
        paths: BoxStream<'static, object_store::Result<Path>>,
    ) -> io::Result<()> {
        self.request();
        let mut results = client.delete_stream(paths);
        while let Some(result) = or_error(results.next()).await? {
            unless_missing(result.map(drop).map_err(convert))?;
        }
        Ok(())
    }
}

/// An object that is being written.
#[derive(Debug)]
pub struct Upload {
    store: Store,
    key: String,
    buffer: Vec<u8>,
    multipart: Option<Box<dyn MultipartUpload>>,
}

impl Upload {
    /// Appends to the object.
    ///
    /// # Errors
    /// If the store fails. The upload must then be aborted.
    pub async fn write(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            if self.buffer.len() == PART_BYTES {
                self.send_part().await?;
            }
            let (fits, rest) = bytes.split_at(bytes.len().min(PART_BYTES - self.buffer.len()));
            self.buffer.reserve_exact(PART_BYTES - self.buffer.len());
            self.buffer.extend_from_slice(fits);
            bytes = rest;
        }
        Ok(())
    }

    async fn send_part(&mut self) -> io::Result<()> {
        let multipart = match &mut self.multipart {
            Some(multipart) => multipart,
            none => none.insert(
                or_error(
                    self.store
                        .upload_request()
                        .put_multipart(&self.store.path(&self.key)?),
                )
                .await?
                .map_err(convert)?,
            ),
        };
        self.store.request();
        or_error(multipart.put_part(mem::take(&mut self.buffer).into()))
            .await?
            .map_err(convert)
    }

    /// Completes the object.
    ///
    /// # Errors
    /// If the store fails. The upload must then be aborted.
    pub async fn finish(&mut self) -> io::Result<()> {
        if self.multipart.is_some() {
            self.send_part().await?;
        }
        // A small object costs nothing to repeat, and its failure should show at once.
        let store = match self.buffer.len() {
            ..SMALL_BYTES => self.store.request(),
            _ => self.store.upload_request(),
        };
        let result = match &mut self.multipart {
            Some(multipart) => or_error(multipart.complete()).await?,
            None => {
                let path = self.store.path(&self.key)?;
                or_error(store.put(&path, mem::take(&mut self.buffer).into())).await?
            }
        };
        result.map(drop).map_err(convert)
    }

    /// Asks the store to drop the parts. If that fails, only the bucket's lifecycle rule removes them.
    pub async fn abort(self) {
        if let Some(mut multipart) = self.multipart {
            self.store.request();
            let _ = or_error(multipart.abort()).await;
        }
    }
}

/// A range of an object that is being read.
pub struct Download {
    left: u64,
    body: Body,
}

enum Body {
    /// A file, and the next position. object_store's own stream would switch threads for every 8 KiB.
    File(Arc<std::fs::File>, u64),
    /// A response, and what is left of its latest piece.
    Stream(BoxStream<'static, object_store::Result<Bytes>>, Bytes),
}

impl fmt::Debug for Download {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Download")
            .field("left", &self.left)
            .finish_non_exhaustive()
    }
}

impl Download {
    /// Returns the bytes that are not read yet.
    pub fn left(&self) -> u64 {
        self.left
    }

    /// Reads the next `len` bytes.
    ///
    /// # Errors
    /// `UnexpectedEof` if there are fewer.
    pub async fn read(&mut self, len: usize) -> io::Result<Bytes> {
        self.left = self
            .left
            .checked_sub(len as u64)
            .ok_or(ErrorKind::UnexpectedEof)?;
        let (stream, rest) = match &mut self.body {
            Body::Stream(stream, rest) => (stream, rest),
            Body::File(file, next) => {
                let (file, position) = (Arc::clone(file), *next);
                *next += len as u64;
                // Allocated here, because the allocator keeps freed memory for each thread of the pool.
                let mut bytes = vec![0; len];
                let read = move || {
                    file.read_exact_at(&mut bytes, position)
                        .map(|()| bytes.into())
                };
                return crate::blocking::run(read).await;
            }
        };
        let mut bytes = BytesMut::with_capacity(len);
        while bytes.len() < len {
            if rest.is_empty() {
                // A fast store keeps this thread runnable for whole time slices. On a busy core, produces would wait for those.
                std::thread::yield_now();
                *rest = stream
                    .next()
                    .await
                    .ok_or(ErrorKind::ConnectionAborted)?
                    .map_err(convert)?;
            }
            bytes.extend_from_slice(&rest.split_to(rest.len().min(len - bytes.len())));
        }
        Ok(bytes.freeze())
    }
}

fn unless_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| {
        if error.kind() == ErrorKind::NotFound {
            Ok(())
        } else {
            Err(error)
        }
    })
}

/// Returns the error with a kind, and with the root cause in its text.
fn convert(error: object_store::Error) -> io::Error {
    let root = std::iter::successors(Some(&error as &dyn std::error::Error), |error| {
        error.source()
    })
    .last();
    let (mut text, cause) = (
        error.to_string(),
        root.map(ToString::to_string).unwrap_or_default(),
    );
    if !text.contains(&cause) {
        text = format!("{text}: {cause}");
    }
    if ARCHIVED.iter().any(|code| text.contains(code)) {
        // The outermost text would blame the credentials.
        let request = std::error::Error::source(&error).map_or(text, ToString::to_string);
        return io::Error::new(
            ErrorKind::ResourceBusy,
            format!("the object is in an archive tier: {request}"),
        );
    }
    // Listings and multipart uploads report the status only as text.
    let kind = match (
        &error,
        root.and_then(|root| root.downcast_ref::<io::Error>())
            .map(io::Error::kind),
    ) {
        (object_store::Error::NotFound { .. }, _) => ErrorKind::NotFound,
        (
            object_store::Error::PermissionDenied { .. }
            | object_store::Error::Unauthenticated { .. },
            _,
        ) => ErrorKind::PermissionDenied,
        (_, Some(kind @ (ErrorKind::PermissionDenied | ErrorKind::StorageFull))) => kind,
        _ if text.contains("403 Forbidden") => ErrorKind::PermissionDenied,
        _ if text.contains("507 Insufficient Storage") => ErrorKind::StorageFull,
        _ => ErrorKind::Other,
    };
    io::Error::new(kind, text)
}
