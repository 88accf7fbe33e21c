//! The console's API. Every handler runs through [`run`], which requires a session and enforces `--read-only`.

use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use highwater::http::header::{ALLOW, HeaderValue, SET_COOKIE};
use highwater::http::{Request, Response, StatusCode};
use highwater_client::Client;
use highwater_io_real::clock;
use serde_json::{Value, json};
use tokio::sync::Semaphore;

use super::api::{ApiError, Outcome, Params};
use super::connect::Connector;
use super::server::json_response;
use super::sessions::{self, Session, Sessions};
use super::{acls, actions, broker, configs, groups, overview, queues, records, topics};
use crate::out::collect_warnings;
use crate::sandbox_api;

/// Requests for records at a time, of all users. Each holds a decompressed batch.
const MAX_SCANS: usize = 4;

/// The limit for a view. An action is never cancelled, because its outcome would be unknown.
const VIEW_TIMEOUT: Duration = Duration::from_secs(30);

pub(super) struct State {
    pub(super) connector: Connector,
    pub(super) sandbox: Option<sandbox_api::Handler>,
    pub(super) scans: Semaphore,
    sessions: Sessions,
    is_read_only: bool,
}

/// What a handler works with. The client has the user's credentials.
pub(super) struct Call<'a> {
    pub(super) state: &'a State,
    pub(super) session: &'a Rc<Session>,
    pub(super) client: &'a mut Client,
    pub(super) params: &'a Params,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Access {
    View,
    /// It changes the cluster, or previews a change.
    Action,
}

struct Route {
    access: Access,
    method: &'static str,
    path: &'static str,
    parameters: &'static [&'static str],
    handler: for<'a> fn(Call<'a>) -> Pin<Box<dyn Future<Output = Outcome> + 'a>>,
}

macro_rules! routes {
    ($($access:ident $method:ident $path:literal $parameters:tt => $handler:path,)*) => {
        &[$(Route {
            access: Access::$access,
            method: stringify!($method),
            path: $path,
            parameters: &$parameters,
            handler: |call| Box::pin($handler(call)),
        }),*]
    };
}

const ROUTES: &[Route] = routes![
    View GET "/api/overview" [] => overview::overview,
    View GET "/api/sandbox" [] => overview::sandbox,
    View GET "/api/broker" ["name"] => broker::describe,
    View GET "/api/acls" ["q", "page"] => acls::list,
    View GET "/api/topics" ["q", "sort", "page", "internal"] => topics::list,
    View GET "/api/topic" ["name", "page"] => topics::describe,
    View GET "/api/mirror" ["name"] => super::mirror::view,
    View GET "/api/configs" ["kind", "name"] => configs::list,
    View GET "/api/groups" ["q", "sort", "page", "type", "topic"] => groups::list,
    View GET "/api/group" ["name", "page", "members"] => groups::describe,
    View GET "/api/record" ["topic", "partition", "offset"] => records::one,
    View GET "/api/subjects" ["topic"] => super::schemas::subjects,
    View GET "/api/jobs" ["name"] => queues::jobs,
    // A cursor of many partitions is too long for a URL.
    View POST "/api/records" ["topic", "partition", "from", "cursor", "search", "where", "budget"] => records::read,
    View POST "/api/older-records" ["topic", "partition", "cursor", "search", "where", "budget"] => records::read_older,
    Action POST "/api/create-topic" ["name", "partitions", "replicas", "configs"] => actions::create_topic,
    Action POST "/api/delete-topic" ["name", "confirm"] => actions::delete_topic,
    Action POST "/api/change-config" ["kind", "name", "config", "value", "unset", "confirm"] => configs::change,
    Action POST "/api/produce" ["topic", "partition", "record", "key_subject", "value_subject"] => actions::produce,
    Action POST "/api/produce-again" ["topic", "partition", "offset", "confirm"] => actions::produce_again,
    Action POST "/api/reset-offsets" ["name", "topic", "to", "confirm"] => actions::reset_offsets,
    Action POST "/api/redrive" ["name", "skip_failed", "confirm"] => actions::redrive,
    Action POST "/api/delete-group" ["name", "confirm"] => actions::delete_group,
    Action POST "/api/create-queue" ["name", "partitions", "replicas", "job_timeout", "max_deliveries", "backoff"] => queues::create,
    Action POST "/api/purge-queue" ["name", "finished", "force", "confirm"] => queues::purge,
    Action POST "/api/delete-queue" ["name", "confirm"] => queues::delete,
    Action POST "/api/fault" ["fault", "node", "nodes", "ms", "topic", "partition", "group", "api"] => actions::fault,
];

