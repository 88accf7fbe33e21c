//! Copies a segment into an object. Every batch is verified on the way, because the local copy will be deleted.

use std::io::{self, ErrorKind};

use highwater_core::log::IndexEntry;
use highwater_core::metadata::RemoteSegment;
use highwater_core::remote::{Cause, ObjectWriter, RemoteError, Upload};
use highwater_core::{LogEvent, Node};

use super::convert;
use crate::io::store::{self, Store};
use crate::runtime::Sender;
use crate::storage::{Completion, IndexFile, Indexes, SegmentSource, Storage};

/// The bytes that are read from the segment at a time.
const READ_BYTES: usize = 256 << 10;

/// The local files of an upload.
#[derive(Debug)]
pub(super) struct UploadSource {
    segments: SegmentSource,
    indexes: Indexes,
    completions: Sender<Completion>,
    /// The segment's offset index, if corrupt batches go into the object as they are.
    corrupt_segment_index: Option<Vec<IndexEntry>>,
    index_file: Option<IndexFile>,
}

impl UploadSource {
    /// Returns `None` if the log is not open.
    pub(super) fn new(storage: &Storage, node: &Node, upload: &Upload) -> Option<Self> {
        let mut segments = node.partition(upload.log)?.log()?.segments.iter();
        let corrupt_segment = (node.uploads_corrupt_batches(upload.log))
            .then(|| segments.find(|segment| segment.id() == upload.source.id))
            .flatten();
        Some(Self {
            segments: storage.sealed_segments(upload.log)?,
            indexes: storage.indexes(upload.log, upload.indexed.clone())?,
            completions: storage.completions(),
            corrupt_segment_index: corrupt_segment.map(|it| it.index().copied().collect()),
            index_file: corrupt_segment
                .and_then(|it| storage.index_file(upload.log, it.id(), node)),
        })
    }
}

/// Uploads in chunks of `chunk_bytes`.
pub(super) async fn upload(
    store: &Store,
    plan: &Upload,
    source: Option<UploadSource>,
    chunk_bytes: u32,
) -> Result<RemoteSegment, RemoteError> {
    let source = source.ok_or_else(|| RemoteError::new(Cause::Local, "the log is closed"))?;
    let mut object = store.upload(&plan.index.key);
    let result = copy(&mut object, plan, source, chunk_bytes).await;
    if result.is_err() {
        object.abort().await;
    }
    result
}

async fn copy(
    object: &mut store::Upload,
    plan: &Upload,
    mut source: UploadSource,
    chunk_bytes: u32,
) -> Result<RemoteSegment, RemoteError> {
    let local = |error: io::Error| RemoteError::new(Cause::Local, error.to_string());
    if let Some((entries, file)) = source
        .corrupt_segment_index
        .as_mut()
        .zip(source.index_file.as_ref())
    {
        let unreadable = || RemoteError::new(Cause::Local, "the offset index is not readable");
        entries.extend(file.load().await.ok_or_else(unreadable)?.0);
        entries.sort_by_key(|entry| entry.position);
    }
    let mut writer = ObjectWriter::new(
        plan,
        &source.indexes.read().await.map_err(local)?,
        chunk_bytes,
    );
    let reader = source.segments.open(&plan.source, READ_BYTES).await;
    let mut reader = reader.map_err(local)?;
    loop {
        // The scrubber confirms it, and the replica is then rebuilt.
        let unreadable = Completion::Log(
            plan.log,
            LogEvent::Unreadable {
                segment: plan.source.id,
                position: reader.position(),
            },
        );
        let batch = match reader.next().await {
            Ok(Some(batch)) => batch,
            Ok(None) => break,
            Err(error)
                if error.kind() == ErrorKind::InvalidData
                    && let Some(index) = &source.corrupt_segment_index =>
            {
                let (bytes, end) = reader.skip_corrupt(index).await.map_err(local)?;
                if writer.push_corrupt(&bytes, end) {
                    (object.write(&bytes).await).map_err(|error| convert(&error))?;
                }
                continue;
            }
            Err(error) => {
                if error.kind() != ErrorKind::Interrupted {
                    let _ = source.completions.send(unreadable);
                }
                return Err(local(error));
            }
        };
        if writer
            .push(&batch)
            .inspect_err(|_| _ = source.completions.send(unreadable))?
        {
            object
                .write(batch.bytes())
                .await
                .map_err(|error| convert(&error))?;
        }
    }
    let (index, segment) = writer.finish()?;
    object
        .write(&index)
        .await
        .map_err(|error| convert(&error))?;
    object.finish().await.map_err(|error| convert(&error))?;
    Ok(segment)
}
