//! From an answer to bytes on the socket. Record bytes go from the file to the socket without passing here, unless they are few or holes are to be left out.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::api::{FetchReply, RecordsResponse, Response};
use highwater_core::log::{Aborted, ReadPlan, plans_of};
use highwater_core::wire::generated::{
    FetchRequest, ResponseHeader, ShareFetchRequest, ShareFetchResponse,
};
use highwater_core::wire::{Message, Records, Request as _, Writer, frame};
use highwater_core::{ErrorCode, LogEvent, LogId};

use super::fetch_files::Files;
use super::joined_writer::{COPIED, JOINED, JoinedWriter, is_copied};
use crate::network::response_budget::{Held, PinnedFile, ResponseBudget};
use crate::network::socket_writer::SocketWriter;
use crate::runtime::Sender;
use crate::storage::ranges::{Extent, Ranges, Unreadable};
use crate::storage::{Completion, Indexes, OpenSegment, truncation_waits_for};

/// What a shard answers.
#[derive(Debug)]
pub(crate) enum Answer {
    /// A response.
    Body(Response),
    /// A response that is encoded already, and the room that it takes.
    Ready(Bytes, Held),
    /// The encoded response to an equal request. Only its correlation id is wrong.
    Shared(Arc<(Bytes, Held)>),
    /// A fetch.
    Fetch(FetchReply, Files),
    /// A fetch of a share group.
    ShareFetch(FetchReply<ShareFetchResponse>, Files),
    /// Nothing is to be sent.
    Nothing,
}

/// The head of a request, as far as its answer needs it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Asked {
    pub(crate) key: i16,
    pub(crate) version: i16,
    pub(crate) correlation_id: i32,
    /// The throttle that the request itself has earned.
    pub(crate) throttle_time_ms: i32,
}

/// APIs that answer a request of any size with all that the broker knows: Metadata, OffsetFetch, JoinGroup, DescribeGroups,
/// ListGroups, DescribeAcls, DescribeConfigs, DescribeLogDirs, DescribeClientQuotas, DescribeUserScramCredentials, DescribeProducers,
/// ListTransactions, ConsumerGroupDescribe, ListConfigResources, DescribeTopicPartitions, ShareGroupDescribe, StreamsGroupHeartbeat,
/// StreamsGroupDescribe, DescribeShareGroupOffsets, ListShareRecords and DescribeFindings.
const TELLS_ALL: [i16; 21] = [
    3, 9, 11, 15, 16, 29, 32, 35, 48, 50, 61, 66, 69, 74, 75, 77, 88, 89, 90, 9004, 9006,
];

/// Whether answers of this API take room, or files, from the moment at which the shard makes them.
pub(crate) fn takes_room(key: i16) -> bool {
    [FetchRequest::API_KEY, ShareFetchRequest::API_KEY].contains(&key) || TELLS_ALL.contains(&key)
}

impl Asked {
    /// Whether the answer may be far larger than the request.
    pub(crate) fn may_tell_all(self) -> bool {
        TELLS_ALL.contains(&self.key)
    }

    /// Returns the response as it goes over the wire, and its error codes.
    ///
    /// # Errors
    /// If the version cannot express it.
    pub(crate) fn encode(self, response: &mut Response) -> io::Result<(Bytes, Vec<i16>)> {
        if let Some(throttle_time_ms) = response.throttle_time_ms() {
            *throttle_time_ms = self.throttle_time_ms.max(*throttle_time_ms);
        }
        let mut encoded = encode(self, |w, version| response.encode(w, version))?;
        let errors = encoded.take_errors();
        Ok((encoded.into_parts().0, errors))
    }
}

/// What a response contained, for metrics.
#[derive(Debug, Default)]
pub(crate) struct Sent {
    pub(crate) errors: Vec<i16>,
    /// Record bytes by log.
    pub(crate) records: Vec<(LogId, u64)>,
}

