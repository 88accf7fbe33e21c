//! The HTTP side of the sandbox's API: requests from loopback only, with their arguments in the query string.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use highwater::http::header::{ALLOW, HOST, HeaderValue, ORIGIN, TRANSFER_ENCODING};
use highwater::http::{self, Limits, Service, StatusCode};
use highwater_io_real::{net, task};
use serde_json::{Value, json};

use crate::web;

pub(crate) const LIMITS: Limits = Limits {
    max_connections: 32,
    is_evicting: false,
    max_head_bytes: 8 << 10,
    max_body_bytes: 0,
    read_timeout: Duration::from_secs(5),
    // A handler may wait for the cluster, and has its own timeout for that.
    max_duration: Duration::from_secs(600),
};

#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Request {
    pub(crate) method: String,
    pub(crate) path: String,
    /// The decoded names and values of the query string.
    pub(crate) query: Vec<(String, String)>,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Response {
    pub(crate) status: StatusCode,
    /// The method for the `Allow` header of a 405.
    pub(crate) allow: Option<&'static str>,
    pub(crate) body: Value,
}

impl Response {
    pub(crate) fn new(status: StatusCode, body: Value) -> Self {
        Self {
            status,
            allow: None,
            body,
        }
    }

    pub(crate) fn error(status: StatusCode, message: &str) -> Self {
        Self::new(status, json!({"error": message}))
    }
}

/// Runs on a thread of the blocking pool, so it may wait for the cluster.
pub(crate) type Handler = Arc<dyn Fn(&Request) -> Response + Send + Sync>;

struct Api(Handler);

/// Serves connections until the listener breaks, and returns that error.
pub(crate) async fn serve(listener: net::Listener, handler: Handler) -> io::Error {
    http::serve(listener, None, LIMITS, Arc::new(Api(handler))).await
}

impl Service for Api {
    fn respond(
        &self,
        request: http::Request,
    ) -> Pin<Box<dyn Future<Output = http::Response> + Send + '_>> {
        let handler = Arc::clone(&self.0);
        Box::pin(async move {
            encode(match parse(&request) {
                Ok(request) => task::compute(move || handler(&request)).await,
                Err(rejection) => rejection,
            })
        })
    }

    fn reject(&self, status: StatusCode, reason: &str) -> http::Response {
        encode(Response::error(status, reason))
    }
}

fn encode(
    Response {
        status,
        allow,
        body,
    }: Response,
) -> http::Response {
    let mut response = http::response(status, "application/json", format!("{body}\n"));
    let allow = allow.map(|method| (ALLOW, HeaderValue::from_static(method)));
    response.headers_mut().extend(allow);
    response
}

pub(crate) fn check_origin(request: &http::Request) -> Result<(), &'static str> {
    let headers = request.headers();
    // A browser sends Origin with every POST. A page that has pointed its own host name at 127.0.0.1 sends that name as Host.
    if headers.contains_key(ORIGIN) {
        return Err("requests from web pages are not allowed: remove the Origin header");
    }
    let is_loopback = |host: &HeaderValue| host.to_str().is_ok_and(web::is_loopback);
    if !headers.contains_key(HOST) || !headers.get_all(HOST).iter().all(is_loopback) {
        return Err("the Host header must be localhost or a loopback address");
    }
    Ok(())
}

fn parse(request: &http::Request) -> Result<Request, Response> {
    check_origin(request).map_err(|why| Response::error(StatusCode::FORBIDDEN, why))?;
    // Ignoring a body would silently ignore the arguments in it.
    if request.body().is_none() || request.headers().contains_key(TRANSFER_ENCODING) {
        return Err(Response::error(
            StatusCode::BAD_REQUEST,
            "the request must have no body: use the query string, as in /kill?node=2",
        ));
    }
    Ok(Request {
        method: request.method().to_string(),
        path: request.uri().path().to_owned(),
        query: web::query(request.uri().query())
            .map_err(|why| Response::error(StatusCode::BAD_REQUEST, why))?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(target: &str, headers: &[(&'static str, &str)]) -> http::Request {
        let mut request = http::Request::new(Some(bytes::Bytes::new()));
        *request.uri_mut() = target.parse().unwrap();
        for (name, value) in headers {
            request.headers_mut().append(*name, value.parse().unwrap());
        }
        request
    }

    fn status(request: &http::Request) -> StatusCode {
        parse(request).map_or_else(|rejection| rejection.status, |_| StatusCode::OK)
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
            assert_eq!(status(&request("/", &[("host", host)])), 200);
            assert_eq!(
                status(&request("/", &[("host", host), ("origin", "null")])),
                403
            );
        }
        for host in [
            "",
            "page.test",
            "localhost.page.test",
            "127.0.0.1.page.test:80",
            "localhost:x",
        ] {
            assert_eq!(status(&request("/", &[("host", host)])), 403, "{host}");
        }
        assert_eq!(status(&request("/", &[])), 403);
    }

    #[test]
    fn arguments_come_from_the_query_string() {
        let local = |target| request(target, &[("host", "localhost")]);
        let query =
            [("group", "x/y é"), ("b", "")].map(|(name, value)| (name.into(), value.into()));
        assert_eq!(
            parse(&local("/a?group=x%2Fy+%C3%A9&b")).unwrap().query,
            query
        );
        for target in ["/?a=%ff", "/?a=%c3&%a9"] {
            assert_eq!(status(&local(target)), 400);
        }
        assert_eq!(status(&local("/").map(|_| None)), 400, "it has a body");
    }
}
