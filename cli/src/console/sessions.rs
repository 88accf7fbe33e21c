//! Logins. A session owns its user's connections and everything that was read through them, so nothing is shared between users.

use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::{Rc, Weak};
use std::time::Duration;

use highwater::http::header::{COOKIE, HOST, HeaderValue, ORIGIN};
use highwater::http::{Request, StatusCode};
use highwater_io_real::{clock, entropy};
use tokio::sync::Semaphore;
use tokio::task::spawn_local;

use super::api::{ApiError, Params};
use super::cache::{Cache, Loaded};
use super::connect::{Connector, Pool};
use super::history::History;
use super::survey::{self, Survey};
use crate::ops::health;
use crate::ops::stalls::Stalls;
use crate::{time, web};

const MAX_SESSIONS: usize = 32;

/// A further login ends the user's least recently used session.
const MAX_SESSIONS_PER_USER: usize = 4;

const MAX_CONCURRENT_LOGINS: usize = 8;

/// Requests in progress of one session, and of the session that all users share if they do not log in.
const MAX_REQUESTS: usize = 8;
const MAX_SHARED_REQUESTS: usize = 32;

const IDLE_TIMEOUT: Duration = Duration::from_secs(3600);
const MAX_AGE: Duration = Duration::from_secs(12 * 3600);

/// How often the history gets a sample while no page is open.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(15);

const MAX_CREDENTIAL_BYTES: usize = 1024;

pub(super) struct Session {
    /// `None` in the shared session, which never ends.
    pub(super) user: Option<String>,
    pub(super) pool: Pool,
    pub(super) requests: Semaphore,
    pub(super) history: RefCell<History>,
    pub(super) timestamps: RefCell<super::groups::Timestamps>,
    survey: Cache<Survey>,
    health: Cache<health::Overview>,
    stalls: RefCell<Stalls>,
    began: Duration,
    last_used: Cell<Duration>,
    is_revoked: Cell<bool>,
}

impl Session {
    fn start(user: Option<String>, pool: Pool) -> Rc<Self> {
        let max_requests = if user.is_some() {
            MAX_REQUESTS
        } else {
            MAX_SHARED_REQUESTS
        };
        let session = Rc::new(Self {
            user,
            pool,
            requests: Semaphore::new(max_requests),
            history: RefCell::default(),
            timestamps: RefCell::default(),
            survey: Cache::default(),
            health: Cache::default(),
            stalls: RefCell::default(),
            began: clock::mono(),
            last_used: Cell::new(clock::mono()),
            is_revoked: Cell::new(false),
        });
        spawn_local(sample(Rc::downgrade(&session)));
        session
    }

    fn has_ended(&self) -> bool {
        let now = clock::mono();
        let is_old = now > self.began + MAX_AGE || now > self.last_used.get() + IDLE_TIMEOUT;
        self.user.is_some() && (is_old || self.is_revoked.get())
    }

    /// Ends the session if a broker no longer accepts its password.
    pub(super) fn on_error(&self, error: &ApiError) {
        if error.status == StatusCode::UNAUTHORIZED {
            self.is_revoked.set(true);
        }
    }

    /// Makes the next views show the effect of an action.
    pub(super) fn invalidate(&self) {
        self.survey.invalidate();
        self.health.invalidate();
    }

    pub(super) async fn survey(self: &Rc<Self>) -> Result<Loaded<Survey>, ApiError> {
        let session = Rc::clone(self);
        let load = async move {
            let previous = session.survey.last();
            let read = async |client: &mut _| survey::read(client, previous.as_deref()).await;
            let survey = session.pool.with(read).await?;
            session.history.borrow_mut().record(&survey, time::now());
            Ok(survey)
        };
        self.survey.get(load).await
    }

    pub(super) async fn health(self: &Rc<Self>) -> Result<Loaded<health::Overview>, ApiError> {
        let session = Rc::clone(self);
        let load = async move {
            let read = async |client: &mut highwater_client::Client| {
                // This tells an unreachable cluster from other failures.
                client.brokers().await?;
                Ok::<_, ApiError>(health::overview(client).await?)
            };
            let mut overview = session.pool.with(read).await?;
            if let Some(moves) = &mut overview.moves {
                session.stalls.borrow_mut().explain(moves, clock::mono());
            }
            Ok(overview)
        };
        self.health.get(load).await
    }
}

/// Surveys the cluster for as long as the session lasts.
async fn sample(session: Weak<Session>) {
    while let Some(session) = session.upgrade().filter(|session| !session.has_ended()) {
        // No page is waiting for the warnings.
        if let (Err(error), _) = crate::out::collect_warnings(session.survey()).await {
            session.on_error(&error);
        }
        drop(session);
        clock::sleep(SAMPLE_INTERVAL).await;
    }
}

type ByToken = RefCell<HashMap<String, Rc<Session>>>;

pub(super) struct Sessions {
    /// The only session, if users do not log in.
    shared: Option<Rc<Session>>,
    by_token: Rc<ByToken>,
    logins: Semaphore,
}

impl Sessions {
    pub(super) fn new(connector: &Connector) -> Self {
        let by_token = Rc::<ByToken>::default();
        let sessions = Rc::clone(&by_token);
        // An ended session must release its password and its connections even if no request comes.
        spawn_local(async move {
            loop {
                clock::sleep(SAMPLE_INTERVAL).await;
                sessions.borrow_mut().retain(|_, one| !one.has_ended());
            }
        });
        Self {
            shared: (!connector.has_login())
                .then(|| Session::start(None, Pool::new(connector.clone()))),
            by_token,
            logins: Semaphore::new(MAX_CONCURRENT_LOGINS),
        }
    }