impl State {
    pub(super) fn new(
        connector: Connector,
        is_read_only: bool,
        sandbox: Option<sandbox_api::Handler>,
    ) -> Self {
        Self {
            sessions: Sessions::new(&connector),
            connector,
            sandbox,
            scans: Semaphore::new(MAX_SCANS),
            is_read_only,
        }
    }

    /// Returns what the page needs before anything else. Without a session it tells nothing about the cluster.
    fn info(&self, request: &Request) -> Value {
        let session = self.sessions.find(request);
        let mechanisms = self.connector.mechanisms.iter().map(|one| one.name());
        json!({
            "needs_login": session.is_none(),
            "mechanisms": Value::from_iter(mechanisms),
            "user": session.as_ref().and_then(|session| session.user.as_deref()),
            "bootstrap": session.as_ref().map(|_| &self.connector.bootstrap),
            "cluster_name": session.as_ref().and(self.connector.cluster_name.as_ref()),
            "is_read_only": self.is_read_only,
            "is_sandbox": self.sandbox.is_some(),
        })
    }
}

pub(super) async fn respond(state: &State, request: &Request) -> Response {
    let (method, path) = (request.method().as_str(), request.uri().path());
    let token = match (method, path) {
        ("GET", "/api/session") => return json_response(Ok(state.info(request))),
        ("POST", "/api/login") => state
            .sessions
            .log_in(&state.connector, request)
            .await
            .map(Some),
        ("POST", "/api/logout") => {
            state.sessions.log_out(request);
            Ok(None)
        }
        _ => {
            return match ROUTES.iter().find(|route| route.path == path) {
                Some(route) if route.method == method => {
                    json_response(run(state, route, request).await)
                }
                Some(route) => wrong_method(route),
                None => json_response(Err(ApiError::new(
                    StatusCode::NOT_FOUND,
                    format!("there is no route {method} {path}"),
                ))),
            };
        }
    };
    let cookie = token
        .as_ref()
        .ok()
        .and_then(|token| sessions::cookie(request, token.as_deref()));
    let mut response = json_response(token.map(|_| json!({})));
    response
        .headers_mut()
        .extend(cookie.map(|cookie| (SET_COOKIE, cookie)));
    response
}

fn wrong_method(route: &Route) -> Response {
    let message = format!("{} needs {}", route.path, route.method);
    let mut response = json_response(Err(ApiError::new(StatusCode::METHOD_NOT_ALLOWED, message)));
    response
        .headers_mut()
        .insert(ALLOW, HeaderValue::from_static(route.method));
    response
}

async fn run(state: &State, route: &Route, request: &Request) -> Outcome {
    let session = state.sessions.find(request);
    let session =
        &session.ok_or_else(|| ApiError::new(StatusCode::UNAUTHORIZED, "log in first"))?;
    let is_action = route.access == Access::Action;
    if is_action && state.is_read_only {
        return Err(ApiError::new(
            StatusCode::FORBIDDEN,
            "the console is read-only",
        ));
    }
    let params = &Params::of(request, route.parameters)?;
    let permit = session.requests.try_acquire();
    let _permit = permit.map_err(|_| ApiError::busy("requests in progress"))?;
    let handled = session.pool.with(async |client| {
        if is_action {
            client.set_retry_timeout(state.connector.timeout);
        }
        (route.handler)(Call {
            state,
            session,
            client,
            params,
        })
        .await
    });
    let (outcome, warnings) = tokio::select! {
        biased;
        handled = collect_warnings(handled) => handled,
        () = clock::sleep(VIEW_TIMEOUT), if !is_action => return Err(ApiError::timed_out()),
    };
    if is_action {
        session.invalidate();
    }
    let mut document = outcome.inspect_err(|error| session.on_error(error))?;
    document["warnings"] = json!(warnings);
    Ok(document)
}
