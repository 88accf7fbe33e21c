//! One connection of a client: requests out, answers matched to them by their correlation ids.

use std::collections::VecDeque;
use std::fmt::Display;
use std::future::Future;
use std::io::{self, ErrorKind};
use std::marker::PhantomData;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use highwater_core::wire::generated::{RequestHeader, ResponseHeader};
use highwater_core::wire::{Gap, Message, Reader, Request, Str, WireError, Writer, frame};
use highwater_security::tls::{Tls, stream};
use tokio::sync::oneshot;

use crate::error::Suspect;
use crate::io::{clock, net, task};

/// Like Kafka's `socket.connection.setup.timeout.ms`. The address of a deleted pod never responds, and only a retry resolves the name again.
const MAX_CONNECT_TIME: Duration = Duration::from_secs(10);

/// Bytes of decoded structures that an answer may make: generous, for who asks has chosen whom.
const BUDGET: usize = 64 << 20;

/// The longest answer that is believed. What servers of other protocols say first is longer, if it is read as a length.
const LONGEST: usize = 256 << 20;

/// A larger response gets a buffer of its own size, which is freed with it. An idle connection would otherwise keep up to twice as much.
const LARGE_FRAME: usize = 2 << 20;

/// A half of a real or a simulated socket.
#[derive(Debug)]
struct Socket<T>(T);

type Incoming = stream::Reader<Socket<net::Reader>>;

impl stream::Source for Socket<net::Reader> {
    async fn read(&mut self, buffer: &mut BytesMut, _expected: usize) -> io::Result<usize> {
        self.0.read(buffer).await
    }
}

impl stream::Sink for Socket<net::Writer> {
    async fn write_all(&mut self, bytes: &[u8], more: bool) -> io::Result<()> {
        self.0.write_all(bytes, more).await
    }
}

/// What is still to come.
#[derive(Debug)]
enum Expected {
    /// Answers, in the order of their requests.
    Answers(VecDeque<(i32, oneshot::Sender<Bytes>)>),
    /// Nothing: the connection has ended, or the other side did what no broker does.
    Nothing(Option<io::Error>),
}

impl Expected {
    /// Why nothing is to come any more.
    fn lost(&self) -> io::Error {
        match self {
            Self::Nothing(Some(fault)) => io::Error::new(fault.kind(), fault.to_string()),
            _ => ErrorKind::ConnectionReset.into(),
        }
    }
}

type Shared = Arc<Mutex<Expected>>;

/// An open connection.
#[derive(Debug)]
pub struct Connection {
    writer: stream::Writer<Socket<net::Writer>>,
    expected: Shared,
    reading: task::Handle,
    client_id: Str,
    next: i32,
    /// True during a write, and after one that failed or was cancelled. The broker would take more bytes for the rest of that frame.
    is_mid_frame: bool,
}

/// A request that was sent.
#[derive(Debug)]
pub struct Pending<R> {
    version: i16,
    correlation_id: i32,
    answer: oneshot::Receiver<Bytes>,
    expected: Shared,
    request: PhantomData<fn() -> R>,
}

impl Connection {
    /// Connects to `address` (`HOST:PORT`), giving up after `limit`.
    ///
    /// # Errors
    /// If nobody answers there in time.
    pub async fn open(address: &str, client_id: &str, limit: Duration) -> io::Result<Self> {
        Self::open_with(address, client_id, limit, None).await
    }

    /// As [`Connection::open`], with a TLS handshake if `tls` is set.
    ///
    /// # Errors
    /// As [`Connection::open`], or (`PermissionDenied`) if TLS fails.
    pub async fn open_with(
        address: &str,
        client_id: &str,
        limit: Duration,
        tls: Option<&Tls>,
    ) -> io::Result<Self> {
        Box::pin(Self::open_at(address, address, client_id, limit, tls)).await
    }

    /// Connects to `resolved`, which is one address of the host in `address`. TLS verifies the name in `address`.
    pub(crate) async fn open_at(
        address: &str,
        resolved: &str,
        client_id: &str,
        limit: Duration,
        tls: Option<&Tls>,
    ) -> io::Result<Self> {
        let (reader, writer) = within(limit.min(MAX_CONNECT_TIME), net::connect(resolved)).await?;
        let (mut reader, mut writer) = (
            Incoming::new(Socket(reader)),
            stream::Writer::new(Socket(writer)),
        );
        if let Some(tls) = tls {
            within(
                limit,
                stream::connect(tls, address, &mut reader, &mut writer),
            )
            .await?;
        }
        let expected = Arc::new(Mutex::new(Expected::Answers(VecDeque::new())));
        let reading = task::spawn(read_answers(reader, Arc::clone(&expected)));
        Ok(Self {
            writer,
            expected,
            reading,
            client_id: client_id.into(),
            next: 0,
            is_mid_frame: false,
        })
    }

