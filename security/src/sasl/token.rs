//! Where a client gets its token: from a file, or by the client credentials grant (KIP-768).
//!
//! The first login starts a thread that keeps the token fresh, so later logins do not depend on the identity provider.

use std::io::{self, ErrorKind};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use base64::Engine as _;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use serde_json::Value;

use super::PROVIDER_UNAVAILABLE;
use super::endpoint::{Endpoint, Form};
use crate::jaas::Entry;
use crate::keys::{ConfigError, Keys, Secret};

const URL: &str = "sasl.oauthbearer.token.endpoint.url";

const MIN_BACKOFF: Duration = Duration::from_millis(100);
/// Also the pause after a successful request, during which failed logins cause no other.
const MAX_BACKOFF: Duration = Duration::from_secs(2);

/// How long a login without a valid token waits for retries. The broker closes the connection after 10 s.
const RETRY_WAIT: Duration = Duration::from_secs(3);

/// The lifetime of a token that states none.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(60);
const MAX_LIFETIME: Duration = Duration::from_secs(365 * 86_400);

/// A token must still be valid when it reaches the broker, and providers round its expiry down to a second.
const EXPIRY_MARGIN: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct TokenSource {
    shared: Arc<Shared>,
    /// Asks the thread for a token before it is due. Dropping it ends the thread.
    wake: Mutex<Option<SyncSender<()>>>,
}

#[derive(Debug)]
struct Shared {
    endpoint: Endpoint,
    form: Form,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// At most two tokens with their expiry, the preferred one first. The wall clock counts the time in suspend too.
    tokens: Vec<(Secret, SystemTime)>,
    /// Why the last request failed, if it did.
    error: Option<io::Error>,
}

impl State {
    fn token(&self) -> Option<&Secret> {
        let now = SystemTime::now();
        self.tokens
            .iter()
            .find(|(_, expiry)| now < *expiry)
            .map(|(token, _)| token)
    }

    fn is_rejected(&self) -> bool {
        (self.error.as_ref()).is_some_and(|error| error.kind() == ErrorKind::PermissionDenied)
    }
}

impl TokenSource {
    pub(super) fn load(keys: &Keys<'_>, jaas: Option<&Entry>) -> Result<Self, ConfigError> {
        const ID: &str = "sasl.oauthbearer.client.credentials.client.id";
        const SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
        let endpoint = Endpoint::load(keys, URL, jaas)?;
        let either = |key, option| keys.get(key).or_else(|| jaas?.option(option));
        let is_encoded = keys.flag("sasl.oauthbearer.header.urlencode", false)?;
        let encode = |text: &str| match is_encoded {
            true => form_urlencoded::byte_serialize(text.as_bytes()).collect(),
            false => text.to_owned(),
        };
        let pair = match (either(ID, "clientId"), either(SECRET, "clientSecret")) {
            (Some(id), Some(secret)) => format!("{}:{}", encode(id), encode(secret)),
            _ if matches!(endpoint, Endpoint::File(_)) => String::new(),
            _ => {
                return Err(keys.error(
                    ID,
                    "the token endpoint needs a client id and a client secret",
                ));
            }
        };
        let mut fields = vec![("grant_type", "client_credentials".to_owned())];
        fields.extend(
            either("sasl.oauthbearer.scope", "scope").map(|scope| ("scope", scope.to_owned())),
        );
        let authorization = Secret::from(&*format!("Basic {}", BASE64_STANDARD.encode(pair)));
        Ok(Self {
            shared: Arc::new(Shared {
                endpoint,
                form: Form {
                    authorization,
                    fields,
                },
                state: Mutex::default(),
                changed: Condvar::new(),
            }),
            wake: Mutex::default(),
        })
    }

    /// Returns a valid token. It waits for the identity provider only if it has none.
    pub(super) fn token(&self) -> io::Result<Secret> {
        let shared = &self.shared;
        let is_file = matches!(shared.endpoint, Endpoint::File(_));
        if is_file {
            shared.refresh();
        }
        let mut state = lock(&shared.state);
        if !is_file && state.token().is_none() {
            self.start_or_wake()?;
            let is_retrying = |state: &mut State| state.token().is_none() && !state.is_rejected();
            (state, _) = shared
                .changed
                .wait_timeout_while(state, RETRY_WAIT, is_retrying)
                .unwrap_or_else(PoisonError::into_inner);
            // A first attempt gets the whole timeout of its request.
            if state.token().is_none() && state.error.is_none() {
                state = shared
                    .changed
                    .wait(state)
                    .unwrap_or_else(PoisonError::into_inner);
            }
        }
        state.token().cloned().ok_or_else(|| {
            let is_misconfigured = state.is_rejected() || is_file && state.tokens.is_empty();
            let kind = if is_misconfigured {
                ErrorKind::Other
            } else {
                PROVIDER_UNAVAILABLE
            };
            let why = (state.error.as_ref())
                .map_or_else(|| "its token has expired".to_owned(), ToString::to_string);
            io::Error::new(kind, format!("cannot get a token from {URL}: {why}"))
        })
    }