/// Sends the answer to a request. `charge` takes the bytes of a fetch's records, and returns the throttle that they earn,
/// and whether they are refused.
pub(crate) async fn send(
    writer: &mut SocketWriter,
    asked: Asked,
    answer: Answer,
    unsent: &ResponseBudget,
    ranges: &mut Ranges,
    charge: impl FnOnce(u64) -> (i32, bool),
) -> io::Result<Sent> {
    let mut sent = Sent::default();
    match answer {
        Answer::Nothing => Ok(()),
        Answer::Ready(bytes, held) => writer.write_all(&bytes, false, &held).await,
        Answer::Shared(shared) => {
            let (bytes, held) = &*shared;
            let head = [&bytes[..4], &asked.correlation_id.to_be_bytes()].concat();
            // All copies become ready at once.
            writer.turns.next().await;
            writer.write_all(&head, true, held).await?;
            writer.write_all(&bytes[head.len()..], false, held).await
        }
        Answer::Body(mut response) => {
            let (bytes, errors) = asked.encode(&mut response)?;
            sent.errors = errors;
            let held = unsent.hold(bytes.len());
            writer.write_all(&bytes, false, &held).await
        }
        // Boxed, because every idle connection would otherwise hold their 5 KB.
        Answer::Fetch(reply, files) => {
            let sending = RecordSender {
                writer,
                asked,
                unsent,
                ranges,
            };
            return Box::pin(sending.send(reply, files, FetchReply::list, charge)).await;
        }
        Answer::ShareFetch(reply, files) => {
            let sending = RecordSender {
                writer,
                asked,
                unsent,
                ranges,
            };
            return Box::pin(sending.send(reply, files, |_, _| {}, charge)).await;
        }
    }?;
    Ok(sent)
}

/// What a response with records is sent with.
struct RecordSender<'a> {
    writer: &'a mut SocketWriter,
    asked: Asked,
    unsent: &'a ResponseBudget,
    ranges: &'a mut Ranges,
}

impl RecordSender<'_> {
    /// Resolves the reply's plans and sends it. `list` adds the aborted transactions that only files know.
    async fn send<R: RecordsResponse>(
        self,
        mut reply: FetchReply<R>,
        mut files: Files,
        list: fn(&mut FetchReply<R>, &BTreeMap<usize, Vec<Aborted>>),
        charge: impl FnOnce(u64) -> (i32, bool),
    ) -> io::Result<Sent> {
        files.open(&reply.plans).await;
        let Files {
            segments,
            lookups,
            indexes,
            in_use,
            completions,
            ..
        } = files;
        let sending = async {
            // Another connection may yet open a file that has failed here.
            let mut opened = Vec::from_iter(segments.iter().map(|lent| lent.file.get()));
            let mut found = self
                .ranges
                .resolve(&reply.plans, |at| opened[at], lookups, reply.max_bytes)
                .await?;
            if !indexes.is_empty() {
                list(
                    &mut reply,
                    &read_aborted(&indexes, &mut opened, &mut found).await,
                );
            }
            report_throttled(&reply.plans, &found, &completions);
            refuse_unreadable(&mut reply, &found, &opened, &completions);
            let bytes = found.iter().flatten().map(Extent::len).sum::<u64>()
                + inline_bytes(&mut reply.response);
            let (throttle_time_ms, is_refused) = charge(bytes);
            *reply.response.throttle_time_ms() = self.asked.throttle_time_ms.max(throttle_time_ms);
            if is_refused {
                reply.plans.clear();
                for (_, records) in reply.response.rows() {
                    *records = Some(Records::Inline(Bytes::new()));
                }
            }
            let found = segments.into_iter().zip(found).filter(|_| !is_refused);
            let (files, extents) = found
                .filter_map(|(file, extent)| Some((file, extent?)))
                .unzip();
            let mut sent = Sent::default();
            send_fetch(
                self.writer,
                self.asked,
                reply,
                files,
                extents,
                self.unsent,
                &mut sent,
            )
            .await?;
            Ok(sent)
        };
        tokio::select! {
            biased;
            sent = sending => sent,
            () = truncation_waits_for(&in_use) => {
                Err(io::Error::new(io::ErrorKind::TimedOut, "the log was truncated during the fetch"))
            }
        }
    }
}

