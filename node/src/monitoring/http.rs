//! The routes of the monitoring endpoint.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;

use super::View;
use super::format::Format;
use crate::http::header::{ACCEPT, ALLOW, HeaderValue};
use crate::http::{self, Limits, Method, Request, Response, Service, StatusCode, ToLocalhost};
use crate::io::net;

pub(super) const LIMITS: Limits = Limits {
    max_connections: 64,
    is_evicting: true,
    max_head_bytes: 8 << 10,
    max_body_bytes: 0,
    read_timeout: Duration::from_secs(5),
    max_duration: Duration::from_secs(30),
};

/// Pages of metrics in memory at a time, each of up to some megabytes. The other routes do not wait for them.
const MAX_PAGES: usize = 8;

struct Endpoint {
    view: View,
    pages: Arc<Semaphore>,
}

/// Serves until the listener breaks, and returns that error.
pub(super) async fn serve(listener: net::Listener, view: View) -> io::Error {
    let (tls, pages) = (view.tls.clone(), Arc::new(Semaphore::new(MAX_PAGES)));
    http::serve(listener, tls, LIMITS, Arc::new(Endpoint { view, pages })).await
}

/// Returns a response with one line of text.
pub(super) fn text(status: StatusCode, line: &str) -> Response {
    http::response(status, "text/plain; charset=utf-8", format!("{line}\n"))
}

fn with_allow(mut response: Response) -> Response {
    let methods = HeaderValue::from_static("GET, HEAD");
    response.headers_mut().insert(ALLOW, methods);
    response
}

impl Endpoint {
    async fn route(&self, request: Request) -> Response {
        if ![Method::GET, Method::HEAD].contains(request.method()) {
            return self.reject(StatusCode::METHOD_NOT_ALLOWED, "");
        }
        match request.uri().path() {
            "/metrics"
                if self.view.are_metrics_local
                    && request.extensions().get::<ToLocalhost>().is_none() =>
            {
                text(
                    StatusCode::FORBIDDEN,
                    "The metrics name topics and groups that ACLs hide. To serve them to other hosts, set metrics.allow.unprotected=true.",
                )
            }
            "/metrics" => {
                let accept = request.headers().get(ACCEPT).map(HeaderValue::as_bytes);
                let accept = String::from_utf8_lossy(accept.unwrap_or_default());
                let format = Format::accepted(&accept.to_ascii_lowercase());
                let permit = Arc::clone(&self.pages).acquire_owned().await;
                let mut response = self.view.metrics(format).await;
                response.extensions_mut().insert(Arc::new(permit));
                response
            }
            "/health" => self.view.health().await,
            "/ready" => self.view.ready().await,
            _ => text(
                StatusCode::NOT_FOUND,
                "Not found. The paths are /metrics, /health and /ready.",
            ),
        }
    }
}

impl Service for Endpoint {
    fn respond(&self, request: Request) -> Pin<Box<dyn Future<Output = Response> + Send + '_>> {
        Box::pin(async { with_allow(self.route(request).await) })
    }

    fn reject(&self, status: StatusCode, _: &str) -> Response {
        with_allow(text(status, &status.to_string()))
    }

    fn on_connection_error(&self, peer: SocketAddr, error: &io::Error) {
        tracing::debug!(event = "metrics_connection_lost", %peer, %error, "metrics HTTP connection failed");
    }
}