    /// Asks for a new token, and prefers the other one until then.
    ///
    /// After a key rotation, a broker that cannot reach the provider can verify only the older token. After a revocation, it accepts
    /// only a new one.
    pub(super) fn on_login_failed(&self, token: &Secret) {
        let tokens = &mut lock(&self.shared.state).tokens;
        tokens.sort_by_key(|(one, _)| one.expose() == token.expose());
        if let Some(wake) = &*lock(&self.wake) {
            let _ = wake.try_send(());
        }
    }

    pub(super) fn last_error(&self) -> Option<String> {
        lock(&self.shared.state)
            .error
            .as_ref()
            .map(ToString::to_string)
    }

    fn start_or_wake(&self) -> io::Result<()> {
        match &mut *lock(&self.wake) {
            Some(wake) => _ = wake.try_send(()),
            none => {
                let ((wake, woken), shared) = (mpsc::sync_channel(1), Arc::clone(&self.shared));
                std::thread::Builder::new()
                    .name("oauth-refresh".into())
                    .spawn(move || shared.keep_fresh(&woken))?;
                *none = Some(wake);
            }
        }
        Ok(())
    }
}

impl Shared {
    fn keep_fresh(&self, woken: &Receiver<()>) {
        let mut backoff = MIN_BACKOFF;
        loop {
            let delay;
            (delay, backoff) = match self.refresh() {
                Some(lifetime) => {
                    // This token serves the logins that have asked meanwhile.
                    let _ = woken.try_recv();
                    ((lifetime / 2).max(MIN_BACKOFF), MIN_BACKOFF)
                }
                None => (backoff, (backoff * 2).min(MAX_BACKOFF)),
            };
            std::thread::sleep(delay.min(MAX_BACKOFF));
            if woken.recv_timeout(delay.saturating_sub(MAX_BACKOFF))
                == Err(RecvTimeoutError::Disconnected)
            {
                return;
            }
        }
    }

    /// Makes one attempt, and returns the lifetime of the new token.
    fn refresh(&self) -> Option<Duration> {
        let fetched = self.fetch();
        let mut state = lock(&self.state);
        self.changed.notify_all();
        let (token, lifetime) = fetched.map_err(|error| state.error = Some(error)).ok()?;
        let expiry = SystemTime::now() + lifetime - EXPIRY_MARGIN.min(lifetime / 4);
        state
            .tokens
            .retain(|(known, _)| known.expose() != token.expose());
        state.tokens.insert(0, (token, expiry));
        state.tokens.truncate(2);
        state.error = None;
        Some(lifetime)
    }

    fn fetch(&self) -> io::Result<(Secret, Duration)> {
        let text = self.endpoint.call(Some(&self.form))?;
        let json: Value = serde_json::from_str(&text).unwrap_or_default();
        let (token, if_empty) = match self.endpoint {
            Endpoint::File(_) => (text.trim(), "the file is empty"),
            Endpoint::Http(..) => (
                json["access_token"].as_str().unwrap_or_default(),
                "the identity provider's response has no access_token",
            ),
        };
        if token.is_empty() {
            return Err(io::Error::other(if_empty));
        }
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
        Ok((token.into(), lifetime(token, &json["expires_in"], now)))
    }
}

/// Returns the shorter of what the response and the token say. An `exp` in the past is left to the broker, whose clock may differ.
fn lifetime(token: &str, expires_in: &Value, since_1970: Duration) -> Duration {
    let claimed = || {
        let claims = BASE64_URL_SAFE_NO_PAD
            .decode(token.split('.').nth(1)?)
            .ok()?;
        Some(
            serde_json::from_slice::<Value>(&claims).ok()?["exp"].as_f64()?
                - since_1970.as_secs_f64(),
        )
    };
    // Some providers send the number as a string.
    let stated = expires_in
        .as_f64()
        .or_else(|| expires_in.as_str()?.parse().ok());
    let known = [claimed(), stated]
        .into_iter()
        .filter_map(|seconds| Duration::try_from_secs_f64(seconds?).ok());
    known
        .filter(|time| !time.is_zero())
        .min()
        .unwrap_or(DEFAULT_LIFETIME)
        .min(MAX_LIFETIME)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_lifetime_comes_from_the_response_or_the_token() {
        for (exp, expires_in, seconds) in [
            (1_300, json!(null), 300),
            (1_300, json!(3_600), 300),
            (1_300, json!("200"), 200),
            (900, json!(200), 200),
            (900, json!(0), 60),
            (900, json!(i64::MAX), MAX_LIFETIME.as_secs()),
        ] {
            let claims = BASE64_URL_SAFE_NO_PAD.encode(json!({"exp": exp}).to_string());
            let found = lifetime(
                &format!("a.{claims}.c"),
                &expires_in,
                Duration::from_secs(1_000),
            );
            assert_eq!(found.as_secs(), seconds, "{exp} {expires_in}");
        }
    }
}
