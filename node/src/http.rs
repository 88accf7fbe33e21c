//! The HTTP/1.1 server of the node's metrics, the sandbox's API and the console: hyper on this crate's sockets.
//!
//! A connection carries one request, within the bounds of [`Limits`], and is then closed.

mod stream;

use std::convert::Infallible;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use highwater_security::tls::{self, Tls};
use hyper::body::{Body, Incoming};
use hyper::header::{CONTENT_TYPE, HeaderValue};
use hyper::server::conn::http1;
use hyper::service::service_fn;
pub use hyper::{HeaderMap, Method, StatusCode, header};
use tokio::sync::Semaphore;

use crate::io::{net, task};
use crate::runtime::time::within;
use crate::transport::{Reader, Socket, Writer};
use stream::Stream;

/// How long a client may take to close once it has its response.
const LINGER: Duration = Duration::from_secs(1);

/// A request. Its body is `None` if it exceeds [`Limits::max_body_bytes`].
pub type Request = hyper::Request<Option<Bytes>>;

/// A response. Its extensions are dropped only when it has been written, so they can hold a permit.
pub type Response = hyper::Response<String>;

/// An extension of each request that was sent to 127.0.0.1 or ::1.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ToLocalhost;

/// The bounds of a server.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// Connections that are served at a time.
    pub max_connections: usize,
    /// At the limit a new connection replaces one without a request, or else the oldest. If false, it waits in the listen backlog.
    pub is_evicting: bool,
    /// The request line and the headers. At least 8 KiB.
    pub max_head_bytes: usize,
    /// The request's body.
    pub max_body_bytes: usize,
    /// For the TLS handshake, and again for the whole request.
    pub read_timeout: Duration,
    /// For the whole connection.
    pub max_duration: Duration,
}

/// What a server responds.
pub trait Service: Send + Sync + 'static {
    /// Returns the response to a request.
    fn respond(&self, request: Request) -> Pin<Box<dyn Future<Output = Response> + Send + '_>>;

    /// Returns the response to bytes that are not a valid request.
    fn reject(&self, status: StatusCode, reason: &str) -> Response;

    /// Called when a connection breaks or times out.
    fn on_connection_error(&self, _peer: SocketAddr, _error: &io::Error) {}
}

/// Returns a response with this `Content-Type`.
pub fn response(status: StatusCode, media_type: &'static str, body: String) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    let media_type = HeaderValue::from_static(media_type);
    response.headers_mut().insert(CONTENT_TYPE, media_type);
    response
}

struct Connection {
    task: task::Handle,
    /// Gone once the task has ended.
    has_request: Weak<AtomicBool>,
}

impl Connection {
    fn has_request(&self) -> bool {
        let has_request = self.has_request.upgrade();
        has_request.is_some_and(|has_request| has_request.load(Ordering::Relaxed))
    }
}

/// Serves connections until the listener breaks, and returns that error.
#[inline(never)]
pub fn serve(
    listener: net::Listener,
    tls: Option<Arc<Tls>>,
    limits: Limits,
    service: Arc<dyn Service>,
) -> Pin<Box<dyn Future<Output = io::Error> + Send>> {
    // With the type erased, hyper's server is compiled once, in this crate.
    Box::pin(accept(listener, tls, limits, service))
}

async fn accept(
    mut listener: net::Listener,
    tls: Option<Arc<Tls>>,
    limits: Limits,
    service: Arc<dyn Service>,
) -> io::Error {
    let permits = Arc::new(Semaphore::new(limits.max_connections));
    let mut connections: Vec<Connection> = Vec::new();
    loop {
        let permit = match limits.is_evicting {
            true => None,
            false => Arc::clone(&permits).acquire_owned().await.ok(),
        };
        let (reader, writer, peer) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => return error,
        };
        connections.retain(|one| one.has_request.strong_count() > 0);
        if limits.is_evicting && connections.len() >= limits.max_connections {
            // A liveness probe must not wait for clients that send nothing.
            let idle = connections.iter().position(|one| !one.has_request());
            connections.remove(idle.unwrap_or(0)).task.abort();
        }
        let (service, tls) = (Arc::clone(&service), tls.clone());
        let flag = Arc::new(AtomicBool::new(false));
        let has_request = Arc::downgrade(&flag);
        let task = task::spawn(async move {
            let to_localhost = reader.is_to_localhost().then_some(ToLocalhost);
            let halves = (Reader::new(Socket(reader)), Writer::new(Socket(writer)));
            let served = exchange(
                halves,
                to_localhost,
                tls.as_deref(),
                &limits,
                &*service,
                &flag,
            );
            if let Err(error) = within(limits.max_duration, served).await {
                service.on_connection_error(peer, &error);
            }
            drop(permit);
        });
        connections.push(Connection { task, has_request });
    }
}