/// Returns the record bytes that a response has in memory, which are from the object store.
fn inline_bytes(response: &mut impl RecordsResponse) -> u64 {
    let len = |(_, records): (_, &mut Option<Records>)| match records {
        Some(Records::Inline(bytes)) => bytes.len() as u64,
        _ => 0,
    };
    response.rows().map(len).sum()
}

/// Replaces large records from the object store by tokens from `first_token` on, so that encoding does not copy them.
fn take_large_inline(response: &mut impl RecordsResponse, first_token: usize) -> Vec<Bytes> {
    let mut taken = Vec::new();
    for (_, records) in response.rows() {
        if let Some(Records::Inline(bytes)) = records
            && bytes.len() as u64 > COPIED
        {
            let (token, len) = ((first_token + taken.len()) as u32, bytes.len() as u32);
            taken.push(std::mem::take(bytes));
            *records = Some(Records::External { token, len });
        }
    }
    taken
}

/// Reads the aborted transactions that only files know, by the numbers of their plans. Only plans with records need them, so the response's
/// size limits their memory too. A plan whose index cannot be read loses its file and its extent, so that its partition gets an error.
async fn read_aborted(
    indexes: &[(usize, Indexes)],
    opened: &mut [Option<&OpenSegment>],
    extents: &mut [Option<Extent>],
) -> BTreeMap<usize, Vec<Aborted>> {
    let mut found = BTreeMap::new();
    for (plan, indexes) in indexes {
        if extents[*plan].as_ref().is_none_or(|it| it.range.is_empty()) {
            continue;
        }
        match indexes.read().await {
            Ok(aborted) => _ = found.insert(*plan, aborted),
            Err(error) => {
                tracing::warn!(event = "txn_index_read_failed", %error, "cannot read a transaction index; the client will retry the fetch");
                (opened[*plan], extents[*plan]) = (None, None);
            }
        }
    }
    found
}

/// Tells the core the real size of what its replication throttle covers, before the follower can fetch again.
fn report_throttled(
    plans: &[ReadPlan],
    found: &[Option<Extent>],
    completions: &Sender<Completion>,
) {
    for (plan, extent) in plans.iter().zip(found) {
        if let Some(extent) = extent.as_ref().filter(|_| plan.is_throttled) {
            let event = LogEvent::ThrottledBytesSent(extent.len());
            let _ = completions.send(Completion::Log(plan.log, event));
        }
    }
}

/// Of plans for which no range was `found`, the reader is told, and the core.
fn refuse_unreadable(
    reply: &mut FetchReply<impl RecordsResponse>,
    found: &[Option<Extent>],
    opened: &[Option<&OpenSegment>],
    completions: &Sender<Completion>,
) {
    let mut refused = BTreeMap::new();
    for at in (0..found.len()).filter(|at| found[*at].is_none()) {
        // A failed open has been reported, and may only mean that descriptors ran out. The next fetch begins with a continuation.
        if opened[at].is_some() && !reply.plans[at].continues {
            let _ = completions.send(Unreadable::at(&reply.plans[at]).event());
        }
        refused.insert(at, ErrorCode::KafkaStorageError);
    }
    reply.refuse(&refused);
}

