//! A minimal HTTP server for the sandbox's API: one bounded request per connection, with its arguments in the query string.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use highwater_io_real::{clock, net, task};
use serde_json::{Value, json};
use tokio::sync::Semaphore;

const MAX_HEAD_BYTES: usize = 8 << 10;
const MAX_HEADERS: usize = 64;

/// Further connections wait in the listen backlog.
const MAX_CONNECTIONS: usize = 32;

/// How long a client may take to send its request, and to read the response.
const TIMEOUT: Duration = Duration::from_secs(5);

pub(super) const BAD_REQUEST: &str = "400 Bad Request";
const FORBIDDEN: &str = "403 Forbidden";
const TOO_LARGE: &str = "431 Request Header Fields Too Large";

#[derive(PartialEq, Eq, Debug)]
pub(super) struct Request {
    pub(super) method: String,
    pub(super) path: String,
    /// The decoded names and values of the query string.
    pub(super) query: Vec<(String, String)>,
}

#[derive(PartialEq, Eq, Debug)]
pub(super) struct Response {
    /// The status code and its name.
    pub(super) status: &'static str,
    /// The method for the `Allow` header of a 405.
    pub(super) allow: Option<&'static str>,
    pub(super) body: Value,
}

impl Response {
    pub(super) fn new(status: &'static str, body: Value) -> Self {
        Self {
            status,
            allow: None,
            body,
        }
    }

    pub(super) fn error(status: &'static str, message: &str) -> Self {
        Self::new(status, json!({"error": message}))
    }
}

/// Runs on a thread of the blocking pool, so it may wait for the cluster.
type Handler = Arc<dyn Fn(&Request) -> Response + Send + Sync>;

/// Serves connections until the listener breaks, and returns that error.
pub(super) async fn serve(mut listener: net::Listener, handler: Handler) -> io::Error {
    let connections = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    loop {
        let permit = Arc::clone(&connections).acquire_owned().await;
        let (reader, writer, _) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => return error,
        };
        let handler = Arc::clone(&handler);
        task::spawn(async move {
            exchange(reader, writer, handler).await;
            drop(permit);
        });
    }
}

async fn exchange(
    mut reader: net::Reader,
    mut writer: net::Writer,
    handler: Handler,
) -> Option<()> {
    let Response {
        status,
        allow,
        body,
    } = match within_timeout(read_request(&mut reader)).await? {
        Ok(request) => task::compute(move || handler(&request)).await,
        Err(rejection) => rejection,
    };
    let allow = allow
        .map(|method| format!("Allow: {method}\r\n"))
        .unwrap_or_default();
    let body = format!("{body}\n");
    let response = format!(
        "HTTP/1.1 {status}\r\n{allow}Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{body}",
        body.len()
    );
    within_timeout(async {
        writer.write_all(response.as_bytes(), false).await.ok()?;
        writer.shutdown().await;
        // Closing a socket with unread bytes resets the connection, and the client could lose the response.
        let mut unread = BytesMut::with_capacity(MAX_HEAD_BYTES);
        while reader.read(&mut unread).await.ok()? > 0 {
            unread.clear();
        }
        Some(())
    })
    .await
}

async fn within_timeout<T>(work: impl Future<Output = Option<T>>) -> Option<T> {
    tokio::select! {
        biased;
        () = clock::sleep(TIMEOUT) => None,
        done = work => done,
    }
}

/// Returns `None` if the connection ends before the request's head does.
async fn read_request(reader: &mut net::Reader) -> Option<Result<Request, Response>> {
    let mut head = BytesMut::with_capacity(MAX_HEAD_BYTES);
    while head.len() < MAX_HEAD_BYTES {
        reader.read(&mut head).await.ok().filter(|read| *read > 0)?;
        if let Some(parsed) = parse(&head).transpose() {
            return Some(parsed);
        }
    }
    Some(Err(Response::error(
        TOO_LARGE,
        "the request is larger than 8 KiB",
    )))
}