async fn exchange(
    (mut reader, mut writer): (Reader, Writer),
    to_localhost: Option<ToLocalhost>,
    tls: Option<&Tls>,
    limits: &Limits,
    service: &dyn Service,
    has_request: &AtomicBool,
) -> io::Result<()> {
    if let Some(tls) = tls {
        let handshake = tls::stream::accept(tls, &mut reader, &mut writer);
        within(limits.read_timeout, handshake).await?;
    }
    let extensions = Mutex::new(None);
    let respond = service_fn(|mut request: hyper::Request<Incoming>| {
        if let Some(mark) = to_localhost {
            request.extensions_mut().insert(mark);
        }
        let extensions = &extensions;
        async move {
            let request = read_body(request, limits.max_body_bytes).await;
            has_request.store(true, Ordering::Relaxed);
            let mut response = match request {
                Ok(request) => service.respond(request).await,
                Err(reason) => service.reject(StatusCode::BAD_REQUEST, &reason),
            };
            let kept = std::mem::take(response.extensions_mut());
            *extensions.lock().unwrap_or_else(PoisonError::into_inner) = Some(kept);
            Ok::<_, Infallible>(response)
        }
    });
    let mut stream = Stream::new(&mut reader, limits.read_timeout);
    let served = http1::Builder::new()
        .keep_alive(false)
        .half_close(true)
        .title_case_headers(true)
        // A simulation has no use for the machine's date.
        .auto_date_header(false)
        .max_buf_size(limits.max_head_bytes)
        .max_header_size(limits.max_head_bytes)
        .serve_connection(&mut stream, respond)
        .await;
    let output = stream.into_output();
    let output = match served {
        Err(error) if error.is_parse() => rejection(service, limits, &error),
        Err(error) if output.is_empty() => return Err(io::Error::other(error)),
        _ => output,
    };
    writer.write_all(&output, false).await?;
    drop((output, extensions));
    writer.notify_close().await;
    writer.socket().0.shutdown().await;
    // Closing a socket with unread bytes resets the connection, and the client could lose the response.
    let _ = within(LINGER, discard(&mut reader)).await;
    Ok(())
}

async fn read_body(request: hyper::Request<Incoming>, max_bytes: usize) -> Result<Request, String> {
    let (head, mut incoming) = request.into_parts();
    if !head.uri.path().starts_with('/') {
        return Err("invalid HTTP request: the target is not a path".to_owned());
    }
    let mut body = BytesMut::new();
    while (body.len() as u64).saturating_add(incoming.size_hint().lower()) <= max_bytes as u64 {
        let Some(frame) = poll_fn(|cx| Pin::new(&mut incoming).poll_frame(cx)).await else {
            return Ok(Request::from_parts(head, Some(body.freeze())));
        };
        let frame = frame.map_err(|error| format!("invalid HTTP request: {error}"))?;
        body.extend_from_slice(&frame.into_data().unwrap_or_default());
    }
    Ok(Request::from_parts(head, None))
}

/// Encodes the service's response to a head that hyper could not parse. hyper's own has no body to say what is wrong.
fn rejection(service: &dyn Service, limits: &Limits, error: &hyper::Error) -> Vec<u8> {
    let response = if error.is_parse_too_large() {
        let kib = limits.max_head_bytes >> 10;
        let reason = format!("the request has too many headers, or is larger than {kib} KiB");
        service.reject(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE, &reason)
    } else {
        let reason = format!("invalid HTTP request: {error}");
        service.reject(StatusCode::BAD_REQUEST, &reason)
    };
    let (status, body) = (response.status(), response.body());
    let mut head = format!("HTTP/1.1 {status}\r\n");
    for (name, value) in response.headers() {
        head += &format!("{name}: {}\r\n", value.to_str().unwrap_or_default());
    }
    let length = body.len();
    format!("{head}Content-Length: {length}\r\nConnection: close\r\n\r\n{body}").into_bytes()
}