    /// Returns true if the broker has closed the connection, or has broken the protocol.
    pub(crate) fn is_closed(&self) -> bool {
        matches!(*lock(&self.expected), Expected::Nothing(_))
    }

    /// Sends a request.
    ///
    /// # Errors
    /// If that takes longer than `limit`, or fails: the connection is of no more use then. `InvalidInput` if the version
    /// cannot say what the request says, `InvalidData` if the other side did what no broker does.
    pub async fn send<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        limit: Duration,
    ) -> io::Result<Pending<R>> {
        self.send_with(request, version, &[], limit).await
    }

    /// As [`Connection::send`]. A `Records::External` in the request stands for `external[token]`.
    pub(crate) async fn send_with<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        external: &[&[u8]],
        limit: Duration,
    ) -> io::Result<Pending<R>> {
        let (tell, answer) = oneshot::channel();
        let (bytes, gaps) = self.encode(request, version)?;
        let pieces = pieces(&bytes, &gaps, external)?;
        let correlation_id = self.next;
        match &mut *lock(&self.expected) {
            Expected::Answers(answers) => answers.push_back((correlation_id, tell)),
            ended => return Err(ended.lost()),
        }
        self.write(&pieces, limit).await?;
        Ok(Pending {
            version,
            correlation_id,
            answer,
            expected: Arc::clone(&self.expected),
            request: PhantomData,
        })
    }

    /// Sends a request that is not answered.
    ///
    /// # Errors
    /// As [`Connection::send`].
    pub async fn post<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        limit: Duration,
    ) -> io::Result<()> {
        self.post_with(request, version, &[], limit).await
    }

    /// As [`Connection::post`]. A `Records::External` in the request stands for `external[token]`.
    pub(crate) async fn post_with<R: Request>(
        &mut self,
        request: &R,
        version: i16,
        external: &[&[u8]],
        limit: Duration,
    ) -> io::Result<()> {
        // The kernel would accept one more write, and no response would show that it was lost.
        if self.is_closed() {
            return Err(lock(&self.expected).lost());
        }
        let (bytes, gaps) = self.encode(request, version)?;
        self.write(&pieces(&bytes, &gaps, external)?, limit).await
    }

    async fn write(&mut self, pieces: &[&[u8]], limit: Duration) -> io::Result<()> {
        if std::mem::replace(&mut self.is_mid_frame, true) {
            let why = "an earlier request was only partly written";
            return Err(io::Error::new(ErrorKind::BrokenPipe, why));
        }
        self.next = self.next.wrapping_add(1);
        within(limit, async {
            for (index, piece) in pieces.iter().enumerate() {
                self.writer
                    .write_all(piece, index + 1 < pieces.len())
                    .await?;
            }
            self.is_mid_frame = false;
            Ok(())
        })
        .await
    }

    fn encode<R: Request>(&self, request: &R, version: i16) -> io::Result<(Bytes, Vec<Gap>)> {
        let mut w = Writer::with_capacity(256);
        w.i32(0);
        let header = RequestHeader {
            request_api_key: R::API_KEY,
            request_api_version: version,
            correlation_id: self.next,
            client_id: Some(self.client_id.clone()),
            ..RequestHeader::default()
        };
        let header_version = frame::request_header_version(R::API_KEY, version).unwrap_or(1);
        header
            .encode(&mut w, header_version)
            .and_then(|()| request.encode(&mut w, version))
            .map_err(|error| {
                let why = format!("{} version {version}: {error}", R::NAME);
                io::Error::new(ErrorKind::InvalidInput, why)
            })?;
        let len = i32::try_from(w.len() - 4).map_err(io::Error::other)?;
        w.patch_i32(0, len);
        Ok(w.into_parts())
    }
}

/// Returns the pieces of a frame in order: the encoded bytes, and the external records in their gaps.
fn pieces<'a>(bytes: &'a [u8], gaps: &[Gap], external: &[&'a [u8]]) -> io::Result<Vec<&'a [u8]>> {
    let (mut pieces, mut from) = (Vec::with_capacity(2 * gaps.len() + 1), 0);
    for gap in gaps {
        let records = external
            .get(gap.token as usize)
            .filter(|records| records.len() == gap.len as usize)
            .ok_or_else(|| {
                io::Error::new(
                    ErrorKind::InvalidInput,
                    "external records are missing or have the wrong length",
                )
            })?;
        pieces.extend([&bytes[from..gap.at], records]);
        from = gap.at;
    }
    pieces.push(&bytes[from..]);
    // An empty last piece would send nothing, and the kernel would keep holding back the piece before it (MSG_MORE).
    pieces.retain(|piece| !piece.is_empty());
    Ok(pieces)
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.reading.abort();
    }
}

