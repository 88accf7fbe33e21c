//! TCP. A stream comes as its two halves, so that one task may read while another writes.

mod names;

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::os::fd::AsRawFd;
use std::time::Duration;

use bytes::BytesMut;
use nix::errno::Errno;
use nix::sys::socket::{send, setsockopt, sockopt};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Interest};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream, ToSocketAddrs};

use crate::platform::{self, NO_NETWORK, retried};
use crate::{disk, named};

/// Connections the kernel completes for us ahead of `accept`.
const BACKLOG: u32 = 1024;

/// How long `accept` rests when the process or the machine has run out of something.
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);

/// How the kernel detects a peer that vanished without closing its connection.
struct Keepalive {
    /// Seconds of silence before the first probe.
    idle_s: u32,
    /// Seconds between probes.
    interval_s: u32,
    /// TCP_USER_TIMEOUT, or 0 for none. It also closes the connection to a live peer that does not read.
    user_timeout_ms: u32,
}

/// Unanswered keepalive probes that close a connection.
const KEEPALIVE_PROBES: u32 = 6;

/// Between a client and a broker, either of which may stop reading for minutes.
const CLIENTS: Keepalive = Keepalive {
    idle_s: 60,
    interval_s: 10,
    user_timeout_ms: 0,
};

/// To another broker. After a network partition, a new connection is faster than the kernel's retransmission backoff.
const PEERS: Keepalive = Keepalive {
    idle_s: 1,
    interval_s: 1,
    user_timeout_ms: 2_000,
};

/// Bytes one `sendfile` may move before other tasks get a turn.
const SEND_FILE_PIECE: u64 = 1 << 20;

/// A read waits for this many bytes at most, and for fewer than the lower bound it does not set a low-water mark.
const LOW_WATER: RangeInclusive<usize> = 32 << 10..=256 << 10;

/// How long a read waits for its low-water mark. Callers detect a stalled peer by the bytes that they get.
const LOW_WATER_WAIT: Duration = Duration::from_millis(20);

/// An address that is ours but not listening yet: connections to it are refused.
#[derive(Debug)]
pub struct Bound {
    socket: TcpSocket,
    address: SocketAddr,
}

/// Takes `address` (`HOST:PORT`, port 0 lets the kernel choose). Without a host it takes every IPv4 and IPv6 address.
///
/// # Errors
/// If the name does not resolve, or none of its addresses can be bound.
pub async fn bind(address: &str) -> io::Result<Bound> {
    let candidates = match address.strip_prefix(':').and_then(|port| port.parse().ok()) {
        // The second is for a kernel without IPv6.
        Some(port) => vec![
            (Ipv6Addr::UNSPECIFIED, port).into(),
            (Ipv4Addr::UNSPECIFIED, port).into(),
        ],
        None => resolve(address).await?,
    };
    let mut last = io::Error::new(ErrorKind::AddrNotAvailable, "the host name has no address");
    for candidate in candidates {
        match bind_one(candidate) {
            Ok(bound) => return Ok(bound),
            Err(error) => last = error,
        }
    }
    Err(named("bind", address, last))
}

fn bind_one(address: SocketAddr) -> io::Result<Bound> {
    let socket = if address.is_ipv4() {
        TcpSocket::new_v4()?
    } else {
        let socket = TcpSocket::new_v6()?;
        setsockopt(&socket, sockopt::Ipv6V6Only, &false)?;
        socket
    };
    // A restarted node must get its port back while its old connections linger in TIME_WAIT.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    let address = socket.local_addr()?;
    Ok(Bound { socket, address })
}

impl Bound {
    /// The address taken, with the port the kernel chose if it was asked to.
    ///
    /// # Errors
    /// None today.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }

    /// From here on connections are accepted.
    ///
    /// # Errors
    /// If another socket listens on the address already.
    pub fn listen(self) -> io::Result<Listener> {
        let listener = self
            .socket
            .listen(BACKLOG)
            .map_err(|e| named("listen on", self.address, e))?;
        Ok(Listener {
            listener,
            address: self.address,
        })
    }
}

/// A listening address.
#[derive(Debug)]
pub struct Listener {
    listener: TcpListener,
    address: SocketAddr,
}

