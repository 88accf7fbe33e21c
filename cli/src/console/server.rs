//! Passes HTTP requests to the console's tasks, and adds the headers that every response has.

use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use highwater::http::header::HeaderValue;
use highwater::http::{self, Limits, Request, Response, Service, StatusCode};
use highwater_io_real::net;
use highwater_security::tls::Tls;
use serde_json::json;
use tokio::sync::{mpsc, oneshot};
use tokio::task::{LocalSet, spawn_local};

use super::api::{ApiError, MAX_BODY_BYTES, Outcome, quote_integers};
use super::connect::Connector;
use super::guard::Guard;
use super::routes::{self, State};
use super::{Console, assets};
use crate::sandbox_api::Handler;

const LIMITS: Limits = Limits {
    max_connections: 128,
    is_evicting: true,
    // A browser sends the cookies of every other service on the same host too.
    max_head_bytes: 32 << 10,
    max_body_bytes: MAX_BODY_BYTES,
    read_timeout: Duration::from_secs(10),
    max_duration: Duration::from_secs(120),
};

const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cache-control", "no-store"),
];

type Job = (Request, oneshot::Sender<Response>);

/// A console that accepts connections.
pub(crate) struct Listening {
    pub(crate) url: String,
    listener: net::Listener,
    tls: Option<Arc<Tls>>,
    guard: Guard,
    connector: Connector,
    is_read_only: bool,
    sandbox: Option<Handler>,
}

impl Console {
    /// Starts to listen, for the cluster at `bootstrap`. `sandbox` is its API for faults, if it has one.
    pub(crate) fn listen(
        mut self,
        bootstrap: &str,
        sandbox: Option<Handler>,
    ) -> Result<Listening, String> {
        self.connector.bootstrap = bootstrap.to_owned();
        self.connector.client().map_err(|error| error.to_string())?;
        let failed = |error| format!("cannot serve the console: {error}");
        Ok(Listening {
            url: self.url,
            listener: self.bound.listen().map_err(failed)?,
            tls: self.tls,
            guard: self.guard,
            connector: self.connector,
            is_read_only: self.is_read_only,
            sandbox,
        })
    }
}

impl Listening {
    /// Serves until the listener breaks, and returns the reason.
    pub(crate) async fn serve(self) -> String {
        let (jobs, mut queue) = mpsc::channel::<Job>(1);
        let front = Arc::new(Front {
            guard: self.guard,
            jobs,
        });
        // A local task needs no `Send`, outlives a closed connection, and does not end the process if it panics.
        let dispatch = async {
            let state = Rc::new(State::new(self.connector, self.is_read_only, self.sandbox));
            while let Some((request, reply)) = queue.recv().await {
                let state = Rc::clone(&state);
                spawn_local(
                    async move { reply.send(routes::respond(&state, &request).await).is_ok() },
                );
            }
        };
        let tasks = LocalSet::new();
        tokio::select! {
            biased;
            error = http::serve(self.listener, self.tls, LIMITS, front) => format!("the console has stopped: {error}"),
            () = tasks.run_until(dispatch) => "the console has stopped".to_owned(),
        }
    }
}

struct Front {
    guard: Guard,
    jobs: mpsc::Sender<Job>,
}

impl Front {
    async fn route(&self, request: Request) -> Response {
        if let Err(reason) = self.guard.check(&request) {
            return json_response(Err(ApiError::new(StatusCode::FORBIDDEN, reason)));
        }
        if !request.uri().path().starts_with("/api/") {
            return assets::respond(&request);
        }
        let (reply, response) = oneshot::channel();
        // If this fails, `reply` is dropped, which is reported below.
        let _ = self.jobs.send((request, reply)).await;
        let response = response.await;
        response.unwrap_or_else(|_| json_response(Err(ApiError::internal())))
    }
}

impl Service for Front {
    fn respond(&self, request: Request) -> Pin<Box<dyn Future<Output = Response> + Send + '_>> {
        Box::pin(async { with_headers(self.route(request).await) })
    }

    fn reject(&self, status: StatusCode, reason: &str) -> Response {
        with_headers(json_response(Err(ApiError::new(status, reason))))
    }
}

fn with_headers(mut response: Response) -> Response {
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
}

pub(super) fn json_response(outcome: Outcome) -> Response {
    let (status, mut body) = match outcome {
        Ok(body) => (StatusCode::OK, body),
        Err(error) => (error.status, json!({"error": error.message})),
    };
    quote_integers(&mut body);
    http::response(status, "application/json", format!("{body}\n"))
}