impl<R: Request> Pending<R> {
    /// The answer, if it comes within `limit`.
    ///
    /// # Errors
    /// If it does not come, or is malformed (`InvalidData`): then who answers is no broker, or has a bug.
    pub async fn answer(self, limit: Duration) -> io::Result<R::Response> {
        let expected = self.expected;
        let lost = |_| match lock(&expected).lost() {
            // Request 0 is ApiVersions, which needs no login.
            why if why.kind() == ErrorKind::ConnectionReset && self.correlation_id == 1 => {
                Suspect::MissingLogin.add_to(why)
            }
            why => why,
        };
        let frame = within(limit, async { self.answer.await.map_err(lost) }).await?;
        decode::<R>(frame, self.version).map_err(|error| {
            let name = R::Response::NAME;
            invalid(format_args!("{name} version {}: {error}", self.version))
        })
    }
}

fn decode<R: Request>(frame: Bytes, version: i16) -> Result<R::Response, WireError> {
    let reader = &mut Reader::new(frame, BUDGET);
    let header_version = frame::response_header_version(R::API_KEY, version).unwrap_or(0);
    ResponseHeader::decode(reader, header_version)?;
    let response = R::Response::decode(reader, version)?;
    reader.finish()?;
    Ok(response)
}

/// Reads frames until the connection ends. Dropping what is expected tells those who wait.
async fn read_answers(mut reader: Incoming, expected: Shared) {
    let fault = read_frames(&mut reader, &expected).await.err();
    *lock(&expected) = Expected::Nothing(fault);
}

/// Ends with the connection, or says what no broker does.
async fn read_frames(reader: &mut Incoming, expected: &Shared) -> io::Result<()> {
    let mut buffer = BytesMut::new();
    loop {
        while buffer.len() < 4 || buffer.len() < 4 + length(&buffer)? {
            let missing = if buffer.len() < 4 {
                0
            } else {
                4 + length(&buffer)? - buffer.len()
            };
            let is_large = buffer.len() + missing > LARGE_FRAME;
            buffer.reserve(if is_large { missing } else { 64 * 1024 });
            match reader.read(&mut buffer, missing).await {
                Ok(1..) => {}
                // With TLS 1.3 a server rejects the client's certificate after the handshake.
                Err(error) if error.kind() == ErrorKind::PermissionDenied => return Err(error),
                _ => return Ok(()),
            }
        }
        let len = length(&buffer)?;
        let frame = buffer.split_to(4 + len).freeze().slice(4..);
        let id = frame.first_chunk().map(|id| i32::from_be_bytes(*id));
        let next = match &mut *lock(expected) {
            Expected::Answers(answers) => answers.pop_front(),
            Expected::Nothing(_) => None,
        };
        let Some((wanted, tell)) = next else {
            return Err(invalid(format!(
                "received a response without a request (correlation ID {id:?})"
            )));
        };
        if id != Some(wanted) {
            return Err(invalid(format!(
                "expected correlation ID {wanted}, but received {id:?}"
            )));
        }
        // Whoever has given up waiting has dropped the other end.
        let _ = tell.send(frame);
    }
}

fn length(buffer: &BytesMut) -> io::Result<usize> {
    let len = i32::from_be_bytes(buffer[..4].try_into().expect("4 bytes"));
    let len = usize::try_from(len).ok().filter(|len| *len <= LONGEST);
    len.ok_or_else(|| invalid("the server does not use the Kafka protocol, or requires TLS"))
}

/// What `work` comes to, or `TimedOut` if that takes longer than `limit`: the work is dropped then.
pub(crate) async fn within<T>(
    limit: Duration,
    work: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    tokio::select! {
        biased;
        done = work => done,
        () = clock::sleep(limit) => Err(ErrorKind::TimedOut.into()),
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn invalid(why: impl Display) -> io::Error {
    io::Error::new(ErrorKind::InvalidData, why.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn external_records_fill_their_gaps() {
        let gaps = [1, 2].map(|at| Gap {
            at,
            token: 0,
            len: 3,
        });
        assert_eq!(
            pieces(b"ab", &gaps, &[b"xyz"]).unwrap(),
            [&b"a"[..], b"xyz", b"b", b"xyz"]
        );
        assert!(pieces(b"ab", &gaps, &[b"xy"]).is_err());
        assert!(pieces(b"ab", &gaps, &[]).is_err());
    }
}