impl Listener {
    /// The next connection, with the address of its peer. Connections that died in the queue are skipped; when
    /// descriptors or memory run out it waits for better times. Safe to cancel.
    ///
    /// # Errors
    /// If the listening socket itself is broken.
    pub async fn accept(&mut self) -> io::Result<(Reader, Writer, SocketAddr)> {
        loop {
            match self.listener.accept().await {
                Ok((stream, peer)) => {
                    // A dual-stack socket reports IPv4 clients as ::ffff:a.b.c.d.
                    let peer = SocketAddr::new(peer.ip().to_canonical(), peer.port());
                    // Fails only if the peer is gone already.
                    if prepare(&stream, &CLIENTS).is_ok() {
                        let (reader, writer) = halves(stream, peer);
                        return Ok((reader, writer, peer));
                    }
                }
                Err(error) if transient(&error) => tokio::time::sleep(ACCEPT_PAUSE).await,
                Err(error) => return Err(named("accept on", self.address, error)),
            }
        }
    }
}

/// accept(2): errors of the new connection, or of the moment, that say nothing about the listening socket.
fn transient(error: &io::Error) -> bool {
    let Some(code) = error.raw_os_error() else {
        return false;
    };
    let errno = Errno::from_raw(code);
    errno == NO_NETWORK
        || matches!(
            errno,
            Errno::EMFILE
                | Errno::ENFILE
                | Errno::ENOBUFS
                | Errno::ENOMEM
                | Errno::ECONNABORTED
                | Errno::EINTR
                | Errno::EPERM
                | Errno::EPROTO
                | Errno::ENETDOWN
                | Errno::ENOPROTOOPT
                | Errno::EHOSTDOWN
                | Errno::EHOSTUNREACH
                | Errno::EOPNOTSUPP
                | Errno::ENETUNREACH
        )
}

/// Looks up `address` (`HOST:PORT`), and returns IPv4 addresses first, as Java does. While the name servers fail, it returns the last result.
///
/// # Errors
/// If the name does not resolve.
pub async fn resolve(address: &str) -> io::Result<Vec<SocketAddr>> {
    let found = names::look_up(address).await;
    let mut found = found.map_err(|e| named("look up", address, e))?;
    found.sort_by_key(SocketAddr::is_ipv6);
    Ok(found)
}

/// Connects to `address` (`HOST:PORT`).
///
/// # Errors
/// If the name does not resolve or no address of it answers.
pub async fn connect(address: &str) -> io::Result<(Reader, Writer)> {
    let connected = open(address, &CLIENTS).await;
    connected.map_err(|e| named("connect to", address, e))
}

/// Connects to another broker. The connection breaks if the broker's kernel accepts nothing for 2 s.
///
/// # Errors
/// If the address does not answer.
pub async fn connect_peer(address: SocketAddr) -> io::Result<(Reader, Writer)> {
    let connected = open(address, &PEERS).await;
    connected.map_err(|e| named("connect to", address, e))
}

async fn open(address: impl ToSocketAddrs, keepalive: &Keepalive) -> io::Result<(Reader, Writer)> {
    let stream = TcpStream::connect(address).await?;
    prepare(&stream, keepalive)?;
    let peer = stream.peer_addr()?;
    Ok(halves(stream, peer))
}

/// Disables Nagle's algorithm and enables keepalive.
fn prepare(stream: &TcpStream, keepalive: &Keepalive) -> io::Result<()> {
    stream.set_nodelay(true)?;
    platform::set_keepalive_times(stream, keepalive.idle_s, keepalive.user_timeout_ms)?;
    setsockopt(stream, sockopt::TcpKeepInterval, &keepalive.interval_s)?;
    setsockopt(stream, sockopt::TcpKeepCount, &KEEPALIVE_PROBES)?;
    setsockopt(stream, sockopt::KeepAlive, &true)?;
    Ok(())
}

/// Moves a stream to the calling thread's runtime, so that its events no longer wake the thread that accepted it.
///
/// # Errors
/// If the halves are of different streams, or the kernel refuses.
pub fn adopt(reader: Reader, writer: Writer) -> io::Result<(Reader, Writer)> {
    let stream = reader.half.reunite(writer.half).map_err(io::Error::other)?;
    Ok(halves(
        TcpStream::from_std(stream.into_std()?)?,
        reader.peer,
    ))
}

fn halves(stream: TcpStream, peer: SocketAddr) -> (Reader, Writer) {
    let (read, write) = stream.into_split();
    let reader = Reader {
        half: read,
        peer,
        low_water: 1,
    };
    (reader, Writer { half: write, peer })
}

/// The receiving half of a stream.
#[derive(Debug)]
pub struct Reader {
    half: OwnedReadHalf,
    peer: SocketAddr,
    /// The socket's SO_RCVLOWAT.
    low_water: usize,
}