async fn send_fetch(
    writer: &mut SocketWriter,
    asked: Asked,
    mut reply: FetchReply<impl RecordsResponse>,
    files: Vec<PinnedFile>,
    extents: Vec<Extent>,
    unsent: &ResponseBudget,
    sent: &mut Sent,
) -> io::Result<()> {
    set_lengths(&mut reply, &extents);
    let FetchReply {
        mut response,
        plans,
        ..
    } = reply;
    response.finish(asked.version);
    let remote = take_large_inline(&mut response, extents.len());
    let mut encoded = encode(asked, |w, version| response.encode(w, version))?;
    sent.errors = encoded.take_errors();
    let logs = plans.iter().map(|plan| plan.log);
    sent.records = logs.zip(extents.iter().map(Extent::len)).collect();
    let len = encoded.len() as u64;
    let (bytes, gaps) = encoded.into_parts();
    drop(response);
    if gaps.is_empty() {
        drop(files);
        return writer
            .write_all(&bytes, false, &unsent.hold(bytes.len()))
            .await;
    }
    // Those of which there is nothing in the answer need not stay open until the client has taken it.
    let files = files.into_iter().zip(&extents);
    let files = files.map(|(file, extent)| (!extent.range.is_empty()).then_some(file));
    let mut files: Vec<Option<PinnedFile>> = files.collect();
    let (capacity, held) = hold_memory(unsent, &bytes, &extents, &remote);
    let mut writer = JoinedWriter::new(writer, len, capacity, held);
    let mut from = 0;
    for gap in &gaps {
        writer.write(&bytes[from..gap.at]).await?;
        from = gap.at;
        let token = gap.token as usize;
        if token >= extents.len() {
            writer.write(&remote[token - extents.len()]).await?;
            continue;
        }
        for at in plans_of(&plans, gap.token) {
            if let Some(pinned) = files[at].take() {
                let sent = writer.write_records(pinned.file.open().await?, &extents[at]);
                sent.await
                    .map_err(|error| Unreadable::at(&plans[at]).blame(error))?;
            }
        }
    }
    writer.write(&bytes[from..]).await?;
    writer.flush().await
}

/// Chooses the size of a response's send buffer, and counts all its memory against the budget.
fn hold_memory(
    budget: &ResponseBudget,
    encoded: &Bytes,
    extents: &[Extent],
    remote: &[Bytes],
) -> (usize, Held) {
    let copied = extents.iter().filter(|extent| is_copied(extent));
    let copied = encoded.len() as u64 + copied.map(|extent| extent.range.len()).sum::<u64>();
    let capacity = copied.min(if budget.is_full() { COPIED } else { JOINED });
    let holes = extents.iter().map(|extent| size_of_val(&extent.holes[..]));
    let others: usize = holes.chain(remote.iter().map(Bytes::len)).sum();
    let held = budget.hold(encoded.len() + capacity as usize + others);
    // The files of a response that fits the buffer are released before its one send.
    let is_one_send = copied == capacity && remote.is_empty() && extents.iter().all(is_copied);
    let keeps_files = !is_one_send && !extents.is_empty();
    (
        capacity as usize,
        if keeps_files { held.with_files() } else { held },
    )
}

/// Encodes length, response header and body.
fn encode(
    asked: Asked,
    body: impl FnOnce(&mut Writer, i16) -> Result<(), highwater_core::wire::WireError>,
) -> io::Result<Writer> {
    let mut w = Writer::with_capacity(256);
    w.i32(0);
    let header = ResponseHeader {
        correlation_id: asked.correlation_id,
        ..ResponseHeader::default()
    };
    let header_version = frame::response_header_version(asked.key, asked.version).unwrap_or(0);
    let encoded = header
        .encode(&mut w, header_version)
        .and_then(|()| body(&mut w, asked.version));
    // A response that its own version cannot express is a bug here, not the client's fault.
    encoded.map_err(|error| {
        io::Error::other(format!(
            "api {} version {}: {error}",
            asked.key, asked.version
        ))
    })?;
    let len = i32::try_from(w.len() - 4).map_err(io::Error::other)?;
    w.patch_i32(0, len);
    Ok(w)
}

fn set_lengths(reply: &mut FetchReply<impl RecordsResponse>, extents: &[Extent]) {
    for (_, records) in reply.response.rows() {
        if let Some(Records::External { token, len }) = records {
            let extents = &extents[plans_of(&reply.plans, *token)];
            *len = extents.iter().map(Extent::len).sum::<u64>() as u32;
        }
    }
}

#[cfg(all(test, simulated))]
mod tests;