    pub(super) fn find(&self, request: &Request) -> Option<Rc<Session>> {
        let by_token = || self.by_token.borrow().get(token(request)?).cloned();
        let session = self
            .shared
            .clone()
            .or_else(by_token)
            .filter(|one| !one.has_ended())?;
        session.last_used.set(clock::mono());
        Some(session)
    }

    /// Has a broker check the password, and returns the token of a new session.
    pub(super) async fn log_in(
        &self,
        connector: &Connector,
        request: &Request,
    ) -> Result<String, ApiError> {
        if !connector.has_login() {
            return Err(ApiError::invalid("this console has no login"));
        }
        let params = Params::of(request, &["user", "password", "mechanism"])?;
        let (user, password) = (params.required("user")?, params.required("password")?);
        // PLAIN separates its fields with NUL.
        if [user, password]
            .iter()
            .any(|text| text.len() > MAX_CREDENTIAL_BYTES || text.contains('\0'))
        {
            return Err(ApiError::invalid(
                "the user name or the password is too long, or has a NUL character",
            ));
        }
        let connector = connector.for_user(params.required("mechanism")?, user, password);
        let pool = Pool::new(
            connector
                .ok_or_else(|| ApiError::invalid("the console does not offer this mechanism"))?,
        );
        let permit = self.logins.try_acquire();
        let _permit = permit.map_err(|_| ApiError::busy("logins in progress"))?;
        pool.with(async |client| client.brokers().await).await?;
        self.log_out(request);
        self.admit(user, pool)
    }

    fn admit(&self, user: &str, pool: Pool) -> Result<String, ApiError> {
        let mut by_token = self.by_token.borrow_mut();
        by_token.retain(|_, session| !session.has_ended());
        let own = by_token
            .iter()
            .filter(|(_, session)| session.user.as_deref() == Some(user));
        if own.clone().count() >= MAX_SESSIONS_PER_USER {
            let oldest = own.min_by_key(|(_, session)| session.last_used.get());
            let oldest = oldest.map(|(token, _)| token.clone());
            by_token.retain(|token, _| Some(token) != oldest.as_ref());
        }
        if by_token.len() >= MAX_SESSIONS {
            return Err(ApiError::busy("sessions"));
        }
        let token = format!("{:032x}", u128::from_le_bytes(entropy::bytes16()));
        by_token.insert(token.clone(), Session::start(Some(user.to_owned()), pool));
        Ok(token)
    }

    pub(super) fn log_out(&self, request: &Request) {
        if let Some(token) = token(request) {
            self.by_token.borrow_mut().remove(token);
        }
    }
}

/// A browser sends a cookie to every port of its host, so the name has the port, and two consoles keep their logins apart.
fn cookie_name(request: &Request) -> String {
    let host = request
        .headers()
        .get(HOST)
        .and_then(|host| host.to_str().ok());
    let port = host.and_then(|host| host.strip_prefix(web::host_name(host)));
    format!(
        "highwater-console{}",
        port.unwrap_or_default().replace(':', "-")
    )
}

fn token(request: &Request) -> Option<&str> {
    let name = cookie_name(request);
    let headers = request.headers().get_all(COOKIE).iter();
    // Other services on the host may have set cookies that are not ASCII.
    let cookies = headers.flat_map(|header| header.as_bytes().split(|byte| *byte == b';'));
    let mut cookies =
        cookies.filter_map(|cookie| std::str::from_utf8(cookie).ok()?.trim().split_once('='));
    cookies
        .find(|cookie| cookie.0 == name)
        .map(|cookie| cookie.1)
}

/// Returns the `Set-Cookie` header that stores `token`, or removes the cookie.
pub(super) fn cookie(request: &Request, token: Option<&str>) -> Option<HeaderValue> {
    let origin = request.headers().get(ORIGIN);
    let is_https = origin.is_some_and(|origin| origin.as_bytes().starts_with(b"https:"));
    let cookie = format!(
        "{}={}; Path=/api; HttpOnly; SameSite=Strict{}{}",
        cookie_name(request),
        token.unwrap_or_default(),
        if is_https { "; Secure" } else { "" },
        if token.is_none() { "; Max-Age=0" } else { "" },
    );
    cookie.parse().ok()
}

#[cfg(test)]
mod tests {
    use highwater_io_real::process;
    use tokio::task::LocalSet;

    use super::*;
    use crate::reach::ConfigFile;

    #[test]
    fn sessions_are_bounded_for_each_user_and_in_total() {
        process::run(LocalSet::new().run_until(async {
            let connector = Connector::new(&ConfigFile::default(), true, Duration::ZERO).unwrap();
            let sessions = Sessions::new(&connector);
            let admit = |user: &str| sessions.admit(user, Pool::new(connector.clone()));
            let first = admit("a").unwrap();
            for _ in 0..MAX_SESSIONS_PER_USER {
                admit("a").unwrap();
            }
            assert!(!sessions.by_token.borrow().contains_key(&first));
            let others = Vec::from_iter(
                (MAX_SESSIONS_PER_USER..MAX_SESSIONS).map(|n| admit(&n.to_string()).unwrap()),
            );
            assert_eq!(admit("b").unwrap_err().status, 429);
            admit("a").expect("it replaces one of the same user");
            sessions.by_token.borrow()[&others[0]]
                .on_error(&ApiError::new(StatusCode::UNAUTHORIZED, ""));
            admit("b").expect("a session has ended");
        }));
    }
}