/// Returns `None` while the head is incomplete.
fn parse(head: &[u8]) -> Result<Option<Request>, Response> {
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut request = httparse::Request::new(&mut headers);
    match request.parse(head) {
        Ok(httparse::Status::Complete(_)) => {}
        Ok(httparse::Status::Partial) => return Ok(None),
        Err(error) => {
            return Err(Response::error(
                BAD_REQUEST,
                &format!("invalid HTTP request: {error}"),
            ));
        }
    }
    let values = |name: &'static str| {
        let named = request
            .headers
            .iter()
            .filter(move |header| header.name.eq_ignore_ascii_case(name));
        named.map(|header| String::from_utf8_lossy(header.value))
    };
    // A browser sends Origin with every POST. A page that has pointed its own host name at 127.0.0.1 sends that name as Host.
    if values("origin").next().is_some() {
        return Err(Response::error(
            FORBIDDEN,
            "requests from web pages are not allowed: remove the Origin header",
        ));
    }
    if values("host").next().is_none() || !values("host").all(|host| is_loopback(&host)) {
        return Err(Response::error(
            FORBIDDEN,
            "the Host header must be localhost or a loopback address",
        ));
    }
    // Ignoring a body would silently ignore the arguments in it.
    if values("content-length").any(|length| length != "0")
        || values("transfer-encoding").next().is_some()
    {
        return Err(Response::error(
            BAD_REQUEST,
            "the request must have no body: use the query string, as in /kill?node=2",
        ));
    }
    let target = request.path.unwrap_or_default();
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let pairs = query
        .split('&')
        .filter(|pair| !pair.is_empty())
        .map(|pair| {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            percent_decode(name).zip(percent_decode(value))
        });
    let query = pairs.collect::<Option<_>>();
    Ok(Some(Request {
        method: request.method.unwrap_or_default().to_owned(),
        path: path.to_owned(),
        query: query.ok_or_else(|| {
            Response::error(BAD_REQUEST, "the query string is not percent-encoded UTF-8")
        })?,
    }))
}

fn is_loopback(host: &str) -> bool {
    let with_port = host
        .rsplit_once(':')
        .filter(|(_, port)| port.parse::<u16>().is_ok());
    let name = with_port.map_or(host, |(name, _)| name);
    let in_brackets = name
        .strip_prefix('[')
        .and_then(|name| name.strip_suffix(']'));
    name.eq_ignore_ascii_case("localhost")
        || name.parse().is_ok_and(|ip: Ipv4Addr| ip.is_loopback())
        || in_brackets.is_some_and(|name| name.parse() == Ok(Ipv6Addr::LOCALHOST))
}

fn percent_decode(text: &str) -> Option<String> {
    let mut decoded = Vec::new();
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        let mut digit = || char::from(bytes.next()?).to_digit(16);
        decoded.push(match byte {
            b'+' => b' ',
            b'%' => u8::try_from(digit()? * 16 + digit()?).ok()?,
            other => other,
        });
    }
    String::from_utf8(decoded).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(target: &str, headers: &str) -> &'static str {
        let parsed = parse(format!("POST {target} HTTP/1.1\r\n{headers}\r\n").as_bytes());
        parsed.map_or_else(|rejection| rejection.status, |_| "accepted")
    }

    #[test]
    fn only_loopback_hosts_without_an_origin_are_accepted() {
        for host in [
            "localhost",
            "LOCALHOST:80",
            "127.0.0.1:1234",
            "[::1]",
            "[::1]:1",
        ] {
            assert_eq!(status("/", &format!("Host: {host}\r\n")), "accepted");
            assert_eq!(
                status("/", &format!("Host: {host}\r\norigin: null\r\n")),
                FORBIDDEN
            );
        }
        for host in [
            "",
            "page.test",
            "localhost.page.test",
            "127.0.0.1.page.test:80",
            "localhost:x",
        ] {
            assert_eq!(
                status("/", &format!("Host: {host}\r\n")),
                FORBIDDEN,
                "{host}"
            );
        }
        assert_eq!(status("/", ""), FORBIDDEN);
    }

    #[test]
    fn arguments_come_from_the_query_string() {
        let request = parse(b"POST /a?group=x%2Fy+%C3%A9&b HTTP/1.1\r\nHost: localhost\r\n\r\n");
        let query =
            [("group", "x/y é"), ("b", "")].map(|(name, value)| (name.into(), value.into()));
        assert_eq!(request.unwrap().unwrap().query, query);
        for target in ["/?a=%", "/?a=%g0", "/?a=%ff"] {
            assert_eq!(status(target, "Host: localhost\r\n"), BAD_REQUEST);
        }
        assert_eq!(
            status("/", "Host: localhost\r\nContent-Length: 6\r\n"),
            BAD_REQUEST
        );
    }
}
