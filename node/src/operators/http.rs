//! As much of HTTP as operators need: a connection asks once, within strict bounds, and is closed.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use tokio::sync::OwnedSemaphorePermit;

use super::format::Format;
use crate::io::net;
use crate::within::within;

/// The longest head of a request, in bytes.
const HEAD: usize = 8 * 1024;

/// How long a client may take to ask.
const PATIENCE: Duration = Duration::from_secs(5);

/// How long a client may take to close once it has its answer.
const LINGER: Duration = Duration::from_secs(1);

/// An answer. Its status is a number and its name.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) status: &'static str,
    /// The media type of the body.
    pub(super) kind: &'static str,
    pub(super) body: String,
    /// Its place among those that are on their way, if it needs one.
    pub(super) page: Option<OwnedSemaphorePermit>,
}

impl Answer {
    /// A sentence for people.
    pub(super) fn text(status: &'static str, body: &str) -> Self {
        Self {
            status,
            kind: "text/plain; charset=utf-8",
            body: format!("{body}\n"),
            page: None,
        }
    }
}

/// What a client asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Asked<'a> {
    path: &'a str,
    /// It wants the head of the answer only.
    head: bool,
    format: Format,
}

/// Answers a client, with what `answer` returns for its path and its preferred format.
///
/// # Errors
/// If the connection breaks, or the client is too slow to ask.
pub(super) async fn serve<A: Future<Output = Answer>>(
    mut reader: net::Reader,
    mut writer: net::Writer,
    answer: impl FnOnce(String, Format) -> A,
) -> io::Result<()> {
    let mut buffer = BytesMut::new();
    let (answer, head) = match within(PATIENCE, ask(&mut reader, &mut buffer)).await? {
        None => return Ok(()),
        Some(Ok(asked)) => (
            answer(asked.path.to_owned(), asked.format).await,
            asked.head,
        ),
        Some(Err(status)) => (Answer::text(status, status), false),
    };
    let mut text = format!(
        "HTTP/1.1 {}\r\nContent-Type: {}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        answer.status,
        answer.kind,
        answer.body.len()
    );
    writer.write_all(text.as_bytes(), !head).await?;
    if !head {
        text = answer.body;
        writer.write_all(text.as_bytes(), false).await?;
    }
    drop((text, answer.page));
    writer.shutdown().await;
    // Who is closed while it still says something may lose the answer.
    let rest = async {
        loop {
            buffer.clear();
            buffer.reserve(HEAD);
            if reader.read(&mut buffer).await? == 0 {
                return Ok(());
            }
        }
    };
    let _ = within(LINGER, rest).await;
    Ok(())
}

/// Reads the head of a request: what it asks for, or the status by which it is refused. `None` if the client closes before.
async fn ask<'a>(
    reader: &mut net::Reader,
    buffer: &'a mut BytesMut,
) -> io::Result<Option<Result<Asked<'a>, &'static str>>> {
    while !is_whole(buffer) {
        if buffer.len() >= HEAD {
            return Ok(Some(Err("431 Request Header Fields Too Large")));
        }
        buffer.reserve(HEAD - buffer.len());
        if reader.read(buffer).await? == 0 {
            return Ok(None);
        }
    }
    Ok(Some(asked(buffer)))
}

fn is_whole(head: &[u8]) -> bool {
    head.windows(4).any(|end| end == b"\r\n\r\n") || head.windows(2).any(|end| end == b"\n\n")
}

/// What a whole head asks for, or the status by which it is refused.
fn asked(head: &[u8]) -> Result<Asked<'_>, &'static str> {
    let line = head.split(|&byte| byte == b'\n').next().unwrap_or_default();
    let line = str::from_utf8(line).map_err(|_| "400 Bad Request")?;
    let mut words = line.trim_end_matches('\r').split(' ');
    let words = [(); 4].map(|()| words.next());
    let [Some(method), Some(target), Some(version), None] = words else {
        return Err("400 Bad Request");
    };
    if !version.starts_with("HTTP/1.") || !target.starts_with('/') {
        return Err("400 Bad Request");
    }
    if !matches!(method, "GET" | "HEAD") {
        return Err("405 Method Not Allowed");
    }
    let path = target.split('?').next().unwrap_or(target);
    let headers = String::from_utf8_lossy(head).to_ascii_lowercase();
    let accept = headers
        .lines()
        .find_map(|line| line.strip_prefix("accept:"));
    Ok(Asked {
        path,
        head: method == "HEAD",
        format: Format::accepted(accept.unwrap_or_default()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::{clock, process, task};

    #[test]
    fn a_path_is_what_is_asked_for() {
        let get = |head: &'static str| asked(head.as_bytes()).map(|asked| (asked.path, asked.head));
        assert_eq!(
            get("GET /metrics HTTP/1.1\r\n\r\n"),
            Ok(("/metrics", false))
        );
        assert_eq!(get("HEAD /ready?a=b HTTP/1.0\n\n"), Ok(("/ready", true)));
        assert_eq!(
            get("POST / HTTP/1.1\r\n\r\n"),
            Err("405 Method Not Allowed")
        );
        for bad in [
            "\r\n\r\n",
            "GET\r\n\r\n",
            "GET /  HTTP/1.1\r\n\r\n",
            "GET / HTTP/1.1 x\r\n\r\n",
            "GET metrics HTTP/1.1\r\n\r\n",
            "GET / HTTP/2\r\n\r\n",
        ] {
            assert_eq!(get(bad), Err("400 Bad Request"), "{bad:?}");
        }
        assert_eq!(asked(b"GET /\xff HTTP/1.1\r\n\r\n"), Err("400 Bad Request"));
    }

    /// Says these bytes to a server, and returns how long it took to answer, and what.
    async fn says(bytes: &[u8]) -> (Duration, String) {
        let bound = net::bind("127.0.0.1:0").await.expect("an address");
        let address = bound.local_addr().expect("an address").to_string();
        let mut listener = bound.listen().expect("a listener");
        let server = task::spawn(async move {
            let (reader, writer, _) = listener.accept().await.expect("a connection");
            let answer = |path: String, _| async move { Answer::text("200 OK", &path) };
            // Whether a hostile client was served is seen on its side.
            let _ = serve(reader, writer, answer).await;
        });
        let (mut reader, mut writer) = net::connect(&address).await.expect("a connection");
        let began = clock::mono();
        writer.write_all(bytes, false).await.expect("it is read");
        let mut heard = BytesMut::with_capacity(4096);
        while reader.read(&mut heard).await.expect("no reset") > 0 {
            heard.reserve(4096);
        }
        server.abort();
        let heard = String::from_utf8(heard.to_vec()).expect("text");
        (clock::mono() - began, heard)
    }

    #[test]
    fn hostile_clients_get_a_short_answer_or_none() {
        process::run(async {
            let (_, good) = says(b"GET /health HTTP/1.1\r\nHost: x\r\n\r\n").await;
            assert!(good.starts_with("HTTP/1.1 200 OK\r\n") && good.ends_with("\r\n\r\n/health\n"));
            let (_, head) = says(b"HEAD /health HTTP/1.1\r\n\r\n").await;
            assert!(head.contains("Content-Length: 8\r\n") && head.ends_with("\r\n\r\n"));
            let (_, long) = says(&vec![b'x'; 4 * HEAD]).await;
            assert!(long.starts_with("HTTP/1.1 431 "), "{long}");
            let (took, slow) = says(b"GET /health HTTP/1.1\r\n").await;
            assert_eq!(slow, "", "nobody waits for the rest for ever");
            assert!(took >= PATIENCE && took < 2 * PATIENCE, "{took:?}");
        });
    }
}