async fn discard(reader: &mut Reader) -> io::Result<()> {
    let mut buffer = BytesMut::with_capacity(8 << 10);
    while reader.read(&mut buffer, 0).await? > 0 {
        buffer.clear();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::{clock, process};

    const LIMITS: Limits = Limits {
        max_connections: 4,
        is_evicting: true,
        max_head_bytes: 8 << 10,
        max_body_bytes: 4,
        read_timeout: Duration::from_secs(1),
        max_duration: Duration::from_secs(30),
    };

    struct Echo;

    impl Service for Echo {
        fn respond(&self, request: Request) -> Pin<Box<dyn Future<Output = Response> + Send + '_>> {
            let body = format!("{} {:?}", request.uri().path(), request.body());
            Box::pin(async { response(StatusCode::OK, "text/plain", body) })
        }

        fn reject(&self, status: StatusCode, reason: &str) -> Response {
            response(status, "text/plain", reason.to_owned())
        }
    }

    /// Sends these bytes to a new server, and returns all that it sends back.
    async fn send(bytes: &[u8]) -> String {
        let bound = net::bind("127.0.0.1:0").await.expect("an address");
        let address = bound.local_addr().expect("an address").to_string();
        let listener = bound.listen().expect("a listener");
        let server =
            task::spawn(async move { drop(serve(listener, None, LIMITS, Arc::new(Echo)).await) });
        let (mut reader, mut writer) = net::connect(&address).await.expect("a connection");
        writer.write_all(bytes, false).await.expect("it is read");
        let mut received = BytesMut::with_capacity(4096);
        while reader.read(&mut received).await.expect("no reset") > 0 {
            received.reserve(4096);
        }
        server.abort();
        String::from_utf8(received.to_vec()).expect("text")
    }

    #[test]
    fn a_request_has_a_path_and_a_bounded_body() {
        let chunked = "POST /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n";
        process::run(async {
            for (request, body) in [
                ("GET /a?b HTTP/1.0\n\n", r#"/a Some(b"")"#),
                (
                    "POST /#<>?\" HTTP/1.1\r\nContent-Length: 1\r\n\r\n<",
                    r#"/%23%3C%3E Some(b"<")"#,
                ),
                ("\r\nGET http://h:1/a?b HTTP/1.1\r\n\r\n", r#"/a Some(b"")"#),
                (
                    "POST /a HTTP/1.1\r\nContent-Length: 4\r\n\r\nabcd",
                    r#"/a Some(b"abcd")"#,
                ),
                ("POST /a HTTP/1.1\r\nContent-Length: 5\r\n\r\n", "/a None"),
                (&format!("{chunked}0\r\n\r\n"), r#"/a Some(b"abc")"#),
                (&format!("{chunked}2\r\nde\r\n"), "/a None"),
            ] {
                let response = send(request.as_bytes()).await;
                assert!(response.ends_with(&format!("\r\n\r\n{body}")), "{response}");
            }
            let head = send(b"HEAD /a HTTP/1.1\r\n\r\n").await;
            assert!(head.contains("Content-Length: 12\r\n") && head.ends_with("\r\n\r\n"));
        });
    }

    #[test]
    fn a_bad_request_gets_a_reason_and_a_slow_one_nothing() {
        process::run(async {
            for bad in [
                &b"GET\r\n\r\n"[..],
                b"GET /  HTTP/1.1\r\n\r\n",
                b"GET / HTTP/1.1 x\r\n\r\n",
                b"GET metrics HTTP/1.1\r\n\r\n",
                b"GET / HTTP/2\r\n\r\n",
                b"GET /\xff HTTP/1.1\r\n\r\n",
                b"POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nx\r\n",
            ] {
                let response = send(bad).await;
                assert!(response.starts_with("HTTP/1.1 400 "), "{response}");
                assert!(response.contains("invalid HTTP request"), "{response}");
            }
            let long = send(&vec![b'x'; 4 * LIMITS.max_head_bytes]).await;
            assert!(
                long.starts_with("HTTP/1.1 431 ") && long.ends_with("8 KiB"),
                "{long}"
            );
            let began = clock::mono();
            assert_eq!(send(b"GET /a HTTP/1.1\r\n").await, "");
            let took = clock::mono() - began;
            assert!((LIMITS.read_timeout..LIMITS.max_duration).contains(&took));
        });
    }
}