impl Reader {
    /// Returns true if a listener on 127.0.0.1 or ::1 would have got this connection too.
    pub fn is_to_localhost(&self) -> bool {
        let localhost = [
            IpAddr::from(Ipv4Addr::LOCALHOST),
            Ipv6Addr::LOCALHOST.into(),
        ];
        (self.half.local_addr()).is_ok_and(|own| localhost.contains(&own.ip().to_canonical()))
    }

    /// Waits for bytes and appends them, at most as many as `buffer` has spare capacity: reserve first. Returns how
    /// many; 0 means that the peer has closed its sending half. Safe to cancel: no byte is lost.
    ///
    /// # Errors
    /// If the connection broke, or `buffer` has no spare capacity.
    pub async fn read(&mut self, buffer: &mut BytesMut) -> io::Result<usize> {
        self.read_expecting(buffer, 0).await
    }

    /// As [`Reader::read`], when the peer is in the middle of a message of which at least `expected` bytes are missing. The thread then
    /// wakes once for many packets. If those bytes are late, the read returns the others after a few milliseconds.
    ///
    /// # Errors
    /// As [`Reader::read`].
    pub async fn read_expecting(
        &mut self,
        buffer: &mut BytesMut,
        expected: usize,
    ) -> io::Result<usize> {
        if buffer.len() == buffer.capacity() {
            let full = io::Error::new(ErrorKind::InvalidInput, "the buffer has no spare capacity");
            return Err(named("read from", self.peer, full));
        }
        let read = async {
            if expected >= *LOW_WATER.start() {
                self.set_low_water(expected.min(*LOW_WATER.end()))?;
                let read = tokio::time::timeout(LOW_WATER_WAIT, self.half.read_buf(buffer));
                // Boxed, so that an idle connection does not hold the timer.
                if let Ok(read) = Box::pin(read).await {
                    return read;
                }
            }
            self.set_low_water(1)?;
            self.half.read_buf(buffer).await
        };
        read.await.map_err(|e| named("read from", self.peer, e))
    }

    fn set_low_water(&mut self, bytes: usize) -> io::Result<()> {
        if self.low_water != bytes {
            platform::set_low_water(self.half.as_ref(), bytes)?;
            self.low_water = bytes;
        }
        Ok(())
    }
}

/// The sending half of a stream. Dropping it closes that half, as [`Writer::shutdown`] does.
#[derive(Debug)]
pub struct Writer {
    half: OwnedWriteHalf,
    peer: SocketAddr,
}

impl Writer {
    /// Hands all of `bytes` to the kernel. `more` promises that another write follows at once: a last partial packet
    /// then waits for it (MSG_MORE). Not safe to cancel: some bytes may have gone.
    ///
    /// # Errors
    /// If the connection broke; some bytes may have gone.
    pub async fn write_all(&mut self, bytes: &[u8], more: bool) -> io::Result<()> {
        let flags = platform::send_flags(more);
        let stream = self.half.as_ref();
        let mut rest = bytes;
        while !rest.is_empty() {
            let sent = stream
                .async_io(Interest::WRITABLE, || {
                    retried(|| send(stream.as_raw_fd(), rest, flags))
                })
                .await
                .map_err(|e| named("write to", self.peer, e))?;
            rest = &rest[sent..];
        }
        Ok(())
    }

    /// Sends the bytes `position .. position + len` of `file` without copying them through this process
    /// (sendfile(2), on Linux), in pieces between which other tasks run. The file's bytes must not change until the peer has
    /// them. Not safe to cancel.
    ///
    /// # Errors
    /// If the connection broke, the file cannot be read, or (`UnexpectedEof`) it ends before the range does; some
    /// bytes may have gone.
    pub async fn send_file(
        &mut self,
        file: &disk::File,
        position: u64,
        len: u64,
    ) -> io::Result<()> {
        let stream = self.half.as_ref();
        let failed = |e: io::Error| {
            named(
                "send",
                format_args!("{} to {}", file.path().display(), self.peer),
                e,
            )
        };
        let mut left = len;
        while left > 0 {
            let piece = left.min(SEND_FILE_PIECE);
            let count = usize::try_from(piece).expect("a piece fits a usize");
            let sent = platform::send_file(stream, file, position + (len - left), count);
            let sent = sent.await.map_err(failed)?;
            if sent == 0 {
                return Err(failed(ErrorKind::UnexpectedEof.into()));
            }
            left -= sent as u64;
            if left > 0 {
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    /// Tells the peer that no more bytes follow. What it still sends can be read.
    pub async fn shutdown(&mut self) {
        // An error means that the connection is gone, which is what was asked for.
        let _ = self.half.shutdown().await;
    }
}
